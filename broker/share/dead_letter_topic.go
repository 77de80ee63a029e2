package share

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol/record"
)

const (
	deadLetterBatchBytes = 1 << 20  // a batch of dead letters ends at this size, even if the topic allows more
	maxSearchBytes       = 64 << 20 // how far back a dead-letter topic is searched; an older letter is written again
)

// errPermanent marks an error that a retry cannot fix. The records are then archived without dead letters, as in Apache Kafka.
var errPermanent = errors.New("the dead-letter topic cannot be used")

var errIncomplete = errors.New("the response lacks the requested topic or partition")

// deadLetterTopic is the partition of a dead-letter topic to which a share partition writes.
type deadLetterTopic struct {
	*metadata.Topic
	m        *Manager
	index    int32
	maxBytes int           // of a batch
	timeout  time.Duration // of a request: long enough for the cluster to replace a leader that hangs
}

// CheckDeadLetterTopic returns nil if a broker with this configuration can write dead letters to the named topic. Otherwise
// the error describes what the operator must change.
func CheckDeadLetterTopic(img *metadata.Image, broker config.View, name string) error {
	exists, prefix := img.Topics.ByName(name) != nil, config.ErrorsDeadletterqueueTopicNamePrefix.Get(broker)
	switch {
	case name == "" || !strings.HasPrefix(name, prefix):
		return fmt.Errorf("set errors.deadletterqueue.topic.name of the group to a name that begins with %q", prefix)
	case exists && !config.ErrorsDeadletterqueueGroupEnable.Get(config.TopicView(broker, img.Configs.Topic(name))):
		return fmt.Errorf("set errors.deadletterqueue.group.enable=true on topic %s", name)
	case !exists && !config.ErrorsDeadletterqueueAutoCreateTopicsEnable.Get(broker):
		return fmt.Errorf("create topic %s with errors.deadletterqueue.group.enable=true, or set errors.deadletterqueue.auto.create.topics.enable=true on the brokers", name)
	}
	return nil
}

// deadLetterTopic returns the current destination of the partition's dead letters. It creates the topic if auto-creation is
// enabled.
func (p *partition) deadLetterTopic() (*deadLetterTopic, error) {
	for attempt := 0; ; attempt++ {
		set := p.m.settings(p.group)
		img, broker, name := set.view.Image, set.view.Config, config.ErrorsDeadletterqueueTopicName.Get(set.config)
		topic, own := img.Topics.ByName(name), config.TopicView(broker, img.Configs.Topic(name))
		err := CheckDeadLetterTopic(img, broker, name)
		switch {
		case err != nil:
			err = fmt.Errorf("%w: %w", errPermanent, err)
		case topic != nil && len(topic.Partitions) > 0:
			return &deadLetterTopic{Topic: topic, m: p.m, index: p.index % int32(len(topic.Partitions)),
				maxBytes: min(int(config.MaxMessageBytes.Get(own)), int(config.SegmentBytes.Get(own))),
				timeout:  config.BrokerSessionTimeoutMs.Get(broker) + 2*time.Second}, nil
		case attempt == 0:
			err = p.m.createDeadLetterTopic(p.ctx, name)
		case attempt < 100: // wait until the new topic appears in this broker's image
			err = clock.Sleep(p.ctx, p.m.o.Clocks.Real, 10*time.Millisecond)
		default:
			err = kerr.UnknownTopicOrPartition
		}
		if err != nil {
			return nil, err
		}
	}
}

func (m *Manager) createDeadLetterTopic(ctx context.Context, name string) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: -1, ReplicationFactor: -1, Configs: []kmsg.CreateTopicsRequestTopicConfig{
		{Name: config.ErrorsDeadletterqueueGroupEnable.Name(), Value: new("true")},
		{Name: config.MessageTimestampType.Name(), Value: new("CreateTime")},
	}}}
	ctx, cancel := clock.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	resp, err := m.o.Cluster.AskController(ctx, req)
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
		if t.ErrorCode != kerr.TopicAlreadyExists.Code {
			return outcome(t.ErrorCode)
		}
	}
	return nil
}

// outcome returns the error of a code, with errPermanent if it is not retriable.
func outcome(code int16) error {
	err := kerr.ErrorForCode(code)
	if err != nil && !kerr.IsRetriable(err) {
		return fmt.Errorf("%w: %w", errPermanent, err)
	}
	return err
}

func (t *deadLetterTopic) ask(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := clock.WithTimeout(ctx, t.timeout)
	defer cancel()
	return t.m.o.Cluster.Ask(ctx, t.Partition(t.index).Leader, req)
}

// producer is the idempotent producer of a batch of dead letters. Each batch has an epoch of its own and begins at
// sequence 0, so the log recognizes a duplicate, and rejects one that arrives after the next batch.
type producer struct {
	id    int64
	epoch int16
}

// nextProducer returns the producer for the batch after that of last, which may be nil.
func (t *deadLetterTopic) nextProducer(ctx context.Context, last *producer) (*producer, error) {
	if last != nil && last.epoch < math.MaxInt16-1 {
		return &producer{last.id, last.epoch + 1}, nil
	}
	resp, err := t.ask(ctx, kmsg.NewPtrInitProducerIDRequest())
	if err != nil {
		return nil, err
	}
	given := resp.(*kmsg.InitProducerIDResponse)
	if given.ErrorCode != 0 {
		return nil, outcome(given.ErrorCode)
	}
	return &producer{given.ProducerID, given.ProducerEpoch}, nil
}

// produce appends a batch with acks=all.
func (t *deadLetterTopic) produce(ctx context.Context, batch record.Batch) error {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = replica.AcksAll, int32(t.timeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: t.Name, TopicID: t.ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: t.index, Records: batch}}}}
	resp, err := t.ask(ctx, req)
	if err != nil {
		return err
	}
	if topics := resp.(*kmsg.ProduceResponse).Topics; len(topics) == 1 && len(topics[0].Partitions) == 1 {
		return outcome(topics[0].Partitions[0].ErrorCode)
	}
	return errIncomplete
}

// lastBatch searches the topic backwards for the last batch for which pick returns values, and returns those.
// It waits until the leader's whole log is committed.
func (t *deadLetterTopic) lastBatch(ctx context.Context, pick func(record.Batch) []int64) (last []int64, _ error) {
	start, err := t.offset(ctx, replica.TimestampEarliest)
	if err != nil {
		return nil, err
	}
	end, err := t.offset(ctx, replica.TimestampLatest)
	if err != nil {
		return nil, err
	}
	for step, searched := int64(16), 0; last == nil && end > start && searched < maxSearchBytes; step *= 2 {
		from := max(start, end-step)
		for next := from; next < end; {
			rest, err := t.read(ctx, next)
			if err != nil {
				return nil, err
			}
			searched += len(rest)
			for first := true; next < end; first = false {
				var batch record.Batch
				if batch, rest, err = record.Next(rest); err != nil && first {
					return nil, fmt.Errorf("offset %d of %s is not committed yet: %w", next, t.Name, err)
				} else if err != nil {
					break
				}
				if picked := pick(batch); len(picked) > 0 {
					last = picked
				}
				next = batch.NextOffset()
			}
		}
		end = from
	}
	return last, nil
}

// offset returns the start or the end of the leader's log, including what is not committed.
func (t *deadLetterTopic) offset(ctx context.Context, timestamp int64) (int64, error) {
	req, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	req.ReplicaID, p.Partition, p.Timestamp, p.CurrentLeaderEpoch = replica.DebuggingID, t.index, timestamp, t.Partition(t.index).LeaderEpoch
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.Name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	resp, err := t.ask(ctx, req)
	if err != nil {
		return 0, err
	}
	if topics := resp.(*kmsg.ListOffsetsResponse).Topics; len(topics) == 1 && len(topics[0].Partitions) == 1 {
		return topics[0].Partitions[0].Offset, outcome(topics[0].Partitions[0].ErrorCode)
	}
	return 0, errIncomplete
}

// read returns committed batches starting at offset. It returns none if nothing is available within 500 ms.
func (t *deadLetterTopic) read(ctx context.Context, offset int64) ([]byte, error) {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	req.ReplicaID, req.MinBytes, req.MaxWaitMillis = replica.ConsumerID, 1, 500
	p.Partition, p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = t.index, offset, deadLetterBatchBytes, t.Partition(t.index).LeaderEpoch
	req.Topics = []kmsg.FetchRequestTopic{{Topic: t.Name, TopicID: t.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := t.ask(ctx, req)
	if err != nil {
		return nil, err
	}
	if topics := resp.(*kmsg.FetchResponse).Topics; len(topics) == 1 && len(topics[0].Partitions) == 1 {
		return topics[0].Partitions[0].RecordBatches, outcome(topics[0].Partitions[0].ErrorCode)
	}
	return nil, errIncomplete
}
