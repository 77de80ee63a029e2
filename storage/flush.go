package storage

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"github.com/dohle-io/dohle/internal/latency"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/storage/logdir"
	"github.com/dohle-io/dohle/storage/segment"
)

// flushWork is what one flush of a log must write. It is collected under Log.mu and written without that lock.
type flushWork struct {
	target    int64 // the log end when the work was collected
	cuts      int64 // view.cuts when the work was collected
	segments  []segment.Unflushed
	snapshots []pendingSnapshot
	epochs    epochs
	meta      bool // partition.metadata must be synced
	noMeta    bool // partition.metadata is missing and must be written first
	names     names
	dirExists bool
	closing   bool

	caughtUpMs int64 // see Log.MarkCaughtUp; the records that the log had then are below target
}

// Flush makes all records below offset to durable, and usually the rest of the log too. Callers that arrive while a flush is
// running share the next one (group commit). Appends are not blocked during the fsync.
//
// It succeeds on a full disk too: the records are durable then, but the recovery point stays where it was.
func (l *Log) Flush(to int64) error { return unlessNoSpace(l.flushTo(to)) }

// flushTo is like Flush, but returns an error if a full disk keeps the recovery point below offset to.
func (l *Log) flushTo(to int64) error {
	if l.recoveryPoint.Load() >= to {
		return nil
	}
	l.files.Lock()
	defer l.files.Unlock()
	if l.recoveryPoint.Load() >= to {
		return nil
	}
	return l.flush(false)
}

// FlushIfDue does the fsync that flush.messages asks for after AppendAsFollower, if one is due.
func (l *Log) FlushIfDue() error { return l.Flush(l.view.Load().flushFirst) }

// FlushRecovered performs an fsync that flush.messages required but that the previous process may not have completed. Call it
// after SetConfig and before the records recovered at startup can become committed.
func (l *Log) FlushRecovered() error { return l.Flush(l.flushDue(l.LogEndOffset(), l.cfg.Load())) }

// flush does one flush. Call with files held. closing also trims and writes the active segment's indexes.
func (l *Log) flush(closing bool) error {
	if err := l.Err(); err != nil {
		return err
	}
	began := l.clocks.Real.Now()
	w := l.collect(closing)
	if err := l.write(&w, true); err != nil {
		if vfs.NoSpace(err) {
			l.change(func(v *view) {
				if v.flushFirst <= w.target { // the high watermark need not wait for the recovery point
					v.flushFirst = 0
				}
			})
		}
		return l.putBack(&w, err)
	}
	l.flushed(&w)
	l.countFlush(began)
	return nil
}

// putBack handles the failed flush w: it returns the unwritten work to the log for the next flush. Call with files held.
func (l *Log) putBack(w *flushWork, err error) error {
	err = l.failUnlessNoSpace("flush", err)
	l.unwritten.Store(true)
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range w.segments {
		w.segments[i].PutBack()
	}
	l.pending = append(w.snapshots, l.pending...)
	l.metaUnsynced, l.metaMissing, l.unsynced = l.metaUnsynced || w.meta, l.metaMissing || w.noMeta, max(l.unsynced, w.names)
	l.queueLocked(0)
	return err
}

func (e *env) countFlush(began time.Time) {
	now := e.clocks.Real.Now()
	e.flushes.Add(now.Sub(began), now)
}

// Flushes returns the histogram of flush durations. A flush of many logs together counts once.
func (s *Store) Flushes() *latency.Histogram { return &s.flushes }

// flushed updates the recovery point and the rest of the state after w has become durable.
func (l *Log) flushed(w *flushWork) {
	for i := range w.segments {
		w.segments[i].Flushed()
	}
	l.writtenEpochs = w.epochs
	l.unwritten.Store(false)
	l.recoveryPoint.Store(w.target)
	l.lastFlushMs.Store(l.nowMs())
	l.syncedCuts.Store(w.cuts)
	l.Dir().Changed(logdir.RecoveryPoints)
}

// flushTogether flushes many logs of one directory with a single sync of the file system instead of several fsyncs per log.
// It holds the files lock of every log meanwhile. If closing is true, the logs are left as after a clean shutdown. A log that
// runs out of disk space does not block the others.
func (s *Store) flushTogether(d *logdir.Dir, logs []*Log, closing bool) (rejection error) {
	work := make([]flushWork, 0, len(logs))
	held := make([]*Log, 0, len(logs))
	defer func() {
		for _, l := range held {
			l.files.Unlock()
		}
	}()
	for _, l := range logs {
		l.files.Lock()
		if l.failed.Load() != nil || l.Dir() != d { // a log that has moved meanwhile is in the list of dirty logs again
			l.files.Unlock()
			continue
		}
		w := l.collect(closing)
		if err := l.write(&w, false); err != nil {
			rejection = l.putBack(&w, err)
			l.files.Unlock()
			if !d.Online() {
				return rejection
			}
			continue
		}
		held, work = append(held, l), append(work, w)
	}
	if err := d.Err(); err != nil {
		return storageErr(err)
	}
	began := s.clocks.Real.Now()
	if err := d.Flusher().Flush(); err != nil {
		err = fmt.Errorf("flush %s: %w", d.Path(), storageErr(err))
		d.Fail(err)
		return err
	}
	for i, l := range held {
		l.flushed(&work[i])
	}
	s.countFlush(began)
	return rejection
}

// collect takes ownership of the list of changes since the last flush.
func (l *Log) collect(closing bool) flushWork {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.view.Load()
	w := flushWork{target: v.end(), cuts: v.cuts, epochs: v.epochs, snapshots: l.pending, meta: l.metaUnsynced, noMeta: l.metaMissing, names: l.unsynced, dirExists: l.dirExists, closing: closing}
	w.caughtUpMs = l.caughtUp.ms.Load()
	l.pending, l.metaUnsynced, l.metaMissing, l.unsynced = nil, false, false, namesSynced
	if !l.dirExists {
		return w
	}
	for i, seg := range v.segments {
		if u, ok := seg.Collect(i == len(v.segments)-1, closing); ok {
			w.segments = append(w.segments, u)
		}
	}
	return w
}

// write writes the files of w and, if sync is true, makes them durable; otherwise the caller syncs the file system. The order
// is safe against a crash at any point: first the data and the files that recovery needs, and last the recovery point, which
// the caller updates. If one file runs out of space, write continues so that the records still become durable, and returns
// that error at the end.
func (l *Log) write(w *flushWork, sync bool) (rejection error) {
	if !w.dirExists {
		return nil
	}
	failed := func(err error) bool {
		if vfs.NoSpace(err) {
			rejection = err
			return false
		}
		return err != nil
	}
	for i := range w.segments {
		if err := w.segments[i].Write(l.cfg.Load().SegmentIndexBytes, sync); failed(err) {
			return err
		}
	}
	if err := l.saveFaults(); failed(err) {
		return err
	}
	for _, s := range w.snapshots {
		w.names = max(w.names, entriesChanged)
		if err := vfs.WriteFile(l.fs(), l.file(segment.Name(s.offset, snapshotSuffix)), s.bytes, sync); failed(err) {
			return err
		}
	}
	if !slices.Equal(w.epochs, l.writtenEpochs) || l.epochsAhead.Load() || l.unwritten.Load() {
		w.names = max(w.names, entriesChanged)
		if err := l.writeEpochs(w.epochs, sync); failed(err) {
			return err
		}
	}
	if w.noMeta {
		if err := vfs.WriteFileAtomic(l.fs(), l.file(partitionMetaName), l.encodeMeta(), sync); failed(err) {
			return err
		}
	}
	if err := l.flushManifest(w, sync); failed(err) {
		return err
	}
	if err := l.flushCaughtUp(w, sync); err != nil {
		return err
	}
	if !sync {
		return rejection
	}
	if w.meta && !w.noMeta {
		if err := syncFile(l.fs(), l.file(partitionMetaName)); err != nil {
			return err
		}
	}
	if w.names >= entriesChanged || l.syncedCuts.Load() != w.cuts {
		if err := l.fs().SyncDir(l.home().Dir()); err != nil {
			return err
		}
	}
	if w.names == dirCreated {
		return cmp.Or(l.fs().SyncDir(path.Dir(l.home().Dir())), rejection)
	}
	return rejection
}

func syncFile(fsys vfs.FS, name string) error {
	f, err := fsys.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = f.Sync()
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}

// Close flushes the log and leaves its directory as Kafka does after a clean shutdown: indexes trimmed, a producer
// snapshot at the log end. The log rejects every call afterwards. An error means that the shutdown was not clean.
func (l *Log) Close() error {
	l.files.Lock()
	defer l.files.Unlock()
	if l.failed.Load() != nil {
		return nil // closed, deleted or corrupt: its files must not change
	}
	if err := l.Dir().Err(); err != nil {
		l.closeFiles(errClosed)
		return err
	}
	var err error
	if l.prepareClose() {
		err = l.flush(true)
	}
	l.closeFiles(errClosed)
	return err
}

// readyToClose calls prepareClose with the files lock held. The store uses it when closing many logs.
func (l *Log) readyToClose() bool {
	l.files.Lock()
	defer l.files.Unlock()
	return l.prepareClose()
}

// prepareClose readies a log for its last flush; false when nothing has changed since it was loaded. Call with files held.
func (l *Log) prepareClose() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.view.Load()
	if !l.dirExists || !v.active().InMemory() && !l.queued && v.end() <= l.recoveryPoint.Load() {
		return false
	}
	l.producers.SetEnd(v.end())
	l.snapshotLocked()
	v.active().SetUnsynced()
	return true
}

func (l *Log) closeFiles(why error) {
	l.failed.CompareAndSwap(nil, &why)
	for _, seg := range l.view.Load().segments {
		seg.Close()
	}
}
