package segment

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// Owner is the log of a segment. Its methods are called with any of the log's locks held, so they take none of them.
type Owner interface {
	// EpochAt returns the leader epoch that wrote offset according to the epoch cache (-1 if unknown), and the offset at
	// which the next epoch starts.
	EpochAt(offset int64) (epoch int32, end int64)
	// Compacted reports whether compaction may have removed the last batches of seg.
	Compacted(seg *Segment) bool
	// Inspected is called with a nil error when the inspection results of seg have changed. It is called with a *CorruptError
	// if the intact batches of seg do not end where they should.
	Inspected(seg *Segment, err error)
	// ReplayAborted derives the transaction index of seg from its batches.
	ReplayAborted(seg *Segment) ([]AbortedTxn, error)
}

// SetOwner sets the log of the segments; o must have the same type in every call. Segments without an owner have no corrupt
// ranges: their reads are verified and fail with a *CorruptError.
func (h *Home) SetOwner(o Owner) { h.log.Store(o) }

func (h *Home) owner() Owner {
	o, _ := h.log.Load().(Owner)
	return o
}

// Range is a part of a segment whose records are corrupt, unreadable or missing.
type Range struct {
	First, End  int64 // offsets; equal if the range is only surplus bytes and holds no records
	Pos, EndPos int64 // positions in the file; equal if the bytes are missing
	Reason      string
}

// Offsets returns the offsets as an operator reads them, both inclusive: "100-119".
func (r Range) Offsets() string { return fmt.Sprintf("%d-%d", r.First, r.End-1) }

// Missing reports whether the range's bytes are missing from the disk. If a whole segment is missing, its indexes may be too.
func (r Range) Missing() bool { return r.Reason == reasonMissing }

// MayCoverSegment reports whether the range's offsets may include those of a missing segment, whose transaction index is then missing too.
func (r Range) MayCoverSegment() bool {
	return r.Missing() || strings.HasSuffix(r.Reason, reasonMoreOffsets)
}

// Exchanged reports whether the range covers a whole file that does not match the manifest, because it was replaced by
// another file.
func (r Range) Exchanged() bool { return r.Reason == reasonExchanged }

const (
	reasonMissing  = "the records are missing"
	reasonOddEpoch = "the leader epoch of a batch contradicts leader-epoch-checkpoint"

	reasonMoreOffsets = ", and the records after it are corrupt or missing" // follows another reason
)

// RangeError is returned for records in a known corrupt range. It wraps a *CorruptError.
type RangeError struct {
	File string
	Range
}

func (e *RangeError) Error() string {
	return fmt.Sprintf("offsets %s are corrupt in %s at byte %d: %s", e.Offsets(), e.File, e.Pos, e.Reason)
}

func (e *RangeError) Unwrap() error { return &CorruptError{e.File, e.Pos, e.Reason} }

// findings are the result of the last inspection of a segment. They are immutable.
type findings struct {
	ranges     []Range
	gaps       bool // intact batches have gaps between their offsets
	oddEpochs  bool // the epoch cache contradicts the segment's batches
	wasCorrupt bool // this or an earlier inspection has found ranges
	moved      movedBatch
}

func (f *findings) equal(g *findings) bool {
	return f != nil && f.gaps == g.gaps && f.oddEpochs == g.oddEpochs && f.wasCorrupt == g.wasCorrupt && f.moved == g.moved && slices.Equal(f.ranges, g.ranges)
}

// Ranges returns the known corrupt ranges, in order. The result must not be modified.
func (seg *Segment) Ranges() []Range {
	if f := seg.findings.Load(); f != nil {
		return f.ranges
	}
	return nil
}

// addRange adds a corrupt range after the known ones. The segment must have an owner.
func (seg *Segment) addRange(r Range) {
	var found findings
	if known := seg.findings.Load(); known != nil {
		found = *known
	}
	found.ranges, found.wasCorrupt = append(slices.Clip(found.ranges), r), true
	seg.findings.Store(&found)
	seg.home.owner().Inspected(seg, nil)
}

// EpochsConflict reports whether the last inspection found that the epoch cache contradicts the batches.
func (seg *Segment) EpochsConflict() bool {
	f := seg.findings.Load()
	return f != nil && f.oddEpochs
}

// EpochsRebuilt makes the next inspection trust the epoch cache again, and reports whether one is needed.
func (seg *Segment) EpochsRebuilt() bool {
	seg.inspecting.Lock()
	defer seg.inspecting.Unlock()
	if !seg.EpochsConflict() {
		return len(seg.Ranges()) > 0
	}
	found := *seg.findings.Load()
	found.oddEpochs = false
	seg.findings.Store(&found)
	return true
}

// NeedsRewrite reports whether the segment must be rewritten although all its records are intact: either the file has surplus
// bytes, or its indexes may omit a range that an earlier inspection found corrupt and a later one did not.
func (seg *Segment) NeedsRewrite() bool {
	f := seg.findings.Load()
	return f != nil && f.wasCorrupt && !slices.ContainsFunc(f.ranges, func(r Range) bool { return r.First < r.End })
}

// RangeAt returns the corrupt range that contains offset.
func (seg *Segment) RangeAt(offset int64) (Range, bool) {
	for _, r := range seg.Ranges() {
		if r.First <= offset && offset < r.End {
			return r, true
		}
	}
	return Range{}, false
}

// rangeIn returns a *RangeError for the first corrupt range that has offsets in [from, end), or nil.
func (seg *Segment) rangeIn(from, end int64) error {
	for _, r := range seg.Ranges() {
		if max(r.First, from) < min(r.End, end) {
			return &RangeError{seg.logName(), r}
		}
	}
	return nil
}

// intactFrom returns the view up to the first corrupt range after offset.
func (v View) intactFrom(offset int64) View {
	for _, r := range v.Ranges() {
		if r.First > offset && r.Pos <= v.Size {
			v = v.widened()
			v.wholeSize, v.wholeEnd, v.Size, v.End = v.Size, v.End, r.Pos, r.First
			break
		}
	}
	return v
}

// widened undoes intactFrom.
func (v View) widened() View {
	if v.wholeEnd > 0 {
		v.Size, v.End, v.wholeSize, v.wholeEnd = v.wholeSize, v.wholeEnd, 0, 0
	}
	return v
}

// stretches calls visit for each intact byte range [pos, limit) from pos on, until visit returns false. first is the offset
// at which the preceding corrupt range ends, or -1 if there is no such range.
func (v View) stretches(pos int64, visit func(pos, limit, first int64) bool) {
	first := int64(-1)
	for _, r := range v.Ranges() {
		if r.EndPos < pos || r.Pos > v.Size {
			continue
		}
		if pos < r.Pos && !visit(pos, r.Pos, first) {
			return
		}
		pos, first = r.EndPos, r.End
	}
	visit(min(pos, v.Size), v.Size, first)
}

// headers is like Headers from pos to the end of the view, but skips the corrupt ranges.
func (v View) headers(f vfs.File, pos int64, visit func(h record.Batch, pos int64) bool) (end int64, err error) {
	v.stretches(pos, func(pos, limit, _ int64) bool {
		end, err = v.headersIn(f, pos, limit, visit)
		return err == nil && end == limit
	})
	return end, err
}

// ordered wraps the visitor of a scan that does not otherwise verify batches. It stops the scan and sets *failed at a batch
// whose offsets do not follow the previous batch, unless an inspection has already accepted such gaps. In a segment that was
// never inspected it also fails, to trigger an inspection, at a transactional batch or a legacy message (which may be a
// transactional batch with a corrupt magic byte): a wrong header there would change which records are aborted.
func (v View) ordered(failed *error, visit func(h record.Batch, pos int64) bool) func(h record.Batch, pos int64) bool {
	known := v.findings.Load()
	gaps := v.home.owner() == nil || known != nil && known.gaps
	next, nextPos := v.base, int64(0)
	return func(h record.Batch, pos int64) bool {
		if h.BaseOffset() < next || h.BaseOffset() > next && pos == nextPos && !gaps || h.NextOffset() > v.End {
			*failed = v.Corrupt(pos, outOfOrder(h, next))
			return false
		}
		if known == nil && (h.IsTransactional() || h.Magic() < 2) && v.inspectable() {
			*failed = v.Corrupt(pos, errors.New("the batches have not been verified"))
			return false
		}
		next, nextPos = h.NextOffset(), pos+int64(h.Size())
		return visit(h, pos)
	}
}

func outOfOrder(h record.Batch, next int64) error {
	return fmt.Errorf("offsets [%d, %d] cannot follow %d", h.BaseOffset(), h.LastOffset(), next-1)
}

// endWithRanges returns the segment's end offset, given that its last intact batch ends at offset end: corrupt ranges that
// begin before position size may extend it.
func (seg *Segment) endWithRanges(end, size int64) int64 {
	for _, r := range seg.Ranges() {
		if r.Pos < size {
			end = max(end, r.End)
		}
	}
	return end
}

// retryError wraps the error of an operation that has caused an inspection with new findings.
type retryError struct{ error }

func (e retryError) Unwrap() error { return e.error }

// ShouldRetry reports whether err triggered an inspection that changed the known corrupt ranges, so that the operation should
// be retried. The retry succeeds or fails with a *RangeError.
func ShouldRetry(err error) bool {
	_, again := errors.AsType[retryError](err)
	return again
}

// Retry calls op until its error is one for which ShouldRetry is false.
func Retry(op func() error) error {
	for {
		if err := op(); !ShouldRetry(err) {
			return err
		}
	}
}

// diagnose inspects the segment if corrupt bytes may have caused *err. If the findings then differ from known, the findings
// at the start of the operation, it wraps *err so that ShouldRetry is true. A disk error that no corrupt range explains is
// reported to the log directory.
func (v View) diagnose(known *findings, err *error) {
	if *err == nil || ShouldRetry(*err) {
		return
	}
	_, inRange := errors.AsType[*RangeError](*err)
	suspect := isCorrupt(*err) || unreadable(*err) || errors.Is(*err, io.ErrUnexpectedEOF) || isNotExist(*err)
	if suspect && !inRange && v.inspectable() {
		v.inspecting.Lock()
		if v.findings.Load() == known {
			v = v.widened()
			_ = v.inspectLocked(v.End, false, nil) // the original error is returned
		}
		v.inspecting.Unlock()
	}
	if now := v.findings.Load(); now != known && (len(now.ranges) > 0 || isCorrupt(*err)) {
		*err = retryError{*err}
		return
	}
	if v.home.ReadFailed != nil {
		v.home.ReadFailed(*err)
	}
}

// diagnoseSearch is diagnose for an operation that takes absent batches for a gap. That must also be repeated if it has succeeded while a
// corrupt range was found, by a rebuild of the index or by another goroutine: it may have passed over the range.
func (v View) diagnoseSearch(known *findings, err *error) {
	now := v.findings.Load()
	if *err == nil && now != known && len(now.ranges) > 0 {
		*err = retryError{&CorruptError{v.logName(), now.ranges[0].Pos, now.ranges[0].Reason}}
	}
	v.diagnose(known, err)
}

// unreadable reports whether the disk or the file system could not return some bytes.
func unreadable(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG)
}
