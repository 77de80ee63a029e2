package group

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
)

func TestBadConsumerHeartbeatsAreRejectedAsByKafka(t *testing.T) {
	blank, nobody, other := " ", "nobody", "cooperative"
	for name, c := range map[string]struct {
		change  func(*kmsg.ConsumerGroupHeartbeatRequest)
		code    *kerr.Error
		message string
	}{
		"no member id":      {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = "" }, kerr.InvalidRequest, "MemberId can't be empty."},
		"no group id":       {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Group = "" }, kerr.InvalidRequest, "GroupId can't be empty."},
		"blank instance id": {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = &blank }, kerr.InvalidRequest, "InstanceId can't be empty."},
		"blank rack id":     {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RackID = &blank }, kerr.InvalidRequest, "RackId can't be empty."},
		"no timeout":        {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 }, kerr.InvalidRequest, "RebalanceTimeoutMs must be provided in first request."},
		"null partitions":   {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Topics = nil }, kerr.InvalidRequest, "TopicPartitions must be empty when (re-)joining."},
		"partitions": {func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{}}
		}, kerr.InvalidRequest, "TopicPartitions must be empty when (re-)joining."},
		"no subscription":  {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = nil }, kerr.InvalidRequest, "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."},
		"epoch -2":         {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -2 }, kerr.InvalidRequest, "InstanceId can't be null."},
		"epoch -3":         {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -3 }, kerr.InvalidRequest, "MemberEpoch is invalid."},
		"unknown assignor": {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = &other }, kerr.UnsupportedAssignor, "ServerAssignor cooperative is not supported. Supported assignors: uniform, range."},
		"epoch of nobody":  {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = 7 }, kerr.UnknownMemberID, "Member new is not a member of group g."},
		"unknown group": {func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.Group, r.MemberEpoch = "h", 7
		}, kerr.GroupIDNotFound, "Consumer group h not found."},
		"leaves an unknown group": {func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.Group, r.MemberEpoch = "h", -1
		}, kerr.GroupIDNotFound, "Group h not found."},
		"leaves unknown": {func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -1 }, kerr.UnknownMemberID, "Member new is not a member of group g."},
		"leaves as unknown instance": {func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.MemberEpoch, r.InstanceID = -2, &nobody
		}, kerr.UnknownMemberID, "Instance id nobody is unknown."},
	} {
		t.Run(name, func(t *testing.T) {
			r := newConsumerRig(t, nil)
			r.consumer("g", "m1", "a").beat()
			code, message := r.consumer("g", "new", "a").mustFail(c.change)
			require.Equal(t, c.code.Code, code)
			require.Equal(t, c.message, message)
		})
	}
}

func TestMemberEpochsAreChecked(t *testing.T) {
	r := newConsumerRig(t, nil)
	one, two := r.consumer("g", "m1", "a"), r.consumer("g", "m2", "a")
	r.settle848(one, two)
	require.Equal(t, int32(3), one.epoch)

	epoch := func(n int32) func(*kmsg.ConsumerGroupHeartbeatRequest) {
		return func(req *kmsg.ConsumerGroupHeartbeatRequest) { req.MemberEpoch = n }
	}
	code, message := one.mustFail(epoch(4))
	require.Equal(t, kerr.FencedMemberEpoch.Code, code)
	require.Equal(t, "The consumer group member has a greater member epoch (4) than the one known by the group coordinator (3). The member must abandon all its partitions and rejoin.", message)
	code, message = one.mustFail(epoch(1))
	require.Equal(t, kerr.FencedMemberEpoch.Code, code)
	require.Equal(t, "The consumer group member has a smaller member epoch (1) than the one known by the group coordinator (3). The member must abandon all its partitions and rejoin.", message)

	// The previous epoch is accepted as long as the member owns nothing outside its assignment: the response was lost.
	req := one.request()
	req.MemberEpoch = 2
	require.Equal(t, int32(3), one.send(req).MemberEpoch)
	code, _ = one.mustFail(func(req *kmsg.ConsumerGroupHeartbeatRequest) {
		req.MemberEpoch, req.Topics[0].Partitions = 2, []int32{0, 1, 2}
	})
	require.Equal(t, kerr.FencedMemberEpoch.Code, code)
	code, _ = one.mustFail(func(req *kmsg.ConsumerGroupHeartbeatRequest) { req.MemberEpoch, req.Topics = 2, nil })
	require.Equal(t, kerr.FencedMemberEpoch.Code, code)
}

// A fenced member joins again with epoch 0 and the same id, and gets its assignment.
func TestFencedConsumerJoinsAgainWithEpochZero(t *testing.T) {
	r := newConsumerRig(t, nil)
	one, two := r.consumer("g", "m1", "a"), r.consumer("g", "m2", "a")
	r.settle848(one, two)
	one.epoch, one.has = 0, map[partitionID]bool{}
	epoch := r.state.consumer("g").Epoch
	one.beat()
	require.Equal(t, "a0 a1", one.holds())
	require.Equal(t, epoch, one.epoch, "nothing changed")

	// While it must revoke, a join with nothing in hand is a revocation.
	three := r.consumer("g", "m3", "a")
	r.advance(2 * time.Second)
	three.beat()
	two.take(two.send(two.request()))
	require.Equal(t, memberUnrevoked, r.state.consumer("g").Members["m2"].State)
	two.epoch, two.has = 0, map[partitionID]bool{}
	two.beat()
	require.Equal(t, memberStable, r.state.consumer("g").Members["m2"].State)
}

func TestConsumerGroupIsFull(t *testing.T) {
	r := newConsumerRig(t, map[string]string{"group.consumer.max.size": "2"})
	r.consumer("g", "m1", "a").beat()
	r.consumer("g", "m2", "a").beat()
	code, message := r.consumer("g", "m3", "a").mustFail(nil)
	require.Equal(t, kerr.GroupMaxSizeReached.Code, code)
	require.Equal(t, "The consumer group has reached its maximum capacity of 2 members.", message)
	r.consumer("g", "m2", "a").beat()
}

// A static member that comes back, under whatever member id and in whichever protocol, takes its own place in a full group; a
// dynamic one that is away has none.
func TestStaticMemberRejoinsAFullConsumerGroup(t *testing.T) {
	r := newClassicRig(t, map[string]string{"group.consumer.max.size": "2"})
	r.topics(map[string]int32{"a": 4})
	one := r.staticConsumer("m1", "i1", "a")
	one.beat()
	r.consumer("g", "m2", "a").beat()
	one.goAway()
	code, _ := r.consumer("g", "m3", "a").mustFail(nil)
	require.Equal(t, kerr.GroupMaxSizeReached.Code, code, "its place is kept")
	code, _ = r.staticConsumer("m3", "i3", "a").mustFail(nil)
	require.Equal(t, kerr.GroupMaxSizeReached.Code, code)
	again := r.staticConsumer("m4", "i1", "a")
	again.beat()
	again.goAway()
	require.Equal(t, kerr.GroupMaxSizeReached, codeOf(r.joined(r.join("", instance("i3"), owning("a"))).ErrorCode))
	require.Zero(t, r.joined(r.join("", instance("i1"), owning("a"))).ErrorCode)
	require.Len(t, r.state.consumer("g").Members, 2)
}

// Extreme timeouts neither overflow nor set a timer in the past.
func TestExtremeTimeoutsOfConsumers(t *testing.T) {
	for _, ms := range []int32{math.MinInt32, -2, 0, math.MaxInt32} {
		t.Run(fmt.Sprint(ms), func(t *testing.T) {
			r := newConsumerRig(t, nil)
			one, two := r.consumer("g", "m1", "a"), r.consumer("g", "m2", "a")
			one.timeoutMs = ms
			one.beat()
			r.advance(2 * time.Second)
			two.beat()
			one.take(one.send(one.request()))
			for timer, when := range r.timers {
				require.False(t, when.Before(r.now), "%v is set into the past", timer)
			}
			r.advance(time.Second)
			require.Equal(t, ms > 0, r.state.consumer("g").Members["m1"] != nil)
		})
	}
}

func TestMemberIDIsMadeForOldVersions(t *testing.T) {
	r := newConsumerRig(t, nil)
	m := r.consumer("g", "", "a")
	m.version = 0
	m.beat()
	require.Len(t, m.id, 22)
}

// A stored pattern may cost a moment for each topic: it is matched in many turns, between which others are served.
func TestRegexesAreResolvedInTurns(t *testing.T) {
	r := newRig(t, nil)
	topics := map[string]int32{}
	for i := range 20 {
		topics[fmt.Sprintf("topic-%02d", i)] = 1
	}
	r.topics(topics)
	m := r.regexConsumer("m1", "topic-.*|(.*a?){900}b")
	m.beat()
	require.NotNil(t, r.state.consumer("g").Resolution)
	turns := 0
	for ; r.state.consumer("g").Resolution != nil; turns++ {
		for timer := range r.timers {
			if timer.Kind == timerRegexRefresh {
				delete(r.timers, timer)
				r.apply(0, r.state.Expired(timer, r.now))
			}
		}
		require.Less(t, turns, 100)
	}
	require.Greater(t, turns, 3)
	require.Len(t, r.state.consumer("g").Resolved[*m.regex].Topics, 20)
	r.advance(2 * time.Second)
	m.beat()
	require.Len(t, m.has, 20)
}

func TestACostlyMatchOfOneTopicTakesManyTurns(t *testing.T) {
	r := newRig(t, nil)
	name := strings.Repeat("a", 248) + "b"
	r.topics(map[string]int32{name: 1})
	m := r.regexConsumer("m1", "(.*a?){900}b")
	m.beat()
	g, timer, turns := r.state.consumer("g"), coordinator.Timer{Kind: timerRegexRefresh, Group: "g"}, 0
	for ; g.Resolution != nil; turns++ {
		delete(r.timers, timer)
		r.apply(0, r.state.Expired(timer, r.now))
	}
	require.Greater(t, turns, 10)
	require.Equal(t, []string{name}, g.Resolved[*m.regex].Topics)
}

// Each member of a group may have a costly pattern of its own: no more than one is compiled at a time, and each turn is short.
func TestManyRegexesAreResolvedOneAfterTheOther(t *testing.T) {
	r := newRig(t, nil)
	r.topics(map[string]int32{"a": 1})
	for i := range 50 {
		m := r.regexConsumer(fmt.Sprint("m", i), "a|"+fmt.Sprint(i)+strings.Repeat("(x{100}){10}", 20))
		m.beat()
	}
	g := r.state.consumer("g")
	require.NotNil(t, g.Resolution)
	timer := coordinator.Timer{Kind: timerRegexRefresh, Group: "g"}
	turns := 0
	for ; g.Resolution != nil; turns++ {
		before := g.Resolution.At
		delete(r.timers, timer)
		r.apply(0, r.state.Expired(timer, r.now))
		if g.Resolution != nil {
			require.LessOrEqual(t, g.Resolution.At-before, 1, "patterns compiled in a turn")
		}
	}
	require.GreaterOrEqual(t, turns, 49)
	require.Len(t, g.Resolved, 50)
	for _, to := range g.Resolved {
		require.Equal(t, []string{"a"}, to.Topics)
	}
}

// A resolution that is rejected, by the log or because of its size, is retried, but not on every heartbeat.
func TestRegexResolutionIsRetriedAfterARejectedAppend(t *testing.T) {
	r := newConsumerRig(t, nil)
	m := r.regexConsumer("m1", "a")
	m.beat()
	r.appendErr = kerr.MessageTooLarge
	r.advance(0)
	g := r.state.consumer("g")
	require.Nil(t, g.Resolution)
	require.Empty(t, g.Resolved)
	r.advance(5 * time.Second)
	m.beat()
	require.Nil(t, g.Resolution)
	r.advance(6 * time.Second)
	m.beat()
	require.NotNil(t, g.Resolution)
	r.advance(0)
	m.beat()
	require.Len(t, m.has, 4)

	m.regex, m.epoch = new("a|b"), 0
	r.advance(11 * time.Second)
	m.beat()
	g.Resolution.Size = maxResolution
	r.advance(0)
	require.Nil(t, g.Resolved["a|b"])
	r.advance(11 * time.Second)
	m.beat()
	r.advance(0)
	require.NotNil(t, g.Resolved["a|b"])
}
