package storage

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

const manifestPath = "/data/t-0/" + manifestName

func TestAValidButWrongSegmentIsACorruptRange(t *testing.T) {
	s := newSample(t)
	s.cfg.Compact = true
	foreign := record.Batch(batchOf(2, 1, 11))
	foreign.SetPartitionLeaderEpoch(0)
	for name, c := range map[string]struct {
		segment    int
		content    []byte // nil: all its files are missing
		first, end int64
	}{
		"of another log":          {0, slices.Concat(foreign, s.bytes(2, 8)), 0, 8},
		"without a batch":         {0, slices.Concat(s.bytes(0, 2), s.bytes(4, 8)), 0, 8},
		"cut between two batches": {0, s.bytes(0, 4), 4, 8},
		"a copy of a later one":   {0, s.bytes(8, 15), 0, 8},
		"empty":                   {1, []byte{}, 8, 15},
		"missing":                 {1, nil, 8, 15},
	} {
		for _, image := range []*vfs.Mem{s.clean, s.crashed} {
			disk := image.Clone()
			file := filesWith(t, disk, ".log")[c.segment]
			require.NoError(t, vfs.WriteFile(disk, file, c.content, true))
			for _, suffix := range segment.Suffixes {
				if c.content == nil {
					_ = disk.Remove(strings.TrimSuffix(file, ".log") + suffix)
				}
			}
			b, l := s.open(t, disk)
			for range 2 {
				failed, err := s.check(l, 0, 1000)
				require.NoError(t, err, name)
				require.Equal(t, offsetsOf([]Range{{First: c.first, End: c.end}}), failed, name)
				require.NoError(t, errors.Join(l.Roll(), b.store.Close()))
				b, l = s.open(t, disk)
			}
			require.NoError(t, errors.Join(s.repair(b, l), b.store.Close()), name)
			require.NoError(t, s.complete(s.open(t, disk)), name)
		}
	}
}

func TestOverlappingSegmentsLoseNoRecordsIfTheManifestShowsWhichIsWrong(t *testing.T) {
	s := newSample(t)
	for name, c := range map[string]struct {
		base    int64
		content []byte
	}{
		"the next segment is appended":        {0, s.bytes(0, 15)},
		"an extra file in a closed segment":   {2, s.bytes(2, 4)},
		"an extra file with other offsets":    {2, s.bytes(8, 15)},
		"an extra file in the active segment": {16, s.bytes(16, 18)},
	} {
		for _, image := range []*vfs.Mem{s.clean, s.crashed} {
			for _, s.cfg.Compact = range []bool{false, true} {
				disk := image.Clone()
				require.NoError(t, vfs.WriteFile(disk, "/data/t-0/"+segment.Name(c.base, segment.LogSuffix), c.content, true))
				b, l := s.open(t, disk)
				failed, err := s.check(l, 0, 1000)
				require.NoError(t, err, name)
				require.Empty(t, failed, name)
				require.NoError(t, errors.Join(s.repair(b, l), b.store.Close()), name)
				require.NoError(t, s.complete(s.open(t, disk)), name)
				require.Len(t, filesWith(t, disk, quarantineSuffix), 1, name)
			}
		}
	}
}

func TestALogWithoutItsFirstAndLastSegmentsKeepsTheRecordsBetweenThem(t *testing.T) {
	s := newSample(t)
	for _, disk := range []*vfs.Mem{s.clean, s.crashed} {
		for _, suffix := range segment.Suffixes {
			_, _ = disk.Remove("/data/t-0/"+segment.Name(0, suffix)), disk.Remove("/data/t-0/"+segment.Name(15, suffix))
		}
		b := newTestStore(t, disk)
		b.cfg = s.cfg
		require.NoError(t, b.open().store.Reload(b.store.LogsOf(tp0)[0]))
		l := b.log()
		got, err := l.ReadBytes(8, 1000, 15)
		require.NoError(t, err)
		require.Equal(t, s.bytes(8, 15), got)
		require.Equal(t, offsetsOf([]Range{{First: 0, End: 8}}), offsetsOf(l.CorruptRanges()))
		require.EqualValues(t, 15, l.LogEndOffset())
		require.EqualValues(t, s.end, l.Loss())
	}
}

func TestASegmentFromBeforeACompactionIsAcceptedWithoutTheManifest(t *testing.T) {
	s := newSample(t)
	s.cfg.Compact, s.cfg.RetentionMs = true, -1
	b, _ := s.open(t, s.clean)
	require.True(t, b.store.CleanOne(t.Context(), DefaultCleanerConfig()))
	require.NoError(t, errors.Join(b.store.Close(), vfs.WriteFile(s.clean, filesWith(t, s.clean, ".log")[0], s.bytes(0, 8), true)))
	b, l := s.open(t, s.clean)
	require.True(t, l.CorruptRanges()[0].Exchanged())
	require.NoError(t, errors.Join(b.store.Close(), s.clean.Remove(l.ManifestPath())))
	b, l = s.open(t, s.clean)
	require.NoError(t, b.store.Settle(l))
	got, err := l.ReadBytes(0, 1000, 8)
	require.NoError(t, err)
	require.Equal(t, s.bytes(0, 8), got)
	require.Empty(t, b.store.Unsettled())
}

func TestAMissingCompactedSegmentIsNoticedWithoutRecoveryPoints(t *testing.T) {
	s := newSample(t)
	s.cfg.Compact, s.cfg.RetentionMs = true, -1
	b, l := s.open(t, s.clean)
	require.True(t, b.store.CleanOne(t.Context(), DefaultCleanerConfig()))
	require.NoError(t, b.store.FlushDirty())
	disk := s.clean.Clone()
	require.NoError(t, disk.Remove("/data/"+logdir.RecoveryPoints.Name()))
	second := l.view.Load().part(1)
	for _, suffix := range segment.Suffixes {
		_ = disk.Remove(l.file(segment.Name(second.Base(), suffix)))
	}
	_, l = s.open(t, disk)
	require.Equal(t, offsetsOf([]Range{{First: 8, End: 15}}), offsetsOf(l.CorruptRanges()))
	require.Equal(t, s.end, l.LogEndOffset())
}

func TestAMissingOrOlderManifestIsRebuilt(t *testing.T) {
	s := newSample(t)
	old, err := vfs.ReadFile(s.clean, manifestPath, maxManifest)
	require.NoError(t, err)
	s.cfg.Compact, s.cfg.RetentionMs = true, -1
	b, _ := s.open(t, s.clean)
	require.True(t, b.store.CleanOne(t.Context(), DefaultCleanerConfig()))
	require.NoError(t, b.store.Close())
	for _, content := range [][]byte{old, old[:60], nil} {
		disk := s.clean.Clone()
		require.NoError(t, vfs.WriteFile(disk, manifestPath, content, true))
		b, _ := s.open(t, disk)
		scrub(b.store)
		require.Empty(t, b.store.Unsettled())
		require.NoError(t, b.store.FlushDirty())
		rebuilt, err := vfs.ReadFile(disk, manifestPath, maxManifest)
		require.NoError(t, err)
		require.NotEqual(t, content, rebuilt)
	}
}

func TestAnOlderSnapshotUnderTheNewestNameIsNotBelieved(t *testing.T) {
	s := newSample(t)
	snapshots := filesWith(t, s.clean, snapshotSuffix)
	older, err := vfs.ReadFile(s.clean, snapshots[0], 1000)
	require.NoError(t, errors.Join(err, vfs.WriteFile(s.clean, snapshots[len(snapshots)-1], older, true)))
	_, l := s.open(t, s.clean)
	require.Len(t, l.ActiveProducers(), 1)
	require.EqualValues(t, 7, l.ActiveProducers()[0].LastSequence)
}

func FuzzManifest(f *testing.F) {
	f.Add((&manifest{segments: []segment.Summary{{Base: 0}, {Base: 7}}}).encode(testTopicID, 0))
	f.Fuzz(func(_ *testing.T, b []byte) {
		if m, ok := parseManifest(b, testTopicID, 0); ok {
			m.below(5, 0, nil)
		}
	})
}

func TestASegmentThatIsRolledDuringItsInspectionIsNotCorrupt(t *testing.T) {
	s := newSample(t)
	b, l := s.open(t, s.clean.Clone())
	require.NoError(t, l.Roll())
	write := func() {
		_, err := l.AppendAsLeader(batchOf(1, 1, 11), 100, AppendOptions{})
		require.NoError(t, err)
	}
	write()
	v := l.view.Load()
	earlier := v.part(len(v.segments) - 1)
	write()
	require.NoError(t, errors.Join(l.Roll(), b.store.FlushDirty()))
	require.NoError(t, earlier.Inspect(nil))
	require.Empty(t, earlier.Ranges())
}
