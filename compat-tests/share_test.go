package compat

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareCluster starts nodes on which share groups begin quickly and locks may be short. Every node has all partitions.
func shareCluster(t *testing.T, more props, starts ...starter) *troubled {
	t.Helper()
	all, most := fmt.Sprint(len(starts)), fmt.Sprint(len(starts)/2+1)
	p := props{"default.replication.factor": all, "min.insync.replicas": most, "transaction.state.log.min.isr": most, "share.coordinator.state.topic.min.isr": most,
		"group.share.min.heartbeat.interval.ms": "200", "group.share.heartbeat.interval.ms": "200", "group.share.assignment.interval.ms": "0",
		"group.share.min.record.lock.duration.ms": "1000"}
	for _, topic := range []string{"offsets.topic", "transaction.state.log", "share.coordinator.state.topic"} {
		p[topic+".replication.factor"], p[topic+".num.partitions"] = all, all
	}
	return &troubled{t: t, nodes: together(t, p.with(more), starts...)}
}

// pruning makes share coordinators write snapshots and delete old records all the time.
var pruning = props{"share.coordinator.snapshot.update.records.per.snapshot": "20", "share.coordinator.state.topic.prune.interval.ms": "1000",
	"share.coordinator.cold.partition.snapshot.interval.ms": "2000"}

// shareClient returns a client that notices changes of the cluster quickly. It is closed with the test at the latest.
func (c *troubled) shareClient(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, seeds(c.bootstrap()), kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.FetchMaxWait(200*time.Millisecond), kgo.WithContext(c.t.Context()),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))...)
	must(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

// configure sets configs of a group or topic, and waits until all nodes show them.
func (c *troubled) configure(kind kmsg.ConfigResourceType, name string, values props) {
	c.t.Helper()
	client := c.shareClient()
	defer client.Close()
	set := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for key, value := range values {
		set.Configs = append(set.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	altered := call[*kmsg.IncrementalAlterConfigsResponse](rpc{c.t, client, 1}, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{set}})
	must(c.t, kerr.ErrorForCode(altered.Resources[0].ErrorCode))
	for i := range c.nodes {
		eventually(c.t, patience, "the configs of "+name+" are seen", func() bool {
			req := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}}
			shown := 0
			for _, config := range call[*kmsg.DescribeConfigsResponse](rpc{c.t, client, i + 1}, req).Resources[0].Configs {
				if value, ok := values[config.Name]; ok && config.Value != nil && *config.Value == value {
					shown++
				}
			}
			return shown == len(values)
		})
	}
}

var fromEarliest = props{"share.auto.offset.reset": "earliest"}

// withDeadLetters creates the topic dlq.GROUP for the dead letters of a group, which begins at the earliest offsets.
func (c *troubled) withDeadLetters(client *kgo.Client, group string) {
	c.t.Helper()
	createTopics(c.t, c.t.Context(), client, "dlq."+group)
	c.configure(kmsg.ConfigResourceTypeTopic, "dlq."+group, props{"errors.deadletterqueue.group.enable": "true"})
	c.configure(kmsg.ConfigResourceTypeGroupConfig, group, fromEarliest.with(props{"errors.deadletterqueue.topic.name": "dlq." + group}))
}

// allRecords returns what the first partitions of a topic have now. It writes a record to each, to know the end.
func (c *troubled) allRecords(client *kgo.Client, topic string, partitions int32) (all []*kgo.Record) {
	c.t.Helper()
	for p := range partitions {
		must(c.t, client.ProduceSync(c.t.Context(), &kgo.Record{Topic: topic, Partition: p, Value: []byte("end")}).FirstErr())
	}
	readUntil(c.t, c.bootstrap(), topic, func(r *kgo.Record) bool {
		if string(r.Value) == "end" {
			partitions--
		} else {
			all = append(all, r)
		}
		return partitions == 0
	})
	return all
}

// deadHeader returns a number in the headers of a dead letter, or -1.
func deadHeader(r *kgo.Record, name string) int64 {
	for _, h := range r.Headers {
		if n, err := strconv.ParseInt(string(h.Value), 10, 64); err == nil && h.Key == "__dlq.errors."+name {
			return n
		}
	}
	return -1
}

// shareLag returns how many records a share group has not finished; -1 if that is not known.
func shareLag(ctx context.Context, client *kgo.Client, group string) (lag int64) {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Groups[0].Topics) == 0 {
		return -1
	}
	for _, p := range resp.Groups[0].Topics[0].Partitions {
		if p.ErrorCode != 0 || p.Lag < 0 {
			return -1
		}
		lag += p.Lag
	}
	return lag
}

// Java's share consumer does with Dohle what it does with Apache Kafka, whose lines -update records.
func TestJavaShareConsumers(t *testing.T) {
	const recorded = "share/kafka.txt"
	run := func(start starter) string {
		return kafkaTool(t, "share/Consumers.java", shareCluster(t, nil, start).bootstrap())
	}
	if *update {
		must(t, os.WriteFile(recorded, []byte(run(startKafka)), 0o644))
	}
	want, err := os.ReadFile(recorded)
	must(t, err)
	if got := run(startDohle); got != string(want) {
		t.Errorf("differs from %s:\n%s", recorded, got)
	}
}

// A shareQueue is a share group with a topic of the same name, which is consumed in rounds. Each round adds six records: two
// are accepted, two rejected, and two released until their third delivery.
type shareQueue struct {
	c        *troubled
	name     string
	end      int64
	due      []string // deliveries of the next round, as offset#count
	rejected []int64
}

func newShareQueue(c *troubled, name string) *shareQueue {
	client := c.shareClient()
	defer client.Close()
	createTopics(c.t, c.t.Context(), client, name)
	c.withDeadLetters(client, name)
	c.configure(kmsg.ConfigResourceTypeGroupConfig, name, props{"share.delivery.count.limit": "10"}) // near the limit records come one by one
	return &shareQueue{c: c, name: name}
}

func (q *shareQueue) round() {
	t := q.c.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := q.c.shareClient()
	defer client.Close()
	for range 6 {
		must(t, client.ProduceSync(ctx, &kgo.Record{Topic: q.name}).FirstErr())
		q.due, q.end = append(q.due, fmt.Sprint(q.end, "#1")), q.end+1
	}
	consumer := q.c.shareClient(kgo.ShareGroup(q.name), kgo.ConsumeTopics(q.name), kgo.ShareMaxRecordsStrict()) // which does not fetch ahead
	var got, released []string
	for len(got) == 0 && ctx.Err() == nil {
		for r := range consumer.PollFetches(ctx).RecordsAll() {
			got = append(got, fmt.Sprint(r.Offset, "#", r.DeliveryCount()))
			switch {
			case r.Offset%3 == 0 && r.DeliveryCount() < 3:
				r.Ack(kgo.AckRelease)
				released = append(released, fmt.Sprint(r.Offset, "#", r.DeliveryCount()+1))
			case r.Offset%3 == 1:
				r.Ack(kgo.AckReject)
				q.rejected = append(q.rejected, r.Offset)
			default:
				r.Ack(kgo.AckAccept)
			}
		}
	}
	if !slices.Equal(got, q.due) {
		t.Fatalf("%s got %v, want %v", q.name, got, q.due)
	}
	must(t, consumer.FlushAcks(ctx))
	consumer.Close()
	q.due = released
	eventually(t, patience, "the lag of "+q.name+" is what was released", func() bool { return shareLag(ctx, client, q.name) == int64(len(released)) })
}

func (q *shareQueue) checkDeadLetters() {
	var dead []int64
	for _, r := range q.c.allRecords(q.c.shareClient(), "dlq."+q.name, 1) {
		dead = append(dead, deadHeader(r, "offset"))
	}
	if slices.Sort(dead); !slices.Equal(dead, q.rejected) {
		q.c.t.Errorf("the dead letters of %s are %v, want %v", q.name, dead, q.rejected)
	}
}

// Share groups continue with the same records and delivery counts when the other broker opens the log directory: from a
// snapshot in a pruned log, and from updates.
func TestShareGroupsContinueOnTheOtherBroker(t *testing.T) {
	hands := []starter{startDohle, startKafka, startDohle, startKafka, startDohle}
	c := shareCluster(t, pruning, hands[0])
	n := c.nodes[0]
	var queues []*shareQueue
	var handed int64 // end of __share_group_state at the last hand-over
	for i := range hands {
		queues = append(queues, newShareQueue(c, fmt.Sprint("queue-", i)))
		for _, q := range queues {
			q.round()
		}
		if i == len(hands)-1 {
			break
		}
		if i < 2 {
			r := newRPC(t, n.node, 1)
			eventually(t, patience, "records of this broker are pruned", func() bool {
				start, _ := r.offset("__share_group_state", -2)
				return start > handed
			})
			handed, _ = r.offset("__share_group_state", -1)
			n.stop(shutdownPatience)
		} else {
			n.kill()
		}
		n.start = hands[i+1]
		n.restart(t)
	}
	for _, q := range queues {
		q.checkDeadLetters()
	}
}

// Share groups work whichever kind of broker has the group, its state, its partition and its dead letters, and when these move
// to the other kind.
func TestShareGroupsInAMixedCluster(t *testing.T) {
	c := shareCluster(t, props{"auto.leader.rebalance.enable": "false"}, startDohle, startKafka, startDohle)
	var queues []*shareQueue
	for i := range 12 {
		queues = append(queues, newShareQueue(c, fmt.Sprint("queue-", i)))
		queues[i].round()
	}
	for _, n := range c.nodes[:2] {
		n.stop(shutdownPatience)
		for _, q := range queues {
			q.round()
		}
		n.restart(t)
		eventually(t, patience, "all replicas are in sync", func() bool {
			lagging, _, err := runTool(tools+"TopicCommand", "--bootstrap-server", c.bootstrap(), "--describe", "--under-replicated-partitions")
			return err == nil && lagging == ""
		})
	}
	for _, q := range queues {
		q.checkDeadLetters()
	}
}
