package storage

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/cleaner"
	"github.com/dohle-io/dohle/storage/segment"
)

// Patch replaces the offsets [First, End) of a corrupt range with whole, intact batches. The batches may leave gaps, and
// there may be no batches at all.
type Patch = segment.Patch

// Corrupted returns a channel that is signaled after the corrupt ranges of any log have changed. At most one goroutine may
// receive from it.
func (s *Store) Corrupted() <-chan struct{} { return s.corrupt }

func (s *Store) corrupted() {
	notify(s.corrupt)
	s.healthChanged()
}

// Unsettled returns the logs that have corrupt ranges or need Settle, sorted.
func (s *Store) Unsettled() (list []*Log) {
	for _, l := range s.sorted(func(l *Log) bool { return l.faults.Load() != nil && !l.IsFuture() && l.Err() == nil }) {
		list = append(list, l)
	}
	return list
}

// Repair writes patches, which must be sorted and must not overlap, into the corrupt ranges of l. Each affected segment is
// rewritten and swapped in as in compaction, so the disk needs free space for one segment; the corrupt bytes go to
// quarantine. Reads and appends continue. After an error the remaining ranges are unchanged, and the call may be repeated.
// Call Settle afterwards.
func (s *Store) Repair(l *Log, patches []Patch) error {
	for len(patches) > 0 {
		list := l.view.Load().segments
		i, n := segment.Floor(list, patches[0].First), 1
		for n < len(patches) && segment.Floor(list, patches[n].First) == i {
			n++
		}
		if err := s.repairSegment(l, patches[0].First, patches[:n]); err != nil {
			return err
		}
		patches = patches[n:]
	}
	return nil
}

// repairSegment rewrites the segment that contains offset. It seals the active one first.
func (s *Store) repairSegment(l *Log, offset int64, patches []Patch) error {
	if !s.takeForRepair(l) {
		return fmt.Errorf("%s is being compacted: %w", l.tp, kerr.KafkaStorageError)
	}
	defer s.endCleaning(l)
	if offset >= l.view.Load().active().Base() {
		if err := l.Roll(); err != nil {
			return err
		}
	}
	v := l.view.Load()
	i := segment.Floor(v.segments, offset)
	if i < 0 || i == len(v.segments)-1 {
		return fmt.Errorf("%s no longer has offset %d: %w", l.tp, offset, kerr.OffsetOutOfRange)
	}
	if err := segment.Retry(func() error { return l.rewrite(v, v.part(i), patches) }); err != nil {
		return fmt.Errorf("repair %s: %w", l.tp, storageErr(err))
	}
	return nil
}

// takeForRepair marks l as being cleaned, which keeps the cleaner, retention and FinishMove from changing it. It returns
// false if l was already marked.
func (s *Store) takeForRepair(l *Log) bool {
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	busy := s.cleaning[l]
	s.cleaning[l] = true
	return !busy
}

// ManifestPath returns the path of the log's manifest. An operator removes this file, with the broker stopped, to make the
// log accept segments from another replica or from before a compaction.
func (l *Log) ManifestPath() string { return l.file(manifestName) }

// rewrite replaces one sealed segment of v by a patched copy.
func (l *Log) rewrite(v *view, old segment.View, patches []Patch) (err error) {
	given, size, base := patches, old.Size, old.Base()
	patches = slices.Clone(given)
	lastEpoch := int32(-1)
	for i, p := range patches {
		r, ok := old.RangeAt(p.First)
		if !ok || p.End > r.End || p.End <= p.First {
			return fmt.Errorf("offsets [%d, %d) are not a corrupt range", p.First, p.End)
		}
		if p.First <= v.start { // earlier offsets are below the log start, so the patch covers them too
			p.First = r.First
		}
		whole := p
		if e, _, err := record.NextStored(p.Batches); err == nil && p.First == v.segments[0].Base() && p.First <= v.start {
			// The placeholder of a missing first segment is named after the log start, which may lie inside a batch.
			base = min(base, e.Header().BaseOffset())
			whole.First = base
		}
		if patches[i], err = l.filled(whole, &lastEpoch); err != nil {
			return err
		}
		patches[i].First = p.First
		size += int64(len(p.Batches))
	}
	if err := errors.Join(l.Admit(int(size)), l.flushTo(old.End)); err != nil {
		return err
	}
	if err := l.confirmAborted(old.Segment); err != nil {
		return err
	}
	aborted, err := old.Aborted()
	if err != nil {
		return err
	}
	written, _ := old.ModTime() // zero if the file is missing
	w, err := segment.NewWriter(l.home(), base)
	if err != nil {
		return l.failUnlessNoSpace("repair", err)
	}
	var made *segment.Segment
	if err = old.Rewrite(w, patches, l.knownFaults().epochs); err == nil {
		if made, err = w.Finish(old.End, slices.Clone(aborted), written); err != nil {
			err = segment.WriteError{Err: err}
		}
	}
	if err == nil {
		for _, r := range old.Ranges() {
			if !r.Missing() {
				l.quarantine(old, r.First, r.Pos, r.EndPos, causeCorrupt)
			}
		}
		err = l.replace(made, []*segment.Segment{old.Segment}, func() bool { return l.view.Load().cuts == v.cuts && l.Err() == nil })
		if !errors.Is(err, cleaner.ErrAborted) {
			if err == nil {
				l.patched(given)
			}
			l.owner.corrupted()
			return err // if the swap failed, the next startup undoes or completes it
		}
	}
	w.Remove()
	if failed, ok := errors.AsType[segment.WriteError](err); ok {
		return l.failUnlessNoSpace("repair", failed.Err)
	}
	return err
}

// patched cancels the rebuild of producer state and aborted transactions if an empty patch has replaced the last corrupt range, and no
// repair has brought records back: a replay could only lose more of that state.
func (l *Log) patched(patches []Patch) {
	l.changeFaults(func(f *faults) {
		f.refilled = f.stale != none && (f.refilled || slices.ContainsFunc(patches, func(p Patch) bool { return len(p.Batches) > 0 }))
		if !f.refilled && len(patches) == 1 && f.stale == patches[0].First && len(l.CorruptRanges()) == 0 {
			f.stale = none
		}
	})
}

// filled validates the batches of p and returns p with empty batches added for any gap at its beginning or end. Such a gap
// would otherwise look like missing records. lastEpoch is the largest leader epoch in the patches before p, and is updated.
func (l *Log) filled(p Patch, lastEpoch *int32) (Patch, error) {
	first, next := p.End, p.First
	before, firstEpoch := *lastEpoch, int32(math.MaxInt32)
	for rest := p.Batches; len(rest) > 0; {
		e, more, err := record.NextStored(rest)
		if err != nil {
			return p, err
		}
		h := e.Header()
		if !e.VerifyCRC() || h.BaseOffset() < next || h.NextOffset() <= h.BaseOffset() || h.NextOffset() > p.End {
			return p, fmt.Errorf("the batch at offset %d does not fit into [%d, %d): %w", h.BaseOffset(), next, p.End, kerr.CorruptMessage)
		}
		if cached, _ := l.view.Load().epochs.at(h.LastOffset()); e.Magic() == 2 && cached != h.PartitionLeaderEpoch() {
			l.changeFaults(func(f *faults) { f.epochs = true })
		}
		if next == p.First && e.Magic() < 2 { // its first offset is not known
			first = next
		}
		if e.Magic() == 2 {
			firstEpoch, *lastEpoch = min(firstEpoch, h.PartitionLeaderEpoch()), max(*lastEpoch, h.PartitionLeaderEpoch())
		}
		first, next, rest = min(first, h.BaseOffset()), h.NextOffset(), more
	}
	p.Batches = slices.Concat(l.emptyBatches(p.First, first, before, firstEpoch), p.Batches, l.emptyBatches(max(next, first), p.End, *lastEpoch, math.MaxInt32))
	return p, nil
}

// emptyBatches returns batches without records that cover [first, end), with the leader epochs of these offsets. The cache may
// have been rebuilt without the corrupt range, so the epochs are kept within those of the neighboring batches, lowest and highest.
func (l *Log) emptyBatches(first, end int64, lowest, highest int32) (b []byte) {
	for first < end {
		epoch, next := l.view.Load().epochs.at(first)
		next = min(next, end, first+math.MaxInt32)
		o := record.NewOptions()
		o.BaseOffset = first
		empty := record.Empty(o, next-1, record.NoTimestamp)
		empty.SetPartitionLeaderEpoch(min(max(epoch, lowest), highest))
		b, first = append(b, empty...), next
	}
	return b
}

// IsFiller reports whether h is an empty batch that a repair wrote in place of records that it could not recover.
func IsFiller(h record.Batch) bool {
	return h.Count() == 0 && !h.HasProducerID() && h.MaxTimestamp() == record.NoTimestamp
}

// Salvage returns a patch for a corrupt range whose only errors are in fields that the CRC does not cover. It restores leader
// epochs from the epoch cache, and corrects one flipped bit in a base offset if exactly one such correction makes the batches
// fit. ok is false for any other range, and while the epoch cache must still be rebuilt by Settle.
func (l *Log) Salvage(r Range) (p Patch, ok bool) {
	v := l.view.Load()
	i := segment.Floor(v.segments, r.First)
	if i < 0 || r.EndPos-r.Pos > maxSalvageBytes || r.Exchanged() || l.knownFaults().epochs {
		return p, false
	}
	var b appender
	if v.part(i).CopyBytes(&b, r.Pos, r.EndPos) != nil {
		return p, false
	}
	v.segments[i].RestoreMoved(b, r.Pos)
	var batches []record.Batch
	for rest := []byte(b); len(rest) > 0; {
		batch, more, err := record.Next(rest)
		if err != nil || !batch.VerifyCRC() || len(batches) == maxSalvageBatches {
			return p, false
		}
		batches, rest = append(batches, batch), more
	}
	if len(batches) == 0 || !restoreOffsets(batches, r, l.cfg.Load().Compact) {
		return p, false
	}
	for _, batch := range batches {
		if epoch, known := v.epochs.forOffset(batch.LastOffset()); known {
			batch.SetPartitionLeaderEpoch(epoch)
		}
	}
	return Patch{First: r.First, End: r.End, Batches: b}, true
}

const (
	maxSalvageBytes   = 128 << 20
	maxSalvageBatches = 2 // when two batches overlap, either may be the corrupt one
)

// restoreOffsets reports whether the batches fill r in order. If they do not, and flipping exactly one bit of a base offset
// makes them fit, it flips that bit and returns true. If gaps is true, offsets may be unused.
func restoreOffsets(batches []record.Batch, r Range, gaps bool) bool {
	fit := func() bool {
		next := r.First
		for _, b := range batches {
			if b.BaseOffset() < next || b.BaseOffset() > next && !gaps || b.NextOffset() <= b.BaseOffset() {
				return false
			}
			next = b.NextOffset()
		}
		return next == r.End || next < r.End && gaps
	}
	if fit() {
		return true
	}
	flip := func(bit int) { b := batches[bit/64]; b.SetBaseOffset(b.BaseOffset() ^ 1<<(bit%64)) }
	var candidates []int
	for bit := range 64 * len(batches) {
		if flip(bit); fit() {
			candidates = append(candidates, bit)
		}
		flip(bit)
	}
	if len(candidates) == 1 {
		flip(candidates[0])
	}
	return len(candidates) == 1
}

type appender []byte

func (a *appender) Write(p []byte) (int, error) {
	*a = append(*a, p...)
	return len(p), nil
}

// Settle rebuilds what was derived from corrupt bytes: the epoch cache and indexes at once, producers and aborted transactions when no corrupt range
// is left. It may read the headers of the whole log, and block appends meanwhile. After it has succeeded for a log without corrupt ranges,
// the log is no longer in Unsettled.
func (s *Store) Settle(l *Log) error {
	if l.knownFaults().epochs {
		if err := l.withView(l.rebuildEpochs); err != nil {
			return err
		}
	}
	for _, seg := range l.view.Load().segments {
		if seg.NeedsRewrite() {
			if err := s.repairSegment(l, seg.Base(), nil); err != nil {
				return err
			}
		}
	}
	l.files.Lock()
	defer l.files.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	was := l.knownFaults()
	if was.stale != none && len(l.CorruptRanges()) == 0 {
		if err := segment.Retry(func() error {
			if was.staleEnd == none {
				return l.rederive(was.stale)
			}
			return l.rederiveAborted(was.stale, was.staleEnd)
		}); err != nil {
			return fmt.Errorf("rebuild producers of %s: %w", l.tp, storageErr(err))
		}
		if err := l.flush(false); err != nil {
			return err
		}
	}
	l.changeFaults(func(f *faults) {
		v := l.view.Load()
		f.segments = slices.DeleteFunc(f.segments, func(base int64) bool {
			i := segment.Floor(v.segments, base)
			return i < 0 || v.segments[i].Base() != base || !slices.ContainsFunc(v.segments[i].Ranges(), func(r Range) bool { return r.End > v.start })
		})
		if len(f.segments) == 0 && f.stale == was.stale && f.staleEnd == was.staleEnd {
			f.stale, f.staleEnd, f.doubt, f.refilled = none, 0, none, false
		}
	})
	l.removeAcceptedLosses()
	return nil
}

// rebuildEpochs rebuilds the leader epoch cache for the records of v from the epochs in their batches.
func (l *Log) rebuildEpochs(v *view) error {
	var builder epochBuilder
	for i := range v.segments {
		if err := v.part(i).Epochs(builder.add); err != nil {
			return err
		}
	}
	found := builder.result()
	l.mu.Lock()
	l.change(func(now *view) {
		if now.cuts != v.cuts {
			found = nil
			return
		}
		for _, e := range now.epochs {
			if latest, _ := found.latest(); e.start >= v.end() && e.epoch > latest {
				found = found.assign(e.epoch, e.start)
			}
		}
		found = found.from(now.start)
		now.epochs = found
	})
	l.queueLocked(0)
	l.mu.Unlock()
	if found == nil && l.view.Load().cuts != v.cuts {
		return segment.ErrCut
	}
	l.Logger.Warn().Stringer("partition", l.tp).Msg("leader-epoch-checkpoint did not match the batches and was rebuilt")
	l.changeFaults(func(f *faults) { f.epochs = false })
	for i, seg := range v.segments {
		if seg.EpochsRebuilt() {
			if err := v.part(i).Inspect(nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// rederive rebuilds the producer state, the producer snapshots and the transaction indexes, starting at the segment that
// contains offset. Call with files held.
func (l *Log) rederive(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rederiveLocked(offset)
}

func (l *Log) rederiveLocked(offset int64) error {
	if err := l.activateLocked(); err != nil {
		return err
	}
	v := l.view.Load()
	first := max(segment.Floor(v.segments, max(offset, v.start)), 0)
	from := v.segments[first].Base()
	if min(offset, from) < v.start {
		// Records below the log start are not repaired, and a lost marker would leave its transaction open forever. So start
		// from empty state, as a new replica does.
		if err := l.removeSnapshots(func(int64) bool { return true }); err != nil {
			return err
		}
		from = v.start
	}
	states, txns, err := l.producersAt(v.segments[:first], v.start, from)
	if err != nil {
		return err
	}
	for i := first; i < len(v.segments); i++ {
		seg := v.part(i)
		aborted, err := l.replay(seg, from, none, none, &states, &txns)
		if err != nil {
			return err
		}
		seg.SetAborted(aborted)
		if states.SetEnd(seg.End); i < len(v.segments)-1 {
			l.snapshotOf(&states, v.start)
		}
	}
	l.setProducers(states)
	l.change(func(v *view) {
		v.hasAborts = slices.ContainsFunc(v.segments, (*segment.Segment).HasAborted)
		l.txns = txns
		l.txns.Replicated(v.highWatermark)
	})
	l.queueLocked(0)
	return nil
}

// rederiveAborted rebuilds the transaction indexes of the segments with the offsets [from, end). Call with files held.
func (l *Log) rederiveAborted(from, end int64) error {
	list := l.view.Load().segments
	for _, seg := range list[max(segment.Floor(list, from), 0) : segment.Floor(list, end-1)+1] {
		if err := l.rebuildAborted(seg); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) rebuildAborted(seg *segment.Segment) error {
	if seg == l.view.Load().active() {
		l.mu.Lock()
		defer l.mu.Unlock()
	}
	aborted, err := (*segmentOwner)(l).ReplayAborted(seg)
	if err == nil {
		seg.SetAborted(aborted)
		l.change(func(v *view) { v.hasAborts = v.hasAborts || len(aborted) > 0 })
	}
	return err
}

// acceptedLossFormat is the name of the empty file that AcceptLoss creates in a partition's directory. The numbers are the
// first and last offset.
const acceptedLossFormat = "accept-loss-%d-%d"

// AcceptLoss records in a partition's directory that an operator accepts losing the offsets first to last, inclusive, if they
// are corrupt and no other replica has them. The broker may be running.
func AcceptLoss(fsys vfs.FS, dir string, first, last int64) error {
	f, err := fsys.OpenFile(dir+"/"+fmt.Sprintf(acceptedLossFormat, first, last), os.O_WRONLY|os.O_CREATE, vfs.FileMode)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), fsys.SyncDir(dir))
}

// LossAccepted reports whether AcceptLoss was called for offsets that include all of r.
func (l *Log) LossAccepted(r Range) (accepted bool) {
	l.acceptedLosses(func(_ string, first, last int64) { accepted = accepted || first <= r.First && r.End-1 <= last })
	return accepted
}

func (l *Log) acceptedLosses(visit func(name string, first, last int64)) {
	entries, _ := l.fs().ReadDir(l.Path()) // on an error, the caller retries later
	for _, e := range entries {
		var first, last int64
		if _, err := fmt.Sscanf(e.Name(), acceptedLossFormat, &first, &last); err == nil {
			visit(e.Name(), first, last)
		}
	}
}

// removeAcceptedLosses removes the accept-loss files that cover no current corrupt range, so that they do not apply to later
// corruption.
func (l *Log) removeAcceptedLosses() {
	ranges := l.CorruptRanges()
	l.acceptedLosses(func(name string, first, last int64) {
		if !slices.ContainsFunc(ranges, func(r Range) bool { return first <= r.First && r.End-1 <= last }) {
			_ = l.fs().Remove(l.file(name)) // on failure, it is removed after the next startup
		}
	})
}
