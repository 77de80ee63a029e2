package sim

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/storage"
)

// Here is what must hold in the disk simulation, besides what consumers check (disk_clients_test.go). These checks do no I/O through
// the brokers' code, so that they neither find corruption for it nor use up its faults.

// watch checks the broker's replicas after it has done something, and records what it has committed.
func (b *broker) watch() {
	for i, h := range b.x.histories {
		i := int32(i)
		p := b.replica(i)
		if p == nil {
			continue
		}
		if _, moving := b.store.Future(b.parts[i]); b.unlinked[i] && !moving {
			size := b.bytesIn(p.Log().Path())
			b.unlinked[i] = size == 0 && (p.Log().LogEndOffset() > 0 || p.Log() == b.withoutDir[i]) || size != p.Log().Size()
		}
		b.tampered = b.tampered || b.cutCorruptRange(i, p)
		st, at := p.State(), p.Log().Offsets()
		if st.Role != replica.RoleLeader {
			continue
		}
		h.epochStarts[st.LeaderEpoch] = st.EpochStart
		if at.Start > h.deleted {
			b.fail("partition %d: broker %d leads with a log that starts at %d, only %d are deleted", i, b.id, at.Start, h.deleted)
		}
		if st.LeaderEpoch >= h.epoch && !b.reaches(h, p) {
			b.fail("partition %d: broker %d leads epoch %d without all %d committed records: its log ends at %d", i, b.id, st.LeaderEpoch, h.end(), at.End)
		}
		if at.HighWatermark > h.end() && b.err == nil {
			b.commitUpTo(i, p, at.HighWatermark)
		}
	}
	b.acknowledge()
}

// cutCorruptRange reports whether a truncation has just removed a whole corrupt range, and the log is out of service for that. The
// controller cannot know yet, as with files that are removed while the broker runs.
func (b *broker) cutCorruptRange(i int32, p *replica.Partition) bool {
	return b.corrupted[i] && p.Log().Loss() > 0 && p.Log().Err() != nil && p.Log().Dir().Online()
}

// reaches reports whether a replica's log goes up to the last committed record. If the replica knows that this record is corrupt,
// it may have lost its leader epoch too; readsBack checks both after the repair.
func (b *broker) reaches(h *history, p *replica.Partition) bool {
	last, at := h.end()-1, p.Log().Offsets()
	if at.End <= last || last < at.Start {
		return at.End > last
	}
	epoch, _ := p.Log().EpochForOffset(last)
	return epoch == h.committed[last].epoch ||
		slices.ContainsFunc(p.Log().CorruptRanges(), func(r storage.Range) bool { return r.First <= last && last < r.End })
}

func (b *broker) commitUpTo(i int32, leader *replica.Partition, end int64) {
	x, h := b.x, b.x.histories[i]
	for at := h.end(); at < end; at++ {
		epoch, known := leader.Log().EpochForOffset(at)
		r, ok := h.written[position{epoch, at}]
		if ranges := leader.Log().CorruptRanges(); !known && len(ranges) > 0 && ranges[0].First <= at && at < ranges[0].End {
			// The epochs are lost with the first segment. readsBack checks the records after the repair.
			for epoch, _ = leader.Log().EpochForOffset(ranges[0].End); epoch >= 0 && !ok; epoch-- {
				r, ok = h.written[position{epoch, at}]
			}
		}
		if !ok {
			b.fail("partition %d: broker %d commits offset %d of epoch %d, which nobody has written", i, b.id, at, epoch)
			return
		}
		h.commit(r)
	}
	h.epoch = max(h.epoch, leader.State().LeaderEpoch)
	x.logf("partition %d is committed up to %d", i, end)
	if slices.ContainsFunc(x.brokers, func(b *broker) bool { return b.atRisk(i) }) && !x.mayLose(i, nil, "") {
		x.leaveFaultModel("records were committed only to files that were already removed or corrupt")
	}
}

// candidatesAreComplete: a replica that the controller may elect without looking at its log has all committed records. Until its
// broker is unfenced, the controller need not know.
func (x *disks) candidatesAreComplete(i int32) {
	img := x.image()
	p := x.registration(img, i)
	for _, ids := range [][]int32{p.ISR, p.ELR} {
		for _, id := range ids {
			b, known := x.brokers[id-1], img.Brokers.Get(id)
			dir, _ := p.Directory(id)
			q := b.replica(i)
			if q == nil || known.Fenced || known.Epoch != b.epoch || !known.HasOnlineDir(dir) || b.unlinked[i] || b.tampered && q.Incomplete() || b.cutCorruptRange(i, q) {
				continue
			}
			h := x.histories[i]
			if b.suspect[i] > 0 && q.Log().LogEndOffset() >= h.end() && !b.reaches(h, q) {
				continue // its leader-epoch-checkpoint may be corrupt; consumers check its records
			}
			if !b.reaches(h, q) {
				x.fail("partition %d: broker %d is in ISR %v or ELR %v without all %d committed records: its log ends at %d", i, id, p.ISR, p.ELR, h.end(), q.Log().LogEndOffset())
			}
			if b.suspect[i] < b.life && slices.Contains(p.ISR, id) && len(p.ISR) > 1 {
				b.suspect[i] = 0
			}
		}
	}
}

// noteDeletion records up to where all replicas of partition i have deleted records. These must not come back.
func (x *disks) noteDeletion(i int32) {
	h := x.histories[i]
	start := h.deleted
	if start == h.forgotten || x.checkpointsAtRisk() {
		return
	}
	for _, id := range x.registration(x.meta.state.Image, i).Replicas {
		p := x.brokers[id-1].replica(i)
		if p == nil {
			return
		}
		start = min(start, p.LogStart())
	}
	h.forgotten = max(h.forgotten, start)
}

// checkpointsAtRisk reports whether a fault of this seed can take the log start offsets of a broker, or keep it from storing them.
func (x *disks) checkpointsAtRisk() bool {
	return slices.ContainsFunc([]string{"enospc", "flip-checkpoint", "put-back", "restore-node", "restore-drive", "move", "reassign", "remove-partition",
		"replace-drive", "remove-drive", "wipe-node", "unlink-drive", "unlink-partition"}, func(name string) bool { return x.enabled[name] })
}

// keepsCancelled returns a function to call after the broker has applied metadata: if that has cancelled the reassignment which was
// adding one of its replicas, the segments must still be on the drive. Nothing has verified the replicas that stay.
func (b *broker) keepsCancelled() (check func()) {
	var logs [maxPartitions]*storage.Log
	var sizes [maxPartitions]int64
	for i := range int32(len(b.x.histories)) {
		if p := b.replica(i); p != nil && !b.x.enabled["enospc"] && slices.Contains(b.img.Topics.ByID(p.TopicID()).Partition(0).AddingReplicas, b.id) {
			logs[i], sizes[i] = p.Log(), b.bytesIn(p.Log().Path())
		}
	}
	return func() {
		for i, l := range logs {
			if sizes[i] == 0 || b.fs.Crashed() || !l.Dir().Online() {
				continue
			}
			if t := b.img.Topics.ByID(l.TopicID()); t == nil || t.Partition(0).HasReplica(b.id) {
				continue
			}
			if !strings.HasSuffix(l.Path(), "-stray") || b.bytesIn(l.Path()) != sizes[i] {
				b.fail("partition %d: broker %d deletes the log of a cancelled reassignment", i, b.id)
			}
			b.count("cancelled replicas in quarantine")
		}
	}
}

// sawChange follows the committed changes of a partition.
func (x *disks) sawChange(i int32, old, now *metadata.Partition) {
	if now.Leader >= 0 && now.Leader != old.Leader && !slices.Contains(old.ISR, now.Leader) && !slices.Contains(old.ELR, now.Leader) {
		x.count("elections by log")
	}
	for _, id := range old.Replicas {
		if b := x.brokers[id-1]; !slices.Contains(now.Replicas, id) && b.suspect[i] == 0 {
			b.suspect[i] = -1 // what it has left behind is no replica if it is added again
		}
	}
	if len(now.Replicas) < len(old.Replicas) {
		x.count("reassignments completed")
		if slices.ContainsFunc(now.Replicas, func(id int32) bool { return x.brokers[id-1].late[i] }) && !x.mayLose(i, nil, "") {
			x.leaveFaultModel("a reassignment removed the only intact replica before the corruption of the others was found")
		}
	}
}

// stalledLeaderFailsOver stalls the drive under a leader of a healthy cluster. Another replica must lead soon, if there is one.
func (x *disks) stalledLeaderFailsOver() {
	b := x.leaderOf(0, nil)
	if len(x.registration(x.image(), 0).Replicas) == 1 {
		return
	}
	x.logf("the drive under the leader of partition 0 stalls")
	b.stalledUntil[slotOf(b.replica(0).Log().Path())] = math.MaxInt32
	for range 50 {
		if x.round(); x.leaderOf(0, b) != b && x.leaderOf(0, b).leading(0) != nil && b.leading(0) == nil {
			x.count("failovers of stalled leaders")
			return
		}
	}
	x.fail("partition 0: broker %d is still the leader although its drive is stalled", b.id)
}

// unhealthy returns what is not yet as it must be after the faults have ended; nil if all is well.
func (x *disks) unhealthy() error {
	for i, h := range x.histories {
		i := int32(i)
		p := x.registration(x.image(), i)
		if p.Leader < 0 || len(p.ISR) != len(p.Replicas) || p.Reassigning() || len(h.open) > 0 {
			return fmt.Errorf("partition %d has leader %d, replicas %v, ISR %v, ELR %v, %d open transactions", i, p.Leader, p.Replicas, p.ISR, p.ELR, len(h.open))
		}
		for _, id := range p.Replicas {
			q := x.brokers[id-1].replica(i)
			if q == nil || q.State().LeaderEpoch != p.LeaderEpoch || !q.Readable() {
				return fmt.Errorf("partition %d: broker %d does not serve it", i, id)
			}
			if at := q.Log().Offsets(); at.End != h.end() || at.LastStable != h.end() || at.Start > h.deleted || at.Start < h.forgotten {
				return fmt.Errorf("partition %d: broker %d has %+v; %d are committed, %d to %d deleted", i, id, at, h.end(), h.forgotten, h.deleted)
			}
		}
	}
	for _, b := range x.brokers {
		if !b.up || !b.serving {
			return fmt.Errorf("broker %d is not active", b.id)
		}
		for tp := range b.store.Futures() {
			return fmt.Errorf("broker %d is still moving %s", b.id, tp)
		}
		for _, a := range b.alerts.Active() {
			if a.Kind != alert.RecordsTruncated { // it only says where the bytes are kept, and ends with their quarantine
				return fmt.Errorf("broker %d has the alert %+v", b.id, a)
			}
		}
	}
	for i := range x.partitions {
		for _, id := range x.registration(x.image(), i).Replicas {
			if err := x.brokers[id-1].readsBack(i); err != nil {
				return fmt.Errorf("partition %d: broker %d: %w", i, id, err)
			}
		}
	}
	return nil
}

// readsBack returns an error unless all committed records are in the replica's files, and consumers get them.
func (b *broker) readsBack(i int32) error {
	h, p := b.x.histories[i], b.replica(i)
	files := b.segments(i, p.Log().Path())
	if b.bytesIn(p.Log().Path()) != p.Log().Size() || slices.ContainsFunc(files, func(f segmentFile) bool { return !f.intact && f.base >= p.LogStart() }) {
		return fmt.Errorf("the files lack records: %+v", files)
	}
	for at := p.LogStart(); at < h.end(); {
		next, err := b.readCommitted(i, p, at, 1<<20)
		if err != nil {
			return fmt.Errorf("reading at offset %d: %w", at, err)
		}
		if next == at {
			return h.skips(at, h.end())
		}
		at = next
	}
	return nil
}
