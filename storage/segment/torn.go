package segment

import (
	"bytes"
	"hash/crc32"
	"math/bits"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
)

// An invalid batch above the recovery point is either a torn write or corruption. After a torn write nothing can be trusted;
// after corruption, the following batches may be the only intact copy of acknowledged records. A torn write leaves a short
// file or zeros. Anything that this could explain is treated as torn, so that a crash alone never needs an operator.

const (
	sector = 512 // the smallest unit that a disk writes or loses

	crcAt     = 17 // position of the CRC in a batch
	coveredAt = 21 // position of the first byte that the CRC covers

	maxExamined = 128 << 20 // largest invalid batch that is examined, in bytes; a larger one counts as torn
)

// unflushedRange returns the corrupt range that begins with the invalid batch at pos, and the range's leader epoch. lastEpoch
// is the epoch of the intact batches before pos, and all offsets of the segment are below limit. ok is false for a torn
// write. It is also false if the range's end offset or epoch is uncertain, because leader elections compare those values.
func (v View) unflushedRange(f vfs.File, pos, limit int64, lastEpoch int32) (r Range, epoch int32, ok bool, err error) {
	r = Range{First: v.tail.End, Pos: pos}
	in := v.unflushedInspection(f, r.First, limit)
	if v.Size-pos < record.HeaderSize {
		return r, 0, false, nil
	}
	h := make(record.Batch, record.HeaderSize)
	if err := ReadFull(f, h, pos); err != nil || allZero(h[magicAt:coveredAt+4]) {
		return r, 0, false, err
	}
	claimed := pos + record.Overhead + int64(beUint32(h[8:]))
	if r.EndPos, err = in.resume(pos, claimed); err != nil || r.EndPos-pos > maxExamined || r.EndPos-pos < record.HeaderSize {
		return r, 0, false, err
	}
	b := make([]byte, r.EndPos-pos)
	if err := ReadFull(f, b, pos); err != nil {
		return r, 0, false, err
	}
	intact := syndrome(b) == 0 // only a field that the CRC does not cover is wrong
	framed := h[magicAt] == 2 && claimed >= pos+record.HeaderSize
	if zeroSector(b, pos, r.First) || !intact && framed && (claimed > r.EndPos || zerosExplain(b[:claimed-pos])) {
		return r, 0, false, nil
	}

	r.End = r.First + int64(h.LastOffsetDelta()) + 1
	cached, _ := v.home.epochAt(r.First)
	before, own, single := max(lastEpoch, cached), h.PartitionLeaderEpoch(), intact || claimed == r.EndPos
	epoch = before
	if r.EndPos == v.Size { // no intact batch follows
		if !intact {
			r.EndPos = claimed
		}
		// If the CRC matches, a base offset above the expected one may be a gap left by compaction, so the range's end is uncertain.
		ok = (intact && h.BaseOffset() <= r.First || !intact && framed) && own == before && h.Count() == h.LastOffsetDelta()+1
	} else {
		after := make(record.Batch, record.HeaderSize)
		if err := ReadFull(f, after, r.EndPos); err != nil {
			return r, 0, false, err
		}
		if own == after.PartitionLeaderEpoch() && own > before {
			epoch = own
		}
		ok = (epoch == after.PartitionLeaderEpoch() || single && own == epoch) && (!intact || after.BaseOffset() == r.End)
		if base := after.BaseOffset(); base != r.End && base != r.First+int64(h.Count()) { // it may be corrupt too
			if err := v.confirm(f, after, r.EndPos, true, single); isCorrupt(err) {
				ok = false
			} else if err != nil {
				return r, 0, false, err
			}
		}
		r.End = after.BaseOffset()
	}
	wrong := !intact || claimed != r.EndPos || h[magicAt] != 2 || h.BaseOffset() != r.First || own != epoch
	return r, epoch, ok && wrong && r.First < r.End && r.End <= limit, nil
}

// unflushedInspection prepares a search for batches with offsets in [first, limit), whose leader epochs may not be in the epoch cache.
func (v View) unflushedInspection(f vfs.File, first, limit int64) *inspection {
	return &inspection{v: v, file: tolerantFile{f: f, size: v.Size}, next: first, end: limit, anyEpoch: true}
}

// HasIntactBatch reports whether the first size bytes of the log file may have a batch with a matching CRC at or after pos.
func (seg *Segment) HasIntactBatch(pos, size int64) bool {
	f, err := seg.acquire()
	if err != nil {
		return true
	}
	defer seg.release()
	in := seg.Upto(Extent{Size: size}).unflushedInspection(f, seg.base, noEnd)
	if _, reason, err := in.entryAt(pos); pos < size && (reason == "" || err != nil) {
		return true
	}
	next, err := in.search(pos, false)
	return next < size || err != nil
}

// ReadableHeaders calls visit with the batch headers in f, the log file of a segment that is not loaded yet. After an invalid header it
// continues at the next intact batch. It ignores errors, which loading the segment reports.
func ReadableHeaders(home *Home, base int64, f vfs.File, size int64, visit func(h record.Batch)) {
	in := Existing(home, base, size, 0, false).Upto(Extent{Size: size}).unflushedInspection(f, base, noEnd)
	for pos := int64(0); pos < size; {
		last := pos
		_, err := Headers(Name(base, LogSuffix), f, pos, size, func(h record.Batch, at int64) bool {
			visit(h)
			last = at
			return true
		})
		if !isCorrupt(err) {
			return
		}
		if pos, err = in.search(last, false); err != nil {
			return
		}
	}
}

func allZero(b []byte) bool { return len(bytes.TrimLeft(b, "\x00")) == 0 }

// zeroSector reports whether any disk sector of b is all zeros. b starts at file position pos and should begin with the base
// offset first. A partial sector at the end is left to zerosExplain, because most batches end with a zero.
func zeroSector(b []byte, pos, first int64) bool {
	n := min(int(sector-pos%sector), len(b))
	if allZero(b[:n]) && n > bits.LeadingZeros64(uint64(first))/8 {
		return true
	}
	for b = b[n:]; len(b) >= sector; b = b[sector:] {
		if allZero(b[:sector]) {
			return true
		}
	}
	return false
}

// syndrome returns the difference between the stored and the computed CRC of a batch.
func syndrome(b []byte) uint32 {
	return beUint32(b[crcAt:]) ^ crc32.Checksum(b[coveredAt:], crc32.MakeTable(crc32.Castagnoli))
}

// zerosExplain reports whether the wrong CRC of batch b may be due to its last bytes reading as zeros. Four zeros can explain any CRC,
// and many batches end with as many; then a single flipped bit before them is the better explanation.
//
// A CRC is linear: the syndrome, shifted back by n bytes, is the change to the four bytes at that position that would make
// the CRC match.
func zerosExplain(b []byte) bool {
	zeros, s := len(b)-len(bytes.TrimRight(b, "\x00")), syndrome(b)
	if zeros == 0 || bits.OnesCount32(s) == 1 { // the latter is a flipped bit of the CRC itself
		return false
	}
	for n := 1; n <= len(b)-coveredAt; n++ {
		for range 8 {
			s = s<<1 ^ s>>31*(crc32.Castagnoli<<1&0xffffffff|1)
		}
		switch {
		case n == zeros && n < 4:
			return s>>(8*n) == 0
		case n > zeros && s <= 0xff && bits.OnesCount32(s) == 1:
			return false
		}
	}
	return true
}
