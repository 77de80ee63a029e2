package configs

import (
	bigendian "encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// soon reports whether ok becomes true within a moment.
func soon(ok func() bool) bool {
	for deadline := time.Now().Add(harness.Moment); ; time.Sleep(50 * time.Millisecond) {
		if ok() {
			return true
		}
		if time.Now().After(deadline) {
			return false
		}
	}
}

// topicOf creates a topic with these configs and then sets those that are looked at.
func (b *dynamicBroker) topicOf(configs ...string) string {
	b.made++
	name := fmt.Sprintf("t%d", b.made)
	b.CreateTopic(name, configs...)
	for key, value := range b.onTopic {
		b.AlterTopic(name, key, value)
	}
	return name
}

func (b *dynamicBroker) groupOf() string {
	b.made++
	name := fmt.Sprintf("g%d", b.made)
	b.coordinated(0, name)
	if len(b.onGroup) > 0 {
		if code, message := b.set(groupResource, name, b.onGroup); code != "NONE" {
			b.T.Fatalf("%v: %s %s", b.onGroup, code, message)
		}
	}
	return name
}

// withAge changes the time of a batch.
func withAge(b *harness.Batch, ago time.Duration) *harness.Batch {
	b.BaseTime = time.Now().Add(-ago).UnixMilli()
	b.MaxTime = b.BaseTime
	return b
}

func keyless() *harness.Batch {
	out := aged(0)
	out.Records = [][]byte{harness.EncodeRecord(0, 0, nil, []byte("a value"))}
	return out
}

func aged(by time.Duration) *harness.Batch {
	return harness.NewBatch(time.Now().Add(-by).UnixMilli(), 1)
}

// produced returns a function that shows the code for a batch.
func produced(make func() *harness.Batch, configs ...string) func(*dynamicBroker) string {
	return func(b *dynamicBroker) string {
		return harness.ErrorName(b.Produce(b.topicOf(configs...), make()).ErrorCode)
	}
}

// stored returns the first batch of a topic.
func (b *dynamicBroker) stored(topic string) []byte {
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 10 << 20
	rt := kmsg.NewFetchRequestTopic()
	rt.Topic, rt.Partitions = topic, []kmsg.FetchRequestTopicPartition{p}
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.Topics = 1000, 1, 10<<20, []kmsg.FetchRequestTopic{rt}
	got := harness.Call[*kmsg.FetchResponse](harness.Client{T: b.T, Kgo: b.byName, NodeID: 1}, req).Topics[0].Partitions[0]
	harness.Must(b.T, kerr.ErrorForCode(got.ErrorCode))
	return got.RecordBatches
}

func storedCodec(b *dynamicBroker) string {
	topic := b.topicOf()
	b.Produce(topic, harness.BatchOfSize(5000))
	return harness.CodecNames[bigendian.BigEndian.Uint16(b.stored(topic)[21:])&7]
}

// storedSize returns a function that compares the size of a batch that the broker compresses with what it was first.
func storedSize(codec string) func(*dynamicBroker) string {
	return func(b *dynamicBroker) string {
		topic := b.topicOf("compression.type", codec)
		b.Produce(topic, harness.BatchOfSize(100_000))
		size := len(b.stored(topic))
		if b.sizes[codec] == 0 {
			b.sizes[codec] = size
		}
		return harness.Either(size == b.sizes[codec], "the usual size", "another size")
	}
}

func timestampType(b *dynamicBroker) string {
	return harness.Either(b.Produce(b.topicOf(), aged(time.Hour)).LogAppendTime >= 0, "the broker's time", "the producer's time")
}

// segmented makes a topic whose segments have one batch each.
func (b *dynamicBroker) segmented(configs ...string) string {
	topic := b.topicOf(append([]string{"internal.segment.bytes", "100"}, configs...)...)
	for range 4 {
		b.Produce(topic, aged(time.Hour))
	}
	return topic
}

// startMoves looks whether retention deletes old segments.
func startMoves(b *dynamicBroker) string {
	topic := b.segmented()
	return harness.Either(soon(func() bool { start, _ := b.ListOffset(topic, -2); return start > 0 }), "the log start moves", "the log start stays")
}

// files lists the files of partition 0 that end so.
func (b *dynamicBroker) files(topic, suffix string) (all []string) {
	for _, dir := range b.dirs {
		found, _ := filepath.Glob(filepath.Join(dir, topic+"-0", "*"+suffix))
		all = append(all, found...)
	}
	return all
}

// segments returns a function that counts the segments after two batches.
func segments(first, second func() *harness.Batch, configs ...string) func(*dynamicBroker) string {
	return func(b *dynamicBroker) string {
		topic := b.topicOf(configs...)
		b.Produce(topic, first())
		b.Produce(topic, second())
		return harness.Either(len(b.files(topic, ".log")) > 1, "a new segment", "the same segment")
	}
}

// jittered looks whether the second segment ends before segment.ms is over.
func jittered(b *dynamicBroker) string {
	const almost = 7*24*time.Hour - 10*time.Minute
	topic := b.topicOf("segment.bytes", "1048576")
	for _, next := range []*harness.Batch{withAge(harness.BatchOfSize(700_000), almost), withAge(harness.BatchOfSize(700_000), almost), aged(0)} {
		b.Produce(topic, next)
	}
	return harness.Either(len(b.files(topic, ".log")) > 2, "a new segment", "the same segment")
}

func deletedFiles(b *dynamicBroker) string {
	topic := b.segmented()
	b.DeleteRecords(topic, 3)
	if !soon(func() bool { return len(b.files(topic, ".log")) < 4 }) {
		return "no segment was deleted"
	}
	return harness.Either(soon(func() bool { return len(b.files(topic, ".log.deleted")) == 0 }), "gone", "still there")
}

// indexEntries looks at the second segment: the first one goes on as it began.
func indexEntries(b *dynamicBroker) string {
	topic := b.topicOf("internal.segment.bytes", "2000")
	for range 70 {
		b.Produce(topic, aged(0))
	}
	second := strings.TrimSuffix(b.files(topic, ".log")[1], ".log")
	info, err := os.Stat(second + ".index") // Dohle has none without entries
	return harness.Either(err == nil && info.Size() > 0, "entries", "no entries")
}

// indexFull looks whether the second segment ends because its index is full.
func indexFull(b *dynamicBroker) string {
	topic := b.topicOf("segment.bytes", "1048576", "index.interval.bytes", "0")
	for _, n := range []int{700_000, 700_000, 10, 10, 10} {
		b.Produce(topic, harness.BatchOfSize(n))
	}
	return harness.Either(len(b.files(topic, ".log")) > 2, "a new segment", "the same segment")
}

func fileSize(b *dynamicBroker) string {
	topic := b.topicOf("internal.segment.bytes", "1000000")
	b.Produce(topic, harness.BatchOfSize(600_000))
	b.Produce(topic, harness.BatchOfSize(600_000))
	info, err := os.Stat(b.files(topic, ".log")[1])
	harness.Must(b.T, err)
	return harness.Either(max(info.Size(), 512*info.Sys().(*syscall.Stat_t).Blocks) >= 1_000_000, "full size", "size of the records")
}

// immediateConfigs looks how far the first compaction of a log gets. The ratio allows no second one.
func immediateConfigs(b *dynamicBroker) string {
	const each, total = 10_000, 200_000
	topic := b.topicOf("internal.segment.bytes", "200000", "min.cleanable.dirty.ratio", "0.99")
	for first := 0; first <= total; first += each {
		batch := harness.NewBatch(time.Now().UnixMilli(), each)
		for i := range batch.Records {
			batch.Records[i] = harness.EncodeRecord(0, int64(i), fmt.Append(nil, first+i), []byte{})
		}
		harness.Must(b.T, kerr.ErrorForCode(b.Produce(topic, batch).ErrorCode))
	}
	checkpoint, end := filepath.Join(b.files(topic, ".log")[0], "../../cleaner-offset-checkpoint"), ""
	b.AlterTopic(topic, "cleanup.policy", "compact")
	harness.Eventually(b.T, harness.Timeout, topic+" is compacted", func() (found bool) {
		text, _ := os.ReadFile(checkpoint)
		_, end, found = strings.Cut(string(text), "\n"+topic+" 0 ")
		return found
	})
	return harness.Either(strings.HasPrefix(end, fmt.Sprintln(total)), "all of them", "a part of them")
}

// compacted returns a function that looks whether the first record of a compacted topic goes: one with the key and value of all later
// ones.
func compacted(configs ...string) func(*dynamicBroker) string {
	return func(b *dynamicBroker) string {
		topic := b.segmented(append([]string{"cleanup.policy", "compact"}, configs...)...)
		gone := soon(func() bool {
			batch := b.stored(topic)
			return len(batch) >= 8 && bigendian.BigEndian.Uint64(batch) > 0 || len(batch) == 0
		})
		return harness.Either(gone, "compacted", "not compacted")
	}
}

// tombstones looks whether a deleted key's tombstone goes, while more is compacted.
func tombstones(b *dynamicBroker) string {
	topic := b.topicOf("internal.segment.bytes", "100", "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0.01")
	tombstone := aged(time.Hour)
	tombstone.Records = [][]byte{harness.EncodeRecord(0, 0, []byte("deleted"), nil)}
	b.Produce(topic, tombstone)
	gone := soon(func() bool {
		b.Produce(topic, aged(0))
		batch := b.stored(topic)
		return len(batch) >= 8 && bigendian.BigEndian.Uint64(batch) > 0
	})
	return harness.Either(gone, "gone", "still there")
}

// producersAfter looks whether the state of a producer is kept.
func producersAfter(b *dynamicBroker) string {
	topic := b.topicOf()
	id, epoch := b.InitProducerID()
	b.Append(topic, harness.BatchOf(id, epoch, 0, "x"))
	return harness.Either(soon(func() bool { return b.DescribeProducers(topic) == "" }), "forgotten", "remembered")
}

// unverified writes to a partition that its transaction does not have.
func unverified(b *dynamicBroker) string {
	topic := b.topicOf()
	id, epoch := b.transaction(fmt.Sprint("tx-", topic))
	batch := harness.NewBatch(time.Now().UnixMilli(), 1)
	batch.Attributes, batch.ProducerID, batch.ProducerEpoch, batch.Sequence = 0x10, id, epoch, 0
	p := kmsg.NewProduceRequestTopicPartition()
	p.Records = batch.Encode()
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic, rt.Partitions = topic, []kmsg.ProduceRequestTopicPartition{p}
	req := kmsg.NewPtrProduceRequest()
	name := "tx-" + topic
	req.TransactionID, req.Acks, req.TimeoutMillis, req.Topics = &name, -1, 30_000, []kmsg.ProduceRequestTopic{rt}
	return harness.ErrorName(harness.Call[*kmsg.ProduceResponse](b.Client, req).Topics[0].Partitions[0].ErrorCode)
}

// transaction returns the producer id for a transactional id.
func (b *dynamicBroker) transaction(name string) (id int64, epoch int16) {
	b.coordinated(1, name)
	harness.Eventually(b.T, harness.Timeout, "a producer id for "+name, func() bool {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis, req.ProducerID, req.ProducerEpoch = &name, 60_000, -1, -1
		got := harness.Call[*kmsg.InitProducerIDResponse](b.Client, req)
		id, epoch = got.ProducerID, got.ProducerEpoch
		return got.ErrorCode == 0
	})
	return id, epoch
}

// coordinated lets the broker create the topic of coordinators: 0 is for groups, 1 for transactions.
func (b *dynamicBroker) coordinated(kind int8, name string) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType, req.CoordinatorKeys = kind, []string{name}
	harness.Eventually(b.T, harness.Timeout, "the coordinator of "+name, func() bool {
		return harness.Call[*kmsg.FindCoordinatorResponse](b.Client, req).Coordinators[0].ErrorCode == 0
	})
}

// connects returns a function that shows what becomes of the second connection to a listener.
func connects(address func(*dynamicBroker) string) func(*dynamicBroker) string {
	return func(b *dynamicBroker) string {
		first, err := harness.DialFromOtherHost(address(b))
		if err != nil {
			return "rejected"
		}
		defer first.Close()
		if what := harness.ProbeOutcome(first, nil); what != "accepted" {
			return what
		}
		second, err := harness.DialFromOtherHost(address(b))
		if err == nil {
			defer second.Close()
		}
		return harness.ProbeOutcome(second, err)
	}
}

func ofExtra(b *dynamicBroker) string { return b.extra }
func ofFree(b *dynamicBroker) string  { return fmt.Sprintf("127.0.0.1:%d", b.free) }

// crowd checks whether 30 connections get a response without delay.
func crowd(b *dynamicBroker) string {
	began := time.Now()
	for range 30 {
		nc, err := harness.DialFromOtherHost(b.extra)
		if err != nil {
			return "rejected"
		}
		defer nc.Close()
		if harness.ProbeOutcome(nc, nil) != "accepted" || time.Since(began) > harness.Moment {
			return "they wait"
		}
	}
	return "at once"
}

// subscribedTo returns a function that shows what a new client is to push, while a subscription has the metrics of producers. The
// request goes over a bare connection, because a broker that does nothing with metrics does not advertise it.
func subscribedTo(subscription string) func(*dynamicBroker) string {
	return func(b *dynamicBroker) string {
		b.set(kmsg.ConfigResourceTypeClientMetrics, subscription, harness.Props{"metrics": "org.apache.kafka.producer."})
		defer b.set(kmsg.ConfigResourceTypeClientMetrics, subscription, harness.Props{"metrics": ""})
		time.Sleep(harness.Moment)
		nc, err := harness.DialFromOtherHost(b.n.Bootstrap)
		harness.Must(b.T, err)
		defer nc.Close()
		_, err = nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("one")).AppendRequest(nil, kmsg.NewPtrGetTelemetrySubscriptionsRequest(), 1))
		harness.Must(b.T, err)
		var size int32
		harness.Must(b.T, bigendian.Read(nc, bigendian.BigEndian, &size))
		frame, got := make([]byte, size), kmsg.NewPtrGetTelemetrySubscriptionsResponse()
		_, err = io.ReadFull(nc, frame)
		harness.Must(b.T, err)
		harness.Must(b.T, got.ReadFrom(frame[5:])) // after the correlation id and the tags
		slices.Sort(got.RequestedMetrics)
		return fmt.Sprintf("%v every %d ms", got.RequestedMetrics, got.PushIntervalMillis)
	}
}

// moveDir looks how long a replica takes to the other log directory.
func moveDir(b *dynamicBroker) string {
	topic := b.topicOf()
	for range 8 {
		b.Produce(topic, harness.BatchOfSize(500_000))
	}
	from := filepath.Dir(filepath.Dir(b.files(topic, ".log")[0]))
	to := harness.Either(from == b.dirs[0], b.dirs[1], b.dirs[0])
	rt := kmsg.NewAlterReplicaLogDirsRequestDirTopic()
	rt.Topic, rt.Partitions = topic, []int32{0}
	dir := kmsg.NewAlterReplicaLogDirsRequestDir()
	dir.Dir, dir.Topics = to, []kmsg.AlterReplicaLogDirsRequestDirTopic{rt}
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = append(req.Dirs, dir)
	harness.Call[*kmsg.AlterReplicaLogDirsResponse](b.Client, req)
	moved := func() bool {
		found := b.files(topic, ".log")
		return len(found) > 0 && strings.HasPrefix(found[0], to)
	}
	return harness.Either(soon(moved), "moved", "still moving")
}

// newTopic shows whether a topic can be created.
func newTopic(b *dynamicBroker) string {
	b.made++
	return b.TryCreateTopic(fmt.Sprintf("t%d", b.made))
}

// shareBeat sends a heartbeat of a share group's member, whose topic does not exist.
func (b *dynamicBroker) shareBeat(group, member string, epoch int32) (got *kmsg.ShareGroupHeartbeatResponse) {
	client, err := kgo.NewClient(harness.SeedBrokers(b.n.Bootstrap)) // that of b.Client has only older requests
	harness.Must(b.T, err)
	defer client.Close()
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: []string{"missing"}}
	harness.Eventually(b.T, harness.Timeout, "the coordinator of "+group, func() bool {
		got = harness.Call[*kmsg.ShareGroupHeartbeatResponse](harness.Client{T: b.T, Kgo: client, NodeID: 1}, req)
		return !kerr.IsRetriable(kerr.ErrorForCode(got.ErrorCode))
	})
	return got
}

func shareHeartbeats(b *dynamicBroker) string {
	return fmt.Sprint(b.shareBeat(b.groupOf(), "m", 0).HeartbeatIntervalMillis, " ms")
}

func silentShareMember(b *dynamicBroker) string {
	group := b.groupOf()
	joined := b.shareBeat(group, "m", 0)
	time.Sleep(harness.Moment)
	return harness.ErrorName(b.shareBeat(group, "m", joined.MemberEpoch).ErrorCode)
}

// secondShareMember shows whether the second member of a share group gets a newer assignment than the first.
func secondShareMember(b *dynamicBroker) string {
	group := b.groupOf()
	first, second := b.shareBeat(group, "first", 0), b.shareBeat(group, "second", 0)
	return harness.Either(second.MemberEpoch > first.MemberEpoch, "assigned at once", "assigned later")
}

// beat sends a heartbeat of a consumer group's member; epoch 0 joins with these topics.
func (b *dynamicBroker) beat(group, member string, epoch int32, topics ...string) *kmsg.ConsumerGroupHeartbeatResponse {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = group, member, epoch, 10_000
	if epoch == 0 {
		req.SubscribedTopicNames, req.Topics = topics, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	var got *kmsg.ConsumerGroupHeartbeatResponse
	harness.Eventually(b.T, harness.Timeout, "the coordinator of "+group, func() bool {
		got = harness.Call[*kmsg.ConsumerGroupHeartbeatResponse](b.Client, req)
		return got.ErrorCode != kerr.CoordinatorNotAvailable.Code && got.ErrorCode != kerr.CoordinatorLoadInProgress.Code && got.ErrorCode != kerr.NotCoordinator.Code
	})
	return got
}

func heartbeats(b *dynamicBroker) string {
	return fmt.Sprint(b.beat(b.groupOf(), "", 0, b.topicOf()).HeartbeatIntervalMillis, " ms")
}

// silentMember shows the response to a member that briefly sent no heartbeats.
func silentMember(b *dynamicBroker) string {
	group := b.groupOf()
	joined := b.beat(group, "", 0, b.topicOf())
	time.Sleep(harness.Moment)
	return harness.ErrorName(b.beat(group, *joined.MemberID, joined.MemberEpoch).ErrorCode)
}

// secondMember shows whether the first member of a group gives something up for the second one.
func secondMember(b *dynamicBroker) string {
	group, topics := "", []string{b.topicOf(), b.topicOf()}
	var first *kmsg.ConsumerGroupHeartbeatResponse
	harness.Eventually(b.T, harness.Timeout, "the coordinator knows both topics", func() bool {
		group = b.groupOf()
		first = b.beat(group, "", 0, topics...)
		return first.Assignment != nil && len(first.Assignment.Topics) == 2
	})
	b.beat(group, "", 0, topics...)
	shared := soon(func() bool {
		got := b.beat(group, *first.MemberID, first.MemberEpoch)
		return got.Assignment != nil && len(got.Assignment.Topics) < 2
	})
	return harness.Either(shared, "assigned at once", "assigned later")
}
