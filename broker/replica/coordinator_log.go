package replica

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/internal/panics"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// CoordinatorLog implements coordinator.Log for a partition during one leader epoch.
type CoordinatorLog struct {
	p     *Partition
	epoch int32
	watch *Watch
	moved func()
}

// NewCoordinatorLog returns a log that works while this broker leads p in leaderEpoch. wake fires when a watched high
// watermark has moved; the Owner of its Watch is p's index. If it has moved before the watch began, moved is called
// instead.
func NewCoordinatorLog(p *Partition, leaderEpoch int32, wake *Wake, moved func()) *CoordinatorLog {
	return &CoordinatorLog{p: p, epoch: leaderEpoch, watch: p.NewWatch(wake, HighWatermark, p.tp.Partition), moved: moved}
}

// Append writes a batch on behalf of a coordinator: acks=all, in this leader epoch only. The fsync that flush.messages
// asks for is left to Flush.
func (l *CoordinatorLog) Append(records []byte, o coordinator.AppendOptions) (base, flushTo int64, err error) {
	defer panics.Fatal()
	a, flushTo, err := l.p.appendLocked(records, AcksAll, l.epoch, storage.AppendOptions{Origin: record.Coordinator,
		Verify: o.Verify, Guard: o.Guard, TransactionVersion: o.TransactionVersion})
	if vfs.NoSpace(err) { // the log is unchanged, as when replicas are missing: the coordinator keeps its state, and the client tries again
		return 0, 0, fmt.Errorf("the disk of %s is full: %w", l.p.tp, kerr.NotEnoughReplicas)
	}
	if err != nil {
		return 0, 0, err
	}
	if flushTo == 0 {
		l.p.wake()
	}
	return a.FirstOffset, flushTo, nil
}

// Flush makes what Append wrote durable up to an offset, and moves the high watermark.
func (l *CoordinatorLog) Flush(to int64) error { return l.p.flush(to) }

// MaxBatch is the topic's max.message.bytes.
func (l *CoordinatorLog) MaxBatch() int { return int(l.p.log.Config().MaxMessageBytes) }

// Start and End return the log start offset and the log end offset.
func (l *CoordinatorLog) Start() int64 { return l.p.LogStart() }
func (l *CoordinatorLog) End() int64   { return l.p.Offset(LogEnd) }

// HighWatermark returns the high watermark, or -1 once this leader epoch has ended: by then the log may have been truncated,
// and the committed records at the same offsets may be another leader's.
func (l *CoordinatorLog) HighWatermark() int64 {
	hw := l.p.Offset(HighWatermark) // read first: the value is valid if the check below finds the same leadership
	if !l.leads() {
		return -1
	}
	return hw
}

func (l *CoordinatorLog) leads() bool {
	st := l.p.State()
	return st.Role == RoleLeader && st.LeaderEpoch == l.epoch
}

// Bytes is the size of the log on disk.
func (l *CoordinatorLog) Bytes() int64 { return l.p.log.Size() }

// Read returns whole batches from offset on, in buf when they fit.
func (l *CoordinatorLog) Read(offset int64, buf []byte) ([]byte, error) {
	r, err := l.p.Read(&Read{Offset: offset, MaxBytes: len(buf), WholeFirst: true, Bound: LogEnd, NeedLeader: true, LeaderEpoch: l.epoch, LastFetchedEpoch: -1, ReplicaID: -1})
	if err != nil {
		return nil, err
	}
	defer r.Slice.Release()
	n := r.Slice.Len()
	if n > len(buf) {
		buf = make([]byte, n)
	}
	read, err := r.Slice.ReadAt(buf[:n], 0)
	if read < n {
		return nil, errors.Join(err, kerr.KafkaStorageError)
	}
	return wholeBatches(buf[:n]), nil
}

// wholeBatches returns b without an incomplete batch at its end.
func wholeBatches(batches []byte) []byte {
	end := 0
	for end < len(batches) {
		size, err := record.StoredSize(batches[end:])
		if err != nil || size > len(batches)-end {
			break
		}
		end += size
	}
	return batches[:end]
}

// Await makes wake fire when the high watermark reaches offset, or when the partition's role changes.
func (l *CoordinatorLog) Await(offset int64) {
	l.watch.Arm(offset)
	if !l.leads() || l.HighWatermark() >= offset {
		l.moved()
	}
}

// Prune deletes the records below offset, which a coordinator has superseded with later records. It flushes the log first,
// so that a power failure cannot lose both the old and the new records.
func (p *Partition) Prune(offset int64) error {
	if err := p.check(p.state.Load(), -1, true); err != nil || offset <= p.LogStart() {
		return err
	}
	if err := p.flush(p.Offset(LogEnd)); err != nil {
		return err
	}
	_, err := p.DeleteRecords(offset)
	return err
}
