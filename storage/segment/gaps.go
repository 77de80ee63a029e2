package segment

import (
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// Gaps is a digest of the gaps between the offsets of a segment's batches. The CRC of a batch does not cover its base offset, and
// next to a gap a wrong one need not overlap a neighbor, so nothing else shows that the batch has moved. The zero value covers
// no gap.
//
// The digest is an exclusive or of hashes, so an append can extend it, and a mismatch identifies the batch that has moved.
type Gaps struct {
	From int64  // offset at which the first covered gap begins
	End  int64  // offset after the batch that follows the last covered gap, or the segment's end if none follows
	Sum  uint64 // of the hashes of the covered gaps
}

const reasonMoved = "the base offset of a batch contradicts the partition's manifest"

// spanHash returns the hash of the offsets [first, end). The hashes of adjacent spans combine to that of their union.
func spanHash(first, end int64) uint64 {
	hash := func(x uint64) uint64 {
		for range 3 {
			x = (x + 1) * 0x9e3779b97f4a7c15
			x ^= x >> 29
		}
		return x
	}
	return hash(uint64(first)) ^ hash(uint64(end))
}

// add extends the digest by a batch with the offsets [base, next), after batches that end at offset before.
func (g *Gaps) add(before, base, next int64) {
	if g.End > before { // it describes batches that the segment has lost
		*g = Gaps{}
	}
	if base > before {
		if g.End == 0 {
			g.From = before
		}
		g.End, g.Sum = next, g.Sum^spanHash(before, base)
	}
}

// batches returns the exclusive or of hashOf for all batches of an intact segment.
func (g Gaps) batches() uint64 { return g.Sum ^ spanHash(g.From, g.End) }

// hashOf returns the hash of a batch with the offsets [base, next), or 0 if the digest does not cover it.
func (g Gaps) hashOf(base, next int64) uint64 {
	if next <= g.From || base >= g.End {
		return 0
	}
	return spanHash(base, next)
}

// Gaps returns the digest of the segment's gaps.
func (seg *Segment) Gaps() Gaps {
	if g := seg.gaps.Load(); g != nil {
		return *g
	}
	return Gaps{}
}

func (seg *Segment) setGaps(g Gaps) {
	if g != seg.Gaps() {
		seg.gaps.Store(new(g))
	}
}

// checkableGaps returns the digest if there is one and the view has all of the batches that it covers.
func (v View) checkableGaps() (g Gaps, ok bool) {
	g = v.Gaps()
	return g, g.End > 0 && g.End <= v.End && v.Size > 0 && v.inspectable()
}

// walkBelow calls visit with the offsets and position of each batch, until one reaches offset end. It reads only headers, also in
// corrupt ranges, and fails if batches overlap.
func (v View) walkBelow(f vfs.File, end int64, visit func(base, next, pos int64)) error {
	var overlap error
	before := v.base
	_, err := v.headersIn(f, 0, v.Size, func(h record.Batch, pos int64) bool {
		base, next := h.BaseOffset(), h.NextOffset()
		if base < before || next <= base || next > v.End {
			overlap = v.Corrupt(pos, outOfOrder(h, before))
			return false
		}
		visit(base, next, pos)
		before = next
		return next < end
	})
	return cmp.Or(err, overlap)
}

// mismatch returns the difference between g and the batches in f, which is 0 if they agree.
func (v View) mismatch(f vfs.File, g Gaps) (diff uint64, err error) {
	diff = g.batches()
	err = v.walkBelow(f, g.End, func(base, next, _ int64) { diff ^= g.hashOf(base, next) })
	return diff, err
}

// checkGaps returns a *CorruptError if the batches in f contradict the digest, unless a corrupt range is already known.
func (v View) checkGaps(f vfs.File) error {
	g, ok := v.checkableGaps()
	if !ok || len(v.Ranges()) > 0 {
		return nil
	}
	diff, err := v.mismatch(f, g)
	if err == nil && diff != 0 {
		err = v.Corrupt(-1, errors.New(reasonMoved))
	}
	v.gapsChecked.Store(err == nil)
	return err
}

// checkGapsOnce is checkGaps for a segment that this process has neither checked nor inspected.
func (v View) checkGapsOnce(f vfs.File) error {
	if v.gaps.Load() == nil || v.gapsChecked.Load() || v.findings.Load() != nil {
		return nil
	}
	v.checkingGaps.Lock()
	defer v.checkingGaps.Unlock()
	if v.gapsChecked.Load() {
		return nil
	}
	return v.checkGaps(f)
}

// ScrubGaps compares the base offsets of the batches with the segment's digest. If a closed segment of a compacted log has no
// digest, as when Apache Kafka wrote it, ScrubGaps derives one; learned says so. See ShouldRetry.
func (v View) ScrubGaps() (learned bool, err error) {
	_, known := v.checkableGaps()
	if !known && (v.active || v.Size == 0 || v.gapsChecked.Load() || !v.inspectable() || !v.home.owner().Compacted(v.Segment)) {
		return false, nil
	}
	defer v.diagnose(v.findings.Load(), &err)
	f, err := v.Segment.acquire()
	if err != nil {
		return false, err
	}
	defer v.release()
	if known {
		return false, v.checkGaps(f)
	}
	var g Gaps
	before := v.base
	if err := v.walkBelow(f, v.End, func(base, next, _ int64) { g.add(before, base, next); before = next }); err != nil {
		return false, err
	}
	g.add(before, v.End, v.End)
	v.gapsChecked.Store(true)
	v.setGaps(g)
	return g.End > 0, nil
}

// movedBatch is a batch with a flipped bit in its base offset.
type movedBatch struct {
	found     bool
	pos, base int64 // base is the right base offset
}

// findMoved compares the batches in f with the digest. If they differ, it returns the batch whose base offset explains that with one
// flipped bit, if there is exactly one.
func (v View) findMoved(f vfs.File) (m movedBatch, differ bool, err error) {
	g, ok := v.checkableGaps()
	if !ok {
		return m, false, nil
	}
	diff, err := v.mismatch(f, g)
	if err != nil || diff == 0 {
		return m, false, err
	}
	before, candidates := v.base, 0
	err = v.walkBelow(f, g.End, func(base, next, pos int64) {
		for bit := int64(1); bit <= maxRelative; bit <<= 1 {
			was := base ^ bit
			if end := was + next - base; was >= before && end >= g.From && end <= g.End && g.hashOf(base, next)^g.hashOf(was, end) == diff {
				candidates++
				m = movedBatch{candidates == 1, pos, was}
			}
		}
		before = next
	})
	return m, true, err
}

// RestoreMoved corrects the base offset of the batch that an inspection has found to have moved, if it is among b, the bytes of the
// log file from pos on.
func (seg *Segment) RestoreMoved(b []byte, pos int64) {
	if f := seg.findings.Load(); f != nil && f.moved.found && f.moved.pos >= pos && f.moved.pos+8 <= pos+int64(len(b)) {
		binary.BigEndian.PutUint64(b[f.moved.pos-pos:], uint64(f.moved.base))
	}
}
