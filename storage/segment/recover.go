package segment

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// Recover checks a segment after a crash: headers below the recovery point, whole batches with their CRC above it. It
// rebuilds the indexes and determines size and end. follow is called for each batch in order, for a control batch with
// its records; an error from it counts as corruption. lastEpoch is the largest leader epoch so far.
//
// In a segment with an owner, corrupt bytes below the recovery point become corrupt ranges. Recover then returns an error for
// which ShouldRetry is true, and the retry skips those ranges and calls skipped for each, with epoch -1. Corrupt bytes above
// the recovery point become ranges immediately, and skipped gets their leader epoch, unless they may be a torn write.
//
// bad is the reason why the segment ends before its file does; the bytes after the last good batch lie above the
// recovery point and may be removed. err is corruption below the recovery point, which is never removed, or a disk
// error.
func (seg *Segment) Recover(point int64, lastEpoch *int32, skipped func(r Range, epoch int32), follow func(b record.Batch) error) (bad, err error) {
	known, size, end := seg.findings.Load(), seg.tail.Size, seg.tail.End
	last := end == seg.base // no later segment has set its end
	v, below := seg.Upto(seg.tail), point
	if !last && end <= point {
		v, below = seg.Sealed(), end
	}
	v.End = below
	if bad, err = v.recover(point, last, lastEpoch, skipped, follow); err == nil {
		return bad, nil
	}
	seg.tail.Size, seg.tail.End = size, end
	if !isCorrupt(err) && !unreadable(err) || !v.inspectable() {
		return nil, err
	}
	seg.inspecting.Lock()
	defer seg.inspecting.Unlock()
	// Compare the values: the attempt may have added ranges above the recovery point, which the inspection removes again.
	if failed := v.inspectLocked(below, v.active, nil); seg.findings.Load() != known && !known.equal(seg.findings.Load()) {
		err = retryError{err}
	} else if _, disk := errors.AsType[*fs.PathError](failed); disk {
		err = failed
	}
	return nil, err
}

// recover is one attempt of Recover. The view ends at the recovery point, or before it.
func (v View) recover(point int64, last bool, lastEpoch *int32, skipped func(r Range, epoch int32), follow func(b record.Batch) error) (bad, err error) {
	seg := v.Segment
	f, err := v.acquire()
	if err != nil {
		return nil, err
	}
	defer seg.release()
	name, fileSize, successor := seg.logName(), seg.tail.Size, seg.tail.End
	idx := newIndexBuilder(seg.base, seg.home.IndexInterval.Load())
	if seg.txns.onDisk {
		if err := seg.home.Files.fs.Remove(seg.path(TxnIndexSuffix)); err != nil && !isNotExist(err) {
			return nil, err
		}
	}
	seg.txns = txnIndex{}
	seg.firstTime, seg.tail.End = record.NoTimestamp, seg.base
	var gaps Gaps
	visit := func(h, b record.Batch, at int64) error {
		switch {
		case h.BaseOffset() < seg.tail.End || h.LastOffsetDelta() < 0 || h.LastOffset()-seg.base > math.MaxInt32,
			!last && h.Magic() == 2 && h.BaseOffset() > seg.tail.End && h.NextOffset() > successor: // a batch after a gap must not overlap the next segment
			return &CorruptError{name, at, fmt.Sprintf("offsets [%d, %d] cannot follow %d", h.BaseOffset(), h.LastOffset(), seg.tail.End-1)}
		case h.PartitionLeaderEpoch() >= 0 && h.PartitionLeaderEpoch() < *lastEpoch:
			return &CorruptError{name, at, fmt.Sprintf("leader epoch %d cannot follow %d", h.PartitionLeaderEpoch(), *lastEpoch)}
		}
		if err := follow(b); err != nil {
			return &CorruptError{name, at, err.Error()}
		}
		if at == 0 {
			seg.firstTime = h.MaxTimestamp()
		}
		idx.add(h, at)
		*lastEpoch = max(*lastEpoch, h.PartitionLeaderEpoch())
		gaps.add(seg.tail.End, h.BaseOffset(), h.NextOffset())
		seg.tail.End = h.NextOffset()
		return nil
	}
	// Below the recovery point only headers are checked.
	ranges, owned := v.Ranges(), v.home.owner() != nil
	skipTo := func(pos int64) {
		for ; len(ranges) > 0 && ranges[0].Pos <= pos; ranges = ranges[1:] {
			skipped(ranges[0], -1)
			seg.tail.End = ranges[0].End
		}
	}
	var failed error
	var lastPos, lastEnd int64 // of the last batch whose header was checked
	check := v.newVerifier(0, -1)
	below := v.ordered(&failed, func(h record.Batch, at int64) bool {
		b := h
		lastPos, lastEnd = at, at+int64(h.Size())
		if failed = check.follow(&v, h, at); failed == nil && h.IsControl() {
			b, failed = v.readBatch(f, h, at)
		}
		if failed == nil {
			failed = visit(h, b, at)
		}
		return failed == nil
	})
	pos, err := v.headers(f, 0, func(h record.Batch, at int64) bool {
		skipTo(at)
		// In the active segment no gap crosses the recovery point. Such a batch has a corrupt base offset, so run the checks
		// on it.
		jumps := owned && last && h.BaseOffset() != seg.tail.End
		return seg.tail.End < point && (h.LastOffset() < point || jumps) && below(h, at)
	})
	if skipTo(pos); cmp.Or(err, failed) != nil && seg.tail.End < point {
		return nil, cmp.Or(err, failed)
	}
	// Above the recovery point whole batches are checked.
	whole := func(e record.Stored, at int64) error {
		b, err := record.StoredHeader(e) // the whole batch; a message from before magic 2 has only a header
		if err != nil {
			return badEntry(name, at, err)
		}
		gap := b.BaseOffset() > seg.tail.End
		if owned && b.Magic() == 2 && (gap || b.PartitionLeaderEpoch() > *lastEpoch) {
			if err := v.confirm(f, b, at, gap, last); err != nil {
				return err
			}
		}
		return visit(b, b, at)
	}
	limit := successor
	if last {
		limit = seg.base + min(maxRelative, noEnd-seg.base)
	}
	for buf := make([]byte, min(fileSize-pos, 1<<20)); ; {
		if pos, bad, err = wholeEntries(name, f, pos, fileSize, buf, nil, whole); err != nil {
			return nil, err
		}
		if _, failed := errors.AsType[*fs.PathError](bad); failed || bad != nil && seg.tail.End < point { // a read error is not a torn write
			return nil, bad
		}
		if bad != nil && pos == lastEnd && pos > 0 { // only the CRC of the last flushed batch shows that its length is right
			if err := v.verifyCRC(f, lastPos, lastEnd); err != nil {
				return nil, err
			}
		}
		if IsNewer(bad) {
			if whole, err := seg.followsAt(f, pos, fileSize); whole || err != nil {
				return nil, cmp.Or(err, bad)
			}
			bad = errors.Unwrap(bad)
		}
		if bad == nil || !owned {
			break
		}
		r, epoch, corrupt, err := v.unflushedRange(f, pos, limit, *lastEpoch)
		if err != nil {
			return nil, err
		}
		if !corrupt {
			break
		}
		r.Reason = "an unflushed batch is corrupt"
		seg.addRange(r)
		skipped(r, epoch)
		pos, seg.tail.End, *lastEpoch = r.EndPos, r.End, epoch
	}
	if !last && bad == nil && pos > 0 {
		gaps.add(seg.tail.End, successor, successor)
	}
	if len(seg.Ranges()) == 0 { // a range may hide gaps
		seg.setGaps(gaps)
	}
	idx.finish()
	seg.idx, seg.tail.Size = idx.idx, pos
	seg.tail.MaxTimestamp, seg.tail.MaxOffset = idx.maxTimestamp, idx.maxOffset
	seg.unsynced = true
	return bad, nil
}

// verifyCRC checks the batch with the bytes [pos, end).
func (v View) verifyCRC(f vfs.File, pos, end int64) error {
	b := make(record.Stored, end-pos)
	if err := ReadFull(f, b, pos); err != nil || b.VerifyCRC() {
		return err
	}
	return v.Corrupt(pos, errChecksum)
}

// confirm checks the unflushed batch b at pos, which follows a gap or begins a leader epoch, against the next batch, because
// the CRC covers neither the base offset nor the epoch. It returns an error if the two conflict. In the last segment, a batch
// after a gap must have a successor, since compaction keeps the last batch of the range that it cleans.
func (v View) confirm(f vfs.File, b record.Batch, pos int64, gap, last bool) error {
	head := make([]byte, record.HeaderSize)
	err := ReadFull(f, head, pos+int64(b.Size()))
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	next := record.Batch(head)
	switch {
	case gap && (err != nil && last || err == nil && next.BaseOffset() < b.NextOffset()):
		return v.Corrupt(pos, outOfOrder(b, v.tail.End))
	case err == nil && next.Magic() == 2 && next.BaseOffset() == b.NextOffset() && next.PartitionLeaderEpoch() < b.PartitionLeaderEpoch():
		return v.Corrupt(pos, fmt.Errorf("leader epoch %d is followed by %d", b.PartitionLeaderEpoch(), next.PartitionLeaderEpoch()))
	}
	return nil
}

// followsAt reports whether the bytes at pos look like a batch in a format that this release does not know, rather than a
// torn write. It checks that the offset and length, which have the same position in every format, fit the segment.
func (seg *Segment) followsAt(f vfs.File, pos, fileSize int64) (bool, error) {
	var head [record.Overhead]byte
	if err := ReadFull(f, head[:], pos); err != nil {
		return false, err
	}
	offset, length := beInt64(head[:]), int64(beUint32(head[8:]))
	return offset >= seg.tail.End && offset-seg.base <= math.MaxInt32 && pos+record.Overhead+length <= fileSize, nil
}

// CutTail removes the bad bytes that Recover found at the end, durably, and returns how many.
func (seg *Segment) CutTail() (lost int64, err error) {
	f, err := seg.acquire()
	if err != nil {
		return 0, err
	}
	defer seg.release()
	if size, err := f.Size(); err == nil {
		lost = size - seg.tail.Size
	}
	if err := f.Truncate(seg.tail.Size); err != nil {
		return 0, err
	}
	return lost, f.Sync()
}
