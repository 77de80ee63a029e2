package storage

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"
	"syscall"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
)

// Open locks the directories, reads their identity, removes the clean shutdown markers and loads every partition but
// the quorum's. A directory that cannot be read is offline, if another one can be read. Errors: no readable directory,
// a lock that is held, a directory that is not formatted or belongs to another cluster or node, two directories with
// one id, a damaged checkpoint.
//
// A damaged partition is in the store with Err set, and refuses every call.
func Open(o Options) (_ *Store, err error) {
	o.defaults()
	s := &Store{o: o, offline: make(chan struct{}, 1), kick: make(chan struct{}, 1), reconfigured: make(chan struct{}, 1), due: make(chan struct{}, 1), epoch: -1, many: manyLogs,
		logs: map[protocol.TopicPartition]*Log{}, futures: map[protocol.TopicPartition]*Log{}, configs: map[LogConfig]*LogConfig{},
		namesakes: map[protocol.TopicPartition]*Log{}, cleaning: map[*Log]bool{}, uncleanable: map[*Log]error{}}
	s.cleanEnded = sync.NewCond(&s.cleanMu)
	s.store, s.rand, s.stopping = s, o.Rand, o.Stopping
	s.expirationMs = func() int64 { return o.ProducerExpiration().Milliseconds() }
	s.init(o.FS, o.MaxOpenFiles, o.Codecs, o.Log, o.Clocks)
	defer func() {
		if err != nil {
			s.unlock()
		}
	}()
	for _, name := range o.Dirs {
		d := newDir(s, path.Clean(name))
		s.dirs = append(s.dirs, d)
		if err := s.identify(d); err != nil && !d.failedBy(err) {
			return nil, err
		}
	}
	if !slices.ContainsFunc(s.dirs, (*Dir).Online) {
		if len(s.dirs) == 0 {
			return nil, errors.New("no log directory is configured")
		}
		return nil, fmt.Errorf("none of the log directories can be used: %w", s.dirs[0].Err())
	}
	var epochs []int64
	for _, d := range s.dirs {
		if !d.Online() {
			epochs = append(epochs, -1)
			continue
		}
		epoch, err := s.loadDir(d)
		if err != nil && !d.failedBy(err) {
			return nil, err
		}
		epochs = append(epochs, epoch)
	}
	if !slices.ContainsFunc(s.dirs, (*Dir).Online) {
		return nil, fmt.Errorf("none of the log directories can be read: %w", s.dirs[0].Err())
	}
	for tp, l := range s.namesakes {
		if other := s.logs[tp]; l.TopicID() == other.TopicID() || l.TopicID().IsZero() || other.TopicID().IsZero() {
			return nil, errTwice(other, l)
		}
	}
	if slices.Min(epochs) == slices.Max(epochs) {
		s.epoch = epochs[0]
	}
	return s, nil
}

func errTwice(a, b *Log) error {
	return fmt.Errorf("partition %s is in %s and in %s: move the older one out of its log directory", a.tp, a.Path(), b.Path())
}

// failedBy takes d offline if err comes from the operating system. Other errors are for the operator: the directory is in
// use, or belongs to another node.
func (d *Dir) failedBy(err error) bool {
	if _, ok := errors.AsType[syscall.Errno](err); !ok || errors.Is(err, vfs.ErrLocked) {
		return false
	}
	d.fail(err)
	return true
}

// identify locks d and checks that it belongs to this cluster and node.
func (s *Store) identify(d *Dir) error {
	_, err := s.o.FS.Stat(d.path)
	if isNotExist(err) {
		if err = s.o.FS.MkdirAll(d.path); err == nil {
			err = s.o.FS.SyncDir(path.Dir(d.path))
		}
	}
	if err != nil {
		d.fail(fmt.Errorf("%s: %w", d.path, err))
		return nil
	}
	lock, err := s.o.FS.Lock(path.Join(d.path, lockName))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("log directory %s is in use (%w): stop the broker that has it, or name another directory in log.dirs", d.path, err)
	}
	if err != nil {
		return fmt.Errorf("log directory %s: %w", d.path, err)
	}
	d.lock = lock
	m, err := ReadMetaProperties(s.o.FS, d.path)
	if errors.Is(err, ErrNotFormatted) && s.o.ClusterID != "" {
		s.randMu.Lock()
		m = MetaProperties{ClusterID: s.o.ClusterID, NodeID: s.o.NodeID, DirectoryID: protocol.RandomUUID(s.rand)}
		s.randMu.Unlock()
		if err := s.checkNoPartitions(d); err != nil {
			return err
		}
		err = WriteMetaProperties(s.o.FS, d.path, m, s.o.Clocks.Broker.Now())
	}
	if err != nil {
		return fmt.Errorf("log directory %s: %w", d.path, err)
	}
	switch {
	case s.o.ClusterID != "" && m.ClusterID != s.o.ClusterID:
		return fmt.Errorf("log directory %s belongs to cluster %q, not to %q as the other directories of this node: take it out of log.dirs, or empty it to start it anew", d.path, m.ClusterID, s.o.ClusterID)
	case m.NodeID != s.o.NodeID:
		return fmt.Errorf("log directory %s belongs to node %d, not to %d: set node.id=%d, or name the directories of this node in log.dirs", d.path, m.NodeID, s.o.NodeID, m.NodeID)
	}
	for _, other := range s.dirs {
		if other != d && !m.DirectoryID.IsZero() && other.id == m.DirectoryID {
			return fmt.Errorf("log directories %s and %s have the same directory.id %s", other.path, d.path, m.DirectoryID)
		}
	}
	if m.DirectoryID.IsZero() {
		s.randMu.Lock()
		m, err = GiveDirectoryID(s.o.FS, d.path, m, s.rand, s.o.Clocks.Broker.Now())
		s.randMu.Unlock()
		if err != nil {
			return fmt.Errorf("log directory %s: %w", d.path, err)
		}
		s.Logger.Info().Str("dir", d.path).Stringer("id", m.DirectoryID).Msg("the log directory was formatted before Kafka 3.7 and now has a directory id")
	}
	d.id = m.DirectoryID
	if f, err := vfs.OpenFlusher(s.o.FS, d.path); err == nil {
		d.flusher = f
	} else if !errors.Is(err, errors.ErrUnsupported) {
		d.fail(fmt.Errorf("%s: %w", d.path, err))
	}
	return nil
}

// checkNoPartitions refuses to format a directory that holds partitions: they may belong to another cluster or node.
func (s *Store) checkNoPartitions(d *Dir) error {
	entries, err := s.o.FS.ReadDir(d.path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if _, _, ok := parseDirName(e.Name()); ok && e.IsDir() {
			return fmt.Errorf("log directory %s holds %s but no meta.properties: %w", d.path, e.Name(), ErrNotFormatted)
		}
	}
	return nil
}

// loadDir loads the partitions of d and returns the broker epoch of its clean shutdown marker, -1 if there is none.
func (s *Store) loadDir(d *Dir) (epoch int64, err error) {
	marker := path.Join(d.path, cleanShutdownName)
	epoch = -1
	b, err := vfs.ReadFile(s.o.FS, marker, maxMetaFile)
	clean := err == nil
	if clean {
		epoch = parseCleanShutdown(b)
		// Remove the marker before anything else, so that a crash from here on counts as an unclean stop.
		if err := s.o.FS.Remove(marker); err != nil {
			return -1, err
		}
		if err := s.o.FS.SyncDir(d.path); err != nil {
			return -1, err
		}
	}
	points, err := d.checkpoint(recoveryPointName)
	if err != nil {
		return -1, err
	}
	starts, err := d.checkpoint(logStartName)
	if err != nil {
		return -1, err
	}
	marks, err := d.checkpoint(highWatermarkName)
	if err != nil {
		return -1, err
	}
	maps.Copy(d.saved, points)
	if err := d.loadCleaned(); err != nil {
		return -1, err
	}
	// The cleaner writes the recovery points before anything else, so an operator has removed them, as one does to make
	// Apache Kafka recover everything. Gaps in a compacted log are then no sign of lost bytes.
	holes := len(points) == 0 && len(d.cleaned) > 0
	entries, err := s.o.FS.ReadDir(d.path)
	if err != nil {
		return -1, err
	}
	var logs []*Log
	gone := map[protocol.TopicPartition]bool{}
	for _, e := range entries {
		if !e.IsDir() || isMetadataDir(e.Name()) {
			continue
		}
		tp, kind, ok := parseDirName(e.Name())
		switch {
		case !ok:
			s.Logger.Warn().Str("dir", d.path).Str("name", e.Name()).Msg("not a partition directory, left alone")
		case kind == dirStray:
			gone[tp] = true
			s.Logger.Warn().Str("dir", d.path).Str("name", e.Name()).Msg("a directory that was renamed because the cluster did not know its partition")
		case kind == dirDelete:
			gone[tp], s.retired = true, append(s.retired, tp)
			s.removeDirLater(path.Join(d.path, e.Name()), d, 0)
		case kind == dirFuture && s.logs[tp] != nil && s.logs[tp].Dir() == d:
			s.Logger.Warn().Str("dir", d.path).Str("name", e.Name()).Msg("a copy of a partition beside the partition itself, left alone")
		default:
			l, list := s.newLog(tp, s.o.DefaultConfig(tp.Topic), d), s.logs
			if kind == dirFuture {
				l, list = s.newFuture(tp, l.cfg.Load(), d, e.Name()), s.futures
			} else if list[tp] != nil {
				list = s.namesakes
			}
			if other := list[tp]; other != nil {
				return -1, errTwice(other, l)
			}
			list[tp] = l
			d.hosted++
			logs = append(logs, l)
		}
	}
	parallel(s.o.Loaders, len(logs), func(i int) {
		l := logs[i]
		state := loadState{recoveryPoint: points[l.tp], logStart: starts[l.tp], highWatermark: marks[l.tp], clean: clean, holes: holes}
		if err := l.load(state); err != nil {
			l.markDamaged(err, state)
		}
	})
	for _, l := range logs {
		d.logs[l.tp] = l
		if err := l.Err(); err != nil {
			if _, corrupt := asCorrupt(err); !corrupt {
				d.fail(err) // a disk error, not damaged bytes
				return -1, nil
			}
		}
	}
	for tp := range gone {
		if d.logs[tp] == nil { // otherwise the partition was created again
			d.forget(tp)
		}
	}
	for tp, hw := range marks {
		if d.logs[tp] == nil && !gone[tp] && !isMetadataDir(tp.String()) && hw > 0 {
			d.missing[tp] = hw
			epoch = -1 // not all that was there at the stop is there now, so it does not count as clean (KIP-966)
			s.Logger.Warn().Str("dir", d.path).Stringer("partition", tp).Int64("high_watermark", hw).Msg("the directory of a partition has vanished")
		}
	}
	return epoch, nil
}

// markDamaged makes a log that could not be loaded refuse every call. Its files stay as they are, and so do its offsets in the
// checkpoints: without them the next start would take the damage for a torn end, and truncate the log.
func (l *Log) markDamaged(err error, was loadState) {
	err = fmt.Errorf("%s: %w", l.tp, storageErr(err))
	l.failed.Store(&err)
	l.startEmpty(0)
	l.recoveryPoint.Store(was.recoveryPoint)
	l.change(func(v *view) { v.start, v.highWatermark = was.logStart, was.highWatermark })
	l.Logger.Error().Err(err).Str("partition", l.home().Partition).Str("dir", l.Dir().path).
		Msg("the log is damaged and refuses every request; its files are left as they are. With the broker stopped, move its directory away " +
			"to have it copied from the leader, or remove " + recoveryPointName + " to lose the records from the damage on")
}
