package segment

import (
	"encoding/binary"
	"slices"

	"github.com/dohle-io/dohle/internal/vfs"
)

// AbortedTxn is an aborted transaction, as a read_committed fetch returns it. FirstOffset is its first record,
// LastOffset its marker, LastStableOffset the last stable offset once the marker was written.
type AbortedTxn struct{ ProducerID, FirstOffset, LastOffset, LastStableOffset int64 }

// abortedSize is one entry of a transaction index:
//
//	0 version int16 (0) · 2 producer id int64 · 10 first offset int64 · 18 last offset int64 · 26 last stable offset int64
const abortedSize = 34

func (a AbortedTxn) appendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, 0)
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.ProducerID))
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.FirstOffset))
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.LastOffset))
	return binary.BigEndian.AppendUint64(dst, uint64(a.LastStableOffset))
}

// parseTxnIndex reads a whole transaction index of a segment that starts at base.
func parseTxnIndex(name string, b []byte, base int64) ([]AbortedTxn, error) {
	if len(b)%abortedSize != 0 {
		return nil, &CorruptError{name, int64(len(b)), "the size is not a multiple of an entry"}
	}
	list := make([]AbortedTxn, 0, len(b)/abortedSize)
	for i := 0; i < len(b); i += abortedSize {
		e := b[i : i+abortedSize]
		if v := binary.BigEndian.Uint16(e); v != 0 {
			return nil, &CorruptError{name, int64(i), "unknown version"}
		}
		a := AbortedTxn{
			ProducerID:       int64(binary.BigEndian.Uint64(e[2:])),
			FirstOffset:      int64(binary.BigEndian.Uint64(e[10:])),
			LastOffset:       int64(binary.BigEndian.Uint64(e[18:])),
			LastStableOffset: int64(binary.BigEndian.Uint64(e[26:])),
		}
		if a.LastOffset < base || a.FirstOffset > a.LastOffset || len(list) > 0 && a.LastOffset <= list[len(list)-1].LastOffset {
			return nil, &CorruptError{name, int64(i), "offsets out of order"}
		}
		list = append(list, a)
	}
	return list, nil
}

// maxTxnIndex limits the size of a transaction index that is read: one entry for each record of the largest segment.
const maxTxnIndex = 1 << 30

// txnIndex holds the aborted transactions whose markers lie in a segment. Guarded by Segment.mu.
type txnIndex struct {
	aborted []AbortedTxn
	onDisk  bool // aborted has not been loaded from the file yet
	written int  // number of entries that the file has already
	cut     bool // the file must be truncated after those entries, or was truncated and not synced since

	checked bool  // Expect has set crc
	crc     int64 // the checksum that the file must have
	unsure  bool  // neither a file nor a summary was found, so entries may be missing
}

func encodeTxnIndex(list []AbortedTxn) (b []byte) {
	for _, a := range list {
		b = a.appendTo(b)
	}
	return b
}

// Aborted returns the aborted transactions whose markers lie in the segment, in the order of their markers. A file that is
// missing or does not have the checksum of the summary is rebuilt from the batches.
func (seg *Segment) Aborted() ([]AbortedTxn, error) {
	seg.mu.RLock()
	x := seg.txns
	seg.mu.RUnlock()
	if !x.onDisk {
		return x.aborted, nil
	}
	seg.loadingTxns.Lock()
	defer seg.loadingTxns.Unlock()
	if seg.txnsOnDisk() {
		var err error
		if x, err = seg.loadTxns(x); err != nil {
			return nil, err
		}
	}
	seg.mu.Lock()
	defer seg.mu.Unlock()
	if seg.txns.onDisk {
		seg.txns = x
	}
	return seg.txns.aborted, nil
}

func (seg *Segment) txnsOnDisk() bool {
	seg.mu.RLock()
	defer seg.mu.RUnlock()
	return seg.txns.onDisk
}

func (seg *Segment) loadTxns(want txnIndex) (txnIndex, error) {
	fsys, name, owner := seg.home.Files.fs.FS, seg.path(TxnIndexSuffix), seg.home.owner() // a fetch must not wait for a descriptor
	b, err := vfs.ReadFile(fsys, name, maxTxnIndex)
	var list []AbortedTxn
	if err == nil {
		list, err = parseTxnIndex(name, b, seg.base)
	}
	stored := txnIndex{aborted: list, written: len(list)}
	if owner == nil {
		return stored, err
	}
	if err == nil && want.checked && want.crc == TxnCRC(b) {
		return stored, nil
	}
	replayed, replayErr := owner.ReplayAborted(seg)
	if replayErr != nil {
		return txnIndex{}, replayErr
	}
	if err != nil || want.checked && !slices.Equal(list, replayed) {
		seg.home.Logger.Warn().Str("partition", seg.home.Partition).Int64("segment", seg.base).Msg("corrupt or missing transaction index rebuilt")
	}
	return txnIndex{aborted: replayed, cut: true}, nil
}

// SetAborted replaces the aborted transactions; the next flush writes them. Only the log's writer may call it.
func (seg *Segment) SetAborted(list []AbortedTxn) {
	seg.mu.Lock()
	defer seg.mu.Unlock()
	if seg.txns.onDisk || !slices.Equal(seg.txns.aborted, list) {
		seg.txns = txnIndex{aborted: list, cut: true}
	}
	seg.txns.unsure = false
}

// AbortedIncomplete reports whether Aborted may lack entries until SetAborted is called: the segment was loaded without a
// transaction index, and no summary confirms that it should have none.
func (seg *Segment) AbortedIncomplete() bool {
	seg.mu.RLock()
	defer seg.mu.RUnlock()
	return seg.txns.unsure
}

// AddAborted adds an aborted transaction whose marker was just appended.
func (seg *Segment) AddAborted(a AbortedTxn) {
	seg.mu.Lock()
	defer seg.mu.Unlock()
	seg.txns.aborted = append(seg.txns.aborted, a) // they are in memory: Activate has read the file
	seg.unsynced = true
}

// HasAborted reports whether the segment may contain the marker of an aborted transaction.
func (seg *Segment) HasAborted() bool {
	seg.mu.RLock()
	defer seg.mu.RUnlock()
	return seg.txns.onDisk || len(seg.txns.aborted) > 0
}

// AbortedIn lists the aborted transactions that overlap [from, to). list are the segments of a log.
func AbortedIn(list []*Segment, from, to int64) (out []AbortedTxn, err error) {
	for _, seg := range list[max(Floor(list, from), 0):] {
		aborted, err := seg.Aborted()
		if err != nil {
			return nil, err
		}
		for _, a := range aborted {
			if a.LastOffset >= from && a.FirstOffset < to {
				out = append(out, a)
			}
			if a.LastStableOffset >= to {
				return out, nil
			}
		}
	}
	return out, nil
}
