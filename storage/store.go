package storage

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/storage/cleaner"
	"github.com/dohle-io/dohle/storage/logdir"
)

// Options of a Store. FS, Clocks and Dirs are required.
type Options struct {
	FS            vfs.FS
	Clocks        clock.Clocks
	Log           zerolog.Logger
	Alerts        *alert.Set // if nil, alerts are only logged
	CleanerLog    zerolog.Logger
	Codecs        *compress.Codecs
	Rand          *rand.Rand // segment.jitter.ms, directory ids, names of deleted directories; nil: seeded by the clock
	Dirs          []string
	NodeID        int32
	ClusterID     string                       // "": accept any; otherwise an empty directory is formatted with this id
	DefaultConfig func(topic string) LogConfig // config of logs loaded at startup, until Create or SetConfig; nil: DefaultLogConfig
	BrokerEpoch   func() int64                 // written into the clean shutdown marker; nil: -1

	FlushInterval            time.Duration        // default 5 s
	FlushBytes               int64                // default 256 MiB
	CheckpointInterval       time.Duration        // high watermarks; default 5 s
	RetentionCheckInterval   time.Duration        // log.retention.check.interval.ms; default 5 min
	ProducerExpiration       func() time.Duration // producer.id.expiration.ms, called each time; nil: 24 h
	ProducerExpirationChecks time.Duration        // producer.id.expiration.check.interval.ms; default 10 min
	CacheWindow              int64                // bytes before each log's end to keep in the page cache; default 1 GiB, at most 32 MiB on followers; negative: drop nothing
	MaxOpenFiles             int                  // default 4096
	Loaders                  int                  // logs loaded at once; default 4
	Closers                  func() int           // how many logs per directory Close flushes in parallel, unless it syncs the whole file system; nil: 1

	// Producers is the memory budget for producer state. An entry is charged until it expires or its log is removed. nil
	// means no limit.
	Producers *budget.Budget

	// Reserve returns the free space, in bytes, that client records may not use, capped at 2% of the file system; see
	// Log.Admit. It is called periodically. If nil, nothing is reserved.
	Reserve func() int64

	// Scrub returns the scrubber's maximum read rate (0 disables it) and the minimum time between the starts of its passes.
	// It is called periodically. If nil, Run does not scrub.
	Scrub func() (bytesPerSecond int64, interval time.Duration)

	// QuarantineRetention returns how long corrupt and truncated bytes are kept, 0 for not at all. nil: 7 days.
	QuarantineRetention func() time.Duration

	Stopping <-chan struct{} // closed at shutdown, to stop writes from waiting for disk space

	Cleaner func() cleaner.Config // called again after Reconfigured; if nil, nothing is compacted
}

func (o *Options) defaults() {
	if o.Alerts == nil {
		o.Alerts = alert.NewSet(o.Log)
	}
	if o.Codecs == nil {
		o.Codecs = compress.NewCodecs()
	}
	if o.Rand == nil {
		o.Rand = rand.New(rand.NewPCG(uint64(o.Clocks.Real.Now().UnixNano()), uint64(o.NodeID)))
	}
	if o.DefaultConfig == nil {
		o.DefaultConfig = func(string) LogConfig { return DefaultLogConfig() }
	}
	if o.BrokerEpoch == nil {
		o.BrokerEpoch = func() int64 { return -1 }
	}
	o.FlushInterval = orDefault(o.FlushInterval, 5*time.Second)
	o.FlushBytes = orDefault(o.FlushBytes, 256<<20)
	o.CheckpointInterval = orDefault(o.CheckpointInterval, 5*time.Second)
	o.RetentionCheckInterval = orDefault(o.RetentionCheckInterval, 5*time.Minute)
	if o.ProducerExpiration == nil {
		o.ProducerExpiration = func() time.Duration { return 24 * time.Hour }
	}
	if o.QuarantineRetention == nil {
		o.QuarantineRetention = func() time.Duration { return 7 * 24 * time.Hour }
	}
	o.ProducerExpirationChecks = orDefault(o.ProducerExpirationChecks, 10*time.Minute)
	o.CacheWindow = orDefault(o.CacheWindow, 1<<30)
	o.MaxOpenFiles = orDefault(o.MaxOpenFiles, 4096)
	o.Loaders = orDefault(o.Loaders, 4)
}

func orDefault[T int | int64 | time.Duration](v, d T) T {
	if v == 0 {
		return d
	}
	return v
}

// Store holds the logs of one broker in its log directories.
type Store struct {
	env
	o       Options
	dirs    []*logdir.Dir
	changed chan struct{}
	corrupt chan struct{}
	workers []*worker // one for each of dirs
	epoch   int64     // broker epoch of the last clean stop

	reconfigured chan struct{} // for the cleaner

	mu      sync.RWMutex
	logs    map[protocol.TopicPartition][]*Log // the slices are never modified
	hosted  map[*logdir.Dir]int
	configs map[LogConfig]*LogConfig

	many int // minimum number of logs that are flushed with one file system sync

	dirtyMu sync.Mutex
	dirty   []*Log
	bytes   int64 // appended since the last flush

	laterMu   sync.Mutex
	later     []removal
	cancelled []cancelledLog

	cleanMu     sync.Mutex
	cleaning    map[*Log]bool  // logs that a cleaner thread is working on
	cleanEnded  *sync.Cond     // uses cleanMu; signaled when a log is removed from cleaning
	uncleanable map[*Log]error // logs that cannot be cleaned, with the reason
	throttle    cleaner.Throttle
	cleanStats
}

// worker is the state of one log directory's flusher and maintenance loop. Each directory has its own, so that a hung disk
// does not stop fsyncs and retention on the others.
type worker struct {
	dir     *logdir.Dir
	kick    chan struct{} // wakes the flusher: a segment was sealed, or FlushBytes were appended
	due     chan struct{} // wakes the maintenance loop: there are files to remove or logs to check for flush.ms
	flushMu sync.Mutex    // held through a flush of many logs; taken before the logs' locks
}

// removal is a file or directory to remove at a given broker time.
type removal struct {
	name  string
	dueMs int64
	dir   *logdir.Dir
	whole bool // a partition directory: the checkpoints are written before the removal
}

func (s *Store) shareConfig(c LogConfig) *LogConfig {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.configs[c]; p != nil {
		return p
	}
	if len(s.configs) > 1000 { // drop configs that may no longer be in use
		clear(s.configs)
	}
	s.configs[c] = &c
	return &c
}

// Reconfigured notifies the store that the result of Options.Cleaner may have changed. The new config takes effect at once.
func (s *Store) Reconfigured() { notify(s.reconfigured) }

// Dirs are the log directories in the order of Options.Dirs, offline ones included.
func (s *Store) Dirs() []*logdir.Dir { return s.dirs }

// OfflineDirs returns a channel that is signaled when a directory goes offline or regains free space, or the health of a log
// changes. At most one goroutine may receive from it.
func (s *Store) OfflineDirs() <-chan struct{} { return s.changed }

func (s *Store) healthChanged() { notify(s.changed) }

// AllOnline reports whether no log directory has failed.
func (s *Store) AllOnline() bool {
	return !slices.ContainsFunc(s.dirs, func(d *logdir.Dir) bool { return !d.Online() })
}

// PreviousBrokerEpoch returns the broker epoch of the last clean stop (KIP-966); -1 unless every directory was stopped
// cleanly with the same epoch.
func (s *Store) PreviousBrokerEpoch() int64 { return s.epoch }

func (s *Store) removeLater(name string, d *logdir.Dir, delayMs int64) error {
	s.laterMu.Lock()
	defer s.laterMu.Unlock()
	s.later = append(s.later, removal{name: name, dueMs: s.nowMs() + delayMs, dir: d})
	s.notifyDue()
	return nil
}

func (s *Store) removeDirLater(name string, d *logdir.Dir, delayMs int64) {
	s.laterMu.Lock()
	defer s.laterMu.Unlock()
	s.later = append(s.later, removal{name: name, dueMs: s.nowMs() + delayMs, dir: d, whole: true})
	s.notifyDue()
}

// queue adds a log to the list of logs to flush, if it is not there yet. Call with the log's mu held, which guards
// queued.
func (s *Store) queue(l *Log, bytes int) {
	s.dirtyMu.Lock()
	defer s.dirtyMu.Unlock()
	if !l.queued {
		l.queued = true
		s.dirty = append(s.dirty, l)
		s.notifyDue()
	}
	s.bytes += int64(bytes)
	if s.bytes > s.o.FlushBytes {
		s.bytes = 0
		s.kickFlush()
	}
}

func (s *Store) kickFlush() {
	for _, w := range s.workers {
		notify(w.kick)
	}
}

func (s *Store) notifyDue() {
	for _, w := range s.workers {
		notify(w.due)
	}
}

// notify signals c, which has capacity 1, without blocking.
func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// waits reports whether any removal or flush is pending.
func (s *Store) waits() bool {
	s.laterMu.Lock()
	removals := len(s.later)
	s.laterMu.Unlock()
	s.dirtyMu.Lock()
	defer s.dirtyMu.Unlock()
	return removals+len(s.dirty) > 0
}

func (s *Store) unlock() {
	for _, d := range s.dirs {
		d.Close()
	}
}

// Close stops cleanly: it flushes and closes every log, writes the checkpoints and then, in each directory where all of
// that succeeded, the clean shutdown marker. Run must have returned before.
func (s *Store) Close() error {
	s.RemoveDue()
	bad, digests := map[*logdir.Dir]bool{}, map[*logdir.Dir]uint32{}
	var errs []error
	var changed []*Log
	for _, l := range s.AllAndFutures() {
		if l.Err() != nil {
			bad[l.Dir()] = true // the next startup must recover it
		} else if l.readyToClose() {
			changed = append(changed, l)
		}
	}
	errs = append(errs, s.flushAll(changed, true)...)
	for _, l := range s.AllAndFutures() {
		bad[l.Dir()] = bad[l.Dir()] || l.unwritten.Load()
		digests[l.Dir()] += l.digest()
		l.closeFiles(errClosed)
	}
	for _, d := range s.dirs {
		if !d.Online() {
			errs = append(errs, d.Err())
			continue
		}
		if bad[d] {
			errs = append(errs, d.WriteAll())
		} else {
			errs = append(errs, d.MarkCleanShutdown(s.o.BrokerEpoch(), digests[d]))
		}
	}
	s.unlock()
	return errors.Join(errs...)
}
