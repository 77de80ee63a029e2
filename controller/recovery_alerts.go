package controller

import (
	"fmt"
	"slices"
	"time"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/metadata"
)

// alertDelay is how long a partition may wait for an election by log (see recovery.go) before an alert is raised. Brokers
// that start together report their logs within this time.
const alertDelay = 5 * time.Second

// RecoveryAlerts returns an alert for each partition that has been waiting for an election by log, in no order.
func RecoveryAlerts(s *State) []alert.Alert {
	var alerts []alert.Alert
	for key, w := range s.Sessions.waits {
		t := s.Image.Topics.ByID(key.topic)
		if p := t.Partition(key.index); p == nil || !needsRecovery(p) || s.Now.Sub(w.since) < alertDelay {
			continue
		}
		c := s.newChange(t, key.index, nil)
		v := c.compareLogs(c.replicas)
		if v.best == noLeader {
			continue
		}
		a := alert.Alert{Kind: alert.ElectionWaiting, Subject: fmt.Sprintf("%s-%d", t.Name, key.index)}
		greatest := fmt.Sprintf("the most complete reported log (broker %d, end offset %d)", v.best, v.log.EndOffset)
		switch {
		case v.log.Incomplete:
			a.Kind, a.Reason = alert.ElectionIncomplete, "no leader: "+greatest+" has lost records"
			a.Remedy = "Restore the log directory of a replica and restart its broker"
			if len(v.missing) > 0 {
				a.Remedy = fmt.Sprintf("Start brokers %v with their log directories", v.missing)
			}
		case !c.accept(v.best):
			a.Reason, a.Remedy = "no leader: "+greatest+" is unavailable", fmt.Sprintf("Start broker %d with its log directories", v.best)
		default:
			a.Reason = fmt.Sprintf("no leader: no replica is known to be complete, and brokers %v have not reported their logs", v.missing)
			if s.allReport(c.replicas) {
				a.Reason += fmt.Sprintf("; at %s %s is elected", w.since.Add(s.recoveryTimeout()).UTC().Format(time.RFC3339), greatest)
			}
			a.Remedy = "Start these brokers with their log directories"
		}
		a.Remedy += fmt.Sprintf(". Only if that is impossible, accept the loss of the records that no available replica has: "+
			"kafka-leader-election.sh --bootstrap-server BROKER --election-type unclean --topic %s --partition %d", t.Name, key.index)
		alerts = append(alerts, a)
	}
	return alerts
}

// updateAlerts raises the given election alerts, and clears the earlier ones that are not among them.
func (l *loop) updateAlerts(alerts []alert.Alert) {
	type identity struct {
		kind    alert.Kind
		subject string
	}
	active := map[identity]bool{}
	for _, a := range alerts {
		active[identity{a.Kind, a.Subject}] = true
		l.o.Alerts.Raise(a)
	}
	for _, a := range l.alerts {
		if !active[identity{a.Kind, a.Subject}] {
			l.o.Alerts.Clear(a.Kind, a.Subject)
		}
	}
	l.alerts = alerts
}

// logElections logs the leaders in records that were elected from outside the ISR and ELR: a warning for each leader that may
// lack acknowledged records, and one summary line for the others. before is the state before the records were applied.
func (l *loop) logElections(before *State, records []metadata.Record) {
	compared := 0
	for _, r := range records {
		r, ok := r.(*metadata.PartitionChangeRecord)
		if !ok || r.Leader < 0 {
			continue
		}
		t := before.Image.Topics.ByID(r.TopicId)
		p := t.Partition(r.PartitionId)
		if p == nil || slices.Contains(p.ISR, r.Leader) || slices.Contains(p.ELR, r.Leader) {
			continue
		}
		if p.Leader != noLeader && max(p.LeaderRecoveryState, r.LeaderRecoveryState) != metadata.LeaderRecovering {
			continue // a clean election: it joins the ISR and completes a reassignment
		}
		c := before.newChange(t, r.PartitionId, nil)
		all, own := c.compareLogs(p.Replicas), c.compareLogs([]int32{r.Leader})
		if len(all.incomplete) == 0 && len(p.Replicas) == 1 {
			continue
		}
		if len(all.incomplete) == 0 && len(all.missing) == 0 && own.log.Compare(all.log) == 0 {
			compared++
			continue
		}
		line := l.o.Log.Warn().Str("partition", fmt.Sprintf("%s-%d", t.Name, r.PartitionId)).Int32("leader", r.Leader)
		if own.best != noLeader {
			line.Int64("end_offset", own.log.EndOffset)
		}
		line.Ints32("not_reported", all.missing).Ints32("incomplete", all.incomplete).
			Msg("elected a leader that is not known to be complete; acknowledged records beyond its end offset may be lost")
	}
	if compared > 0 {
		l.o.Log.Info().Int("partitions", compared).Msg("elected the replicas with the most complete logs after all replicas had reported")
	}
}
