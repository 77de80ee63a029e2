package protocol

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dohle-io/dohle/compat-tests/harness"
	"github.com/dohle-io/dohle/compat-tests/scenario"
	"github.com/dohle-io/dohle/compat-tests/wire"
)

const offsetsTopic, shareStateTopic = "__consumer_offsets", "__share_group_state"

// The requests of groups get the same whole responses from both, in every version, while something is wrong in a cluster of two
// brokers. Both are compared with the recorded responses of Apache Kafka, which -update writes.
func TestClusterErrorsAsKafka(t *testing.T) {
	harness.Long(t)
	const file = "testdata/cluster_errors.txt"
	for _, b := range harness.BothBrokers {
		t.Run(b.Name, func(t *testing.T) {
			c := startDegradedCluster(t, b.Start)
			c.withoutInternalTopics()
			c.atTheWrongBroker()
			c.whileLeadersMove()
			c.whileAFollowerHangs()
			c.withTooFewReplicas()
			c.whileLoading()
			c.withoutAShareCoordinator()
			c.withAFailedLogDirectory()
			c.withFeaturesOff()
			if *harness.Update && b.Name == "kafka" {
				harness.Must(t, os.WriteFile(file, []byte(c.record()), 0o600))
			}
			recorded, err := os.ReadFile(file)
			harness.Must(t, err)
			want, got := harness.ByRequest(string(recorded)), harness.ByRequest(c.record())
			if b.Name == "dohle" {
				allowKnownDifferences(t, want, got)
			}
			for _, key := range slices.Sorted(maps.Keys(want.With(got))) {
				if want[key] != got[key] {
					t.Errorf("%s\nrecorded:\n%sreceived:\n%s", key, want[key], got[key])
				}
			}
		})
	}
}

// allowKnownDifferences changes what is wanted of Dohle where docs/divergence.md says so.
func allowKnownDifferences(t *testing.T, want, got harness.Props) {
	for key := range want {
		want[key] = timedOutEvent.ReplaceAllString(want[key], "The coordinator is not available.")
		for _, known := range knownClusterErrors {
			if !regexp.MustCompile("^(" + known.questions + ")$").MatchString(key) {
				continue
			}
			if want[key] == got[key] || slices.ContainsFunc(slices.Collect(strings.Lines(got[key])), func(response string) bool { return !known.responded(response) }) {
				t.Errorf("%s does not differ as %s says:\n%s", key, known.row, got[key])
			}
			want[key] = got[key]
		}
	}
}

func (c *degradedCluster) withoutInternalTopics() {
	c.create("t", "1, 2")
	c.ask("no internal topics", c.connect(1, "t", groupQuestions, stateQuestions))
	c.until(1, "FindCoordinator", `{"CoordinatorKeys": ["g"]}`, succeeded)
	c.until(1, "FindCoordinator", `{"KeyType": 2, "CoordinatorKeys": ["g:AAAAAAAAAAAAAAAAAAAAAQ:0"]}`, succeeded)
	c.move(offsetsTopic, "1, 2")
	c.move(shareStateTopic, "1, 2")
}

func (c *degradedCluster) atTheWrongBroker() {
	c.ask("a follower", c.prepare(2, "t", groupQuestions, stateQuestions, lagQuestions, deliveryQuestions[:1]))
	c.create("far", "2")
	c.ask("no replica", c.prepare(1, "far", lagQuestions, deliveryQuestions[:1]))
}

func (c *degradedCluster) whileLeadersMove() {
	for _, to := range []struct{ situation, topic, replicas string }{{"the leader becomes a follower", "led", "2, 1"}, {"the leader loses its replica", "moved", "2"}} {
		c.create(to.topic, "1, 2")
		later, waiting := c.prepare(1, to.topic, deliveryQuestions), c.prepare(1, to.topic, waitingQuestions)
		c.during(to.situation, waiting, func() { c.move(to.topic, to.replicas) })
		c.ask(to.situation, later)
	}
	c.create("back", "1, 2")
	later := c.prepare(1, "back", deliveryQuestions)
	c.move("back", "2, 1")
	c.move("back", "1, 2")
	c.ask("the leadership has returned", later)
}

func (c *degradedCluster) whileAFollowerHangs() {
	later, first := c.prepare(1, "t", groupQuestions, stateQuestions), c.connect(1, "t", []question{setShareOffset, initializeState})
	harness.Must(c.t, c.nodes[1].Cmd.Process.Signal(syscall.SIGSTOP))
	time.Sleep(time.Second) // for the signal to take effect
	for _, a := range first {
		a.call(a.question) // from now on both logs have records that are not committed
	}
	c.ask("a follower hangs", later)
	harness.Must(c.t, c.nodes[1].Cmd.Process.Signal(syscall.SIGCONT))
}

func (c *degradedCluster) withTooFewReplicas() {
	states := c.prepare(1, "back", stateQuestions, shareOffsetQuestions, deliveryQuestions[1:])
	groups := c.prepare(1, "t", groupQuestions)
	leaderless := c.prepare(1, "far", lagQuestions, deliveryQuestions[:1])
	c.nodes[1].Stop(harness.Timeout)
	c.await(1, "far", `"LeaderId":-1`)
	c.ask("no leader", leaderless)
	c.needReplicas(offsetsTopic, 2)
	c.ask("too few replicas of the groups", groups)
	c.needReplicas(offsetsTopic, 1)
	c.needReplicas(shareStateTopic, 2)
	c.connect(1, "t", []question{initializeState})[0].call(initializeState) // so that no question comes before the first write
	c.ask("too few replicas of the share state", states)
	c.needReplicas(shareStateTopic, 1)
	c.nodes[1].Restart(c.t)
}

// whileLoading makes the internal partitions large, and moves them to broker 1 until each request has received a
// response during a load.
func (c *degradedCluster) whileLoading() {
	for _, of := range []struct {
		topic       string
		questions   []question
		fill, probe question
	}{{offsetsTopic, groupQuestions, commitOffset, describeStreams}, {shareStateTopic, stateQuestions, initializeState, summarizeState}} {
		own, open := c.connect(1, "t", []question{of.probe})[0], c.connect(1, "t", of.questions)
		of.fill.body = strings.Replace(of.fill.body, "{}", strings.Repeat("{}, ", 5000)+"{}", 1)
		loads := func() bool { return strings.Contains(own.call(of.probe), `"ErrorCode":14`) }
		harness.Eventually(c.t, harness.Timeout, "all questions are asked during a load", func() bool {
			for range 20 {
				own.call(of.fill)
			}
			c.move(of.topic, "2, 1")
			c.elect(of.topic, "1, 2")
			for began := time.Now(); !loads() && time.Since(began) < 3*time.Second; {
				time.Sleep(time.Millisecond)
			}
			for len(open) > 0 && loads() {
				if c.ask("loading", open[:1]); loads() {
					open = open[1:]
				}
			}
			return len(open) == 0
		})
	}
}

func (c *degradedCluster) withoutAShareCoordinator() {
	c.move(shareStateTopic, "2")
	later, deleted := c.prepare(1, "t", shareOffsetQuestions, lagQuestions, deliveryQuestions), c.prepare(1, "back", stateQuestions)
	c.nodes[1].Stop(harness.Timeout)
	c.await(1, shareStateTopic, `"LeaderId":-1`)
	c.ask("no share coordinator", later)

	c.until(1, "DeleteTopics", `{"TimeoutMs": 30000, "Topics": [{"Name": "back"}]}`, succeeded) // and nobody deletes its state
	c.nodes[1].Restart(c.t)
	c.move(shareStateTopic, "1")
	c.until(1, summarizeState.name, deleted[0].names.Replace(summarizeState.body), has(`"ErrorCode":3`))
	c.ask("the state of a deleted topic remains", deleted)
}

func (c *degradedCluster) withAFailedLogDirectory() {
	c.move(offsetsTopic, "1")
	c.create("lost", "2")
	later := slices.Concat(c.prepare(2, "lost", deliveryQuestions), c.prepare(1, "lost", lagQuestions))
	found, _ := filepath.Glob(filepath.Join(c.nodes[1].BaseDir, "*", "lost-0"))
	c.during("a failed log directory", c.prepare(2, "lost", waitingQuestions), func() {
		harness.Must(c.t, os.Rename(found[0], filepath.Join(c.nodes[1].BaseDir, "gone")))
		c.until(2, "Produce", fmt.Sprintf(producing, c.ids["lost"], time.Now().UnixMilli()), has(`"ErrorCode":56`)) // needs a new segment
	})
	c.await(1, "lost", `"LeaderId":-1`)
	c.await(2, "lost", `"LeaderId":-1`)
	c.ask("a failed log directory", later)
}

func (c *degradedCluster) withFeaturesOff() {
	c.until(1, "UpdateFeatures", `{"TimeoutMs": 30000, "FeatureUpdates": [{"Feature": "share.version", "UpgradeType": 2},
		{"Feature": "streams.version", "UpgradeType": 2}, {"Feature": "group.version", "UpgradeType": 2}]}`, succeeded)
	c.until(1, "StreamsGroupDescribe", `{"GroupIds": ["g"]}`, has(`"ErrorCode":35`))
	c.ask("features are off", c.connect(1, "t", newGroupQuestions, stateQuestions, deliveryQuestions))
}

// degradedCluster is a cluster of two brokers, of which the first is also the controller, and its responses so far.
type degradedCluster struct {
	t         *testing.T
	nodes     [2]*harness.ClusterNode
	ids       map[string]string // of topics
	groups    int
	responses map[string]map[int16]string // by situation and question, and by version
}

func startDegradedCluster(t *testing.T, start harness.Starter) *degradedCluster {
	c, ports := &degradedCluster{t: t, ids: map[string]string{}, responses: map[string]map[int16]string{}}, harness.FreePorts(t, 3)
	for i, format := range []string{"--standalone", "--no-initial-controllers"} {
		n := &harness.ClusterNode{Starter: start, BaseDir: t.TempDir()}
		n.Props = harness.SingleNode(t, n.BaseDir+"/a,"+n.BaseDir+"/b", ports[0], ports[2]).With(harness.Props{
			"metadata.log.dir": n.BaseDir + "/metadata", "broker.rack": fmt.Sprint("rack-", i+1), "log.retention.ms": "-1", "auto.leader.rebalance.enable": "false",
			"offsets.topic.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1", "broker.session.timeout.ms": "70000",
			"share.coordinator.write.timeout.ms": "500",
			"replica.lag.time.max.ms":            "120000", "group.share.record.lock.duration.ms": "600000", "group.share.max.record.lock.duration.ms": "600000",
			"group.streams.session.timeout.ms": "3600000", "group.streams.max.session.timeout.ms": "3600000",
			"group.streams.topology.description.plugin.class": "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin",
		})
		if i == 1 {
			n.Props = n.Props.With(harness.Props{"node.id": "2", "process.roles": "broker", "listeners": fmt.Sprint("PLAINTEXT://127.0.0.1:", ports[1])})
		}
		n.Node, c.nodes[i] = start(t, n.BaseDir, n.Props, "-t", harness.ClusterID, format), n
	}
	return c
}

const producing = `{"Acks": -1, "TimeoutMs": 30000, "TopicData": [{"TopicId": %q, "PartitionData": [{"Records": {"records": [{"value": "r", "timestamp": %d}]}}]}]}`

// create creates a topic with one record on some brokers, of which the first leads.
func (c *degradedCluster) create(topic, replicas string) {
	created, err := wire.ParseJSON([]byte(c.until(1, "CreateTopics", fmt.Sprintf(`{"TimeoutMs": 30000, "Topics": [{"Name": %q, "NumPartitions": -1,
		"ReplicationFactor": -1, "Assignments": [{"BrokerIds": [%s]}]}]}`, topic, replicas), succeeded)))
	harness.Must(c.t, err)
	id, err := scenario.Get(created, "Topics[0].TopicId")
	harness.Must(c.t, err)
	c.ids[topic] = id.(string)
	c.until(int(replicas[0]-'0'), "Produce", fmt.Sprintf(producing, id, wire.DefaultTime), succeeded)
}

// elect gives a topic other replicas, and makes the first its leader.
func (c *degradedCluster) elect(topic, replicas string) {
	c.until(1, "AlterPartitionReassignments", fmt.Sprintf(`{"Topics": [{"Name": %q, "Partitions": [{"Replicas": [%s]}]}]}`, topic, replicas), succeeded)
	c.until(1, "ListPartitionReassignments", `{}`, has(`"Topics":[]`))
	c.until(1, "ElectLeaders", fmt.Sprintf(`{"TopicPartitions": [{"Topic": %q, "Partitions": [0]}]}`, topic), func(response string) bool {
		return succeeded(response) || strings.Contains(response, `"ErrorCode":84`) // it leads already
	})
}

// move is elect, and waits until both brokers know.
func (c *degradedCluster) move(topic, replicas string) {
	c.elect(topic, replicas)
	c.await(1, topic, `"LeaderId":`+replicas[:1])
	c.await(2, topic, `"LeaderId":`+replicas[:1])
}

// applyTime is for what nobody can ask about: that Apache Kafka acts on metadata which it shows already, and that a request waits.
const applyTime = time.Second

// await waits until a broker's metadata of a topic has a text.
func (c *degradedCluster) await(broker int, topic, text string) {
	c.until(broker, "Metadata", fmt.Sprintf(`{"AllowAutoTopicCreation": false, "Topics": [{"Name": %q}]}`, topic), has(text))
	time.Sleep(applyTime)
}

func (c *degradedCluster) needReplicas(topic string, n int) {
	resource := fmt.Sprintf(`{"Resources": [{"ResourceType": 2, "ResourceName": %q, `, topic)
	c.until(1, "IncrementalAlterConfigs", resource+fmt.Sprintf(`"Configs": [{"Name": "min.insync.replicas", "Value": "%d"}]}]}`, n), succeeded)
	c.until(1, "DescribeConfigs", resource+`"ConfigurationKeys": ["min.insync.replicas"]}]}`, has(fmt.Sprintf(`"Value":"%d"`, n)))
	time.Sleep(applyTime)
}

var anyErrorCode = regexp.MustCompile(`ErrorCode":[^0]`)

func succeeded(response string) bool { return !anyErrorCode.MatchString(response) }

func has(text string) func(string) bool {
	return func(response string) bool { return strings.Contains(response, text) }
}

// until repeats a request until the response is as wanted, and returns that.
func (c *degradedCluster) until(broker int, api, body string, wanted func(string) bool) (response string) {
	a := c.dial(broker)
	defer a.conn.Close()
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		if response = a.call(question{name: api, body: body}); wanted(response) {
			return response
		}
		if time.Since(began) > harness.Timeout {
			c.t.Fatalf("%s %.300s still returns %.500s", api, body, response)
		}
	}
}

// requester is a connection on which one version of a question is asked.
type requester struct {
	question
	t              *testing.T
	conn           *wire.Conn
	version        int16
	names, unnames *strings.Replacer // for requests, and for responses
}

func (c *degradedCluster) dial(broker int) *requester {
	conn, err := wire.Dial(c.nodes[broker-1].Bootstrap)
	harness.Must(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	return &requester{t: c.t, conn: conn, names: strings.NewReplacer(), unnames: strings.NewReplacer()}
}

// connect returns an asker with a group of its own for each version of each question.
func (c *degradedCluster) connect(broker int, topic string, questions ...[]question) (all []*requester) {
	port := func(i int) string { return strings.TrimPrefix(c.nodes[i].Bootstrap, "127.0.0.1") }
	for _, q := range slices.Concat(questions...) {
		versions := q.schema(c.t).Valid
		if q.name == "ListGroups" {
			versions.Min = 4 // the first with a filter
		}
		for v := versions.Min; v <= versions.Max; v++ {
			c.groups++
			a, group := c.dial(broker), fmt.Sprint("group-", c.groups)
			a.question, a.version = q, v
			a.names = strings.NewReplacer("$g", group, "$t", topic, "$id", c.ids[topic])
			a.unnames = strings.NewReplacer(group, "$g", c.ids[topic], "$id", port(0), ":$port1", port(1), ":$port2")
			all = append(all, a)
		}
	}
	return all
}

// prepare is connect, and sends what must come before the questions. Broker 1 must be the group coordinator.
func (c *degradedCluster) prepare(broker int, topic string, questions ...[]question) []*requester {
	all := c.connect(broker, topic, questions...)
	for _, a := range all {
		first := a.after
		if first == &lockRecord {
			first = first.after
		}
		if first != nil {
			c.until(1, first.name, a.names.Replace(first.body), succeeded)
		}
		if a.after == &lockRecord { // a session ends with its connection
			harness.Eventually(c.t, harness.Timeout, "the record is locked", func() bool { return strings.Contains(a.call(lockRecord), `"DeliveryCount":1`) })
		}
	}
	return all
}

// ask sends questions at the same time, and notes the responses.
func (c *degradedCluster) ask(situation string, all []*requester) { c.during(situation, all, nil) }

// during is ask with something that happens while the requests wait.
func (c *degradedCluster) during(situation string, all []*requester, happen func()) {
	for _, a := range all {
		a.send(a.question, a.version)
	}
	if happen != nil {
		time.Sleep(applyTime)
		happen()
	}
	for _, a := range all {
		key := situation + ": " + a.name
		if c.responses[key] == nil {
			c.responses[key] = map[int16]string{}
		}
		c.responses[key][a.version] = a.receive(a.question, a.version)
	}
}

// record returns a line for each response that differs from that of the version before.
func (c *degradedCluster) record() string {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(c.responses)) {
		for _, v := range slices.Sorted(maps.Keys(c.responses[key])) {
			if response := c.responses[key][v]; response != c.responses[key][v-1] {
				fmt.Fprintf(&b, "%s\tv%d+ %s\n", key, v, response)
			}
		}
	}
	return b.String()
}

func (q question) schema(t *testing.T) *wire.Message {
	m, err := wire.Request(strings.Fields(q.name)[0])
	harness.Must(t, err)
	return m
}

// call returns the response to the newest version of a request.
func (a *requester) call(q question) string {
	newest := q.schema(a.t).Valid.Max
	a.send(q, newest)
	return a.receive(q, newest)
}

func (a *requester) send(q question, version int16) {
	fields, err := wire.ParseJSON([]byte(a.names.Replace(q.body)))
	harness.Must(a.t, err)
	body, err := wire.Encode(q.schema(a.t), version, fields.(map[string]any))
	harness.Must(a.t, err)
	harness.Must(a.t, a.conn.Send(a.conn.Frame(q.schema(a.t), version, "compat", body)))
}

func (a *requester) receive(q question, version int16) string {
	frame, effect, err := a.conn.Receive(harness.Timeout)
	if harness.Must(a.t, err); effect != wire.Responded {
		return effect
	}
	response, err := wire.DecodeResponse(wire.Response(q.schema(a.t).Name), version, a.conn.Correlation(), frame)
	harness.Must(a.t, err)
	return a.unnames.Replace(wire.JSON(response))
}
