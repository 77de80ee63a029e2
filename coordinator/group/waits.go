package group

import "github.com/dohle-io/dohle/coordinator/group/membership"

// Waits returns what the groups of a partition wait for, ordered by group; waits of the whole group come before those
// of members.
func (s *State) Waits() []Wait {
	var list []Wait
	for _, id := range membership.SortedKeys(s.groups) {
		list = append(list, s.groups[id].Waits()...)
	}
	return list
}

// Waits returns what the groups that this node coordinates wait for.
func (c *Coordinator) Waits() []Wait {
	var list []Wait
	for _, partition := range c.shards.Led() {
		c.shards.View(partition, func(s *State) { list = append(list, s.Waits()...) })
	}
	return list
}

// Waits returns what a classic group waits for.
func (g *classicGroup) Waits() []Wait {
	r := g.soft
	if r == nil {
		return nil
	}
	var list []Wait
	if r.state == statePreparing {
		list = append(list, Wait{Group: g.id, For: membership.WaitRebalance, Until: r.joinBy})
	}
	if !r.syncBy.IsZero() {
		list = append(list, Wait{Group: g.id, For: membership.WaitSyncs, Until: r.syncBy})
	}
	for _, m := range r.members {
		if m.join.token != 0 {
			list = append(list, Wait{Group: g.id, For: membership.WaitJoin, Member: m.id, Until: r.joinBy})
		}
		if m.sync.token != 0 {
			list = append(list, Wait{Group: g.id, For: membership.WaitSync, Member: m.id, Until: r.syncBy})
		}
	}
	for _, id := range membership.SortedKeys(r.pending) {
		list = append(list, Wait{Group: g.id, For: membership.WaitMemberID, Member: id, Until: r.pending[id]})
	}
	return list
}
