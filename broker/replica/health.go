package replica

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/dohle-io/dohle/broker/replica/lifecycle"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/stall"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage/logdir"
)

// recovery is the state of an incomplete replica: one that lacks records which it once had. It does not lead, and the broker asks the
// controller to take it out of the ISR and ELR. It is complete again when it has caught up with a leader, or when an unclean election
// has accepted the loss.
type recovery struct {
	leaderEpoch   int32       // only elections in later epochs take the loss into account
	electedBefore atomic.Bool // it is still the recovering leader of an election before the loss, perhaps in a later epoch
	leftISR       atomic.Bool // the replica has been out of the ISR since the loss
	confirmed     int64       // offset that the lost log had reported to the leader of leaderEpoch, which may still add it to the ISR on that basis
	requested     int64       // the same if no response has arrived; the lost log may then have diverged, and the leader's may be shorter
}

// Incomplete reports whether the replica lacks records that it once had.
func (p *Partition) Incomplete() bool { return p.unreadable || p.recovery.Load() != nil }

// impaired reports whether another in-sync replica should lead instead of this one, because of corrupt ranges or a stalled
// disk. Unlike an incomplete replica, an impaired one can still lead.
func (p *Partition) impaired() bool {
	return p.corrupt() || p.log.Dir().Stall() != stall.Responsive || protocol.IsInternalTopic(p.tp.Topic) && p.env.anyStalled()
}

// stalled reports whether the replica's disk does not respond. An append may then hold Partition.mu for any length of time.
func (p *Partition) stalled() bool { return p.log != nil && p.log.Dir().Stall() == stall.Stalled }

// anyStalled reports whether a log directory is stalled or on probation. The partitions of a coordinator share a goroutine, so one
// that hangs stops all of them.
func (m *Manager) anyStalled() bool {
	return slices.ContainsFunc(m.o.Store.Dirs(), func(d *logdir.Dir) bool { return d.Stall() != stall.Responsive })
}

// suspend makes a stalled replica stop leading and fetching, without Partition.mu. An append in progress completes in its old term
// and is not acknowledged. The replica follows nobody before becomeFollower has waited for that append.
func (p *Partition) suspend() {
	for {
		old := p.state.Load()
		st := *old
		st.Role, st.Leader, st.Pending, st.Term = RoleFollower, metadata.NoLeader, false, old.Term+1
		if old.Role == RoleUnavailable || p.state.CompareAndSwap(old, &st) {
			break
		}
	}
	p.waiters.notify(everything)
}

// works reports whether the replica has a log that it can use.
func (p *Partition) works() bool {
	return p.log != nil && p.log.Err() == nil && p.state.Load().Role != RoleUnavailable
}

// opened starts the recovery of a replica that has just been opened, if it needs one. old is the replica as it was in this
// process before; nil if there was none.
func (m *Manager) opened(p, old *Partition, reg *metadata.Partition, plan lifecycle.Plan) {
	m.clearAlerts(p.tp)
	if !plan.Incomplete() {
		return
	}
	r := &recovery{leaderEpoch: reg.LeaderEpoch}
	r.electedBefore.Store(m.electedUncleanly(reg))
	if old != nil && old.log != nil {
		if was := old.recovery.Load(); was != nil && was.leaderEpoch == reg.LeaderEpoch {
			r.confirmed, r.requested = was.confirmed, was.requested
		}
		if reg.Leader == metadata.NoLeader {
			r.leaderEpoch++ // the next election may be based on a report about the log that is now lost
		} else if old.compared.Load() == reg.LeaderEpoch {
			r.confirmed = max(r.confirmed, old.log.LogEndOffset())
		} else {
			r.requested = max(r.requested, old.log.LogEndOffset())
		}
	}
	p.recovery.Store(r)
	lost := fmt.Sprintf("from offset %d onward", p.log.LogEndOffset())
	if loss := int64(p.log.Loss()); loss > p.log.LogEndOffset() {
		lost = fmt.Sprintf("at offsets %d to %d at least", p.log.LogEndOffset(), loss-1)
	}
	a := alert.Alert{Kind: alert.ReplicaIncomplete, Subject: p.tp.String(), Reason: fmt.Sprintf("this replica has lost its records %s, because %s", lost, plan.Reason)}
	if len(reg.Replicas) > 1 {
		a.Reason += "; it cannot become leader until it has fetched them from another replica"
	} else {
		a.Reason += "; there is no other replica, so the partition is offline"
		a.Remedy = fmt.Sprintf("Stop the broker, restore the log and start the broker again; or accept the loss with kafka-leader-election.sh "+
			"--bootstrap-server HOST:PORT --election-type unclean --topic %s --partition %d", p.tp.Topic, p.tp.Partition)
	}
	m.o.Alerts.Raise(a)
}

// trackRecovery updates the recovery of an incomplete replica with new metadata.
func (m *Manager) trackRecovery(p *Partition, reg *metadata.Partition) {
	r := p.recovery.Load()
	if r == nil {
		return
	}
	if !slices.Contains(reg.ISR, m.o.NodeID) {
		r.leftISR.Store(true)
	}
	if !m.electedUncleanly(reg) {
		r.electedBefore.Store(false)
	} else if !r.electedBefore.Load() && reg.LeaderEpoch > r.leaderEpoch {
		m.o.Log.Warn().Stringer("partition", p.tp).Int64("log_end", p.log.LogEndOffset()).
			Msg("unclean election made an incomplete replica the leader; records beyond its log end offset are lost")
		p.recovered()
	}
}

func (m *Manager) electedUncleanly(reg *metadata.Partition) bool {
	return reg.Leader == m.o.NodeID && reg.LeaderRecoveryState == metadata.LeaderRecovering
}

// fetchedUpTo ends the recovery of a follower that has reached its leader's high watermark. The replica must first have left
// the ISR and the ELR, because the high watermark of a new leader may be too low.
func (p *Partition) fetchedUpTo(st *State, f Fetched) {
	r := p.recovery.Load()
	if r == nil || !r.leftISR.Load() || slices.Contains(st.ELR, p.env.self) {
		return
	}
	end := p.log.LogEndOffset()
	asReported := end >= r.confirmed && (end >= r.requested || len(f.Records) == 0)
	if end >= f.HighWatermark && (asReported || st.LeaderEpoch != r.leaderEpoch) {
		p.recovered()
	}
}

func (p *Partition) recovered() {
	p.recovery.Store(nil)
	p.log.MarkComplete()
	p.env.alerts.Clear(alert.ReplicaIncomplete, p.tp.String())
}

// alertOffline reports a replica that is not served. cause is the error of its log, or of the plan's execution.
func (m *Manager) alertOffline(tp protocol.TopicPartition, reason lifecycle.Reason, cause error) {
	a := alert.Alert{Kind: alert.ReplicaOffline, Subject: tp.String(), Reason: "this replica is offline, because " + string(reason)}
	switch reason {
	case lifecycle.DirOffline:
		a.Remedy = "Stop the broker, then repair or mount the disk, or remove the directory from log.dirs, and start the broker again"
	case lifecycle.LogUnreadable:
		a.Reason += ": " + cause.Error()
		a.Remedy = "The replica is rebuilt as soon as another one becomes leader. If there is no other, stop the broker, restore the " +
			"log or move it out of the log directory, and start the broker again"
	default:
		a.Reason = "this replica is offline, because its log cannot be opened: " + cause.Error()
		a.Remedy = "If the disk is full, free some space; the broker retries automatically"
	}
	m.o.Alerts.Clear(alert.ReplicaIncomplete, a.Subject)
	m.o.Alerts.Raise(a)
}

func (m *Manager) clearAlerts(tp protocol.TopicPartition) {
	m.o.Alerts.Clear(alert.ReplicaOffline, tp.String())
	m.o.Alerts.Clear(alert.ReplicaIncomplete, tp.String())
}
