package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

func TestAPartitionDirectoryIsCreatedAtTheFirstAppend(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	l := b.log()
	require.NoError(t, l.AssignEpochStart(3, 0))
	_, err := disk.Stat("/data/t-0")
	require.ErrorIs(t, err, errNotExist)
	require.Zero(t, l.Size())
	mustAppend(t, l, batchOf(1, 9, 1))
	_, err = disk.Stat("/data/t-0/00000000000000000000.log")
	require.NoError(t, err)
	require.NoError(t, b.store.Close())
	require.Equal(t, testTopicID, newTestStore(t, disk).open().log().TopicID())
}

// On Windows and macOS the directories Orders-0 and orders-0 are the same.
func TestATopicDoesNotWriteIntoTheDirectoryOfAnother(t *testing.T) {
	disk := vfs.NewMem()
	l := newTestStore(t, disk).open().log()
	require.NoError(t, disk.MkdirAll("/data/t-0"))
	_, err := l.AppendAsLeader(batchOf(1, 9, 1), 0, AppendOptions{})
	require.ErrorIs(t, err, kerr.InvalidTopicException)
	require.ErrorContains(t, err, "differs only in case")
	require.True(t, l.Dir().Online())
}

func TestATopicWhoseNameNoDirectoryCanHaveLeavesTheLogDirectoryOnline(t *testing.T) {
	disk := vfs.NewFault(vfs.NewMem())
	l := newTestStore(t, disk).open().log()
	disk.Fail(vfs.Rule{Kinds: vfs.KindMkdir, Pattern: "t-0", Nth: 1, Err: fs.ErrInvalid})
	_, err := l.AppendAsLeader(batchOf(1, 9, 1), 0, AppendOptions{})
	require.ErrorIs(t, err, kerr.InvalidTopicException)
	require.True(t, l.Dir().Online())
}

func TestATopicCanBeCreatedAgainWhileItsOldRecordsAreRead(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	old := b.log()
	mustAppend(t, old, batchOf(1, 9, 1))
	read, err := old.Read(0, 1000, 1, true)
	require.NoError(t, err)
	defer read.Release()
	require.NoError(t, b.delete())
	mustAppend(t, b.log(), batchOf(1, 9, 1))
	_, err = read.ReadAt(make([]byte, read.Len()), 0)
	require.NoError(t, err)
	entries, err := disk.ReadDir("/data")
	require.NoError(t, err)
	require.Equal(t, 2, len(slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() })))
}

// A new follower of a leader whose records are all deleted has nothing to copy but the offset. As a leader it must not give
// out offsets that were used already.
func TestAnEmptyLogKeepsItsOffset(t *testing.T) {
	for name, stop := range map[string]func(*vfs.Mem, *testStore) *vfs.Mem{
		"stop":          func(disk *vfs.Mem, b *testStore) *vfs.Mem { require.NoError(t, b.store.Close()); return disk },
		"power failure": func(disk *vfs.Mem, _ *testStore) *vfs.Mem { return disk.CrashClone(rand.New(rand.NewPCG(1, 2))) },
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			b := newTestStore(t, disk).open()
			require.NoError(t, b.log().TruncateFullyAndStartAt(3))
			l := newTestStore(t, stop(disk, b)).open().log()
			require.EqualValues(t, 3, l.LogStartOffset())
			require.EqualValues(t, 3, l.LogEndOffset())
		})
	}
}

func TestRejectedBatches(t *testing.T) {
	l := newTestStore(t, vfs.NewMem()).open().log()
	c := l.Config()
	c.MaxMessageBytes = 1000
	l.SetConfig(c)
	flipped := batchOf(1, 50, 1)
	flipped[len(flipped)-1] ^= 1
	for name, c := range map[string]struct {
		batch []byte
		want  error
	}{
		"too large":         {batchOf(1, 2000, 1), kerr.MessageTooLarge},
		"a flipped bit":     {flipped, kerr.CorruptMessage},
		"cut short":         {batchOf(1, 50, 1)[:70], kerr.CorruptMessage},
		"from the future":   {batchOf(1, 50, testStart.UnixMilli()+7200_000), kerr.InvalidTimestamp},
		"nothing":           {nil, kerr.InvalidRecord},
		"a control batch":   {markerBatch(1, 0, true, 0, 1), kerr.InvalidRecord},
		"more than segment": {bytes.Repeat(batchOf(1, 500, 1), 10), kerr.RecordListTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			info, err := l.AppendAsLeader(c.batch, 0, AppendOptions{})
			require.ErrorIs(t, err, c.want)
			require.Zero(t, l.LogEndOffset())
			if errors.Is(c.want, kerr.InvalidTimestamp) {
				require.Len(t, info.RecordErrors, 1)
			}
		})
	}
}

func TestTheFirstFailedWriteOrSyncTakesTheDirectoryOffline(t *testing.T) {
	for name, rule := range map[string]vfs.Rule{
		"write":       {Kinds: vfs.KindWrite, Pattern: "*.log", Nth: 3},
		"short write": {Kinds: vfs.KindWrite, Pattern: "*.log", Nth: 3, Short: true},
		"sync":        {Kinds: vfs.KindSync, Pattern: "*.log", Nth: 1},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			fault := vfs.NewFault(disk)
			b := newTestStore(t, fault).open()
			l := b.log()
			mustAppend(t, l, batchOf(1, 9, 1))
			mustAppend(t, l, batchOf(1, 9, 1))
			fault.Fail(rule)
			fault.Fail(vfs.Rule{}) // the others work again
			rule.Nth = 1
			fault.Fail(rule)
			var err error
			if name == "sync" {
				err = l.Flush(2)
			} else {
				_, err = l.AppendAsLeader(batchOf(1, 9, 1), 0, AppendOptions{})
			}
			require.ErrorIs(t, err, kerr.KafkaStorageError)
			fault.Heal()
			<-b.store.OfflineDirs()
			require.False(t, b.store.Dirs()[0].Online())
			_, err = l.AppendAsLeader(batchOf(1, 9, 1), 0, AppendOptions{})
			require.ErrorIs(t, err, kerr.KafkaStorageError)
			require.ErrorIs(t, l.Flush(2), kerr.KafkaStorageError)
			_, err = l.Read(0, 100, 2, true)
			require.ErrorIs(t, err, kerr.KafkaStorageError)
			require.Equal(t, int64(2), l.LogEndOffset())
			require.Error(t, b.store.Close())
			_, err = disk.Stat("/data/" + logdir.CleanShutdownName)
			require.ErrorIs(t, err, errNotExist)

			again := newTestStore(t, disk.Clone()).open()
			require.Equal(t, int64(2), again.log().LogEndOffset())
		})
	}
}

func TestOtherDirectoriesWorkWhenOneIsOffline(t *testing.T) {
	fault := vfs.NewFault(vfs.NewMem())
	b := newTestStore(t, fault)
	var err error
	b.store, err = Open(b.options("/a", "/b"))
	require.NoError(t, err)
	var logs []*Log
	for p := range int32(2) {
		l, err := b.store.Create(protocol.TopicPartition{Topic: "t", Partition: p}, testTopicID, b.cfg, b.store.Dirs()[p])
		require.NoError(t, err)
		mustAppend(t, l, batchOf(1, 9, 1))
		logs = append(logs, l)
	}
	fault.Fail(vfs.Rule{Kinds: vfs.KindWrite, Pattern: "*.log", Nth: 1})
	_, err = logs[0].AppendAsLeader(batchOf(1, 9, 1), 0, AppendOptions{})
	require.ErrorIs(t, err, kerr.KafkaStorageError)
	mustAppend(t, logs[1], batchOf(1, 9, 1))
	_, err = b.store.Create(protocol.TopicPartition{Topic: "u"}, testTopicID, b.cfg, logs[0].Dir())
	require.ErrorIs(t, err, kerr.KafkaStorageError)
}

func TestADirectoryOfAnotherNodeOrClusterIsRejected(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	_, err := Open(b.options())
	require.ErrorIs(t, err, vfs.ErrLocked)
	mustAppend(t, b.log(), batchOf(1, 9, 1))
	require.NoError(t, b.store.Close())

	o := b.options()
	o.ClusterID = "another"
	_, err = Open(o)
	require.ErrorContains(t, err, `belongs to cluster "cluster", not to "another"`)
	o = b.options()
	o.NodeID = 2
	_, err = Open(o)
	require.ErrorContains(t, err, "belongs to node 1, not to 2")
	require.NoError(t, vfs.WriteFileAtomic(disk, "/data/meta.properties", []byte("version=7\n"), true))
	_, err = Open(b.options())
	require.ErrorContains(t, err, `has version 7 and was written by a newer release`)
	require.NoError(t, disk.Remove("/data/meta.properties"))
	_, err = Open(b.options())
	require.ErrorContains(t, err, "holds t-0 but no meta.properties")
	o.ClusterID = ""
	o.Dirs = []string{"/new"}
	_, err = Open(o)
	require.ErrorIs(t, err, logdir.ErrNotFormatted)
	require.NoError(t, vfs.WriteFileAtomic(disk, "/data/"+logdir.RecoveryPoints.Name(), []byte("0\n3\nt 0"), true))
}

func TestTheCleanShutdownMarkerHasTheBrokerEpochAndIsRemovedFirst(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	o := b.options()
	o.BrokerEpoch = func() int64 { return 42 }
	s, err := Open(o)
	require.NoError(t, err)
	require.Equal(t, int64(-1), s.PreviousBrokerEpoch())
	require.NoError(t, s.Close())
	marker, err := vfs.ReadFile(disk, "/data/"+logdir.CleanShutdownName, 100)
	require.NoError(t, err)
	require.Equal(t, `{"version":0,"brokerEpoch":42}`, string(marker))
	s, err = Open(o)
	require.NoError(t, err)
	require.Equal(t, int64(42), s.PreviousBrokerEpoch())
	_, err = disk.Stat("/data/" + logdir.CleanShutdownName)
	require.ErrorIs(t, err, errNotExist)
}

func TestALogThatLacksItsEndKeepsItsLossAcrossRestarts(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(disk vfs.FS, last string) error
		left  bool
	}{
		"directory removed": {func(disk vfs.FS, _ string) error { return disk.RemoveAll("/data/t-0") }, false},
		"directory emptied": {func(disk vfs.FS, _ string) error { return removeFilesIn(disk, "/data/t-0") }, false},
		"last segment gone": {func(disk vfs.FS, last string) error { return disk.Remove(last) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			b := newTestStore(t, disk).open()
			for range 60 {
				mustAppend(t, b.log(), batchOf(1, 100, 1))
			}
			base := b.log().view.Load().active().Base()
			require.NoError(t, b.store.Close())
			require.NoError(t, c.fault(disk, "/data/t-0/"+segment.Name(base, segment.LogSuffix)))
			for range 2 {
				o := b.options()
				o.BrokerEpoch = func() int64 { return 7 }
				s, err := Open(o)
				require.NoError(t, err)
				b.store = s
				b.log().VerifyEnd()
				require.NoError(t, s.Reload(s.LogsOf(tp0)[0]))
				require.EqualValues(t, 60, b.log().Loss())
				require.EqualValues(t, -1, s.PreviousBrokerEpoch())
				require.Equal(t, c.left, b.log().LogEndOffset() == base)
				require.NoError(t, s.Close())
			}
		})
	}
}

func TestALogThatIsRemovedWhileInUseIsNoticed(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	l := b.log()
	mustAppend(t, l, batchOf(3, 9, 1))
	b.store.CheckPresence()
	require.NoError(t, l.Err())
	l.view.Load().active().Close() // Windows does not remove open files
	require.NoError(t, disk.RemoveAll("/data/t-0"))
	b.store.CheckPresence()
	require.ErrorIs(t, l.Err(), kerr.KafkaStorageError)
	require.Len(t, b.store.OfflineDirs(), 1)
	require.True(t, l.Dir().Online())
	require.NoError(t, b.store.Reload(l))
	require.Empty(t, b.store.LogsOf(tp0))
	require.EqualValues(t, 3, l.Dir().Loss(tp0))
}

// No flipped bit in a checkpoint or in partition.metadata gives a log other offsets or another topic id.
func TestACorruptCheckpointIsIgnored(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a log once for each corruption")
	}
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	for range 9 {
		mustAppend(t, b.log(), batchOf(1, 9, 1))
	}
	b.log().UpdateHighWatermark(6)
	require.NoError(t, b.log().IncrementLogStartOffset(2))
	require.NoError(t, b.store.Close())
	for _, name := range []string{logdir.LogStarts.Name(), logdir.HighWatermarks.Name(), logdir.RecoveryPoints.Name(), "t-0/" + partitionMetaName} {
		content, err := vfs.ReadFile(disk, "/data/"+name, 1000)
		require.NoError(t, err)
		for bit := range 8 * len(content) {
			flipped, clone := bytes.Clone(content), disk.Clone()
			flipped[bit/8] ^= 1 << (bit % 8)
			require.NoError(t, vfs.WriteFile(clone, "/data/"+name, flipped, false))
			l, _ := newTestStore(t, clone).open().store.Log(tp0)
			require.NoError(t, l.Err(), "%q", flipped)
			require.Contains(t, []int64{0, 2}, l.LogStartOffset(), "%q", flipped)
			require.Contains(t, []int64{2, 6}, l.HighWatermark(), "%q", flipped)
			require.EqualValues(t, 9, l.LogEndOffset(), "%q", flipped)
			require.Contains(t, []protocol.UUID{{}, testTopicID}, l.TopicID(), "%q", flipped)
		}
	}
}

func TestTheLogOfAnotherPartitionIsNotLoaded(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	mustAppend(t, b.log(), batchOf(1, 9, 1))
	require.NoError(t, b.store.Close())
	require.NoError(t, disk.Rename("/data/t-0", "/data/t-1"))
	l, _ := b.open().store.Log(protocol.TopicPartition{Topic: "t", Partition: 1})
	require.ErrorContains(t, l.Err(), "holds the log of partition 0")
}

// A backup that is copied over a log directory leaves the newest clean shutdown marker, and may have offsets of an earlier topic.
func TestOlderCheckpointsAreNotTrusted(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	o := b.options()
	o.BrokerEpoch = func() int64 { return 7 }
	var err error
	b.store, err = Open(o)
	require.NoError(t, err)
	mustAppend(t, b.log(), batchOf(3, 9, 1))
	b.log().UpdateHighWatermark(3)
	require.NoError(t, errors.Join(b.log().IncrementLogStartOffset(2), b.store.WriteCheckpoints()))
	backup := disk.Clone()
	require.NoError(t, b.delete())
	l, err := b.store.Create(tp0, protocol.UUID{9}, b.cfg, nil)
	require.NoError(t, err)
	mustAppend(t, l, batchOf(5, 9, 1))
	require.NoError(t, b.store.Close())
	for _, c := range []logdir.Checkpoint{logdir.LogStarts, logdir.RecoveryPoints} {
		old, err := vfs.ReadFile(backup, "/data/"+c.Name(), 1000)
		require.NoError(t, err)
		require.NoError(t, vfs.WriteFile(disk, "/data/"+c.Name(), old, true))
	}
	l, _ = b.open().store.Log(tp0)
	require.Zero(t, l.LogStartOffset())
	require.EqualValues(t, 5, l.LogEndOffset())
	require.EqualValues(t, -1, b.store.PreviousBrokerEpoch())
}

func TestSurplusBytesDoNotCountForRetention(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	b.cfg.RetentionBytes, b.cfg.RetentionMs = 100_000, -1
	b.open()
	for range 100 {
		mustAppend(t, b.log(), batchOf(1, 100, 1))
	}
	b.log().UpdateHighWatermark(100)
	require.NoError(t, b.store.Close())
	f, err := disk.OpenFile(filesWith(t, disk, segment.LogSuffix)[2], os.O_RDWR, 0)
	require.NoError(t, err)
	require.NoError(t, errors.Join(f.Truncate(1<<20), f.Close()))
	n, err := b.open().log().DeleteOldSegments()
	require.NoError(t, err)
	require.Zero(t, n)
}

// The leader epoch of the last batch decides elections, so a start does not take it from a checkpoint alone.
func TestACorruptLeaderEpochIsNoticedAfterACrash(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	for range 100 {
		mustAppend(t, b.log(), batchOf(1, 100, 1))
	}
	require.NoError(t, b.store.FlushDirty())
	disk = disk.Clone()
	require.NoError(t, vfs.WriteFile(disk, "/data/t-0/"+epochCheckpointName, encodeEpochs(epochs{{8, 0}}), true))
	l := newTestStore(t, disk).open().log()
	l.VerifyEnd()
	epoch, _ := l.LatestEpoch()
	require.Zero(t, epoch)
}

func TestAShutdownIsNotCleanIfALogEndsWithOtherRecordsNow(t *testing.T) {
	open := func(disk vfs.FS) *testStore {
		b := newTestStore(t, disk)
		o := b.options()
		o.BrokerEpoch = func() int64 { return 7 }
		var err error
		b.store, err = Open(o)
		require.NoError(t, err)
		return b
	}
	disks := []*vfs.Mem{vfs.NewMem(), vfs.NewMem()}
	for epoch, disk := range disks {
		b := open(disk)
		_, err := b.log().AppendAsLeader(batchOf(1, 9, 1), int32(epoch), AppendOptions{})
		require.NoError(t, errors.Join(err, b.store.Close()))
	}
	require.EqualValues(t, 7, open(disks[1].Clone()).store.PreviousBrokerEpoch())
	for _, name := range list(t, disks[0], "/data/t-0") {
		old, err := vfs.ReadFile(disks[0], "/data/t-0/"+name, 1<<20)
		require.NoError(t, errors.Join(err, vfs.WriteFile(disks[1], "/data/t-0/"+name, old, true)))
	}
	require.EqualValues(t, -1, open(disks[1]).store.PreviousBrokerEpoch())
}

func TestAShutdownWithoutItsRecoveryPointsIsNotClean(t *testing.T) {
	disk := vfs.NewMem()
	o := newTestStore(t, disk).options()
	o.BrokerEpoch = func() int64 { return 7 }
	s, err := Open(o)
	require.NoError(t, err)
	require.NoError(t, errors.Join(s.Close(), disk.Remove("/data/"+logdir.RecoveryPoints.Name())))
	s, err = Open(o)
	require.NoError(t, err)
	require.EqualValues(t, -1, s.PreviousBrokerEpoch())
}

func TestAnEpochThatDoesNotLieBetweenItsNeighboursIsLeftOut(t *testing.T) {
	for _, batches := range [][]int32{{2, 2, 2, 2, 5, 5}, {2, 2, 9, 2, 5, 5}, {2, 2, 2, 0, 5, 5}, {9, 2, 2, 2, 5, 5}, {2, 2, 2, 9, 5, 5}} {
		var b epochBuilder
		for offset, epoch := range batches {
			b.add(epoch, int64(offset))
		}
		require.Equal(t, epochs{{2, 0}, {5, 4}}, b.result(), batches)
	}
}

// A segment from before a compaction begins inside the one that has replaced it. A repair would cut the newer one there.
func TestOverlappingSegmentsWithoutAManifestMakeTheLogUnreadable(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	for range 60 {
		mustAppend(t, b.log(), batchOf(1, 100, 1))
	}
	epoch, _ := b.log().LatestEpoch()
	require.NoError(t, errors.Join(b.store.Close(), disk.Remove(manifestPath)))
	stale := record.Batch(batchOf(1, 100, 1))
	stale.SetBaseOffset(5)
	stale.SetPartitionLeaderEpoch(epoch)
	require.NoError(t, vfs.WriteFile(disk, "/data/t-0/"+segment.Name(5, segment.LogSuffix), stale, true))
	b.cfg.Compact = true
	l, _ := b.open().store.Log(tp0)
	scrub(b.store)
	require.NoError(t, b.store.Reload(l))
	require.ErrorIs(t, b.store.LogsOf(tp0)[0].Err(), kerr.KafkaStorageError)
	require.Empty(t, l.CorruptRanges())
}

func TestFlushMessagesSyncsBeforeTheAppendReturns(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	b.cfg.FlushMessages = 1
	l := b.open().log()
	for i := range 5 {
		mustAppend(t, l, batchOf(1, 9, int64(i)))
		require.Equal(t, l.LogEndOffset(), l.RecoveryPoint())
	}
	for seed := range uint64(20) {
		n := newTestStore(t, disk.CrashClone(newRand(seed))).open()
		require.Equal(t, int64(5), n.log().LogEndOffset())
	}
}

func TestRunFlushesAppliesRetentionAndWritesCheckpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		broker := clock.NewMovable(clock.Machine)
		b := newTestStore(t, disk)
		o := b.options()
		o.Clocks = clock.Clocks{Broker: broker, Real: clock.Machine}
		s, err := Open(o)
		require.NoError(t, err)
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- s.Run(ctx) }()
		l, err := s.Create(tp0, testTopicID, b.cfg, nil)
		require.NoError(t, err)
		now := broker.Now().UnixMilli()
		for range 50 {
			mustAppend(t, l, batchOf(1, 100, now))
		}
		l.UpdateHighWatermark(50)
		time.Sleep(6 * time.Second)
		synctest.Wait()
		require.Equal(t, int64(50), l.RecoveryPoint())
		points, err := vfs.ReadFile(disk, "/data/"+logdir.RecoveryPoints.Name(), 1000)
		require.NoError(t, err)
		require.Contains(t, string(points), "\nt 0 50\n")
		marks, err := vfs.ReadFile(disk, "/data/"+logdir.HighWatermarks.Name(), 1000)
		require.NoError(t, err)
		require.Contains(t, string(marks), "\nt 0 50\n")

		broker.Advance(8 * 24 * time.Hour)
		time.Sleep(time.Second)
		synctest.Wait()
		require.Equal(t, int64(50), l.LogStartOffset())
		broker.Advance(2 * time.Minute)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		for _, name := range list(t, disk, "/data/t-0") {
			require.False(t, isDeleted(name), name)
		}
		stop()
		require.NoError(t, <-done)
		require.NoError(t, s.Close())
	})
}

func TestTheNumberOfOpenFilesIsLimited(t *testing.T) {
	b := newTestStore(t, vfs.NewMem())
	o := b.options()
	o.MaxOpenFiles = 20
	var err error
	b.store, err = Open(o)
	require.NoError(t, err)
	for round := range 3 {
		for p := range int32(100) {
			l, err := b.store.Create(protocol.TopicPartition{Topic: "t", Partition: p}, testTopicID, b.cfg, nil)
			require.NoError(t, err)
			mustAppend(t, l, batchOf(1, 100, 1))
			_, err = readAll(l)
			require.NoError(t, err)
			require.Equal(t, int64(round+1), l.LogEndOffset())
		}
		require.NoError(t, b.store.FlushDirty())
		require.LessOrEqual(t, b.store.Files.Open(), 20)
	}
}

func TestAnIdlePartitionCostsLessThanAKilobyte(t *testing.T) {
	const n = 20_000
	b := newTestStore(t, vfs.NewMem()).open()
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for p := range int32(n) {
		_, err := b.store.Create(protocol.TopicPartition{Topic: "topic", Partition: p}, testTopicID, b.cfg, nil)
		require.NoError(t, err)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	each := (after.HeapAlloc - before.HeapAlloc) / n
	t.Logf("%d bytes", each)
	require.Less(t, each, uint64(1024+300)) // the limit includes the test's own allocations and the map
	runtime.KeepAlive(b)
}

func TestCloseWritesTheCleanMarkerOnlyWithoutErrors(t *testing.T) {
	disk := vfs.NewMem()
	fault := vfs.NewFault(disk)
	b := newTestStore(t, fault).open()
	mustAppend(t, b.log(), batchOf(1, 9, 1))
	fault.Fail(vfs.Rule{Kinds: vfs.KindSync, Pattern: "*.timeindex", Nth: 1, Err: errors.New("no")})
	require.Error(t, b.store.Close())
	require.NotContains(t, list(t, disk, "/data"), logdir.CleanShutdownName)
}

func TestTopicNamesThatAreUnsafeAsPathsAreRejected(t *testing.T) {
	b := newTestStore(t, vfs.NewMem()).open()
	for _, topic := range []string{"", ".", "..", "a/b", "../x", "a\x00b", strings.Repeat("x", 250)} {
		_, err := b.store.Create(protocol.TopicPartition{Topic: topic}, testTopicID, b.cfg, nil)
		require.ErrorIs(t, err, kerr.InvalidTopicException, fmt.Sprintf("%q", topic))
	}
	long := protocol.TopicPartition{Topic: strings.Repeat("x", 249), Partition: 1234567}
	require.LessOrEqual(t, len(logdir.UniqueName(long, logdir.Deleted, newRand(1))), 255)
	for name, want := range map[string]logdir.Kind{"a-b-3": logdir.Current, "a-3.0123-delete": logdir.Deleted, "a.b-3.01-future": logdir.Future, "a-3.01-stray": logdir.Stray} {
		tp, kind, ok := logdir.ParseName(name)
		require.True(t, ok, name)
		require.Equal(t, int32(3), tp.Partition)
		require.Equal(t, want, kind)
	}
	for _, name := range []string{"x", "-3", "a-", "a-x", "a-03", "a-3.tmp", "lost+found"} {
		_, _, ok := logdir.ParseName(name)
		require.False(t, ok, name)
	}
}
