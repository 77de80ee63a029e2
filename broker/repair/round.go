package repair

import (
	"cmp"
	"slices"

	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// maxCollected is how many bytes a round holds in memory before it ends and they are written.
const maxCollected = 64 << 20

// source is another replica of the partition.
type source struct {
	id      int32
	fenced  bool // it is not expected to respond
	trusted bool // it leads, and this replica's log is known to be a prefix of its log
	inSync  bool // it is in the ISR
}

// local describes the log that a round repairs.
type local struct {
	start, end int64
	committed  int64 // the high watermark
	compacted  bool
	epochAt    func(offset int64) (int32, bool)
}

// span is a part of a corrupt range that is still missing. The sources are first asked for its first offset. If none has
// that, a binary search looks for records toward its end, because a source's error does not show where the source's own
// corrupt range ends.
type span struct {
	first, end int64
	lacking    int64 // highest offset that no source has; first-1 until first has been requested
}

// offset returns the next offset to request, or end if none is left.
func (s span) offset() int64 {
	if s.lacking < s.first {
		return s.first
	}
	return s.lacking + (s.end-s.lacking+1)/2
}

// round is one attempt to collect the records of a log's corrupt ranges.
type round struct {
	log     local
	sources []source
	spans   []span // the last is the current one

	asked     int   // number of sources tried without success for the current offset
	responded bool  // at least one of those sources responded
	silent    bool  // at least one of those sources, fenced or not, did not respond
	gapEnd    int64 // lowest end of a gap that a source has at the current offset; 0 if none

	patches   []storage.Patch
	collected int
	absent    []int32 // sources that gave no definite response, in order
	unsure    bool    // a source that did not respond may have the missing records; a fenced source only prevents accepting a gap
}

func newRound(log local, sources []source, ranges []storage.Range) *round {
	r := &round{log: log, sources: sources}
	for _, c := range slices.Backward(ranges) {
		r.spans = append(r.spans, span{c.First, c.End, c.First - 1})
	}
	return r
}

// next returns which source to ask for which offset; ok is false when the round is over.
func (r *round) next() (from source, offset int64, ok bool) {
	r.spans = slices.DeleteFunc(r.spans, func(s span) bool { return s.offset() >= s.end })
	if len(r.spans) == 0 || len(r.sources) == 0 || r.collected >= maxCollected {
		return source{}, 0, false
	}
	return r.sources[r.asked], r.spans[len(r.spans)-1].offset(), true
}

// apply processes the result of the request that next returned last. records may be empty; responded is false if the source
// gave no definite response. The round copies the data that it keeps.
func (r *round) apply(records []byte, responded bool) {
	from, s := r.sources[r.asked], &r.spans[len(r.spans)-1]
	at := s.offset()
	patch, gapEnd := r.take(from, *s, records)
	if patch.End > at {
		r.found(patch)
		return
	}
	r.responded, r.unsure = r.responded || responded, r.unsure || !responded && !from.fenced
	r.silent = r.silent || !responded
	if i, known := slices.BinarySearch(r.absent, from.id); !responded && !known {
		r.absent = slices.Insert(r.absent, i, from.id)
	}
	if gapEnd > at && (r.gapEnd == 0 || gapEnd < r.gapEnd) {
		r.gapEnd = gapEnd
	}
	if r.asked++; r.asked < len(r.sources) {
		return
	}
	r.unsure = r.unsure || r.gapEnd > at && r.silent
	switch {
	case r.gapEnd > at && !r.unsure:
		r.found(storage.Patch{First: at, End: r.gapEnd})
	case r.responded:
		s.lacking = at
	default:
		r.spans = nil
	}
	r.asked, r.responded, r.silent, r.gapEnd = 0, false, false, 0
}

// found adds a patch for a part of the current span. The source that had it is asked first from now on.
func (r *round) found(p storage.Patch) {
	n := len(r.spans) - 1
	s := r.spans[n]
	r.spans = append(r.spans[:n], span{s.first, p.First, s.lacking}, span{p.End, s.end, p.End - 1})
	if r.asked < len(r.sources) {
		r.sources[0], r.sources[r.asked] = r.sources[r.asked], r.sources[0]
	}
	r.asked, r.responded, r.silent, r.gapEnd = 0, false, false, 0
	r.patches, r.collected = append(r.patches, p), r.collected+len(p.Batches)
}

// take returns the batches at the beginning of records that belong to s. If the source has a gap at the requested offset,
// gapEnd is the end of that gap.
func (r *round) take(from source, s span, records []byte) (p storage.Patch, gapEnd int64) {
	at := s.offset()
	p = storage.Patch{First: at, End: at}
	for p.End < s.end {
		e, rest, err := record.NextStored(records)
		if err != nil || !e.VerifyCRC() {
			break
		}
		h := e.Header()
		base, next := h.BaseOffset(), h.NextOffset()
		if next <= base || next <= p.End || !from.trusted && !r.same(from, h) {
			break
		}
		if storage.IsFiller(h) { // the source has lost these records too
			return p, min(next, s.end)
		}
		if base > p.End && h.Magic() == 2 { // the header of an older message does not contain its first offset
			if !r.log.compacted {
				return p, min(base, s.end)
			}
			p.End = min(base, s.end)
		}
		first := len(p.Batches) == 0
		if next > s.end || base < p.End && (!first || base < s.first && s.first > r.log.start) {
			break
		}
		if first {
			p.First = max(min(base, at), s.first)
		}
		p.Batches, p.End, records = append(p.Batches, e...), next, rest
	}
	return p, 0
}

// same reports whether a batch of another replica is the one that this replica had at its offset. If this replica has lost
// the leader epoch together with the records, it accepts committed records from the ISR.
func (r *round) same(from source, h record.Batch) bool {
	epoch, known := r.log.epochAt(max(h.BaseOffset(), r.log.start)) // the log may start inside the batch
	if !known && from.inSync && h.NextOffset() <= r.log.committed {
		return true
	}
	return h.BaseOffset() < r.log.end && (h.Magic() < 2 || epoch == h.PartitionLeaderEpoch())
}

// result returns the patches in order.
func (r *round) result() []storage.Patch {
	slices.SortFunc(r.patches, func(a, b storage.Patch) int { return cmp.Compare(a.First, b.First) })
	return r.patches
}
