package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/latency"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/producer"
	"github.com/dohle-io/dohle/storage/segment"
)

// LogOptions are the options of OpenLog.
type LogOptions struct {
	FS           vfs.FS
	Clocks       clock.Clocks
	Log          zerolog.Logger
	Codecs       *compress.Codecs
	Rand         *rand.Rand // source for segment.jitter.ms; nil uses a fixed seed
	Dir          string     // the partition's own directory
	Partition    protocol.TopicPartition
	TopicID      protocol.UUID // zero: no partition.metadata
	Config       LogConfig
	MaxOpenFiles int             // default 64
	Stopping     <-chan struct{} // closed at shutdown, to stop writes from waiting for disk space

	// RecoveryPoint is the offset below which everything is known to be on disk: corruption there is an error, not a torn tail.
	RecoveryPoint int64
	LogStart      int64 // the log start offset known to the caller, or 0
	Clean         bool  // the last shutdown flushed everything, and RecoveryPoint is the log end offset
}

// Log is the log of one partition. It is safe for concurrent use; the package comment describes its locks.
type Log struct {
	*env
	tp      protocol.TopicPartition
	at      atomic.Pointer[location] // changed with files and mu held
	topicID atomic.Pointer[protocol.UUID]
	failed  atomic.Pointer[error] // why every call is rejected: unreadable or closed

	cfg        atomic.Pointer[LogConfig]
	future     atomic.Bool // see IsFuture
	configured atomic.Bool // cfg is the topic's real config; until then, retention and compaction skip the log

	cleanRejectedMs   atomic.Int64 // when the last cleaner pass ran out of disk space; 0 after a successful pass
	cleanRejectedFree atomic.Int64 // free bytes on the disk before that pass

	view     atomic.Pointer[view]
	caughtUp caughtUp

	faults                   atomic.Pointer[faults] // nil if there are none; this and the next three fields change under faultsMu
	replayedFrom, replayedTo atomic.Int64           // see replaying
	faultsUnsaved            atomic.Bool            // the file of the faults is not current
	quarantined              atomic.Bool            // the directory may have quarantined files

	// files is held by any operation that writes, renames or removes the log's files: flush, truncation, retention, the
	// cleaner, deletion. Appends do not take it: they only write at the active segment's end and create the next segment.
	files         sync.Mutex
	recoveryPoint atomic.Int64 // everything below is on the disk; changed with files held
	lastFlushMs   atomic.Int64 // broker time
	syncedCuts    atomic.Int64 // view.cuts at the last flush; segment removals up to then are durable
	writtenEpochs epochs       // the contents of leader-epoch-checkpoint
	unwritten     atomic.Bool  // the last flush ran out of space for some files
	startUnsaved  bool         // IncrementLogStartOffset ran out of space for the checkpoint
	manifest      manifestState

	epochsMu    sync.Mutex  // held while leader-epoch-checkpoint is written; taken after files and mu
	epochsAhead atomic.Bool // the file differs from writtenEpochs, so the next flush must write it

	// mu is held by any operation that adds or removes records. Lock order: files, then mu.
	mu           sync.Mutex
	producers    producer.States
	snapshots    []int64           // offsets of the snapshot files, ascending
	pending      []pendingSnapshot // taken at a roll, not written yet
	dirExists    bool              // the directory exists
	unsynced     names
	metaUnsynced bool // partition.metadata is not durable
	metaMissing  bool // there was no space for partition.metadata
	queued       bool // the log is in the store's list of logs to flush

	// publish is held while the next view is built. It is taken after mu, and no I/O happens under it.
	publish sync.Mutex
	txns    producer.Transactions
}

// location is the directory that holds a log's files, shared by the log's segments. A log gets a new location when it moves
// to another log directory (move.go).
type location struct {
	segment.Home
	dir *logdir.Dir
}

// names says which directory entries may not be durable yet.
type names uint8

const (
	namesSynced    names = iota
	entriesChanged       // entries in the partition's directory
	dirCreated           // those, and the entry of the partition's directory in its parent
)

// env is shared by all logs of a store.
type env struct {
	segment.Shared
	clocks       clock.Clocks
	owner        owner
	cacheWindow  int64        // see Options.CacheWindow
	expirationMs func() int64 // producer.id.expiration.ms; if it returns 0, no producer expires while loading
	stopping     <-chan struct{}
	flushes      latency.Histogram

	producerBudget *budget.Budget // nil: no limit

	alerts       *alert.Set
	quarantineMs func() int64 // quarantine retention; nil for a log opened by OpenLog, which has no quarantine
	truncated    atomic.Int64 // see Store.TruncatedCommitted
	faultsMu     sync.Mutex   // taken after the locks of a log

	randMu sync.Mutex
	rand   *rand.Rand
}

// owner does the background work of logs: a Store, or noOwner.
type owner interface {
	queue(l *Log, bytes int) // l has unflushed changes; its mu is held
	kickFlush()
	removeLater(name string, d *logdir.Dir, delayMs int64) error
	RemoveDue()
	shareConfig(LogConfig) *LogConfig // one pointer for equal configs, so that 10,000 partitions do not hold 10,000 copies
	healthChanged()
	corrupted()
}

type pendingSnapshot struct {
	offset int64
	bytes  []byte
}

func (e *env) init(fs vfs.FS, maxOpenFiles int, codecs *compress.Codecs, log zerolog.Logger, clocks clock.Clocks) {
	e.Shared = segment.Shared{Files: segment.NewFiles(fs, maxOpenFiles), Codecs: codecs, Logger: log, NowMs: e.nowMs}
	e.clocks = clocks
}

func (e *env) nowMs() int64 { return clock.Millis(e.clocks.Broker.Now()) }

func newLog(e *env, tp protocol.TopicPartition, path string, d *logdir.Dir, cfg *LogConfig) *Log {
	l := &Log{env: e, tp: tp}
	at := &location{Home: segment.Home{Shared: &e.Shared, Partition: tp.String(), ReadFailed: d.ReadFailed}, dir: d}
	at.SetDir(path)
	if l.repairable() {
		at.SetOwner((*segmentOwner)(l))
	}
	l.at.Store(at)
	l.setConfig(cfg)
	l.startEmpty(0)
	return l
}

func (l *Log) jitter() int64 {
	c := l.cfg.Load()
	most := min(c.SegmentJitterMs, c.SegmentMs)
	if most <= 0 {
		return 0
	}
	l.randMu.Lock()
	defer l.randMu.Unlock()
	return l.rand.Int64N(most)
}

func (l *Log) fs() vfs.FS { return l.Files.FS() }

func (l *Log) file(name string) string { return l.home().Path(name) }

// Err returns the reason why the log rejects every call: it is corrupt or closed, or its directory is offline. It wraps
// KAFKA_STORAGE_ERROR. It is nil for a healthy log.
func (l *Log) Err() error {
	if err := l.failed.Load(); err != nil {
		return *err
	}
	if err := l.Dir().Err(); err != nil {
		return fmt.Errorf("log dir %s is offline: %w", l.Dir().Path(), storageErr(err))
	}
	return nil
}

// fail takes the whole directory offline after a failed disk operation, because it is not known what the disk holds then. A missing
// file concerns only this log. It returns err with the operation, the partition and the directory added.
func (l *Log) fail(op string, err error) error {
	err = l.describe(op, err)
	if isNotExist(err) && l.Dir().CheckPresent() == nil {
		l.needsReload(err)
	} else {
		l.Dir().Fail(err)
	}
	return err
}

// needsReload takes the log out of service because its files are not what it expects; see Store.Reload.
func (l *Log) needsReload(err error) {
	if why := fmt.Errorf("%w: %w", errReload, err); l.failed.CompareAndSwap(nil, &why) {
		l.Logger.Warn().Err(err).Stringer("partition", l.tp).Msg("log files are missing records or were modified outside the broker; loading the log again")
		l.owner.healthChanged()
	}
}

// checkPresent calls needsReload if the log's directory or its active segment has been removed.
func (l *Log) checkPresent() {
	if !l.files.TryLock() { // the lock prevents renames during the check
		return
	}
	defer l.files.Unlock()
	if l.Err() != nil || !l.hasDir() {
		return
	}
	name := l.Path()
	if v := l.view.Load(); v.tail.Size > 0 {
		name = l.file(segment.Name(v.active().Base(), segment.LogSuffix))
	}
	if _, err := l.fs().Stat(name); isNotExist(err) {
		_ = l.fail("check", err)
	}
}

// VerifyEnd reads the last batch headers of a newly loaded log, whose end offset and epochs may come from checkpoints. If the
// batches end at a different offset, the log is marked for Store.Reload. If they contradict the leader epochs, the epochs are
// rebuilt.
func (l *Log) VerifyEnd() {
	if l.verifyEnd(); l.knownFaults().epochs {
		_ = l.withView(l.rebuildEpochs) // Store.Settle tries again
	}
}

func (l *Log) verifyEnd() {
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.view.Load()
	if l.Err() != nil || v.tail.Size == 0 {
		return
	}
	last := v.part(len(v.segments) - 1)
	if end, err := last.ReadEnd(); err != nil && last.InMemory() { // recovery has verified the batches, but not the epochs of older segments
		_ = last.Inspect(nil) // Inspect records any corruption in the log's faults
	} else if err != nil || end != v.end() {
		_ = l.activateLocked() // it distinguishes a corrupt index from a short log, and reports the latter
	}
}

// IsFuture reports whether the log is the target of a move between log directories.
func (l *Log) IsFuture() bool { return l.future.Load() }

// Loss returns the kind of data loss recorded for this log, or logdir.NoLoss.
func (l *Log) Loss() logdir.Loss { return l.Dir().Loss(l.tp) }

// MarkComplete clears Loss and signals the Store.OfflineDirs channel, whose receiver makes the change durable.
func (l *Log) MarkComplete() {
	l.Dir().SetLoss(l.tp, logdir.NoLoss)
	l.owner.healthChanged()
}

// Admit is logdir.Dir.Admit for the log's directory.
func (l *Log) Admit(bytes int) error { return l.Dir().Admit(bytes) }

func (l *Log) describe(op string, err error) error {
	return fmt.Errorf("%s %s in %s: %w", op, l.tp, l.Dir().Path(), storageErr(err))
}

// Partition returns the topic and partition of the log.
func (l *Log) Partition() protocol.TopicPartition { return l.tp }

// TopicID returns the id of the topic that the directory belongs to; zero when not known.
func (l *Log) TopicID() protocol.UUID {
	if id := l.topicID.Load(); id != nil {
		return *id
	}
	return protocol.UUID{}
}

// SetTopicID sets the topic id of a log that was found without partition.metadata. If the log has a different id, the
// error is INCONSISTENT_TOPIC_ID.
func (l *Log) SetTopicID(id protocol.UUID) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if have := l.TopicID(); !have.IsZero() {
		if have != id {
			return fmt.Errorf("%s has topic id %s, not %s: %w", l.tp, have, id, kerr.InconsistentTopicID)
		}
		return nil
	}
	l.topicID.Store(&id)
	if !l.dirExists {
		return nil
	}
	return l.writePartitionMetaLocked()
}

// Dir is the log directory that holds the log.
func (l *Log) Dir() *logdir.Dir { return l.at.Load().dir }

func (l *Log) home() *segment.Home { return &l.at.Load().Home }

// Path returns the partition's own directory. It exists from the first append on.
func (l *Log) Path() string { return l.home().Dir() }

// Config returns the configuration that was last set.
func (l *Log) Config() LogConfig { return *l.cfg.Load() }

// SetConfig changes the topic's configuration, beginning with the next append.
func (l *Log) SetConfig(c LogConfig) {
	defer l.configured.Store(true)
	if *l.cfg.Load() != c {
		l.setConfig(l.owner.shareConfig(c))
	}
}

func (l *Log) setConfig(c *LogConfig) {
	l.cfg.Store(c)
	l.home().IndexInterval.Store(c.IndexIntervalBytes)
}

// RecoveryPoint is the offset below which everything is on the disk.
func (l *Log) RecoveryPoint() int64 { return l.recoveryPoint.Load() }

// ensureDirLocked creates the partition's directory and partition.metadata before the first record is written.
func (l *Log) ensureDirLocked() error {
	if l.dirExists {
		return nil
	}
	if err := l.Dir().BeforeCreate(l.tp); err != nil {
		return err
	}
	if _, err := l.fs().Stat(l.home().Dir()); err == nil {
		return l.rejectName(errors.New("the directory belongs to another topic whose name differs only in case"))
	}
	err := l.fs().MkdirAll(l.home().Dir())
	if errors.Is(err, fs.ErrInvalid) { // a topic such as aux.events on Windows
		return l.rejectName(err)
	}
	if err != nil {
		return l.failUnlessNoSpace("create directory of", err)
	}
	// No atomic rename is needed: the directory is new, and a torn file in it means that it was never flushed.
	if id := l.TopicID(); !id.IsZero() {
		if err := vfs.WriteFile(l.fs(), l.file(partitionMetaName), l.encodeMeta(), false); err != nil {
			if vfs.NoSpace(err) && l.fs().RemoveAll(l.home().Dir()) == nil {
				return l.failUnlessNoSpace("write partition.metadata of", err)
			}
			return l.fail("write partition.metadata of", err)
		}
		l.metaUnsynced = true
	}
	l.dirExists, l.unsynced = true, dirCreated
	l.Dir().Add(l.tp, l)
	l.queueLocked(0)
	return nil
}

// rejectName returns the error for a partition whose name is not usable as a directory name on this file system. The log
// directory stays online.
func (l *Log) rejectName(why error) error {
	l.Logger.Warn().Err(why).Stringer("partition", l.tp).Msg("topic name cannot be used on this file system; the partition's log is not created")
	return fmt.Errorf("%w: %w", kerr.InvalidTopicException, why)
}

// writePartitionMetaLocked replaces partition.metadata atomically but without fsync: a flush makes the file durable before
// the recovery point advances, and recovery does not need the file.
func (l *Log) writePartitionMetaLocked() error {
	id := l.TopicID()
	if id.IsZero() {
		return nil
	}
	err := vfs.WriteFileAtomic(l.fs(), l.file(partitionMetaName), l.encodeMeta(), false)
	if l.metaMissing = vfs.NoSpace(err); err != nil && !l.metaMissing {
		return l.fail("write partition.metadata of", err)
	}
	l.metaUnsynced, l.unsynced = true, max(l.unsynced, entriesChanged)
	l.queueLocked(0)
	return nil
}

// queueLocked adds the log to the store's list of logs to flush, and counts the bytes written.
func (l *Log) queueLocked(bytes int) { l.owner.queue(l, bytes) }
