package storage

import (
	"errors"
	"math"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
)

func TestOnlyAnErrorOfTheDiskInAReadTakesItsDirectoryOffline(t *testing.T) {
	for _, cause := range []error{syscall.EIO, syscall.EMFILE} {
		for _, last := range []bool{false, true} { // the search for the batch, or its bytes
			disk := vfs.NewFault(vfs.NewMem())
			l := newTestStore(t, disk).open().log()
			for range 100 {
				mustAppend(t, l, batchOf(1, 9, 1))
			}
			s, err := l.Read(0, 1000, 3, true)
			require.NoError(t, err)
			disk.Fail(vfs.Rule{Kinds: vfs.KindRead, Nth: 1, Last: -1, Err: cause})
			if last {
				_, err = s.ReadAt(make([]byte, 10), 0)
			} else {
				_, err = l.Read(10, 1, 100, true)
			}
			s.Release()
			require.ErrorIs(t, err, cause)
			require.Equal(t, !errors.Is(cause, syscall.EIO), l.Dir().Online())
		}
	}
}

func TestOffsetsBeyond32Bits(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	l := b.log()
	start := int64(1) << 40
	require.NoError(t, l.TruncateFullyAndStartAt(start))
	for i, offset := range []int64{start, start + math.MaxInt32, start + math.MaxInt32 + 1, start + 3<<32} {
		batch := record.Batch(batchOf(1, 9, 1000))
		batch.SetBaseOffset(offset)
		batch.SetPartitionLeaderEpoch(int32(i))
		_, err := l.AppendAsFollower(batch)
		require.NoError(t, err)
	}
	check := func(l *Log) {
		offsets, err := readAll(l)
		require.NoError(t, err)
		require.Equal(t, []int64{start, start + math.MaxInt32, start + math.MaxInt32 + 1, start + 3<<32}, offsets)
		s, err := l.Read(start+5, 100, math.MaxInt64, true) // a gap leads to the next record
		require.NoError(t, err)
		require.Equal(t, start+math.MaxInt32, s.BaseOffset())
		s.Release()
		epoch, end := l.EndOffsetForEpoch(2)
		require.Equal(t, int32(2), epoch)
		require.Equal(t, start+3<<32, end)
	}
	check(l)
	require.NoError(t, b.store.FlushDirty())
	check(newTestStore(t, disk.Clone()).open().log())
	require.NoError(t, b.store.Close())
	check(newTestStore(t, disk).open().log())
}

func TestFetchInsideABatchReturnsIt(t *testing.T) {
	l := newTestStore(t, vfs.NewMem()).open().log()
	for i := range 50 {
		mustAppend(t, l, batchOf(10, 20, int64(i)))
	}
	size := len(batchOf(10, 20, 0))
	s, err := l.Read(237, 10*size, 500, true)
	require.NoError(t, err)
	require.Equal(t, int64(230), s.BaseOffset())
	require.Zero(t, s.Len()%size)
	s.Release()
	s, err = l.Read(237, size-1, 500, false)
	require.NoError(t, err)
	require.Zero(t, s.Len())
	s, err = l.Read(237, 1, 500, true)
	require.NoError(t, err)
	require.Equal(t, size, s.Len())
	s.Release()
	for _, end := range []int64{231, 239} { // end lies inside the batch
		s, err = l.Read(230, 10*size, end, true)
		require.NoError(t, err)
		require.Zero(t, s.Len())
	}
	s, err = l.Read(230, 10*size, 240, true)
	require.NoError(t, err)
	require.Equal(t, size, s.Len())
	s.Release()
	for _, offset := range []int64{-1, 501} {
		_, err = l.Read(offset, 100, 500, true)
		require.ErrorIs(t, err, kerr.OffsetOutOfRange)
	}
	s, err = l.Read(500, 100, 500, true)
	require.NoError(t, err)
	require.Zero(t, s.Len())
}

func TestTimestampsAreExactInEveryCodec(t *testing.T) {
	for _, c := range []compress.Codec{compress.None, compress.Gzip, compress.Snappy, compress.LZ4, compress.Zstd} {
		t.Run(c.String(), func(t *testing.T) {
			disk := vfs.NewMem()
			b := newTestStore(t, disk).open()
			l := b.log()
			for i := range 60 { // batch i: i*100 to i*100+9, but every seventh is 250 ms early
				ts := int64(1000 + i*100)
				if i%7 == 3 {
					ts -= 250
				}
				mustAppend(t, l, batchOf(10, 20, ts, codec(c)))
			}
			require.NoError(t, b.store.FlushDirty())
			type response struct{ offset, ts int64 }
			var times []int64 // by offset
			for i := range 60 {
				for j := range 10 {
					ts := int64(1000 + i*100 + j)
					if i%7 == 3 {
						ts -= 250
					}
					times = append(times, ts)
				}
			}
			check := func(l *Log) {
				t.Helper()
				for ts := int64(900); ts < 7000; ts += 37 {
					want := response{-1, -1}
					for offset, at := range times {
						if at >= ts {
							want = response{int64(offset), at}
							break
						}
					}
					offset, at, _, found, err := l.OffsetForTimestamp(ts)
					require.NoError(t, err)
					require.Equal(t, want, response{offset, at}, "timestamp %d", ts)
					require.Equal(t, want.offset >= 0, found)
				}
				offset, at, _, found, err := l.OffsetOfMaxTimestamp()
				require.NoError(t, err)
				require.True(t, found)
				want := response{-1, -1}
				for offset, at := range times {
					if at > want.ts {
						want = response{int64(offset), at}
					}
				}
				require.Equal(t, want, response{offset, at})
			}
			check(l)
			require.NoError(t, b.store.Close())
			check(newTestStore(t, disk).open().log())
		})
	}
}

func TestMaxTimestampWithLogAppendTimeIsTheBatchsFirstRecord(t *testing.T) {
	b := newTestStore(t, vfs.NewMem())
	b.cfg.TimestampType = record.LogAppendTime
	l := b.open().log()
	info := mustAppend(t, l, batchOf(3, 9, 5))
	require.Equal(t, testStart.UnixMilli(), info.LogAppendTime)
	b.clock.now = testStart.Add(time.Second)
	mustAppend(t, l, batchOf(3, 9, 5))
	mustAppend(t, l, batchOf(3, 9, 5))
	offset, at, _, _, err := l.OffsetOfMaxTimestamp()
	require.NoError(t, err)
	require.Equal(t, int64(3), offset)
	require.Equal(t, b.clock.now.UnixMilli(), at)
}

func TestASliceWithGapsCanBeReadAfterItsSegmentIsDeleted(t *testing.T) {
	l := newTestStore(t, vfs.NewMem()).open().log()
	for _, base := range []int64{0, 5, 10} {
		b := record.Batch(batchOf(1, 1, 10))
		b.SetBaseOffset(base)
		b.SetPartitionLeaderEpoch(0)
		_, err := l.AppendAsFollower(b)
		require.NoError(t, err)
	}
	require.NoError(t, errors.Join(l.Roll(), l.Flush(11)))
	l.UpdateHighWatermark(11)
	s, err := l.Read(5, 1000, 11, true)
	require.NoError(t, err)
	n, err := l.DeleteSegmentsBefore(11)
	require.Equal(t, 1, n, err)
	got, err := copyOf(s)
	require.NoError(t, err)
	require.Equal(t, int64(5), record.Batch(got).BaseOffset())
}

// Loading the index of the active segment is a read, which does not wait for a file descriptor.
func TestAnAppendThatCannotOpenItsSegmentIsRejected(t *testing.T) {
	disk := vfs.NewFault(vfs.NewMem())
	b := newTestStore(t, disk).open()
	mustAppend(t, b.log(), batchOf(1, 9, 1))
	require.NoError(t, b.store.Close())
	l := newTestStore(t, disk).open().log()
	l.Files.EvictHalf()
	heal := disk.Fail(vfs.Rule{Kinds: vfs.KindOpen, Nth: 1, Last: -1, Err: syscall.EMFILE})
	_, err := l.AppendAsLeader(batchOf(1, 9, 1), 0, AppendOptions{})
	require.ErrorIs(t, err, syscall.EMFILE)
	heal()
	mustAppend(t, l, batchOf(1, 9, 1))
}
