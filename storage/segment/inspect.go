package segment

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

const (
	noEnd       = math.MaxInt64
	maxRelative = math.MaxInt32 // largest offset relative to the segment's base offset

	window = 256 << 10 // bytes of one read
	page   = 4 << 10   // the unit in which disk reads fail

	// maxUnreadable is the largest number of consecutive unreadable bytes that counts as corruption. Any more means that the
	// disk has failed.
	maxUnreadable = 1 << 20
)

// Inspect reads the whole segment and replaces its known corrupt ranges with the ones it finds. progress, if not nil, is
// called with the size of each read. It returns a disk error, an *EndError or an *OverlapError. The segment must have an
// owner.
func (v View) Inspect(progress func(bytes int)) error {
	v.inspecting.Lock()
	defer v.inspecting.Unlock()
	return v.inspectLocked(v.End, false, progress)
}

// InspectBelow is Inspect for a segment whose end is not known: the batches below the recovery point must be intact, and what follows
// them may be torn.
func (seg *Segment) InspectBelow(point int64, progress func(bytes int)) error {
	seg.inspecting.Lock()
	defer seg.inspecting.Unlock()
	return seg.Upto(seg.tail).inspectLocked(point, true, progress)
}

func (v View) inspectLocked(end int64, open bool, progress func(bytes int)) error {
	owner := v.home.owner()
	in := inspection{v: v, end: end, open: open, next: v.base, bad: -1, gapsLegal: owner.Compacted(v.Segment)}
	in.file = tolerantFile{size: v.Size, progress: progress}
	f, err := v.Segment.acquire()
	switch {
	case err == nil:
		in.file.f = f
		err = in.runWithGaps(f)
		v.release()
	case v.Size == 0 && isNotExist(err):
		err = in.run()
	case !v.active && v.fileMissing():
		in.ranges, err = []Range{{v.base, end, 0, v.Size, reasonMissing}}, nil
	}
	if v.cut.Load() || v.file.isGone() {
		return ErrCut
	}
	if err != nil && !isCorrupt(err) {
		return err
	}
	for _, r := range v.Ranges() {
		if r.Pos >= v.Size && r.EndPos > v.Size { // appended after the view was made
			in.ranges = append(in.ranges, r)
		}
	}
	known := v.findings.Load()
	in.wasCorrupt = len(in.ranges) > 0 || known != nil && (known.wasCorrupt || len(known.ranges) > 0)
	if found := in.findings; !known.equal(&found) {
		v.findings.Store(&found)
		owner.Inspected(v.Segment, nil)
	}
	if err != nil && !open {
		owner.Inspected(v.Segment, err)
	}
	return err
}

// fileMissing reports whether the log file is missing from a directory that is still there.
func (seg *Segment) fileMissing() bool {
	dir, fsys := seg.home.Dir(), seg.home.Files.fs
	if _, err := fsys.Stat(seg.logName()); !isNotExist(err) {
		return false
	}
	_, err := fsys.Stat(dir)
	return err == nil && dir == seg.home.Dir()
}

// entry is a batch whose CRC matches.
type entry struct {
	pos, endPos int64
	base, next  int64
	epoch       int32
	odd         bool // its leader epoch contradicts the epoch cache
}

// confirms reports whether e contradicts the epoch cache with the same epoch as its neighbor.
func (e entry) confirms(neighbor entry) bool { return e.odd && e.epoch == neighbor.epoch }

// inspection finds the corrupt ranges of a segment. A batch is accepted only when the next one has been seen, because an overlap
// shows up after the batch that causes it.
type inspection struct {
	findings
	v         View
	file      tolerantFile
	end       int64 // offset at which the batches must end
	open      bool  // more bytes, possibly torn, may follow offset end
	gapsLegal bool
	anyEpoch  bool // do not compare leader epochs with the epoch cache

	next    int64 // offset after the last accepted batch
	last    entry // the last accepted batch
	pending entry // the batch that is not accepted yet; there is none if endPos is 0
	bad     int64 // position at which the current corrupt range began, -1 outside of one
	reason  string
}

// runWithGaps is run with a check of the segment's Gaps. If neither a moved batch nor a corrupt range explains a mismatch, the
// whole file is corrupt.
func (in *inspection) runWithGaps(f vfs.File) error {
	v := in.v
	v.End = in.end
	moved, differ, failed := v.findMoved(f)
	in.moved, in.gapsLegal = moved, in.gapsLegal || moved.found // the digest confirms the other gaps
	if err := in.run(); err != nil || len(in.ranges) > 0 {
		return err
	}
	if differ && failed == nil {
		in.findings = findings{ranges: []Range{{v.base, in.end, 0, v.Size, reasonExchanged}}}
	}
	return failed
}

func (in *inspection) run() error {
	size, pos := in.v.Size, int64(0)
	foreign, err := in.otherFirstBatch()
	if err != nil {
		return err
	}
	for pos < size {
		// A batch that follows a gap and reaches the recovery point may have moved there, onto the offsets of the next one.
		reached := in.open && max(in.next, in.pending.next) >= in.end
		if reached && in.pending.base <= in.next {
			break
		}
		e, reason, err := in.entryAt(pos)
		if err != nil {
			return err
		}
		if reached && (reason != "" || e.next > in.end) {
			break
		}
		if in.moved.found && in.moved.pos == pos {
			reason = reasonMoved
		}
		if in.bad >= 0 && in.firstUnflushed(e, reason) {
			size = pos
			break
		}
		if reason == "" && e.next > in.end && e.base == max(in.next, in.pending.next) { // intact, so the end is wrong
			if !in.open && in.v.active {
				return in.wrongEnd(e.next)
			}
			if in.open {
				in.add(e)
				break
			}
		}
		if reason == "" && e.next > in.end {
			if !in.open && !in.v.active && e.endPos < size && !foreign && !in.v.Resized() && e.next-in.v.base <= maxRelative {
				if after, bad, err := in.entryAt(e.endPos); err == nil && bad == "" && (after.base == e.next || in.gapsLegal && after.base > e.next) {
					return &OverlapError{CorruptError{in.v.logName(), pos, fmt.Sprintf("its batches extend into the next segment, "+
						"which begins at offset %d", in.end)}}
				}
			}
			reason = fmt.Sprintf("offsets [%d, %d] are not below %d", e.base, e.next-1, in.end)
		}
		if reason == "" {
			in.add(e)
			pos = e.endPos
			continue
		}
		in.reject(pos, reason)
		if pos, err = in.resume(pos, e.endPos); err != nil {
			return err
		}
	}
	lastEnd := size
	if in.open && in.pending.endPos > 0 && in.pending.next == in.end { // a range that ends with this batch does not include the unflushed ones
		lastEnd = in.pending.endPos
	}
	in.settle(entry{})
	switch {
	case in.bad >= 0 && in.open && in.next >= in.end: // a torn write, which recovery removes
	case in.bad >= 0:
		in.close(in.end, lastEnd)
	case in.next >= in.end:
	case in.v.active:
		return in.wrongEnd(in.next)
	case !in.v.mayEndEarly() || in.v.Resized() && size < in.v.identity.Load().size:
		in.ranges = append(in.ranges, Range{in.next, in.end, size, size, reasonMissing})
	}
	if in.exchanged(foreign) {
		in.findings = findings{ranges: []Range{{in.v.base, in.end, 0, size, reasonExchanged}}}
	}
	return in.file.err()
}

func (in *inspection) wrongEnd(end int64) error {
	return &EndError{CorruptError{in.v.logName(), -1, fmt.Sprintf("has intact batches up to offset %d, but the checkpoint says %d", end, in.end)}, end}
}

// EndError is a CorruptError for an active segment whose intact batches end at End instead of at the log end offset.
type EndError struct {
	CorruptError
	End int64
}

func (e *EndError) Unwrap() error { return &e.CorruptError }

// OverlapError is a CorruptError for a closed segment with intact batches beyond the base offset of the next one, as when a segment from
// before a compaction is copied back. The segment does not contradict its summary, or has none. So either file may be the wrong one,
// and no range can be repaired.
type OverlapError struct{ CorruptError }

func (e *OverlapError) Unwrap() error { return &e.CorruptError }

// add processes the next batch whose CRC matches.
func (in *inspection) add(e entry) {
	p := in.pending
	switch {
	case e.base >= max(in.next, p.next):
		in.settle(e)
		in.pending = e
	case in.unexplainedGap() && e.base == in.next+p.next-p.base: // the pending batch would fit exactly into the gap before e
		in.pending = entry{}
		in.reject(p.pos, fmt.Sprintf("a batch has base offset %d instead of %d", p.base, in.next))
		in.pending = e
	default:
		if p.base > in.next { // either batch may be the corrupt one
			in.pending = entry{}
			in.reject(p.pos, "the offsets of two batches overlap")
		}
		in.reject(e.pos, fmt.Sprintf("a batch has base offset %d, below the end of the one before", e.base))
	}
}

// unexplainedGap reports whether the pending batch follows a gap that is due to neither a corrupt range nor compaction.
func (in *inspection) unexplainedGap() bool {
	return in.pending.base > in.next && in.bad < 0 && !in.gapsLegal && !in.gaps
}

// settle accepts the pending batch, unless it contradicts the epoch cache. If a neighbor confirms its epoch, or the cache is
// already known to be wrong, the batch is accepted and the cache is marked wrong. following is the next batch, if there is one.
func (in *inspection) settle(following entry) {
	p := in.pending
	if in.pending = (entry{}); p.endPos == 0 {
		return
	}
	if p.odd && !in.last.confirms(p) && !following.confirms(p) && !in.v.EpochsConflict() {
		in.reject(p.pos, reasonOddEpoch)
		return
	}
	if in.bad >= 0 {
		in.close(p.base, p.pos)
	} else if p.base > in.next {
		in.gaps = true
	}
	in.next, in.last, in.oddEpochs = p.next, p, in.oddEpochs || p.odd
}

// reject starts a corrupt range at pos, unless one has already begun. A pending batch that follows an unexplained gap is
// included in the range, because nothing confirms its offsets.
func (in *inspection) reject(pos int64, reason string) {
	if in.unexplainedGap() {
		in.pending, pos = entry{}, in.pending.pos
	}
	in.settle(entry{})
	if in.bad < 0 {
		in.bad, in.reason = pos, reason
	}
}

func (in *inspection) close(end, endPos int64) {
	if in.file.unreadableIn(in.bad, endPos) {
		in.reason = "the disk cannot read the bytes"
	} else if p, _ := in.file.at(in.bad, record.HeaderSize); endPos-in.bad == record.HeaderSize && bytes.HasPrefix(p, Placeholder()) {
		in.reason = reasonMissing
	} else if h := record.Batch(p); endPos == in.v.Size && in.reason != reasonOddEpoch && in.next < end &&
		(len(h) < record.HeaderSize || h.NextOffset() != end && in.next+int64(h.LastOffsetDelta())+1 != end) {
		in.reason += reasonMoreOffsets
	}
	in.ranges = append(in.ranges, Range{in.next, end, in.bad, endPos, in.reason})
	in.bad = -1
}

// headerAt returns the entry that the batch header at pos describes. If the header is invalid, reason says why.
func (in *inspection) headerAt(pos int64) (e entry, sum record.Checksum, reason string, err error) {
	head, err := in.file.at(pos, record.HeaderSize)
	if err != nil {
		return e, sum, "", err
	}
	h, bad := record.StoredHeader(head)
	if bad != nil || pos+int64(h.Size()) > in.v.Size {
		return e, sum, "the header of a batch is invalid", nil
	}
	e = entry{pos: pos, endPos: pos + int64(h.Size()), base: h.BaseOffset(), next: h.NextOffset(), epoch: h.PartitionLeaderEpoch()}
	if e.base < in.v.base || e.next <= e.base {
		return e, sum, fmt.Sprintf("offsets [%d, %d] do not belong to the segment", e.base, e.next-1), nil
	}
	cached, _ := in.v.home.epochAt(e.next - 1)
	e.odd = !in.anyEpoch && contradicts(h, cached)
	return e, record.NewChecksum(head), "", nil
}

// entryAt is headerAt with a check of the CRC.
func (in *inspection) entryAt(pos int64) (e entry, reason string, err error) {
	e, sum, reason, err := in.headerAt(pos)
	if reason != "" || err != nil {
		return e, reason, err
	}
	for pos < e.endPos {
		p, err := in.file.at(pos, 1)
		if err != nil {
			return e, "", err
		}
		p = p[:min(int64(len(p)), e.endPos-pos)]
		sum.Write(p)
		pos += int64(len(p))
	}
	if !sum.Matches() {
		reason = errChecksum.Error()
	}
	return e, reason, nil
}

// firstUnflushed reports whether e, which entryAt has returned with reason, begins at the recovery point. Recovery checks its CRC.
func (in *inspection) firstUnflushed(e entry, reason string) bool {
	return in.open && e.base == in.end && (reason == "" || reason == errChecksum.Error())
}

// resume returns the position of the next intact batch after the corrupt one at pos, or the end of the file. It first tries
// claimed, the end position according to the corrupt batch's header.
func (in *inspection) resume(pos, claimed int64) (int64, error) {
	if claimed == in.v.Size {
		if next, err := in.search(pos, true); next < claimed || err != nil {
			return next, err
		}
		return claimed, nil
	}
	if claimed > pos && claimed < in.v.Size {
		if e, reason, err := in.entryAt(claimed); err != nil || reason == "" && e.base >= in.next || in.firstUnflushed(e, reason) {
			next, searchErr := in.search(pos, true)
			return min(next, claimed), cmp.Or(err, searchErr)
		}
	}
	return in.search(pos, false)
}

// magicAt is the position of the magic byte in a batch.
const magicAt = 16

// search returns the position of the first batch after pos that fits into the segment, or the end of the file. Record values
// may themselves contain batches, so a candidate needs a matching CRC, plausible offsets and epoch, and a valid next header.
// If exact is true, search assumes that only the length of the batch at pos is corrupt: that batch's CRC must match the bytes
// up to the candidate, and the search stops at the end that its header claims.
func (in *inspection) search(pos int64, exact bool) (int64, error) {
	limit := in.v.Size
	var sum record.Checksum
	if exact {
		e, first, reason, err := in.headerAt(pos)
		if reason != "" || err != nil {
			return in.v.Size, err
		}
		limit, sum = e.endPos, first
	}
	for at, summed := pos+1, pos; at+record.HeaderSize <= limit; at++ {
		p, err := in.file.at(at, record.HeaderSize)
		if err != nil {
			return 0, err
		}
		skip := bytes.IndexByte(p[magicAt:], 2)
		if skip != 0 {
			if skip < 0 {
				skip = len(p) - magicAt
			}
			at += int64(skip) - 1
			continue
		}
		if base := beInt64(p); base < in.next || base > in.end {
			continue
		}
		fits, err := in.fits(at)
		for ; fits && exact && summed < at && err == nil; summed += int64(len(p)) {
			if p, err = in.file.at(summed, 1); err == nil {
				p = p[:min(int64(len(p)), at-summed)]
				sum.Write(p)
			}
		}
		if err != nil || fits && (!exact || sum.Matches()) {
			return at, err
		}
	}
	return in.v.Size, nil
}

func (in *inspection) fits(pos int64) (bool, error) {
	e, _, reason, err := in.headerAt(pos)
	unflushed := in.open && e.base == in.end // it may begin a leader epoch that the cache lacks
	if err != nil || reason != "" || (e.odd || e.next > in.end) && !unflushed {
		return false, err
	}
	if e.endPos < in.v.Size && e.next < in.end {
		if after, _, reason, err := in.headerAt(e.endPos); err != nil || reason != "" || after.base < e.next {
			return false, err
		}
	}
	_, reason, err = in.entryAt(pos)
	return reason == "", err
}

// tolerantFile reads a file through a window. Pages that the disk cannot return, and bytes after the end of the file, read as
// the filler, so the batches there fail their checks.
type tolerantFile struct {
	f        vfs.File
	size     int64
	progress func(bytes int)

	buf      []byte
	pos      int64 // of buf in the file
	reached  int64
	badPages map[int64]error
	goodPage bool
}

// filler is the byte that replaces unreadable bytes. No batch begins with it.
const filler = 0xff

// at returns the bytes from pos on, at least n unless the file ends before. They are valid until the next call.
func (t *tolerantFile) at(pos int64, n int) ([]byte, error) {
	if pos >= t.pos && min(pos+int64(n), t.size) <= t.pos+int64(len(t.buf)) {
		return t.buf[pos-t.pos:], nil
	}
	if t.buf == nil {
		t.buf = make([]byte, min(t.size, window))
	}
	t.pos = pos / page * page
	t.buf = t.buf[:min(t.size-t.pos, window)]
	if end := t.pos + int64(len(t.buf)); end > t.reached && t.progress != nil {
		t.progress(int(end - t.reached))
		t.reached = end
	}
	if t.badPages == nil && ReadFull(t.f, t.buf, t.pos) == nil {
		t.goodPage = true
		return t.buf[pos-t.pos:], nil
	}
	for i := 0; i < len(t.buf); i += page {
		if err := t.readPage(t.buf[i:min(i+page, len(t.buf))], t.pos+int64(i)); err != nil {
			t.buf = t.buf[:0]
			return nil, err
		}
	}
	return t.buf[pos-t.pos:], nil
}

func (t *tolerantFile) readPage(p []byte, pos int64) error {
	n, err := 0, t.badPages[pos]
	if err == nil {
		n, err = t.f.ReadAt(p, pos)
	}
	for i := n; i < len(p); i++ {
		p[i] = filler
	}
	if n == len(p) || err == nil || errors.Is(err, io.EOF) {
		t.goodPage = true
		return nil
	}
	if !unreadable(err) {
		return err
	}
	if t.badPages == nil {
		t.badPages = map[int64]error{}
	}
	t.badPages[pos] = err
	for back := pos; t.badPages[back] != nil; back -= page {
		if pos-back >= maxUnreadable {
			return err
		}
	}
	return nil
}

// err returns the read error if no page of the file could be read, otherwise nil.
func (t *tolerantFile) err() error {
	if t.goodPage {
		return nil
	}
	return t.badPages[0]
}

func (t *tolerantFile) unreadableIn(pos, end int64) bool {
	for at := range t.badPages {
		if at < end && at+page > pos {
			return true
		}
	}
	return false
}
