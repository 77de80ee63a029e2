package group

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/group/streams"
	"github.com/dohle-io/dohle/coordinator/group/streams/task"
	"github.com/dohle-io/dohle/internal/budget"
)

// Threads join, leave, stall and lose responses while topics grow, appends are rejected and the coordinator fails over.
// From the members' own point of view, no task ever runs twice or is open twice in a process; in the end each task has
// its standby.
func TestNoTaskRunsTwiceWhateverHappens(t *testing.T) {
	for seed := range uint64(10) {
		r, rng, partitions := newRig(t, nil), rand.New(rand.NewPCG(seed, 1071)), int32(5)
		r.topics(map[string]int32{"a": partitions, "log": partitions})
		r.groupConfig("g", "streams.num.standby.replicas", "1")
		var threads []*streamsThread
		for i := range 7 {
			threads = append(threads, r.streamsThread(fmt.Sprint("m", i), fmt.Sprint("p", i/2)))
		}
		check := func() (active, open int) {
			running, opened := map[int32]*streamsThread{}, map[string]bool{}
			for _, s := range threads {
				if g := r.streamsGroup(); g == nil || g.Members[s.next.MemberID] == nil { // a fenced member's commits are rejected
					continue
				}
				tasks := s.tasks()
				for _, p := range slices.Concat(tasks[task.Active], s.ran) {
					require.True(t, running[p] == nil || running[p] == s, "seed %d: task %d runs twice", seed, p)
					running[p] = s
				}
				for _, p := range slices.Concat(tasks[:]...) {
					where := fmt.Sprint(p, " in ", *s.next.ProcessID)
					require.False(t, opened[where], "seed %d: task %s is open twice", seed, where)
					opened[where] = true
				}
			}
			return len(running), len(opened)
		}
		for range 500 {
			switch s, n := threads[rng.IntN(len(threads))], rng.IntN(100); {
			case n < 6:
				s.leave()
			case n < 10: // the response is lost: the thread gives up its tasks and rejoins
				s.send()
				*s = *r.streamsThread(s.next.MemberID, *s.next.ProcessID)
			case n < 14:
				r.appendErr = kerr.NotEnoughReplicas
			case n < 16:
				r.restart()
			case n < 17:
				partitions++
				r.topics(map[string]int32{"a": partitions, "log": partitions})
			case n < 30:
				r.advance(time.Duration(rng.IntN(12_000)) * time.Millisecond)
			default:
				s.beat()
			}
			check()
		}
		r.runStreams(6*time.Second, threads...)
		active, open := check()
		require.Equal(t, []int{int(partitions), 2 * int(partitions)}, []int{active, open}, "seed %d", seed)
		for range 5 {
			require.Equal(t, r.state.hard(), r.compacted(rng.IntN(len(r.log)+1), false).hard(), "seed %d", seed)
		}
	}
}

// The same story and the same limits as in TestFiftyConsumersSettleSoon.
func TestFiftyStreamsThreadsSettleSoon(t *testing.T) {
	for _, standbys := range []string{"0", "1"} {
		r := newRig(t, map[string]string{"group.streams.initial.rebalance.delay.ms": "0", "group.streams.num.standby.replicas": standbys})
		r.topics(map[string]int32{"a": 100, "log": 100})
		var threads []*streamsThread
		for i := range 50 {
			threads = append(threads, r.streamsThread(fmt.Sprintf("m%02d", i), fmt.Sprint("p", i/2)))
		}
		joined := r.runStreams(0, threads...)
		r.runStreams(3*time.Second, threads...)
		threads[7].leave()
		threads = slices.Delete(threads, 7, 8)
		left := r.runStreams(0, threads...)
		r.runStreams(3*time.Second, threads...)
		one := r.runStreams(0, append(threads, r.streamsThread("new", "new"))...)
		t.Logf("%s standbys: all join %v, one leaves %v, one joins %v", standbys, joined, left, one)
		require.LessOrEqual(t, joined, 1300*time.Millisecond)
		require.LessOrEqual(t, left, 600*time.Millisecond)
		require.LessOrEqual(t, one, 600*time.Millisecond)
	}
}

func TestTheFirstTasksAreAssignedAfterTheInitialDelay(t *testing.T) {
	r := newRig(t, nil)
	r.topics(map[string]int32{"a": 2, "log": 2})
	a, b := r.streamsThread("a", "a"), r.streamsThread("b", "b")
	a.beat()
	require.Equal(t, []Wait{{Group: "g", For: membership.WaitAssignment, Until: r.now.Add(3 * time.Second)}}, r.streamsGroup().Waits())
	require.Equal(t, 3*time.Second, r.runStreams(0, a, b))
	require.Equal(t, "[{a 3 [a] [a-0]} {b 3 [a] [a-1]}]", fmt.Sprint(r.streamsGroup().Claims()))
}

func TestOnlyMissingInternalTopicsShortenTheHeartbeatInterval(t *testing.T) {
	r := newRig(t, streamsAtOnce)
	a := r.streamsThread("a", "a")
	response := a.beat()
	require.EqualValues(t, 5000, response.HeartbeatIntervalMillis, "Kafka Streams waits two intervals for source topics")
	require.Empty(t, response.Missing)
	require.Equal(t, []Wait{{Group: "g", For: membership.WaitTopics}}, r.streamsGroup().Waits())
	r.topics(map[string]int32{"a": 2})
	response = a.beat()
	require.EqualValues(t, 200, response.HeartbeatIntervalMillis)
	require.Equal(t, []kmsg.CreateTopicsRequestTopic{{Topic: "log", NumPartitions: 2, ReplicationFactor: -1}}, response.Missing)
}

// The targets are written by hand, as a release that assigns warm-up tasks would.
func TestATaskChangesItsRoleWithoutLeavingItsMember(t *testing.T) {
	r := newRig(t, streamsAtOnce)
	r.topics(map[string]int32{"a": 1, "log": 1})
	a, b := r.streamsThread("a", "a"), r.streamsThread("b", "b")
	r.runStreams(0, a, b)
	target := func(ofA, ofB task.Role) {
		r.ask(func(s *State, t coordinator.Turn) coordinator.Result {
			g, d := r.streamsGroup(), s.Decide("g", t.Now)
			g.WriteTarget(d, "a", task.Set{{Topic: ofA.Of("0"), Partitions: []int32{0}}})
			g.WriteTarget(d, "b", task.Set{{Topic: ofB.Of("0"), Partitions: []int32{0}}})
			g.WriteTargetEpoch(d, g.TargetEpoch+1, 0)
			return d.Result(0, nil)
		})
	}
	gets := func(s *streamsThread, role task.Role) {
		t.Helper()
		var want [task.Roles][]int32
		want[role] = []int32{0}
		s.beat()
		require.Equal(t, want, s.tasks())
	}
	target(task.Active, task.Standby)
	gets(b, task.Standby)
	target(task.Active, task.Warmup)
	gets(b, task.Warmup)
	target(task.Standby, task.Active)
	gets(b, task.Warmup)
	gets(a, task.Standby)
	gets(b, task.Warmup) // a has not confirmed it yet
	gets(a, task.Standby)
	gets(b, task.Active)
}

func TestAStaticMemberReturnsWithItsTaskOffsets(t *testing.T) {
	r := newRig(t, streamsAtOnce)
	a, instance, offsets := r.streamsThread("a", "a"), "i", []kmsg.TaskOffset{{SubtopologyID: "0", Offset: 5}}
	a.next.InstanceID = &instance
	a.beat()
	a.next.MemberEpoch = membership.EpochLeaveStatic
	a.beat()
	a.next.InstanceID, a.next.TaskOffsets = &instance, offsets
	a.beat()
	require.Equal(t, offsets, streams.Describe(r.state.Partition, "g", false).Members[0].TaskOffsets)
}

func TestAStreamsGroupSettlesWhicheverResponseIsLost(t *testing.T) {
	for lost := range 8 {
		r := newRig(t, streamsAtOnce)
		r.topics(map[string]int32{"a": 4, "log": 4})
		threads := []*streamsThread{r.streamsThread("a", "a"), r.streamsThread("b", "b")}
		for i := range 12 {
			if i == lost {
				threads[i%2].send()
			}
			require.Zero(t, threads[i%2].beat().ErrorCode)
		}
		for _, s := range threads {
			require.Len(t, s.tasks()[task.Active], 2, "response %d", lost)
			require.Nil(t, s.beat().ActiveTasks)
		}
	}
}

// limit gives the groups of a new rig a budget.
func (r *rig) limit(bytes int64) *budget.Budget {
	set := budget.NewSet(0, nil)
	set.SetLimits(0, map[budget.Kind]int64{budget.Groups: bytes})
	r.env.Budget = set.Of(budget.Groups)
	r.state.usages.account.Budget = r.env.Budget
	return r.env.Budget
}

func TestTaskOffsetsBeyondTheBudgetAreIgnored(t *testing.T) {
	r := newRig(t, nil)
	b := r.limit(100_000)
	r.topics(map[string]int32{"a": 1, "log": 1})
	s := r.streamsThread("a", "p")
	s.beat()
	before := b.Usage().Used
	report := func(n int) (kept int) {
		offsets := make([]kmsg.TaskOffset, n)
		for i := range offsets {
			offsets[i] = kmsg.TaskOffset{SubtopologyID: "0", Partition: int32(i)}
		}
		s.next.TaskOffsets, s.next.TaskEndOffsets = offsets, offsets
		require.Zero(t, s.beat().ErrorCode)
		return len(streams.Describe(r.state.Partition, "g", false).Members[0].TaskOffsets)
	}
	require.Equal(t, 100, report(100))
	require.Greater(t, b.Usage().Used, before+10_000)
	require.Equal(t, 100, report(1000))
	s.leave()
	require.Less(t, b.Usage().Used, before)
}

func TestTheDescriptionsOfAllGroupsAreBounded(t *testing.T) {
	r := newRig(t, nil)
	r.limit(5 << 20)
	describe := func(group string) error {
		s := r.streamsThread("a", "a")
		s.next.Group = group
		s.beat()
		defer s.leave()
		update := &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: group, MemberID: "a"}
		update.TopologyDescription.Subtopologies = []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: strings.Repeat("x", 3<<20)}}
		defer r.state.Settle()
		return streams.StoreDescription(r.state.Partition, update)
	}
	require.NoError(t, describe("g"))
	require.NoError(t, describe("g"))
	require.ErrorIs(t, describe("h"), kerr.StreamsTopologyDescriptionUpdateFailed)
	r.apply(0, coordinator.Result{Records: r.streamsGroup().Tombstones()})
	require.NoError(t, describe("h"))
}

func TestShutdownEndsWithTheLastMember(t *testing.T) {
	r := newRig(t, streamsAtOnce)
	r.topics(map[string]int32{"a": 1, "log": 1})
	a, b := r.streamsThread("a", "a"), r.streamsThread("b", "b")
	r.runStreams(0, a, b)
	a.next.ShutdownApplication = true
	a.leave()
	require.Contains(t, b.beat().Status[0].StatusDetail, "member a encountered a fatal error")
	b.leave()
	a.next.ShutdownApplication = true
	a.leave()
	require.Empty(t, b.beat().Status)
}

func TestOffsetsOfAStreamsGroupExpireOnlyWhenItIsEmpty(t *testing.T) {
	r := newRig(t, map[string]string{"offsets.retention.minutes": "1", "offsets.retention.check.interval.ms": "10000"})
	r.topics(map[string]int32{"a": 1, "log": 1})
	r.committed("g", 7)
	before := r.fetch(false, "g")
	r.runStreams(3*time.Minute, r.streamsThread("a", "a"))
	require.Equal(t, before, r.fetch(false, "g"))
	r.advance(time.Minute)
	require.Empty(t, r.fetch(false, "g"))
	require.Empty(t, r.state.topicIndex)
	require.Empty(t, r.compacted(len(r.log), true).groups, "every record has a tombstone")
}

func TestANewCoordinatorAsksForTheDescriptionAgain(t *testing.T) {
	r := newRig(t, map[string]string{"group.streams.topology.description.plugin.class": "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"})
	a := r.streamsThread("a", "a")
	asked := func(beats int) (list []bool) {
		for range beats {
			list = append(list, a.beat().TopologyDescriptionRequired)
			r.advance(30 * time.Second)
		}
		return list
	}
	require.Equal(t, []bool{true, true, false, true, false}, asked(5))
	require.NoError(t, streams.StoreDescription(r.state.Partition, &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "g", MemberID: "a"}))
	require.NotContains(t, asked(9), true)
	r.restart()
	require.Equal(t, []bool{true}, asked(1))
}

func TestWhatAMemberSendsIsBounded(t *testing.T) {
	r := newRig(t, streamsAtOnce)
	r.topics(map[string]int32{"a": 200})
	a := r.streamsThread("a", "a")
	for _, size := range []struct{ subtopologies, topics int }{{2001, 0}, {1, 20_001}, {1251, 1}} {
		a.next.Topology.Subtopologies = nil
		for i := range size.subtopologies {
			a.next.Topology.Subtopologies = append(a.next.Topology.Subtopologies,
				kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: fmt.Sprint(i), SourceTopics: slices.Repeat([]string{"a"}, size.topics)})
		}
		require.Contains(t, text(a.beat().ErrorMessage), "at most")
	}
	long := strings.Repeat("x", 256)
	a.next.Topology.Subtopologies[0].SubtopologyID = long
	require.Contains(t, text(a.beat().ErrorMessage), "255 bytes")
	a.next.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: long}
	require.Contains(t, text(a.beat().ErrorMessage), "255 bytes")
	require.Contains(t, text(r.streamsThread("b", long).beat().ErrorMessage), "255 bytes")
	a.next.ClientTags = slices.Grow(a.next.ClientTags, 101)[:101]
	require.Contains(t, text(a.beat().ErrorMessage), "100 client tags")
	huge := strings.Repeat("x", 4<<20)
	large := r.streamsThread("b", "b").next
	large.Topology.Subtopologies[0].SubtopologyID = huge
	require.ErrorIs(t, streams.CheckHeartbeat(&large), kerr.StreamsInvalidTopology)
	a.next.TaskEndOffsets = []kmsg.TaskOffset{{SubtopologyID: huge}}
	require.Equal(t, kerr.InvalidRequest.Code, a.beat().ErrorCode)
	require.Empty(t, r.log)

	a.beat()
	update := &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: "g", MemberID: "a"}
	update.TopologyDescription.Subtopologies = []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: huge}}
	require.ErrorIs(t, streams.StoreDescription(r.state.Partition, update), kerr.StreamsTopologyDescriptionUpdateFailed)
}

func TestTheTaskOffsetsOfAGroupAreBounded(t *testing.T) {
	r := newRig(t, nil)
	r.topics(map[string]int32{"a": 1, "log": 1})
	r.streamsThread("~", "p").beat()
	offsets := make([]kmsg.TaskOffset, 1100) // only the last one is of a task that exists
	for i := range offsets {
		offsets[i] = kmsg.TaskOffset{SubtopologyID: "0", Partition: int32(len(offsets) - 1 - i)}
	}
	join := func(i int) *streamsThread {
		s := r.streamsThread(fmt.Sprintf("%03d", i), "p")
		s.next.TaskOffsets, s.next.TaskEndOffsets = offsets, offsets
		require.Zero(t, s.beat().ErrorCode)
		return s
	}
	for i := range 102 {
		join(i)
	}
	join(1).leave() // frees a slot for another member
	join(102)
	members, kept := streams.Describe(r.state.Partition, "g", false).Members, 0
	for _, m := range members {
		kept += len(m.TaskOffsets) + len(m.TaskEndOffsets)
	}
	require.Equal(t, 200_000, kept)
	require.Len(t, members[0].TaskOffsets, 1001)
	require.Zero(t, members[0].TaskOffsets[0].Partition)
}

func TestAnEmptyStreamsGroupWatchesNoTopicsAndMissesNoChange(t *testing.T) {
	r := newRig(t, streamsAtOnce)
	r.topics(map[string]int32{"a": 1, "log": 1})
	a := r.streamsThread("a", "a")
	r.runStreams(time.Minute, a)
	a.leave()
	require.Empty(t, r.streamsGroup().Topics)
	for _, n := range []int32{2, 3} { // while it is empty, and after that
		r.topics(map[string]int32{"a": n, "log": n})
		r.runStreams(time.Minute, a)
		require.Len(t, a.tasks()[task.Active], int(n))
	}
}
