package segment

import (
	"cmp"
	"slices"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// recent holds the positions of the last appended batches, so that a consumer at the log end needs no index and no
// scan.
type recent struct {
	list [16]struct{ base, last, pos int64 }
	n    int // number of batches added so far; the newest is at (n-1) % len
}

// cursor is the position of the batch with this base offset: where a sequential reader continues.
type cursor struct{ base, pos int64 }

const cursorCount = 4

// batchPosition is the position of a batch in the file.
type batchPosition struct {
	pos, base int64
	size      int64 // bytes of the batch, 0: unknown
	appended  bool  // base is remembered from the append, and was not read from the file
}

// find returns the position of the first batch whose last offset is at least offset. pos is the view's size when there is
// none. f is the open log file.
func (v View) find(f vfs.File, offset int64) (batchPosition, error) {
	if p, ok := v.findRecent(offset); ok {
		return p, nil
	}
	at, err := v.floorOffset(offset)
	if err != nil {
		return batchPosition{}, err
	}
	p := batchPosition{pos: v.Size, base: -1}
	end, err := v.walk(f, at, func(h record.Batch, pos int64) bool {
		if h.LastOffset() < offset {
			return true
		}
		p = batchPosition{pos: pos, base: h.BaseOffset(), size: int64(h.Size())}
		return false
	})
	if err != nil {
		return p, err
	}
	p.pos = end
	return p, nil
}

func (v View) findRecent(offset int64) (batchPosition, bool) {
	seg := v.Segment
	seg.mu.RLock()
	defer seg.mu.RUnlock()
	if r := seg.recent; r != nil {
		next := batchPosition{pos: v.Size, base: -1}
		for i := r.n - 1; i >= max(0, r.n-len(r.list)); i-- {
			e := &r.list[i%len(r.list)]
			if e.pos >= v.Size { // appended after the view was made
				continue
			}
			if e.last < offset {
				return next, true
			}
			size := next.pos - e.pos
			next = batchPosition{e.pos, e.base, size, true}
			if e.base <= offset {
				return next, true
			}
		}
	}
	if seg.cursors != nil && len(seg.Ranges()) == 0 {
		for _, c := range seg.cursors {
			if c.base == offset && c.pos < v.Size && c.pos > 0 {
				return batchPosition{pos: c.pos, base: c.base}, true
			}
		}
	}
	return batchPosition{}, false
}

// cutBefore returns the position after the last batch that lies wholly in the bytes [start, limit), with the base offset of
// the batch that follows. start must be the position of a batch of at most limit-start bytes, and limit must be below the
// view's size.
func (v View) cutBefore(f vfs.File, start, limit int64) (batchPosition, error) {
	seg := v.Segment
	seg.mu.RLock()
	if r := seg.recent; r != nil {
		for i := r.n - 1; i >= max(0, r.n-len(r.list)); i-- {
			if e := &r.list[i%len(r.list)]; e.pos <= limit {
				p := batchPosition{pos: e.pos, base: e.base}
				seg.mu.RUnlock()
				return p, nil
			}
		}
	}
	seg.mu.RUnlock()
	at, err := v.floorPosition(limit)
	if err != nil {
		return batchPosition{}, err
	}
	p := batchPosition{base: -1}
	visit := func(h record.Batch, pos int64) bool {
		if pos+int64(h.Size()) <= limit {
			return true
		}
		p.base = h.BaseOffset()
		return false
	}
	if at.pos <= start {
		p.pos, err = seg.headersIn(f, start, v.Size, visit)
	} else {
		p.pos, err = v.walk(f, at, visit)
	}
	return p, err
}

// remember stores the position where a sequential reader will continue.
func (seg *Segment) remember(p batchPosition) {
	if p.base < 0 || !seg.mu.TryLock() {
		return
	}
	if seg.cursors == nil {
		seg.cursors = new([cursorCount]cursor)
	}
	seg.cursors[seg.nextCursor%cursorCount] = cursor{p.base, p.pos}
	seg.nextCursor++
	seg.mu.Unlock()
}

// StartAt returns the position of a batch at or before the one that contains offset.
func (v View) StartAt(offset int64) (pos int64, err error) {
	defer v.diagnose(v.findings.Load(), &err)
	at, err := v.floorOffset(offset - 1)
	if err != nil {
		return 0, err
	}
	f, err := v.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	_, err = v.walk(f, at, func(_ record.Batch, p int64) bool { pos = p; return false })
	return pos, err
}

// EndBelow returns where the segment ends if it is truncated to offset: after the last batch that ends below it, or at the start
// of a corrupt range that contains it. See ShouldRetry.
func (v View) EndBelow(offset int64) (end int64, err error) {
	defer v.diagnoseSearch(v.findings.Load(), &err)
	if r, ok := v.RangeAt(offset); ok {
		return r.First, nil
	}
	if v = v.intactFrom(offset); v.Size == 0 {
		return v.base, nil
	}
	f, err := v.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	at, err := v.find(f, offset)
	if err != nil {
		return 0, err
	}
	if at.pos < v.Size {
		size, err := v.batchSizeAt(f, at.pos)
		if err == nil {
			err = v.verify(f, at.pos, min(at.pos+size, v.Size), at.base)
		}
		if err != nil {
			return 0, err
		}
		offset = min(offset, at.base)
	}
	return v.verifyBefore(f, offset, at.pos)
}

// Producers calls visit for each batch in [from, end) that has a producer id, passing only the header of a data batch but the
// whole of a control batch. It calls skipped for each corrupt range in between, before the batches that follow the range.
// Only the CRCs of control batches are verified. See ShouldRetry.
func (v View) Producers(from, end int64, skipped func(Range), visit func(b record.Batch) error) (err error) {
	defer v.diagnoseSearch(v.findings.Load(), &err)
	ranges := v.Ranges()
	skipTo := func(pos int64) {
		for ; len(ranges) > 0 && ranges[0].Pos <= pos; ranges = ranges[1:] {
			if r := ranges[0]; max(r.First, from) < min(r.End, end) {
				skipped(r)
			}
		}
	}
	if !v.hasBatches() {
		skipTo(v.Size)
		return nil
	}
	f, err := v.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	at := offsetIndexEntry{-1, 0}
	if from > v.base {
		if at, err = v.floorOffset(from); err != nil {
			return err
		}
	}
	var failed error
	pos, err := v.walk(f, at, v.ordered(&failed, func(h record.Batch, pos int64) bool {
		if skipTo(pos); h.BaseOffset() >= end {
			return false
		}
		if h.LastOffset() < from || !h.HasProducerID() {
			return true
		}
		if h.IsControl() {
			if h, failed = v.readBatch(f, h, pos); failed != nil {
				return false
			}
		}
		if failed = visit(h); failed != nil {
			failed = v.Corrupt(pos, failed)
		}
		return failed == nil
	}))
	skipTo(pos)
	return cmp.Or(err, failed)
}

// hasBatches reports whether the view has bytes outside of corrupt ranges.
func (v View) hasBatches() (has bool) {
	v.stretches(0, func(pos, limit, _ int64) bool { has = pos < limit; return !has })
	return has
}

// Epochs calls visit with the leader epoch and base offset of each batch outside the corrupt ranges. It also visits the first
// batch of a range that is corrupt only because that batch contradicts the epoch cache. See ShouldRetry.
func (v View) Epochs(visit func(epoch int32, offset int64)) (err error) {
	defer v.diagnoseSearch(v.findings.Load(), &err)
	odd := slices.DeleteFunc(slices.Clone(v.Ranges()), func(r Range) bool { return r.Reason != reasonOddEpoch })
	if !v.hasBatches() && len(odd) == 0 {
		return nil
	}
	f, err := v.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	var failed error
	previous := int32(-1)
	header := func(h record.Batch) {
		// The epoch of an empty batch from a repair is a guess, so it does not speak against the batch before it.
		if epoch := h.PartitionLeaderEpoch(); epoch >= previous || h.Count() > 0 || h.HasProducerID() {
			visit(epoch, h.BaseOffset())
			previous = epoch
		}
	}
	visitOdd := func(before int64) {
		for ; len(odd) > 0 && odd[0].Pos < before && failed == nil; odd = odd[1:] {
			_, failed = v.headersIn(f, odd[0].Pos, odd[0].EndPos, func(h record.Batch, _ int64) bool {
				header(h)
				return false
			})
		}
	}
	_, err = v.headers(f, 0, v.ordered(&failed, func(h record.Batch, pos int64) bool {
		visitOdd(pos)
		header(h)
		return failed == nil
	}))
	visitOdd(v.Size)
	return cmp.Or(err, failed)
}
