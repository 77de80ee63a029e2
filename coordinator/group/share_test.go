package group

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/sharestate"
)

// withShares runs a test on a reliable log. reload makes the coordinator load it anew.
func withShares(t *testing.T, properties map[string]string, test func(t *testing.T, s shareStorm, reload func())) {
	synctest.Test(t, func(t *testing.T) {
		s, log, epoch := newShareStorm(t, 1, properties), &memLog{}, int32(0)
		reload := func() {
			epoch++
			s.c.Lead(0, epoch, log)
			synctest.Wait()
		}
		reload()
		test(t, s, reload)
	})
}

// failsSecond fails changes of the second partition of each topic.
func failsSecond(_ string, p sharestate.Partition) error {
	if p.Index == 1 {
		return kerr.CoordinatorNotAvailable
	}
	return nil
}

func TestShareMembersAskSoonerWhilePartitionsAreInitialized(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, _ func()) {
		s.states.before = func(string, sharestate.Partition) error { time.Sleep(200 * time.Millisecond); return nil }
		m := s.client("g", "m", "t")
		for _, millis := range []time.Duration{4, 8, 12, 24, 48, 96, 192, 200} {
			m.gets()
			require.Equal(t, millis*time.Millisecond, m.interval)
			require.Equal(t, []Wait{{Group: "g", For: membership.WaitInitialization}}, s.c.Waits())
			time.Sleep(m.interval)
		}
		m.gets("g t-0", "g t-1")
		require.EqualValues(t, 3, m.req.MemberEpoch, "waiting costs no epochs")
		require.Empty(t, s.c.Waits())
		time.Sleep(11 * time.Second)
		m.gets("g t-0", "g t-1")
		require.Equal(t, 5*time.Second, m.interval)
	})
}

func TestShareAssignmentsKeepTheirInterval(t *testing.T) {
	withShares(t, map[string]string{"group.share.assignment.interval.ms": "1000"}, func(t *testing.T, s shareStorm, _ func()) {
		m := s.client("g", "m", "t")
		m.gets()
		m.gets()
		require.Equal(t, time.Second, m.interval)
		time.Sleep(m.interval)
		m.gets("g t-0", "g t-1")
	})
}

func TestARepeatedInitializationHasAHigherEpochAndTheSameStart(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, reload func()) {
		s.states.after = failsSecond
		attempt := func(epoch int32) {
			t.Helper()
			require.Equal(t, sharestate.Partition{Topic: topicID("t"), Index: 1, StateEpoch: epoch, StartOffset: -1}, s.states.all()["g t-1"])
		}
		m := s.client("g", "m", "t")
		m.gets()
		m.gets()
		attempt(2)
		time.Sleep(time.Second)
		m.gets()
		attempt(3)
		s.states.after = works
		reload() // a new coordinator does not wait
		m.gets()
		m.gets("g t-0", "g t-1")
		reload()
		m.gets("g t-0", "g t-1")
		attempt(4)
	})
}

func TestAShareGroupStaysUntilAllItsStateIsDeleted(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, reload func()) {
		require.Zero(t, s.alter("g", 7).ErrorCode)
		time.Sleep(8 * 24 * time.Hour) // other groups expire
		s.states.before = failsSecond
		require.Equal(t, kerr.CoordinatorNotAvailable.Code, s.deleteOffsets("g").Topics[0].ErrorCode)
		require.Equal(t, kerr.CoordinatorNotAvailable, s.deleteGroup("g"))
		require.Len(t, s.states.all(), 1)
		s.states.before = works
		reload()
		require.NoError(t, s.deleteGroup("g"))
		require.Empty(t, s.states.all())
		reload()
		require.Empty(t, s.c.Summaries())
	})
}

func TestAShareGroupCanBeDeletedWhoseTopicWentUnseen(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, reload func()) {
		require.Zero(t, s.alter("g", 7).ErrorCode)
		s.c.Resign(0, 1)
		s.publish(nil, []string{"t"})
		synctest.Wait()
		reload()
		require.NoError(t, s.deleteGroup("g"))
	})
}

func TestASlowInitializationDoesNotOverwriteAlteredOffsets(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, _ func()) {
		s.states.before = func(_ string, p sharestate.Partition) error {
			if p.StartOffset < 0 {
				time.Sleep(time.Second)
			}
			return nil
		}
		m := s.client("g", "m", "t")
		m.gets()
		require.NoError(t, m.leave())
		require.Zero(t, s.alter("g", 7).ErrorCode)
		time.Sleep(time.Minute)
		require.EqualValues(t, 7, s.states.all()["g t-1"].StartOffset)
	})
}

func TestANegativePartitionLeavesNoTraceInAShareGroup(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, _ func()) {
		resp := s.c.Shares().AlterOffsets(t.Context(), Caller{}, &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
			{Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: 0}, {Partition: -1}}}}})
		require.Equal(t, kerr.UnknownServerError.Code, resp.ErrorCode)
		require.Empty(t, s.states.all())
		require.NoError(t, s.deleteGroup("g"))
	})
}

func TestTheLagOfAShareGroupIsAnErrorWithoutTheLeader(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, _ func()) {
		s.c.Shares().Ask = func(context.Context, int32, kmsg.Request) (kmsg.Response, error) { return nil, net.ErrClosed }
		require.Zero(t, s.alter("g", 7).ErrorCode)
		topics, err := s.c.Shares().DescribeOffsets(t.Context(), "g", nil)
		require.NoError(t, err)
		require.Equal(t, kerr.NetworkException.Code, topics[0].Partitions[0].ErrorCode)
		require.EqualValues(t, -1, topics[0].Partitions[0].Lag)
	})
}

// Members come and go while administrators alter and delete, on a log that fails and changes leaders, and with a share
// coordinator that is slow and fails. The test checks that every assigned partition has state, that this is neither deleted nor
// initialized again while a member has the partition, that a loaded state equals the one before, and that deleted groups
// leave no state behind.
func TestManyThingsAtOnceInShareGroups(t *testing.T) {
	for i := range uint64(*stormSeeds) {
		t.Run(fmt.Sprint("seed=", *stormFirst+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newShareStorm(t, *stormFirst+i, nil).blow(2 * time.Second) })
		})
	}
}

func (s shareStorm) blow(d time.Duration) {
	const altered, groups = 7, 4
	var cancel context.CancelFunc
	s.stop, cancel = context.WithTimeout(s.t.Context(), d)
	defer cancel()
	// Without this, a request that never gets a response would hang the test: the coordinator's timers keep its clock running.
	defer time.AfterFunc(time.Hour, func() { panic("a request never gets a response") }).Stop()
	var held sync.Map // *shareClient → its partitions
	unreliable := func(name string, p sharestate.Partition) error {
		for _, has := range held.Range {
			if p.StartOffset != altered && slices.Contains(has.([]string), name) {
				s.t.Errorf("the state of %s is lost while a member has it", name)
			}
		}
		if s.pause(5 * time.Millisecond); s.chance(30) == 0 {
			return kerr.CoordinatorNotAvailable
		}
		return nil
	}
	s.states.before, s.states.after = unreliable, unreliable
	log := &stormLog{storm: s.storm, epoch: 1}
	s.logs[0] = log
	s.c.Lead(0, 1, stormLeader{log, 1})

	var clients sync.WaitGroup
	clients.Go(func() { s.moveLeadership(log) })
	for i := range 2 * groups {
		group := fmt.Sprint("g", i%groups)
		clients.Go(func() {
			for s.stop.Err() == nil {
				s.visit(s.client(group, fmt.Sprint("m", i), "t"), &held)
				s.pause(200 * time.Millisecond)
			}
		})
		clients.Go(func() {
			for s.stop.Err() == nil {
				switch s.pause(60 * time.Millisecond); s.chance(3) {
				case 0:
					s.alter(group, altered)
				case 1:
					s.deleteOffsets(group)
				default:
					if s.deleteGroup(group) == nil {
						s.count(&s.done.generations)
					}
				}
			}
		})
	}
	clients.Wait()
	s.compare(log)
	for i := range groups {
		s.insist(func() error { return s.deleteGroup(fmt.Sprint("g", i)) })
	}
	time.Sleep(time.Minute)
	require.Empty(s.t, s.states.all())
	require.Empty(s.t, s.c.Summaries())
	require.Greater(s.t, min(s.done.generations, s.done.assignments, s.done.leaderships), 1, "too little happened: %+v", s.done)
}

// visit lets a member join, stay for a while and leave.
func (s shareStorm) visit(m *shareClient, held *sync.Map) {
	for range s.chance(12) {
		if m.beat() == nil {
			held.Store(m, m.has)
			for _, name := range m.has {
				if _, ok := s.states.all()[name]; !ok {
					s.t.Errorf("%s is assigned and has no state", name)
				}
				s.count(&s.done.assignments)
			}
		}
		s.pause(20 * time.Millisecond)
	}
	held.Delete(m)
	s.insist(m.leave)
}

// insist repeats a request while its error may go away.
func (s shareStorm) insist(request func() error) {
	for attempt := range 1000 {
		if !kerr.IsRetriable(request()) {
			return
		}
		if log := s.logs[0]; attempt > 10 { // followers catch up in the end, also if nothing more is written
			log.change(func() { log.high = log.end })
		}
		s.pause(20 * time.Millisecond)
	}
	s.t.Error("a request never succeeds")
}

func TestOnlyPartitionsThatExistAreSummarized(t *testing.T) {
	withShares(t, nil, func(t *testing.T, s shareStorm, _ func()) {
		require.Zero(t, s.alter("g", -1).ErrorCode)
		topics, err := s.c.Shares().DescribeOffsets(t.Context(), "g", []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "t", Partitions: []int32{9, 1, 2, 1}}})
		require.NoError(t, err)
		require.EqualValues(t, 1, s.states.summarized.Load())
		require.Equal(t, kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: 9, StartOffset: -1, Lag: -1}, topics[0].Partitions[2])
	})
}

func TestSubscriptionsToMissingTopicsAreBounded(t *testing.T) {
	names := make([]string, 20_000)
	for i := range names {
		names[i] = fmt.Sprint("missing-", i)
	}
	withShares(t, nil, func(t *testing.T, s shareStorm, _ func()) {
		require.NoError(t, s.client("g", "a", names...).beat())
		require.NoError(t, s.client("g", "b", "t", names[0]).beat())
		require.ErrorIs(t, s.client("g", "c", "one-more").beat(), kerr.InvalidRequest)
	})
	r := newConsumerRig(t, nil)
	r.consumer("g", "a", names...).beat()
	c := r.consumer("g", "c", "one-more")
	require.Equal(t, kerr.InvalidRequest.Code, c.send(c.request()).ErrorCode)
}
