package storage

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// These tests corrupt what the CRC of a batch does not cover: base offsets, leader epochs and their checkpoint.

// flipInBatch inverts one bit of batch i of the sample.
func (s *sample) flipInBatch(t *testing.T, disk vfs.FS, i int, pos int64, bit int) {
	before := s.bytes(s.batches[i/4*4].BaseOffset(), s.batches[i].BaseOffset())
	flipBit(t, disk, filesWith(t, disk, ".log")[i/4], int64(len(before))+pos, bit)
}

func TestEveryFlippedBitOfTheEpochCheckpointIsNoticed(t *testing.T) {
	b := encodeEpochs(epochs{{0, 0}, {3, 10}})
	for bit := range 8 * len(b) {
		flipped := bytes.Clone(b)
		flipped[bit/8] ^= 1 << (bit % 8)
		_, err := parseEpochs("", flipped)
		require.Error(t, err, "%q", flipped)
		require.False(t, segment.IsNewer(err), "%q", flipped)
	}
	_, err := parseEpochs("", withEpochChecksum([]byte("1\n1\n0 0")))
	require.True(t, segment.IsNewer(err))
}

func TestAnOlderEpochCheckpointDoesNotChangeTheEpochOfABatch(t *testing.T) {
	s := newSample(t)
	require.NoError(t, vfs.WriteFile(s.clean, "/data/t-0/"+epochCheckpointName, encodeEpochs(epochs{{0, 0}}), true))
	b, l := s.open(t, s.clean)
	scrub(b.store)
	ranges := l.CorruptRanges()
	require.Len(t, ranges, 1, "the only batch of its segment with a later epoch")
	_, ok := l.Salvage(ranges[0])
	require.False(t, ok)
	require.NoError(t, errors.Join(b.store.Settle(l), s.complete(b, l)))
}

func TestACopyOfARunningLogKeepsTheEpochOfItsUnflushedBatch(t *testing.T) {
	disk := vfs.NewMem()
	b := newTestStore(t, disk).open()
	l := b.log()
	mustAppend(t, l, batchOf(2, 1, 10))
	require.NoError(t, errors.Join(l.Roll(), b.store.FlushDirty()))
	mustAppend(t, l, batchOf(2, 1, 20))
	require.NoError(t, l.Roll())
	_, err := l.AppendAsLeader(batchOf(1, 1, 30), 1, AppendOptions{})
	require.NoError(t, err)
	backup := disk.Clone()
	require.NoError(t, b.store.Close())

	require.NoError(t, errors.Join(disk.RemoveAll(l.Path()), disk.MkdirAll(l.Path())))
	for _, name := range filesWith(t, backup, "") {
		content, err := vfs.ReadFile(backup, name, 1<<20)
		require.NoError(t, errors.Join(err, vfs.WriteFile(disk, name, content, true)))
	}
	b = newTestStore(t, disk).open()
	l = b.log()
	require.Equal(t, epochs{{0, 0}, {1, 4}}, l.view.Load().epochs)
	offsets, err := readAll(l)
	require.NoError(t, errors.Join(err, b.store.Settle(l)))
	require.Equal(t, []int64{0, 2, 4}, offsets)
	require.Empty(t, b.store.Unsettled())
}

func TestABatchDoesNotMoveIntoACorruptRangeBeforeIt(t *testing.T) {
	s := newSample(t)
	s.flipInBatch(t, s.clean, 0, 70, 0)
	s.flipInBatch(t, s.clean, 2, 7, 2) // from 4 to 0
	s.flipInBatch(t, s.clean, 2, 7, 1) // to 2, where it would be if the first batch had never existed
	b, l := s.open(t, s.clean)
	scrub(b.store)
	_, err := s.check(l, 0, 1000)
	require.NoError(t, errors.Join(err, s.repair(b, l)))
}

func TestAFlippedBaseOffsetIsSalvagedWithoutAnotherReplica(t *testing.T) {
	s := newSample(t)
	for i := range s.batches {
		for _, bit := range []int{0, 2, 49} {
			disk := s.clean.Clone()
			s.flipInBatch(t, disk, i, int64(7-bit/8), bit%8)
			b, l := s.open(t, disk)
			scrub(b.store)
			p, ok := l.Salvage(l.CorruptRanges()[0])
			require.True(t, ok, "batch %d, bit %d", i, bit)
			require.NoError(t, errors.Join(b.store.Repair(l, []Patch{p}), b.store.Settle(l), s.complete(b, l)))
		}
	}
}

func TestABaseOffsetInAGapIsRestoredOnlyIfThatIsUnambiguous(t *testing.T) {
	for _, c := range []struct {
		stored, want int64 // -1: none
		gaps         bool
	}{{1<<49 + 7, 7, true}, {1<<49 + 7, -1, false}, {1, -1, true}, {64 + 32 + 7, -1, true}} {
		b := record.Batch(batchOf(1, 1, 10))
		b.SetBaseOffset(c.stored)
		require.Equal(t, c.want >= 0, restoreOffsets([]record.Batch{b}, Range{First: 2, End: 8}, c.gaps), c)
		require.True(t, slices.Contains([]int64{c.want, c.stored}, b.BaseOffset()), c)
	}
}

func TestTwoNeighborsWithDifferentFlippedEpochsDoNotOverruleTheCheckpoint(t *testing.T) {
	s := newSample(t)
	s.flipInBatch(t, s.clean, 0, 12, 0)
	s.flipInBatch(t, s.clean, 1, 13, 4)
	b, l := s.open(t, s.clean)
	scrub(b.store)
	require.Equal(t, []int64{0, 1, 2, 3}, offsetsOf(l.CorruptRanges()))
	require.NoError(t, s.repair(b, l))
}

func TestEpochsThatAKilledLeaderSavedAreDurableAfterTheNextFlush(t *testing.T) {
	disk := vfs.NewMem()
	l := newTestStore(t, disk).open().log()
	mustAppend(t, l, batchOf(2, 1, 10))
	require.NoError(t, errors.Join(l.AssignEpochStart(3, 2), l.SaveEpochs()))
	disk = disk.Clone()
	b := newTestStore(t, disk).open()
	require.NoError(t, b.store.FlushDirty())
	for seed := range uint64(20) {
		epoch, _ := newTestStore(t, disk.CrashClone(rand.New(rand.NewPCG(seed, 0)))).open().log().LatestEpoch()
		require.EqualValues(t, 3, epoch, seed)
	}
}

func TestACorruptTopicIDStillShowsThatTheLogIsNotOfAnotherTopic(t *testing.T) {
	s := newSample(t)
	for _, pos := range []int64{3, 25, 30} {
		flipBit(t, s.clean, "/data/t-0/"+partitionMetaName, pos, 2)
	}
	l, _ := newTestStore(t, s.clean).open().store.Log(tp0)
	require.Zero(t, l.TopicID())
	require.False(t, l.BelongsToOtherTopic(testTopicID))
	require.True(t, l.BelongsToOtherTopic(protocol.RandomUUID(rand.New(rand.NewPCG(1, 2)))))
}

func TestLeaderEpochsAreDerivedFromTheBatchesAfterACorruptOneToo(t *testing.T) {
	s := newSample(t)
	flipBit(t, s.clean, "/data/t-0/"+epochCheckpointName, 5, 1)
	s.flipInBatch(t, s.clean, 1, 11, 2)
	_, l := s.open(t, s.clean)
	epoch, _ := l.EpochForOffset(s.batches[3].BaseOffset())
	require.EqualValues(t, 2, epoch)
}

func TestTheLeftoversOfATruncationDoNotExplainAMissingFirstSegment(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, newTestStore(t, disk).open().store.Close())
	l := newTestStore(t, disk).open().log()
	mustAppend(t, l, batchOf(2, 1, 10))
	mustAppend(t, l, batchOf(2, 1, 10))
	require.NoError(t, l.Roll())
	mustAppend(t, l, batchOf(2, 1, 10))
	require.NoError(t, l.TruncateTo(2))
	mustAppend(t, l, batchOf(3, 1, 10))
	require.NoError(t, l.Roll())
	mustAppend(t, l, batchOf(2, 1, 10))
	disk = disk.Clone()
	for _, suffix := range segment.Suffixes {
		_ = disk.Remove("/data/t-0/" + segment.Name(0, suffix))
	}
	l = newTestStore(t, disk).open().log()
	require.Equal(t, []int64{0, 1, 2, 3, 4}, offsetsOf(l.CorruptRanges()))
	require.EqualValues(t, 7, l.LogEndOffset(), "the unflushed records after it stay")
}

func TestTheListOfCorruptSegmentsIsWrittenWhenThereIsSpaceAgain(t *testing.T) {
	s := newSample(t)
	s.flipInBatch(t, s.clean, 1, 70, 0)
	disk := vfs.NewFault(s.clean)
	b, l := s.open(t, disk)
	fillUp(disk, 1, -1)
	scrub(b.store)
	disk.Heal()
	_, err := l.AppendAsLeader(batchOf(1, 1, 200), 4, AppendOptions{})
	require.NoError(t, errors.Join(err, b.store.Close()))
	_, l = s.open(t, s.clean)
	require.NotEmpty(t, l.CorruptRanges())
}

func TestAFlippedEpochIsNoticedAfterAnOlderCheckpointWasRebuilt(t *testing.T) {
	s := newSample(t)
	require.NoError(t, vfs.WriteFile(s.clean, "/data/t-0/"+epochCheckpointName, encodeEpochs(epochs{{0, 0}}), true))
	s.flipInBatch(t, s.clean, 5, 15, 4)
	b, l := s.open(t, s.clean)
	scrub(b.store)
	require.NoError(t, b.store.Settle(l))
	require.Equal(t, []int64{s.batches[5].BaseOffset()}, offsetsOf(l.CorruptRanges()))
	require.NoError(t, s.repair(b, l))
}

func TestRecoveryEndsIfABatchOfANewerFormatFollowsACorruptOne(t *testing.T) {
	disk := vfs.NewMem()
	l := newTestStore(t, disk).open().log()
	size := int64(len(batchOf(2, 1, 10)))
	for range 4 {
		mustAppend(t, l, batchOf(2, 1, 10))
	}
	disk = disk.Clone()
	flipBit(t, disk, filesWith(t, disk, ".log")[0], 30, 0)
	flipBit(t, disk, filesWith(t, disk, ".log")[0], 3*size+16, 2)
	l, _ = newTestStore(t, disk).open().store.Log(tp0)
	require.True(t, segment.IsNewer(l.Err()), l.Err())
}

func TestMarkersThatARepairBringsBackCountEvenIfTheRestIsGivenUp(t *testing.T) {
	s := newSample(t)
	name := strings.TrimSuffix(filesWith(t, s.clean, ".log")[1], ".log")
	for _, suffix := range segment.Suffixes {
		_ = s.clean.Remove(name + suffix)
	}
	b, l := s.open(t, s.clean)
	first, marker, end := s.batches[4].BaseOffset(), s.batches[5].BaseOffset(), s.batches[8].BaseOffset()
	require.NoError(t, b.store.Repair(l, []Patch{{First: marker, End: end, Batches: s.bytes(marker, end)}}))
	require.NoError(t, b.store.Repair(l, []Patch{{First: first, End: marker}}))
	require.NoError(t, b.store.Settle(l))
	aborted, err := l.AbortedTransactions(0, s.end)
	require.NoError(t, err)
	require.Equal(t, s.aborted, aborted)
}

func TestAnEmptyLogThatHasLostItsTopicIDDoesNotPassOnItsStartOffset(t *testing.T) {
	disk := vfs.NewMem()
	l := newTestStore(t, disk).open().log()
	mustAppend(t, l, batchOf(2, 1, 10))
	l.UpdateHighWatermark(2)
	require.NoError(t, l.IncrementLogStartOffset(2))
	disk = disk.Clone()
	require.NoError(t, errors.Join(disk.Remove(l.file(partitionMetaName)), disk.Remove(filesWith(t, disk, ".log")[0])))
	require.Zero(t, newTestStore(t, disk).open().log().LogStartOffset())
}

func TestAFlushSyncsTheDirectoryThatAKilledProcessLeftWithoutSegments(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, newTestStore(t, disk).open().log().createDir())
	disk = disk.Clone()
	l := newTestStore(t, disk).open().log()
	mustAppend(t, l, batchOf(2, 1, 10))
	require.NoError(t, l.Flush(2))
	for seed := range uint64(20) {
		require.EqualValues(t, 2, newTestStore(t, disk.CrashClone(rand.New(rand.NewPCG(seed, 0)))).open().log().LogEndOffset(), seed)
	}
}

func TestTheMarkerThatAKilledStartHasRemovedDoesNotComeBack(t *testing.T) {
	s := newSample(t)
	require.NoError(t, s.clean.Remove("/data/"+logdir.CleanShutdownName))
	s.open(t, s.clean)
	for seed := range uint64(20) {
		require.NotContains(t, list(t, s.clean.CrashClone(rand.New(rand.NewPCG(seed, 0))), "/data"), logdir.CleanShutdownName)
	}
}

func TestACorruptRecoveryPointCheckpointDoesNotExplainATornSegmentByCompaction(t *testing.T) {
	s := newSample(t)
	require.NoError(t, vfs.WriteFile(s.crashed, "/data/"+logdir.CleanerOffsets.Name(), []byte("0\n1\nt 0 0\n"), true))
	require.NoError(t, vfs.WriteFile(s.crashed, filesWith(t, s.crashed, ".log")[1], s.batches[4], true))
	require.NoError(t, s.crashed.Remove("/data/t-0/"+manifestName))
	flipBit(t, s.crashed, "/data/"+logdir.RecoveryPoints.Name(), 4, 3)
	s.cfg.Compact = true
	_, l := s.open(t, s.crashed)
	require.Equal(t, s.batches[4].NextOffset(), l.LogEndOffset())
}

func TestTwoFlippedBaseOffsetsAreNotTakenForOverlappingSegments(t *testing.T) {
	s := newSample(t)
	s.flipInBatch(t, s.clean, 0, 6, 0)
	s.flipInBatch(t, s.clean, 1, 5, 0)
	b, l := s.open(t, s.clean)
	scrub(b.store)
	require.NoError(t, l.Err())
	require.NoError(t, s.repair(b, l))
}

func TestAMissingFirstSegmentIsNoticedIfNoCheckpointHasReachedTheDisk(t *testing.T) {
	s := newSample(t)
	first := strings.TrimSuffix(filesWith(t, s.crashed, ".log")[0], ".log")
	for _, suffix := range segment.Suffixes {
		_ = s.crashed.Remove(first + suffix)
	}
	for _, name := range append(filesWith(t, s.crashed, manifestName), "/data/"+logdir.RecoveryPoints.Name(), "/data/"+logdir.LogStarts.Name()) {
		require.NoError(t, s.crashed.Remove(name))
	}
	require.NoError(t, vfs.WriteFile(s.crashed, "/data/t-0/"+epochCheckpointName, nil, true))
	_, l := s.open(t, s.crashed)
	require.Equal(t, offsetsOf([]Range{{End: s.batches[4].BaseOffset()}}), offsetsOf(l.CorruptRanges()))
}
