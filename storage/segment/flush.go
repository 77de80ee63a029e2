package segment

import (
	"os"

	"github.com/dohle-io/dohle/internal/vfs"
)

// Unflushed is what one segment must write and make durable in a flush. It is collected under the log's append lock and
// written without that lock.
type Unflushed struct {
	seg    *Segment
	sealed bool
	empty  bool

	offsets, times     []byte // index entries to write, aliasing memory that is only appended to
	offsetsAt, timesAt int
	inMemory           bool
	preallocate        bool // first create the index files at their full size
	txns               []byte
	txnsAt             int
	txnCut             bool
}

// Collect returns what the next flush has to write for this segment; ok is false when there is nothing. Index files of
// a sealed segment are written whole and trimmed; closing does the same for the active segment, which then gets its
// last time entry. Only the log's writer may call it.
func (seg *Segment) Collect(active, closing bool) (w Unflushed, ok bool) {
	seg.mu.Lock()
	defer seg.mu.Unlock()
	if !seg.unsynced && !seg.txns.cut && (!closing || seg.idx == nil) {
		return w, false
	}
	seg.unsynced = false
	w = Unflushed{seg: seg, sealed: closing || !active, empty: seg.tail.Size == 0}
	if x := seg.idx; x != nil {
		if closing && active {
			x.addTime(seg.base, seg.tail.MaxTimestamp, seg.tail.MaxOffset)
		}
		w.inMemory = true
		w.offsets, w.offsetsAt = x.offsets[x.written:], x.written
		w.times, w.timesAt = x.times[x.writtenTimes:], x.writtenTimes
		w.preallocate = !x.sized && !w.sealed && len(x.offsets)+len(x.times) > 0
		x.written, x.writtenTimes = len(x.offsets), len(x.times)
		x.sized = x.sized || w.preallocate
	}
	t := &seg.txns
	for _, a := range t.aborted[min(t.written, len(t.aborted)):] {
		w.txns = a.appendTo(w.txns)
	}
	w.txnsAt = t.written * abortedSize
	w.txnCut, t.written, t.cut = t.cut, len(t.aborted), false
	return w, true
}

// Write writes the indexes, and with sync makes them and the batches durable; without it the caller syncs the file
// system. Index files of the active segment are indexBytes long and not synced: after a crash they are rebuilt anyway.
func (w *Unflushed) Write(indexBytes int32, sync bool) error {
	seg := w.seg
	if sync {
		f, err := seg.home.Files.acquireToWrite(&seg.file, seg.logName, w.empty) // an empty segment may have no file yet
		if err != nil {
			return err
		}
		err = f.Sync()
		seg.release()
		if err != nil {
			return err
		}
	}
	full := int64(0) // size of the index file; 0: as long as its entries, for a sealed segment
	if w.preallocate {
		full = int64(indexBytes)
	}
	if w.inMemory {
		if err := seg.writeIndex(IndexSuffix, w.offsets, w.offsetsAt, w.sealed, full/offsetEntrySize*offsetEntrySize, sync); err != nil {
			return err
		}
		if err := seg.writeIndex(TimeIndexSuffix, w.times, w.timesAt, w.sealed, full/timeEntrySize*timeEntrySize, sync); err != nil {
			return err
		}
	}
	if len(w.txns) > 0 || w.txnCut {
		return seg.writeFile(TxnIndexSuffix, sync, func(f vfs.File) error {
			if _, err := f.WriteAt(w.txns, int64(w.txnsAt)); err != nil {
				return err
			}
			return f.Truncate(int64(w.txnsAt + len(w.txns)))
		})
	}
	return nil
}

// PutBack undoes Collect after a Write that found no space: the next flush writes the same again. Only the log's writer may call it.
func (w *Unflushed) PutBack() {
	seg := w.seg
	seg.mu.Lock()
	defer seg.mu.Unlock()
	seg.unsynced = true
	if x := seg.idx; x != nil && w.inMemory {
		x.written, x.writtenTimes = min(x.written, w.offsetsAt), min(x.writtenTimes, w.timesAt)
		x.sized = x.sized && !w.preallocate
	}
	if len(w.txns) > 0 || w.txnCut {
		seg.txns.written, seg.txns.cut = w.txnsAt/abortedSize, true
	}
}

// Flushed notifies the segment that what Write wrote is durable. A sealed segment whose index files are complete then
// frees its in-memory indexes and reads the files instead.
func (w *Unflushed) Flushed() {
	if !w.sealed {
		return
	}
	w.seg.mu.Lock()
	defer w.seg.mu.Unlock()
	if x := w.seg.idx; x != nil && x.written == len(x.offsets) && x.writtenTimes == len(x.times) {
		w.seg.idx = nil
	}
}

// InMemory reports whether the indexes are in memory, as they are for the active segment and for one that was sealed
// recently.
func (seg *Segment) InMemory() bool {
	seg.mu.RLock()
	defer seg.mu.RUnlock()
	return seg.idx != nil
}

// writeIndex appends the entries that the index file does not have yet.
func (seg *Segment) writeIndex(suffix string, b []byte, at int, sealed bool, size int64, sync bool) error {
	if len(b) == 0 && !sealed {
		return nil
	}
	return seg.writeFile(suffix, sync && sealed, func(f vfs.File) error {
		if size > 0 {
			if err := f.Truncate(size); err != nil {
				return err
			}
		}
		if len(b) > 0 {
			if _, err := f.WriteAt(b, int64(at)); err != nil {
				return err
			}
		}
		if sealed {
			return f.Truncate(int64(at + len(b)))
		}
		return nil
	})
}

func (seg *Segment) writeFile(suffix string, sync bool, write func(vfs.File) error) error {
	f, err := seg.home.Files.fs.OpenFile(seg.path(suffix), os.O_WRONLY|os.O_CREATE, vfs.FileMode)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil && sync {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}
