package controller

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// Elections by log (the unclean recovery of KIP-966).
//
// A partition without a leader and with an empty ISR and ELR has no replica that is known to be complete. Its brokers report
// their logs in every heartbeat, and the replica with the most complete log (metadata.LogReport.Compare) is elected when all
// replicas have reported, or after dohle.unclean.recovery.timeout.ms. Only an unclean election skips a more complete log
// whose broker is unavailable, or elects a replica that has lost records.
//
// Those heartbeats also drive the timeout and the alerts, so there is no timer. Reports and wait times are kept only in
// memory: after a controller failover the reports arrive again, and the wait starts over.

type partitionKey struct {
	topic protocol.UUID
	index int32
}

// logReports holds the log reports of a broker's last heartbeat. They stay valid after its session expires, because a log
// does not grow while the partition has no leader, unless an operator restores it; see compareLogs.
type logReports struct {
	broker      int32
	brokerEpoch int64
	asOf        int64 // end offset of the metadata log when they arrived
	of          map[partitionKey]metadata.LogReport
	verdicts    map[partitionKey]metadata.LogReport // log verification results for reassignments; not included in the field of
}

// wait records when the first log report for a leaderless partition arrived in a leader epoch. The recovery timeout counts
// from then.
type wait struct {
	leaderEpoch int32
	since       time.Time
}

// dropReports removes the log reports of a broker that has restarted, and restarts the recovery timeout of their partitions.
// Otherwise an expired timeout could elect another replica just before the broker reports its logs again.
func (s *Sessions) dropReports(broker int32) {
	if reports := s.reports[broker]; reports != nil {
		for key := range reports.of {
			delete(s.waits, key)
		}
	}
	delete(s.reports, broker)
}

// withReports returns a copy of the state in which reports, from the heartbeat being handled, replace the earlier reports of
// b.
func (s *State) withReports(b *metadata.Broker, reports []metadata.LogReport) *State {
	next := *s
	next.incoming = &logReports{broker: b.ID, brokerEpoch: b.Epoch, asOf: s.NextOffset, of: map[partitionKey]metadata.LogReport{}, verdicts: map[partitionKey]metadata.LogReport{}}
	for _, r := range reports {
		if key := (partitionKey{r.TopicID, r.Partition}); r.Verdict == metadata.Unverified {
			next.incoming.of[key] = r
		} else {
			next.incoming.verdicts[key] = r
		}
	}
	return &next
}

// reportsOf returns what the current incarnation of a broker has last reported.
func (s *State) reportsOf(broker int32) logReports {
	reports := s.Sessions.reports[broker]
	if s.incoming != nil && s.incoming.broker == broker {
		reports = s.incoming
	}
	if b := s.Image.Brokers.Get(broker); reports == nil || b == nil || b.Epoch != reports.brokerEpoch {
		return logReports{}
	}
	return *reports
}

// report returns the broker's last log report for a partition. The report may be from an earlier leader epoch.
func (s *State) report(broker int32, key partitionKey) (metadata.LogReport, bool) {
	r, ok := s.reportsOf(broker).of[key]
	return r, ok
}

// allReport reports whether the brokers of all these replicas send log reports, so that their logs can be compared. Apache
// Kafka brokers send none.
func (s *State) allReport(replicas []int32) bool {
	return !slices.ContainsFunc(replicas, func(id int32) bool {
		b := s.Image.Brokers.Get(id)
		return b != nil && !b.SendsLogReports()
	})
}

// needsRecovery reports whether the partition has no leader and no replica that is known to be complete.
func needsRecovery(p *metadata.Partition) bool {
	return p.Leader == noLeader && len(p.ISR) == 0 && len(p.ELR) == 0
}

// A logComparison is the result of comparing the reported logs of some replicas of a partition in its current leader epoch.
type logComparison struct {
	best       int32 // replica with the most complete log; noLeader if none has reported
	log        metadata.LogReport
	missing    []int32 // have not reported
	incomplete []int32
}

// compareLogs finds the replica with the most complete reported log. Among equal logs it prefers, in this order: a replica
// that has not lost records, one that can lead, the higher log start offset (a restored log may have missed a DeleteRecords),
// and the earlier position in replicas.
//
// A report from before the last of these brokers registered takes part, but also counts as missing until it is repeated: its broker may
// have been stopped meanwhile, and its log restored.
func (c *change) compareLogs(replicas []int32) logComparison {
	v, newest := logComparison{best: noLeader}, int64(-1)
	for _, id := range replicas {
		if b := c.s.Image.Brokers.Get(id); b != nil {
			newest = max(newest, b.Epoch)
		}
	}
	for _, id := range replicas {
		r, ok := c.s.report(id, partitionKey{c.topic, c.index})
		if !ok || r.LeaderEpoch != c.old.LeaderEpoch {
			v.missing = append(v.missing, id)
			continue
		}
		if c.s.reportsOf(id).asOf < newest {
			v.missing = append(v.missing, id)
		}
		if r.Incomplete {
			v.incomplete = append(v.incomplete, id)
		}
		if v.best == noLeader || cmp.Or(r.Compare(v.log), cmp.Compare(c.rank(id, r), c.rank(v.best, v.log)), cmp.Compare(r.StartOffset, v.log.StartOffset)) > 0 {
			v.best, v.log = id, r
		}
	}
	return v
}

// rank returns the tie-breaking score of a replica among those with equal logs. The higher score wins.
func (c *change) rank(id int32, r metadata.LogReport) (rank int) {
	if !r.Incomplete {
		rank += 2
	}
	if c.accept(id) {
		rank++
	}
	return rank
}

// chooseByLog returns the replica to elect for a partition that needs recovery, or noLeader.
func (c *change) chooseByLog() int32 {
	if !c.s.allReport(c.replicas) { // as in Apache Kafka, elect the last known leader
		if last := c.old.LastKnownELR; c.elr && len(last) == 1 && slices.Contains(c.replicas, last[0]) && c.accept(last[0]) {
			if v := c.compareLogs(last); !c.s.allReport(last) || v.best != noLeader && !v.log.Incomplete {
				return last[0]
			}
		}
		return noLeader
	}
	v := c.compareLogs(c.replicas)
	if v.best == noLeader || v.log.Incomplete || !c.accept(v.best) {
		return noLeader
	}
	if len(v.missing) > 0 && c.s.Now.Sub(c.s.waitingSince(partitionKey{c.topic, c.index}, c.old)) < c.s.recoveryTimeout() {
		return noLeader
	}
	return v.best
}

// chooseUnclean returns the replica with the most complete log among those that can lead now, or noLeader. It never waits for
// a broker that is down. An automatic election (electUnclean) waits for the log reports of the available replicas, which send
// them when they learn that there is no leader. A requested election (electForced) does not wait.
func (c *change) chooseUnclean() int32 {
	v := c.compareLogs(slices.DeleteFunc(slices.Clone(c.replicas), func(r int32) bool { return !c.accept(r) }))
	switch {
	case len(v.missing) == 0:
		return v.best
	case c.election == electUnclean && c.s.allReport(c.replicas):
		return noLeader
	case v.best == noLeader:
		return v.missing[0]
	}
	// A replica that has not reported may be complete, unless it is only being added.
	if i := slices.IndexFunc(v.missing, func(id int32) bool { return !slices.Contains(c.adding, id) }); v.log.Incomplete && i >= 0 {
		return v.missing[i]
	}
	return v.best
}

func (s *State) recoveryTimeout() time.Duration {
	return config.DohleUncleanRecoveryTimeoutMs.Get(s.BrokerView())
}

func (s *State) waitingSince(key partitionKey, p *metadata.Partition) time.Time {
	if w, ok := s.Sessions.waits[key]; ok && w.leaderEpoch == p.LeaderEpoch {
		return w.since
	}
	return s.Now
}

// waits returns the wait start of each partition that needs recovery and has at least one log report.
func (s *State) waits() map[partitionKey]wait {
	waits := map[partitionKey]wait{}
	for t := range s.Image.Topics.All() {
		for i, p := range t.Partitions {
			key := partitionKey{t.ID, int32(i)}
			if needsRecovery(p) && slices.ContainsFunc(p.Replicas, func(id int32) bool { _, ok := s.report(id, key); return ok }) {
				waits[key] = wait{p.LeaderEpoch, s.waitingSince(key, p)}
			}
		}
	}
	return waits
}

// dropIncomplete removes the replicas that a heartbeat reports as incomplete from ISR and ELR, even as the last member. A report
// from an earlier leader epoch counts too, because the broker's metadata may lag, unless the replica has been elected since.
func (s *State) dropIncomplete() []metadata.Record {
	var records []metadata.Record
	id := s.incoming.broker
	for _, key := range slices.SortedFunc(maps.Keys(s.incoming.of), partitionKey.compare) {
		r, t := s.incoming.of[key], s.Image.Topics.ByID(key.topic)
		p := t.Partition(key.index)
		if !r.Incomplete || p == nil || !mayBeComplete(id)(p) || p.Leader == id && r.LeaderEpoch != p.LeaderEpoch {
			continue
		}
		c := s.newChange(t, key.index, func(r int32) bool { return r != id && s.active(r) })
		c.removeFromISRAndELR(id, true)
		if r := c.record(); r != nil {
			records = append(records, r)
		}
	}
	return records
}

func (k partitionKey) compare(other partitionKey) int {
	return cmp.Or(k.topic.Compare(other.topic), cmp.Compare(k.index, other.index))
}
