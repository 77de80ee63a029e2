package storage

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// A partition moves to another log directory of the same broker (KIP-113) through a future log: a copy in a directory whose
// name ends in -future. StartMove creates it, CopyFrom copies records while appends continue, and FinishMove switches the log
// to the copy's files. The *Log stays the same, so the move is invisible to its users.

// copyChunk is the number of bytes copied at a time. It is small so that the copy's segments follow those of the log and
// little memory is used.
const copyChunk = 1 << 20

// StartMove creates an empty future log for a partition in d. The log is not compacted until the move has ended. The call
// must not run concurrently with the removal of the partition's logs.
func (s *Store) StartMove(tp protocol.TopicPartition, d *logdir.Dir) (*Log, error) {
	l, ok := s.Log(tp)
	if !ok {
		return nil, fmt.Errorf("there is no log of %s to move: %w", tp, kerr.KafkaStorageError)
	}
	l.files.Lock() // no cleaner is replacing segments
	defer l.files.Unlock()
	if err := errors.Join(l.checkEnd(), d.Err()); err != nil {
		return nil, storageErr(err)
	}
	if len(s.LogsOf(tp)) != 1 {
		return nil, fmt.Errorf("%s is already being moved, or was deleted: %w", tp, kerr.KafkaStorageError)
	}
	f := s.newLog(tp, l.Config(), d, s.uniquePath(d, tp, logdir.Future))
	f.future.Store(true)
	f.topicID.Store(l.topicID.Load())
	d.SetLoss(tp, logdir.Copying)
	err := d.WriteChanged(logdir.Losses)
	if err == nil && l.hasDir() { // the copy must exist on the disk as well: it may be all that a crash leaves
		err = f.createDir()
	}
	if err != nil {
		return nil, err
	}
	s.add(f)
	return f, nil
}

// checkEnd returns an error if the log is unusable or its last records are missing. A copy would treat the missing records as
// a compaction gap.
func (l *Log) checkEnd() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.activateLocked()
}

func (l *Log) hasDir() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dirExists
}

func (l *Log) createDir() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ensureDirLocked()
}

// CopyFrom copies the next records of l to its future log f. It first truncates from f any records that were truncated from
// l. It returns the number of bytes copied, or 0 if f has caught up. It does not use the reserved space of f's disk.
func (f *Log) CopyFrom(l *Log) (int, error) {
	f.setConfig(l.cfg.Load())
	var b []byte
	end := int64(0)
	err := l.withView(func(v *view) (err error) {
		if err = f.align(v); err == nil {
			b, err = l.following(v, f)
		}
		end = v.end()
		return err
	})
	if err != nil {
		return 0, err
	}
	n := 0
	if len(b) > 0 {
		err = f.Admit(len(b))
	}
	if err == nil {
		n, err = f.appendCopy(b, end)
	}
	return n, errors.Join(err, f.deleteAs(l)) // even if the disk was full, because deleting may free space
}

// deleteAs copies the high watermark and the log start offset of l to the future log f, and deletes the segments of f below
// that start offset.
func (f *Log) deleteAs(l *Log) error {
	f.UpdateHighWatermark(l.HighWatermark())
	start := l.LogStartOffset()
	if start <= f.LogStartOffset() || start > f.HighWatermark() {
		return nil
	}
	unsaved := f.IncrementLogStartOffset(start) // on a full disk the new start offset applies in memory only
	_, err := f.DeleteSegmentsBefore(start)
	return errors.Join(unsaved, err)
}

// align truncates the future log f to the records that it shares with the source view v. If f then ends below v's log start
// offset or starts above it, align empties f and restarts it at that offset.
func (f *Log) align(v *view) error {
	at := f.Offsets()
	if common := f.view.Load().commonEnd(v); common < at.End {
		if err := f.TruncateTo(common); err != nil {
			return err
		}
		at = f.Offsets()
	}
	if at.End < v.start || at.Start > v.start {
		return f.TruncateFullyAndStartAt(v.start)
	}
	return nil
}

// commonEnd returns the offset up to which the copy v has the same records as the source w. As between a leader and its
// followers, an offset and the leader epoch that wrote it identify a record (KIP-101).
func (v *view) commonEnd(w *view) int64 {
	end := min(v.end(), w.end())
	for i := len(v.epochs) - 1; i >= 0; i-- {
		e := v.epochs[i]
		if epoch, last := w.epochs.endOffset(e.epoch, w.end()); epoch == e.epoch {
			return min(end, last)
		}
		end = min(end, e.start)
	}
	return end
}

// following reads from view v of l the next chunk of records that the future log f lacks.
func (l *Log) following(v *view, f *Log) ([]byte, error) {
	s, err := l.read(v, f.LogEndOffset(), min(copyChunk, int(f.cfg.Load().SegmentBytes)), v.end(), true)
	if err != nil {
		return nil, err
	}
	return copyOf(s)
}

// appendCopy appends b, which following read from a log with end offset end. It returns 0 if f has already caught up.
func (f *Log) appendCopy(b []byte, end int64) (int, error) {
	at := f.LogEndOffset()
	if at >= end {
		return 0, nil
	}
	if len(b) == 0 { // compaction has left no records between here and the end
		return 1, f.skipTo(end)
	}
	_, err := f.AppendAsFollower(b)
	if first, _, bad := record.Next(b); bad == nil && errors.Is(err, ErrUnexpectedOffset) && f.LogStartOffset() == at {
		// The source's log start offset is inside a batch. The copy is empty, so restart it at the batch's base offset.
		if err = f.TruncateFullyAndStartAt(first.BaseOffset()); err == nil {
			_, err = f.AppendAsFollower(b)
		}
	}
	return len(b), err
}

// DiscardCorrupt truncates the future log f at its first known corrupt range, so that the range is copied again, and returns
// an error if it did so. It ignores ranges in which l has no records either: those are gaps from earlier compaction.
func (f *Log) DiscardCorrupt(l *Log) error {
	for _, r := range f.CorruptRanges() {
		gap := false
		err := l.withView(func(v *view) error {
			s, err := l.read(v, r.First, 0, v.end(), true)
			gap = s.Len() == 0 || s.BaseOffset() >= r.End
			s.Release()
			return err
		})
		if err != nil || !gap {
			return errors.Join(fmt.Errorf("offsets %s are corrupt in %s and are copied again", r.Offsets(), f.Path()), f.TruncateTo(r.First))
		}
	}
	return nil
}

// FromFuture returns the records at the beginning of a corrupt range of l that a move has copied while they were intact. ok is false if there
// are none.
func (s *Store) FromFuture(l *Log, r Range) (p Patch, ok bool) {
	f, moving := s.Future(l.tp)
	if !moving || f.Err() != nil {
		return p, false
	}
	v := f.view.Load()
	end := min(r.End, v.commonEnd(l.view.Load()))
	for p.First, p.End = r.First, r.First; p.End < end && len(p.Batches) < maxSalvageBytes; {
		slice, err := f.read(v, p.End, copyChunk, end, true)
		var b []byte
		if err == nil {
			b, err = copyOf(slice)
		}
		if err != nil {
			break
		}
		if len(b) == 0 { // compaction has removed the rest
			p.End = end
		}
		p.Batches = append(p.Batches, b...)
		for len(b) > 0 {
			e, rest, _ := record.NextStored(b) // the read has verified them
			p.End, b = e.Header().NextOffset(), rest
		}
	}
	return p, len(p.Batches) > 0
}

// skipTo makes offset the log end without a record.
func (l *Log) skipTo(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.activateLocked(); err != nil {
		return err
	}
	if err := l.ensureDirLocked(); err != nil {
		return err
	}
	_, err := l.rollLocked(offset)
	return err
}

// catchUp copies from l until f has caught up. It returns false on an error, or if l grows too fast.
func (f *Log) catchUp(l *Log) (bool, error) {
	for range 1000 {
		if n, err := f.CopyFrom(l); n == 0 || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// FinishMove switches the log l to the files of its future log f and removes the old files. It returns false if that is not
// possible at the moment. Appends wait while the last few records are copied; readers do not wait.
//
// After a crash at any step, a restart of Dohle or Apache Kafka can complete the move. First the old directory is renamed to
// end in -delete; once that is durable, the new directory loses its -future suffix. Before either rename, all records that
// were durable in the old directory are durable in the new one.
func (s *Store) FinishMove(l, f *Log) (done bool, err error) {
	l.files.Lock() // from here on nothing is truncated, deleted or flushed: records are only appended
	defer l.files.Unlock()
	if s.beingCleaned(l) {
		return false, nil
	}
	if ok, err := f.catchUp(l); !ok {
		return false, err
	}
	if err := f.Flush(f.LogEndOffset()); err != nil {
		return false, err
	}
	defer func() {
		if !done {
			f.Dir().SetLoss(f.tp, logdir.Copying)
		}
	}()
	f.Dir().SetLoss(f.tp, l.Loss()) // after a crash from here on, the longer of the two logs is the replica
	if err := f.Dir().WriteChanged(logdir.Losses); err != nil {
		return false, err
	}
	if ok, err := f.catchUp(l); !ok { // copy the records appended during the flush
		return false, err
	}
	f.files.Lock()
	defer f.files.Unlock()
	if err := f.checkSegmentFiles(); err != nil {
		return false, err
	}
	old, err := s.exchange(l, f)
	if err != nil {
		return false, err
	}
	s.Logger.Info().Stringer("partition", l.tp).Str("from", old.Path()).Str("to", l.Dir().Path()).Msg("replica moved to another log directory")
	if !old.Online() {
		return true, nil // the old directory may not have been renamed; the next startup removes it
	}
	if err := s.o.FS.SyncDir(old.Path()); err != nil {
		old.Fail(fmt.Errorf("move %s out of %s: %w", l.tp, old.Path(), err))
		return true, nil
	}
	return true, l.dropSuffix()
}

// checkSegmentFiles fails the log if one of its segment files has been removed from the disk. Writes to an open file would
// not reveal that. Call with files held.
func (l *Log) checkSegmentFiles() error {
	v := l.view.Load()
	for i, seg := range v.segments {
		if _, err := l.fs().Stat(l.file(segment.Name(seg.Base(), segment.LogSuffix))); err != nil && v.part(i).Size > 0 {
			return l.fail("check", err)
		}
	}
	return nil
}

// exchange copies the last records from l to f, gives l the files of f, and renames the directory that l had. Call with
// the files locks of both held.
func (s *Store) exchange(l, f *Log) (*logdir.Dir, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for v := l.view.Load(); f.LogEndOffset() < v.end(); {
		b, err := l.following(v, f)
		if err == nil {
			_, err = f.appendCopy(b, v.end())
		}
		if err != nil {
			return nil, err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := errors.Join(l.Err(), f.Err()); err != nil {
		return nil, storageErr(err)
	}
	if l.knownFaults().stale != none { // l keeps its producer state across the move, and that state is wrong until Settle
		return nil, fmt.Errorf("%s is being repaired: %w", l.tp, kerr.KafkaStorageError)
	}
	caughtUpMs, err := l.caughtUpMs()
	if err != nil {
		return nil, err
	}
	l.caughtUp.ms.CompareAndSwap(0, caughtUpMs)
	l.caughtUp.savedMs = 0 // the next flush writes it in the new directory
	old, gone, existed := l.at.Load(), l.view.Load().segments, l.dirExists
	s.mu.Lock()
	if !slices.Contains(s.logs[l.tp], l) || !s.unlistLocked(f) { // one of the two logs is about to be deleted
		s.mu.Unlock()
		return nil, fmt.Errorf("the move of %s was cancelled: %w", l.tp, kerr.KafkaStorageError)
	}
	s.hosted[old.dir]--
	s.hosted[f.Dir()]++
	l.at.Store(f.at.Load())
	l.home().SetOwner((*segmentOwner)(l))
	l.faults.Store(f.faults.Load())
	s.mu.Unlock()
	if end, ok := old.dir.CleanedTo(l.tp); ok {
		l.Dir().SetCleaned(l.tp, end)
	}
	old.dir.Remove(l.tp)
	old.dir.SetLoss(l.tp, logdir.NoLoss)
	f.failed.Store(&errClosed)
	l.recoveryPoint.Store(f.recoveryPoint.Load())
	l.snapshots, l.pending, l.writtenEpochs = f.snapshots, f.pending, f.writtenEpochs
	l.manifest = manifestState{exists: f.manifest.exists, snapshot: f.manifest.snapshot}
	l.dirExists, l.unsynced, l.metaUnsynced = f.dirExists, f.unsynced, f.metaUnsynced
	copied := f.view.Load()
	l.change(func(v *view) {
		v.segments, v.tail, v.hasAborts = copied.segments, copied.tail, copied.hasAborts
		v.cuts++
	})
	if l.dirExists {
		l.Dir().Add(l.tp, l)
		l.queueLocked(0)
	}
	for _, seg := range gone {
		seg.Retire()
	}
	if !existed {
		return old.dir, nil
	}
	name := s.uniquePath(old.dir, l.tp, logdir.Deleted)
	err = retireDir(s.o.FS, old.Dir(), name)
	if err == nil {
		s.removeDirLater(name, old.dir, l.cfg.Load().FileDeleteDelayMs)
	} else if vfs.NoSpace(err) {
		err = s.removeInPlace(old.dir, old.Dir())
	}
	if err != nil { // the log has everything it needs in its new directory
		old.dir.Fail(fmt.Errorf("move %s out of %s: %w", l.tp, old.dir.Path(), storageErr(err)))
	}
	return old.dir, nil
}

// dropSuffix renames a former future log's directory to the plain partition name. On Windows, if a file in the directory is
// in use, the directory keeps its name until the next startup.
func (l *Log) dropSuffix() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.dirExists {
		l.home().SetDir(path.Join(l.Dir().Path(), l.tp.String()))
		return nil
	}
	name := path.Join(l.Dir().Path(), l.tp.String())
	for _, seg := range l.view.Load().segments {
		seg.Close()
	}
	err := l.spaceWaitingFS().Rename(l.Path(), name)
	if errors.Is(err, vfs.ErrInUse) {
		return nil
	}
	if err != nil {
		return l.fail("rename the directory of", err)
	}
	l.home().SetDir(name)
	l.unsynced = dirCreated
	l.queueLocked(0)
	return nil
}

// Promote makes a future log the log of its partition, to complete a move that a crash has interrupted. The partition must have no other
// log in an online directory any more.
func (s *Store) Promote(f *Log) error {
	f.files.Lock()
	defer f.files.Unlock()
	for _, d := range s.dirs { // Apache Kafka does not start if a crash leaves two directories with the partition's name
		if d.Online() && d != f.Dir() {
			if err := s.o.FS.SyncDir(d.Path()); err != nil {
				d.Fail(fmt.Errorf("move %s out of %s: %w", f.tp, d.Path(), err))
			}
		}
	}
	if err := f.dropSuffix(); err != nil {
		return err
	}
	f.future.Store(false)
	return nil
}
