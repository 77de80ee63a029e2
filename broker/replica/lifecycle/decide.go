package lifecycle

import (
	"cmp"
	"slices"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// Decide returns the plan for one partition.
func Decide(inv Inventory, a Assignment) Plan {
	s := situation{inv, a}
	best := s.best()
	var plan Plan
	switch {
	case a.State < Added:
	case best != nil && best.Serving:
		plan.Outcome, plan.Reason = Serve, s.incompleteReason(best)
	case s.mayBeOffline(best):
		plan.Outcome, plan.Reason = Offline, DirOffline
	case !a.OtherLeads && (best == nil || s.incompleteReason(best) != "") && s.any(s.unreadable):
		plan.Outcome, plan.Reason = Offline, LogUnreadable
	case best != nil:
		plan.Outcome, plan.Reason = Serve, s.incompleteReason(best)
	default:
		plan.Outcome, plan.Reason, plan.Dir = Create, s.lost(), s.chooseDir()
	}
	for i := range inv.Logs {
		plan.Logs = append(plan.Logs, s.action(&inv.Logs[i], best, plan))
	}
	return plan
}

type situation struct {
	Inventory
	Assignment
}

func (s situation) any(f func(Log) bool) bool { return slices.ContainsFunc(s.Logs, f) }
func (s situation) online(c Log) bool         { return s.Dirs[c.Dir].Online }
func (s situation) assigned(c Log) bool       { return s.Dirs[c.Dir].ID == s.Assignment.Dir }
func (s situation) unreadable(c Log) bool     { return s.own(c) && c.Health == Unreadable }
func (s situation) usable(c Log) bool         { return s.own(c) && s.online(c) && c.Health != Unreadable }

// own reports whether a copy belongs to the assigned topic. One without an id may belong to an earlier topic of the same
// name, so it is accepted only if the records cannot be fetched from a leader.
func (s situation) own(c Log) bool {
	return s.State != Unknown && (c.TopicID == s.TopicID || c.TopicID.IsZero() && !s.OtherLeads)
}

// best returns the usable copy with the most recent records; nil if there is none. The partial copy of an unfinished move is
// ignored if an intact current log exists.
func (s situation) best() (best *Log) {
	source := s.any(func(c Log) bool { return s.usable(c) && !c.Future && c.Health == Intact })
	for i, c := range s.Logs {
		if !s.usable(c) || source && c.Future && c.Health == Partial {
			continue
		}
		if best == nil || cmp.Or(prefer(c.Serving, best.Serving), c.compare(best),
			cmp.Compare(best.Health, c.Health), prefer(s.assigned(c), s.assigned(*best)), prefer(!c.Future, !best.Future)) > 0 {
			best = &s.Logs[i]
		}
	}
	return best
}

// compare orders logs: the greater one has the later leader epoch or, in the same epoch, more records.
func (c Log) compare(other *Log) int {
	return cmp.Or(cmp.Compare(c.LastEpoch, other.LastEpoch), cmp.Compare(c.End, other.End))
}

// prefer compares two booleans; true is greater.
func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// mayBeOffline reports whether an offline directory may hold a better copy than best. As in Apache Kafka, the replica is not created
// in another directory then (KAFKA-13127).
func (s situation) mayBeOffline(best *Log) bool {
	switch dir := s.Assignment.Dir; {
	case !slices.ContainsFunc(s.Dirs, func(d Dir) bool { return !d.Online }):
		return false
	case s.any(func(c Log) bool {
		return s.own(c) && !s.online(c) && !c.Future && (best == nil || c.compare(best) > 0)
	}),
		best != nil && s.incompleteReason(best) == MoveUnfinished:
		return true
	case !metadata.ReservedDirectory(dir):
		return s.find(dir) < 0
	default: // the metadata has no directory for the replica
		return best == nil && (dir != metadata.DirectoryUnassigned || s.State != Added && !s.OtherLeads || s.chooseDir() < 0)
	}
}

// find returns the index of the online directory with an id; -1 if there is none.
func (s situation) find(id protocol.UUID) int {
	return slices.IndexFunc(s.Dirs, func(d Dir) bool { return d.Online && d.ID == id })
}

// incompleteReason returns why a log is not a complete replica, or "" if it is one. Apache Kafka does not mark its future logs as
// Partial, but assigns their directory before they replace the current log.
func (s situation) incompleteReason(c *Log) Reason {
	switch {
	case c.Future && (c.Health == Partial || !s.assigned(*c) && (s.Missing != 0 || !metadata.ReservedDirectory(s.Assignment.Dir))):
		return MoveUnfinished
	case c.Health == Partial, s.Missing > c.End:
		return LogShort
	}
	return ""
}

// lost returns why a replica that starts empty is incomplete; "" if nothing shows that it ever had records.
func (s situation) lost() Reason {
	switch dir := s.Assignment.Dir; {
	case s.any(func(c Log) bool { return c.Health == Unreadable && (c.TopicID == s.TopicID || c.TopicID.IsZero()) }):
		return LogQuarantined
	case s.Missing != 0, len(s.Logs) > 0 && s.Clean && s.State == Hosted && !s.OnlyReplica: // another topic's log may have replaced it
		return LogMissing
	case !metadata.ReservedDirectory(dir) && s.find(dir) < 0, dir == metadata.DirectoryLost && !s.OnlyReplica:
		return DirMissing
	}
	return ""
}

// chooseDir returns the online directory for a new log: the operator's, else the assigned one, else the one with the fewest logs, where
// cordoned and then full ones come last; -1 if none is online.
func (s situation) chooseDir() int {
	if s.Preferred >= 0 && s.Dirs[s.Preferred].Online {
		return s.Preferred
	}
	best := s.find(s.Assignment.Dir)
	if best >= 0 {
		return best
	}
	for i, d := range s.Dirs {
		if d.Online && (best < 0 || cmp.Or(prefer(d.Cordoned, s.Dirs[best].Cordoned), prefer(d.Full, s.Dirs[best].Full), d.Logs-s.Dirs[best].Logs) < 0) {
			best = i
		}
	}
	return best
}

// action returns what to do with a copy, given the outcome and the actions of the copies before it.
func (s situation) action(c, best *Log, plan Plan) Action {
	complete := plan.Outcome == Serve && !plan.Incomplete()
	switch {
	case s.State == Removed && c.TopicID == s.TopicID:
		return Delete
	case s.State == Cancelled && c.TopicID == s.TopicID: // the replicas that stay have not been verified
		return Expire
	case plan.Outcome == Offline && (c.TopicID == s.TopicID || c.TopicID.IsZero()):
		return Keep
	case plan.Outcome != Serve || !s.usable(*c):
		return Quarantine
	case c == best:
		return Use
	case c.Future && !best.Future && c.TopicID == s.TopicID && !slices.Contains(plan.Logs, Resume):
		return Resume
	case complete && best.Future && c.LastEpoch == best.LastEpoch: // the source of a finished move
		return Delete
	}
	return Quarantine
}

// Status is the state of a replica while the broker runs.
type Status struct {
	Dir        protocol.UUID // of its log, or of the future log that is about to replace it; zero if it has none
	Incomplete bool
	Impaired   bool // its records are valid, but another replica would be a better leader
}

// ReportedDir returns the directory that the controller should have for the replica of a broker (KIP-858). metadata.DirectoryLost takes
// the replica out of the ISR and keeps it from being elected.
func ReportedDir(s Status, p *metadata.Partition, broker *metadata.Broker) protocol.UUID {
	assigned, _ := p.Directory(broker.ID)
	otherInSync := p.Leader != metadata.NoLeader && slices.ContainsFunc(p.ISR, func(id int32) bool { return id != broker.ID })
	switch {
	case s.Dir.IsZero() && !broker.HasOnlineDir(assigned):
		return assigned // keep the assignment, which records where to look for the log
	case s.Dir.IsZero(), s.Incomplete && Electable(p, broker.ID), s.Impaired && otherInSync:
		return metadata.DirectoryLost
	}
	return s.Dir
}

// Electable reports whether the controller believes that a replica has all committed records.
func Electable(p *metadata.Partition, broker int32) bool {
	return slices.Contains(p.ISR, broker) || slices.Contains(p.ELR, broker)
}
