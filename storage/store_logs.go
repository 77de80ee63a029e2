package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// A partition usually has one log. It also has a future log while it moves to another log directory, and after disk faults it
// can have a log in every directory. The store only lists these logs; package broker/replica/lifecycle decides which one is
// the replica.

// LogsOf returns all logs of a partition. The caller must not modify the slice.
func (s *Store) LogsOf(tp protocol.TopicPartition) []*Log {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.logs[tp]
}

// Log returns the first log of a partition that is not a future log, and whether there is one.
func (s *Store) Log(tp protocol.TopicPartition) (*Log, bool) { return first(s.LogsOf(tp), false) }

// Future returns the future log of a partition, and whether there is one.
func (s *Store) Future(tp protocol.TopicPartition) (*Log, bool) { return first(s.LogsOf(tp), true) }

func first(logs []*Log, future bool) (*Log, bool) {
	for _, l := range logs {
		if l.IsFuture() == future {
			return l, true
		}
	}
	return nil, false
}

// All yields the logs that exist at the time of the call, sorted, without future logs.
func (s *Store) All() iter.Seq2[protocol.TopicPartition, *Log] {
	return s.sorted(func(l *Log) bool { return !l.IsFuture() })
}

// Futures is like All, but yields only future logs.
func (s *Store) Futures() iter.Seq2[protocol.TopicPartition, *Log] { return s.sorted((*Log).IsFuture) }

// AllAndFutures is like All, but includes future logs.
func (s *Store) AllAndFutures() iter.Seq2[protocol.TopicPartition, *Log] {
	return s.sorted(func(*Log) bool { return true })
}

func (s *Store) sorted(keep func(*Log) bool) iter.Seq2[protocol.TopicPartition, *Log] {
	var logs []*Log
	s.mu.RLock()
	for _, list := range s.logs {
		for _, l := range list {
			if keep(l) {
				logs = append(logs, l)
			}
		}
	}
	s.mu.RUnlock()
	slices.SortStableFunc(logs, func(a, b *Log) int { return a.tp.Compare(b.tp) })
	return func(yield func(protocol.TopicPartition, *Log) bool) {
		for _, l := range logs {
			if !yield(l.tp, l) {
				return
			}
		}
	}
}

// Partitions returns, sorted, the partitions that have a log or a logdir.Loss.
func (s *Store) Partitions() []protocol.TopicPartition {
	s.mu.RLock()
	list := slices.Collect(maps.Keys(s.logs))
	s.mu.RUnlock()
	for _, d := range s.dirs {
		list = append(list, d.Incomplete()...)
	}
	slices.SortFunc(list, protocol.TopicPartition.Compare)
	return slices.Compact(list)
}

// Hosted returns the number of logs in a directory.
func (s *Store) Hosted(d *logdir.Dir) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.hosted[d]
}

func (s *Store) newLog(tp protocol.TopicPartition, cfg LogConfig, d *logdir.Dir, name string) *Log {
	return newLog(&s.env, tp, name, d, s.shareConfig(cfg))
}

func (s *Store) add(l *Log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logs[l.tp] = append(slices.Clip(s.logs[l.tp]), l)
	s.hosted[l.Dir()]++
}

// unlist removes a log from the store's lists, and reports whether it was there.
func (s *Store) unlist(l *Log) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unlistLocked(l)
}

func (s *Store) unlistLocked(l *Log) bool {
	logs := s.logs[l.tp]
	i := slices.Index(logs, l)
	if i < 0 {
		return false
	}
	s.hosted[l.Dir()]--
	if s.logs[l.tp] = slices.Concat(logs[:i], logs[i+1:]); len(logs) == 1 {
		delete(s.logs, l.tp)
	}
	return true
}

// Create creates the log of a partition in dir, nil for the first directory, or returns the existing one if it has the same topic id.
// Nothing is written before the first append. Calls for one partition must not overlap.
//
// Errors: KAFKA_STORAGE_ERROR when the directory is offline; INCONSISTENT_TOPIC_ID when there is a log of another topic with that name.
func (s *Store) Create(tp protocol.TopicPartition, topicID protocol.UUID, cfg LogConfig, dir *logdir.Dir) (*Log, error) {
	if err := protocol.CheckTopicName(tp.Topic); err != nil || tp.Partition < 0 {
		return nil, fmt.Errorf("partition %s: %w", tp, kerr.InvalidTopicException)
	}
	if l, ok := s.Log(tp); ok {
		if err := l.Err(); err != nil {
			return nil, err
		}
		if err := l.SetTopicID(topicID); err != nil {
			return nil, err
		}
		l.SetConfig(cfg)
		return l, nil
	}
	if dir == nil {
		dir = s.dirs[0]
	}
	l := s.newLog(tp, cfg, dir, dir.Path()+"/"+tp.String())
	if err := l.Err(); err != nil {
		return nil, err
	}
	l.configured.Store(true)
	if !topicID.IsZero() {
		l.topicID.Store(&topicID)
	}
	s.add(l)
	return l, nil
}

// Delete removes a log: its directory is renamed now and removed after file.delete.delay.ms. A Slice that was read before stays
// readable. The log rejects every other call from now on. In an offline directory the files stay as they are.
func (s *Store) Delete(l *Log) error { return s.remove(l, fateDeleted) }

// Quarantine is like Delete, for a log that may be the only copy of its records: the directory is renamed to end in -stray
// and stays until an operator removes it. If there is no space for the rename, Quarantine returns an error and can be called
// again.
func (s *Store) Quarantine(l *Log) error { return s.remove(l, fateStray) }

// QuarantineCancelled is like Quarantine, for a replica whose reassignment was cancelled. Its records are most likely redundant, so
// the directory is removed after Options.QuarantineRetention, or as soon as the disk is full.
func (s *Store) QuarantineCancelled(l *Log) error { return s.remove(l, fateCancelled) }

// fate is what becomes of the directory of a removed log.
type fate int8

const (
	fateDeleted fate = iota
	fateStray
	fateCancelled
)

func (s *Store) remove(l *Log, f fate) error {
	if !s.unlist(l) {
		return nil
	}
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed.Store(&errClosed)
	l.closeFiles(errClosed)
	l.producers.Release()
	d := l.Dir()
	if !d.Online() {
		return nil
	}
	if _, err := s.o.FS.Stat(l.Path()); isNotExist(err) {
		d.Remove(l.tp)
		return nil
	}
	// On Windows, a directory with open files is moved file by file. partition.metadata moves last, so that after a crash the
	// remaining files can still be matched to their topic.
	name, err := "", fs.ErrExist
	for try := 0; try < 100 && errors.Is(err, fs.ErrExist); try++ { // with a fixed seed, each start chooses the same names
		name = s.retiredPath(d, l.tp, f)
		err = retireDir(s.o.FS, l.Path(), name)
	}
	switch {
	case vfs.NoSpace(err) && f != fateStray:
		d.Remove(l.tp)
		if err := s.removeInPlace(d, l.Path()); err != nil {
			return l.fail("delete", err)
		}
		return nil
	case vfs.NoSpace(err): // it stays listed, closed, so that no other log takes its directory
		s.add(l)
		return l.failUnlessNoSpace("quarantine", err)
	case err != nil:
		return l.fail("delete", err)
	}
	l.home().SetDir(name)
	d.Remove(l.tp)
	switch f {
	case fateDeleted:
		s.removeDirLater(name, d, l.cfg.Load().FileDeleteDelayMs)
	case fateCancelled:
		s.keepCancelled(cancelledLog{name, d, s.nowMs()})
	}
	return nil
}

func (s *Store) retiredPath(d *logdir.Dir, tp protocol.TopicPartition, f fate) string {
	switch f {
	case fateDeleted:
		return s.uniquePath(d, tp, logdir.Deleted)
	case fateStray:
		return s.uniquePath(d, tp, logdir.Stray)
	}
	s.randMu.Lock()
	defer s.randMu.Unlock()
	return path.Join(d.Path(), logdir.CancelledName(tp, s.nowMs(), s.rand))
}

func (s *Store) uniquePath(d *logdir.Dir, tp protocol.TopicPartition, kind logdir.Kind) string {
	s.randMu.Lock()
	defer s.randMu.Unlock()
	return path.Join(d.Path(), logdir.UniqueName(tp, kind, s.rand))
}

// Reload replaces a log that failed at runtime because its files changed with a log loaded from whatever remains on the disk,
// and records a logdir.Loss. It also loads a log that the disk was too full to load. It does nothing for any other log.
func (s *Store) Reload(l *Log) error {
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	d, at := l.Dir(), l.Offsets()
	if errors.As(l.Err(), new(*segment.OverlapError)) { // loading would not notice it, so the log stays unreadable
		return nil
	}
	postponed, retry := errors.AsType[*postponedError](l.Err())
	if !d.Online() || !retry && !errors.Is(l.Err(), errReload) || !s.unlist(l) {
		return nil
	}
	l.closeFiles(errClosed)
	l.producers.Release()
	was := loadState{recoveryPoint: l.RecoveryPoint(), logStart: at.Start, highWatermark: at.HighWatermark, knownStart: true}
	if retry {
		was = postponed.state
	}
	loss := d.Loss(l.tp)
	if loss == logdir.NoLoss {
		loss = logdir.Loss(at.End)
	}
	d.SetLoss(l.tp, loss)
	if _, err := s.o.FS.Stat(l.Path()); isNotExist(err) {
		d.Remove(l.tp)
		return nil
	}
	fresh := s.newLog(l.tp, l.Config(), d, l.Path())
	fresh.future.Store(l.IsFuture())
	fresh.topicID.Store(l.topicID.Load())
	if fresh.loadOrFail(was); loss != logdir.NoLoss {
		d.SetLoss(l.tp, loss)
	}
	d.Add(l.tp, fresh)
	s.add(fresh)
	return unlessNoSpace(d.WriteAll())
}

// presenceChecks is how many logs one round of checkPresence covers.
const presenceChecks = 256

// checkPresence detects log directories and logs that were removed while in use, since writes to their open files would keep
// succeeding. It checks the first presenceChecks logs of queue and returns the rest. If queue is empty, it starts over with
// all logs in dirs.
func (s *Store) checkPresence(dirs []*logdir.Dir, queue []*Log) []*Log {
	for _, d := range dirs {
		_ = d.CheckPresent() // it raises an alert
	}
	if len(queue) == 0 {
		for _, l := range s.sorted(func(l *Log) bool { return slices.Contains(dirs, l.Dir()) }) {
			queue = append(queue, l)
		}
	}
	n := min(len(queue), presenceChecks)
	for _, l := range queue[:n] {
		l.checkPresent()
	}
	return queue[n:]
}

// CheckPresence checks all logs at once for files that were removed while in use. Run does the same for a few logs at a time.
func (s *Store) CheckPresence() {
	for queue := s.checkPresence(s.dirs, nil); len(queue) > 0; {
		queue = s.checkPresence(s.dirs, queue)
	}
}
