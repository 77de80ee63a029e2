package group

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
)

var (
	stormSeeds = flag.Int("seeds", 2, "how often many things happen at once")
	stormFirst = flag.Uint64("seed", 1, "the first seed")
)

// Clients, timers and topic changes run concurrently on logs that are slow, reject records, fail, and change leaders.
// The test checks that no acknowledged commit is lost or goes back, no partition is owned by two members of a group,
// every request gets a response, and a loaded state equals the previous one.
func TestConcurrentOperations(t *testing.T) {
	for i := range uint64(*stormSeeds) {
		seed := *stormFirst + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newStorm(t, seed).blow(time.Second) })
		})
	}
}

const stormPartitions = 3

// storm is one run. Its chance is shared: every pause is drawn, so that no two things happen at the same moment by design.
type storm struct {
	t    *testing.T
	c    *Coordinator
	logs [stormPartitions]*stormLog
	stop context.Context

	mu     sync.Mutex
	rng    *rand.Rand
	owners map[string]string // of a partition in a consumer group, or in a generation of a classic one: the member
	done   struct{ commits, generations, assignments, leaderships, comparisons int }
}

func newStorm(t *testing.T, seed uint64) *storm {
	s := &storm{t: t, rng: rand.New(rand.NewPCG(seed, 0)), owners: map[string]string{}}
	env := *newRig(t, map[string]string{"offsets.topic.num.partitions": fmt.Sprint(stormPartitions), "group.initial.rebalance.delay.ms": "20",
		"group.consumer.assignment.interval.ms": "0", "group.min.session.timeout.ms": "1000", "offsets.commit.timeout.ms": "500"}).env
	env.UUID = func() protocol.UUID {
		s.mu.Lock()
		defer s.mu.Unlock()
		return protocol.RandomUUID(s.rng)
	}
	s.c = New(Options{Clocks: clock.System(), Environment: env})
	return s
}

func (s *storm) chance(n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rng.IntN(n)
}

// pause waits up to d.
func (s *storm) pause(d time.Duration) { time.Sleep(time.Duration(1 + s.chance(int(d)))) }

func (s *storm) count(n *int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*n++
}

func (s *storm) blow(d time.Duration) {
	running, end := context.WithCancel(context.Background())
	stop, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	s.stop = stop
	var broker, clients sync.WaitGroup
	broker.Go(func() { _ = s.c.Run(running) })
	s.publish(map[string]int32{"t": 6}, nil)
	for p := range s.logs {
		s.logs[p] = &stormLog{storm: s, partition: int32(p), epoch: 1}
		s.c.Lead(int32(p), 1, stormLeader{s.logs[p], 1})
		clients.Go(func() { s.moveLeadership(s.logs[p]) })
	}
	clients.Go(s.changeTopics)
	for i := range 8 {
		clients.Go(func() { s.commit(fmt.Sprint("offsets", i)) })
	}
	for i := range 9 {
		clients.Go(func() { s.consume(fmt.Sprint("consumers", i%3), i) })
		clients.Go(func() { s.joinClassic(fmt.Sprint("classics", i%3)) })
	}
	clients.Wait()
	for _, l := range s.logs {
		s.compare(l)
	}
	end()
	broker.Wait()
	s.t.Logf("%+v", s.done)
	require.Greater(s.t, min(s.done.commits, s.done.generations, s.done.assignments, s.done.leaderships, s.done.comparisons), 1, "too little happened: %+v", s.done)
}

// ask sends one request with a client's timeout. No response should take half a minute.
func (s *storm) ask(request func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	request(ctx)
	if ctx.Err() != nil {
		s.t.Error("a request got no response")
	}
}

// stormLog is a partition of __consumer_offsets. Other replicas have what is below the high watermark; the rest may be lost when
// the leadership moves.
type stormLog struct {
	storm     *storm
	partition int32

	mu        sync.Mutex
	epoch     int32 // of the one leadership that may append
	batches   []record.Batch
	end, high int64
	rejects   bool
}

// stormLeader is the log in one leadership: a coordinator.Log.
type stormLeader struct {
	*stormLog
	of int32
}

func (l stormLeader) Append(b []byte, _ coordinator.AppendOptions) (base, flushTo int64, err error) {
	luck := l.storm.chance(1000)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.epoch != l.of:
		return 0, 0, kerr.NotLeaderForPartition
	case l.rejects || luck < 20:
		return 0, 0, kerr.NotEnoughReplicas
	case luck < 23:
		return 0, 0, kerr.KafkaStorageError
	}
	batch, _, err := record.Next(append([]byte(nil), b...))
	if err != nil {
		return 0, 0, err
	}
	batch.SetBaseOffset(l.end)
	base, l.end = l.end, batch.NextOffset()
	l.batches = append(l.batches, batch)
	if luck < 25 { // it is there, and nobody knows
		return 0, 0, kerr.KafkaStorageError
	}
	return base, l.end, nil
}

// Flush takes its time, as the disk and the followers do.
func (l stormLeader) Flush(int64) error {
	l.mu.Lock()
	end := l.end
	l.mu.Unlock()
	l.storm.pause(3 * time.Millisecond)
	l.mu.Lock()
	if l.epoch == l.of {
		l.high = max(l.high, end)
	}
	l.mu.Unlock()
	l.storm.c.HighWatermarkMoved(l.partition)
	return nil
}

func (l stormLeader) HighWatermark() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.epoch != l.of {
		return -1
	}
	return l.high
}

func (l stormLeader) Await(offset int64) {
	l.mu.Lock()
	moved := l.epoch != l.of || l.high >= offset
	l.mu.Unlock()
	if moved {
		l.storm.c.HighWatermarkMoved(l.partition)
	}
}

func (l stormLeader) MaxBatch() int { return 1 << 20 }
func (l stormLeader) Start() int64  { return 0 }
func (l stormLeader) Bytes() int64  { return 1 << 16 }
func (l stormLeader) End() int64    { l.mu.Lock(); defer l.mu.Unlock(); return l.end }

func (l stormLeader) Read(offset int64, buf []byte) ([]byte, error) {
	if l.storm.chance(10) == 0 {
		l.storm.pause(time.Millisecond)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	out := buf[:0]
	for _, b := range l.batches {
		if b.NextOffset() <= offset {
			continue
		}
		if len(out) > 0 && len(out)+len(b) > cap(buf) {
			break
		}
		out = append(out, b...)
	}
	return out, nil
}

// change changes the log between two leaderships.
func (l *stormLog) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// moveLeadership gives the partition away and takes it back, again and again: with what was not committed, or without it.
func (s *storm) moveLeadership(l *stormLog) {
	for s.stop.Err() == nil {
		s.pause(60 * time.Millisecond)
		if s.chance(4) == 0 {
			s.compare(l)
			continue
		}
		old := l.epoch
		l.change(func() { l.epoch++ })
		s.c.HighWatermarkMoved(l.partition)
		if s.chance(2) == 0 {
			s.pause(2 * time.Millisecond)
			s.c.Resign(l.partition, old)
		}
		s.pause(2 * time.Millisecond)
		keep := s.chance(2) == 0
		l.change(func() {
			for n := len(l.batches); !keep && n > 0 && l.batches[n-1].BaseOffset() >= l.high; n = len(l.batches) {
				l.end, l.batches = l.batches[n-1].BaseOffset(), l.batches[:n-1]
			}
			l.high = l.end
			l.epoch++
		})
		s.c.Lead(l.partition, l.epoch, stormLeader{l, l.epoch})
		s.count(&s.done.leaderships)
	}
}

// compare has a shard load its state again while the log takes nothing, and compares.
func (s *storm) compare(l *stormLog) {
	state := func() (text string) {
		for range 10_000 {
			if s.c.shards.View(l.partition, func(m *State) { text = m.hard() }) {
				return text
			}
			time.Sleep(time.Millisecond)
		}
		s.t.Error("a coordinator is not loaded")
		return ""
	}
	state() // loaded
	l.change(func() { l.rejects = true })
	before := state()
	l.change(func() { l.epoch++; l.high = l.end })
	s.c.Lead(l.partition, l.epoch, stormLeader{l, l.epoch})
	if after := state(); after != before {
		s.t.Errorf("partition %d: the state that was loaded is not the one that was dropped:\n%s\nwas\n%s", l.partition, after, before)
	}
	l.change(func() { l.rejects = false })
	s.count(&s.done.comparisons)
}

// publish makes a new image with some topics more and some less.
func (s *storm) publish(create map[string]int32, remove []string) {
	img := s.c.image.Load()
	d, offset := metadata.NewDelta(img), img.Offset
	put := func(r metadata.Record) {
		offset++
		if err := d.Replay(offset, 1, r); err != nil {
			s.t.Error(err)
		}
	}
	for name, partitions := range create {
		put(&metadata.TopicRecord{Name: name, TopicId: topicID(name)})
		for p := range partitions {
			put(&metadata.PartitionRecord{PartitionId: p, TopicId: topicID(name), Replicas: []int32{1}, Isr: []int32{1}, Leader: 1, Directories: []protocol.UUID{metadata.DirectoryUnassigned}})
		}
	}
	for _, name := range remove {
		put(&metadata.RemoveTopicRecord{TopicId: topicID(name)})
	}
	d.At(offset, 1, 0)
	s.c.Publish(d.Apply(), d)
}

func (s *storm) changeTopics() {
	for s.stop.Err() == nil {
		s.pause(100 * time.Millisecond)
		s.publish(map[string]int32{"passing": 4}, nil)
		s.pause(100 * time.Millisecond)
		s.publish(nil, []string{"passing"})
	}
}

// commit raises the offset of a group, reads it now and then, and reads it at the end.
func (s *storm) commit(group string) {
	var sent, known int64 // known: nothing less may ever be read again
	read := func() bool {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Version = 9
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group, g.Topics = group, []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}
		req.Groups = append(req.Groups, g)
		ok := false
		s.ask(func(ctx context.Context) {
			got := s.c.OffsetFetch(ctx, Caller{}, req).Groups[0]
			if ok = got.ErrorCode == 0; !ok {
				return
			}
			offset := max(got.Topics[0].Partitions[0].Offset, 0)
			if offset < known || offset > sent {
				s.t.Errorf("%s: read %d after %d was committed, of %d", group, offset, known, sent)
			}
			known = max(known, offset)
		})
		return ok
	}
	for s.stop.Err() == nil {
		sent++
		topics := map[string]map[int32]int64{"t": {0: sent}}
		if s.chance(5) == 0 {
			topics["passing"] = map[int32]int64{1: sent}
		}
		s.ask(func(ctx context.Context) {
			if s.chance(20) == 0 { // an impatient client
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, time.Duration(1+s.chance(int(time.Millisecond))))
				defer cancel()
			}
			resp := s.c.OffsetCommit(ctx, Caller{}, commitOf(9, group, topics))
			for _, t := range resp.Topics {
				if t.Topic == "t" && t.Partitions[0].ErrorCode == 0 {
					known = sent
					s.count(&s.done.commits)
				}
			}
		})
		if s.chance(3) == 0 {
			read()
		}
		s.pause(10 * time.Millisecond)
	}
	for !read() {
		s.pause(10 * time.Millisecond)
	}
}

// takes notes who has a partition; two at a time are one too many.
func (s *storm) takes(partition, member string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if other := s.owners[partition]; other != "" && other != member {
		s.t.Errorf("%s is with %s and with %s", partition, other, member)
	}
	s.owners[partition] = member
}

func (s *storm) releases(partition string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.owners, partition)
}

// consume is a member of the consumer protocol that leaves, or is killed, and comes back as another one.
func (s *storm) consume(group string, number int) {
	var c *consumerClient
	adopt := func(next map[partitionID]bool) {
		for p := range c.has {
			if !next[p] {
				s.releases(fmt.Sprint(group, p))
			}
		}
		for p := range next {
			s.takes(fmt.Sprint(group, p), c.id)
		}
		c.has = next
	}
	for life := 0; s.stop.Err() == nil; life++ {
		c = (*rig)(nil).consumer(group, fmt.Sprintf("member-%d-%d", number, life), "t", "passing")
		for alive := true; alive && s.stop.Err() == nil; {
			var resp *kmsg.ConsumerGroupHeartbeatResponse
			s.ask(func(ctx context.Context) {
				resp = s.c.ConsumerGroupHeartbeat(ctx, Caller{ClientID: "client"}, c.request())
			})
			switch resp.ErrorCode {
			case 0:
				c.take(resp)
				had := c.has
				c.adopt()
				next := c.has
				c.has = had
				adopt(next)
				s.count(&s.done.assignments)
			case kerr.FencedMemberEpoch.Code, kerr.UnknownMemberID.Code:
				adopt(map[partitionID]bool{})
				c.epoch = 0
			}
			s.pause(20 * time.Millisecond)
			alive = s.chance(60) != 0
		}
		adopt(map[partitionID]bool{})
		if s.chance(2) == 0 && c.epoch > 0 {
			req := c.request()
			req.MemberEpoch = epochLeave
			s.ask(func(ctx context.Context) { s.c.ConsumerGroupHeartbeat(ctx, Caller{ClientID: "client"}, req) })
		}
	}
}

// joinClassic is a member of the classic protocol. A generation gives each partition to one member.
func (s *storm) joinClassic(group string) {
	member := ""
	for s.stop.Err() == nil {
		s.pause(5 * time.Millisecond)
		var joined *kmsg.JoinGroupResponse
		s.ask(func(ctx context.Context) {
			req := joinRequest(member)
			req.Group, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = group, 2000, 1000
			joined = s.c.JoinGroup(ctx, Caller{ClientID: "app"}, req)
		})
		switch joined.ErrorCode {
		case 0, kerr.MemberIDRequired.Code:
			member = joined.MemberID
		case kerr.UnknownMemberID.Code:
			member = ""
		}
		if joined.ErrorCode != 0 {
			continue
		}
		sync := kmsg.NewPtrSyncGroupRequest()
		sync.Version, sync.Group, sync.MemberID, sync.Generation = 4, group, member, joined.Generation
		for i, m := range joined.Members { // to the leader alone
			sync.GroupAssignment = append(sync.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: m.MemberID, MemberAssignment: []byte{byte(i)}})
		}
		var synced *kmsg.SyncGroupResponse
		s.ask(func(ctx context.Context) { synced = s.c.SyncGroup(ctx, Caller{ClientID: "app"}, sync) })
		if synced.ErrorCode != 0 || len(synced.MemberAssignment) == 0 {
			continue
		}
		s.takes(fmt.Sprintf("%s generation %d partition %d", group, joined.Generation, synced.MemberAssignment[0]), member)
		s.count(&s.done.generations)
		for s.stop.Err() == nil {
			s.pause(100 * time.Millisecond)
			beat := kmsg.NewPtrHeartbeatRequest()
			beat.Version, beat.Group, beat.MemberID, beat.Generation = 4, group, member, joined.Generation
			var code int16
			s.ask(func(ctx context.Context) { code = s.c.Heartbeat(ctx, Caller{ClientID: "app"}, beat).ErrorCode })
			if code == kerr.RebalanceInProgress.Code || code == kerr.UnknownMemberID.Code || code == kerr.IllegalGeneration.Code || s.chance(100) == 0 {
				break
			}
		}
	}
}
