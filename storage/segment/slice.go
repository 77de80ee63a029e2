package segment

import (
	"errors"
	"io"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// Slice is a range of whole batches in a segment's file, not copied. It keeps the file open until Release, also when
// retention deletes the segment meanwhile. The zero Slice is empty and needs no Release. Copies of a Slice share one
// reference: release only one of them, once.
type Slice struct {
	seg  *Segment
	file vfs.File
	pos  int64
	n    int64
	base int64
	more bool
}

// Len is the number of bytes.
func (s Slice) Len() int { return int(s.n) }

// BaseOffset is that of the first batch; it may lie below the requested offset. -1 when empty.
func (s Slice) BaseOffset() int64 {
	if s.n == 0 {
		return -1
	}
	return s.base
}

// Partial reports whether the read had more batches below its end: beyond its byte limit, or in the next segment.
func (s Slice) Partial() bool { return s.more }

// Headers calls visit with the header of each batch, valid during the call, until it returns false. A Read that
// continues with that batch needs no index.
func (s Slice) Headers(visit func(h record.Batch) bool) error {
	_, err := Headers(s.seg.logName(), s.file, s.pos, s.pos+s.n, func(h record.Batch, pos int64) bool {
		more := visit(h)
		if !more {
			s.seg.remember(place{pos: pos, base: h.BaseOffset()})
		}
		return more
	})
	s.seg.home.report(err)
	return err
}

func (h *Home) report(err error) {
	if err != nil && h.ReadFailed != nil {
		h.ReadFailed(err)
	}
}

// Part returns the batches between two byte positions of s, which it replaces. base is the offset of the first of them.
func (s Slice) Part(from, to int, base int64) Slice {
	s.pos, s.n, s.base = s.pos+int64(from), int64(to-from), base
	return s
}

// ReadAt reads bytes of the range. If a truncation has removed some of them it fails with ErrCut.
func (s Slice) ReadAt(p []byte, off int64) (int, error) {
	if off >= s.n {
		return 0, io.EOF
	}
	short := int64(len(p)) > s.n-off
	if short {
		p = p[:s.n-off]
	}
	n, err := s.file.ReadAt(p, s.pos+off)
	if s.seg.cut.Load() {
		return 0, ErrCut
	}
	if n < len(p) && (err == nil || errors.Is(err, io.EOF)) {
		return n, io.ErrUnexpectedEOF
	}
	if n == len(p) {
		err = nil
	}
	s.seg.home.report(err)
	if err == nil && short {
		err = io.EOF
	}
	return n, err
}

// Release allows the file to be closed.
func (s Slice) Release() {
	if s.seg != nil {
		s.seg.release()
	}
}

// Read finds whole batches, beginning with the one that contains offset, or with the next one when offset lies in a
// gap. All of them lie below end, which is exclusive. Their size is at most maxBytes; with wholeFirst the first batch
// is returned even if it is larger (KIP-74). beyond reports that the segment has no batch at or after offset. An empty
// Slice without beyond means that the batch is there but is larger than maxBytes or reaches past end.
func (v View) Read(offset, maxBytes, end int64, wholeFirst bool) (s Slice, beyond bool, err error) {
	if v.Size == 0 {
		return Slice{}, true, nil
	}
	f, err := v.acquire()
	if err != nil {
		v.home.report(err)
		return Slice{}, false, err
	}
	defer func() {
		if s.n == 0 {
			v.release()
			v.home.report(err)
		}
	}()
	first, err := v.find(f, offset)
	if err != nil {
		return Slice{}, false, err
	}
	if first.pos == v.Size {
		return Slice{}, true, nil
	}
	limit := v.Size
	if end < v.End { // leave out a batch that reaches past end
		p, err := v.find(f, end)
		if err != nil {
			return Slice{}, false, err
		}
		limit = p.pos
	}
	if limit <= first.pos {
		return Slice{}, false, nil
	}
	more := end > v.End || limit-first.pos > maxBytes
	if limit-first.pos > maxBytes {
		if first.size == 0 {
			if first.size, err = batchSizeAt(f, first.pos); err != nil {
				return Slice{}, false, err
			}
		}
		if first.size > maxBytes {
			if !wholeFirst {
				return Slice{}, false, nil
			}
			limit = first.pos + first.size
		} else {
			below := v
			below.Size = limit
			cut, err := below.cutBefore(f, first.pos, first.pos+maxBytes)
			if err != nil {
				return Slice{}, false, err
			}
			limit = cut.pos
			v.remember(cut)
		}
	}
	return Slice{seg: v.Segment, file: f, pos: first.pos, n: limit - first.pos, base: first.base, more: more}, false, nil
}

func batchSizeAt(f vfs.File, pos int64) (int64, error) {
	buf := scratch.Get().(*[scratchSize]byte)
	defer scratch.Put(buf)
	if err := ReadFull(f, buf[:record.Overhead], pos); err != nil {
		return 0, err
	}
	n, err := record.StoredSize(buf[:record.Overhead])
	return int64(n), err
}
