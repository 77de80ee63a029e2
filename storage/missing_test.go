package storage

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// removeSegment removes the log file of segment i, and its indexes.
func removeSegment(t *testing.T, disk vfs.FS, i int) {
	name := strings.TrimSuffix(filesWith(t, disk, ".log")[i], ".log")
	for _, suffix := range segment.Suffixes {
		_ = disk.Remove(name + suffix)
	}
}

func TestAMarkerThatIsLostBelowTheLogStartLeavesNoTransactionOpen(t *testing.T) {
	for _, start := range []int64{4, 8} { // inside and after the missing segment
		disk := vfs.NewMem()
		b := newTestStore(t, disk).open()
		l := b.log()
		mustAppend(t, l, batchOf(2, 1, 10, byProducer(7, 0, 0), transactional))
		require.NoError(t, l.Roll())
		_, err := l.AppendAsLeader(markerBatch(7, 0, true, 0, 20), 0, AppendOptions{Origin: record.Coordinator})
		require.NoError(t, err)
		mustAppend(t, l, batchOf(1, 1, 30))
		kept := batchOf(4, 1, 40)
		mustAppend(t, l, kept)
		require.NoError(t, l.Roll())
		mustAppend(t, l, batchOf(1, 1, 50))
		l.UpdateHighWatermark(9)
		require.NoError(t, errors.Join(l.IncrementLogStartOffset(4), b.store.Close()))
		removeSegment(t, disk, 1)

		l = b.open().log()
		require.NoError(t, l.IncrementLogStartOffset(start))
		if start < 8 {
			require.NoError(t, b.store.Repair(l, []Patch{{First: 4, End: 8, Batches: kept}}))
		}
		require.NoError(t, b.store.Settle(l))
		require.Equal(t, int64(9), l.LastStableOffset(), start)
		require.Empty(t, b.store.Unsettled())
	}
}

func TestAFirstSegmentThatWasNeverFlushedIsMissed(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	l := b.log()
	mustAppend(t, l, batchOf(2, 1, 10)) // its file waits for the removal
	require.NoError(t, errors.Join(l.TruncateFullyAndStartAt(13), b.store.WriteCheckpoints()))
	for range 2 {
		mustAppend(t, l, batchOf(2, 1, 10))
		require.NoError(t, l.Roll())
	}
	killed := disk.Clone()
	removeSegment(t, killed, 0)
	l = newTestStore(t, killed).open().log()
	require.Equal(t, int64(13), l.LogStartOffset())
}

func TestAnEmptyFirstSegmentIsCreatedAgain(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	b.cfg.Compact = true
	l := b.open().log()
	for range 2 {
		mustAppend(t, l, batchOf(2, 1, 10))
		require.NoError(t, l.Roll())
	}
	require.NoError(t, errors.Join(b.store.Close(), disk.Remove("/data/t-0/"+manifestName), vfs.WriteFile(disk, filesWith(t, disk, ".log")[0], nil, true)))
	l = b.open().log()
	require.NoError(t, errors.Join(l.writeManifest(nil, true), b.store.Close()))
	removeSegment(t, disk, 0)
	l = b.open().log()
	require.Zero(t, l.LogStartOffset())
	require.Empty(t, l.CorruptRanges())
}

func TestAPlaceholderDoesNotStandForAMissingLastSegment(t *testing.T) {
	s := newSample(t)
	for _, clean := range []bool{true, false} {
		disk := s.clean.Clone()
		removeSegment(t, disk, 1)
		b, _ := s.open(t, disk)
		if clean {
			require.NoError(t, b.store.Close())
		}
		disk = disk.Clone()
		removeSegment(t, disk, 2)
		_, l := s.open(t, disk)
		require.Equal(t, s.batches[4].BaseOffset(), l.LogEndOffset(), clean)
		require.Equal(t, logdir.Loss(s.end), l.Dir().Loss(tp0), clean)
	}
}

func TestAFlushOnAFullDiskKeepsTheManifest(t *testing.T) {
	s := newSample(t)
	s.cfg.Compact = true
	disk := vfs.NewFault(s.clean)
	_, l := s.open(t, disk)
	mustAppend(t, l, batchOf(2, 1, 130))
	require.NoError(t, l.Roll())
	disk.Fail(vfs.Rule{Kinds: vfs.KindWrite, Nth: 1, Last: -1, Err: syscall.ENOSPC})
	require.NoError(t, l.Flush(l.LogEndOffset()))
	killed := s.clean.Clone()
	removeSegment(t, killed, 1)
	_, l = s.open(t, killed)
	require.Equal(t, offsetsOf([]Range{{First: 8, End: 15}}), offsetsOf(l.CorruptRanges()))
}

func TestAVerificationNoticesARemovedFileThatIsStillOpen(t *testing.T) {
	s := newSample(t)
	for i := range 3 {
		disk := s.clean.Clone()
		_, l := s.open(t, disk)
		failed, err := s.check(l, 0, 1000)
		require.NoError(t, err)
		require.Empty(t, failed)
		require.NoError(t, disk.Remove(filesWith(t, disk, ".log")[i]))
		pass := l.NewVerification()
		for n := 0; n < 10 && !pass.Done(); n++ {
			_ = pass.Step()
		}
		require.True(t, l.Err() != nil || len(l.CorruptRanges()) > 0, "segment %d", i)
	}
}

func TestALaterSegmentUnderTheNameOfAnEarlierOneIsNoGap(t *testing.T) {
	s := newSample(t)
	for _, disk := range []*vfs.Mem{s.clean, s.crashed} {
		logs := filesWith(t, disk, ".log")
		require.NoError(t, disk.Rename(logs[2], logs[1]))
		for _, suffix := range segment.Suffixes {
			_ = disk.Remove(strings.TrimSuffix(logs[2], ".log") + suffix)
		}
		_, l := s.open(t, disk)
		first, end := s.batches[4].BaseOffset(), s.batches[8].BaseOffset()
		require.NoError(t, l.Err())
		require.Equal(t, offsetsOf([]Range{{First: first, End: end}}), offsetsOf(l.CorruptRanges()))
		require.Equal(t, end, l.LogEndOffset())
		require.EqualValues(t, s.end, l.Loss())
	}
}
