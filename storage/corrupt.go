package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/producer"
	"github.com/dohle-io/dohle/storage/segment"
)

// Range is a part of a log whose records are corrupt, unreadable or missing.
type Range = segment.Range

// RangeError is returned for records in a corrupt range. It wraps KAFKA_STORAGE_ERROR.
type RangeError = segment.RangeError

// none means "no offset". It is the largest int64, so that min ignores it.
const none = math.MaxInt64

// faults records a log's known corruption until Settle has handled it. A value is immutable.
type faults struct {
	segments []int64 // base offsets of the segments with corrupt ranges; they are inspected at the next startup
	stale    int64   // aborted transactions from this offset on may be wrong: their replay skipped or used corrupt batches
	staleEnd int64   // end of that range; none if the producer state, and so everything later, may be wrong too
	doubt    int64   // first offset of a transaction whose marker may be in a corrupt range
	refilled bool    // a repair has brought records back since stale was set
	epochs   bool    // the leader epoch cache contradicts the batches; not persisted
}

var noFaults = faults{stale: none, doubt: none}

func (f *faults) equal(g *faults) bool {
	return slices.Equal(f.segments, g.segments) && f.stale == g.stale && f.staleEnd == g.staleEnd && f.doubt == g.doubt && f.refilled == g.refilled && f.epochs == g.epochs
}

func (f *faults) addStale(from, end int64) {
	f.stale, f.staleEnd = min(f.stale, from), max(f.staleEnd, end)
}

const (
	faultsName    = "corrupt-segments"
	maxFaultsFile = 16 << 20
)

func (f *faults) encode() (b []byte) {
	for _, base := range f.segments {
		b = fmt.Appendf(b, "segment %d\n", base)
	}
	if f.stale != none {
		b = fmt.Appendf(b, "stale %d\nstale-end %d\n", f.stale, f.staleEnd)
	}
	if f.refilled {
		b = append(b, "refilled 1\n"...)
	}
	if f.doubt != none {
		b = fmt.Appendf(b, "doubt %d\n", f.doubt)
	}
	return b
}

// parseFaults reads what encode has written, and skips every other line.
func parseFaults(b []byte) faults {
	f := noFaults
	for line := range bytes.Lines(b) {
		var name string
		var offset int64
		if _, err := fmt.Sscanf(string(line), "%s %d", &name, &offset); err != nil || offset < 0 {
			continue
		}
		switch name {
		case "segment":
			f.segments = append(f.segments, offset)
		case "stale":
			f.stale, f.staleEnd = offset, none
		case "stale-end":
			f.staleEnd = offset
		case "refilled":
			f.refilled = true
		case "doubt":
			f.doubt = offset
		}
	}
	return f
}

func (l *Log) knownFaults() *faults {
	if f := l.faults.Load(); f != nil {
		return f
	}
	return &noFaults
}

// changeFaults applies edit to a copy of the log's faults, then publishes the copy and writes it to disk. It takes only
// faultsMu.
func (l *Log) changeFaults(edit func(f *faults)) {
	l.faultsMu.Lock()
	defer l.faultsMu.Unlock()
	old := l.knownFaults()
	f := *old
	f.segments = slices.Clone(f.segments)
	if edit(&f); f.equal(old) {
		return
	}
	if f.equal(&noFaults) {
		l.faults.Store(nil)
	} else {
		l.faults.Store(&f)
	}
	if !bytes.Equal(f.encode(), old.encode()) {
		l.faultsUnsaved.Store(true)
	}
	if err := l.saveFaultsLocked(); err != nil {
		l.Logger.Warn().Err(err).Stringer("partition", l.tp).Msg("failed to persist the list of corrupt segments; the next flush tries again")
	}
	l.owner.corrupted()
}

// saveFaults writes the faults if that has failed before. A flush calls it, because the snapshots that it writes may be stale.
func (l *Log) saveFaults() error {
	if !l.faultsUnsaved.Load() {
		return nil
	}
	l.faultsMu.Lock()
	defer l.faultsMu.Unlock()
	return l.saveFaultsLocked()
}

func (l *Log) saveFaultsLocked() (err error) {
	if !l.faultsUnsaved.Load() {
		return nil
	}
	if b := l.knownFaults().encode(); len(b) == 0 {
		err = l.fs().Remove(l.file(faultsName))
	} else if err = vfs.WriteFileAtomic(l.fs(), l.file(faultsName), b, true); err == nil {
		err = l.fs().SyncDir(l.Path())
	}
	if err != nil && !isNotExist(err) {
		return err
	}
	l.faultsUnsaved.Store(false)
	return nil
}

// CorruptRanges returns the known corrupt ranges at or above the log start, in order. They are found by reads and by the scrubber.
func (l *Log) CorruptRanges() (list []Range) {
	if l.faults.Load() == nil {
		return nil
	}
	v := l.view.Load()
	for _, seg := range v.segments {
		for _, r := range seg.Ranges() {
			if r.End > max(r.First, v.start) {
				r.First = max(r.First, v.start)
				list = append(list, r)
			}
		}
	}
	return list
}

// segmentOwner adapts a Log to the segment.Owner interface.
type segmentOwner Log

func (o *segmentOwner) EpochAt(offset int64) (int32, int64) { return o.view.Load().epochs.at(offset) }

// Compacted reports whether the log may have gaps from compaction. While the topic config is unknown it returns true, unless
// seg is already recorded as corrupt.
func (o *segmentOwner) Compacted(seg *segment.Segment) bool {
	l := (*Log)(o)
	_, cleaned := l.Dir().CleanedTo(l.tp)
	return cleaned || l.cfg.Load().Compact || !l.configured.Load() && !slices.Contains(l.knownFaults().segments, seg.Base())
}

func (o *segmentOwner) Inspected(seg *segment.Segment, err error) {
	l := (*Log)(o)
	if err != nil {
		if l.view.Load().active() == seg || errors.As(err, new(*segment.OverlapError)) {
			l.needsReload(storageErr(err))
		}
		return
	}
	ranges := seg.Ranges()
	for _, r := range ranges {
		l.Logger.Warn().Stringer("partition", l.tp).Str("offsets", r.Offsets()).Str("file", l.file(segment.Name(seg.Base(), segment.LogSuffix))).
			Int64("position", r.Pos).Str("reason", r.Reason).Msg("corrupt records detected; they cannot be read from this replica until the broker has copied them from another one")
	}
	l.changeFaults(func(f *faults) {
		f.segments = slices.DeleteFunc(f.segments, func(base int64) bool { return base == seg.Base() })
		if len(ranges) > 0 || seg.NeedsRewrite() {
			f.segments = append(f.segments, seg.Base())
		}
		f.epochs = f.epochs || seg.EpochsConflict()
		for _, r := range ranges {
			// An earlier process may have replayed across missing records without noticing them, and written snapshots.
			if r.MayCoverSegment() || r.End > l.replayedFrom.Load() && r.First < l.replayedTo.Load() {
				f.addStale(r.First, none)
			}
		}
	})
	l.owner.corrupted()
}

// ReplayAborted recomputes the transactions aborted in seg by replaying batches. It starts from the newest readable producer
// snapshot at the base offset of seg or of an earlier segment.
func (o *segmentOwner) ReplayAborted(seg *segment.Segment) (aborted []AbortedTxn, err error) {
	l := (*Log)(o)
	v := l.view.Load()
	last := slices.Index(v.segments, seg)
	if last < 0 {
		return nil, segment.ErrCut
	}
	first := last
	known, ok := l.storedSnapshot(v.segments[first].Base())
	for !ok && first > 0 {
		first--
		known, ok = l.storedSnapshot(v.segments[first].Base())
	}
	err = segment.Retry(func() (err error) {
		entries := make([]*producer.Entry, len(known))
		for i, e := range known {
			entries[i] = new(*e)
		}
		states := producer.NewStates(entries, v.segments[first].Base())
		txns := states.Open()
		for i := first; i <= last && err == nil; i++ {
			aborted, err = l.replay(v.part(i), 0, none, v.part(last).End, &states, &txns)
		}
		return err
	})
	return aborted, err
}

// storedSnapshot returns the producers in the snapshot file for an offset; ok is false if it is missing or corrupt.
func (l *Log) storedSnapshot(offset int64) (list []*producer.Entry, ok bool) {
	b, err := vfs.ReadFile(l.fs(), l.file(segment.Name(offset, snapshotSuffix)), producer.MaxSnapshot)
	if err == nil {
		list, err = producer.ParseSnapshot(b, 0, 0)
	}
	return list, err == nil
}

// findMissingMarkers checks for missing records and transaction indexes, starting at the segment that contains offset and
// continuing until that segment's transactions have ended. A missing segment's transaction index is missing too, and
// checkDecided must know this before a consumer reads those transactions.
func (l *Log) findMissingMarkers(v *view, offset int64) error {
	i, active := max(segment.Floor(v.segments, offset), 0), len(v.segments)-1
	if v.segments[i].Decided.Load() {
		return nil
	}
	for j, open, reach := i, true, int64(none); open; j++ {
		seg := v.part(j)
		if err := l.confirmAborted(seg.Segment); err != nil {
			return err
		}
		if j < active {
			s, beyond, err := seg.Read(seg.End-1, 0, none, false)
			if !beyond { // if beyond, a read in the gap at the segment's end returns records of a later segment
				reach = min(reach, seg.End)
			}
			if s.Release(); err != nil && !errors.As(err, new(*RangeError)) {
				return err
			}
		}
		if slices.ContainsFunc(seg.Ranges(), Range.MayCoverSegment) {
			if _, err := (*segmentOwner)(l).ReplayAborted(seg.Segment); err != nil { // records which transactions are open at the missing range
				return err
			}
		} else if i == active {
			return nil
		}
		if j == active {
			break
		}
		if known, ok := l.storedSnapshot(seg.End); ok {
			states := producer.NewStates(known, seg.End)
			txns := states.Open()
			open = reach == none || txns.FirstUnstable() < reach
		}
	}
	v.segments[i].Decided.Store(true)
	return nil
}

// replay updates states and txns with the batches of a segment in [from, end), and returns the transactions that those
// batches abort. reach is the offset up to which the caller uses the results, or none if states becomes the log's producer
// state.
func (l *Log) replay(seg segment.View, from, end, reach int64, states *producer.States, txns *producer.Transactions) (aborted []AbortedTxn, err error) {
	if reach == none {
		l.replaying(max(from, seg.Base()), min(end, seg.End))
	}
	err = seg.Producers(from, end, func(r Range) { l.skipped(r, reach, states) }, func(b record.Batch) error {
		list, err := states.Replay(b, l.Codecs, txns)
		for _, a := range list {
			aborted = append(aborted, AbortedTxn(a))
		}
		return err
	})
	return aborted, err
}

// replaying records that state is derived from the headers of the batches in [from, end), whose CRCs are not verified.
func (l *Log) replaying(from, end int64) {
	l.faultsMu.Lock()
	defer l.faultsMu.Unlock()
	if l.replayedTo.Load() == 0 || from < l.replayedFrom.Load() {
		l.replayedFrom.Store(from)
	}
	l.replayedTo.Store(max(end, l.replayedTo.Load()))
}

// skipped records in the log's faults that a replay skipped the corrupt range r. states is the producer state just before r.
func (l *Log) skipped(r Range, reach int64, states *producer.States) {
	open := states.Open()
	l.changeFaults(func(f *faults) {
		f.addStale(r.First, reach)
		f.doubt = min(f.doubt, open.FirstUnstable())
	})
}

// checkDecided returns an error if the commit or abort marker of a transaction that starts below offset to may be in a
// corrupt range.
func (l *Log) checkDecided(to int64) error {
	if doubt := l.knownFaults().doubt; doubt < to {
		return storageErr(fmt.Errorf("the marker of the transaction at offset %d of %s may be in a corrupt range", doubt, l.tp))
	}
	return nil
}

// loadFaults loads the faults that the previous broker process persisted.
func (l *Log) loadFaults(files map[string]int64) {
	if files[faultsName] == 0 {
		return
	}
	b, _ := vfs.ReadFile(l.fs(), l.file(faultsName), maxFaultsFile) // if it is unreadable, the scrubber finds the faults again
	if f := parseFaults(b); !f.equal(&noFaults) {
		l.faults.Store(&f)
		l.owner.corrupted()
	}
}

// inspectKnown inspects the loaded segments that were recorded as corrupt or whose size has changed. A segment that an
// operator has restored is then no longer marked corrupt.
func (l *Log) inspectKnown() {
	v := l.view.Load()
	known := l.knownFaults().segments
	for i, seg := range v.segments {
		if slices.Contains(known, seg.Base()) || v.part(i).Resized() {
			_ = v.part(i).Inspect(nil) // the next read gets the same error
		}
	}
}

// missingSegments returns the base offsets of the segments between the log start offset and the last segment whose .log file
// is missing. It detects them in three ways: from the manifest, from leftover index files (a regular deletion removes those
// first), and from start, the offset at which the log is known to begin (none if unknown).
func missingSegments(files map[string]int64, m *manifest, logStart, start int64) []int64 {
	var present, missing []int64
	for _, s := range m.segments {
		if _, log := files[segment.Name(s.Base, segment.LogSuffix)]; !log && (s.Size > 0 || m.emptied(s.Base)) {
			missing = append(missing, s.Base)
		}
	}
	for name := range files {
		base, suffix, _ := segment.ParseName(name)
		if suffix == segment.LogSuffix {
			present = append(present, base)
		} else if suffix == segment.TimeIndexSuffix && files[name] > 0 {
			_, index := files[strings.TrimSuffix(name, suffix)+segment.IndexSuffix]
			if _, log := files[segment.Name(base, segment.LogSuffix)]; index && !log {
				missing = append(missing, base)
			}
		}
	}
	if len(present) == 0 {
		return nil
	}
	if start < slices.Min(slices.Concat(present, missing)) {
		missing = append(missing, start)
	}
	slices.Sort(present)
	slices.Sort(missing)
	return slices.DeleteFunc(slices.Compact(missing), func(base int64) bool {
		next, _ := slices.BinarySearch(present, base)
		return next == len(present) || present[next] <= logStart
	})
}

// deletingFirstSegment reports whether retention was deleting the first segment when the broker stopped: a .log.deleted file
// precedes all other segments. That explains why the remaining segments begin above logStart, since the checkpoint may not
// have the new log start offset yet. Files left by a full truncation end at or below logStart and do not count. Neither do files
// above an exact logStart, which a truncation has left: retention deletes the segment with that offset first.
func (l *Log) deletingFirstSegment(files map[string]int64, logStart int64, exact bool) bool {
	present, deleted, reached := int64(none), int64(-1), !exact
	for name := range files {
		if base, suffix, _ := segment.ParseName(name); suffix == segment.LogSuffix || suffix == segment.IndexSuffix { // the index is deleted before the log file
			present = min(present, base)
		}
	}
	for name := range files {
		if base, suffix, _ := segment.ParseName(name); suffix == segment.LogSuffix+segment.DeletedSuffix && base < present {
			deleted, reached = max(deleted, base), reached || base <= logStart
		}
	}
	if deleted < 0 || !reached || deleted > logStart || present <= logStart {
		return deleted >= 0 && reached
	}
	name := segment.Name(deleted, segment.LogSuffix+segment.DeletedSuffix)
	end, err := l.endOfFile(name, files[name], deleted)
	return err != nil || end > logStart
}

// markMissing writes a placeholder file for each missing segment, so that its records count as a corrupt range rather than as
// a gap or a higher log start offset. A segment that had no records is recreated empty.
func (l *Log) markMissing(files map[string]int64, m *manifest, bases []int64) error {
	for _, base := range bases {
		var content []byte
		if !m.emptied(base) {
			content = segment.Placeholder()
			l.changeFaults(func(f *faults) { f.segments = append(f.segments, base) })
		}
		name := segment.Name(base, segment.LogSuffix)
		if err := vfs.WriteFileAtomic(l.fs(), l.file(name), content, true); err != nil {
			return fmt.Errorf("record that %s is missing: %w", name, err)
		}
		files[name], l.unsynced = int64(len(content)), entriesChanged
		l.Logger.Warn().Stringer("partition", l.tp).Str("file", l.file(name)).
			Msg("log segment is missing; its records cannot be read from this replica until the broker has copied them from another one")
	}
	return nil
}

// repairable reports whether the log tolerates corrupt ranges until they are repaired. A log opened with OpenLog returns an
// error instead.
func (l *Log) repairable() bool { return l.quarantineMs != nil }
