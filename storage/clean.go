package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/cleaner"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// CleanerConfig holds the log.cleaner.* configs.
type CleanerConfig = cleaner.Config

// DefaultCleanerConfig returns Kafka's defaults.
func DefaultCleanerConfig() CleanerConfig { return cleaner.DefaultConfig() }

// cleanJob is one log to clean, with the range of offsets to clean.
type cleanJob struct {
	log   *Log
	view  *view
	rng   cleaner.Range
	nowMs int64

	// postponed sorts logs that may lack disk space after the other logs, so that they cannot starve them. It is normally 0,
	// and 1 on a full disk. For an hour after a pass ran out of space, it is the time of that failure in ms.
	postponed int64
	// tooFull means that the disk has hardly more free space than before the pass that ran out of space, so another pass
	// would only fill the disk again.
	tooFull bool
}

// before reports whether j is more urgent than other.
func (j *cleanJob) before(other *cleanJob) bool {
	return cmp.Or(cmp.Compare(j.postponed, other.postponed), cmp.Compare(other.rng.Ratio(), j.rng.Ratio()), j.log.tp.Compare(other.log.tp)) < 0
}

// CleanOne cleans the log that needs it most, in the caller's goroutine, and reports whether there was one. It then
// applies retention to the compacted logs, as Kafka does.
func (s *Store) CleanOne(ctx context.Context, c CleanerConfig) (cleaned bool) {
	w := cleaner.NewWorker(s.clocks.Real, &s.throttle)
	w.Configure(c)
	return s.cleanOne(ctx, w)
}

// CompactAll compacts every log of a compacted topic in the caller's goroutine, including the active segment and regardless
// of the dirty ratio. Records younger than min.compaction.lag.ms are not compacted. It calls cleaned for each log that it has
// cleaned.
func (s *Store) CompactAll(ctx context.Context, cleaned func(protocol.TopicPartition)) error {
	if s.o.Cleaner == nil {
		return nil
	}
	w := cleaner.NewWorker(s.clocks.Real, &s.throttle)
	w.Configure(s.o.Cleaner())
	var errs []error
	for tp, l := range s.All() {
		if !s.takeForCleaning(l) {
			continue
		}
		err := l.Roll()
		var job *cleanJob
		if err == nil {
			job, err = s.assess(l)
		}
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("%s cannot be compacted: %w", tp, err))
			s.endCleaning(l)
		case job.rng.Ratio() == 0:
			s.endCleaning(l)
		case s.clean(ctx, w, job):
			cleaned(tp)
		default:
			errs = append(errs, fmt.Errorf("%s was not compacted; see the broker's log for the reason", tp))
		}
	}
	return errors.Join(errs...)
}

// takeForCleaning waits for any running pass over l, then marks l as being cleaned. It returns false if the log cannot be
// cleaned.
func (s *Store) takeForCleaning(l *Log) bool {
	for {
		taken, busy := s.tryTakeForCleaning(l)
		if !busy {
			return taken
		}
		s.cleanMu.Lock()
		for s.cleaning[l] {
			s.cleanEnded.Wait()
		}
		s.cleanMu.Unlock()
	}
}

// tryTakeForCleaning is takeForCleaning without the wait; busy says that a pass is under way.
func (s *Store) tryTakeForCleaning(l *Log) (taken, busy bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	if taken = s.mayClean(l); taken {
		s.cleaning[l] = true
	}
	return taken, !taken && s.cleaning[l]
}

func (s *Store) endCleaning(l *Log) {
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	delete(s.cleaning, l)
	s.cleanEnded.Broadcast()
}

func (s *Store) cleanOne(ctx context.Context, w *cleaner.Worker) (cleaned bool) {
	if job := s.nextJob(); job != nil {
		cleaned = s.clean(ctx, w, job)
	}
	for _, l := range s.compacted() {
		if _, err := l.DeleteOldSegments(); err != nil {
			s.markUncleanable(l, err)
		}
	}
	return cleaned
}

// compacted returns the logs that can be cleaned and that no thread is cleaning, in no particular order. It omits logs loaded
// at startup until their topic config is known, because the broker's defaults could delete records that the topic retains. It
// also omits logs that are moving to another directory, because the future log may have been copied before the cleaning.
func (s *Store) compacted() (list []*Log) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	for _, logs := range s.logs {
		if s.mayClean(logs[0]) {
			list = append(list, logs[0])
		}
	}
	for l := range s.uncleanable {
		if !slices.Contains(s.logs[l.tp], l) {
			delete(s.uncleanable, l)
		}
	}
	return list
}

// mayClean reports whether a log can be cleaned and is not being cleaned. Call it with mu and cleanMu held.
func (s *Store) mayClean(l *Log) bool {
	return l.cfg.Load().Compact && l.configured.Load() && l.Err() == nil && l.faults.Load() == nil && !s.cleaning[l] && s.uncleanable[l] == nil && len(s.logs[l.tp]) == 1
}

// nextJob marks the most urgent log as being cleaned and returns its job, or nil if no log is due. The log is assessed again
// after it is marked, because another thread may have replaced its segments in between.
func (s *Store) nextJob() *cleanJob {
	for best := s.dirtiest(); best != nil; best = s.dirtiest() {
		if taken, _ := s.tryTakeForCleaning(best.log); !taken {
			continue
		}
		job, err := s.assess(best.log)
		if err == nil && job.rng.Due() {
			return job
		}
		s.endCleaning(best.log)
	}
	return nil
}

// dirtiest returns the job for the due log with the highest dirty ratio, or nil. Postponed logs rank last.
func (s *Store) dirtiest() (best *cleanJob) {
	most := 0.0
	defer func() { s.checked(s.clocks.Real.Now(), most) }()
	for _, l := range s.compacted() {
		job, err := s.assess(l)
		if err == nil {
			most = max(most, job.rng.Ratio())
		}
		switch {
		case err != nil && l.Err() == nil && l.view.Load().sameSegments(job.view):
			s.markUncleanable(l, err)
		case err != nil || !job.rng.Due() || job.tooFull:
		case best == nil, job.before(best):
			best = job
		}
	}
	return best
}

// assess computes which range of a log is to be cleaned.
func (s *Store) assess(l *Log) (*cleanJob, error) {
	j := &cleanJob{log: l, view: l.view.Load(), nowMs: s.nowMs()}
	if at := l.cleanRejectedMs.Load(); at != 0 && j.nowMs-at < time.Hour.Milliseconds() {
		size, free := l.Dir().Usage()
		had := l.cleanRejectedFree.Load()
		j.postponed, j.tooFull = at, size > 0 && free < l.Size() && free <= had+had/4
	} else if l.Dir().OnReserve() {
		j.postponed = 1
	}
	checkpoint, known := l.Dir().CleanedTo(l.tp)
	if !known {
		checkpoint = -1
	}
	c := l.cfg.Load()
	f, err := j.view.facts(checkpoint, c)
	if err != nil {
		return j, err
	}
	j.rng = cleaner.Cleanable(f, cleaner.Policy{MinLagMs: c.MinCompactionLag, MaxLagMs: c.MaxCompactionLag, MinRatio: c.MinCleanableRatio}, j.nowMs)
	if j.rng.Reset {
		s.o.CleanerLog.Warn().Str("partition", l.home().Partition).Int64("checkpoint", checkpoint).Int64("log_start", f.LogStart).Int64("log_end", f.LogEnd).
			Msg("cleaner checkpoint is outside the log; compacting from the log start offset")
		l.Dir().SetCleaned(l.tp, f.LogStart)
		if err := l.Dir().WriteChanged(logdir.CleanerOffsets); err != nil {
			return j, err
		}
	}
	return j, nil
}

// facts collects the numbers by which the cleaner selects a log. Timestamps are read only if the topic has a compaction
// lag.
func (v *view) facts(checkpoint int64, c *LogConfig) (*cleaner.LogStats, error) {
	f := &cleaner.LogStats{Checkpoint: checkpoint, LastStable: v.lastStable(), LogStart: v.start, LogEnd: v.end(),
		Segments: make([]cleaner.SegmentStats, len(v.segments))}
	dirty := max(checkpoint, v.start)
	if checkpoint > v.end() {
		dirty = v.start
	}
	for i := range v.segments {
		seg := v.part(i)
		facts := &f.Segments[i]
		facts.Base, facts.Size = seg.Base(), seg.Size
		if i == len(v.segments)-1 || seg.Size == 0 || v.segments[i+1].Base() <= dirty {
			continue
		}
		var err error
		if c.MinCompactionLag > 0 {
			if facts.LargestTimestamp, err = seg.Age(); err != nil {
				return nil, err
			}
		}
		if c.MaxCompactionLag < 1<<62 {
			if facts.FirstTimestamp, err = seg.FirstTimestamp(); err != nil {
				return nil, err
			}
		}
	}
	return f, nil
}

// clean does one pass over a log that is marked as being cleaned.
func (s *Store) clean(ctx context.Context, w *cleaner.Worker, j *cleanJob) bool {
	l, began := j.log, s.clocks.Real.Now()
	defer s.endCleaning(l)
	_, free := l.Dir().Usage()
	end, err := s.compact(ctx, w, j)
	if err == nil {
		err = l.cleanedUpTo(end, j.view.cuts)
	}
	switch {
	case err == nil:
		l.cleanRejectedMs.Store(0)
		s.took.Store(int64(s.clocks.Real.Now().Sub(began)))
		return true
	case errors.Is(err, cleaner.ErrAborted):
		s.o.CleanerLog.Info().Str("partition", l.home().Partition).Msg("compaction aborted")
	case l.Err() != nil: // the log is closed or its directory is offline, which has already been logged
	case vfs.NoSpace(err):
		l.cleanRejectedFree.Store(free)
		l.cleanRejectedMs.Store(s.nowMs())
		s.o.CleanerLog.Warn().Str("partition", l.home().Partition).Msg("not enough disk space to compact the log; retrying when there " +
			"is more, or in an hour")
	case vfs.NoDescriptors(err): // a segment could not be opened for reading; a later pass tries again
	case errors.As(err, new(cleaner.DiskError)):
		_ = l.fail("clean", err)
	default:
		s.markUncleanable(l, err)
	}
	return false
}

// compact cleans the log with w and returns the offset below which it is clean now.
func (s *Store) compact(ctx context.Context, w *cleaner.Worker, j *cleanJob) (int64, error) {
	l := j.log
	current := func() bool { return l.cleanable(j.view.cuts) && len(s.LogsOf(l.tp)) == 1 } // false once a move has started
	// Flush first, so that everything the pass relies on is on the disk. If a power failure lost a transaction's commit
	// marker, the transaction's records would be lost after they had already replaced older committed records. The recovery
	// point must also be above the gaps that compaction leaves between segments, because recovery treats gaps above it as
	// lost data.
	marks := l.HighWatermark() // the transaction markers that determine the last stable offset lie below it
	if err := l.flushTo(marks); err != nil {
		return 0, err
	}
	if err := l.Dir().RaiseRecoveryPoint(l.tp, marks); err != nil {
		return 0, err
	}
	if _, known := l.Dir().CleanedTo(l.tp); !known && current() { // a checkpoint entry makes gaps between segments legal, even if cleanup.policy changes
		if err := l.cleanedUpTo(j.view.start, j.view.cuts); err != nil {
			return 0, err
		}
	}
	for _, seg := range j.view.segments { // with an incomplete transaction index, compaction would treat aborted records as committed
		if err := segment.Retry(func() error { return l.confirmAborted(seg) }); err != nil && !current() {
			return 0, cleaner.ErrAborted
		} else if err != nil {
			return 0, err
		}
	}
	cfg := l.cfg.Load()
	return w.Clean(ctx, &cleaner.Job{
		Log: s.o.CleanerLog, Home: l.home(), Segments: j.view.segments, Range: j.rng, Last: l.lastData(j.rng.Upper), NowMs: j.nowMs,
		DeleteRetentionMs: cfg.DeleteRetentionMs, MaxSegmentBytes: int64(cfg.SegmentBytes), MaxIndexBytes: int64(cfg.SegmentIndexBytes),
		Current: current,
		Replace: func(made *segment.Segment, old []*segment.Segment) error { return l.replace(made, old, current) },
	})
}

// cleanable reports whether a pass that started when view.cuts was cuts may continue: the log has not been truncated since,
// is healthy and is still compacted.
func (l *Log) cleanable(cuts int64) bool {
	return l.view.Load().cuts == cuts && l.faults.Load() == nil && l.Err() == nil && l.cfg.Load().Compact
}

// lastData returns, by producer id, the last batch of each producer whose last batch is below upper. Compaction must keep
// these batches.
func (l *Log) lastData(upper int64) map[int64]cleaner.LastData {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := map[int64]cleaner.LastData{}
	l.producers.LastData(func(id, offset int64, epoch int16) {
		if offset < upper {
			m[id] = cleaner.LastData{Offset: offset, Epoch: epoch}
		}
	})
	return m
}

// replace substitutes the cleaned or repaired segment made, whose files are durable under their .cleaned names, for the
// segments old. It publishes the new segment first, with its files held open, then renames in steps that finishSwaps can undo
// or complete: new files to .swap, old files to .deleted, new files to their final names. A restart at any point finds either
// the old or the new segments. The log's producers, epochs and offsets do not change, and appends continue.
func (l *Log) replace(made *segment.Segment, old []*segment.Segment, current func() bool) error {
	l.files.Lock()
	defer l.files.Unlock()
	if !current() {
		return cleaner.ErrAborted
	}
	swap, err := made.Open(l.spaceWaitingFS())
	if err != nil {
		return l.fail("clean", err)
	}
	defer swap.Close()
	if !l.publishReplacement(made, old) {
		return cleaner.ErrAborted
	}
	if err = l.writeManifest(made, true); err == nil {
		err = swap.Commit() // after this, a restart completes the swap
	}
	if err != nil {
		return l.fail("clean", err)
	}
	if err = l.removeSegments(old); err != nil {
		return err
	}
	if err = swap.Finish(); err != nil {
		return l.fail("clean", err)
	}
	// The snapshots inside the merged segment are not needed any more, except the newest one of the log.
	l.mu.Lock()
	if n := len(l.snapshots); n > 0 {
		newest := l.snapshots[n-1]
		err = l.removeSnapshots(func(at int64) bool { return at > made.Base() && at < made.Tail().End && at != newest })
	}
	l.mu.Unlock()
	if err != nil {
		return err
	}
	if err = cmp.Or(l.writeManifest(nil, true), l.fs().SyncDir(l.home().Dir())); err != nil {
		return l.fail("clean", err)
	}
	return nil
}

// publishReplacement publishes a view in which made replaces the segments old. It returns false if old are no longer sealed
// segments of the log.
func (l *Log) publishReplacement(made *segment.Segment, old []*segment.Segment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := l.view.Load().segments
	at := segment.Floor(list, old[0].Base())
	if at < 0 || !slices.Equal(list[at:min(at+len(old), len(list)-1)], old) {
		return false
	}
	l.change(func(v *view) {
		v.segments = slices.Concat(list[:at], []*segment.Segment{made}, list[at+len(old):])
		v.hasAborts = v.hasAborts || made.HasAborted()
	})
	return true
}

// cleanedUpTo records the end of a pass in the checkpoint, unless the log was truncated since the pass began.
func (l *Log) cleanedUpTo(end, cuts int64) (err error) {
	l.files.Lock()
	same := l.view.Load().cuts == cuts && l.Err() == nil
	if same {
		l.Dir().SetCleaned(l.tp, end)
		err = cmp.Or(l.writeManifest(nil, true), l.fs().SyncDir(l.Path()))
	}
	l.files.Unlock()
	if !same {
		return cleaner.ErrAborted
	}
	if err != nil {
		return l.fail("clean", err)
	}
	return l.Dir().WriteChanged(logdir.CleanerOffsets)
}

// markUncleanable excludes a log from cleaning until the broker starts again.
func (s *Store) markUncleanable(l *Log, err error) {
	if l.Err() != nil || vfs.NoSpace(err) || l.faults.Load() != nil || segment.ShouldRetry(err) {
		return
	}
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	if s.uncleanable[l] == nil {
		s.uncleanable[l] = err
		s.o.CleanerLog.Warn().Err(err).Str("partition", l.home().Partition).Msg("compaction failed; the log is marked uncleanable " +
			"until the next restart")
	}
}

// Uncleanable returns the logs that cannot be cleaned, with the reason.
func (s *Store) Uncleanable() map[protocol.TopicPartition]error {
	m := map[protocol.TopicPartition]error{}
	for _, l := range s.Unsettled() {
		if ranges := l.CorruptRanges(); len(ranges) > 0 && l.cfg.Load().Compact {
			m[l.tp] = &RangeError{File: l.Path(), Range: ranges[0]}
		}
	}
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	for l, err := range s.uncleanable {
		m[l.tp] = err
	}
	return m
}

// beingCleaned reports whether a thread is cleaning the log; retention leaves it alone then.
func (s *Store) beingCleaned(l *Log) bool {
	s.cleanMu.Lock()
	defer s.cleanMu.Unlock()
	return s.cleaning[l]
}
