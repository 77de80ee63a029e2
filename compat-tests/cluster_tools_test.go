package compat

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// Kafka's tools for clusters print the same for three nodes of Dohle as for three of Apache Kafka: about topics, while
// partitions are moved with a throttle, when that is cancelled and when it has ended, about leaders, replicas, log directories and the
// quorum, and when a broker is down and unregistered.
func TestKafkaClusterToolsPrintTheSame(t *testing.T) {
	dir := t.TempDir()
	files := map[string]string{
		"move.json":   `{"version":1,"partitions":[{"topic":"moved","partition":0,"replicas":[3,2]},{"topic":"moved","partition":1,"replicas":[3,1]}]}`,
		"grow.json":   `{"version":1,"partitions":[{"topic":"moved","partition":0,"replicas":[1,2,3]}]}`,
		"wrong.json":  `{"version":1,"partitions":[{"topic":"moved","partition":7,"replicas":[1,9]}]}`,
		"topics.json": `{"version":1,"topics":[{"topic":"moved"}]}`,
		"elect.json":  `{"partitions":[{"topic":"led","partition":0},{"topic":"led","partition":1}]}`,
	}
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	var clusters [2][]*clusterNode
	var both sync.WaitGroup
	for i, start := range []starter{startKafka, startDohle} {
		both.Go(func() {
			clusters[i] = together(t, props{"auto.leader.rebalance.enable": "false", "broker.session.timeout.ms": "4000", "broker.heartbeat.interval.ms": "500"}, start, start, start)
		})
	}
	both.Wait()
	if t.Failed() {
		t.FailNow()
	}
	pair := toolPair{dir: dir, kafka: clusters[0][0].node, dohle: clusters[1][0].node}
	each := func(do func(c []*clusterNode)) {
		for _, c := range clusters {
			both.Go(func() { do(c) })
		}
		both.Wait()
	}
	until := func(what, tool, args, want string) {
		each(func(c []*clusterNode) {
			eventually(t, patience, what, func() bool {
				text, _, err := runTool(tools+tool, strings.Fields(strings.NewReplacer("{B}", c[0].bootstrap, "{3}", filepath.Join(c[2].base, "server.properties")).Replace(args))...)
				return err == nil && strings.Contains(text, want)
			})
		})
	}
	ask := func(list ...asked) {
		for _, a := range list {
			pair.ask(t, a)
		}
	}
	const reassign, topic, elect = "reassign.ReassignPartitionsCommand", "TopicCommand", "LeaderElectionCommand"

	ask(asked{tool: topic, args: "--bootstrap-server {B} --create --topic moved --replica-assignment 1:2,2:1"},
		asked{tool: topic, args: "--bootstrap-server {B} --create --topic led --replica-assignment 1:2:3,2:3:1 --config min.insync.replicas=2"},
		asked{tool: topic, args: "--bootstrap-server {B} --create --topic alone --replica-assignment 3,1"},
		asked{tool: topic, args: "--bootstrap-server {B} --create --topic many --partitions 2 --replication-factor 4", fail: true},
		asked{tool: topic, args: "--bootstrap-server {B} --create --topic twice --replica-assignment 1:1", fail: true})
	each(func(c []*clusterNode) {
		line := strings.Repeat("x", 999) + "\n"
		for p := range 2 {
			pipe(t, strings.NewReader(strings.Repeat(line, 3000)), "kcat", "-m", "60", "-b", c[0].bootstrap, "-P", "-t", "moved", "-p", fmt.Sprint(p), "-X", "acks=all")
			pipe(t, bytes.NewReader([]byte("a line\n")), "kcat", "-m", "60", "-b", c[0].bootstrap, "-P", "-t", "led", "-p", fmt.Sprint(p), "-X", "acks=all")
			pipe(t, bytes.NewReader([]byte("a line\n")), "kcat", "-m", "60", "-b", c[0].bootstrap, "-P", "-t", "alone", "-p", fmt.Sprint(p), "-X", "acks=all")
		}
	})

	throttles := asked{tool: "ConfigCommand", args: "--bootstrap-server {B} --entity-type topics --entity-name moved --describe"}
	rates := asked{tool: "ConfigCommand", args: "--bootstrap-server {B} --entity-type brokers --entity-name 3 --describe"}
	ask(asked{tool: topic, args: "--bootstrap-server {B} --describe", any: true},
		asked{tool: reassign, args: "--bootstrap-server {B} --list"},
		asked{tool: reassign, args: "--bootstrap-server {B} --generate --topics-to-move-json-file {D}/topics.json --broker-list 1,2,3", mask: []*regexp.Regexp{regexp.MustCompile(`"replicas":\[\d,\d\]`)}},
		asked{tool: reassign, args: "--bootstrap-server {B} --execute --reassignment-json-file {D}/wrong.json", fail: true},
		asked{tool: reassign, args: "--bootstrap-server {B} --execute --reassignment-json-file {D}/move.json --throttle 1000"},
		asked{tool: reassign, args: "--bootstrap-server {B} --list"},
		asked{tool: reassign, args: "--bootstrap-server {B} --verify --reassignment-json-file {D}/move.json"},
		throttles, rates,
		asked{tool: topic, args: "--bootstrap-server {B} --describe --topic moved"},
		asked{tool: topic, args: "--bootstrap-server {B} --describe --under-replicated-partitions"},
		asked{tool: reassign, args: "--bootstrap-server {B} --execute --reassignment-json-file {D}/grow.json", fail: true},
		asked{tool: reassign, args: "--bootstrap-server {B} --execute --reassignment-json-file {D}/grow.json --additional --throttle 2000"},
		throttles, rates,
		asked{tool: reassign, args: "--bootstrap-server {B} --cancel --reassignment-json-file {D}/move.json --preserve-throttles"},
		throttles,
		asked{tool: reassign, args: "--bootstrap-server {B} --cancel --reassignment-json-file {D}/move.json"},
		asked{tool: reassign, args: "--bootstrap-server {B} --verify --reassignment-json-file {D}/move.json"},
		throttles, rates,
		asked{tool: topic, args: "--bootstrap-server {B} --describe --topic moved"},
		asked{tool: reassign, args: "--bootstrap-server {B} --execute --reassignment-json-file {D}/move.json --throttle 20000000"})
	until("the partitions are moved", reassign, "--bootstrap-server {B} --list", "No partition reassignments found")
	ask(throttles, rates,
		asked{tool: reassign, args: "--bootstrap-server {B} --verify --reassignment-json-file {D}/move.json"},
		throttles, rates,
		asked{tool: topic, args: "--bootstrap-server {B} --describe --topic moved"},
		asked{tool: "ReplicaVerificationTool", args: "--broker-list {B} --topics-include moved|led --report-interval-ms 500 --time -2", until: "max lag is 0", mask: []*regexp.Regexp{regexp.MustCompile(`for partition .* at offset \d+`)}},
		asked{tool: "LogDirsCommand", args: "--bootstrap-server {B} --describe --broker-list 1,2,3 --topic-list moved,led", any: true, mask: []*regexp.Regexp{sizes}},
		asked{tool: "LogDirsCommand", args: "--bootstrap-server {B} --describe --broker-list 1,9", fail: true})

	quorum := []*regexp.Regexp{regexp.MustCompile(`-?\d+`), regexp.MustCompile(`(?m)(Leader|Follower)\s*$`)}
	ask(asked{tool: "MetadataQuorumCommand", args: "--bootstrap-server {B} describe --status", mask: quorum},
		asked{tool: "MetadataQuorumCommand", args: "--bootstrap-server {B} describe --replication", mask: quorum},
		asked{tool: "MetadataQuorumCommand", args: "--bootstrap-server {B} remove-controller --controller-id 3 --controller-directory-id " + uuidOf(3)})
	until("controller 3 is an observer", "MetadataQuorumCommand", "--bootstrap-server {B} describe --replication", "Observer")
	ask(asked{tool: "MetadataQuorumCommand", args: "--bootstrap-server {B} describe --replication", mask: quorum})
	until("controller 3 has caught up and is added", "MetadataQuorumCommand", "--command-config {3} --bootstrap-server {B} add-controller",
		"Added controller 3 with directory id "+uuidOf(3)+" and endpoints: CONTROLLER://127.0.0.1:")
	ask(asked{tool: "MetadataQuorumCommand", args: "--bootstrap-server {B} describe --status", mask: quorum},
		asked{tool: "ClusterTool", args: "cluster-id --bootstrap-server {B}"},
		asked{tool: "ClusterTool", args: "list-endpoints --bootstrap-server {B}", any: true, mask: []*regexp.Regexp{numbers}})

	each(func(c []*clusterNode) { c[2].stop(patience) })
	until("partition 1 of led has another leader", topic, "--bootstrap-server {B} --describe --unavailable-partitions", "Topic: alone")
	ask(asked{tool: topic, args: "--bootstrap-server {B} --describe", any: true},
		asked{tool: topic, args: "--bootstrap-server {B} --describe --unavailable-partitions"},
		asked{tool: topic, args: "--bootstrap-server {B} --describe --under-replicated-partitions", any: true},
		asked{tool: topic, args: "--bootstrap-server {B} --describe --at-min-isr-partitions", any: true},
		asked{tool: topic, args: "--bootstrap-server {B} --describe --under-min-isr-partitions", any: true},
		asked{tool: "LogDirsCommand", args: "--bootstrap-server {B} --describe --broker-list 3", fail: true},
		asked{tool: elect, args: "--bootstrap-server {B} --election-type unclean --topic alone --partition 0", fail: true},
		asked{tool: elect, args: "--bootstrap-server {B} --election-type preferred --topic moved --partition 0", fail: true},
		asked{tool: "ClusterTool", args: "list-endpoints --bootstrap-server {B} --include-fenced-brokers", any: true, mask: []*regexp.Regexp{numbers}},
		asked{tool: "ClusterTool", args: "unregister --bootstrap-server {B} --id 3"},
		asked{tool: "ClusterTool", args: "unregister --bootstrap-server {B} --id 9", fail: true, mask: []*regexp.Regexp{numbers}},
		asked{tool: "ClusterTool", args: "list-endpoints --bootstrap-server {B} --include-fenced-brokers", any: true, mask: []*regexp.Regexp{numbers}})

	each(func(c []*clusterNode) { c[2].restart(t) })
	until("broker 3 is in sync again", topic, "--bootstrap-server {B} --describe --topic moved", "Isr: 2,3")
	ask(asked{tool: elect, args: "--bootstrap-server {B} --election-type preferred --path-to-json-file {D}/elect.json"},
		asked{tool: elect, args: "--bootstrap-server {B} --election-type preferred --topic moved --partition 0"},
		asked{tool: elect, args: "--bootstrap-server {B} --election-type preferred --all-topic-partitions"},
		asked{tool: topic, args: "--bootstrap-server {B} --describe", any: true},
		asked{tool: topic, args: "--bootstrap-server {B} --alter --topic alone --partitions 3 --replica-assignment 3,1,2"},
		asked{tool: reassign, args: "--bootstrap-server {B} --execute --reassignment-json-file {D}/grow.json --disallow-replication-factor-change", fail: true},
		asked{tool: "TransactionsCommand", args: "--bootstrap-server {B} describe-producers --topic led --partition 0 --broker-id 2"},
		asked{tool: "MetadataQuorumCommand", args: "--bootstrap-server {B} remove-controller --unregister -i 3 -d " + uuidOf(3)})
}
