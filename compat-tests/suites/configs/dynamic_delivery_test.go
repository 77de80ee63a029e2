package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// deliveryConfigs are the dynamic keys that decide which records the members of a share group get.
func deliveryConfigs() []dynamicConfig {
	const name, enable = "errors.deadletterqueue.topic.name", "errors.deadletterqueue.group.enable"
	letter := func(prefix string, configs ...string) func(*dynamicBroker) string {
		return func(b *dynamicBroker) string {
			topic := fmt.Sprint(prefix, b.made)
			if configs != nil {
				b.CreateTopic(topic, configs...)
			}
			for key, value := range b.onTopic {
				b.AlterTopic(topic, key, value)
			}
			return b.queueOf(1, harness.Props{name: topic}).rejected(topic)
		}
	}
	const rejected, written = "a rejected record", "a dead letter"
	return []dynamicConfig{
		{group: "share.auto.offset.reset", value: "earliest", what: "records written before the group existed", want: "3 delivered",
			see: func(b *dynamicBroker) string {
				return b.queueOf(3, harness.Props{"share.auto.offset.reset": ""}).delivered()
			}},
		{group: "share.partition.max.record.locks", value: "100", what: "150 records", want: "100 delivered",
			see: func(b *dynamicBroker) string { return b.queueOf(150, nil).delivered() }},
		{group: "share.delivery.count.limit", value: "2", what: "a record that was released twice", want: "0 delivered", see: func(b *dynamicBroker) string {
			q := b.queueOf(1, nil)
			q.response(2)
			q.response(2)
			return q.delivered()
		}},
		{group: "share.renew.acknowledge.enable", value: "false", what: "renewing a lock", want: "INVALID_RECORD_STATE",
			see: func(b *dynamicBroker) string { return b.queueOf(1, nil).response(4) }},
		{group: "share.record.lock.duration.ms", value: "20000", what: "the lock duration that is sent to a member", want: "20000 ms",
			see: func(b *dynamicBroker) string {
				return fmt.Sprint(b.queueOf(1, nil).fetch().AcquisitionLockTimeoutMillis, " ms")
			}},
		{group: "share.isolation.level", value: "read_committed", what: "a record and one of an open transaction", want: "1 delivered", see: func(b *dynamicBroker) string {
			q := b.queueOf(1, nil)
			p, err := kgo.NewClient(harness.SeedBrokers(b.n.Bootstrap), kgo.TransactionalID(q.topic), kgo.DefaultProduceTopic(q.topic))
			harness.Must(b.T, err)
			defer p.Close()
			harness.Must(b.T, p.BeginTransaction())
			harness.Must(b.T, p.ProduceSync(b.T.Context(), kgo.StringRecord("open")).FirstErr())
			return q.delivered()
		}},
		{group: name, value: "dlq.named", what: rejected, want: written, see: func(b *dynamicBroker) string {
			if !slices.Contains(b.Topics(), "dlq.named") {
				b.CreateTopic("dlq.named", enable, "true")
			}
			return b.queueOf(1, nil).rejected("dlq.named")
		}},
		{group: "errors.deadletterqueue.copy.record.enable", value: "true", what: rejected, see: letter("dlq.", enable, "true"), want: written + " with its value"},
		{topic: enable, value: "true", what: rejected, see: letter("dlq.", enable, "false"), want: written},
		{broker: "errors.deadletterqueue.topic.name.prefix", value: "dead.", what: rejected + ", with a dead-letter topic named dead.…", see: letter("dead.", enable, "true"), want: written},
		{broker: "errors.deadletterqueue.auto.create.topics.enable", value: "true", what: rejected + ", with a dead-letter topic that does not exist", see: letter("dlq."), want: written},
	}
}

// A probedQueue is a new topic with the only member of a new share group.
type probedQueue struct {
	harness.Client
	b            *dynamicBroker
	topic, group string
	id           [16]byte
	epoch        int32
}

// queueOf writes a batch of records for a group with these configs and those that are looked at.
func (b *dynamicBroker) queueOf(records int, configs harness.Props) *probedQueue {
	q := &probedQueue{Client: harness.NewLatestClient(b.T, b.n), b: b, group: b.groupOf()}
	configs = harness.Props{"share.auto.offset.reset": "earliest"}.With(configs)
	maps.Copy(configs, b.onGroup)
	b.set(groupResource, q.group, configs)
	q.topic = b.topicOf()
	b.Append(q.topic, harness.BatchOf(-1, -1, -1, slices.Repeat([]string{"poison"}, records)...))
	q.id = harness.StartShareGroupAt(q.Client, q.group, q.topic, -1)
	return q
}

func (q *probedQueue) fetch() *kmsg.ShareFetchResponse {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch, req.MaxWaitMillis, req.MaxRecords, req.ShareAcquireMode = &q.group, new("m"), q.epoch, 10_000, 500, 1
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: q.id, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}}
	q.epoch++
	return harness.Call[*kmsg.ShareFetchResponse](q.Client, req)
}

func (q *probedQueue) delivered() string {
	n := int64(0)
	for _, t := range q.fetch().Topics {
		for _, r := range t.Partitions[0].AcquiredRecords {
			n += r.LastOffset - r.FirstOffset + 1
		}
	}
	return fmt.Sprint(n, " delivered")
}

// response fetches the first record, acknowledges it with a type, and returns the error code.
func (q *probedQueue) response(kind int8) string {
	q.fetch()
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck = &q.group, new("m"), q.epoch, kind == 4
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: q.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{kind}}}}}}}
	q.epoch++
	resp := harness.Call[*kmsg.ShareAcknowledgeResponse](q.Client, req)
	return harness.ErrorName(cmp.Or(resp.ErrorCode, resp.Topics[0].Partitions[0].ErrorCode))
}

// rejected rejects the first record and says what arrives in a topic.
func (q *probedQueue) rejected(letters string) string {
	q.response(3)
	arrived := func() bool { end, _ := q.b.ListOffset(letters, -1); return end > 0 }
	if !slices.ContainsFunc([]func() bool{arrived, arrived}, soon) { // Apache Kafka waits a second after creating the topic
		return "no dead letter"
	}
	c, err := kgo.NewClient(harness.SeedBrokers(q.b.n.Bootstrap), kgo.ConsumeTopics(letters))
	harness.Must(q.T, err)
	defer c.Close()
	return "a dead letter" + harness.Either(string(c.PollFetches(q.T.Context()).Records()[0].Value) == "poison", " with its value", "")
}
