package vfs

import (
	"errors"
	"io/fs"
	"syscall"
)

// NoDescriptors reports whether a file or directory could not be opened because the process or the system has too many open files.
// That says nothing about the disk, and the failed open has changed nothing.
func NoDescriptors(err error) bool {
	return err != nil && (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE))
}

// Waiting passes operations on to another file system, and repeats those that fail for lack of a file descriptor. Its users therefore
// need not handle that error in the middle of a change.
//
// Work that keeps any number of files open, such as a fetch, must use the embedded FS instead: it could be waiting for its own descriptors.
type Waiting struct {
	FS

	// Wait is called after each failed attempt, with their number so far. It reports whether to try again.
	Wait func(attempts int, err error) bool
}

// WaitingOf returns fsys if it is a *Waiting, otherwise one that never waits.
func WaitingOf(fsys FS) *Waiting {
	if w, ok := fsys.(*Waiting); ok {
		return w
	}
	return &Waiting{FS: fsys, Wait: func(int, error) bool { return false }}
}

// Retry calls op until it no longer lacks a file descriptor, or Wait gives up. It returns the last result.
func (w *Waiting) Retry(op func() error) error {
	for attempts := 1; ; attempts++ {
		if err := op(); !NoDescriptors(err) || !w.Wait(attempts, err) {
			return err
		}
	}
}

func (w *Waiting) OpenFile(name string, flag int, perm fs.FileMode) (f File, err error) {
	err = w.Retry(func() error { f, err = w.FS.OpenFile(name, flag, perm); return err })
	return f, err
}

func (w *Waiting) ReadDir(dir string) (entries []fs.DirEntry, err error) {
	err = w.Retry(func() error { entries, err = w.FS.ReadDir(dir); return err })
	return entries, err
}

func (w *Waiting) SyncDir(dir string) error {
	return w.Retry(func() error { return w.FS.SyncDir(dir) })
}

func (w *Waiting) RemoveAll(name string) error {
	return w.Retry(func() error { return w.FS.RemoveAll(name) })
}

// OpenFlusher implements FlusherOpener.
func (w *Waiting) OpenFlusher(dir string) (f Flusher, err error) {
	err = w.Retry(func() error { f, err = OpenFlusher(w.FS, dir); return err })
	return f, err
}
