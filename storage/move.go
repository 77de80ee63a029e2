package storage

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
)

// A partition moves to another log directory of the same broker (KIP-113) by way of a future log: a copy in a directory
// whose name ends in -future. StartMove creates it, CopyFrom copies records while the log is written to, and FinishMove
// makes the files of the copy those of the log. The log itself stays the same value, so whoever uses it notices nothing.

// copyChunk is how much is copied at once: the copy follows the log's segments, and memory stays small.
const copyChunk = 1 << 20

// Future returns the future log of a partition, and whether there is one.
func (s *Store) Future(tp protocol.TopicPartition) (*Log, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f, ok := s.futures[tp]
	return f, ok
}

// Futures yields every future log that exists at the time of the call, sorted.
func (s *Store) Futures() iter.Seq2[protocol.TopicPartition, *Log] { return s.sorted(s.futures) }

// AllAndFutures yields what All and Futures yield.
func (s *Store) AllAndFutures() iter.Seq2[protocol.TopicPartition, *Log] {
	return func(yield func(protocol.TopicPartition, *Log) bool) {
		for _, list := range []iter.Seq2[protocol.TopicPartition, *Log]{s.All(), s.Futures()} {
			for tp, l := range list {
				if !yield(tp, l) {
					return
				}
			}
		}
	}
}

// moving reports whether the log has a future log.
func (l *Log) moving() bool {
	if l.store == nil {
		return false
	}
	_, ok := l.store.Future(l.tp)
	return ok
}

func (s *Store) newFuture(tp protocol.TopicPartition, cfg *LogConfig, d *Dir, name string) *Log {
	f := newLog(&s.env, tp, d.path+"/"+name, d, cfg)
	f.home().Partition = tp.String()
	return f
}

// StartMove creates an empty future log for a partition in d. The log is not compacted until the move has ended.
func (s *Store) StartMove(tp protocol.TopicPartition, d *Dir) (*Log, error) {
	l, ok := s.Log(tp)
	if !ok {
		return nil, fmt.Errorf("there is no log of %s to move: %w", tp, kerr.KafkaStorageError)
	}
	l.files.Lock() // no cleaner is replacing segments
	defer l.files.Unlock()
	if err := errors.Join(l.checkEnd(), d.Err()); err != nil {
		return nil, storageErr(err)
	}
	s.randMu.Lock()
	name := renamedDirName(tp, s.rand, futureDirSuffix)
	s.randMu.Unlock()
	f := s.newFuture(tp, l.cfg.Load(), d, name)
	id := l.TopicID()
	f.topicID.Store(&id)
	if l.hasDir() { // the copy must exist on the disk as well: it may be all that a crash leaves
		if err := f.createDir(); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logs[tp] != l || s.futures[tp] != nil {
		return nil, fmt.Errorf("%s is moving already, or was deleted: %w", tp, kerr.KafkaStorageError)
	}
	s.futures[tp] = f
	d.hosted++
	return f, nil
}

// checkEnd returns an error if the log is unusable or lacks its last records, which a copy would take for the work of compaction.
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

// CancelMove removes the future log of a partition. One in an offline directory is only forgotten.
func (s *Store) CancelMove(tp protocol.TopicPartition) error {
	if f, ok := s.Future(tp); !ok || f.Dir().Online() {
		return s.removeFrom(s.futures, tp, deleteDirSuffix)
	}
	_ = s.removeFrom(s.futures, tp, deleteDirSuffix) // its files stay as they are
	return nil
}

// CopyFrom copies the next records of l to its future log f. It first removes from f what l does not have any more after
// a truncation. It returns the number of bytes copied; 0 when f has everything. It does not take the reserve of f's disk.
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
	return n, errors.Join(err, f.deleteAs(l)) // also after a lack of space, because it may free some
}

// deleteAs gives the future log f the high watermark and the log start of l, and deletes its segments before that.
func (f *Log) deleteAs(l *Log) error {
	f.UpdateHighWatermark(l.HighWatermark())
	start := l.LogStartOffset()
	if start <= f.LogStartOffset() || start > f.HighWatermark() {
		return nil
	}
	unsaved := f.IncrementLogStartOffset(start) // without any space it counts in memory only
	_, err := f.DeleteSegmentsBefore(start)
	return errors.Join(unsaved, err)
}

// align truncates f to what it has in common with the log v, and starts it anew where v has no records that continue it.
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

// commonEnd returns the offset up to which a copy has the records of the log w. As between a leader and its followers, an
// offset and the leader epoch that wrote it identify a record (KIP-101).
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

// following reads the next records of l, as of v, that f does not have.
func (l *Log) following(v *view, f *Log) ([]byte, error) {
	s, err := l.read(v, f.LogEndOffset(), min(copyChunk, int(f.cfg.Load().SegmentBytes)), v.end(), true)
	if err != nil {
		return nil, err
	}
	return copyOf(s)
}

// appendCopy appends what following has read from a log that ends at end. It returns 0 if f has everything.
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
		// The log starts inside a batch, and so does the copy, which is empty.
		if err = f.TruncateFullyAndStartAt(first.BaseOffset()); err == nil {
			_, err = f.AppendAsFollower(b)
		}
	}
	return len(b), err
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

// catchUp copies until f has everything; false if l grows too fast.
func (f *Log) catchUp(l *Log) (bool, error) {
	for range 1000 {
		if n, err := f.CopyFrom(l); n == 0 || err != nil {
			return err == nil, err
		}
	}
	return false, nil
}

// FinishMove gives a log the files of its future log, and removes its old ones. It returns false if that is not possible
// at the moment. Appends wait while the last few records are copied; readers do not wait.
//
// Every step leaves a state from which the next start, also one of Apache Kafka, continues: first the old directory gets a
// name that ends in -delete, then, when that is durable, the new one loses its -future. What was on the disk in the old
// directory is on the disk in the new one before.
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
	if ok, err := f.catchUp(l); !ok { // with what was appended during the flush
		return false, err
	}
	f.files.Lock()
	defer f.files.Unlock()
	old, err := s.exchange(l, f)
	if err != nil {
		return false, err
	}
	s.Logger.Info().Stringer("partition", l.tp).Str("from", old.path).Str("to", l.Dir().path).Msg("the partition has moved to another log directory")
	if !old.Online() {
		return true, nil // its files may still have their names there: the next start removes them
	}
	if err := s.o.FS.SyncDir(old.path); err != nil {
		old.fail(fmt.Errorf("move %s out of %s: %w", l.tp, old.path, err))
		return true, nil
	}
	return true, l.dropSuffix()
}

// exchange copies the last records from l to f, gives l the files of f, and renames the directory that l had. Call with
// the files locks of both held.
func (s *Store) exchange(l, f *Log) (*Dir, error) {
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
	old, gone, existed := l.at.Load(), l.view.Load().segments, l.dirExists
	s.mu.Lock()
	if s.futures[l.tp] != f || s.logs[l.tp] != l { // somebody waits to delete one of them
		s.mu.Unlock()
		return nil, fmt.Errorf("the move of %s was given up: %w", l.tp, kerr.KafkaStorageError)
	}
	delete(s.futures, l.tp)
	old.dir.hosted--
	l.at.Store(f.at.Load())
	s.mu.Unlock()
	if end, ok := old.dir.cleanedTo(l.tp); ok {
		l.Dir().setCleaned(l.tp, end)
	}
	old.dir.forget(l.tp)
	f.failed.Store(&errClosed)
	l.recoveryPoint.Store(f.recoveryPoint.Load())
	l.snapshots, l.pending, l.writtenEpochs = f.snapshots, f.pending, f.writtenEpochs
	l.dirExists, l.unsynced, l.metaUnsynced = f.dirExists, f.unsynced, f.metaUnsynced
	copied := f.view.Load()
	l.change(func(v *view) {
		v.segments, v.tail, v.hasAborts = copied.segments, copied.tail, copied.hasAborts
		v.cuts++
	})
	if l.dirExists {
		l.Dir().addLog(l)
		l.queueLocked(0)
	}
	for _, seg := range gone {
		seg.Retire()
	}
	if !existed {
		return old.dir, nil
	}
	s.randMu.Lock()
	name := old.dir.path + "/" + renamedDirName(l.tp, s.rand, deleteDirSuffix)
	s.randMu.Unlock()
	err := retireDir(s.o.FS, old.Dir(), name)
	if err == nil {
		s.removeDirLater(name, old.dir, l.cfg.Load().FileDeleteDelayMs)
	} else if vfs.NoSpace(err) {
		err = old.dir.removeInPlace(old.Dir())
	}
	if err != nil { // the log has everything it needs in its new directory
		old.dir.fail(fmt.Errorf("move %s out of %s: %w", l.tp, old.dir.path, storageErr(err)))
	}
	return old.dir, nil
}

// dropSuffix gives the directory of what was a future log the partition's name. On Windows it keeps its name until the next
// start if somebody reads a file in it right now.
func (l *Log) dropSuffix() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.dirExists {
		l.home().SetDir(path.Join(l.Dir().path, l.tp.String()))
		return nil
	}
	name := path.Join(l.Dir().path, l.tp.String())
	for _, seg := range l.view.Load().segments {
		seg.Close()
	}
	err := l.patientFS().Rename(l.Path(), name)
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

// RecoverMove decides at the start what becomes of a partition with a future log. assigned is the directory in which the
// controller has the replica. If the future log has taken over already, it becomes the partition's log. Otherwise nothing
// happens: the move goes on if the log is there.
func (s *Store) RecoverMove(tp protocol.TopicPartition, assigned protocol.UUID) error {
	f, ok := s.Future(tp)
	if !ok || f.Err() != nil {
		return nil
	}
	l, current := s.Log(tp)
	if assigned.IsZero() && !current && s.AllOnline() && slices.Contains(s.retired, tp) { // below metadata.version 3.7 the controller has no directories
		assigned = f.Dir().ID()
	}
	if f.Dir().ID() != assigned {
		return nil
	}
	if current {
		if l.Dir().Online() && !f.supersedes(l) {
			return nil
		}
		suffix := deleteDirSuffix
		if l.view.Load().commonEnd(f.view.Load()) < l.LogEndOffset() { // the copy has taken over before it had everything
			suffix = strayDirSuffix
		}
		err := s.removeFrom(s.logs, tp, suffix)
		if err == nil {
			err = s.o.FS.SyncDir(l.Dir().path)
		}
		if err != nil {
			_ = l.fail("remove the old copy of", err)
		}
	}
	f.files.Lock()
	defer f.files.Unlock()
	if s.AllOnline() { // otherwise the old log may come back, and the next start must tell the two apart
		if err := f.dropSuffix(); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.futures, tp)
	s.logs[tp] = f
	s.Logger.Info().Stringer("partition", tp).Str("dir", f.Dir().path).Msg("the move of the partition to this log directory is complete")
	return nil
}

// supersedes reports whether f, a copy of l, has at least the records of l: the copy has taken over, and a crash has kept
// the old directory's name.
func (f *Log) supersedes(l *Log) bool {
	if l.Err() != nil {
		return false
	}
	copied, _ := f.LatestEpoch()
	epoch, _ := l.LatestEpoch()
	return cmp.Or(cmp.Compare(copied, epoch), cmp.Compare(f.LogEndOffset(), l.LogEndOffset())) >= 0
}

// AllOnline reports whether no log directory has failed.
func (s *Store) AllOnline() bool {
	return !slices.ContainsFunc(s.dirs, func(d *Dir) bool { return !d.Online() })
}
