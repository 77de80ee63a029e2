package storage

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol"
)

// Dir is a log directory, with its lock and its checkpoints.
type Dir struct {
	path    string
	id      protocol.UUID
	store   *Store // nil for the parent of a log opened by OpenLog, which has no checkpoints
	lock    io.Closer
	flusher vfs.Flusher           // nil if the operating system has none
	err     atomic.Pointer[error] // why it is offline

	hosted int // number of the store's logs in this directory; guarded by Store.mu

	marks atomic.Bool // a high watermark has changed since the checkpoint was written

	// writeMu is held while a checkpoint is written, before mu.
	writeMu sync.Mutex

	mu      sync.Mutex
	logs    map[protocol.TopicPartition]*Log  // those whose directory exists
	saved   map[protocol.TopicPartition]int64 // recovery points as they are in the checkpoint
	missing map[protocol.TopicPartition]int64 // high watermarks of partitions whose directory has vanished
	deleted map[protocol.TopicPartition]bool  // deleted partitions that a checkpoint still contains
	points  bool                              // recovery points have changed since the checkpoint was written
	starts  bool                              // log start offsets have changed since the checkpoint was written

	cleaned      map[protocol.TopicPartition]int64 // below this offset a log is clean
	cleanedMoved bool                              // since the checkpoint was written
	space        space
}

func newDir(s *Store, dir string) *Dir {
	return &Dir{path: dir, store: s, logs: map[protocol.TopicPartition]*Log{}, saved: map[protocol.TopicPartition]int64{},
		missing: map[protocol.TopicPartition]int64{}, deleted: map[protocol.TopicPartition]bool{}}
}

// Path is the directory as it was configured.
func (d *Dir) Path() string { return d.path }

// ID is the directory id from meta.properties (KIP-858); zero for a directory that could not be read.
func (d *Dir) ID() protocol.UUID { return d.id }

// Online reports whether the directory is usable. It is false after the first failed disk operation.
func (d *Dir) Online() bool { return d.err.Load() == nil }

// Err returns the reason why the directory is offline, nil if it is online.
func (d *Dir) Err() error {
	if err := d.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Usage returns the size and the free space of the directory's file system, in bytes; -1 when unknown.
func (d *Dir) Usage() (total, free int64) {
	if d.store == nil || !d.Online() {
		return -1, -1
	}
	total, free, err := d.store.o.FS.Usage(d.path)
	if err != nil {
		return -1, -1
	}
	return total, free
}

// Missing lists partitions that the checkpoints contain but whose directory has vanished. Create refuses them until
// AcceptLoss.
func (d *Dir) Missing() []protocol.TopicPartition {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := make([]protocol.TopicPartition, 0, len(d.missing))
	for tp := range d.missing {
		list = append(list, tp)
	}
	return list
}

// fail takes the directory offline. Only the first call has an effect.
func (d *Dir) fail(err error) {
	if vfs.NoSpace(err) { // nobody may wait for space in a directory that is offline
		err = errors.New(err.Error())
	}
	if !d.err.CompareAndSwap(nil, &err) {
		return
	}
	if d.store != nil {
		d.store.Logger.Error().Err(err).Str("dir", d.path).Msg("log directory is offline")
		select {
		case d.store.offline <- struct{}{}:
		default:
		}
	}
}

// readFailed takes the directory offline if the error of a read comes from its disk, as Apache Kafka does.
func (d *Dir) readFailed(err error) {
	if errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ESTALE) || errors.Is(err, syscall.EBADMSG) {
		d.fail(fmt.Errorf("read in %s: %w", d.path, storageErr(err)))
	}
}

// Vanished returns an error if a formatted directory has been removed or unmounted. Writes to open files would not show that, and new
// files would be created on the disk underneath.
func Vanished(fsys vfs.FS, dir string) error {
	if _, err := fsys.Stat(dir + "/" + metaPropertiesName); isNotExist(err) {
		return fmt.Errorf("log directory %s has vanished: %w", dir, storageErr(err))
	}
	return nil
}

// checkPresent takes the directory offline if it has vanished.
func (d *Dir) checkPresent() error {
	if d.store != nil && d.Online() {
		if err := Vanished(d.store.o.FS, d.path); err != nil {
			d.fail(err)
			return d.Err()
		}
	}
	return nil
}

// beforeCreate is called before a partition's directory is created. It makes sure that no checkpoint still has an entry
// of a deleted partition of the same name: its recovery point would be used for the new one.
func (d *Dir) beforeCreate(tp protocol.TopicPartition) error {
	if err := d.checkPresent(); err != nil {
		return err
	}
	d.mu.Lock()
	stale := d.deleted[tp]
	d.mu.Unlock()
	if !stale || d.store == nil {
		return nil
	}
	return d.writeAll()
}

func (d *Dir) addLog(l *Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.logs[l.tp] = l
}

// forget removes a log whose directory was renamed for deletion.
func (d *Dir) forget(tp protocol.TopicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.logs, tp)
	delete(d.missing, tp)
	d.deleted[tp] = true
	d.points, d.starts = true, true
	d.marks.Store(true)
	if _, ok := d.cleaned[tp]; ok {
		delete(d.cleaned, tp)
		d.cleanedMoved = true
	}
}

func (d *Dir) pointMoved() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.points = true
}

func (d *Dir) startMoved() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.starts = true
}

// lowerRecoveryPoint makes sure that the checkpoint on the disk has a recovery point of at most offset for tp. The
// log's own recovery point must have been lowered before.
func (d *Dir) lowerRecoveryPoint(tp protocol.TopicPartition, offset int64) error {
	if d.store == nil {
		return nil
	}
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.mu.Lock()
	high := d.saved[tp] > offset
	d.mu.Unlock()
	if !high {
		return nil
	}
	return d.writePointsHolding()
}

// snapshot returns one number for every log whose directory exists.
func (d *Dir) snapshot(value func(*Log) (int64, bool)) []offsetEntry {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := make([]offsetEntry, 0, len(d.logs))
	for tp, l := range d.logs {
		if v, ok := value(l); ok {
			list = append(list, offsetEntry{tp, v})
		}
	}
	return list
}

func (d *Dir) write(name string, list []offsetEntry) error {
	if err := d.Err(); err != nil {
		return storageErr(err)
	}
	if err := vfs.WriteFileAtomic(d.store.o.FS, path.Join(d.path, name), encodeOffsets(list), true); err != nil {
		err = fmt.Errorf("write %s in %s: %w", name, d.path, storageErr(err))
		d.refuse(err)
		return err
	}
	return nil
}

func (d *Dir) writePointsHolding() error {
	d.mu.Lock()
	d.points = false
	d.mu.Unlock()
	list := d.snapshot(func(l *Log) (int64, bool) { return l.recoveryPoint.Load(), true })
	if err := d.write(recoveryPointName, list); err != nil {
		d.pointMoved()
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.saved)
	for _, e := range list {
		d.saved[e.tp] = e.offset
	}
	return nil
}

// writeLogStarts writes the checkpoint of log start offsets that cannot be derived from the names of the segments.
func (d *Dir) writeLogStarts() error {
	if d.store == nil {
		return nil
	}
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	return d.writeStartsHolding()
}

// writeLogStart writes the checkpoint with a log start offset for tp that its log does not have yet.
func (d *Dir) writeLogStart(tp protocol.TopicPartition, start int64) error {
	if d.store == nil {
		return nil
	}
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	list := d.snapshot(func(l *Log) (int64, bool) {
		if l.tp == tp {
			return start, true
		}
		return l.checkpointedStart()
	})
	return d.write(logStartName, list)
}

// checkpointedStart returns the log start offset, and whether the checkpoint must contain it. It need not if it is the
// base offset of the first segment and the removal of the segments before it is durable.
func (l *Log) checkpointedStart() (int64, bool) {
	v := l.view.Load()
	return v.start, v.start > v.segments[0].Base() || v.cuts != l.syncedCuts.Load()
}

func (d *Dir) writeStartsHolding() error {
	d.mu.Lock()
	d.starts = false
	d.mu.Unlock()
	err := d.write(logStartName, d.snapshot((*Log).checkpointedStart))
	if err != nil {
		d.startMoved()
	}
	return err
}

func (d *Dir) writeHighWatermarksHolding() error {
	d.marks.Store(false)
	list := d.snapshot(func(l *Log) (int64, bool) { return l.HighWatermark(), true })
	d.mu.Lock()
	for tp, hw := range d.missing {
		list = append(list, offsetEntry{tp, hw})
	}
	d.mu.Unlock()
	err := d.write(highWatermarkName, list)
	if err != nil {
		d.marks.Store(true)
	}
	return err
}

// writeAll writes all checkpoints. Afterwards none of them contains a partition that was deleted before the call.
func (d *Dir) writeAll() error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.mu.Lock()
	deleted := maps.Clone(d.deleted)
	d.mu.Unlock()
	for _, write := range []func() error{d.writeHighWatermarksHolding, d.writeStartsHolding, d.writeCleanedHolding, d.writePointsHolding} {
		if err := write(); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for tp := range deleted {
		delete(d.deleted, tp)
	}
	return nil
}

// writeMoved writes the checkpoints that have changed since the last time.
func (d *Dir) writeMoved() error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.mu.Lock()
	points, starts := d.points, d.starts
	d.mu.Unlock()
	if starts {
		if err := d.writeStartsHolding(); err != nil {
			return err
		}
	}
	if points {
		return d.writePointsHolding()
	}
	return nil
}

// checkpoint reads a checkpoint file. A missing one is empty, a damaged one an error.
func (d *Dir) checkpoint(name string) (map[protocol.TopicPartition]int64, error) {
	b, err := vfs.ReadFile(d.store.o.FS, path.Join(d.path, name), maxCheckpoint)
	if isNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	offsets, err := parseOffsets(path.Join(d.path, name), b)
	if err != nil {
		return nil, fmt.Errorf("%w. Restore the file, or remove it to start without its offsets", err)
	}
	return offsets, nil
}
