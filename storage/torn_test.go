package storage

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
)

const firstLog = "/data/t-0/00000000000000000000.log"

// unflushedLog returns the disk of a killed broker, and the batches of its log. Only the first one is flushed, and the third begins
// a leader epoch.
func unflushedLog(t *testing.T, valueBytes int) (*vfs.Mem, [][]byte) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	b.cfg.SegmentBytes = 1 << 20
	l := b.open().log()
	batches := [][]byte{batchOf(2, valueBytes, 1), batchOf(2, valueBytes, 2, codec(compress.LZ4)), batchOf(2, valueBytes, 3),
		batchOf(2, valueBytes, 4), batchOf(2, valueBytes, 5), batchOf(2, valueBytes, 6)}
	for i, batch := range batches {
		_, err := l.AppendAsLeader(batch, int32(min(i/2, 1)*3), AppendOptions{})
		require.NoError(t, err)
		if i == 0 {
			require.NoError(t, b.store.FlushDirty())
		}
	}
	return disk.Clone(), batches
}

func TestAFlippedBitInAnUnflushedBatchIsACorruptRange(t *testing.T) {
	image, batches := unflushedLog(t, 3)
	all := slices.Concat(batches...)
	for _, i := range []int{1, 2, 4, 5} {
		start, batch := len(slices.Concat(batches[:i]...)), record.Batch(batches[i])
		for pos := range len(batch) {
			epoch, magic, count := pos >= 12 && pos < 16, pos == 16, pos >= 23 && pos < 27 || pos >= 57 && pos < 61
			if magic || epoch && i < 3 || i == 5 && (pos < 8 || epoch || count) {
				continue // a newer format; nothing confirms the epoch or the end of the range
			}
			disk := image.Clone()
			flipBit(t, disk, firstLog, int64(start+pos), pos%7)
			if content, _ := vfs.ReadFile(disk, firstLog, 1<<20); pos >= len(bytes.TrimRight(batch, "\x00"))-1 && content[start+pos] == 0 {
				continue // as if the write had ended before it
			}
			b := newTestStore(t, disk).open()
			l := b.log()
			require.EqualValues(t, 12, l.LogEndOffset(), "batch %d, byte %d", i, pos)
			require.Equal(t, []int64{batch.BaseOffset(), batch.LastOffset()}, offsetsOf(l.CorruptRanges()), "batch %d, byte %d", i, pos)
			cached, _ := l.EpochForOffset(batch.BaseOffset())
			require.Equal(t, batch.PartitionLeaderEpoch(), cached)
			require.NoError(t, b.store.Repair(l, []Patch{{First: batch.BaseOffset(), End: batch.NextOffset(), Batches: batch}}))
			require.NoError(t, b.store.Settle(l))
			got, err := l.ReadBytes(0, 1<<20, 12)
			require.NoError(t, err)
			require.Equal(t, all, got)
		}
	}
}

func TestAWrongLengthOrEpochOfTheLastFlushedBatchDoesNotTruncateTheLog(t *testing.T) {
	image, _ := unflushedLog(t, 3)
	for bit := range 64 {
		disk := image.Clone()
		flipBit(t, disk, firstLog, int64(8+bit/8), bit%8)
		l := newTestStore(t, disk).open().log()
		require.EqualValues(t, 12, l.LogEndOffset(), "bit %d", bit)
		require.Equal(t, []int64{0, 1}, offsetsOf(l.CorruptRanges()), "bit %d", bit)
	}
}

func TestACorruptRangeEndsAtAnUnflushedBatchOfANewLeaderEpoch(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	l := b.open().log()
	_, err := l.AppendAsLeader(batchOf(2, 3, 1), 0, AppendOptions{})
	require.NoError(t, err)
	require.NoError(t, b.store.FlushDirty())
	_, err = l.AppendAsLeader(batchOf(2, 3, 2), 1, AppendOptions{})
	require.NoError(t, err)
	killed := disk.Clone()
	flipBit(t, killed, firstLog, 8, 0)
	l = newTestStore(t, killed).open().log()
	require.EqualValues(t, 4, l.LogEndOffset())
	require.Equal(t, []int64{0, 1}, offsetsOf(l.CorruptRanges()))
}

func TestCorruptBatchesOnBothSidesOfTheRecoveryPointDoNotTruncateTheLog(t *testing.T) {
	disk, batches := unflushedLog(t, 3)
	flipBit(t, disk, firstLog, 23, 7)
	flipBit(t, disk, firstLog, int64(len(batches[0])+record.HeaderSize+2), 1)
	l := newTestStore(t, disk).open().log()
	require.EqualValues(t, 12, l.LogEndOffset())
	require.Equal(t, []int64{0, 1, 2, 3}, offsetsOf(l.CorruptRanges()))
}

func TestACorruptBaseOffsetAfterACorruptBatchDoesNotLengthenTheLog(t *testing.T) {
	for _, i := range []int{3, 4} {
		disk, batches := unflushedLog(t, 3)
		next := int64(len(slices.Concat(batches[:i+1]...)))
		flipBit(t, disk, firstLog, next-5, 1)
		flipBit(t, disk, firstLog, next+6, 6)
		require.LessOrEqual(t, newTestStore(t, disk).open().log().LogEndOffset(), int64(12), "batch %d", i)
	}
}

func TestGarbageOverSeveralUnflushedBatchesIsACorruptRange(t *testing.T) {
	disk, batches := unflushedLog(t, 3)
	all := slices.Concat(batches...)
	copy(all[len(slices.Concat(batches[:3]...))+70:], bytes.Repeat([]byte("x"), 50))
	require.NoError(t, vfs.WriteFile(disk, firstLog, all[:len(all):len(all)], false))
	l := newTestStore(t, disk).open().log()
	require.Equal(t, []int64{6, 7, 8, 9}, offsetsOf(l.CorruptRanges()))
	require.EqualValues(t, 12, l.LogEndOffset())
}

func TestATornWriteIsNeverACorruptRange(t *testing.T) {
	check := func(disk *vfs.Mem, what any) (quarantined []string) {
		b := newTestStore(t, disk).open()
		_, err := readAll(b.log())
		require.NoError(t, err, what)
		require.Empty(t, b.store.Unsettled(), what)
		require.Empty(t, b.store.alerts.Active(), what)
		return filesWith(t, disk, quarantineSuffix)
	}
	zeroed := func(image *vfs.Mem, batches [][]byte, from, to int) *vfs.Mem {
		disk, all := image.Clone(), slices.Concat(batches...)
		clear(all[from:min(to, len(all))])
		require.NoError(t, vfs.WriteFile(disk, firstLog, all, false))
		return disk
	}
	image, batches := unflushedLog(t, 3)
	start, end := len(batches[0]), len(batches[0])+len(batches[1])
	for pos := start; pos < start+len(bytes.TrimRight(batches[1], "\x00")); pos++ {
		require.Len(t, check(zeroed(image, batches, pos, end), pos), 1, "the intact batches behind it are kept")
		disk := image.Clone()
		require.NoError(t, cutFile(disk, firstLog, int64(pos)))
		require.Empty(t, check(disk, pos))
	}
	for size := 300; size < 330; size++ {
		image, batches = unflushedLog(t, size)
		for pos := 512; pos < len(slices.Concat(batches...)); pos += 512 {
			check(zeroed(image, batches, max(pos, len(batches[0])), pos+512), pos)
		}
		check(image.CrashClone(newRand(uint64(size))), size)
	}
}
