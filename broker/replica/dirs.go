package replica

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/broker/replica/lifecycle"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/storage"
	"github.com/dohle-io/dohle/storage/logdir"
)

// Cordoned reports whether a log directory accepts no new replicas because cordoned.log.dirs lists it or is "*" (KIP-1066).
func Cordoned(v config.View, d *logdir.Dir) bool {
	names := config.CordonedLogDirs.Get(v)
	return slices.Contains(names, d.Path()) || slices.Contains(names, "*")
}

// open executes the lifecycle plan for a partition and returns the resulting replica, which is old if that continues unchanged.
func (u *update) open(t *Topic, i int32, old *Partition) *Partition {
	m, reg, tp := u.m, t.Topic.Partition(i), protocol.TopicPartition{Topic: t.Name, Partition: i}
	a := lifecycle.Assignment{State: lifecycle.Hosted, TopicID: t.ID, Preferred: slices.Index(m.o.Store.Dirs(), m.preferred[tp]),
		OnlyReplica: len(reg.Replicas) == 1, OtherLeads: reg.Leader != metadata.NoLeader && reg.Leader != m.o.NodeID}
	a.Dir, _ = reg.Directory(m.o.NodeID)
	delete(m.preferred, tp)
	var serving *storage.Log
	switch {
	case old == nil && m.caughtUp:
		a.State = lifecycle.Added
	case old != nil && old.works():
		serving = old.log
	case old != nil:
		m.stop(old, kerr.KafkaStorageError)
	}
	cfg := u.config(t)
	log, plan, err := u.execute(tp, a, serving, cfg)
	switch {
	case log != nil && log == serving:
		return old
	case log == nil:
		m.alertOffline(tp, plan.Reason, err)
		if old != nil && old.log != nil && !old.log.Dir().Online() {
			return old // keep it, because it records which directory has the log
		}
		p := unavailablePartition(tp, t.ID, m.env, kerr.KafkaStorageError)
		p.unreadable = plan.Reason == lifecycle.LogUnreadable || plan.Incomplete()
		for _, l := range m.o.Store.LogsOf(tp) {
			if l.TopicID() == t.ID || l.TopicID().IsZero() {
				p.unreadableEnd = max(p.unreadableEnd, l.HighWatermark(), l.RecoveryPoint(), l.LogEndOffset())
			}
		}
		return p
	}
	p := newPartition(tp, t.ID, log, m.env)
	p.settings.Store(&cfg.own)
	m.opened(p, old, reg, plan)
	return p
}

// execute calls lifecycle.Decide for the logs of a partition and carries out the plan. It returns the replica's log, or nil
// if the broker has no replica or the replica is offline. It can be retried after an error.
func (u *update) execute(tp protocol.TopicPartition, a lifecycle.Assignment, serving *storage.Log, cfg *topicConfig) (log *storage.Log, plan lifecycle.Plan, err error) {
	store := u.m.o.Store
	for _, l := range store.LogsOf(tp) {
		if a.State >= lifecycle.Added && l != serving {
			if !a.OnlyReplica {
				l.VerifyEnd() // its end offset may decide an election
			}
			err = errors.Join(err, store.Reload(l))
		}
	}
	logs := store.LogsOf(tp)
	if i := slices.IndexFunc(logs, (*storage.Log).Postponed); i >= 0 && a.State >= lifecycle.Added && serving == nil && logs[i].TopicID() == a.TopicID {
		return nil, plan, logs[i].Err() // nothing can be decided before it is loaded
	}
	inv := u.inventory(tp, a.TopicID, logs, serving)
	plan = lifecycle.Decide(inv, a)

	// A loss of records is recorded before anything is renamed, and cleared afterwards, so that no crash in between hides it.
	losses := map[*logdir.Dir]logdir.Loss{}
	var home *logdir.Dir
	if i := slices.Index(plan.Logs, lifecycle.Use); i >= 0 {
		log, home = logs[i], logs[i].Dir()
	} else if plan.Outcome == lifecycle.Create {
		home = store.Dirs()[plan.Dir]
	}
	if plan.Incomplete() && (serving == nil || log != serving) {
		if losses[home] = max(home.Loss(tp), logdir.Loss(inv.Missing)); losses[home] <= 0 {
			losses[home] = logdir.UnknownLoss
		}
		if home.SetLoss(tp, losses[home]); len(logs) > 0 {
			_ = home.WriteChanged(logdir.Losses) // it is written before any other checkpoint, and a failure is logged
		}
	}
	for i, l := range logs {
		switch plan.Logs[i] {
		case lifecycle.Resume:
			losses[l.Dir()] = logdir.Copying
			notify(u.m.moves.wake)
		case lifecycle.Delete:
			err = errors.Join(err, store.Delete(l))
		case lifecycle.Quarantine:
			err = errors.Join(err, u.m.quarantine(l))
		case lifecycle.Expire:
			err = errors.Join(err, u.m.quarantineCancelled(l))
		}
	}
	switch {
	case serving != nil && log == serving:
	case err != nil:
		return nil, plan, err
	case plan.Outcome == lifecycle.Offline:
		for _, l := range logs {
			err = errors.Join(err, l.Err())
		}
		return nil, plan, err
	case plan.Outcome == lifecycle.Create:
		log, err = store.Create(tp, a.TopicID, cfg.log, home)
	case plan.Outcome == lifecycle.Serve:
		log.SetConfig(cfg.log)
		if err = log.SetTopicID(a.TopicID); err == nil && log.IsFuture() {
			err = store.Promote(log)
		}
		if err == nil {
			err = log.FlushRecovered()
		}
	}
	if err != nil && log != serving {
		return nil, plan, err
	}
	for _, d := range store.Dirs() {
		if d != home || serving == nil { // a serving replica clears its own loss
			d.SetLoss(tp, losses[d])
		}
	}
	return log, plan, err
}

// inventory describes a partition's logs and the log directories, as input for lifecycle.Decide.
func (u *update) inventory(tp protocol.TopicPartition, topicID protocol.UUID, logs []*storage.Log, serving *storage.Log) (inv lifecycle.Inventory) {
	store := u.m.o.Store
	dirs := store.Dirs()
	inv.Clean = store.PreviousBrokerEpoch() >= 0
	for _, d := range dirs {
		inv.Dirs = append(inv.Dirs, lifecycle.Dir{ID: d.ID(), Online: d.Online(), Cordoned: Cordoned(u.view.Config, d), Full: len(dirs) > 1 && u.full(d), Logs: store.Hosted(d)})
		loss := d.Loss(tp)
		if loss != logdir.NoLoss && loss != logdir.Copying && !slices.ContainsFunc(logs, func(l *storage.Log) bool { return l.Dir() == d }) &&
			(inv.Missing == 0 || int64(loss) > inv.Missing) {
			inv.Missing = int64(loss)
		}
	}
	for _, l := range logs {
		c := lifecycle.Log{Dir: slices.Index(dirs, l.Dir()), TopicID: l.TopicID(), Future: l.IsFuture(), Serving: l == serving, LastEpoch: lastEpoch(l), End: l.LogEndOffset()}
		if c.TopicID.IsZero() && l.BelongsToOtherTopic(topicID) {
			c.TopicID = protocol.UUID{15: 1} // reserved, so no topic has it
		}
		if l.Err() != nil {
			c.Health = lifecycle.Unreadable
		} else if l.Loss() != logdir.NoLoss {
			c.Health = lifecycle.Partial
		}
		inv.Logs = append(inv.Logs, c)
	}
	return inv
}

func lastEpoch(l *storage.Log) int32 {
	if epoch, ok := l.LatestEpoch(); ok {
		return epoch
	}
	return -1
}

func (m *Manager) quarantine(l *storage.Log) error {
	was, unreadable := l.Path(), l.Err()
	err := m.o.Store.Quarantine(l)
	switch {
	case l.Path() == was:
	case unreadable != nil:
		m.o.Log.Warn().Err(unreadable).Stringer("partition", l.Partition()).Str("renamed_to", l.Path()).
			Msg("unreadable log quarantined; it may have the only intact copy of some records, so keep it until another replica is known to be complete")
	default:
		m.o.Log.Warn().Stringer("partition", l.Partition()).Int64("log_end", l.LogEndOffset()).Str("renamed_to", l.Path()).
			Msg("stray log quarantined; delete its directory when you no longer need its records")
	}
	return err
}

func (m *Manager) quarantineCancelled(l *storage.Log) error {
	was := l.Path()
	err := m.o.Store.QuarantineCancelled(l)
	if l.Path() != was {
		m.o.Log.Info().Stringer("partition", l.Partition()).Int64("log_end", l.LogEndOffset()).Str("renamed_to", l.Path()).
			Msg("reassignment cancelled; the log stays in quarantine for dohle.quarantine.retention.ms, or until the disk is full")
	}
	return err
}
