package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafka-streams-groups prints the same for both brokers in every form of its arguments: for groups with members, without, with missing
// topics, and for none.
func TestStreamsGroupToolPrintsTheSame(t *testing.T) {
	pair, ports := toolPair{dir: t.TempDir()}, freePorts(t, 4)
	for i, n := range []**node{&pair.kafka, &pair.dohle} {
		dir := t.TempDir()
		*n = bothBrokers[i].start(t, dir, single(t, filepath.Join(dir, "data"), ports[2*i], ports[2*i+1]).with(patientStreams).with(props{
			"num.partitions": "2", "group.streams.num.standby.replicas": "1", "group.streams.topology.description.plugin.class": descriptionPlugin}), "-t", clusterID, "--standalone")
		prepareStreamsGroups(t, *n)
	}
	must(t, os.WriteFile(filepath.Join(pair.dir, "reset.csv"), []byte("lines,0,3\nlines,1,4\n"), 0o600))
	must(t, os.WriteFile(filepath.Join(pair.dir, "client.properties"), []byte("client.id=tool\n"), 0o600))
	pair.ask(t, asked{tool: "GroupsCommand", args: "--bootstrap-server {B} --list", any: true})
	pair.ask(t, asked{tool: "GroupsCommand", args: "--bootstrap-server {B} --list --streams", any: true})
	for form := range strings.Lines(`--list --command-config {D}/client.properties
--list --state
--list --state Stable,Empty
--list --state NotReady
--describe --group live --timeout 20000
--describe --group live --verbose
--describe --group live --offsets --verbose
--describe --group live --members
--describe --group live --members --verbose
--describe --group live --state
--describe --group live --state --verbose
--describe --group live --topology
--describe --group gone
--describe --group gone --members
--describe --group gone --group waiting --state --verbose
--describe --group waiting --members --verbose
!--describe --group waiting --topology
!--describe --group missing
--describe --all-groups
--describe --all-groups --members
--describe --all-groups --state
--reset-offsets --group live --all-input-topics --to-earliest --execute
--reset-offsets --group missing --input-topic lines --to-earliest --dry-run
--reset-offsets --group gone --input-topic lines --to-earliest --dry-run
--reset-offsets --group gone --input-topic lines --to-latest --execute
--reset-offsets --group gone --input-topic lines:0 --shift-by -2 --execute
--reset-offsets --group gone --input-topic lines:0,1 --to-offset 1 --execute
--reset-offsets --group gone --all-input-topics --to-datetime 2020-01-01T00:00:00.000 --execute
--reset-offsets --group gone --all-input-topics --by-duration PT1H --execute
--reset-offsets --group gone --from-file {D}/reset.csv --execute
--reset-offsets --group gone --all-input-topics --to-current --export --dry-run
--reset-offsets --all-groups --all-input-topics --to-current --dry-run
--describe --group gone --verbose
--reset-offsets --group gone --all-input-topics --to-earliest --delete-internal-topic gone-counted-changelog --execute
--reset-offsets --group reset --all-input-topics --to-earliest --delete-all-internal-topics --execute
--delete-offsets --group live --input-topic lines
--delete-offsets --group gone --input-topic lines:0
--delete-offsets --group gone --input-topic missing
--delete-offsets --group gone --all-input-topics
--delete-offsets --group missing --input-topic lines
--delete --group live
--delete --group missing
--delete --group gone
--delete --group old --delete-all-internal-topics
--delete --all-groups
--list --state`) {
		args, fail := strings.CutPrefix(strings.TrimSpace(form), "!")
		pair.ask(t, asked{tool: "streams.StreamsGroupCommand", args: "--bootstrap-server {B} " + args, any: true, fail: fail})
	}
	pair.ask(t, asked{tool: "TopicCommand", args: "--bootstrap-server {B} --describe --exclude-internal", any: true})
}

// prepareStreamsGroups makes groups that have committed offsets, of which only "live" has members, and one that waits for its topic.
func prepareStreamsGroups(t *testing.T, n *node) {
	r := streamsRPC(t, n, "any")
	createTopics(t, t.Context(), r.client, "lines")
	for _, key := range "abcdefghijklmnopqrst" {
		must(t, r.client.ProduceSync(t.Context(), &kgo.Record{Topic: "lines", Key: []byte{byte(key)}}).FirstErr())
	}
	call[kmsg.Response](r, streamsJoin("waiting", "m0", "p0", subtopology{SubtopologyID: "0", SourceTopics: []string{"missing"}}))
	for _, group := range []string{"live", "gone", "reset", "old"} {
		commit := &kmsg.OffsetCommitRequest{Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "lines", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 0, Offset: 2}, {Partition: 1, Offset: 5}}}}}
		must(t, kerr.ErrorForCode(call[*kmsg.OffsetCommitResponse](newRPC(t, n, 1), commit).Topics[0].Partitions[0].ErrorCode))
		topology := []subtopology{{SubtopologyID: "0", SourceTopics: []string{"lines"}, RepartitionSinkTopics: []string{group + "-words-repartition"}},
			{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: group + "-words-repartition"}}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: group + "-counted-changelog"}}}}
		members := []*kmsg.StreamsGroupHeartbeatRequest{streamsJoin(group, "m0", "p0", topology...), streamsJoin(group, "m1", "p1", topology...)}
		for i := range 8 {
			if i >= 6 && group != "live" {
				members[i%2].MemberEpoch = -1
			}
			must(t, kerr.ErrorForCode(r.beatUntilCreated(members[i%2]).ErrorCode))
		}
	}
	description := &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "live", MemberID: "m0"}
	description.TopologyDescription.Subtopologies = []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: "0", Nodes: []kmsg.TopologyDescriptionNode{
		{Name: "read", NodeType: 1, SourceTopics: []string{"lines"}, Successors: []string{"count"}}, {Name: "count", NodeType: 2, Stores: []string{"counted"}}}}}
	must(t, kerr.ErrorForCode(call[*kmsg.StreamsGroupTopologyDescriptionUpdateResponse](r, description).ErrorCode))
}
