package replica

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica/lifecycle"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
	"github.com/dohle-io/dohle/storage/logdir"
)

// LogReports returns the log reports for the next heartbeat, sorted by topic id and partition: one for each replica of a
// leaderless partition, and one for each incomplete replica that is still in the ISR or ELR. A partition's only replica
// needs no report while it is complete and in the ISR or ELR; outside them it cannot be elected without one. Any other
// replica reports the result of its verification if a reassignment is waiting for that.
func (m *Manager) LogReports() []metadata.LogReport {
	var reports []metadata.LogReport
	v := m.View()
	for p := range v.Hosted {
		reg := v.ByID(p.topicID).Topic.Partition(p.tp.Partition)
		electable, leaderless := lifecycle.Electable(reg, m.o.NodeID), reg.Leader == metadata.NoLeader
		due := leaderless && p.works() && !(electable && len(reg.Replicas) == 1)
		if p.Incomplete() {
			due = leaderless || electable
		}
		if !due {
			if verdict := p.verdict(); verdict != metadata.Unverified {
				reports = append(reports, metadata.LogReport{TopicID: p.topicID, Partition: p.tp.Partition, Verdict: verdict, PartitionEpoch: reg.PartitionEpoch})
			}
			continue
		}
		r := metadata.LogReport{TopicID: p.topicID, Partition: p.tp.Partition, LeaderEpoch: reg.LeaderEpoch, LastEpoch: -1, Incomplete: p.Incomplete(),
			StartOffset: p.unreadableEnd, EndOffset: p.unreadableEnd}
		if p.log != nil {
			r.LastEpoch, r.StartOffset, r.EndOffset = plausibleEpoch(p.log, reg), p.log.LogStartOffset(), p.log.LogEndOffset()
		}
		reports = append(reports, r)
	}
	slices.SortFunc(reports, func(a, b metadata.LogReport) int {
		return cmp.Or(a.TopicID.Compare(b.TopicID), cmp.Compare(a.Partition, b.Partition))
	})
	return reports
}

// plausibleEpoch returns the last leader epoch of l that a leader can have had; -1 if there is none. A later one is a flipped bit in
// the last batch, which was written in the returned epoch or after it.
func plausibleEpoch(l *storage.Log, reg *metadata.Partition) int32 {
	limit := reg.LeaderEpoch
	if reg.Leader == metadata.NoLeader { // a change of the leader begins an epoch, so nobody has led in this one
		limit--
	}
	if last := lastEpoch(l); last <= limit {
		return last
	}
	epoch, end := l.EndOffsetForEpoch(limit)
	if end <= l.LogStartOffset() {
		return -1
	}
	return epoch
}

// Assignments returns the request that reports the log directories of this broker's replicas, for those that the metadata has in
// another directory or in none (KIP-858); nil if there are none. A replica that must not lead is reported as lost.
func (m *Manager) Assignments() *kmsg.AssignReplicasToDirsRequest {
	v := m.View()
	self := v.Image.Brokers.Get(m.o.NodeID)
	if self == nil || len(self.LogDirs) == 0 { // the cluster's metadata.version has no directories yet
		return nil
	}
	found := map[protocol.UUID]map[protocol.UUID][]int32{} // by directory and topic
	for p := range v.Hosted {
		reg, status := v.ByID(p.topicID).Topic.Partition(p.tp.Partition), lifecycle.Status{Incomplete: p.Incomplete()}
		if dir := m.AssignedDir(p); dir != nil {
			status.Dir, status.Impaired = dir.ID(), p.impaired()
		}
		was, _ := reg.Directory(self.ID)
		if now := lifecycle.ReportedDir(status, reg, self); now != was {
			if found[now] == nil {
				found[now] = map[protocol.UUID][]int32{}
			}
			found[now][p.topicID] = append(found[now][p.topicID], p.tp.Partition)
		}
	}
	if len(found) == 0 {
		return nil
	}
	req := kmsg.NewPtrAssignReplicasToDirsRequest()
	req.BrokerID, req.BrokerEpoch = self.ID, self.Epoch
	for _, id := range slices.SortedFunc(maps.Keys(found), protocol.UUID.Compare) {
		dir := kmsg.AssignReplicasToDirsRequestDirectory{ID: id}
		for _, topicID := range slices.SortedFunc(maps.Keys(found[id]), protocol.UUID.Compare) {
			t := kmsg.AssignReplicasToDirsRequestDirectoryTopic{TopicID: topicID}
			for _, i := range slices.Sorted(slices.Values(found[id][topicID])) {
				t.Partitions = append(t.Partitions, kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{Partition: i})
			}
			dir.Topics = append(dir.Topics, t)
		}
		req.Directories = append(req.Directories, dir)
	}
	return req
}

// AssignedDir returns the log directory to report for a replica: its current one, or that of its future log once the future
// log is ready to replace the current log. It is nil for a replica without a log.
func (m *Manager) AssignedDir(p *Partition) *logdir.Dir {
	if p.log == nil {
		return nil
	}
	if future, ok := m.o.Store.Future(p.tp); ok && p.log.Err() == nil && future.Err() == nil && m.moves.isReady(p.tp, future) {
		return future.Dir()
	}
	return p.log.Dir()
}

// AssignmentsChanged receives a value after Assignments or LogReports may have changed without a new image. There may be one reader.
func (m *Manager) AssignmentsChanged() <-chan struct{} { return m.moves.assigned }
