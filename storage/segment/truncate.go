package segment

import (
	"cmp"
	"math"
	"os"
	"slices"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// Truncation is a prepared truncation that has not been applied yet, so that the log can publish Left first.
type Truncation struct {
	Left *Segment // the remaining segment, active; it has the same files
	old  *Segment
}

// Truncate prepares to truncate the segment before the batch that contains offset, or before the next batch if offset is in a
// gap. Nothing changes until Do. The remaining segment gets the roll jitter jitter and keeps the corrupt ranges below offset;
// a range that contains offset is removed entirely. Only the log's writer may call it. See ShouldRetry.
func (v View) Truncate(offset, jitter int64) (_ Truncation, err error) {
	seg := v.Segment
	defer v.diagnoseSearch(v.findings.Load(), &err)
	if r, ok := v.RangeAt(offset); ok {
		offset = r.First
	}
	f, err := seg.home.Files.acquireToWrite(&seg.file, seg.logName, true)
	if err != nil {
		return Truncation{}, err
	}
	defer seg.release()
	if err := v.checkGaps(f); err != nil {
		return Truncation{}, err
	}
	if err := v.loadIndex(f); err != nil {
		return Truncation{}, err
	}
	aborted, err := seg.Aborted()
	if err != nil {
		return Truncation{}, err
	}
	left := New(seg.home, seg.base, jitter)
	b := newIndexBuilder(seg.base, math.MaxInt32)
	// The largest timestamp may be anywhere before the new end, so read the headers from the start of the file.
	var failed error
	var gaps Gaps
	if left.tail.Size, err = v.intactFrom(offset-1).headers(f, 0, v.ordered(&failed, func(h record.Batch, at int64) bool {
		if h.LastOffset() >= offset {
			return false
		}
		if at == 0 {
			left.firstTime = h.MaxTimestamp()
		}
		b.add(h, at)
		gaps.add(left.tail.End, h.BaseOffset(), h.NextOffset())
		left.tail.End = h.NextOffset()
		return true
	})); err != nil || failed != nil {
		return Truncation{}, cmp.Or(err, failed)
	}
	if known := v.findings.Load(); known != nil {
		kept := *known
		kept.ranges = slices.DeleteFunc(slices.Clone(kept.ranges), func(r Range) bool { return r.Pos >= left.tail.Size })
		kept.wasCorrupt = len(kept.ranges) > 0
		left.findings.Store(&kept)
		left.tail.End = left.endWithRanges(left.tail.End, left.tail.Size)
	}
	if len(left.Ranges()) == 0 {
		left.setGaps(gaps)
	} else if gaps = seg.Gaps(); gaps.End <= left.tail.End { // the walk has taken the ranges for gaps
		left.setGaps(gaps)
	}
	left.tail.MaxTimestamp, left.tail.MaxOffset = b.maxTimestamp, b.maxOffset
	if left.tail.Size > 0 {
		left.created = seg.created
	}
	left.unsynced = true

	seg.mu.RLock()
	defer seg.mu.RUnlock()
	left.idx = seg.idx.before(seg.base, offset)
	n := len(aborted)
	for n > 0 && aborted[n-1].LastOffset >= offset {
		n--
	}
	left.txns = txnIndex{aborted: slices.Clip(aborted[:n]), written: min(seg.txns.written, n), cut: seg.txns.cut || seg.txns.written > n,
		unsure: seg.txns.unsure}
	return Truncation{left, seg}, nil
}

// Do truncates the files. Readers of the old segment get ErrCut from now on.
func (t Truncation) Do() error {
	old, left := t.old, t.Left
	old.cut.Store(true)
	f, err := left.home.Files.acquireToWrite(&left.file, left.logName, true)
	if err != nil {
		return err
	}
	err = f.Truncate(left.tail.Size)
	left.release()
	old.Retire()
	if err != nil {
		return err
	}
	fsys := left.home.Files.fs
	for _, file := range []struct {
		suffix string
		size   int
	}{{IndexSuffix, left.idx.written}, {TimeIndexSuffix, left.idx.writtenTimes}, {TxnIndexSuffix, left.txns.written * abortedSize}} {
		if err := truncateFile(fsys, left.path(file.suffix), int64(file.size)); err != nil && !isNotExist(err) {
			return err
		}
	}
	return nil
}

func truncateFile(fsys vfs.FS, name string, size int64) error {
	f, err := fsys.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = f.Truncate(size)
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}
