package consumer

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/protocol"
)

// CheckCommit allows members to commit, and any client while the group is empty. With an old member epoch each
// partition is checked (KIP-1251).
func (g *Group) CheckCommit(c membership.OffsetSender) error {
	if c.Generation < 0 && g.Empty() {
		return nil
	}
	if c.Transactional && c.Generation == -1 && c.MemberID == "" && c.InstanceID == nil {
		return nil
	}
	m := g.Members[c.MemberID]
	switch {
	case m == nil:
		return kerr.UnknownMemberID
	case !c.Transactional && m.Details.Classic == nil && c.Version < 9:
		return kerr.UnsupportedVersion
	case c.Generation > m.Epoch:
		return stale(m)
	}
	return nil
}

// stale returns the error for an epoch that is not the member's.
func stale(m *Member) error {
	if m.Details.Classic != nil {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

// CheckCommitPartition allows a member with an old epoch to commit for partitions that it has had since that epoch or
// longer.
func (g *Group) CheckCommitPartition(c membership.OffsetSender, _ string, topic protocol.UUID, partition int32) error {
	m := g.Members[c.MemberID]
	if m == nil || c.Generation >= m.Epoch || m.HasSince(c.Generation, topic, partition) {
		return nil
	}
	return stale(m)
}

// CheckFetch allows members to read offsets, and clients that send no member id.
func (g *Group) CheckFetch(memberID *string, memberEpoch int32) error {
	if memberID == nil && memberEpoch < 0 {
		return nil
	}
	if memberID == nil || g.Members[*memberID] == nil {
		return kerr.UnknownMemberID
	}
	if m := g.Members[*memberID]; m.Epoch != memberEpoch {
		return stale(m)
	}
	return nil
}
