package replica

import (
	"math"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol/record"
)

// fetched is a response with one batch of n records.
func fetched(t *testing.T, base int64, n int, leaderStart int64) Fetched {
	w := record.NewBuilder(record.NewOptions())
	for range n {
		w.Add(time.Now().UnixMilli(), nil, []byte("value"))
	}
	b, err := w.Build()
	require.NoError(t, err)
	b.SetBaseOffset(base)
	b.SetPartitionLeaderEpoch(0)
	return Fetched{Records: b, HighWatermark: base + int64(n), LogStart: leaderStart, Diverging: EpochEnd{Epoch: -1, End: -1}}
}

func following(t *testing.T, p *Partition) Position {
	_, at, ok := p.Following()
	require.True(t, ok)
	return at
}

// The leader counts a follower's next fetch as proof that it has the records, so flush.messages must hold there, too.
func TestFollowerSyncsWhatFlushMessagesAsksForBeforeItFetchesAgain(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.topic("t", 2, 1)
	require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 0, 2, 0)))
	require.Zero(t, p.Log().RecoveryPoint())
	r.config("t", "flush.messages", "3")
	require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 2, 2, 0)))
	require.EqualValues(t, 4, p.Log().RecoveryPoint())
	require.EqualValues(t, 4, p.Log().HighWatermark())
}

func TestANewLeaderSavesItsEpochIfItsPredecessorCommittedInheritedRecords(t *testing.T) {
	for _, inherited := range []bool{false, true} {
		disk := vfs.NewMem()
		r := newRig(t, disk)
		p := r.topic("t", 2, 3, 1)
		if inherited {
			r.change(p.TopicID(), func(c *metadata.PartitionChangeRecord) { c.Leader = 3 })
		}
		require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 0, 2, 0)))
		r.change(p.TopicID(), func(c *metadata.PartitionChangeRecord) { c.Leader = 1 })
		_, err := disk.Stat(p.Log().Path() + "/leader-epoch-checkpoint")
		require.Equal(t, inherited, err == nil)
	}
}

func TestAFollowerWithoutSpaceTakesTheLogStartOfItsLeader(t *testing.T) {
	disk := vfs.NewFault(vfs.NewMem())
	p := newRig(t, disk).topic("t", 2, 1)
	first := fetched(t, 0, 5, 0)
	first.HighWatermark = 0
	require.NoError(t, p.AppendFetched(following(t, p), first))
	disk.Fail(vfs.Rule{Kinds: vfs.KindWrite, Pattern: "*.log", Nth: 1, Last: -1, Err: syscall.ENOSPC})
	require.ErrorIs(t, p.AppendFetched(following(t, p), fetched(t, 5, 5, 3)), kerr.KafkaStorageError)
	require.Equal(t, Position{Offset: 5, LogStart: 3}, following(t, p))
	require.EqualValues(t, 5, p.Log().HighWatermark())
}

// The leader's records were deleted up to an offset inside a batch, and this log ends there.
func TestFollowerStartsAnewWhereTheLeadersLogBeginsInsideABatch(t *testing.T) {
	for _, has := range []int{0, 5} {
		r := newRig(t, vfs.NewMem())
		p := r.topic("t", 2, 1)
		if has > 0 {
			require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 0, has, 0)))
		} else {
			require.NoError(t, p.Reset(following(t, p), 5, 7))
		}
		require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 4, 3, 5)))
		require.EqualValues(t, 7, p.Log().LogEndOffset())
		b, err := p.Log().ReadBytes(5, 1000, math.MaxInt64)
		require.NoError(t, err)
		require.EqualValues(t, 4, record.Batch(b).BaseOffset())
	}
}

// An earlier leader's log began at 2, then every replica lost its records: this leader's begins at 0 again.
func TestEmptyFollowerAboveTheLeadersStartBeginsThere(t *testing.T) {
	leading, following := newRig(t, vfs.NewMem()), newRig(t, vfs.NewMem())
	leader, follower := leading.topic("t", 1, 2), following.topic("t", 2, 1)
	leading.change(leader.TopicID(), func(c *metadata.PartitionChangeRecord) { c.Isr = []int32{1} })
	for range 2 {
		_, err := leading.append(leader, 1)
		require.NoError(t, err)
	}
	_, at, _ := follower.Following()
	require.NoError(t, follower.Reset(at, 2, 4))
	_, at, _ = follower.Following()
	require.EqualValues(t, 2, at.Offset)

	res, err := leader.Read(&Read{Offset: at.Offset, MaxBytes: 1000, Bound: LogEnd, NeedLeader: true, LeaderEpoch: -1,
		LastFetchedEpoch: at.LastEpoch, ReplicaID: 2, ReplicaLog: at.LogStart, BrokerEpoch: 200, Record: true})
	require.NoError(t, err)
	require.Empty(t, leading.alter.changes, "the follower has nothing")
	require.True(t, res.Diverging)
	require.NoError(t, follower.AppendFetched(at, Fetched{Diverging: res.DivergingAt}))
	_, at, _ = follower.Following()
	require.Zero(t, at.Offset)
	require.Zero(t, at.LogStart)
}

// DeleteRecords has emptied the follower's log but not the leader's yet. The follower may have to lead.
func TestEmptyFollowerWithAllCommittedRecordsStaysWhereItIs(t *testing.T) {
	for name, change := range map[string]func(*metadata.PartitionChangeRecord){
		"in sync":         func(*metadata.PartitionChangeRecord) {},
		"eligible leader": func(c *metadata.PartitionChangeRecord) { c.Isr, c.EligibleLeaderReplicas = []int32{1}, []int32{2} },
	} {
		r := newRig(t, vfs.NewMem())
		p := r.topic("t", 1, 2)
		r.change(p.TopicID(), change)
		_, err := r.append(p, 1)
		require.NoError(t, err)
		res, err := p.Read(&Read{Offset: 1, MaxBytes: 1000, Bound: LogEnd, NeedLeader: true, LeaderEpoch: -1, LastFetchedEpoch: -1,
			ReplicaID: 2, ReplicaLog: 1, BrokerEpoch: 200, Record: true})
		require.NoError(t, err)
		require.False(t, res.Diverging, name)
	}
}

// The next leader has written other records at the same offsets, and deleted them.
func TestFollowerDropsUncommittedRecordsThatCannotBeComparedAnyMore(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.topic("t", 2, 1, 3)
	uncommitted := fetched(t, 0, 5, 0)
	uncommitted.HighWatermark = 0
	require.NoError(t, p.AppendFetched(following(t, p), uncommitted))
	r.change(p.TopicID(), func(c *metadata.PartitionChangeRecord) { c.Leader, c.Isr = 3, []int32{3} })
	require.NoError(t, p.AppendFetched(following(t, p), Fetched{HighWatermark: 5, LogStart: 5, Diverging: EpochEnd{Epoch: -1, End: -1}}))
	require.Zero(t, p.Log().Size())
	require.Equal(t, Position{LeaderEpoch: 1, Offset: 5, LastEpoch: -1, LogStart: 5}, following(t, p))
}

func TestFollowerTruncatesRecordsOfAnEpochThatDoesNotExistYet(t *testing.T) {
	p := newRig(t, vfs.NewMem()).topic("t", 2, 1)
	require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 0, 5, 0)))
	flipped := fetched(t, 5, 1, 0).Records
	record.Batch(flipped).SetPartitionLeaderEpoch(16)
	_, err := p.Log().AppendAsFollower(flipped)
	require.NoError(t, err)
	require.NoError(t, p.Reset(following(t, p), 0, 10))
	require.Equal(t, Position{Offset: 5}, following(t, p))
}

func TestFollowerKeepsRecordsThatTheLeaderStillHas(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.topic("t", 2, 1)
	require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 0, 5, 0)))
	require.Error(t, p.AppendFetched(following(t, p), fetched(t, 4, 3, 4)))
	require.EqualValues(t, 5, p.Log().LogEndOffset())
}

func TestAFollowerKnowsWhatItLacks(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.topic("t", 2, 1)
	first := fetched(t, 0, 5, 0)
	first.HighWatermark = 12
	require.NoError(t, p.AppendFetched(following(t, p), first))
	require.EqualValues(t, 7, p.Lag())
	require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 5, 7, 0)))
	require.Zero(t, p.Lag())
	rejected := fetched(t, 4, 3, 4)
	rejected.HighWatermark = 20
	require.Error(t, p.AppendFetched(following(t, p), rejected))
	require.EqualValues(t, 8, p.Lag())
}

func TestResponseToAnotherPositionIsIgnored(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.topic("t", 2, 1)
	at := following(t, p)
	require.NoError(t, p.AppendFetched(at, fetched(t, 0, 2, 0)))
	require.NoError(t, p.AppendFetched(at, fetched(t, 0, 2, 0)))
	require.EqualValues(t, 2, p.Log().LogEndOffset())
}

// The leader may have been replaced while it was responding.
func TestFollowerTakesNoRecordsOfALaterEpochThanItAskedIn(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.topic("t", 2, 1)
	f := fetched(t, 0, 2, 0)
	late := fetched(t, 2, 2, 0).Records
	record.Batch(late).SetPartitionLeaderEpoch(1)
	f.Records = append(f.Records, late...)
	require.NoError(t, p.AppendFetched(following(t, p), f))
	require.EqualValues(t, 2, p.Log().LogEndOffset())
}

func TestFollowerTakesBatchesAboveItsOwnLimit(t *testing.T) {
	r := newRig(t, vfs.NewMem())
	p := r.topic("t", 2, 1)
	r.config("t", "max.message.bytes", "10")
	require.NoError(t, p.AppendFetched(following(t, p), fetched(t, 0, 2, 0)))
	require.EqualValues(t, 2, p.Log().LogEndOffset())
}
