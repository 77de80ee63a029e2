package configs

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// clusterConfigs are the dynamic keys whose effect is seen with several brokers only.
var clusterConfigs = []struct {
	name, scope, what string
	see               func(c *dynamicCluster) string // before → with the value
}{
	{"num.replica.fetchers", "all brokers", "the number of connections that replicate 16 partitions", func(c *dynamicCluster) string {
		for i := range 16 {
			c.CreateTopicOn(fmt.Sprint("copied-", i), 1, 2)
		}
		time.Sleep(2 * harness.Moment) // the follower has connected
		before := c.connections()
		return c.changed(kmsg.ConfigResourceTypeBroker, "", "num.replica.fetchers", "2", func() string { return harness.Either(c.connections() > before, "more", "some") })
	}},
	{"follower.replication.throttled.rate", "one broker", "a new replica of 20 MB, whose partition is throttled", func(c *dynamicCluster) string { return c.throttled("follower", "2", "*", "") }},
	{"follower.replication.throttled.replicas", "topic", "a new replica of 20 MB, with a low rate", func(c *dynamicCluster) string { return c.throttled("follower", "2", "", lowRate) }},
	{"leader.replication.throttled.rate", "one broker", "a new replica of 20 MB, whose partition is throttled", func(c *dynamicCluster) string { return c.throttled("leader", "1", "*", "") }},
	{"leader.replication.throttled.replicas", "topic", "a new replica of 20 MB, with a low rate", func(c *dynamicCluster) string { return c.throttled("leader", "1", "", lowRate) }},
	{"follower.replication.throttled.rate", "all brokers", "a new replica of 20 MB, whose partition is throttled", func(c *dynamicCluster) string { return c.throttled("follower", "", "*", "") }},
	{"leader.replication.throttled.rate", "all brokers", "a new replica of 20 MB, whose partition is throttled", func(c *dynamicCluster) string { return c.throttled("leader", "", "*", "") }},
	{"unclean.leader.election.enable", "topic", "a partition whose only in-sync replica is lost", func(c *dynamicCluster) string {
		c.lose("risky", "bold", "daring")
		c.AlterTopic("daring", "unclean.leader.election.enable", "false")
		return c.changed(kmsg.ConfigResourceTypeTopic, "risky", "unclean.leader.election.enable", "true", func() string { return c.leader("risky") })
	}},
	{"unclean.leader.election.enable", "all brokers", "a partition whose only in-sync replica is lost", func(c *dynamicCluster) string {
		return c.changed(kmsg.ConfigResourceTypeBroker, "", "unclean.leader.election.enable", "true", func() string { return c.leader("bold") })
	}},
	{"unclean.leader.election.enable", "one broker", "a partition whose only in-sync replica is lost; the broker is the active controller", func(c *dynamicCluster) string {
		c.AlterTopic("daring", "unclean.leader.election.enable", "")
		time.Sleep(harness.Moment)
		req := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}}
		client, err := kgo.NewClient(harness.SeedBrokers(c.nodes[0].Bootstrap)) // that of c.Client does not know the request
		harness.Must(c.T, err)
		defer client.Close()
		active := harness.Call[*kmsg.DescribeQuorumResponse](harness.Client{T: c.T, Kgo: client, NodeID: 1}, req).Topics[0].Partitions[0].LeaderID
		return c.changed(kmsg.ConfigResourceTypeBroker, fmt.Sprint(active), "unclean.leader.election.enable", "true", func() string { return c.leader("daring") })
	}},
	{"min.insync.replicas", "all brokers", "a write with acks=all, while one of two replicas is down", func(c *dynamicCluster) string {
		return c.changed(kmsg.ConfigResourceTypeBroker, "", "min.insync.replicas", "2", c.written)
	}},
	{"min.insync.replicas", "topic", "a write with acks=all, while one of two replicas is down", func(c *dynamicCluster) string {
		harness.Eventually(c.T, harness.Timeout, "the value for all brokers is forgotten", func() bool { return c.written() == "NONE" })
		return c.changed(kmsg.ConfigResourceTypeTopic, "pair", "min.insync.replicas", "2", c.written)
	}},
}

// What needs several brokers to be seen: keys are changed on three of Apache Kafka and on three of Dohle.
func TestDynamicConfigsTakeEffectOnClusters(t *testing.T) {
	harness.Long(t)
	seen := map[string][]string{}
	for _, side := range harness.BothBrokers {
		nodes := harness.StartNodes(t, harness.Props{"unclean.leader.election.interval.ms": "500", "broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "500",
			"auto.leader.rebalance.enable": "false", "auto.create.topics.enable": "false"}, side.Start, side.Start, side.Start)
		c := &dynamicCluster{&dynamicBroker{Client: harness.NewClient(t, nodes[0].Node, 1)}, nodes}
		for _, k := range clusterConfigs {
			seen[side.Name] = append(seen[side.Name], k.see(c))
		}
		for _, n := range nodes {
			n.Kill()
		}
	}
	var results []dynamicResult
	for i, k := range clusterConfigs {
		r := dynamicResult{Key: k.name, Scope: k.scope, Observed: k.what, Kafka: seen["kafka"][i], Dohle: seen["dohle"][i]}
		results = append(results, r)
	}
	recordDynamic(t, results)
}

// dynamicCluster is three brokers whose keys are changed. Requests go to the first.
type dynamicCluster struct {
	*dynamicBroker
	nodes []*harness.ClusterNode
}

func (c *dynamicCluster) leader(topic string) string {
	if leader, _ := c.Partition(topic); leader >= 0 {
		return fmt.Sprintf("broker %d leads", leader)
	}
	return "no leader"
}

// changed returns what is seen before a key is set, and after; then the key is removed.
func (c *dynamicCluster) changed(kind kmsg.ConfigResourceType, target, key, value string, see func() string) string {
	c.T.Helper()
	set := func(value string) {
		if code, message := c.at(target).set(kind, target, map[string]string{key: value}); code != "NONE" {
			c.T.Fatalf("%s=%s: %s %s", key, value, code, message)
		}
	}
	before := see()
	set(value)
	defer set(map[string]string{"min.insync.replicas": "1"}[key]) // a cluster with eligible leader replicas needs it
	return before + " → " + c.awaited(func() (string, bool) { seen := see(); return seen, seen != before })
}

// at returns where to change the keys of a broker, or of all for "".
func (c *dynamicCluster) at(broker string) *dynamicBroker {
	id, err := strconv.Atoi(broker)
	if err != nil {
		return c.dynamicBroker
	}
	return &dynamicBroker{Client: harness.NewClient(c.T, c.nodes[id-1].Node, id)}
}

const lowRate = "500000"

// throttled copies a partition to a second broker: with only one of throttled replicas and a rate, then with both. The rate is
// that of a broker, or of all for "".
func (c *dynamicCluster) throttled(side, broker, replicas, rate string) string {
	c.T.Helper()
	copied := func(topic, replicas string, within time.Duration) string {
		c.CreateTopicOn(topic, 1)
		if code, message := c.set(kmsg.ConfigResourceTypeTopic, topic, map[string]string{side + ".replication.throttled.replicas": replicas}); code != "NONE" {
			c.T.Fatal(code, message)
		}
		for range 20 {
			big := harness.NewBatch(time.Now().UnixMilli(), 1)
			big.Records = [][]byte{harness.EncodeRecord(0, 0, nil, make([]byte, 1_000_000))}
			harness.Must(c.T, kerr.ErrorForCode(c.Produce(topic, big).ErrorCode))
		}
		move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		move.TimeoutMillis = 30_000
		move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1, 2}}}}}
		harness.Must(c.T, kerr.ErrorForCode(harness.Call[*kmsg.AlterPartitionAssignmentsResponse](c.Client, move).Topics[0].Partitions[0].ErrorCode))
		for began := time.Now(); time.Since(began) < within; time.Sleep(50 * time.Millisecond) {
			if _, isr := c.Partition(topic); slices.Contains(isr, 2) {
				return "in sync soon"
			}
		}
		return "not in sync after five seconds"
	}
	of, name := c.at(broker), side+broker+rate
	limit := func(rate string) {
		if code, message := of.set(kmsg.ConfigResourceTypeBroker, broker, map[string]string{side + ".replication.throttled.rate": rate}); code != "NONE" {
			c.T.Fatal(code, message)
		}
	}
	limit(rate)
	before := copied(name+"-free", replicas, 15*time.Second)
	limit(lowRate)
	with := copied(name+"-slow", "*", 5*time.Second)
	limit("")
	harness.Eventually(c.T, harness.Timeout, "the replica is in sync without the rate", func() bool { _, isr := c.Partition(name + "-slow"); return slices.Contains(isr, 2) })
	return before + " → " + with
}

// connections counts the open connections to the first broker.
func (c *dynamicCluster) connections() (n int) {
	established := fmt.Sprintf(":%04X 01 ", netip.MustParseAddrPort(c.nodes[0].Bootstrap).Port())
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table) // a machine may have no IPv6
		n += strings.Count(string(text), established)
	}
	return n
}

// written returns what a write to pair gets.
func (c *dynamicCluster) written() string {
	return harness.ErrorName(c.Produce("pair", harness.NewBatch(time.Now().UnixMilli(), 1)).ErrorCode)
}

// lose leaves topics only with a replica that lacks their last record, and the topic pair with one of its two.
func (c *dynamicCluster) lose(topics ...string) {
	c.T.Helper()
	c.CreateTopicOn("pair", 1, 2)
	for _, name := range topics {
		c.CreateTopicOn(name, 2, 3)
	}
	c.nodes[2].Kill()
	for _, name := range topics {
		harness.Eventually(c.T, harness.Timeout, "broker 3 is out of sync", func() bool { _, isr := c.Partition(name); return slices.Equal(isr, []int32{2}) })
		second := harness.NewClient(c.T, c.nodes[1].Node, 2)
		harness.Eventually(c.T, harness.Timeout, "broker 2 takes a record", func() bool {
			return second.Produce(name, harness.NewBatch(time.Now().UnixMilli(), 1)).ErrorCode == 0
		})
	}
	c.nodes[1].Kill()
	c.nodes[2].Restart(c.T)
	for _, name := range topics {
		harness.Eventually(c.T, harness.Timeout, name+" has no leader", func() bool { return c.leader(name) == "no leader" })
	}
	harness.Eventually(c.T, harness.Timeout, "broker 2 is out of sync", func() bool { _, isr := c.Partition("pair"); return slices.Equal(isr, []int32{1}) })
}
