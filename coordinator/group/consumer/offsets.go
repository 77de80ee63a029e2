package consumer

import (
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/protocol"
)

// IsClassic implements membership.Rules.
func (*Group) IsClassic(m *Member) bool { return m.Details.Classic != nil }

// CheckCommitPartition says whether the sender may commit for a partition; see Core.CheckHeld.
func (g *Group) CheckCommitPartition(c membership.OffsetSender, _ string, topic protocol.UUID, partition int32) error {
	return g.CheckHeld(c, topic, partition)
}
