package storage

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"sync"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/logdir"
)

// Open locks the log directories, reads their identity, removes the clean shutdown markers and loads every log except the
// metadata log. It does not choose among logs: a partition may have several, and a log that cannot be loaded has Err set. An
// unreadable directory is marked offline, provided that another one is readable.
//
// Errors: no readable directory, a lock that is held, a directory that is not formatted or belongs to another cluster or node, two
// directories with one id, a checkpoint of a newer release.
func Open(o Options) (_ *Store, err error) {
	o.defaults()
	if len(o.Dirs) == 0 {
		return nil, errors.New("no log directory is configured")
	}
	s := &Store{o: o, changed: make(chan struct{}, 1), corrupt: make(chan struct{}, 1), reconfigured: make(chan struct{}, 1), many: manyLogs,
		logs: map[protocol.TopicPartition][]*Log{}, hosted: map[*logdir.Dir]int{}, configs: map[LogConfig]*LogConfig{},
		cleaning: map[*Log]bool{}, uncleanable: map[*Log]error{}}
	s.cleanEnded = sync.NewCond(&s.cleanMu)
	s.owner, s.rand, s.stopping, s.cacheWindow = s, o.Rand, o.Stopping, o.CacheWindow
	s.producerBudget = o.Producers
	s.expirationMs = func() int64 { return o.ProducerExpiration().Milliseconds() }
	s.alerts, s.quarantineMs = o.Alerts, func() int64 { return o.QuarantineRetention().Milliseconds() }
	s.init(o.FS, o.MaxOpenFiles, o.Codecs, o.Log, o.Clocks)
	defer func() {
		if err != nil {
			s.unlock()
		}
	}()
	shared := &logdir.Options{FS: o.FS, Clocks: o.Clocks, Log: o.Log, Alerts: o.Alerts, NodeID: o.NodeID, ClusterID: o.ClusterID,
		NewID: func() protocol.UUID { return protocol.RandomUUID(o.Rand) }, Changed: s.healthChanged, Reserve: o.Reserve, Sharing: len(o.Dirs)}
	for _, name := range o.Dirs {
		d, err := logdir.Open(name, shared)
		if err != nil {
			return nil, err
		}
		s.workers = append(s.workers, &worker{dir: d, kick: make(chan struct{}, 1), due: make(chan struct{}, 1)})
		twin := slices.IndexFunc(s.dirs, func(other *logdir.Dir) bool { return other.ID() == d.ID() && !d.ID().IsZero() })
		if s.dirs = append(s.dirs, d); twin >= 0 {
			return nil, fmt.Errorf("log directories %s and %s have the same directory.id %s", s.dirs[twin].Path(), d.Path(), d.ID())
		}
	}
	var epochs []int64
	for _, d := range s.dirs {
		epoch := int64(-1)
		if d.Online() {
			if epoch, err = s.load(d); err != nil && !d.FailedBy(err) {
				return nil, err
			}
		}
		epochs = append(epochs, epoch)
	}
	if !slices.ContainsFunc(s.dirs, (*logdir.Dir).Online) {
		return nil, fmt.Errorf("none of the log directories can be used: %w", s.dirs[0].Err())
	}
	if s.epoch = epochs[0]; slices.Min(epochs) != slices.Max(epochs) {
		s.epoch = -1
	}
	return s, nil
}

// load loads the logs of d. It returns the broker epoch of the last shutdown; -1 unless that was clean and everything is still there.
func (s *Store) load(d *logdir.Dir) (epoch int64, err error) {
	found, err := d.Scan()
	if err != nil {
		return -1, err
	}
	for _, name := range found.Deleted {
		s.removeDirLater(name, d, 0)
	}
	for _, name := range slices.Sorted(maps.Keys(found.Cancelled)) {
		s.keepCancelled(cancelledLog{name, d, found.Cancelled[name]})
	}
	logs := make([]*Log, len(found.Logs))
	for i, e := range found.Logs {
		logs[i] = s.newLog(e.Partition, s.o.DefaultConfig(e.Partition.Topic), d, e.Path)
		logs[i].future.Store(e.Future)
		s.add(logs[i])
	}
	parallel(s.o.Loaders, len(logs), func(i int) {
		e := found.Logs[i]
		logs[i].loadOrFail(loadState{recoveryPoint: e.RecoveryPoint, logStart: e.LogStart, highWatermark: e.HighWatermark, clean: found.Clean, holes: found.Gaps,
			startTopics: found.StartTopics, knownStart: found.StartTopics != nil})
	})
	epoch = found.BrokerEpoch
	moved, digest := false, uint32(0)
	for i, l := range logs {
		d.Add(l.tp, l)
		if !found.Clean && l.lostItsTopicID() {
			if err := unlessNoSpace(s.Quarantine(l)); err != nil {
				return -1, err
			}
			l.Logger.Warn().Stringer("partition", l.tp).Str("renamed_to", l.Path()).
				Msg("unflushed log without a topic id quarantined, because it may belong to a deleted topic; " +
					"delete its directory when you no longer need its records")
			continue
		}
		digest += l.digest()
		moved = moved || found.StartTopics != nil && l.LogStartOffset() != found.Logs[i].LogStart
		if loss := d.Loss(l.tp); loss > 0 && l.Err() == nil && l.LogEndOffset() >= int64(loss) { // it was restored
			d.SetLoss(l.tp, logdir.NoLoss)
			epoch = -1
		}
		if l.Err() != nil {
			epoch = -1
		}
	}
	lost := slices.ContainsFunc(d.Incomplete(), func(tp protocol.TopicPartition) bool { return d.Loss(tp) != logdir.Copying })
	if lost || found.Digest != nil && *found.Digest != digest {
		epoch = -1
	}
	if lost || moved { // persist a lowered recovery point before any append, and a log start whose .deleted files were removed
		err = unlessNoSpace(d.WriteAll())
	}
	return epoch, err
}

// digest returns a hash of the log's partition, last leader epoch and end offset, or 0 for an empty log. The sum over a
// directory reveals whether a log was replaced after a clean shutdown, even by one with the same end offset.
func (l *Log) digest() uint32 {
	v := l.view.Load()
	if v.end() == v.start {
		return 0
	}
	epoch, _ := v.epochs.at(v.end() - 1)
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %d %d", l.tp, epoch, v.end()))
}

// lostItsTopicID reports whether a power failure before the first flush left the log with records but a torn
// partition.metadata. These records were never durable, and they may belong to a deleted topic with the same name. So may
// the start offset of a log that has lost both that file and its records.
func (l *Log) lostItsTopicID() bool {
	if l.Err() != nil || !l.TopicID().IsZero() || l.RecoveryPoint() > 0 || l.LogEndOffset() == 0 {
		return false
	}
	b, err := vfs.ReadFile(l.fs(), l.file(partitionMetaName), maxMetaFile)
	return err == nil && len(bytes.TrimRight(b, "\x00")) < metaSize || l.LogStartOffset() == l.LogEndOffset()
}

// loadOrFail loads one of the store's logs. If that fails, the log rejects every call, and its files and checkpointed offsets
// stay unchanged. Without those offsets, the next startup would treat the corruption as a torn write and truncate the log.
func (l *Log) loadOrFail(was loadState) {
	err := l.load(was)
	if short, ok := errors.AsType[*shortError](err); ok {
		l.Logger.Warn().Stringer("partition", l.tp).Int64("log_end", short.end).Int64("recovery_point", was.recoveryPoint).
			Msg("log ends below its recovery point: flushed records are missing")
		l.Dir().SetLoss(l.tp, logdir.Loss(was.recoveryPoint))
		if end, ok := l.Dir().CleanedTo(l.tp); ok {
			l.Dir().SetCleaned(l.tp, min(end, short.end))
		}
		was.wasShort = true
		was.recoveryPoint, was.clean, l.snapshots, l.pending = short.end, false, nil, nil
		err = l.load(was)
	}
	if err == nil || was.clean && errors.Is(l.Err(), errReload) && l.LogEndOffset() > 0 { // Reload recovers it, as after VerifyEnd
		return
	}
	if err = fmt.Errorf("%s: %w", l.tp, storageErr(err)); vfs.NoSpace(err) {
		err = &postponedError{err, was}
	}
	l.failed.Store(&err)
	l.startEmpty(0)
	l.recoveryPoint.Store(was.recoveryPoint)
	l.change(func(v *view) { v.start, v.highWatermark = was.logStart, was.highWatermark })
	l.Logger.Warn().Err(err).Msg("failed to load log; its files are left unchanged, and the replica serves neither reads nor writes")
	if _, corrupt := asCorrupt(err); !corrupt {
		l.Dir().WriteFailed(err)
	}
}
