package transaction

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

func TestEndTxnRespondsWhenEveryPartitionHasItsMarker(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	require.Equal(t, int16(0), p.epoch)
	require.Equal(t, "Empty", p.status())
	require.Zero(t, p.add(0, 1))
	require.Equal(t, "Ongoing", p.status())
	c := p.end(true)
	require.Nil(t, c.resp)
	require.Equal(t, "PrepareCommit", p.status())
	require.Equal(t, kerr.ConcurrentTransactions.Code, p.raised().add(2), "the next transaction must wait")
	r.writeMarkers()
	require.Equal(t, "CompleteCommit", p.status())
	require.Zero(t, p.ended(c))
	require.Equal(t, int16(1), p.epoch, "the epoch rises (KIP-890)")
	require.Equal(t, map[string][]string{"a-0": {"1000/1 true"}, "a-1": {"1000/1 true"}}, r.written)
	require.Zero(t, p.add(2))
}

// raised returns the producer with the epoch that it has after the transaction.
func (p *producer) raised() *producer {
	next := *p
	next.epoch++
	return &next
}

func TestEndTxnRespondsAsInKafka(t *testing.T) {
	const none, current, repeated, newer = int16(-1), 0, -1, 1
	invalid, fenced, busy := kerr.InvalidTxnState.Code, kerr.ProducerFenced.Code, kerr.ConcurrentTransactions.Code
	states := map[string]func(p *producer){
		"Empty":          func(*producer) {},
		"Ongoing":        func(p *producer) { p.add(0) },
		"PrepareCommit":  func(p *producer) { p.add(0); p.end(true) },
		"PrepareAbort":   func(p *producer) { p.add(0); p.end(false) },
		"CompleteCommit": func(p *producer) { p.add(0); c := p.end(true); p.writeMarkers(); p.ended(c) },
		"CompleteAbort":  func(p *producer) { p.add(0); c := p.end(false); p.writeMarkers(); p.ended(c) },
	}
	for _, c := range []struct {
		state         string
		epoch         int16 // relative to the coordinator's
		commit, abort int16 // codes; none: a transaction is ended
		old           bool
	}{
		{"Empty", current, invalid, none, false},
		{"Empty", repeated, fenced, fenced, false},
		{"Ongoing", current, none, none, false},
		{"Ongoing", repeated, fenced, fenced, false},
		{"Ongoing", newer, fenced, fenced, false},
		{"PrepareCommit", repeated, busy, busy, false},
		{"PrepareCommit", current, busy, busy, false},
		{"PrepareAbort", repeated, busy, busy, false},
		{"CompleteCommit", repeated, 0, invalid, false},
		{"CompleteCommit", current, invalid, none, false},
		{"CompleteAbort", repeated, invalid, 0, false},
		{"CompleteAbort", current, invalid, none, false},
		{"Empty", current, invalid, invalid, true},
		{"Ongoing", current, none, none, true},
		{"PrepareCommit", current, busy, busy, true},
		{"PrepareCommit", repeated, fenced, fenced, true},
		{"PrepareAbort", current, busy, busy, true},
		{"CompleteCommit", current, 0, invalid, true},
		{"CompleteCommit", repeated, fenced, fenced, true},
		{"CompleteAbort", current, invalid, 0, true},
	} {
		for commit, want := range map[bool]int16{true: c.commit, false: c.abort} {
			r := newRig(t)
			p := r.started("t")
			require.Zero(t, p.initialize(true)) // epoch 1, so that there is an older one
			p.old = c.old
			states[c.state](p)
			p.epoch = r.state.byID["t"].ProducerEpoch + c.epoch
			response := p.end(commit)
			if want == none {
				require.Nil(t, response.resp, "%+v commit %t", c, commit)
				r.writeMarkers()
				want = 0
			}
			require.Equal(t, want, p.ended(response), "%+v commit %t", c, commit)
		}
	}
}

func TestANewProducerAbortsWhatItsPredecessorLeftOpen(t *testing.T) {
	r := newRig(t)
	zombie := r.started("t")
	require.Zero(t, zombie.add(0))
	p := &producer{rig: r, name: "t"}
	require.Equal(t, kerr.ConcurrentTransactions.Code, p.initialize(false))
	require.Equal(t, kerr.ConcurrentTransactions.Code, p.initialize(false))
	r.writeMarkers()
	require.Zero(t, p.initialize(false))
	require.Equal(t, int16(2), p.epoch)
	require.Equal(t, map[string][]string{"a-0": {"1000/1 false"}}, r.written)
	require.Equal(t, kerr.ProducerFenced.Code, zombie.add(0))
	require.Equal(t, kerr.ProducerFenced.Code, zombie.ended(zombie.end(true)))
	require.Equal(t, kerr.ProducerFenced.Code, zombie.initialize(true))
}

func TestAProducerMayRetryInitProducerID(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	lost := *p
	require.Zero(t, p.initialize(true))
	require.Equal(t, int16(1), p.epoch)
	require.Zero(t, lost.initialize(true), "it did not get the response")
	require.Equal(t, int16(1), lost.epoch)
	require.Zero(t, p.initialize(false), "another one starts")
	require.Equal(t, kerr.ProducerFenced.Code, lost.initialize(true))
}

func TestAProducerGetsANewIDWhenItsEpochsAreUsedUp(t *testing.T) {
	for _, resumes := range []bool{false, true} {
		r := newRig(t)
		p := r.started("t")
		r.state.byID["t"].ProducerEpoch, p.epoch = math.MaxInt16-1, math.MaxInt16-1
		lost := *p
		require.Zero(t, p.initialize(resumes))
		require.Equal(t, int64(1001), p.id)
		require.Zero(t, p.epoch)
		if resumes {
			require.Zero(t, lost.initialize(true), "its last id and epoch are still known")
		}
	}
	r := newRig(t)
	p := r.started("t")
	r.state.byID["t"].ProducerEpoch, p.epoch = math.MaxInt16-1, math.MaxInt16-1
	require.Zero(t, p.add(0))
	again := *p
	c := p.end(true)
	r.writeMarkers()
	require.Zero(t, p.ended(c))
	require.Equal(t, []string{"1000/32767 true"}, r.written["a-0"])
	require.Equal(t, []any{int64(1001), int16(0)}, []any{p.id, p.epoch})
	require.Zero(t, again.ended(again.end(true)), "repeated")
	require.Equal(t, []any{int64(1001), int16(0)}, []any{again.id, again.epoch})
}

func TestMarkersWaitForPartitionsWithoutALeader(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	require.Zero(t, p.add(0, 1, 2))
	r.publish(&metadata.PartitionChangeRecord{TopicId: protocol.UUID{1}, PartitionId: 1, Leader: metadata.NoLeader, LeaderRecoveryState: metadata.NoRecoveryChange})
	r.code["a-2"] = kerr.NotLeaderForPartition.Code
	c := p.end(true)
	r.writeMarkers()
	require.Nil(t, c.resp)
	r.advance(markerWait)
	require.Zero(t, p.ended(c), "the decision can't change any more, so the producer need not wait")
	require.Equal(t, "PrepareCommit", p.status())
	require.Equal(t, kerr.ConcurrentTransactions.Code, p.add(0))

	r.code["a-2"] = 0
	r.publish(&metadata.PartitionChangeRecord{TopicId: protocol.UUID{1}, PartitionId: 1, Leader: 1, LeaderRecoveryState: metadata.NoRecoveryChange})
	r.writeMarkers()
	require.Equal(t, "CompleteCommit", p.status())
	require.Len(t, r.written, 3)
	for _, markers := range r.written {
		require.Equal(t, []string{"1000/1 true"}, markers)
	}
}

func TestADeletedTopicDoesNotHoldUpATransaction(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	require.Zero(t, p.add(0))
	r.publish(&metadata.RemoveTopicRecord{TopicId: protocol.UUID{1}})
	c := p.end(true)
	r.writeMarkers()
	require.Zero(t, p.ended(c))
	require.Equal(t, "CompleteCommit", p.status())
}

func TestAPartitionThatHadAMarkerOfALaterEpochDoesNotHoldUpATransaction(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	require.Zero(t, p.add(0, 1))
	r.code["a-0"] = kerr.InvalidProducerEpoch.Code
	c := p.end(true)
	r.writeMarkers()
	require.Zero(t, p.ended(c))
	require.Equal(t, "CompleteCommit", p.status())
}

func TestANewCoordinatorSendsTheMarkersOfDecidedTransactions(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	require.Zero(t, p.add(0))
	c := p.end(false)
	r.lead(2)
	r.writeMarkers()
	require.Nil(t, c.resp)
	require.Equal(t, "CompleteAbort", p.status())
	require.Equal(t, []string{"1000/1 false"}, r.written["a-0"], "the old coordinator sends no more")
	lost := *p
	require.Zero(t, p.ended(p.end(false)), "the producer repeats its request")
	require.Zero(t, lost.initialize(true), "or gives up and resumes")
	require.Equal(t, p.epoch, lost.epoch)
}

func TestLongTransactionsAreAbortedAndTheirProducersFenced(t *testing.T) {
	r := newRig(t)
	slow, fast := r.started("slow"), r.started("fast")
	require.Zero(t, slow.add(0))
	r.advance(59 * time.Second)
	require.Zero(t, fast.add(1))
	r.advance(11 * time.Second)
	r.writeMarkers()
	require.Equal(t, "CompleteAbort", slow.status())
	require.Equal(t, "Ongoing", fast.status())
	require.Equal(t, kerr.ProducerFenced.Code, slow.add(0))
	require.Equal(t, kerr.InvalidTxnState.Code, slow.ended(slow.end(true)))
	require.Equal(t, map[string][]string{"a-0": {"1000/1 false"}}, r.written)
}

func TestLongTransactionsAreAbortedAlsoAfterARejectedWrite(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	r.appendErr = kerr.CoordinatorNotAvailable
	require.Equal(t, kerr.CoordinatorNotAvailable.Code, p.add(0))
	require.Zero(t, p.add(0))
	r.advance(71 * time.Second)
	r.writeMarkers()
	require.Equal(t, "CompleteAbort", p.status())
}

func TestUnusedTransactionalIDsAreForgotten(t *testing.T) {
	r := newRig(t)
	old := r.started("old")
	r.advance(4 * 24 * time.Hour)
	open := r.started("new")
	r.advance(4 * 24 * time.Hour)
	require.NotContains(t, r.state.byID, "old")
	require.Contains(t, r.state.byID, "new")
	require.Equal(t, kerr.InvalidProducerIDMapping.Code, old.add(0))
	require.Zero(t, open.add(0))
}

func TestTransactionalIDsStillExpireAfterARejectedWrite(t *testing.T) {
	r := newRig(t)
	r.started("old")
	r.appendErr = kerr.CoordinatorNotAvailable
	r.advance(8 * 24 * time.Hour)
	require.NoError(t, r.appendErr, "the first tombstone was rejected")
	require.NotContains(t, r.state.byID, "old")
}

func TestARejectedWriteChangesNothing(t *testing.T) {
	r := newRig(t)
	p := r.started("t")
	for range 100 {
		r.appendErr = kerr.CoordinatorNotAvailable
		require.Equal(t, kerr.CoordinatorNotAvailable.Code, p.add(0))
	}
	require.Zero(t, p.add(0))
	for range 100 {
		r.appendErr = kerr.CoordinatorNotAvailable
		p.end(true)
	}
	require.Equal(t, "Ongoing", p.status())
	c := p.end(true)
	r.appendErr = kerr.CoordinatorNotAvailable // the completion
	r.writeMarkers()
	require.Zero(t, p.ended(c))
	require.Equal(t, "PrepareCommit", p.status())
	r.markers.retry()
	r.writeMarkers()
	require.Equal(t, "CompleteCommit", p.status())
	require.Equal(t, int16(1), p.epoch)
	require.Equal(t, map[string][]string{"a-0": {"1000/1 true"}}, r.written)
}

func TestPartitionsAreAddedAndVerified(t *testing.T) {
	at := func(topic string, i int32) protocol.TopicPartition {
		return protocol.TopicPartition{Topic: topic, Partition: i}
	}
	one := partitions(nil).with([]protocol.TopicPartition{at("b", 3), at("a", 1), at("b", 1), at("b", 3)})
	two := one.with([]protocol.TopicPartition{at("b", 2), at("c", 0)})
	require.Equal(t, partitions{{Topic: "a", PartitionIds: []int32{1}}, {Topic: "b", PartitionIds: []int32{1, 3}}}, one)
	require.Equal(t, partitions{{Topic: "a", PartitionIds: []int32{1}}, {Topic: "b", PartitionIds: []int32{1, 2, 3}}, {Topic: "c", PartitionIds: []int32{0}}}, two)
	require.True(t, two.hasAll([]protocol.TopicPartition{at("b", 2), at("a", 1)}))
	require.False(t, one.hasAll([]protocol.TopicPartition{at("a", 1), at("b", 2)}))
}
