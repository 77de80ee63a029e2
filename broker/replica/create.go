package replica

import (
	"slices"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
)

// create creates the log of a replica that has none here; nil if that is not possible.
//
// A replica that was here before may have vanished: its directory was removed, or its disk replaced. It begins empty and
// copies everything from its leader, if it has one. Otherwise it is not served, so that it cannot become the
// leader with an empty log, which the other replicas would copy. The broker reports that to the controller.
func (m *Manager) create(v *View, tp protocol.TopicPartition, topicID protocol.UUID, reg *metadata.Partition, cfg *topicConfig) *storage.Log {
	dir, vanished, offline := m.placed(v, tp, reg)
	if offline {
		return nil // the controller knows
	}
	var err error
	if vanished = vanished || m.o.Store.Vanished(tp); vanished {
		if !spare(reg, m.o.NodeID) {
			m.o.Log.Error().Stringer("partition", tp).Msg("the directory of this partition has vanished, and no other replica leads. Unless one that is in sync comes back, " +
				"the partition has no leader until you " +
				"restore the directory, or make an empty one of that name to go on without the records, and start this broker again; " +
				"or let another replica lead with kafka-leader-election --election-type unclean; or delete the topic")
			return nil
		}
		m.o.Log.Warn().Stringer("partition", tp).Msg("the directory of this replica has vanished: the records are copied anew from the leader")
		err = m.o.Store.AcceptLoss(tp)
	}
	var log *storage.Log
	if err == nil {
		log, err = m.o.Store.Create(tp, topicID, cfg.log, dir)
	}
	if err != nil {
		m.o.Log.Error().Err(err).Stringer("partition", tp).Msg("can't create a replica")
		return nil
	}
	return log
}

// spare reports whether this replica may begin empty: another one leads, and this one can't be elected before it has caught up.
func spare(reg *metadata.Partition, self int32) bool {
	return reg.Leader >= 0 && !slices.Contains(reg.ISR, self) && !slices.Contains(reg.ELR, self)
}
