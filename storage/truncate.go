package storage

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/producer"
	"github.com/dohle-io/dohle/storage/segment"
)

// TruncateTo removes every record at or above offset; a batch that contains offset is removed as a whole. Leader epochs
// are trimmed even when no record is removed (KAFKA-10706). Producer state and the transaction index become what they
// were at offset; the high watermark and the log start offset are lowered if they are above the new end.
//
// A corrupt range that contains offset is removed as a whole too. The log then lacks records that it was meant to keep: it has a
// logdir.Loss, and is out of service until Store.Reload.
func (l *Log) TruncateTo(offset int64) error {
	if offset < 0 {
		return fmt.Errorf("truncate %s to %d: %w", l.tp, offset, kerr.OffsetOutOfRange)
	}
	l.files.Lock()
	defer l.files.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	v := l.view.Load()
	start, point := v.start, l.RecoveryPoint()
	// The recovery point on disk must never be above the log end: recovery would treat the truncation as corruption. It
	// cannot advance meanwhile, because files is held; the append lock is not held, because this is an fsync.
	var end int64
	err := segment.Retry(func() (err error) {
		end, err = v.endBelow(offset)
		return err
	})
	if err != nil {
		return l.failRead(err)
	}
	if l.Loss() == logdir.NoLoss && slices.ContainsFunc(l.CorruptRanges(), func(r Range) bool { return r.First < offset && offset < r.End }) {
		l.Dir().SetLoss(l.tp, logdir.Loss(offset))
		defer l.needsReload(storageErr(fmt.Errorf("the truncation to offset %d also removes the corrupt records from offset %d on", offset, end)))
	}
	if err := l.lowerRecoveryPoint(end); err != nil {
		return l.notTruncated(point, err)
	}
	if err := l.Dir().LowerCleaned(l.tp, end); err != nil {
		return l.notTruncated(point, err)
	}
	l.mu.Lock()
	below := v.segments[0].Base() > offset
	if !below {
		err = l.truncateLocked(offset)
	}
	l.mu.Unlock()
	switch {
	case err != nil:
		return err
	case below:
		return l.restartAt(offset)
	case l.LogStartOffset() >= start && (offset >= v.end() || !l.repairable()):
		return nil
	}
	// A power failure must not mix the old bytes with those that are appended next: recovery would take that for corruption.
	if err := unlessNoSpace(l.flush(false)); err != nil || l.LogStartOffset() >= start {
		return err
	}
	// Lower the checkpointed log start offset as soon as the truncation is durable: the old value would hide the records that
	// are appended next.
	if err := l.waitForSpace(func() error { return l.Dir().Write(logdir.LogStarts) }); err != nil {
		return l.fail("truncate", err)
	}
	return nil
}

// notTruncated restores the recovery point of a log whose truncation could not begin, and returns err.
func (l *Log) notTruncated(point int64, err error) error {
	l.recoveryPoint.Store(point)
	l.Dir().Changed(logdir.RecoveryPoints)
	return err
}

// endBelow returns the log end offset after a truncation to offset. The result is below offset if offset lies inside a batch.
func (v *view) endBelow(offset int64) (int64, error) {
	i := segment.Floor(v.segments, offset)
	if i < 0 || offset >= v.end() {
		return offset, nil
	}
	return v.part(i).EndBelow(offset)
}

// truncateLocked truncates to an offset at or above the base of the first segment. Call with files and mu held.
func (l *Log) truncateLocked(offset int64) error {
	if err := l.Err(); err != nil {
		return err
	}
	v := l.view.Load()
	if offset >= v.end() {
		l.change(func(v *view) { v.epochs = v.epochs.before(v.end()) })
		l.queueLocked(0)
		return nil
	}
	if err := l.activateLocked(); err != nil {
		return err
	}
	keep := segment.Floor(v.segments, offset)
	var cut segment.Truncation
	if err := segment.Retry(func() (err error) {
		cut, err = v.part(keep).Truncate(offset, l.jitter())
		return err
	}); err != nil {
		return l.failRead(err)
	}
	// Rebuild the producer state as of the new end from the remaining records, before the new end is published.
	left, gone := cut.Left, v.segments[keep+1:]
	end := left.Tail().End
	states, txns, err := l.producersAt(append(slices.Clone(v.segments[:keep]), left), min(v.start, end), end)
	if err != nil {
		return l.failRead(err)
	}
	remove := l.removeSegments
	if l.truncatesCommitted(max(end, v.start), v.highWatermark, v.end()) {
		remove = l.removeToQuarantine
		l.quarantine(v.part(keep), end, left.Tail().Size, v.part(keep).Size, causeTruncated)
	}
	l.setProducers(states)
	l.change(func(v *view) {
		v.segments = append(slices.Clip(v.segments[:keep]), left)
		v.tail = left.Tail()
		v.start, v.highWatermark, v.flushFirst = min(v.start, end), min(v.highWatermark, end), 0
		v.epochs = v.epochs.before(end)
		v.cuts++
		l.txns = txns
		l.txns.Replicated(v.highWatermark)
	})
	if err := cut.Do(); err != nil {
		return l.fail("truncate", err)
	}
	l.queueLocked(0)
	return remove(gone)
}

// lowerRecoveryPoint lowers the recovery point to offset, in memory and in the checkpoint. Call with files held.
func (l *Log) lowerRecoveryPoint(offset int64) error {
	if l.recoveryPoint.Load() > offset {
		l.recoveryPoint.Store(offset)
	}
	return l.Dir().LowerRecoveryPoint(l.tp, offset)
}

// TruncateFullyAndStartAt removes all records; the next record gets offset. Log start, high watermark, end and recovery
// point change together.
func (l *Log) TruncateFullyAndStartAt(offset int64) error {
	if offset < 0 {
		return fmt.Errorf("truncate %s to %d: %w", l.tp, offset, kerr.OffsetOutOfRange)
	}
	l.files.Lock()
	defer l.files.Unlock()
	return l.restartAt(offset)
}

// restartAt is TruncateFullyAndStartAt with files held.
func (l *Log) restartAt(offset int64) error {
	if err := l.Err(); err != nil {
		return err
	}
	if offset > 0 { // create it now, while the truncation can still fail cleanly on a full disk
		if err := l.createDir(); err != nil {
			return err
		}
	}
	point := l.RecoveryPoint()
	if err := l.lowerRecoveryPoint(0); err != nil {
		return l.notTruncated(point, err)
	}
	if err := l.Dir().LowerCleaned(l.tp, offset); err != nil {
		return l.notTruncated(point, err)
	}
	// Write the new log start offset first. If a crash then leaves old records, the next startup removes them, because they
	// end below that offset.
	if err := l.Dir().WriteLogStart(l.tp, offset); err != nil {
		return l.notTruncated(point, err)
	}
	l.mu.Lock()
	err := l.Err()
	if err == nil {
		err = l.restartLocked(offset)
	}
	exists := l.dirExists
	l.mu.Unlock()
	if err != nil || !exists {
		return err
	}
	if err := l.flush(false); err != nil { // makes the truncation durable
		return unlessNoSpace(err)
	}
	return unlessNoSpace(l.Dir().Write(logdir.LogStarts))
}

// restartLocked replaces all segments by an empty one at offset. The recovery point in the checkpoint must be 0, so
// that after a crash in the middle nothing seems to be missing. It stays 0 until the next flush.
func (l *Log) restartLocked(offset int64) error {
	seg := segment.New(l.home(), offset, l.jitter())
	if err := seg.Activate(); err != nil {
		return err
	}
	was, remove := l.view.Load(), l.removeSegments
	old := slices.Clone(was.segments)
	if offset < was.end() && l.truncatesCommitted(max(offset, was.start), was.highWatermark, was.end()) {
		remove = l.removeToQuarantine
	}
	l.setProducers(producer.NewStates(nil, offset))
	l.change(func(v *view) {
		cuts := v.cuts + 1
		*v = emptyView(seg)
		v.cuts = cuts
		l.txns = producer.Transactions{}
	})
	if err := l.removeSnapshots(func(int64) bool { return true }); err != nil {
		return err
	}
	l.queueLocked(0)
	if offset == 0 && !l.dirExists {
		return nil
	}
	// An empty log that does not start at offset 0 needs a segment file too, because the file name records the log end
	// offset.
	if err := l.ensureDirLocked(); err != nil {
		return err
	}
	// Remove the old files first, because one of them may have the name of the new segment. Begin with the newest, so
	// that a crash in between leaves a shorter log and not one without its beginning.
	slices.Reverse(old)
	if err := remove(old); err != nil {
		return err
	}
	if err := l.waitForSpace(seg.Create); err != nil {
		return l.fail("truncate", err)
	}
	return nil
}
