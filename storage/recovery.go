package storage

import (
	"fmt"
	"math"
	"slices"

	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/producer"
	"github.com/dohle-io/dohle/storage/segment"
)

// loadState is what the log directory's checkpoints contain about one partition.
type loadState struct {
	recoveryPoint int64
	logStart      int64
	highWatermark int64
	clean         bool                   // the clean shutdown marker existed
	startTopics   map[protocol.UUID]bool // see logdir.Contents
	knownStart    bool                   // segments above logStart were deleted only if their .deleted files are still there
	wasShort      bool                   // the files end below the checkpoint, so they may be an older copy
	holes         bool                   // accept gaps between segments as the result of compaction
}

// loaded is a log while it is being loaded, before its view is published.
type loaded struct {
	segments  []*segment.Segment
	start     int64
	epochs    epochs
	producers producer.States
	txns      producer.Transactions
	cuts      int64
}

func (d *loaded) active() *segment.Segment { return d.segments[len(d.segments)-1] }

// end is where the last segment ends.
func (d *loaded) end() int64 { return d.active().Tail().End }

// load reads the partition's directory. After a clean shutdown it reads only file names and sizes. Otherwise it scans from
// the segment that contains the recovery point: batch headers below the point, and whole batches with their CRC above it. It
// truncates the log at the first torn batch; other invalid batches become corrupt ranges. A log opened with OpenLog has no
// corrupt ranges: it is truncated at any invalid batch above the recovery point, and load returns a *CorruptError for one
// below.
func (l *Log) load(s loadState) error {
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	files, err := fileSizes(l.fs(), l.Path())
	if isNotExist(err) {
		l.startEmpty(max(s.logStart, 0))
		return nil
	}
	if err != nil {
		return err
	}
	l.dirExists = true
	deleting := !s.clean && l.deletingFirstSegment(files, s.logStart, s.knownStart)
	if err := l.finishSwaps(files); err != nil {
		return err
	}
	d := &loaded{}
	if d.epochs, err = l.loadSmallFiles(files); err != nil {
		return err
	}
	if id := l.TopicID(); s.logStart > 0 && s.startTopics != nil && !s.startTopics[id] && !s.startTopics[protocol.UUID{}] && !id.IsZero() {
		l.Logger.Warn().Stringer("partition", l.tp).Int64("log_start", s.logStart).Msg("ignoring a checkpointed log start offset that " +
			"belongs to an earlier topic with the same name")
		s.logStart, s.knownStart = 0, false
	}
	if _, own := files[manifestName]; own && s.holes && !s.clean { // the recovery point is lost, but Dohle compacts only flushed records
		cleaned, _ := l.Dir().CleanedTo(l.tp)
		s.recoveryPoint = max(s.recoveryPoint, cleaned)
	}
	var m manifest
	if l.repairable() {
		if m, err = l.loadManifest(s, files); err != nil {
			return err
		}
		l.change(func(v *view) { v.epochs = d.epochs }) // batches are checked against them from here on
		l.loadFaults(files)
		start := int64(none)
		switch hasEpochs := files[epochCheckpointName] > 0; {
		case deleting:
		case s.knownStart && !s.clean && s.recoveryPoint > s.logStart:
			start = s.logStart
		case len(l.writtenEpochs) > 0: // epochs below the log start are dropped no later than the files of deleted segments
			start = max(l.writtenEpochs[0].start, s.logStart)
		case s.knownStart && (!s.clean || s.recoveryPoint > s.logStart), !hasEpochs && s.recoveryPoint == 0 && !l.TopicID().IsZero(): // in the second case the log was never flushed
			start = s.logStart
		}
		if known := l.knownFaults().segments; len(known) > 0 && !deleting { // the epochs may have been rebuilt without a missing first segment
			start = min(start, max(slices.Min(known), s.logStart))
		}
		if err := l.markMissing(files, &m, missingSegments(files, &m, s.logStart, start)); err != nil {
			return err
		}
	}
	if d.segments, err = l.listSegments(files); err != nil {
		return err
	}
	if len(d.segments) == 0 {
		l.syncAgain(0)
		if s.recoveryPoint > max(s.logStart, 0) {
			return l.short(max(s.logStart, 0), s.recoveryPoint)
		}
		if err := l.removeSnapshots(func(int64) bool { return true }); err != nil { // different records may be written at these offsets
			return err
		}
		if s.logStart > 0 { // keep the log start offset in the name of a segment
			return l.restartLocked(s.logStart)
		}
		l.startEmpty(0)
		return nil
	}
	if len(d.segments) > 1 && slices.Contains(l.knownFaults().segments, d.segments[0].Base()) && d.segments[0].Tail().Size == record.HeaderSize &&
		(len(d.segments) > 2 || d.segments[1].Tail().Size > 0) { // a single empty segment may be left from a full truncation to a lower offset
		// A power failure cannot take the first file and leave later ones, so its placeholder is no torn write.
		s.recoveryPoint = max(s.recoveryPoint, d.segments[1].Base())
	}
	if d.segments, err = l.closeExchanged(d.segments, &m); err != nil {
		return err
	}
	m.expect(d.segments)
	d.start = max(s.logStart, d.segments[0].Base())
	if s.clean {
		err = l.loadClean(d, s.recoveryPoint, files)
	} else {
		err = l.recover(d, s)
	}
	if err != nil {
		return err
	}
	end := d.end()
	if s.recoveryPoint > end {
		return l.short(end, s.recoveryPoint)
	}
	l.recoveryPoint.Store(s.recoveryPoint)
	if s.clean {
		l.recoveryPoint.Store(end)
	}
	if d.start > end {
		// Deleted records that were not flushed are missing too. No record that readers could see is lost.
		l.Logger.Warn().Str("partition", l.home().Partition).Int64("log_end", end).Int64("log_start", d.start).
			Msg("log end offset is below the log start offset; resetting to an empty log at the start offset")
		l.recoveryPoint.Store(0)
		l.publishLoaded(d, end)
		return l.restartLocked(d.start)
	}
	l.publishLoaded(d, min(max(s.highWatermark, d.start), end))
	l.inspectKnown()
	if ranges := d.active().Ranges(); len(ranges) > 0 && !s.wasShort {
		// A placeholder does not record its end offset. As the last segment, it would cover all offsets up to the recovery
		// point.
		if r := ranges[len(ranges)-1]; r.Missing() && r.End == end {
			return l.short(r.First, end)
		}
	}
	if l.repairable() && !l.manifest.exists && len(d.segments) > 1 {
		l.queueLocked(0)
	}
	if err := segment.Retry(l.prependEpochs); err != nil {
		return err
	}
	if from := l.unsureFrom(d, s, files); from != none {
		if err := segment.Retry(func() error { return l.extendEpochs(files) }); err != nil {
			return err
		}
		return segment.Retry(func() error { return l.rederiveLocked(from) })
	}
	return nil
}

// prependEpochs adds the leader epochs of the records before the first epoch of the checkpoint. DeleteRecords has removed these epochs,
// but the records are back if the log start offset is lost.
func (l *Log) prependEpochs() error {
	v := l.view.Load()
	if !l.repairable() || len(v.epochs) == 0 || v.epochs[0].start <= v.start {
		return nil
	}
	var builder epochBuilder
	known, legacy := v.epochs[0], false
	for i := 0; i < len(v.segments) && v.segments[i].Base() < known.start && !legacy; i++ {
		if err := v.part(i).Epochs(func(epoch int32, offset int64) {
			legacy = legacy || epoch == -1
			if offset < known.start && epoch <= known.epoch {
				builder.add(epoch, offset)
			}
		}); err != nil {
			return err
		}
	}
	found := builder.result()
	for _, e := range v.epochs {
		found = found.assign(e.epoch, e.start)
	}
	l.replaceEpochs(found)
	return nil
}

// replaceEpochs gives a log that is being loaded the epochs that were found in its batches.
func (l *Log) replaceEpochs(found epochs) {
	v := l.view.Load()
	if found = found.from(v.start); !slices.Equal(found, v.epochs) {
		l.change(func(v *view) { v.epochs = found })
		l.queueLocked(0)
		l.inspectKnown()
	}
}

// extendEpochs adds the leader epochs that begin after those of the checkpoint, in segments without index files. In a copy of a running
// broker's directory these have never been flushed, whatever the recovery point says, so the checkpoint is older than their batches.
func (l *Log) extendEpochs(files map[string]int64) error {
	v := l.view.Load()
	builder := epochBuilder{accepted: v.epochs}
	for i, seg := range v.segments {
		if seg.HasIndexFiles(files) {
			continue
		}
		if err := v.part(i).Epochs(func(epoch int32, offset int64) {
			if _, next := v.epochs.at(offset); next == none {
				builder.add(epoch, offset)
			}
		}); err != nil {
			return err
		}
	}
	l.replaceEpochs(builder.result())
	return nil
}

// unsureFrom returns the offset from which the transaction indexes may lack entries; none if they are complete. In a copy of a running
// broker's directory, segments that count as flushed lack their indexes, or the snapshot that a clean shutdown leaves at the log end.
func (l *Log) unsureFrom(d *loaded, s loadState, files map[string]int64) int64 {
	from := int64(none)
	if !l.repairable() {
		return from
	}
	if s.wasShort {
		return d.start
	}
	if n := len(l.snapshots); s.clean && n > 0 && l.snapshots[n-1] < d.end() {
		from = l.snapshots[n-1]
	}
	for i, seg := range d.segments {
		if flushed := s.clean || i+1 < len(d.segments) && d.segments[i+1].Base() < s.recoveryPoint; flushed && !seg.HasIndexFiles(files) {
			return min(from, seg.Base())
		}
	}
	return from
}

func (l *Log) short(end, recoveryPoint int64) error {
	return &shortError{CorruptError{File: l.Path(), Pos: -1, Reason: fmt.Sprintf("the log ends at offset %d, but it had been flushed "+
		"up to offset %d", end, recoveryPoint)}, end}
}

func (l *Log) publishLoaded(d *loaded, highWatermark int64) {
	l.setProducers(d.producers)
	l.change(func(v *view) {
		*v = view{segments: d.segments, tail: d.active().Tail(), start: d.start, highWatermark: highWatermark,
			epochs: d.epochs.before(d.end()).withEmpty(l.writtenEpochs, d.end()).from(d.start), cuts: d.cuts, hasAborts: slices.ContainsFunc(d.segments, (*segment.Segment).HasAborted)}
		l.txns = d.txns
		l.txns.Replicated(highWatermark)
	})
}

// startEmpty makes the log a single empty segment at offset, without writing to the disk.
func (l *Log) startEmpty(offset int64) {
	v := emptyView(segment.New(l.home(), offset, l.jitter()))
	l.publish.Lock()
	l.view.Store(&v)
	l.txns = producer.Transactions{}
	l.publish.Unlock()
	l.recoveryPoint.Store(0)
	l.setProducers(producer.NewStates(nil, offset))
}

// loadClean loads a log after a clean stop: the recovery point is the log end. The end of the active segment is
// verified when the first append or truncation reads its index.
func (l *Log) loadClean(d *loaded, end int64, files map[string]int64) (err error) {
	seg := d.active()
	if seg.Tail().Size == 0 {
		end = seg.Base()
	} else if end <= seg.Base() || end-seg.Base() > math.MaxInt32+1 {
		if end, err = seg.Sealed().ReadEnd(); err != nil {
			return err
		}
	} else if !seg.HasIndexFiles(files) { // the files may be an older copy; rebuilding the indexes detects corruption
		if found, err := seg.Sealed().ReadEnd(); err == nil {
			end = min(end, found)
		}
	}
	seg.SetEnd(end)
	for i, seg := range d.segments {
		if !seg.HasIndexFiles(files) {
			part := seg.Sealed()
			if i == len(d.segments)-1 {
				part = seg.Upto(seg.Tail())
			}
			l.Logger.Warn().Str("partition", l.home().Partition).Int64("segment", seg.Base()).Msg("rebuilding missing index file")
			if err := part.RebuildIndex(); err != nil {
				return err
			}
			l.queueLocked(0)
		}
	}
	l.dropStraySnapshots(d.segments, end)
	// A snapshot of the smallest size is empty and is not read.
	if n := len(l.snapshots); n > 0 && l.snapshots[n-1] == end && files[segment.Name(end, snapshotSuffix)] == producer.EmptySnapshot {
		d.producers = producer.NewStates(nil, end)
		return nil
	}
	d.producers, d.txns, err = l.producersAt(d.segments, d.start, end)
	return err
}

// recover rebuilds everything above the recovery point; see load.
func (l *Log) recover(d *loaded, s loadState) error {
	cached := d.epochs
	return segment.Retry(func() error { // each retry skips the corrupt ranges that earlier attempts found
		d.epochs, l.pending = cached, nil
		return l.recoverOnce(d, s)
	})
}

func (l *Log) recoverOnce(d *loaded, s loadState) error {
	list, point, holes := d.segments, s.recoveryPoint, s.holes
	// Start with the segment that contains the offset before the recovery point. Its index may have been written
	// without fsync while it was active; only a flush after it was sealed makes the index durable, and that moves the
	// point past the next segment's base.
	first := max(segment.Floor(list, point-1), 0)
	start := list[first].Base()
	l.snapshots = slices.DeleteFunc(l.snapshots, func(at int64) bool {
		if at > start { // rebuilt below
			_ = l.fs().Remove(l.file(segment.Name(at, snapshotSuffix)))
		}
		return at > start
	})
	var err error
	if d.producers, d.txns, err = l.producersAt(list[:first], d.start, start); err != nil {
		return err
	}
	cached := d.epochs
	d.epochs = d.epochs.before(start)
	l.replaying(start, point)

	// Apache Kafka writes its recovery point checkpoint only once a minute and may compact above it, so gaps below the
	// cleaner's checkpoint are legal.
	cleaned, _ := l.Dir().CleanedTo(l.tp)
	next, lastEpoch := start, int32(-1)
	for i := first; i < len(list); i++ {
		seg := list[i]
		if seg.Base() < next {
			return &CorruptError{File: l.file(segment.Name(seg.Base(), segment.LogSuffix)), Pos: -1, Reason: fmt.Sprintf("starts below the end %d of the segment before it", next)}
		}
		bad, err := seg.Recover(point, &lastEpoch, func(r Range, own int32) {
			l.skipped(r, none, &d.producers)
			d.epochs = d.epochs.assign(own, r.First)
			for at := r.First; at < r.End && own < 0; {
				epoch, next := cached.at(at)
				if latest, _ := d.epochs.latest(); epoch > latest {
					d.epochs = d.epochs.assign(epoch, at)
				}
				at = next
			}
		}, func(b record.Batch) error { return l.replayBatch(d, seg, b) })
		if err != nil {
			return err
		}
		end := seg.Tail().End
		next = end
		d.producers.SetEnd(end)
		if bad == nil && !holes && i < len(list)-1 && list[i+1].Base() != end && list[i+1].Base() > max(point, cleaned) {
			// A segment starts where the one before it ends (rollLocked), so unflushed bytes are missing here.
			bad = seg.Corrupt(seg.Tail().Size, fmt.Errorf("the file ends at offset %d, the next segment starts at %d", end, list[i+1].Base()))
		}
		if bad == nil {
			if i < len(list)-1 {
				seg.SetEnd(list[i+1].Base())
				d.producers.SetEnd(list[i+1].Base())
				l.snapshotOf(&d.producers, d.start)
			}
			continue
		}
		if err := l.cutTail(d, i, s.highWatermark, bad); err != nil {
			return err
		}
		break
	}
	l.syncAgain(point)
	d.cuts = 1
	l.queueLocked(0)
	return nil
}

// syncAgain makes the next flush sync the directory entries and small files that the previous process may have left in the page cache.
// point is the recovery point.
func (l *Log) syncAgain(point int64) {
	l.unsynced = dirCreated
	l.metaUnsynced = l.metaUnsynced || point == 0 && !l.TopicID().IsZero()
	if n := len(l.writtenEpochs); n > 0 && l.writtenEpochs[n-1].start >= point { // SaveEpochs may have written the file without an fsync
		l.epochsAhead.Store(true)
	}
}

// replayBatch updates epochs, producers and aborted transactions with a batch of seg.
func (l *Log) replayBatch(d *loaded, seg *segment.Segment, b record.Batch) error {
	aborted, err := d.producers.Replay(b, l.Codecs, &d.txns)
	if err != nil {
		return err
	}
	for _, a := range aborted {
		seg.AddAborted(segment.AbortedTxn(a))
	}
	if b.BaseOffset() < d.start && IsFiller(b) && l.repairable() { // the filler may have replaced a transaction marker; see rederiveLocked
		l.changeFaults(func(f *faults) { f.addStale(b.BaseOffset(), none) })
	}
	if e := b.PartitionLeaderEpoch(); e >= 0 {
		if latest, ok := d.epochs.latest(); !ok || e > latest {
			d.epochs = d.epochs.assign(e, b.BaseOffset())
		}
	}
	return nil
}

// cutTail truncates the log after the last valid batch that Recover found in segment i, and removes the later segments.
// Removed bytes that contain intact batches or committed records go to quarantine.
func (l *Log) cutTail(d *loaded, i int, highWatermark int64, bad error) error {
	seg := d.segments[i]
	committed := l.truncatesCommitted(seg.Tail().End, highWatermark, highWatermark)
	for j, gone := range d.segments[i:] {
		offset, pos := gone.Base(), int64(0)
		if j == 0 {
			offset, pos = seg.Tail().End, seg.Tail().Size
		}
		info, err := l.fs().Stat(l.file(segment.Name(gone.Base(), segment.LogSuffix)))
		if err == nil && l.repairable() && (committed || gone.HasIntactBatch(pos, info.Size())) {
			l.quarantine(gone.Sealed(), offset, pos, info.Size(), causeTruncated)
		}
		gone.Close()
	}
	lost := int64(0)
	for _, gone := range d.segments[i+1:] {
		lost += gone.Tail().Size
		for _, suffix := range segment.Suffixes {
			if err := l.fs().Remove(l.file(segment.Name(gone.Base(), suffix))); err != nil && !isNotExist(err) {
				return err
			}
		}
	}
	n, err := seg.CutTail()
	if err != nil {
		return err
	}
	// Otherwise a power failure could bring a removed segment back, after newer records have been written.
	if err := l.fs().SyncDir(l.home().Dir()); err != nil {
		return err
	}
	d.segments = d.segments[:i+1]
	l.Logger.Warn().Str("partition", l.home().Partition).Int64("offset", seg.Tail().End).Int64("bytes", lost+n).AnErr("reason", bad).
		Msg("corrupt unflushed data at the end of the log; truncated it, so this replica has lost the records from this offset onward")
	return nil
}
