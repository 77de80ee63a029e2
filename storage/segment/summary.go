package segment

import (
	"errors"
	"hash/crc32"

	"github.com/dohle-io/dohle/internal/vfs"
)

// Unknown is the value of a Summary checksum that has not been determined.
const Unknown = -1

// Summary is a fingerprint of a segment's files. It distinguishes them from other valid files, such as those of another log
// or the segment's own from before a compaction. The log stores it in its manifest.
type Summary struct {
	Base, Size int64
	FirstCRC   int64 // of the first batch, 0 without one; Unknown unless the segment is closed
	TxnCRC     int64 // of the transaction index, or Unknown
	Gaps       Gaps
}

// identity is the part of a Summary that describes the log file.
type identity struct{ size, firstCRC int64 }

const reasonExchanged = "the file is not the one that the partition's manifest describes"

// TxnCRC returns the checksum of a transaction index. The file format has no checksum of its own, and a wrong or missing
// entry would expose aborted records as committed.
func TxnCRC(index []byte) int64 {
	return int64(crc32.Checksum(index, crc32.MakeTable(crc32.Castagnoli)))
}

// Expect sets the summary that the files of a segment from Existing must match. Call it before the segment's first use. The
// segment must have an owner.
func (seg *Segment) Expect(s Summary) {
	seg.setGaps(s.Gaps)
	if s.FirstCRC != Unknown {
		seg.identity.Store(&identity{s.Size, s.FirstCRC})
	}
	if s.TxnCRC != Unknown && (s.FirstCRC != Unknown || s.Size == seg.tail.Size) {
		seg.txns = txnIndex{onDisk: seg.txns.onDisk || s.TxnCRC != TxnCRC(nil), checked: true, crc: s.TxnCRC}
	}
}

// Summary returns the summary of the view. For a closed segment without one, the first call reads the log file.
func (v View) Summary() Summary {
	s := Summary{Base: v.base, Size: v.Size, FirstCRC: Unknown, TxnCRC: Unknown, Gaps: v.Gaps()}
	if !v.active && v.identity.Load() == nil && len(v.Ranges()) == 0 {
		if crc, err := v.readFirstCRC(); err == nil { // otherwise the next call tries again
			v.identified.Store(true)
			v.identity.Store(&identity{v.Size, crc})
		}
	}
	if id := v.identity.Load(); id != nil {
		s.Size, s.FirstCRC = id.size, id.firstCRC
	}
	v.mu.RLock()
	x := v.txns
	v.mu.RUnlock()
	if x.onDisk && x.checked {
		s.TxnCRC = x.crc
	} else if !x.onDisk && !x.unsure {
		s.TxnCRC = TxnCRC(encodeTxnIndex(x.aborted))
	}
	return s
}

func (v View) readFirstCRC() (int64, error) {
	if v.Size == 0 {
		return 0, nil
	}
	f, err := v.Segment.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	var crc [4]byte
	err = ReadFull(f, crc[:], crcAt)
	return int64(beUint32(crc[:])), err
}

// BeginsWith reports whether the first batch has the CRC of s, or that cannot be determined.
func (v View) BeginsWith(s Summary) bool {
	crc, err := v.readFirstCRC()
	return err != nil || crc == s.FirstCRC
}

// Resized reports whether the log file has another size than its summary. A view from before the segment was rolled and
// summarized may be shorter.
func (v View) Resized() bool {
	id := v.identity.Load()
	return id != nil && !(v.active && v.identified.Load()) && id.size != v.widened().Size
}

// acquire returns the open log file. The first call compares the file with its summary; a mismatch returns a *CorruptError
// until the segment has been inspected.
func (v View) acquire() (vfs.File, error) {
	if id := v.identity.Load(); id != nil && !v.identified.Load() && v.findings.Load() == nil {
		crc, err := v.readFirstCRC()
		if err == nil && (crc != id.firstCRC || v.Resized()) {
			err = v.Corrupt(-1, errors.New(reasonExchanged))
		}
		if err != nil {
			return nil, err
		}
		v.identified.Store(true)
	}
	f, err := v.Segment.acquire()
	if err != nil {
		return nil, err
	}
	if err := v.checkGapsOnce(f); err != nil {
		v.release()
		return nil, err
	}
	return f, nil
}

// otherFirstBatch reports whether the file begins with another batch than its summary says.
func (in *inspection) otherFirstBatch() (bool, error) {
	id := in.v.identity.Load()
	if id == nil {
		return false, nil
	}
	head, err := in.file.at(0, coveredAt)
	return len(head) >= coveredAt && int64(beUint32(head[crcAt:])) != id.firstCRC, err
}

// exchanged reports whether a file that has been inspected differs from its summary in a way that its corrupt ranges do not explain.
func (in *inspection) exchanged(otherFirstBatch bool) bool {
	if len(in.ranges) == 0 {
		return otherFirstBatch || in.v.Resized()
	}
	return otherFirstBatch && in.ranges[0].Pos > 0
}
