package replica

import (
	"errors"
	"slices"

	"github.com/dohle-io/dohle/protocol/record"
)

// errStaleISR makes a follower fetch again later. The high watermark does not pass a member of the ISR or ELR.
var errStaleISR = errors.New("the leader has compacted records that this replica lacks; waiting until it has left the ISR and ELR")

// discardIfStale discards the log if the leader may have removed tombstones or transaction markers that this replica has not
// fetched. The replica would otherwise keep deleted keys, and end its open transactions with the wrong marker or never. records are
// the fetched batches that are about to be appended.
//
// A log is discarded at most once until it has caught up again, so a copy always ends, however long it takes.
func (p *Partition) discardIfStale(st *State, records []byte, f Fetched) (discarded bool, err error) {
	if !p.log.Config().Compact {
		return false, nil
	}
	at := p.log.Offsets()
	if at.Start == at.End {
		return false, p.log.ForgetCaughtUp()
	}
	if !compactedIn(records, at.End, f.HighWatermark) {
		return false, nil
	}
	if stale, err := p.log.MayHaveMissedTombstones(); !stale {
		return false, err
	}
	if slices.Contains(st.ISR, p.env.self) || slices.Contains(st.ELR, p.env.self) {
		return false, errStaleISR
	}
	p.env.log.Warn().Stringer("partition", p.tp).Int64("log_end", at.End).Int64("leader_start", f.LogStart).
		Msg("replica was behind for longer than delete.retention.ms and may have missed tombstones; moving its log to quarantine and replicating it again")
	p.log.UpdateHighWatermark(f.HighWatermark) // only committed records go to quarantine, and the checkpoint may be old
	return true, p.log.TruncateFullyAndStartAt(f.LogStart)
}

// compactedIn reports whether the batches lack an offset from next on. The cleaner removes none at or above highWatermark.
func compactedIn(records []byte, next, highWatermark int64) bool {
	for len(records) > 0 && next < highWatermark {
		e, rest, err := record.NextStored(records)
		if err != nil {
			return false // the append reports it
		}
		h := e.Header()
		if h.Magic() == 2 && (h.BaseOffset() > next || int64(h.Count()) < h.NextOffset()-h.BaseOffset()) {
			return true
		}
		next, records = h.NextOffset(), rest
	}
	return false
}
