package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// snapshotWriter writes a snapshot: a control batch with header and membership, data batches of at most MaxBatchBytes,
// and a control batch with the footer. Offsets start at 0. The file is renamed to its final name only when it is
// complete and fsynced.
type snapshotWriter struct {
	fs    vfs.FS
	dir   string
	id    SnapshotID
	nowMs int64

	file  vfs.File
	size  int64 // bytes written
	next  int64 // offset of the next record
	batch *record.Builder
	bytes int // size of the values in batch
}

// beginSnapshot creates <id>.checkpoint.part and writes the header batch. lastTimestamp is the append time of the last
// contained record, in ms.
func beginSnapshot(fsys vfs.FS, dir string, id SnapshotID, nowMs, lastTimestamp int64, m Membership) (*snapshotWriter, error) {
	w := &snapshotWriter{fs: fsys, dir: dir, id: id, nowMs: nowMs}
	var err error
	if w.file, err = fsys.OpenFile(w.partName(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, vfs.FileMode); err != nil {
		return nil, err
	}
	b := controlBatch(0, id.Epoch)
	b.AddControl(nowMs, record.ControlSnapshotHeader, snapshotHeader(id, lastTimestamp))
	if m.HasVersion && m.KRaftVersion > 0 {
		addMembership(b, nowMs, m.KRaftVersion, m.Voters, m.HasVoters)
	}
	if err = w.put(b); err != nil {
		w.abandon()
		return nil, err
	}
	return w, nil
}

func (w *snapshotWriter) partName() string { return path.Join(w.dir, w.id.String()+partEnding) }

// add appends one data record. The value is copied.
func (w *snapshotWriter) add(value []byte) error {
	if w.batch != nil && w.bytes+RecordBytes(value) > MaxRecordsBytes {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if w.batch == nil {
		o := record.NewOptions()
		o.BaseOffset, o.LeaderEpoch = w.next, w.id.Epoch
		w.batch = record.NewBuilder(o)
	}
	w.batch.Add(w.nowMs, nil, value)
	w.bytes += RecordBytes(value)
	return nil
}

func (w *snapshotWriter) flush() error {
	if w.batch == nil {
		return nil
	}
	b := w.batch
	w.batch, w.bytes = nil, 0
	return w.put(b)
}

func (w *snapshotWriter) put(b *record.Builder) error {
	batch, err := b.Build()
	if err != nil {
		return err
	}
	if _, err := w.file.WriteAt(batch, w.size); err != nil {
		return err
	}
	w.size += int64(len(batch))
	w.next = batch.NextOffset()
	return nil
}

// finish writes the footer and renames the file to its final name.
func (w *snapshotWriter) finish() error {
	err := w.flush()
	if err == nil {
		b := controlBatch(w.next, w.id.Epoch)
		b.AddControl(w.nowMs, record.ControlSnapshotFooter, record.NewSnapshotFooterRecord().AppendTo(nil, 0))
		err = w.put(b)
	}
	if err != nil {
		w.abandon()
		return err
	}
	if err = closePart(w.id, w.file); err == nil {
		err = renamePart(w.fs, w.dir, w.id)
	}
	if err != nil {
		_ = w.fs.Remove(w.partName())
	}
	return err
}

// abandon deletes the incomplete file.
func (w *snapshotWriter) abandon() {
	_ = w.file.Close()
	_ = w.fs.Remove(w.partName())
}

// closePart fsyncs and closes a complete .part file.
func closePart(id SnapshotID, f vfs.File) error {
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	return nil
}

// renamePart gives a .part file its final name, durably.
func renamePart(fsys vfs.FS, dir string, id SnapshotID) error {
	name := path.Join(dir, id.String())
	err := fsys.Rename(name+partEnding, name+snapshotEnding)
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", id, err)
	}
	return nil
}

// removeIfThere deletes a file that may not exist.
func removeIfThere(fsys vfs.FS, name string) error {
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
