package quorum

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/protocol/record"
)

// fetchRequest builds a Fetch from the local log end. From a voter it also confirms that everything below is on its
// disk.
func (c *Core) fetchRequest() request {
	req := kmsg.NewPtrFetchRequest()
	req.SetVersion(req.MaxVersion())
	req.ClusterID = &c.cfg.ClusterID
	req.ReplicaState.ID = c.cfg.Self.ID
	req.MaxWaitMillis = int32(c.cfg.Timeouts.FetchMaxWait.Milliseconds())
	if !c.surveyed() {
		req.ReplicaState.ID, req.MaxWaitMillis = -1, int32(c.cfg.Timeouts.RetryBackoff.Milliseconds())
	}
	req.MaxBytes = c.cfg.FetchBytes
	req.SessionEpoch = -1
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.ReplicaDirectoryID = Partition, c.state.Epoch, c.cfg.Self.DirectoryID
	p.FetchOffset, p.LastFetchedEpoch, p.HighWatermark = c.log.End, c.log.lastEpoch(), c.hw
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID, t.Partitions = TopicName, TopicID, []kmsg.FetchRequestTopicPartition{p}
	req.Topics = []kmsg.FetchRequestTopic{t}
	return req
}

// onFetchResponse appends the fetched batches, truncates the log, or starts to fetch a snapshot.
func (c *Core) onFetchResponse(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) bool {
	h, ok := c.leaderIn(resp)
	if !ok {
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	if v := c.common(h); v != proceed {
		return v == done
	}
	// Ignore a response for an earlier log end. It can occur if the leader was also queried as a bootstrap server at the same
	// time.
	if at := &req.Topics[0].Partitions[0]; at.FetchOffset != c.log.End || at.LastFetchedEpoch != c.log.lastEpoch() {
		return true
	}
	f, ok := c.role.(*follower)
	if !ok || p.ErrorCode != 0 {
		return false
	}
	switch {
	case p.DivergingEpoch.Epoch >= 0:
		if !c.truncate(p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset) {
			return false
		}
	case p.SnapshotID.Epoch >= 0 || p.SnapshotID.EndOffset >= 0:
		if p.SnapshotID.Epoch < 0 || p.SnapshotID.EndOffset < 0 || !c.mayCutAt(p.SnapshotID.EndOffset) {
			return false
		}
		id := SnapshotID{p.SnapshotID.EndOffset, p.SnapshotID.Epoch}
		if f.snapshot != nil && *f.snapshot == id {
			return false // the leader responded as a bootstrap server after a failed FetchSnapshot: back off
		}
		f.dropSnapshot(c)
		if !c.log.hasSnapshot(id) {
			f.snapshot, f.position = &id, 0
			c.logf("fetching metadata snapshot %s from node %d", id, c.state.LeaderID)
		} else if id.EndOffset > c.log.End {
			// The snapshot is complete, but the log was not truncated because of a crash.
			f.loading = true
			c.write(Write{Kind: InstallSnapshot, Snapshot: id})
		}
	default:
		end := c.log.End
		if c.appendFetched(p.RecordBatches); c.log.End == end && len(p.RecordBatches) > 0 {
			return false // if the leader's log is corrupt, the fetch timeout leads to an election
		}
		if p.HighWatermark >= 0 && c.raiseHighWatermark(min(p.HighWatermark, c.log.End)) {
			c.tracef("high watermark %d", c.hw)
		}
		if p.HighWatermark >= 0 {
			c.fetchedUpTo(p.HighWatermark, req.ReplicaState.ID >= 0)
		}
		c.agreesWith(c.state.LeaderID)
	}
	f.resetFetchTimeout(c)
	return true
}

// mayCutAt reports whether the log may be truncated at offset. If that would remove committed records, the leader lacks them,
// and mayCutAt records a conflict with it (rule 12 in doc.go).
func (c *Core) mayCutAt(offset int64) bool {
	committed := max(c.hw, c.marks.Committed)
	if offset < committed {
		c.noteConflict(c.state.LeaderID, fmt.Sprintf("leader %d lacks the records from offset %d to %d, which are committed on this node",
			c.state.LeaderID, offset, committed))
	}
	return offset >= committed
}

// truncate removes the part of the log in which it differs from the leader's. It returns false if that part is committed.
func (c *Core) truncate(epoch int32, end int64) bool {
	at := c.log.truncationOffset(epoch, end)
	if !c.mayCutAt(at) {
		return false
	}
	if at >= c.log.End {
		return true
	}
	c.logf("truncating the metadata log to offset %d: on leader %d, epoch %d ends at offset %d", at, c.state.LeaderID, epoch, end)
	c.write(Write{Kind: TruncateLog, Offset: at})
	c.log.truncateTo(at)
	c.history.truncateTo(at)
	return true
}

// appendFetched appends the complete batches that continue the log. A last batch that was cut off by the fetch limit is
// ignored and fetched again, and so is everything after an invalid batch.
func (c *Core) appendFetched(b []byte) {
	first := b
	for taken := 0; ; {
		batch, rest, err := record.Next(b)
		switch {
		case errors.Is(err, record.ErrShort):
		case err != nil:
			c.logf("fetched bytes after offset %d are not a batch: %v", c.log.End, err)
		case batch.BaseOffset() != c.log.End:
			c.logf("fetched batch starts at %d, the log ends at %d", batch.BaseOffset(), c.log.End)
		case batch.PartitionLeaderEpoch() < c.log.lastEpoch() || batch.PartitionLeaderEpoch() > c.state.Epoch:
			c.logf("fetched batch at %d has epoch %d; the log is at epoch %d, the quorum at %d", batch.BaseOffset(),
				batch.PartitionLeaderEpoch(), c.log.lastEpoch(), c.state.Epoch)
		case !batch.VerifyCRC():
			c.logf("fetched batch at %d fails its checksum", batch.BaseOffset())
		default:
			if err := c.noteBatch(batch); err != nil {
				c.logf("fetched control batch at %d: %v", batch.BaseOffset(), err)
				break
			}
			taken += len(batch)
			b = rest
			if len(b) > 0 {
				continue
			}
		}
		if taken > 0 {
			c.write(Write{Kind: AppendBatches, Bytes: first[:taken]})
			c.unsynced = true
		}
		return
	}
}

// noteBatch adds a batch to the view of the log and applies its membership records. It changes nothing if a control
// record is unknown, because this node must not continue without knowing the voters.
func (c *Core) noteBatch(b record.Batch) error {
	var ms []Membership
	if b.IsControl() {
		var err error
		if ms, err = membershipIn(b); err != nil {
			return err
		}
	}
	c.log.assign(b.PartitionLeaderEpoch(), b.CRC())
	c.log.End = b.NextOffset()
	for _, m := range ms {
		c.history.add(m)
	}
	return nil
}

// snapshotRequest builds a FetchSnapshot for the next bytes of the snapshot.
func (c *Core) snapshotRequest(id SnapshotID, position int64) request {
	req := kmsg.NewPtrFetchSnapshotRequest()
	req.SetVersion(req.MaxVersion())
	req.ClusterID = &c.cfg.ClusterID
	req.ReplicaID = c.cfg.Self.ID
	req.MaxBytes = c.cfg.ChunkBytes
	p := kmsg.NewFetchSnapshotRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Position, p.ReplicaDirectoryID = Partition, c.state.Epoch, position, c.cfg.Self.DirectoryID
	p.SnapshotID.EndOffset, p.SnapshotID.Epoch = id.EndOffset, id.Epoch
	t := kmsg.NewFetchSnapshotRequestTopic()
	t.Topic, t.Partitions = TopicName, []kmsg.FetchSnapshotRequestTopicPartition{p}
	req.Topics = []kmsg.FetchSnapshotRequestTopic{t}
	return req
}

// onSnapshotResponse writes the next bytes of a snapshot. When it is complete, it replaces the log.
func (c *Core) onSnapshotResponse(resp *kmsg.FetchSnapshotResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || resp.Topics[0].Topic != TopicName ||
		len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != Partition {
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	h := responseFields{code: p.ErrorCode, leaderID: p.CurrentLeader.LeaderID, epoch: p.CurrentLeader.LeaderEpoch}
	for _, e := range resp.NodeEndpoints {
		if e.NodeID == h.leaderID {
			h.endpoints = []Endpoint{{c.cfg.Listener, e.Host, e.Port}}
		}
	}
	if v := c.common(h); v != proceed {
		return v == done
	}
	f, ok := c.role.(*follower)
	if !ok || f.snapshot == nil {
		return false
	}
	if p.ErrorCode == kerr.SnapshotNotFound.Code || p.SnapshotID.EndOffset < 0 || p.SnapshotID.Epoch < 0 {
		f.dropSnapshot(c) // deleted meanwhile; the next Fetch returns a newer one
		f.resetFetchTimeout(c)
		return true
	}
	id := SnapshotID{p.SnapshotID.EndOffset, p.SnapshotID.Epoch}
	if p.ErrorCode != 0 || id != *f.snapshot || p.Position != f.position || p.Position+int64(len(p.Bytes)) > p.Size ||
		(len(p.Bytes) == 0 && p.Position < p.Size) {
		c.logf("fetched chunk of snapshot %s at position %d does not continue %s at position %d", id, p.Position, *f.snapshot, f.position)
		f.dropSnapshot(c)
		return false
	}
	c.write(Write{Kind: SnapshotChunk, Snapshot: id, Offset: f.position, Bytes: p.Bytes})
	f.position += int64(len(p.Bytes))
	if f.position == p.Size {
		f.loading, f.snapshot = true, nil
		c.write(Write{Kind: InstallSnapshot, Snapshot: id})
	}
	f.resetFetchTimeout(c)
	return true
}

// snapshotInstalled starts the log at the end of the snapshot, which contains only committed records.
func (c *Core) snapshotInstalled(ev SnapshotInstalled) {
	if f, ok := c.role.(*follower); ok {
		f.loading = false
		f.resetFetchTimeout(c)
	}
	c.log.startAt(ev.ID)
	c.history.reset()
	c.history.add(ev.Membership)
	c.unsynced = false
	c.raiseHighWatermark(ev.ID.EndOffset)
	c.logf("loaded metadata snapshot %s", ev.ID)
}
