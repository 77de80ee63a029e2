package membership

import "github.com/dohle-io/dohle/coordinator"

// Leave handles a heartbeat with a negative epoch. A static member that will return keeps its partitions until its
// session ends or its instance joins again, which gets them with epoch 0.
func (g *Core[K, D]) Leave(d *Decision, id string, instance *string, epoch int32) error {
	m, err := g.Member(id, instance)
	if err != nil {
		return err
	}
	if instance == nil || epoch != EpochLeaveStatic {
		return g.rules.Fence(d, m)
	}
	next := *m
	next.Epoch, next.Revoking, next.Assigned = EpochLeaveStatic, nil, WithEpoch(m.Assigned.Assignment(), 0)
	g.WriteCurrent(d, &next)
	return nil
}

// Dismiss removes members, and then writes records that must raise the group epoch by one, so that others get their
// partitions.
func (g *Core[K, D]) Dismiss(d *Decision, members []*Member[K, D], records ...coordinator.Record) {
	for _, m := range members {
		g.writeRemoval(d, m.ID)
		d.Stop(TimerSession, m.ID)
		d.Stop(TimerRebalance, m.ID)
	}
	d.Write(records...)
	if len(members) == len(g.Members) {
		g.WriteTargetEpoch(d, g.Epoch+1, 0) // nobody is left to assign to: the empty assignment is up to date
	}
}
