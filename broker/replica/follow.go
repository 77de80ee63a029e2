package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// Position is what a follower reports to its leader in a Fetch.
type Position struct {
	LeaderEpoch int32 // epoch of the leader that it follows
	Offset      int64 // its log end
	LastEpoch   int32 // leader epoch at the end of its log, -1 = the log has none
	LogStart    int64
}

// Following returns the leader and this replica's position; ok is false if it follows nobody at the moment.
func (p *Partition) Following() (leader int32, at Position, ok bool) {
	st := p.state.Load()
	if st.Role != RoleFollower || st.Leader < 0 || p.log == nil {
		return -1, Position{}, false
	}
	return st.Leader, p.positionAt(st), true
}

func (p *Partition) positionAt(st *State) Position {
	offsets := p.log.Offsets()
	return Position{LeaderEpoch: st.LeaderEpoch, Offset: offsets.End, LastEpoch: lastEpoch(p.log), LogStart: offsets.Start}
}

// Fetched is a leader's response for one partition.
type Fetched struct {
	Records       []byte // whole batches, and perhaps a part of another one
	HighWatermark int64
	LogStart      int64
	Diverging     EpochEnd // the leader's end of the epoch in which the logs diverge; Epoch -1 = they do not

	Age time.Duration // time since the request was sent; long if the process was paused meanwhile
}

// AppendFetched appends what the leader sent for a position, or truncates the log where it diverges from the leader's. A
// response to another position than the present one is ignored. If the disk has no space for the records, the leader's high
// watermark and log start offset are still applied, so that this log deletes what the leader's has deleted.
//
// It holds mu for reading, like a leader's append, so the role cannot change during the call.
func (p *Partition) AppendFetched(at Position, f Fetched) error {
	p.received(len(f.Records))
	moved, err := p.appendFetchedLocked(at, f)
	if moved {
		p.wake()
	}
	if err != nil {
		return p.logError(err)
	}
	return nil
}

func (p *Partition) appendFetchedLocked(at Position, f Fetched) (moved bool, err error) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	st := p.state.Load()
	if !p.isAt(st, at) {
		return false, nil
	}
	if f.Diverging.Epoch >= 0 {
		// The high watermark of this response is ignored: it may lie in what is truncated (KAFKA-14704).
		return false, p.log.TruncateTo(p.commonEnd(f.Diverging))
	}
	if f.LogStart == at.Offset && p.log.HighWatermark() < at.Offset && p.compared.Load() != at.LeaderEpoch && !slices.Contains(st.ISR, p.env.self) {
		// The leader has deleted all records that could show whether the end of this log diverges, so discard the log.
		// Divergent records could have opened a transaction that no marker will ever end.
		return true, p.log.TruncateFullyAndStartAt(at.Offset)
	}
	defer func() { p.behind.Store(max(f.HighWatermark-p.log.LogEndOffset(), 0)) }() // also after an error
	var rejection error
	if _, _, err := record.NextStored(f.Records); err != nil && !errors.Is(err, record.ErrShort) {
		return false, fmt.Errorf("the batch at offset %d: %w", at.Offset, err)
	}
	if records := upToEpoch(f.Records, at.LeaderEpoch); len(records) > 0 {
		if err := p.checkGaps(records, f); err != nil {
			return false, err
		}
		if discarded, err := p.discardIfStale(st, records, f); discarded || err != nil {
			return discarded, err
		}
		rejection = p.appendOrRestart(records, f.LogStart)
		if noSpace := errors.Is(rejection, kerr.KafkaStorageError) && p.log.Err() == nil; rejection != nil && !noSpace {
			return false, rejection
		}
		if err := p.log.FlushIfDue(); err != nil { // the next fetch reports to the leader that the records are here
			return false, err
		}
		moved = rejection == nil
	}
	p.compared.Store(at.LeaderEpoch)
	p.fetchedUpTo(st, f)
	if p.log.UpdateHighWatermark(f.HighWatermark) {
		moved = true
		epoch, _ := p.log.EpochForOffset(p.log.HighWatermark() - 1)
		p.inherited.Store(epoch < at.LeaderEpoch)
		if p.log.LogEndOffset() >= f.HighWatermark {
			p.log.MarkCaughtUp(f.Age)
		}
	}
	if f.LogStart > p.log.LogStartOffset() && f.LogStart <= p.log.HighWatermark() {
		return true, errors.Join(rejection, p.log.IncrementLogStartOffset(f.LogStart))
	}
	return moved, rejection
}

// isAt reports whether the follower is still at position at, so that a response for that position may be applied. It
// compares the last epoch as well as the log end offset, because a log that was truncated and refilled can end at the same
// offset with different records.
func (p *Partition) isAt(st *State, at Position) bool {
	if st.Role != RoleFollower || p.log == nil {
		return false
	}
	now := p.positionAt(st)
	return now.LeaderEpoch == at.LeaderEpoch && now.Offset == at.Offset && now.LastEpoch == at.LastEpoch
}

// commonEnd returns the offset up to which this log may match the leader's (KIP-279). leader is the leader's largest epoch
// not above this log's last epoch, with its end offset. If this log does not have that epoch, it returns the end of its own
// next lower epoch, and the next fetch compares again.
func (p *Partition) commonEnd(leader EpochEnd) int64 {
	end := p.log.LogEndOffset()
	epoch, own := p.log.EndOffsetForEpoch(leader.Epoch)
	switch {
	case epoch < 0 || own < 0:
		return min(leader.End, end)
	case epoch != leader.Epoch:
		return min(own, end)
	}
	return min(own, leader.End, end)
}

// upToEpoch returns the whole batches at the beginning that are not of a later leader epoch. The leader may have lost
// its leadership, truncated its log and appended anew while it sent them (KAFKA-18723).
func upToEpoch(records []byte, epoch int32) []byte {
	for at := 0; ; {
		b, rest, err := record.NextStored(records[at:])
		if err != nil || b.Header().PartitionLeaderEpoch() > epoch {
			return records[:at]
		}
		if at = len(records) - len(rest); len(rest) == 0 {
			return records
		}
	}
}

// appendOrRestart appends fetched records. If the first batch starts below the log end because DeleteRecords moved the
// leader's log start into that batch, and this log has no records that the leader still has, the log is cleared and restarts
// at that batch (KAFKA-6975).
func (p *Partition) appendOrRestart(records []byte, leaderStart int64) error {
	if !protocol.IsInternalTopic(p.tp.Topic) {
		if err := p.log.Admit(len(records)); err != nil {
			return err
		}
	}
	info, err := p.log.AppendAsFollower(records)
	if !errors.Is(err, storage.ErrUnexpectedOffset) {
		return err
	}
	first, _, parse := record.NextStored(records)
	if at := p.log.Offsets(); parse != nil || at.Start != at.End && leaderStart < at.End || first.Header().LastOffset() < at.End {
		return err
	}
	if err := p.log.TruncateFullyAndStartAt(info.FirstOffset); err != nil {
		return err
	}
	_, err = p.log.AppendAsFollower(records)
	return err
}

// Reset handles OFFSET_OUT_OF_RANGE for position at, given that the leader's log is now [start, end). If the local log
// extends beyond end, it is truncated. If it ends before start, it is cleared and restarts there. If its last epoch is newer
// than the leader's, the records of such epochs are truncated. Otherwise nothing changes.
func (p *Partition) Reset(at Position, start, end int64) error {
	p.mu.RLock()
	defer p.mu.RUnlock()
	st := p.state.Load()
	if !p.isAt(st, at) {
		return nil
	}
	var err error
	switch {
	case end < at.Offset:
		err = p.log.TruncateTo(end)
	case start > at.Offset:
		err = p.log.TruncateFullyAndStartAt(start)
	case at.LastEpoch > at.LeaderEpoch: // no leader has written these records: a bit has flipped in their epoch
		_, valid := p.log.EndOffsetForEpoch(at.LeaderEpoch)
		err = p.log.TruncateTo(max(valid, at.LogStart))
	}
	if err != nil {
		return p.logError(fmt.Errorf("resetting %s to the leader's offsets %d to %d: %w", p.tp, start, end, err))
	}
	return nil
}

// Readable reports whether clients may read from this replica. A follower is readable only once its log has been checked for
// divergence in the current leader epoch: after an unclean election it may hold records below its high watermark that the
// other replicas do not have.
func (p *Partition) Readable() bool {
	st := p.state.Load()
	return st.Role != RoleFollower || p.compared.Load() == st.LeaderEpoch
}
