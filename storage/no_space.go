package storage

import (
	"path"
	"slices"
	"time"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/storage/segment"
)

// A disk without any space has not failed, and its log directory stays online. Each write does one of three things then:
//
//   - It is refused, and has changed nothing: appends, new segments and partitions, truncations, a pass of the cleaner. The error is
//     KAFKA_STORAGE_ERROR, and vfs.NoSpace is true of it.
//   - It is left to the next flush: indexes, producer snapshots, leader epochs, checkpoints. The recovery point does not move meanwhile.
//   - It waits for space, in the middle of a change that cannot be undone. These are mostly renames, which rarely need any.

// refusalLasts is how long a directory counts as full after a write has found no space. The flusher tries again within that time.
const refusalLasts = 10 * time.Second

// refuse is fail for a write that can be repeated: if it only lacked space, the directory stays online.
func (d *Dir) refuse(err error) {
	if !vfs.NoSpace(err) {
		d.fail(err)
		return
	}
	if d.store == nil {
		return
	}
	s, now := &d.space, d.store.clocks.Real.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused.IsZero() {
		d.store.Logger.Error().Err(err).Str("dir", d.path).
			Msg("no space is left on the disk, in bytes, inodes or quota: clients can read, but records and offsets are refused until there is space")
	}
	s.refused = now
	s.granted.Store(0)
}

// refuse is Dir.refuse. It returns err with the operation, the partition and the directory added.
func (l *Log) refuse(op string, err error) error {
	err = l.describe(op, err)
	l.Dir().refuse(err)
	return err
}

// WaitForSpace repeats write as long as it finds no space, until stop is closed. It returns the last result.
func WaitForSpace(c clock.Clock, stop <-chan struct{}, write func() error) error {
	for {
		err := write()
		if !vfs.NoSpace(err) {
			return err
		}
		pause := c.NewTimer(lookAgain)
		select {
		case <-pause.C():
		case <-stop:
			pause.Stop()
			return err
		}
	}
}

// waitForSpace is WaitForSpace for a write into the log's directory.
func (l *Log) waitForSpace(write func() error) error {
	return WaitForSpace(l.clocks.Real, l.stopping, func() error {
		err := write()
		if vfs.NoSpace(err) {
			l.Dir().refuse(err)
			if l.store != nil {
				l.store.RemoveDue() // the maintenance loop, which would do it, may be waiting for this log
			}
		}
		return err
	})
}

// patientFS is the file system of a log, with renames that wait for space.
type patientFS struct {
	vfs.FS
	log *Log
}

func (l *Log) patientFS() vfs.FS { return patientFS{l.fs(), l} }

func (p patientFS) Rename(oldName, newName string) error {
	return p.log.waitForSpace(func() error { return p.FS.Rename(oldName, newName) })
}

// retireDir renames the directory of a log that is no longer used. A longer name may need space; if there is none, it first removes the
// indexes, which can be rebuilt.
func retireDir(fsys vfs.FS, dir, name string) error {
	if err := vfs.MoveDir(fsys, dir, name); !vfs.NoSpace(err) {
		return err
	}
	files, _ := fsys.ReadDir(dir) // the second attempt shows whether it has helped
	for _, f := range files {
		if kind := path.Ext(f.Name()); kind == segment.IndexSuffix || kind == segment.TimeIndexSuffix {
			_ = fsys.Remove(path.Join(dir, f.Name()))
		}
	}
	return vfs.MoveDir(fsys, dir, name)
}

// removeInPlace removes the directory of a forgotten log at once, because there is no space for another name. The newest segment goes
// first and partition.metadata last, so that a crash leaves a shorter log whose topic is known.
func (d *Dir) removeInPlace(dir string) error {
	fsys := d.store.o.FS
	files, err := fsys.ReadDir(dir)
	for _, f := range slices.Backward(files) {
		if err == nil && f.Name() != partitionMetaName {
			err = fsys.RemoveAll(path.Join(dir, f.Name()))
		}
	}
	if err == nil {
		err = unlessNoSpace(d.forgetDeleted())
	}
	if err != nil {
		return err
	}
	return fsys.RemoveAll(dir)
}

// unlessNoSpace returns nil if a write that the flusher repeats has found no space, and any other error as it is.
func unlessNoSpace(err error) error {
	if vfs.NoSpace(err) {
		return nil
	}
	return err
}
