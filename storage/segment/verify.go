package segment

import (
	"errors"
	"fmt"

	"github.com/dohle-io/dohle/internal/bufpool"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// verifier checks consecutive batches as their bytes stream through it, without copying them.
//
// The CRC does not cover the base offset, length and leader epoch, so they are checked separately. A wrong length makes the
// CRC fail. The epoch must match the epoch cache. A wrong base offset makes a batch overlap a neighbor or fall outside the
// segment, unless there are gaps on both sides. So a batch is trusted once it directly follows its predecessor, or once both
// neighbors have been seen.
//
// A failed check only shows that something is wrong. The inspection that follows determines which bytes are corrupt.
type verifier struct {
	at       int64 // position of the next byte
	batchEnd int64 // of the current batch
	next     int64 // offset after the current batch
	epochEnd int64 // batches below this offset must have the leader epoch in the next field
	epoch    int32
	sum      record.Checksum
	last     anchor // of the current batch
	behind   bool   // the first batch is followed by a gap, so its predecessor must be checked
}

// anchor says how a batch's base offset relates to the previous batch, and so whether it can be trusted.
type anchor uint8

const (
	noBatch    anchor = iota
	unanchored        // its predecessor has not been seen
	afterGap
	contiguous
)

// newVerifier returns a verifier for the batches from pos on. next is the offset at which the batch before ends, -1 if unknown.
func (v View) newVerifier(pos, next int64) verifier {
	if pos == 0 {
		next = max(next, v.base)
	}
	return verifier{at: pos, batchEnd: pos, next: next}
}

var errChecksum = errors.New("the checksum of the batch does not match")

// write checks the next bytes of f. No batch may reach past the position limit.
func (c *verifier) write(v *View, f vfs.File, p []byte, limit int64) error {
	for len(p) > 0 {
		if c.at == c.batchEnd {
			if err := c.begin(v, f, p, limit); err != nil {
				return err
			}
		}
		n := int(min(int64(len(p)), c.batchEnd-c.at))
		c.sum.Write(p[:n])
		p, c.at = p[n:], c.at+int64(n)
		if c.at == c.batchEnd && !c.sum.Matches() {
			return v.Corrupt(c.at-1, errChecksum)
		}
	}
	return nil
}

// begin checks the header of the batch with which p starts.
func (c *verifier) begin(v *View, f vfs.File, p []byte, limit int64) error {
	if need := min(limit-c.at, record.HeaderSize); int64(len(p)) < need {
		p = make([]byte, need)
		if err := ReadFull(f, p, c.at); err != nil {
			return err
		}
	}
	h, err := record.StoredHeader(p)
	if err != nil {
		return badEntry(v.logName(), c.at, err)
	}
	if c.batchEnd = c.at + int64(h.Size()); c.batchEnd > limit {
		return v.Corrupt(c.at, errors.New("the batch reaches past the end"))
	}
	c.sum = record.NewChecksum(p)
	return c.follow(v, h, c.at)
}

// follow checks the offsets and the leader epoch of the next batch.
func (c *verifier) follow(v *View, h record.Batch, pos int64) error {
	base, next := h.BaseOffset(), h.NextOffset()
	if base < max(c.next, v.base) || next <= base || next > v.End {
		return v.Corrupt(pos, outOfOrder(h, c.next))
	}
	switch {
	case c.next < 0:
		c.last = unanchored
	case base == c.next:
		c.last = contiguous
	default:
		c.behind = c.behind || c.last == unanchored
		c.last = afterGap
	}
	c.next = next
	if next > c.epochEnd { // look up the batch's last offset, because the log may start inside the batch
		c.epoch, c.epochEnd = v.home.epochAt(next - 1)
	}
	if contradicts(h, c.epoch) && !v.EpochsConflict() {
		return v.Corrupt(pos, fmt.Errorf("leader epoch %d where %d is expected", h.PartitionLeaderEpoch(), c.epoch))
	}
	return nil
}

func (h *Home) epochAt(offset int64) (epoch int32, end int64) {
	if o := h.owner(); o != nil {
		return o.EpochAt(offset)
	}
	return -1, noEnd
}

// contradicts reports whether the leader epoch of batch h differs from cached, the epoch cache's value for it. An empty
// batch has no epoch if a repair wrote it while the cache had none.
func contradicts(h record.Batch, cached int32) bool {
	return cached >= 0 && h.Magic() == 2 && h.PartitionLeaderEpoch() != cached && (h.PartitionLeaderEpoch() != -1 || h.Count() > 0)
}

// finish checks the batches before and after the verified ones, where that is needed to trust their base offsets. The first
// verified batch is at position pos and has base offset first.
func (c *verifier) finish(v *View, f vfs.File, pos, first int64) error {
	if c.last == unanchored || c.last == afterGap {
		successor := v.End
		if c.at < v.Size {
			buf := scratch.Get().(*[scratchSize]byte)
			defer scratch.Put(buf)
			if err := ReadFull(f, buf[:8], c.at); err != nil {
				return err
			}
			successor = beInt64(buf[:])
		}
		if successor < c.next {
			return v.Corrupt(c.at, fmt.Errorf("offset %d cannot follow %d", successor, c.next-1))
		}
		c.behind = c.behind || c.last == unanchored && successor > c.next
	}
	if !c.behind {
		return nil
	}
	next, err := v.verifyBefore(f, first, pos)
	if err == nil && next > first {
		err = v.Corrupt(pos, fmt.Errorf("offset %d cannot follow %d", first, next-1))
	}
	return err
}

// read reads and verifies the bytes of f from the verifier's current position up to end.
func (c *verifier) read(v *View, f vfs.File, end, limit int64) error {
	if c.at >= end {
		return nil
	}
	buf := bufpool.Get(int(min(end-c.at, window)))
	defer buf.Put(window)
	for c.at < end {
		p := buf.B[:min(end-c.at, window)]
		if err := ReadFull(f, p, c.at); err != nil {
			return err
		}
		if err := c.write(v, f, p, limit); err != nil {
			return err
		}
	}
	return nil
}

// verifyBefore verifies the batches before file position end, starting at an index entry below offset, and returns the offset
// after the last of them. This is needed because a header-only search may have skipped a corrupt batch as if it were a gap.
func (v View) verifyBefore(f vfs.File, offset, end int64) (next int64, err error) {
	if end == 0 {
		return v.base, nil
	}
	at, err := v.floorOffset(offset - 1)
	if err != nil {
		return 0, err
	}
	pos := end
	if _, err = v.walk(f, at, func(_ record.Batch, p int64) bool { pos = min(p, end); return false }); err != nil {
		return 0, err
	}
	next = -1
	for _, r := range v.Ranges() {
		if pos <= r.EndPos && r.EndPos <= end {
			pos, next = r.EndPos, r.End
		}
	}
	c := v.newVerifier(pos, next)
	err = c.read(&v, f, end, end)
	return c.next, err
}

// checkEnd returns an error if next, the offset after the view's last batch, is below the view's end and compaction does not
// explain the gap.
func (v View) checkEnd(next int64) error {
	if next >= v.End || v.mayEndEarly() {
		return nil
	}
	return v.Corrupt(v.Size, fmt.Errorf("the file ends at offset %d instead of %d", next, v.End))
}

// mayEndEarly reports whether a gap between the last batch and the next segment is legal.
func (v View) mayEndEarly() bool {
	o := v.home.owner()
	return o == nil || !v.active && (v.End-v.base > maxRelative || o.Compacted(v.Segment))
}
