package segment

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// ReadFull reads exactly len(p) bytes; if there are fewer, the error is io.ErrUnexpectedEOF.
func ReadFull(f vfs.File, p []byte, off int64) error {
	n, err := f.ReadAt(p, off)
	if n == len(p) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// Headers calls visit for each batch header in the bytes [pos, limit) of a log file. visit gets the 61-byte header, valid
// only during the call, and its position, and returns false to stop. The records between headers are not read unless they
// fall into the same read window. For messages older than magic 2, record.StoredHeader builds the header. Headers returns the
// position after the last batch for which visit returned true. It returns an error for a batch that has an impossible length
// or magic, or that extends past limit.
func Headers(name string, f vfs.File, pos, limit int64, visit func(h record.Batch, pos int64) bool) (int64, error) {
	buf := scratch.Get().(*[scratchSize]byte)
	defer scratch.Put(buf)
	var start, end int64 // the part of the file that buf holds
	window := int64(1 << 10)
	for pos < limit {
		need := min(limit-pos, record.HeaderSize)
		if pos < start || pos+need > end {
			n := min(window, limit-pos, scratchSize)
			if err := ReadFull(f, buf[:n], pos); err != nil {
				return pos, err
			}
			if end == pos || pos-end < scratchSize {
				window = scratchSize // small batches: read several at once
			}
			start, end = pos, pos+n
		}
		h, err := record.StoredHeader(buf[pos-start : pos-start+need])
		if errors.Is(err, record.ErrShort) {
			return pos, &CorruptError{name, pos, "the file ends inside a batch header"}
		}
		if err != nil {
			return pos, badEntry(name, pos, err)
		}
		size := int64(h.Size())
		if pos+size > limit {
			return pos, &CorruptError{name, pos, "the batch reaches past the end"}
		}
		if !visit(h, pos) {
			return pos, nil
		}
		pos += size
	}
	return pos, nil
}

// headersIn is like Headers, for the segment's log file. It builds the file name only on an error, because every fetch calls
// it.
func (seg *Segment) headersIn(f vfs.File, pos, limit int64, visit func(h record.Batch, pos int64) bool) (int64, error) {
	end, err := Headers("", f, pos, limit, visit)
	if corrupt, ok := errors.AsType[*CorruptError](err); ok {
		corrupt.File = seg.logName()
	}
	return end, err
}

// readBatch reads the whole batch at pos, whose header was visited before, and verifies its CRC.
func (seg *Segment) readBatch(f vfs.File, h record.Batch, pos int64) (record.Batch, error) {
	b := make(record.Stored, h.Size())
	if err := ReadFull(f, b, pos); err != nil {
		return nil, err
	}
	if !b.VerifyCRC() {
		return nil, seg.Corrupt(pos, errChecksum)
	}
	return b.Batch(seg.home.Codecs)
}

// ErrStop ends Batches early without an error.
var ErrStop = errors.New("stop")

// Batches reads whole batches from pos on, using large reads into buf, verifies them and calls visit for each until visit
// returns an error. A message older than magic 2 is converted to a batch. before is called before each read of n bytes. A
// wrong base offset may be detected only at the following batch, or at the end. At a corrupt range, Batches stops with a *RangeError. See
// ShouldRetry.
func (v View) Batches(pos int64, buf []byte, before func(n int) error, visit func(b record.Batch, pos int64) error) (err error) {
	known := v.findings.Load()
	c := v.newVerifier(pos, -1)
	limit, stop := v.Size, error(nil)
	for _, r := range slices.Backward(v.Ranges()) {
		if r.EndPos > pos || r.Pos == pos {
			limit, stop = r.Pos, &RangeError{v.logName(), r}
		}
	}
	var visitErr error
	gaps, checkGaps := v.checkableGaps()
	diff := gaps.batches()
	if pos < limit {
		err = v.entries(pos, limit, buf, before, func(e record.Stored, at int64) error {
			if err := c.follow(&v, e.Header(), at); err != nil {
				return err
			}
			diff ^= gaps.hashOf(e.Header().BaseOffset(), c.next)
			b, err := e.Batch(v.home.Codecs)
			if err != nil {
				return badEntry(v.logName(), at, err)
			}
			visitErr = visit(b, at)
			return visitErr
		})
	}
	switch {
	case errors.Is(visitErr, ErrStop):
		return nil
	case visitErr != nil:
		return visitErr
	case err == nil && stop == nil && pos == 0 && checkGaps && diff != 0:
		err = v.Corrupt(-1, errors.New(reasonMoved))
	case err == nil && stop == nil && c.next >= 0:
		err = v.checkEnd(c.next)
	}
	v.diagnose(known, &err)
	return cmp.Or(err, stop)
}

func (v View) entries(pos, limit int64, buf []byte, before func(n int) error, visit func(e record.Stored, pos int64) error) error {
	f, err := v.acquire()
	if err != nil {
		return err
	}
	defer v.release()
	_, bad, err := wholeEntries(v.logName(), f, pos, limit, buf, before, visit)
	return cmp.Or(err, bad)
}

// wholeEntries reads the batches in [pos, limit) as Batches does. It returns the position after the last good batch, in
// bad the reason why it stopped before limit, and in err read errors, which do not imply corruption.
func wholeEntries(name string, f vfs.File, pos, limit int64, buf []byte, before func(n int) error, visit func(e record.Stored, pos int64) error) (end int64, bad, err error) {
	have := 0 // bytes of buf that are filled, from file position pos on
	for pos < limit {
		n := int(min(int64(len(buf)-have), limit-pos-int64(have)))
		if before != nil {
			if err := before(n); err != nil {
				return pos, nil, err
			}
		}
		if n > 0 {
			if err := ReadFull(f, buf[have:have+n], pos+int64(have)); err != nil {
				return pos, nil, err
			}
			have += n
		}
		rest := buf[:have]
		for {
			e, more, err := record.NextStored(rest)
			if errors.Is(err, record.ErrShort) {
				break
			}
			if err != nil {
				return pos, badEntry(name, pos, err), nil
			}
			if !e.VerifyCRC() {
				return pos, &CorruptError{name, pos, "the checksum of the batch does not match"}, nil
			}
			if err := visit(e, pos); err != nil {
				return pos, err, nil
			}
			pos += int64(len(e))
			rest = more
		}
		have = copy(buf, rest)
		if pos+int64(have) == limit && have > 0 {
			return pos, &CorruptError{name, pos, "the file ends inside a batch"}, nil
		}
		if have == len(buf) && pos < limit { // a batch larger than the buffer, and all of it may be in the file
			size, err := record.StoredSize(buf)
			if err != nil || int64(size) > limit-pos || size <= len(buf) {
				return pos, &CorruptError{name, pos, "invalid batch length"}, nil
			}
			buf = append(make([]byte, 0, size), buf...)[:size]
		}
	}
	return pos, nil, nil
}
