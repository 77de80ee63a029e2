package share

import (
	"slices"

	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/coordinator/group/record"
	"github.com/dohle-io/dohle/protocol"
)

// Replay implements membership.Group.
func (g *Group) Replay(r record.Record) (deleted bool) {
	switch v := r.Value.(type) {
	case nil:
		return g.replayTombstone(r.Key)
	case *record.ShareGroupMetadataValue:
		g.Epoch, g.MetadataHash = v.Epoch, v.MetadataHash
	case *record.ShareGroupMemberMetadataValue:
		m := *g.MemberOrNew(r.Key.(*record.ShareGroupMemberMetadataKey).MemberId)
		m.Rack, m.Client, m.Host, m.Topics = v.RackId, v.ClientId, v.ClientHost, membership.DistinctTopics(v.SubscribedTopicNames)
		g.Put(&m)
	case *record.ShareGroupTargetAssignmentMetadataValue:
		g.TargetEpoch, g.TargetAt = v.AssignmentEpoch, v.AssignmentTimestamp
	case *record.ShareGroupTargetAssignmentMemberValue:
		target := membership.Sorted(v.TopicPartitions, func(t targetTopic) (protocol.UUID, []int32) { return t.TopicId, t.Partitions })
		g.Target[r.Key.(*record.ShareGroupTargetAssignmentMemberKey).MemberId] = target
	case *record.ShareGroupCurrentMemberAssignmentValue:
		assigned := membership.Sorted(v.AssignedPartitions, func(t currentTopic) (protocol.UUID, []int32) { return t.TopicId, t.Partitions })
		m := *g.MemberOrNew(r.Key.(*record.ShareGroupCurrentMemberAssignmentKey).MemberId)
		m.Epoch, m.Previous, m.Assigned = v.MemberEpoch, v.PreviousMemberEpoch, membership.WithEpoch(assigned, 0)
		g.Put(&m)
	case *record.ShareGroupStatePartitionMetadataValue:
		g.ledger, g.settled = ledgerOf(v), false
	}
	return false
}

func (g *Group) replayTombstone(key record.Key) (deleted bool) {
	switch k := key.(type) {
	case *record.ShareGroupMetadataKey:
		return true
	case *record.ShareGroupMemberMetadataKey:
		g.Remove(k.MemberId)
	case *record.ShareGroupTargetAssignmentMetadataKey:
		g.TargetEpoch, g.TargetAt = -1, 0
	case *record.ShareGroupTargetAssignmentMemberKey:
		delete(g.Target, k.MemberId)
	case *record.ShareGroupCurrentMemberAssignmentKey:
		g.RemoveCurrent(k.MemberId)
	case *record.ShareGroupStatePartitionMetadataKey:
		g.ledger = nil
	}
	return false
}

// ledgerOf returns the ledger of a record. Apache Kafka also stores negative partitions that a client tried to alter; they
// could never be initialized and are left out.
func ledgerOf(v *record.ShareGroupStatePartitionMetadataValue) ledger {
	l := ledger{}
	for _, t := range v.InitializingTopics {
		l[t.TopicId] = entry{name: t.TopicName, initializing: slices.DeleteFunc(union(t.Partitions, nil), func(index int32) bool { return index < 0 })}
	}
	for _, t := range v.InitializedTopics {
		l[t.TopicId] = entry{name: t.TopicName, initializing: l[t.TopicId].initializing, initialized: union(t.Partitions, nil)}
	}
	for _, t := range v.DeletingTopics {
		e := l[t.TopicId]
		e.name, e.deleting = t.TopicName, true
		l[t.TopicId] = e
	}
	return l
}
