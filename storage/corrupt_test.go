package storage

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

var allBits = flag.Bool("all-bits", false, "flip every bit of the sample log, not one of each byte")

// sample is a small log with three segments, three leader epochs and transactions, and what it must return.
type sample struct {
	cfg            LogConfig
	clean, crashed *vfs.Mem // after a clean shutdown; flushed and then killed
	batches        []record.Batch
	aborted        []AbortedTxn
	end            int64
}

func newSample(t testing.TB) *sample {
	disk := vfs.NewMem()
	b := newTestStore(t, disk)
	b.cfg.SegmentBytes, b.cfg.IndexIntervalBytes = 330, 100
	l, s := b.open().log(), &sample{cfg: b.cfg}
	txn := func(seq int32, ts int64) []byte { return batchOf(2, 1, ts, byProducer(7, 0, seq), transactional) }
	for i, batch := range [][]byte{
		batchOf(2, 1, 10), txn(0, 20), batchOf(2, 1, 30), batchOf(2, 1, 40),
		txn(2, 50), markerBatch(7, 0, false, 0, 60), txn(4, 70), batchOf(2, 1, 80),
		markerBatch(7, 0, true, 0, 90), txn(6, 100), markerBatch(7, 0, false, 0, 110), batchOf(2, 1, 120),
	} {
		o := AppendOptions{}
		if record.Batch(batch).IsControl() {
			o.Origin = record.Coordinator
		}
		_, err := l.AppendAsLeader(batch, int32(i+2)/5*2, o)
		require.NoError(t, err)
		s.batches = append(s.batches, batch)
	}
	require.Len(t, l.view.Load().segments, 3)
	s.end = l.LogEndOffset()
	l.UpdateHighWatermark(s.end)
	var err error
	s.aborted, err = l.AbortedTransactions(0, s.end)
	require.NoError(t, err)
	require.NoError(t, errors.Join(b.store.FlushDirty(), b.store.WriteCheckpoints()))
	s.crashed = disk.Clone()
	require.NoError(t, b.store.Close())
	s.clean = disk
	return s
}

func (s *sample) open(t testing.TB, disk vfs.FS) (*testStore, *Log) {
	b := newTestStore(t, disk)
	b.cfg = s.cfg
	return b, b.open().log()
}

func (s *sample) batchAt(offset int64) record.Batch {
	return s.batches[slices.IndexFunc(s.batches, func(b record.Batch) bool { return b.LastOffset() >= offset })]
}

func (s *sample) bytes(first, end int64) (b []byte) {
	for _, batch := range s.batches {
		if batch.BaseOffset() >= first && batch.BaseOffset() < end {
			b = append(b, batch...)
		}
	}
	return b
}

// isAborted reports whether a consumer that has this list drops the batch.
func isAborted(list []AbortedTxn, b record.Batch) bool {
	return b.IsTransactional() && slices.ContainsFunc(list, func(a AbortedTxn) bool {
		return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset() && b.BaseOffset() <= a.LastOffset
	})
}

// check reads from every offset, beginning with first, and by every time. It returns the offsets that gave an error; all others must
// give the right data.
func (s *sample) check(l *Log, first int64, maxBytes int) (failed []int64, _ error) {
	if at := l.Offsets(); at.Start != 0 || at.End != s.end {
		return nil, fmt.Errorf("the log has offsets %+v", at)
	}
	for i := range s.end {
		offset := (first + i) % s.end
		want := s.batchAt(offset)
		got, err := l.ReadBytes(offset, maxBytes, s.end)
		if errors.Is(err, kerr.KafkaStorageError) {
			failed = append(failed, offset)
			continue
		}
		if err != nil || len(got) == 0 || !bytes.HasPrefix(s.bytes(want.BaseOffset(), s.end), got) {
			return nil, fmt.Errorf("offset %d gives %x, %v", offset, got, err)
		}
		list, err := l.AbortedTransactions(offset, s.end)
		if err == nil && !want.IsControl() && isAborted(list, want) != isAborted(s.aborted, want) {
			return nil, fmt.Errorf("offset %d has the aborted transactions %v", offset, list)
		}
	}
	for _, b := range s.batches {
		if offset, _, _, _, err := l.OffsetForTimestamp(b.BaseTimestamp()); err == nil && offset != b.BaseOffset() {
			return nil, fmt.Errorf("time %d gives offset %d", b.BaseTimestamp(), offset)
		}
	}
	slices.Sort(failed)
	return failed, nil
}

// repair does what package repair does with an intact replica, and checks that the log is complete then.
func (s *sample) repair(b *testStore, l *Log) error {
	var patches []Patch
	for _, r := range l.CorruptRanges() {
		patches = append(patches, Patch{First: r.First, End: r.End, Batches: s.bytes(r.First, r.End)})
	}
	if err := errors.Join(b.store.Repair(l, patches), b.store.Settle(l)); err != nil {
		return err
	}
	return s.complete(b, l)
}

func (s *sample) complete(b *testStore, l *Log) error {
	failed, err := s.check(l, 0, 1000)
	list, listErr := l.AbortedTransactions(0, s.end)
	if err != nil || listErr != nil || len(failed)+len(b.store.Unsettled()) > 0 || !slices.Equal(list, s.aborted) || l.LastStableOffset() != s.end {
		return fmt.Errorf("after the repair: unreadable %v, aborted %v, offsets %+v, faults %+v: %w", failed, list, l.Offsets(), l.knownFaults(), errors.Join(err, listErr))
	}
	for _, batch := range s.batches {
		if epoch, _ := l.EpochForOffset(batch.BaseOffset()); epoch != batch.PartitionLeaderEpoch() {
			return fmt.Errorf("offset %d has leader epoch %d", batch.BaseOffset(), epoch)
		}
	}
	return nil
}

func flipBit(t testing.TB, disk vfs.FS, name string, pos int64, bit int) {
	f, err := disk.OpenFile(name, os.O_RDWR, 0)
	require.NoError(t, err)
	var b [1]byte
	require.NoError(t, segment.ReadFull(f, b[:], pos))
	b[0] ^= 1 << bit
	_, err = f.WriteAt(b[:], pos)
	require.NoError(t, errors.Join(err, f.Close()))
}

func scrub(s *Store) (bytes int) {
	for pass, more := s.NewScrubber(), true; more; {
		var n int
		n, more = pass.Step()
		bytes += n
	}
	return bytes
}

func offsetsOf(ranges []Range) (list []int64) {
	for _, r := range ranges {
		for offset := r.First; offset < r.End; offset++ {
			list = append(list, offset)
		}
	}
	return list
}

func filesWith(t testing.TB, disk vfs.FS, suffix string) (names []string) {
	for _, name := range list(t, disk, "/data/t-0") {
		if strings.HasSuffix(name, suffix) {
			names = append(names, "/data/t-0/"+name)
		}
	}
	return names
}

// TestEveryFlippedByteGivesTheRightDataOrAnError flips one bit of every byte of a partition's files; with -all-bits each of them.
func TestEveryFlippedByteGivesTheRightDataOrAnError(t *testing.T) {
	if testing.Short() {
		t.Skip("opens a log once for each corruption")
	}
	s := newSample(t)
	for crashed, image := range []*vfs.Mem{s.clean, s.crashed} {
		files, err := fileSizes(image, "/data/t-0")
		require.NoError(t, err)
		delete(files, partitionMetaName)
		for _, file := range sortedNames(files) {
			if base, _, ok := segment.ParseName(file); crashed == 1 && !*allBits && ok && (base < 15 || path.Ext(file) != segment.LogSuffix) {
				continue // a recovery does not read it
			}
			for pos := range min(files[file], 330) {
				for bit := range 8 {
					if !*allBits && bit != int(pos*3+int64(crashed))%8 {
						continue
					}
					disk := image.Clone()
					flipBit(t, disk, "/data/t-0/"+file, pos, bit)
					require.NoError(t, s.survives(t, disk, int(pos)+bit), "crashed %d, %s, byte %d, bit %d", crashed, file, pos, bit)
				}
			}
		}
	}
}

// survives checks a log with one flipped bit. variant selects how it is read.
func (s *sample) survives(t *testing.T, disk *vfs.Mem, variant int) error {
	b := newTestStore(t, disk)
	b.cfg = s.cfg
	l, _ := b.open().store.Log(tp0)
	if err := l.Err(); err != nil {
		return err
	}
	l.SetConfig(s.cfg)
	if variant%3 == 0 {
		scrub(b.store)
	}
	failed, err := s.check(l, int64(variant)%s.end, []int{1, 170, 1000}[variant/3%3])
	if err != nil {
		return err
	}
	if known := offsetsOf(l.CorruptRanges()); len(failed) > 2 || !slices.Equal(failed, known) {
		return fmt.Errorf("offsets %v are unreadable, and %+v are known to be corrupt", failed, l.CorruptRanges())
	}
	scrub(b.store)
	return s.repair(b, l)
}

func TestALogWithACorruptRangeTakesAppendsAndRemembersTheRange(t *testing.T) {
	s := newSample(t)
	for _, image := range []*vfs.Mem{s.clean, s.crashed} {
		for _, pos := range []int64{7, 10, 15, 70} { // base offset, length, leader epoch, records
			disk := image.Clone()
			active := filesWith(t, disk, ".log")[2]
			info, err := disk.Stat(active)
			require.NoError(t, err)
			flipBit(t, disk, active, info.Size()-int64(len(s.batches[11]))+pos, 0)
			b, l := s.open(t, disk)
			appended, err := l.AppendAsLeader(batchOf(1, 1, 130), 4, AppendOptions{})
			require.NoError(t, err)
			require.Equal(t, s.end, appended.FirstOffset)
			scrub(b.store)
			require.NoError(t, b.store.FlushDirty())
			killed := disk.Clone()
			require.NoError(t, b.store.Close())
			for _, disk := range []*vfs.Mem{disk, killed} {
				_, l = s.open(t, disk)
				require.Equal(t, []int64{s.end - 2, s.end - 1}, offsetsOf(l.CorruptRanges()), "byte %d", pos)
				got, err := l.ReadBytes(s.end, 1000, s.end+1)
				require.NoError(t, err)
				require.Equal(t, s.end, record.Batch(got).BaseOffset())
			}
		}
	}
}

func TestAMissingSegmentIsACorruptRange(t *testing.T) {
	s := newSample(t)
	for _, c := range []struct {
		segment  int
		suffixes []string
		compact  bool
		disk     *vfs.Mem
	}{{1, []string{".log"}, true, s.clean}, {1, segment.Suffixes[:], false, s.clean}, {0, []string{".log"}, true, s.clean},
		{0, segment.Suffixes[:], true, s.clean}, {0, segment.Suffixes[:], false, s.crashed}} {
		disk := c.disk.Clone()
		name := strings.TrimSuffix(filesWith(t, disk, ".log")[c.segment], ".log")
		for _, suffix := range c.suffixes {
			_ = disk.Remove(name + suffix)
		}
		s.cfg.Compact = c.compact
		b, l := s.open(t, disk)
		failed, err := s.check(l, 0, 1000)
		require.NoError(t, err, c)
		want := Range{First: s.batches[4*c.segment].BaseOffset(), End: s.batches[4*c.segment+4].BaseOffset()}
		require.Equal(t, offsetsOf([]Range{want}), failed, c)
		require.NoError(t, b.store.Close())
		b, l = s.open(t, disk)
		require.Equal(t, failed, offsetsOf(l.CorruptRanges()), c)
		require.NoError(t, s.repair(b, l), c)
	}
}

func TestACorruptLastBatchDoesNotHideTheAbortsOfAMissingSegment(t *testing.T) {
	s := newSample(t)
	for _, missing := range []int{1, 2} {
		disk := s.clean.Clone()
		names := filesWith(t, disk, ".log")
		for _, suffix := range segment.Suffixes {
			_ = disk.Remove(strings.TrimSuffix(names[missing], ".log") + suffix)
		}
		before := s.batches[4*missing-4 : 4*missing-1]
		flipBit(t, disk, names[missing-1], int64(len(slices.Concat(before...))+16), 0)
		b, l := s.open(t, disk)
		scrub(b.store)
		_, err := s.check(l, 0, 1000)
		require.NoError(t, err, missing)
		require.NoError(t, s.repair(b, l), missing)
	}
}

func TestALogWithAMissingSegmentIsLoadedWhenItsFullDiskHasSpaceAgain(t *testing.T) {
	s := newSample(t)
	require.NoError(t, s.clean.Remove(filesWith(t, s.clean, ".log")[1]))
	disk := vfs.NewFault(s.clean)
	fillUp(disk, 1, -1)
	b := newTestStore(t, disk)
	b.cfg = s.cfg
	l, _ := b.open().store.Log(tp0)
	require.Error(t, l.Err())
	require.True(t, l.Dir().Online())
	disk.Heal()
	require.NoError(t, b.store.Reload(l))
	l = b.log()
	require.Equal(t, logdir.NoLoss, l.Loss())
	require.NotEmpty(t, l.CorruptRanges())
	require.NoError(t, s.repair(b, l))
}

func TestASegmentThatIsRemovedAtRunTimeIsACorruptRange(t *testing.T) {
	s := newSample(t)
	b, l := s.open(t, s.clean)
	require.NoError(t, s.clean.Remove(filesWith(t, s.clean, ".log")[1]))
	scrub(b.store)
	require.Len(t, offsetsOf(l.CorruptRanges()), 7)
	require.NoError(t, s.repair(b, l))
}

func TestASearchDoesNotSkipTheCorruptRangeThatItsIndexRebuildFinds(t *testing.T) {
	s := newSample(t)
	corrupt := s.batches[2]
	s.flipInBatch(t, s.clean, 2, 70, 0)
	for name, search := range map[string]func(l *Log) error{
		"by offset": func(l *Log) error {
			_, err := l.ReadBytes(corrupt.BaseOffset(), 1000, s.end)
			return err
		},
		"by time": func(l *Log) error {
			return l.withView(func(v *view) error {
				_, _, err := v.part(0).FirstSince(corrupt.BaseTimestamp(), 0)
				return err
			})
		},
	} {
		disk := s.clean.Clone()
		_, l := s.open(t, disk)
		require.NoError(t, disk.Remove(filesWith(t, disk, segment.IndexSuffix)[0]))
		require.ErrorAs(t, search(l), new(*RangeError), name)
	}
}

func TestMissingTransactionIndexesAndSnapshotsAreRebuilt(t *testing.T) {
	s := newSample(t)
	for _, suffixes := range [][]string{{".txnindex"}, {manifestName}, {".txnindex", manifestName}, {".txnindex", ".snapshot"}} {
		disk := s.clean.Clone()
		for _, suffix := range suffixes {
			for _, name := range filesWith(t, disk, suffix) {
				require.NoError(t, disk.Remove(name))
			}
		}
		b, l := s.open(t, disk)
		require.NoError(t, s.complete(b, l), suffixes)
		if slices.Contains(suffixes, ".snapshot") {
			require.Len(t, l.ActiveProducers(), 1)
		}
		require.NoError(t, b.store.Close())
	}
}

// badSector is a file system on which one page of one file cannot be read.
type badSector struct {
	vfs.FS
	name string
	pos  int64
}

func (b *badSector) OpenFile(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := b.FS.OpenFile(name, flag, perm)
	if err == nil && name == b.name {
		f = badFile{f, b.pos}
	}
	return f, err
}

type badFile struct {
	vfs.File
	pos int64
}

func (f badFile) ReadAt(p []byte, off int64) (int, error) {
	if off < f.pos+4096 && off+int64(len(p)) > f.pos {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(p, off)
}

func TestAnUnreadableSectorIsACorruptRangeAndNotAFailedDisk(t *testing.T) {
	disk := &badSector{FS: vfs.NewMem(), name: "/data/t-0/00000000000000000000.log", pos: 8192}
	b := newTestStore(t, disk)
	b.cfg.SegmentBytes = 1 << 20
	l := b.open().log()
	var all [][]byte
	for i := range 30 {
		all = append(all, batchOf(1, 953, int64(i)))
		mustAppend(t, l, all[i])
	}
	require.Len(t, all[0], 1025)
	require.NoError(t, b.store.FlushDirty())
	scrub(b.store)
	require.True(t, l.Dir().Online())
	require.Equal(t, []int64{7, 8, 9, 10, 11}, offsetsOf(l.CorruptRanges()))
	disk.name = ""
	require.NoError(t, b.store.Repair(l, []Patch{{First: 7, End: 12, Batches: slices.Concat(all[7:12]...)}}))
	offsets, err := readAll(l)
	require.NoError(t, err)
	require.Len(t, offsets, 30)
}

func TestAPartialRepairKeepsTheRestCorruptAndAnAcceptedLossSkipsOnlyThat(t *testing.T) {
	s := newSample(t)
	disk := s.clean
	require.NoError(t, disk.Remove(filesWith(t, disk, ".log")[0]))
	s.cfg.Compact = true // where a gap would be legal
	b, l := s.open(t, disk)
	require.NoError(t, b.store.Repair(l, []Patch{{First: 2, End: 6, Batches: s.bytes(2, 6)}}))
	require.NoError(t, errors.Join(b.store.Settle(l), b.store.Close()))

	b, l = s.open(t, disk)
	ranges := l.CorruptRanges()
	require.Equal(t, []int64{0, 1, 6, 7}, offsetsOf(ranges))
	require.NoError(t, AcceptLoss(disk, l.Path(), 6, 7))
	require.False(t, l.LossAccepted(ranges[0]))
	require.True(t, l.LossAccepted(ranges[1]))
	require.NoError(t, b.store.Repair(l, []Patch{{First: 0, End: 2, Batches: s.bytes(0, 2)}, {First: 6, End: 8}}))
	require.NoError(t, b.store.Settle(l))
	require.False(t, l.LossAccepted(ranges[1]), "it does not apply to a later corruption")
	require.Empty(t, b.store.Unsettled())
	got, err := l.ReadBytes(6, 1, s.end)
	require.NoError(t, err)
	require.Zero(t, record.Batch(got).Count())
	require.EqualValues(t, 8, record.Batch(got).NextOffset())
}

func TestACrashInARepairLeavesTheRangeOrTheRecords(t *testing.T) {
	s := newSample(t)
	flipBit(t, s.clean, filesWith(t, s.clean, ".log")[1], 70, 0)
	for n, crashed := 0, true; crashed; n++ {
		disk := s.clean.Clone()
		fault := vfs.NewFault(disk)
		b, l := s.open(t, fault)
		scrub(b.store)
		fault.CrashAfter(n)
		_ = s.repair(b, l)
		crashed = fault.Crashed()
		b, l = s.open(t, disk.Clone())
		_, err := s.check(l, 0, 1000)
		require.NoError(t, errors.Join(err, s.repair(b, l)), "crash after %d operations", n)
	}
}

func TestCompactionAndMovesWaitForTheRepair(t *testing.T) {
	s := newSample(t)
	flipBit(t, s.clean, filesWith(t, s.clean, ".log")[0], int64(len(s.batches[0]))+7, 0) // a base offset
	b := newTestStore(t, s.clean)
	b.cfg, b.dirs = s.cfg, []string{"/data", "/other"}
	require.NoError(t, s.clean.MkdirAll("/other"))
	require.NoError(t, logdir.WriteMetaProperties(s.clean, "/other", logdir.MetaProperties{ClusterID: "cluster", NodeID: 1, DirectoryID: testTopicID}, testStart))
	b.cfg.Compact, b.cfg.RetentionMs = true, -1
	l := b.open().log()
	require.False(t, b.store.CleanOne(t.Context(), DefaultCleanerConfig()))
	require.Equal(t, []int64{2, 3, 4, 5}, offsetsOf(l.CorruptRanges()), "where gaps are legal, either of two overlapping batches may be the wrong one")
	future, err := b.store.StartMove(tp0, b.store.Dirs()[1])
	require.NoError(t, err)
	_, err = b.store.FinishMove(l, future)
	require.ErrorAs(t, err, new(*RangeError))
	require.NoError(t, s.repair(b, l))
	done, err := b.store.FinishMove(l, future)
	require.True(t, done, err)
	require.NoError(t, s.complete(b, l))
	require.True(t, b.store.CleanOne(t.Context(), DefaultCleanerConfig()))
}

func TestTheTargetOfAMoveRepairsItsSourceUnlessItHasDiverged(t *testing.T) {
	s := newSample(t)
	b := newTestStore(t, s.clean)
	b.cfg, b.dirs = s.cfg, []string{"/data", "/other"}
	require.NoError(t, s.clean.MkdirAll("/other"))
	require.NoError(t, logdir.WriteMetaProperties(s.clean, "/other", logdir.MetaProperties{ClusterID: "cluster", NodeID: 1, DirectoryID: testTopicID}, testStart))
	l := b.open().log()
	future, err := b.store.StartMove(tp0, b.store.Dirs()[1])
	require.NoError(t, err)
	_, err = future.catchUp(l)
	require.NoError(t, err)
	s.flipInBatch(t, s.clean, 5, 70, 0)
	scrub(b.store)
	p, ok := b.store.FromFuture(l, l.CorruptRanges()[0])
	require.True(t, ok)
	require.NoError(t, errors.Join(b.store.Repair(l, []Patch{p}), b.store.Settle(l), s.complete(b, l)))

	last := s.batches[len(s.batches)-1].BaseOffset()
	require.NoError(t, l.TruncateTo(last))
	_, err = l.AppendAsLeader(batchOf(2, 1, 130), 9, AppendOptions{})
	require.NoError(t, err)
	_, ok = b.store.FromFuture(l, Range{First: last, End: s.end})
	require.False(t, ok)
}

func TestAQuarantinedLogRepairsTheReplicaUnlessItHasDiverged(t *testing.T) {
	s := newSample(t)
	b, l := s.open(t, s.clean)
	stray := l.Path() + ".0-stray"
	require.NoError(t, s.clean.MkdirAll(stray))
	for _, name := range append(filesWith(t, s.clean, ".log"), l.file(partitionMetaName)) {
		content, err := vfs.ReadFile(s.clean, name, 1<<20)
		require.NoError(t, errors.Join(err, vfs.WriteFile(s.clean, path.Join(stray, path.Base(name)), content, true)))
	}
	s.flipInBatch(t, s.clean, 5, 70, 0)
	scrub(b.store)
	p, ok := b.store.FromStray(l, l.CorruptRanges()[0])
	require.True(t, ok)
	require.NoError(t, errors.Join(b.store.Repair(l, []Patch{p}), b.store.Settle(l), s.complete(b, l)))

	last := s.batches[len(s.batches)-1].BaseOffset()
	require.NoError(t, l.TruncateTo(last))
	_, err := l.AppendAsLeader(batchOf(2, 1, 130), 9, AppendOptions{})
	require.NoError(t, err)
	_, ok = b.store.FromStray(l, Range{First: last, End: s.end})
	require.False(t, ok, "another leader epoch")

	require.NoError(t, vfs.WriteFile(s.clean, path.Join(stray, partitionMetaName), partitionMeta{topicID: [16]byte{9}}.encode(), true))
	_, ok = b.store.FromStray(l, Range{First: p.First, End: p.End})
	require.False(t, ok, "another topic")
}

func TestRecordsThatAreBackWithoutALogStartHaveTheirLeaderEpochs(t *testing.T) {
	s := newSample(t)
	b, l := s.open(t, s.clean)
	l.UpdateHighWatermark(s.end)
	require.NoError(t, errors.Join(l.IncrementLogStartOffset(s.batches[9].BaseOffset()), b.store.Close()))
	require.NoError(t, s.clean.Remove(path.Join(l.Dir().Path(), logdir.LogStarts.Name())))
	_, l = s.open(t, s.clean)
	for _, batch := range s.batches {
		epoch, _ := l.EpochForOffset(batch.BaseOffset())
		require.Equal(t, batch.PartitionLeaderEpoch(), epoch)
	}
}

func TestARepairBringsBackTheLeaderEpochsOfAMissingFirstSegment(t *testing.T) {
	s := newSample(t)
	require.NoError(t, errors.Join(s.crashed.Remove(filesWith(t, s.crashed, ".log")[0]), s.crashed.Remove("/data/t-0/"+epochCheckpointName)))
	b, l := s.open(t, s.crashed)
	require.NoError(t, s.repair(b, l))
	for _, batch := range s.batches {
		epoch, _ := l.EpochForOffset(batch.BaseOffset())
		require.Equal(t, batch.PartitionLeaderEpoch(), epoch)
	}
}

func TestEmptyBatchesOfARepairDoNotContradictTheLeaderEpochOfItsRecords(t *testing.T) {
	s := newSample(t)
	require.NoError(t, errors.Join(s.crashed.Remove(filesWith(t, s.crashed, ".log")[1]), s.crashed.Remove("/data/t-0/"+epochCheckpointName)))
	b, l := s.open(t, s.crashed)
	scrub(b.store)
	r, kept := l.CorruptRanges()[0], slices.Clone(s.batches[6])
	kept.SetPartitionLeaderEpoch(3) // of a leader whose other records compaction has removed
	require.NoError(t, errors.Join(b.store.Repair(l, []Patch{{First: r.First, End: r.End, Batches: kept}}), b.store.Settle(l)))
	scrub(b.store)
	require.Empty(t, l.CorruptRanges())
	epoch, _ := l.EpochForOffset(kept.BaseOffset())
	require.EqualValues(t, 3, epoch)
}

func TestARepairedBatchOverrulesTheLeaderEpochOfAnEarlierRepairsEmptyBatch(t *testing.T) {
	s := newSample(t)
	require.NoError(t, errors.Join(s.crashed.Remove(filesWith(t, s.crashed, ".log")[1]), s.crashed.Remove("/data/t-0/"+epochCheckpointName)))
	b, l := s.open(t, s.crashed)
	scrub(b.store)
	r, kept := l.CorruptRanges()[0], slices.Clone(s.batches[6])
	kept.SetPartitionLeaderEpoch(3)
	gap := Patch{First: kept.NextOffset(), End: r.End}
	for _, p := range []Patch{gap, {First: r.First, End: gap.First, Batches: kept}, gap} {
		require.NoError(t, errors.Join(b.store.Repair(l, []Patch{p}), b.store.Settle(l)))
		scrub(b.store)
	}
	require.Empty(t, l.CorruptRanges())
}

func TestAnEmptyBatchWithoutALeaderEpochDoesNotContradictTheRebuiltEpochs(t *testing.T) {
	s := newSample(t)
	require.NoError(t, errors.Join(s.crashed.Remove(filesWith(t, s.crashed, ".log")[0]), s.crashed.Remove("/data/t-0/"+epochCheckpointName)))
	b, l := s.open(t, s.crashed)
	for _, p := range []Patch{{First: 2, End: l.CorruptRanges()[0].End}, {First: 0, End: 2, Batches: s.batches[0]}} {
		require.NoError(t, errors.Join(b.store.Repair(l, []Patch{p}), b.store.Settle(l)))
	}
	scrub(b.store)
	require.Empty(t, b.store.Unsettled())
}

func TestTheListOfCorruptSegmentsShowsThatTheFirstOneIsMissing(t *testing.T) {
	s := newSample(t)
	require.NoError(t, errors.Join(s.crashed.Remove(firstLog), s.crashed.Remove("/data/t-0/"+epochCheckpointName)))
	b, l := s.open(t, s.crashed)
	missing := offsetsOf(l.CorruptRanges())
	require.NoError(t, b.store.Close())
	for _, suffix := range segment.Suffixes {
		_ = s.crashed.Remove(strings.TrimSuffix(firstLog, ".log") + suffix)
	}
	require.NoError(t, s.crashed.Remove("/data/t-0/"+manifestName))
	_, l = s.open(t, s.crashed)
	require.Equal(t, missing, offsetsOf(l.CorruptRanges()))
}

func TestASalvagedBatchKeepsItsLeaderEpochIfTheCacheHasNone(t *testing.T) {
	s := newSample(t)
	flipBit(t, s.crashed, firstLog, 0, 6)
	require.NoError(t, vfs.WriteFile(s.crashed, "/data/t-0/"+epochCheckpointName, encodeEpochs(epochs{{0, 2}, {2, 6}, {4, s.batches[8].BaseOffset()}}), true))
	b, l := s.open(t, s.crashed)
	scrub(b.store)
	p, ok := l.Salvage(l.CorruptRanges()[0])
	require.True(t, ok)
	require.Equal(t, []byte(s.batches[0]), p.Batches)
}

func TestATruncationKeepsTheCorruptRangesBelowIt(t *testing.T) {
	s := newSample(t)
	flipBit(t, s.clean, filesWith(t, s.clean, ".log")[0], int64(len(s.batches[0]))+6, 0)
	for offset, want := range map[int64]struct {
		end     int64
		corrupt []int64
	}{2: {2, nil}, 3: {2, nil}, 4: {4, []int64{2, 3}}, 7: {6, []int64{2, 3}}} {
		b, l := s.open(t, s.clean.Clone())
		require.NoError(t, l.TruncateTo(offset))
		if offset == 3 { // inside the range, so offset 2 is lost
			require.Equal(t, logdir.Loss(3), l.Loss())
			require.ErrorIs(t, l.Err(), errReload)
			require.NoError(t, b.store.Reload(l))
			l = b.log()
		} else {
			require.Equal(t, logdir.NoLoss, l.Loss(), offset)
		}
		require.Equal(t, want.end, l.LogEndOffset(), offset)
		require.Equal(t, want.corrupt, offsetsOf(l.CorruptRanges()), offset)
		require.Equal(t, want.end, mustAppend(t, l, batchOf(1, 1, 1)).FirstOffset)
	}
}

func TestRecordsTruncatedBelowTheHighWatermarkStayInQuarantineForALimitedTime(t *testing.T) {
	s := newSample(t)
	for _, offset := range []int64{4, 0} {
		disk, logged := s.clean.Clone(), new(strings.Builder)
		b := newTestStore(t, disk)
		o := b.options()
		o.Alerts, o.QuarantineRetention = alert.NewSet(zerolog.New(logged)), func() time.Duration { return time.Hour }
		store, err := Open(o)
		require.NoError(t, err)
		l, _ := store.Log(tp0)
		if offset == 0 {
			require.NoError(t, l.TruncateFullyAndStartAt(0))
		}
		require.NoError(t, l.TruncateTo(offset))
		require.Equal(t, s.end-offset, store.TruncatedCommitted())
		require.Contains(t, logged.String(), fmt.Sprintf("t-0: offsets %d-%d are truncated", offset, s.end-1))
		mustAppend(t, l, batchOf(1, 1, 1))
		require.NoError(t, l.TruncateTo(offset), "above the high watermark")
		require.NoError(t, store.Close())

		store, err = Open(o)
		require.NoError(t, err)
		store.ExpireQuarantine()
		var kept []byte
		for _, name := range filesWith(t, disk, quarantineSuffix) {
			content, err := vfs.ReadFile(disk, name, 1000)
			require.NoError(t, err)
			kept = append(kept, content...)
		}
		require.Equal(t, s.bytes(offset, s.end), kept)
		require.Len(t, o.Alerts.Active(), 1)
		b.clock.now = b.clock.now.Add(time.Hour)
		store.ExpireQuarantine()
		require.Empty(t, filesWith(t, disk, quarantineSuffix))
		require.Empty(t, o.Alerts.Active())
	}
}

func TestVerifyNamesPartitionAndOffsetsAndChangesNothing(t *testing.T) {
	s := newSample(t)
	verify := func(disk vfs.FS, dir string) (found []string) {
		fault := vfs.NewFault(disk)
		fault.Fail(vfs.Rule{Kinds: vfs.KindWrite | vfs.KindRename | vfs.KindRemove, Nth: 1, Last: -1, Wait: func() { t.Error("a change") }})
		n, err := Verify(fault, dir, func(int64, int64) {}, func(f Finding) {
			found = append(found, fmt.Sprint(f.Partition, " ", path.Ext(f.File), " ", f.Range.First, " ", f.Range.End))
		})
		require.NoError(t, err)
		require.Equal(t, 1, n)
		return found
	}
	for _, disk := range []*vfs.Mem{s.clean, s.crashed} {
		require.Empty(t, verify(disk, "/data"))
		logs := filesWith(t, disk, ".log")
		flipBit(t, disk, logs[0], 7, 0)
		flipBit(t, disk, logs[2], 70, 0)
		flipBit(t, disk, filesWith(t, disk, ".txnindex")[1], 9, 0)
		require.NoError(t, disk.Remove(logs[1]))
		want := []string{"t-0 .txnindex 0 0", "t-0 .log 0 2", "t-0 .log 8 15", "t-0 .log 15 16"}
		require.Equal(t, want, verify(disk, "/data"))
		require.Equal(t, want, verify(disk, "/data/t-0"))
	}
}

func FuzzInspection(f *testing.F) {
	s := newSample(f)
	f.Add(s.bytes(0, 8), []byte("segment 0\nstale 3\ndoubt 2\n"))
	f.Add(s.bytes(2, 12)[5:], []byte{})
	f.Fuzz(func(t *testing.T, content, faults []byte) {
		disk := s.clean.Clone()
		require.NoError(t, vfs.WriteFile(disk, "/data/t-0/00000000000000000000.log", content, false))
		require.NoError(t, vfs.WriteFile(disk, "/data/t-0/"+faultsName, faults, false))
		b := newTestStore(t, disk)
		b.cfg = s.cfg
		l, _ := b.open().store.Log(tp0)
		l.SetConfig(s.cfg)
		scrub(b.store)
		for offset := range s.end {
			if _, err := l.ReadBytes(offset, 200, s.end); err != nil && !errors.As(err, new(*segment.OverlapError)) {
				require.ErrorAs(t, err, new(*RangeError))
			}
		}
	})
}
