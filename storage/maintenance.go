package storage

import (
	"errors"
	"iter"
	"slices"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/logdir"
)

// FlushDirty flushes every log with unflushed changes and then writes the recovery points.
func (s *Store) FlushDirty() error { return s.flushDirty(s.dirs) }

// logsIn is like All, but only for the logs in dirs. Like the other functions here that take dirs, it accesses no other disk.
func (s *Store) logsIn(dirs []*logdir.Dir) iter.Seq2[protocol.TopicPartition, *Log] {
	return s.sorted(func(l *Log) bool { return !l.IsFuture() && slices.Contains(dirs, l.Dir()) })
}

func (s *Store) flushDirty(dirs []*logdir.Dir) error {
	var dirty, others []*Log
	s.dirtyMu.Lock()
	for _, l := range s.dirty {
		if slices.Contains(dirs, l.Dir()) {
			dirty = append(dirty, l)
		} else {
			others = append(others, l)
		}
	}
	if s.dirty = others; len(others) == 0 {
		s.bytes = 0
	}
	s.dirtyMu.Unlock()
	for _, l := range dirty {
		s.unqueue(l)
	}
	errs := s.flushAll(dirty, false)
	for _, d := range dirs {
		if d.Online() {
			errs = append(errs, d.WriteChanged(logdir.Losses, logdir.LogStarts, logdir.RecoveryPoints))
		}
	}
	return errors.Join(errs...)
}

// manyLogs is the number of logs at which one sync of the file system becomes cheaper than an fsync for each log.
const manyLogs = 12

// flushAll flushes logs even if their recovery point is at the log end: a sealed segment's index, a snapshot or an
// epoch may be unwritten.
func (s *Store) flushAll(logs []*Log, closing bool) (errs []error) {
	byDir := map[*logdir.Dir][]*Log{}
	for _, l := range logs {
		byDir[l.Dir()] = append(byDir[l.Dir()], l)
	}
	for _, w := range s.workers {
		if logs := byDir[w.dir]; len(logs) > 0 {
			errs = append(errs, s.flushIn(w, logs, closing)...)
		}
	}
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

func (s *Store) flushIn(w *worker, logs []*Log, closing bool) []error {
	w.flushMu.Lock()
	defer w.flushMu.Unlock()
	if w.dir.Flusher() != nil && len(logs) >= s.many {
		return []error{s.flushTogether(w.dir, logs, closing)}
	}
	workers, results := 1, make([]error, len(logs))
	if closing && s.o.Closers != nil {
		workers = s.o.Closers()
	}
	parallel(workers, len(logs), func(i int) { results[i] = logs[i].flushAnyway(closing) })
	return results
}

func (l *Log) flushAnyway(closing bool) error {
	l.files.Lock()
	defer l.files.Unlock()
	if l.failed.Load() != nil {
		return nil
	}
	return l.flush(closing)
}

func (s *Store) unqueue(l *Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.dirtyMu.Lock()
	defer s.dirtyMu.Unlock()
	l.queued = false
}

// flushOverdue flushes the logs in d whose flush.ms has elapsed.
func (s *Store) flushOverdue(d *logdir.Dir) {
	s.dirtyMu.Lock()
	dirty := slices.Clone(s.dirty)
	s.dirtyMu.Unlock()
	now := s.nowMs()
	for _, l := range dirty {
		if l.Dir() == d && now-l.lastFlushMs.Load() >= l.cfg.Load().FlushMs {
			_ = l.Flush(l.LogEndOffset()) // a failure takes the directory offline
		}
	}
}

// DeleteOldSegments applies retention to every log whose topic configuration is known and returns the number of
// segments deleted.
func (s *Store) DeleteOldSegments() int { return s.deleteOldSegments(s.dirs) }

func (s *Store) deleteOldSegments(dirs []*logdir.Dir) (n int) {
	for _, l := range s.logsIn(dirs) {
		if l.Err() != nil || !l.configured.Load() || s.beingCleaned(l) {
			continue
		}
		k, err := l.DeleteOldSegments()
		n += k
		if err != nil {
			s.Logger.Warn().Err(err).Str("partition", l.home().Partition).Msg("failed to apply retention; old segments stay until the next check")
		} else if k > 0 {
			s.Logger.Debug().Str("partition", l.home().Partition).Int("segments", k).Int64("log_start", l.LogStartOffset()).Msg("old segments deleted")
		}
	}
	return n
}

// ExpireProducers removes producers that have written nothing for producer.id.expiration.ms, in every log.
func (s *Store) ExpireProducers() { s.expireProducers(s.dirs) }

func (s *Store) expireProducers(dirs []*logdir.Dir) {
	for _, l := range s.logsIn(dirs) {
		l.ExpireProducers(s.expirationMs())
	}
}

// RemoveDue removes the deleted files and directories whose delay has elapsed on the broker clock. In a full log directory it
// removes them without delay.
func (s *Store) RemoveDue() { s.removeDue(s.dirs) }

func (s *Store) removeDue(dirs []*logdir.Dir) {
	now, full := s.nowMs(), slices.DeleteFunc(slices.Clone(dirs), func(d *logdir.Dir) bool { return !d.Full() })
	s.laterMu.Lock()
	var due []removal
	s.later = slices.DeleteFunc(s.later, func(r removal) bool {
		if r.dueMs <= now && slices.Contains(dirs, r.dir) || slices.Contains(full, r.dir) {
			due = append(due, r)
			return true
		}
		return false
	})
	s.laterMu.Unlock()
	// The log start offsets are written before the files are deleted, or as soon as the deletion has freed the space.
	// Otherwise a restart after a crash could not distinguish deleted segments from missing ones.
	writeStarts := func() {
		for _, d := range s.dirs {
			if d.Online() && slices.ContainsFunc(due, func(r removal) bool { return r.dir == d }) {
				_ = d.WriteChanged(logdir.LogStarts) // a failure is logged
			}
		}
	}
	writeStarts()
	defer writeStarts()
	for _, r := range due {
		var err error
		switch {
		case !r.dir.Online(): // its checkpoints are not current; the next start removes the files
		case !r.whole:
			err = s.o.FS.Remove(r.name)
		default:
			// As long as a checkpoint contains the partition, its directory must exist under some name, or the next
			// start would report it as missing.
			if err = r.dir.WriteRemovals(); err == nil {
				err = s.o.FS.RemoveAll(r.name)
			} else if vfs.NoSpace(err) { // free the space of its files now, and remove the directory later
				err = removeFilesIn(s.o.FS, r.name)
				s.removeDirLater(r.name, r.dir, s.o.FlushInterval.Milliseconds())
			}
		}
		if err != nil && !isNotExist(err) {
			s.Logger.Warn().Err(err).Str("file", r.name).Msg("failed to remove a deleted file; it may still use disk space")
		}
	}
}

func removeFilesIn(fsys vfs.FS, dir string) error {
	files, err := fsys.ReadDir(dir)
	for _, f := range files {
		err = errors.Join(err, fsys.RemoveAll(dir+"/"+f.Name()))
	}
	return err
}

// WriteCheckpoints writes high watermarks, log starts and recovery points of every directory.
func (s *Store) WriteCheckpoints() error {
	var errs []error
	for _, d := range s.dirs {
		if d.Online() {
			errs = append(errs, d.WriteAll())
		}
	}
	return errors.Join(errs...)
}
