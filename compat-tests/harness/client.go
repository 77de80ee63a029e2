package harness

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// SeedBrokers returns the franz-go option for a comma-separated list of bootstrap addresses.
func SeedBrokers(bootstrap string) kgo.Opt { return kgo.SeedBrokers(strings.Split(bootstrap, ",")...) }

// EndOffsets returns the end offsets of a topic by partition, omitting partitions whose end offset is 0. Leaders may still be
// changing after a fault, so it waits until all of them respond.
func EndOffsets(t *testing.T, ctx context.Context, client *kgo.Client, topic string) (ends map[int32]int64) {
	t.Helper()
	Eventually(t, Timeout, "the end offsets of "+topic+" are listed", func() bool {
		var err error
		if ends, err = listEndOffsets(ctx, client, topic); kerr.IsRetriable(err) || ctx.Err() == nil && kgo.IsRetryableBrokerErr(err) {
			t.Logf("end offsets of %s: %v", topic, err)
			return false
		}
		Must(t, err)
		return true
	})
	return ends
}

func listEndOffsets(ctx context.Context, client *kgo.Client, topic string) (map[int32]int64, error) {
	meta := kmsg.NewPtrMetadataRequest()
	asked := kmsg.NewMetadataRequestTopic()
	asked.Topic = kmsg.StringPtr(topic)
	meta.Topics = append(meta.Topics, asked)
	m, err := meta.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(m.Topics[0].ErrorCode); err != nil {
		return nil, err
	}

	req := kmsg.NewPtrListOffsetsRequest()
	rt := kmsg.NewListOffsetsRequestTopic()
	rt.Topic = topic
	for _, p := range m.Topics[0].Partitions {
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp = p.Partition, -1
		rt.Partitions = append(rt.Partitions, rp)
	}
	req.Topics = append(req.Topics, rt)
	ends := map[int32]int64{}
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, shard.Err
		}
		for _, topic := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return nil, err
				}
				if p.Offset > 0 {
					ends[p.Partition] = p.Offset
				}
			}
		}
	}
	return ends, nil
}

// A Client sends single requests to one broker. Its methods fail the test on errors that they do not return.
type Client struct {
	T      *testing.T
	Kgo    *kgo.Client
	NodeID int
}

// NewClient connects to n, whose node id is id. The client uses the API versions of Kafka 3.7, which identify topics by
// name, and is closed when the test ends.
func NewClient(t *testing.T, n *Node, id int) Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Bootstrap), kgo.MaxVersions(kversion.V3_7_0()))
	Must(t, err)
	t.Cleanup(client.Close)
	return Client{t, client, id}
}

// Call sends a request and returns the response. It fails the test if there is no response; the caller checks the error codes.
func Call[Resp kmsg.Response](r Client, req kmsg.Request) Resp {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(r.T.Context(), Timeout)
	defer cancel()
	resp, err := r.Kgo.Broker(r.NodeID).RetriableRequest(ctx, req)
	Must(r.T, err)
	return resp.(Resp)
}

// CreateTopic creates a topic of one partition; configs are key, value, key, value.
func (r Client) CreateTopic(name string, configs ...string) {
	r.T.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
	for i := 0; i < len(configs); i += 2 {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = configs[i], &configs[i+1]
		topic.Configs = append(topic.Configs, c)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis, req.Topics = 30_000, []kmsg.CreateTopicsRequestTopic{topic}
	Must(r.T, kerr.ErrorForCode(Call[*kmsg.CreateTopicsResponse](r, req).Topics[0].ErrorCode))
	r.AwaitLeader(name)
}

// AwaitLeader waits until clients can use the topic: Apache Kafka responds before it has applied its metadata.
func (r Client) AwaitLeader(topic string) {
	r.T.Helper()
	Eventually(r.T, Timeout, "the leader of "+topic+" responds", func() bool {
		_, code := r.ListOffset(topic, -1)
		return code == 0
	})
}

// DeleteTopic deletes a topic.
func (r Client) DeleteTopic(name string) {
	r.T.Helper()
	topic := kmsg.NewDeleteTopicsRequestTopic()
	topic.Topic = &name
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis, req.Topics, req.TopicNames = 30_000, []kmsg.DeleteTopicsRequestTopic{topic}, []string{name}
	Must(r.T, kerr.ErrorForCode(Call[*kmsg.DeleteTopicsResponse](r, req).Topics[0].ErrorCode))
}

// AlterTopic sets configs of a topic, given as name, value, name, value, and waits until the broker reports them. An empty
// value deletes the config.
func (r Client) AlterTopic(topic string, configs ...string) {
	r.T.Helper()
	res := kmsg.NewIncrementalAlterConfigsRequestResource()
	res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	for i := 0; i < len(configs); i += 2 {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Value = configs[i], &configs[i+1]
		if configs[i+1] == "" {
			c.Op, c.Value = kmsg.IncrementalAlterConfigOpDelete, nil
		}
		res.Configs = append(res.Configs, c)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, res)
	Must(r.T, kerr.ErrorForCode(Call[*kmsg.IncrementalAlterConfigsResponse](r, req).Resources[0].ErrorCode))
	Eventually(r.T, Timeout, "the configs of "+topic+" are seen", func() bool {
		now := r.TopicConfigs(topic)
		for i := 0; i < len(configs); i += 2 {
			if now[configs[i]] != configs[i+1] {
				return false
			}
		}
		return true
	})
}

// ListOffset looks up an offset in partition 0 by timestamp or by one of the negative special values.
func (r Client) ListOffset(topic string, timestamp int64) (offset int64, code int16) {
	r.T.Helper()
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = timestamp
	rt := kmsg.NewListOffsetsRequestTopic()
	rt.Topic, rt.Partitions = topic, []kmsg.ListOffsetsRequestTopicPartition{p}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.Topics = -1, []kmsg.ListOffsetsRequestTopic{rt}
	got := Call[*kmsg.ListOffsetsResponse](r, req).Topics[0].Partitions[0]
	return got.Offset, got.ErrorCode
}

// DeleteRecords deletes the records of partition 0 below offset.
func (r Client) DeleteRecords(topic string, offset int64) {
	r.T.Helper()
	p := kmsg.NewDeleteRecordsRequestTopicPartition()
	p.Offset = offset
	rt := kmsg.NewDeleteRecordsRequestTopic()
	rt.Topic, rt.Partitions = topic, []kmsg.DeleteRecordsRequestTopicPartition{p}
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.TimeoutMillis, req.Topics = 30_000, []kmsg.DeleteRecordsRequestTopic{rt}
	got := Call[*kmsg.DeleteRecordsResponse](r, req).Topics[0].Partitions[0]
	Must(r.T, kerr.ErrorForCode(got.ErrorCode))
	if got.LowWatermark != offset {
		r.T.Fatalf("DeleteRecords returned low watermark %d, want %d", got.LowWatermark, offset)
	}
}

// InitProducerID returns the id and epoch of a new idempotent producer.
func (r Client) InitProducerID() (id int64, epoch int16) {
	r.T.Helper()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.ProducerID, req.ProducerEpoch = -1, -1
	for range int(Timeout / (50 * time.Millisecond)) {
		got := Call[*kmsg.InitProducerIDResponse](r, req)
		if got.ErrorCode == kerr.CoordinatorLoadInProgress.Code { // Apache Kafka returns this while it fetches its first block of producer ids
			time.Sleep(50 * time.Millisecond)
			continue
		}
		Must(r.T, kerr.ErrorForCode(got.ErrorCode))
		return got.ProducerID, got.ProducerEpoch
	}
	r.T.Fatalf("no producer id within %v", Timeout)
	return 0, 0
}

// Append produces one batch to partition 0 with acks=all and returns its base offset.
func (r Client) Append(topic string, batch []byte) (base int64, code int16) {
	r.T.Helper()
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = batch
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic, rt.Partitions = topic, []kmsg.ProduceRequestTopicPartition{p}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, 30_000, []kmsg.ProduceRequestTopic{rt}
	got := Call[*kmsg.ProduceResponse](r, req).Topics[0].Partitions[0]
	return got.BaseOffset, got.ErrorCode
}

// Topics returns the names of all topics.
func (r Client) Topics() (names []string) {
	r.T.Helper()
	for _, topic := range Call[*kmsg.MetadataResponse](r, kmsg.NewPtrMetadataRequest()).Topics {
		names = append(names, *topic.Topic)
	}
	return names
}

// TopicConfigs returns the configs that are set on a topic, by name.
func (r Client) TopicConfigs(topic string) map[string]string {
	r.T.Helper()
	res := kmsg.NewDescribeConfigsRequestResource()
	res.ResourceType, res.ResourceName = kmsg.ConfigResourceTypeTopic, topic
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = append(req.Resources, res)
	got := Call[*kmsg.DescribeConfigsResponse](r, req).Resources[0]
	Must(r.T, kerr.ErrorForCode(got.ErrorCode))
	set := map[string]string{}
	for _, c := range got.Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			set[c.Name] = *c.Value
		}
	}
	return set
}

// CreateTopicOn creates a topic of one partition on these brokers, and waits until all replicas are in sync.
func (r Client) CreateTopicOn(name string, brokers ...int32) {
	r.T.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: brokers}}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis, req.Topics = 30_000, append(req.Topics, topic)
	Must(r.T, kerr.ErrorForCode(Call[*kmsg.CreateTopicsResponse](r, req).Topics[0].ErrorCode))
	Eventually(r.T, Timeout, name+" has its replicas", func() bool { _, isr := r.Partition(name); return len(isr) == len(brokers) })
}

// Partition returns the leader and the in-sync replicas of a single-partition topic. The leader is -1 if the partition has no
// leader or the topic does not exist.
func (r Client) Partition(topic string) (leader int32, isr []int32) {
	asked := kmsg.NewMetadataRequestTopic()
	asked.Topic = &topic
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = append(req.Topics, asked)
	t := Call[*kmsg.MetadataResponse](r, req).Topics[0]
	if len(t.Partitions) == 0 {
		return -1, nil
	}
	return t.Partitions[0].Leader, t.Partitions[0].ISR
}

// Produce produces one batch to partition 0 with acks=all and returns the response.
func (r Client) Produce(topic string, batch *Batch) kmsg.ProduceResponseTopicPartition {
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = batch.Encode()
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic, rt.Partitions = topic, []kmsg.ProduceRequestTopicPartition{p}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis, req.Topics = -1, 30_000, []kmsg.ProduceRequestTopic{rt}
	return Call[*kmsg.ProduceResponse](r, req).Topics[0].Partitions[0]
}

// SetConfigs sets configs of a resource, and returns the name and the message of the error. An empty value deletes the config.
func (r Client) SetConfigs(kind kmsg.ConfigResourceType, target string, values map[string]string) (code, message string) {
	res := kmsg.NewIncrementalAlterConfigsRequestResource()
	res.ResourceType, res.ResourceName = kind, target
	for name, value := range values {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Value = name, &value
		if value == "" {
			c.Op, c.Value = kmsg.IncrementalAlterConfigOpDelete, nil
		}
		res.Configs = append(res.Configs, c)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, res)
	got := Call[*kmsg.IncrementalAlterConfigsResponse](r, req).Resources[0]
	if got.ErrorMessage != nil {
		message = *got.ErrorMessage
	}
	return ErrorName(got.ErrorCode), message
}

// TryCreateTopic sends one request to create a topic with one replica, and returns the name of the error, or NONE.
func (r Client) TryCreateTopic(name string) string {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis, req.Topics = 30_000, []kmsg.CreateTopicsRequestTopic{topic}
	return ErrorName(Call[*kmsg.CreateTopicsResponse](r, req).Topics[0].ErrorCode)
}

// CoordinatorOf returns the id of the broker that coordinates a group, 0 if there is none for now.
func CoordinatorOf(t *testing.T, client *kgo.Client, group string) int32 {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKeys = []string{group}
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Coordinators) != 1 || resp.Coordinators[0].ErrorCode != 0 {
		return 0
	}
	return resp.Coordinators[0].NodeID
}

// ErrorName returns Kafka's name of an error code, NONE for 0.
func ErrorName(code int16) string {
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err.Message
	}
	return "NONE"
}

// DescribeProducers returns the active producers of partition 0, sorted, as one line.
func (r Client) DescribeProducers(topic string) string {
	r.T.Helper()
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic, Partitions: []int32{0}})
	var lines []string
	for _, p := range Call[*kmsg.DescribeProducersResponse](r, req).Topics[0].Partitions[0].ActiveProducers {
		lines = append(lines, fmt.Sprintf("%d/%d sequence %d at %d coordinator %d open from %d", p.ProducerID, p.ProducerEpoch, p.LastSequence, p.LastTimestamp, p.CoordinatorEpoch, p.CurrentTxnStartOffset))
	}
	slices.Sort(lines)
	return strings.Join(lines, "; ")
}

// NewLatestClient is like NewClient for node 1, but uses the latest API versions.
func NewLatestClient(t *testing.T, n *Node) Client {
	client, err := kgo.NewClient(SeedBrokers(n.Bootstrap))
	Must(t, err)
	t.Cleanup(client.Close)
	return Client{t, client, 1}
}

// CreateTopics creates topics with the broker's default partition count and replication factor.
func CreateTopics(t *testing.T, ctx context.Context, client *kgo.Client, names ...string) {
	t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 10_000
	for _, name := range names {
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	Must(t, err)
	for _, topic := range resp.Topics {
		if topic.ErrorCode != 0 {
			t.Fatalf("topic %s is rejected with %d", topic.Topic, topic.ErrorCode)
		}
	}
}
