package replica

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol/record"
)

const deleteRetention = 24 * time.Hour // the default

// compactedReplica is broker 1's replica of a compacted topic.
type compactedReplica struct {
	*rig
	p *Partition
}

// caughtUpFollower returns a follower that has fetched the offsets 0 to 4 and then left the ISR.
func caughtUpFollower(t *testing.T) *compactedReplica {
	c := &compactedReplica{rig: newRig(t, vfs.NewMem())}
	c.p = c.topic("t", 2, 1)
	c.config("t", "cleanup.policy", "compact")
	require.NoError(t, c.receive(fetched(t, 0, 5, 0), 5))
	c.leaveISR()
	return c
}

func (c *compactedReplica) leaveISR() {
	c.change(c.p.TopicID(), func(r *metadata.PartitionChangeRecord) { r.Leader, r.Isr = 2, []int32{2} })
}

func (c *compactedReplica) receive(f Fetched, highWatermark int64) error {
	_, at, _ := c.p.Following()
	f.HighWatermark = highWatermark
	return c.p.AppendFetched(at, f)
}

// endAfter returns the log end offset after a response of a leader that is far ahead.
func (c *compactedReplica) endAfter(f Fetched) int64 {
	require.NoError(c.t, c.receive(f, 100))
	return c.p.Log().LogEndOffset()
}

// restart stops the broker, and starts it again after a while.
func (c *compactedReplica) restart(after time.Duration) {
	require.NoError(c.t, c.store.Close())
	old := c.rig
	c.rig = openRig(c.t, 1, c.fs, "/d0", "/d1")
	c.clock.Advance(max(old.clock.Now().Add(after).Sub(c.clock.Now()), 0))
	c.apply(old.applied...)
	var err error
	c.p, err = c.m.ByID(idOf("t"), 0)
	require.NoError(c.t, err)
}

func TestFollowerThatMayHaveMissedTombstonesReplicatesItsLogAgain(t *testing.T) {
	emptied := fetched(t, 5, 1, 0)
	emptied.Records = record.Empty(record.Batch(emptied.Records).Options(), 5, 0)
	for name, f := range map[string]Fetched{"gap": fetched(t, 7, 1, 0), "batch without its records": emptied} {
		c := caughtUpFollower(t)
		c.restart(deleteRetention)
		size := c.p.Log().Size()
		require.Zero(t, c.endAfter(f), name)

		files, err := c.fs.ReadDir(c.p.Log().Path())
		require.NoError(t, err)
		for _, file := range files {
			if strings.HasSuffix(file.Name(), ".quarantine") {
				b, err := vfs.ReadFile(c.fs, c.p.Log().Path()+"/"+file.Name(), 1<<20)
				require.NoError(t, err)
				size -= int64(len(b))
			}
		}
		require.Zero(t, size, "bytes that are not in quarantine")
	}
}

func TestAppendsOfAFollowerThatIsBehindDoNotHideMissedTombstones(t *testing.T) {
	c := caughtUpFollower(t)
	c.restart(deleteRetention)
	require.EqualValues(t, 7, c.endAfter(fetched(t, 5, 2, 0)), "nothing was compacted so far")
	c.restart(time.Second)
	require.Zero(t, c.endAfter(fetched(t, 9, 1, 0)))
}

func TestDelayedResponseDoesNotHideMissedTombstones(t *testing.T) {
	c := caughtUpFollower(t)
	c.clock.Advance(deleteRetention)
	delayed := fetched(t, 5, 1, 0)
	delayed.Age = deleteRetention
	require.NoError(t, c.receive(delayed, 6))
	require.Zero(t, c.endAfter(fetched(t, 9, 1, 0)))
}

func TestFormerLeaderThatMayHaveMissedTombstonesReplicatesItsLogAgain(t *testing.T) {
	c := &compactedReplica{rig: newRig(t, vfs.NewMem())}
	c.p = c.topic("t", 1, 2)
	_, err := c.append(c.p, 1)
	require.NoError(t, err)
	c.config("t", "cleanup.policy", "compact")
	require.NoError(t, c.fetch(c.p, 2, 1))
	c.leaveISR()
	c.restart(deleteRetention)
	require.Zero(t, c.endAfter(fetched(t, 7, 1, 0)))
}

func TestCopyOfACompactedLogEndsHoweverLongItTakes(t *testing.T) {
	c := caughtUpFollower(t)
	c.config("t", "delete.retention.ms", "0")
	c.restart(time.Second)
	require.Zero(t, c.endAfter(fetched(t, 7, 1, 0)))
	for offset := int64(1); offset < 9; offset += 2 {
		require.Equal(t, offset+1, c.endAfter(fetched(t, offset, 1, 0)))
		c.restart(deleteRetention)
	}
	require.EqualValues(t, 100, c.endAfter(fetched(t, 99, 1, 0)))
	require.NoError(t, c.receive(fetched(t, 200, 1, 0), 201))
	require.Zero(t, c.p.Log().LogEndOffset(), "the replica had caught up, and has fallen behind again")
}

func TestFollowerThatCannotHaveMissedTombstonesKeepsItsLog(t *testing.T) {
	t.Run("short restart", func(t *testing.T) {
		c := caughtUpFollower(t)
		c.clock.Advance(2 * deleteRetention)
		require.NoError(t, c.receive(fetched(t, 5, 1, 0), 6))
		c.restart(deleteRetention / 2)
		require.EqualValues(t, 8, c.endAfter(fetched(t, 7, 1, 0)))
	})
	t.Run("idle partition", func(t *testing.T) {
		c := caughtUpFollower(t)
		c.restart(2 * deleteRetention)
		require.NoError(t, c.receive(Fetched{Diverging: EpochEnd{Epoch: -1, End: -1}}, 5))
		require.EqualValues(t, 6, c.endAfter(fetched(t, 5, 1, 0)))
	})
	t.Run("not compacted", func(t *testing.T) {
		c := caughtUpFollower(t)
		c.config("t", "cleanup.policy", "delete")
		c.restart(2 * deleteRetention)
		require.EqualValues(t, 8, c.endAfter(fetched(t, 7, 1, 0)))
	})
}

// Its metadata is out of date, for example after a network partition. Appending would close the gap unnoticed.
func TestFollowerThatMayBeElectedWaitsInsteadOfDiscardingItsLog(t *testing.T) {
	for name, change := range map[string]func(*metadata.PartitionChangeRecord){
		"in sync":         func(r *metadata.PartitionChangeRecord) { r.Isr = []int32{2, 1} },
		"eligible leader": func(r *metadata.PartitionChangeRecord) { r.EligibleLeaderReplicas = []int32{1} },
	} {
		c := caughtUpFollower(t)
		c.change(c.p.TopicID(), change)
		c.clock.Advance(deleteRetention)
		require.ErrorIs(t, c.receive(fetched(t, 7, 1, 0), 100), errStaleISR, name)
		require.EqualValues(t, 5, c.p.Log().LogEndOffset(), name)
	}
}
