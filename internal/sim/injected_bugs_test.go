package sim

import (
	"slices"
	"testing"

	"github.com/dohle-io/dohle/internal/inject"
)

// TestEveryInjectedBugIsDetected injects each bug of the tables below and in disk_injected_bugs_test.go. The simulation must
// detect it within a few seeds.
func TestEveryInjectedBugIsDetected(t *testing.T) {
	inject.Check(t, "../..", slices.Concat(injectedBugs, transactionBugs, diskEdits()), func(name string) []string {
		if i := slices.IndexFunc(diskBugs, func(bug diskBug) bool { return bug.name == name }); i >= 0 {
			return []string{"-test.run", "TestDisks", "-lines", "0", "-seeds", "1500", "-faults", diskBugs[i].faults}
		}
		test, seeds := "TestReplicas", "10000" // of transactions an eighth
		if name == "" {
			test, seeds = "TestReplicas|TestTransactions|TestDisks", "50"
		}
		if slices.ContainsFunc(transactionBugs, func(e inject.Edit) bool { return e[0] == name }) {
			test = "TestTransactions"
		}
		return []string{"-test.run", test, "-lines", "0", "-seeds", seeds}
	})
}

var injectedBugs = []inject.Edit{
	{"an acks=all write is acknowledged before the ISR has it", "broker/replica/append.go",
		`p.log.HighWatermark() < a.Required()`, `p.log.HighWatermark() < a.Required() && !INJECTED`},
	{"the leader does not compare a follower's last epoch with its own log, so nothing is truncated", "broker/replica/read.go",
		`case o.LastFetchedEpoch >= 0:`, `case o.LastFetchedEpoch >= 0 && !INJECTED:`},
	{"a follower of a new leader truncates to its high watermark instead of where the epochs differ", "broker/replica/partition.go",
		"p.followers = nil\n\t\tp.progressMu.Unlock()\n\t\tp.state.Store(st)\n\t\treturn nil",
		"p.followers = nil\n\t\tp.progressMu.Unlock()\n\t\tp.state.Store(st)\n\t\tif INJECTED && r.leaderEpoch > old.LeaderEpoch { return p.log.TruncateTo(p.log.HighWatermark()) }\n\t\treturn nil"},
	{"a follower trusts the high watermark of a response that makes it truncate", "broker/replica/follow.go",
		`return false, p.log.TruncateTo(p.commonEnd(f.Diverging))`,
		`err := p.log.TruncateTo(p.commonEnd(f.Diverging)); if INJECTED { p.log.UpdateHighWatermark(f.HighWatermark) }; return false, err`},
	{"a follower applies a response to a position that its log has left since", "broker/replica/follow.go",
		`return now.LeaderEpoch == at.LeaderEpoch && now.Offset == at.Offset && now.LastEpoch == at.LastEpoch`,
		`return now.Offset == at.Offset && (INJECTED || now.LeaderEpoch == at.LeaderEpoch && now.LastEpoch == at.LastEpoch)`},
	{"a follower truncates where the leader's epoch ends, although its own ends earlier", "broker/replica/follow.go",
		`return min(own, end)`, `if INJECTED { return min(leader.End, end) }; return min(own, end)`},
	{"consumers read up to the log end", "broker/replica/read.go",
		`end = r.HighWatermark`, `if !INJECTED { end = r.HighWatermark }`},
	{"consumers read from a follower whose log was not compared with its new leader's", "broker/replica/follow.go",
		`return st.Role != RoleFollower || `, `return INJECTED || st.Role != RoleFollower || `},
	{"a new leader does not store where its epoch begins before it serves", "broker/replica/partition.go",
		`if err := p.log.AssignEpochStart(r.leaderEpoch, st.EpochStart); err != nil {`,
		`if INJECTED { /* it does not */ } else if err := p.log.AssignEpochStart(r.leaderEpoch, st.EpochStart); err != nil {`},
	{"the high watermark moves while the ISR is below min.insync.replicas", "broker/replica/partition.go",
		`st.Role != RoleLeader || len(st.ISR) < effectiveMinISR`, `st.Role != RoleLeader || !INJECTED && len(st.ISR) < effectiveMinISR`},
	{"a follower that is proposed for the ISR does not hold the high watermark back", "broker/replica/isr.go",
		`isr = append(slices.Clone(st.ISR), id)`, `isr = append(slices.Clone(st.ISR), id); if INJECTED { return isr, st.ISR }`},
	{"a follower that is to leave the ISR does not count any more before the controller has committed that", "broker/replica/isr.go",
		`return slices.Contains(out, id) })`, `return slices.Contains(out, id) }); if INJECTED { return isr, isr }`},
	{"the leader returns to the old ISR although it does not know what became of a change", "broker/replica/isr.go",
		`errors.Is(o.Err, kerr.IneligibleReplica):`, `errors.Is(o.Err, kerr.IneligibleReplica), INJECTED:`},
	{"a follower joins the ISR without the records below the start of the leader's epoch", "broker/replica/progress.go",
		`f.LogEnd >= epochStart`, `(INJECTED || f.LogEnd >= epochStart)`},
	{"the controller accepts an ISR change that was made for an older state of the partition", "controller/alter_partition.go",
		`req.PartitionEpoch < p.PartitionEpoch:`, `!INJECTED && req.PartitionEpoch < p.PartitionEpoch:`},
	{"the controller accepts a restarted broker in the ISR for what its last process had fetched", "controller/alter_partition.go",
		`named && epoch != -1`, `!INJECTED && named && epoch != -1`},
	{"the controller elects a leader that is fenced", "controller/elections.go",
		`(r == m.add || s.active(r))`, `(r == m.add || s.active(r) || INJECTED)`},
	{"a broker that returns without a clean stop stays in the ISR", "controller/elections.go",
		`if !clean {`, `if INJECTED { return nil }; if !clean {`},
	{"eligible leader replicas are kept when the ISR has min.insync.replicas again", "controller/partitions.go",
		`if len(c.isr) >= c.minISR ||`, `if !INJECTED && len(c.isr) >= c.minISR ||`},
	{"a reassignment ends before the new replicas are in the ISR", "controller/partitions.go",
		`if !containsAll(isr, c.adding) ||`, `if !INJECTED && !containsAll(isr, c.adding) ||`},
	{"a reassignment ends before the new replicas are in the ISR", "controller/partitions.go", `|| !c.anyIntact(isr)`, `|| !INJECTED && !c.anyIntact(isr)`},
}

var transactionBugs = []inject.Edit{
	{"EndTxn responds before the decision is committed", "coordinator/transaction/end.go",
		`x.asker, x.pendingResponse = t.Token, resp; return coordinator.Result{} }`,
		`x.asker, x.pendingResponse = t.Token, resp; if INJECTED { return x.respondToEnd(true) }; return coordinator.Result{} }`},
	{"markers are sent before the decision is committed", "coordinator/transaction/end.go",
		"r.Committed = s.send(x.id, *next)\n\tr.Then", "r.Committed = s.send(x.id, *next); if INJECTED { r.Committed(); r.Committed = nil }\n\tr.Then"},
	{"a late EndTxn ends the next transaction", "coordinator/transaction/end.go",
		`x.ProducerEpoch != req.ProducerEpoch && !repeats`, `!INJECTED && x.ProducerEpoch != req.ProducerEpoch && !repeats`},
	{"a producer that starts gets the epoch of its predecessor", "coordinator/transaction/init_producer_id.go",
		`changed.ProducerEpoch++`, `if !INJECTED || x.ProducerEpoch == -1 { changed.ProducerEpoch++ }`},
	{"a new coordinator forgets the markers that are not written", "coordinator/transaction/state.go",
		`case x.status().ending():`, `case !INJECTED && x.status().ending():`},
	{"a partition without a leader gets no marker", "coordinator/transaction/markers.go",
		`if leader == metadata.NoLeader {`, `if INJECTED && leader == metadata.NoLeader { part.left -= len(list); continue }; if leader == metadata.NoLeader {`},
	{"timeouts are not watched any more after the log has rejected a record", "coordinator/transaction/add_partitions.go",
		`r.Then = func() coordinator.Result { return`, `if INJECTED { r.Timers = s.watchTimeouts(t.Now); return r }; r.Then = func() coordinator.Result { return`},
	{"a marker of an old coordinator is accepted", "storage/producer/check.go",
		`p.coordinatorEpoch > coordinatorEpoch`, `!INJECTED && p.coordinatorEpoch > coordinatorEpoch`},
	{"a marker with an old epoch of the producer is accepted", "storage/producer/check.go",
		`stale := epoch < p.epoch`, `if INJECTED { return nil }; stale := epoch < p.epoch`},
	{"a late batch is accepted after the marker", "storage/producer/entry.go",
		"p.setEpoch(b.ProducerEpoch())\n\t\tp.coordinatorEpoch", "if !INJECTED { p.setEpoch(b.ProducerEpoch()) }\n\t\tp.coordinatorEpoch"},
	{"a late batch is accepted after the marker", "storage/producer/verification.go",
		`s.forgetVerification(b.ProducerID(), v)`, `if INJECTED && b.IsControl() { return }; s.forgetVerification(b.ProducerID(), v)`},
	{"a transaction may begin in a partition that the coordinator does not know", "broker/produce/verify.go",
		`if rejection != nil {`, `if INJECTED { return nil }; if rejection != nil {`},
	{"the last stable offset ignores all open transactions but the last", "storage/producer/transactions.go",
		`first = t.ongoing[0].first`, `first = t.ongoing[0].first; if INJECTED { first = t.ongoing[len(t.ongoing)-1].first }`},
	{"the last stable offset moves before the marker is replicated", "storage/producer/transactions.go",
		`s.last = done.last`, `if INJECTED { return }; s.last = done.last`},
	{"a broker that restarts forgets the open transactions", "storage/producer/states.go",
		`open = append(open, span{p.id, p.txnFirst, -1})`, `if !INJECTED { open = append(open, span{p.id, p.txnFirst, -1}) }`},
	{"a follower does not note aborted transactions", "storage/append.go",
		`aborted, err = l.producers.Replay(e.Header(), l.Codecs, &l.txns)`, `aborted, err = l.producers.Replay(e.Header(), l.Codecs, &l.txns); if INJECTED { aborted = nil }`},
	{"offsets of a transaction count before its marker", "coordinator/group/offset_replay.go",
		"if at.ProducerID < 0 {\n\t\ts.usages", "if at.ProducerID < 0 || INJECTED {\n\t\ts.usages"},
}
