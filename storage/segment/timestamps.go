package segment

import (
	"slices"

	"github.com/dohle-io/dohle/internal/bufpool"
	"github.com/dohle-io/dohle/protocol/record"
)

// FoundRecord is the result of a lookup by time.
type FoundRecord struct {
	Offset, Timestamp int64
	Epoch             int32 // leader epoch, -1 unknown
}

// LargestTimestamp returns the largest timestamp and the last offset of the first batch that has it, or (-1, base) if no
// batch has a timestamp. Batches in corrupt ranges may be ignored.
func (v View) LargestTimestamp() (ts, offset int64, err error) {
	err = Retry(func() (err error) {
		defer v.diagnose(v.findings.Load(), &err)
		ts, offset, err = v.largestTimestamp()
		return err
	})
	return ts, offset, err
}

func (v View) largestTimestamp() (ts, offset int64, err error) {
	if v.MaxTimestamp != unknownTimestamp {
		return v.MaxTimestamp, v.MaxOffset, nil
	}
	seg := v.Segment
	seg.mu.RLock()
	ts, offset = seg.maxTimestamp, seg.maxOffset
	seg.mu.RUnlock()
	if ts != unknownTimestamp {
		return ts, offset, nil
	}
	var last timeIndexEntry
	if err = v.withEntries(true, func(e entries) (err error) {
		last, err = e.timeAt(seg.base, e.len()-1)
		return err
	}); err != nil {
		return 0, 0, err
	}
	// Retention depends on it, so verify the entry. In a sealed segment without a time entry the records have no
	// timestamps.
	ok := false
	if len(v.Ranges()) == 0 {
		ok, err = v.hasTimestamp(last)
	}
	if ok && err == nil {
		ok, err = v.noneLater(last.timestamp)
	}
	if err == nil && (!ok || last.timestamp < 0 && v.Size > 0) {
		err = v.rebuild()
	}
	if err != nil {
		return 0, 0, err
	}
	seg.mu.Lock()
	defer seg.mu.Unlock()
	if seg.maxTimestamp == unknownTimestamp {
		seg.maxTimestamp, seg.maxOffset = last.timestamp, last.offset
	}
	return seg.maxTimestamp, seg.maxOffset, nil
}

// noneLater reports whether no batch after the last index entry has a timestamp above ts. A larger timestamp means that the
// time index has lost its last entries.
func (v View) noneLater(ts int64) (bool, error) {
	if v.Size == 0 {
		return true, nil
	}
	f, err := v.acquire()
	if err != nil {
		return false, err
	}
	defer v.release()
	_, largest, _, err := v.last(f, ts, 0)
	return largest == ts, err
}

// Age returns the timestamp, in ms, that time-based retention uses: normally the largest record timestamp. It returns the
// file's modification time instead if no record has a timestamp, or if the segment has corrupt ranges and the modification
// time is later.
func (v View) Age() (int64, error) {
	ts, _, err := v.LargestTimestamp()
	if err != nil || ts >= 0 && len(v.Ranges()) == 0 {
		return ts, err
	}
	at, err := v.ModTime()
	if err == nil && at.IsZero() || isNotExist(err) && len(v.Ranges()) > 0 {
		return v.home.NowMs(), nil // without a modification time: never too old
	}
	return max(ts, at.UnixMilli()), err
}

// FirstTimestamp returns the largest timestamp of the first batch, -1 if it has none.
func (v View) FirstTimestamp() (_ int64, err error) {
	defer v.diagnose(v.findings.Load(), &err)
	seg := v.Segment
	seg.mu.RLock()
	ts := seg.firstTime
	seg.mu.RUnlock()
	if ts != unknownTimestamp {
		return ts, nil
	}
	if v.Size > 0 && !v.hasBatches() {
		return record.NoTimestamp, nil
	}
	f, err := v.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	ts = record.NoTimestamp
	if _, err := v.headers(f, 0, func(h record.Batch, _ int64) bool {
		ts = h.MaxTimestamp()
		return false
	}); err != nil {
		return 0, err
	}
	seg.mu.Lock()
	defer seg.mu.Unlock()
	seg.firstTime = ts
	return ts, nil
}

// FirstSince finds the first record at or above start whose timestamp is at least ts. It is exact also inside
// compressed batches. The error is a *RangeError if the record may be in a corrupt range. See ShouldRetry.
func (v View) FirstSince(ts, start int64) (r FoundRecord, found bool, err error) {
	defer v.diagnoseSearch(v.findings.Load(), &err)
	from, err := v.floorTime(ts)
	if err != nil {
		return FoundRecord{}, false, err
	}
	return v.firstRecord(max(from, start), func(h record.Batch) bool { return h.MaxTimestamp() >= ts },
		func(r *record.Record) bool { return r.Timestamp >= ts && r.Offset >= start })
}

// FirstRecordOf finds the first record with at least the timestamp ts, in batches that end at or above from.
func (v View) FirstRecordOf(ts, from int64) (_ FoundRecord, _ bool, err error) {
	defer v.diagnoseSearch(v.findings.Load(), &err)
	return v.firstRecord(from, func(h record.Batch) bool { return h.MaxTimestamp() >= ts },
		func(r *record.Record) bool { return r.Timestamp >= ts })
}

// lookupBytes is how much a lookup by time reads at once.
const lookupBytes = 32 << 10

// lookupShare is the share of the decompression slots that all lookups by time use together, so that they cannot starve producers.
const lookupShare = "ListOffsets"

// firstRecord returns the first record that satisfies match. It only searches batches that end at or above offset from and
// satisfy batch.
func (v View) firstRecord(from int64, batch func(record.Batch) bool, match func(*record.Record) bool) (out FoundRecord, found bool, err error) {
	buf := bufpool.Get(lookupBytes)
	defer buf.Put(lookupBytes)
	for from = max(from, v.base); !found && from < v.End; {
		s, _, err := v.read(from, lookupBytes, noEnd, true, v.findings.Load())
		if err != nil || s.n == 0 {
			return out, false, err
		}
		b := slices.Grow(buf.B[:0], s.Len())[:s.n]
		err = s.readVerified(b, s.pos)
		s.Release()
		for from = s.Next(); err == nil && len(b) > 0 && !found; {
			var e record.Stored
			if e, b, _ = record.NextStored(b); !batch(e.Header()) {
				continue
			}
			var whole record.Batch
			if whole, err = e.Batch(v.home.Codecs); err != nil {
				break
			}
			err = whole.Scan(v.home.Codecs, lookupShare, func(reader *record.Reader) {
				for !found && reader.Next() {
					if r := reader.Record(); match(r) {
						out, found = FoundRecord{r.Offset, r.Timestamp, whole.PartitionLeaderEpoch()}, true
					}
				}
			})
		}
		if err != nil {
			return FoundRecord{}, false, err
		}
	}
	return out, found, nil
}
