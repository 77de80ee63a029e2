package segment

import (
	"cmp"
	"errors"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// WriteOutStep is the number of bytes that an active segment writes back to the disk at a time, ahead of any flush.
const WriteOutStep = 8 << 20

// Append writes whole batches at the end of the segment and indexes them. Only the log's writer calls it; readers see
// the records once the log has published Tail. On an error nothing counts as written; if the disk is full (vfs.NoSpace), the
// file is as it was.
func (seg *Segment) Append(records []byte) error {
	f, err := seg.home.Files.acquireToWrite(&seg.file, seg.logName, true)
	if err != nil {
		return err
	}
	defer seg.release()
	pos := seg.tail.Size
	if pos == 0 {
		seg.created = seg.home.NowMs()
	}
	seg.unsynced = true
	if _, err := f.WriteAt(records, pos); err != nil {
		if vfs.NoSpace(err) {
			return cmp.Or(seg.cutAtTail(f), err)
		}
		return err
	}
	writeOutBehind(f, pos, pos+int64(len(records)))
	interval := int(seg.home.IndexInterval.Load())
	seg.mu.Lock()
	defer seg.mu.Unlock()
	gaps := seg.Gaps()
	for rest := records; len(rest) > 0; {
		var e record.Stored
		e, rest, _ = record.NextStored(rest)
		b := e.Header()
		if pos == 0 {
			seg.firstTime = b.MaxTimestamp()
		}
		seg.note(b, pos, interval)
		pos += int64(len(e))
		gaps.add(seg.tail.End, b.BaseOffset(), b.NextOffset())
		seg.tail.End = b.NextOffset()
	}
	seg.setGaps(gaps)
	seg.tail.Size = pos
	return nil
}

// cutAtTail truncates the file after the last whole batch. Its error never satisfies vfs.NoSpace, because the log cannot
// continue with an untruncated file.
func (seg *Segment) cutAtTail(f vfs.File) error {
	seg.allocated = 0
	err := f.Truncate(seg.tail.Size)
	if vfs.NoSpace(err) {
		return errors.New(err.Error())
	}
	return err
}

// allocateAhead is how much disk space Preallocate reserves. It reserves more when half of that is used.
const allocateAhead = 4 << 20

// Preallocate reserves disk space for the next appends, up to a file size of limit, on a best-effort basis. Only the log's
// writer calls it.
func (seg *Segment) Preallocate(limit int64) {
	size := seg.tail.Size
	if seg.allocated >= min(size+allocateAhead/2, limit) {
		return
	}
	f, err := seg.acquire()
	if err != nil {
		return // the next use of the file reports the error
	}
	defer seg.release()
	if end := min(size+allocateAhead, limit); !vfs.NoSpace(vfs.Allocate(f, size, end-size)) {
		seg.allocated = end
	}
}

// Trim frees the unused disk space that Preallocate reserved.
func (seg *Segment) Trim() {
	if f, err := seg.acquire(); err == nil {
		_ = seg.cutAtTail(f) // on failure, the space is freed when the segment is deleted
		seg.release()
	}
}

// writeOutBehind starts to write bytes to the disk one to two steps after they were appended, so that neither a flush
// nor the kernel's own write-back has to write them all at once. It is a hint: the next fsync reports failures.
func writeOutBehind(f vfs.File, before, after int64) {
	step := after / WriteOutStep * WriteOutStep // the end of the last complete step
	if at := step - 2*WriteOutStep; step > before && at >= 0 {
		vfs.WriteOut(f, at, WriteOutStep)
	}
}

// DropCache advises the operating system to drop n bytes, starting at position at, from the page cache. It is a hint.
func (seg *Segment) DropCache(at, n int64) {
	f, err := seg.acquire()
	if err != nil {
		return // the next use of the file reports the error
	}
	defer seg.release()
	vfs.DropCache(f, at, n)
}

// note adds one appended batch to the indexes. Call with seg.mu held.
func (seg *Segment) note(h record.Batch, pos int64, interval int) {
	if ts := h.MaxTimestamp(); ts > seg.tail.MaxTimestamp {
		seg.tail.MaxTimestamp, seg.tail.MaxOffset = ts, h.LastOffset()
	}
	if seg.idx.sinceEntry > interval {
		seg.idx.addOffset(uint32(h.LastOffset()-seg.base), uint32(pos))
		seg.idx.addTime(seg.base, seg.tail.MaxTimestamp, seg.tail.MaxOffset)
	}
	seg.idx.sinceEntry += h.Size()
	if seg.recent == nil {
		seg.recent = new(recent)
	}
	r := seg.recent
	r.list[r.n%len(r.list)] = struct{ base, last, pos int64 }{h.BaseOffset(), h.LastOffset(), pos}
	r.n++
}
