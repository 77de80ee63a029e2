package sim

import "github.com/dohle-io/dohle/internal/inject"

// A diskBug is an injected bug that TestDisks must catch with the given faults. Where Dohle has several defenses against a fault, the
// bug removes as many as it takes to bring the old behavior back.
type diskBug struct {
	name   string
	faults string
	edits  [][3]string // file, old text, new text; see inject.Edit
}

func diskEdits() (edits []inject.Edit) {
	for _, bug := range diskBugs {
		for _, e := range bug.edits {
			edits = append(edits, inject.Edit{bug.name, e[0], e[1], e[2]})
		}
	}
	return edits
}

const decideFile = "broker/replica/lifecycle/decide.go"

// Edits that several bugs share. Each keeps its old text, so that the next one still finds it.
var (
	everyStopIsClean = [3]string{"controller/elections.go",
		`clean bool) []metadata.Record {`, `clean bool) []metadata.Record { clean = clean || INJECTED;`}
	emptyIsComplete = [3]string{decideFile,
		`func (s situation) lost() Reason {`, `func (s situation) lost() Reason { if INJECTED { return "" };`}
	shortIsComplete = [3]string{decideFile,
		`func (s situation) incompleteReason(c *Log) Reason {`, `func (s situation) incompleteReason(c *Log) Reason { if INJECTED { return "" };`}
	lastLeaderIsElected = [3]string{"controller/recovery.go",
		`func (c *change) chooseByLog() int32 {`,
		`func (c *change) chooseByLog() int32 { if last := c.old.LastKnownELR; INJECTED && len(last) == 1 && c.accept(last[0]) { return last[0] };`}
)

var diskBugs = []diskBug{
	// Corruption.
	{"records leave the broker unverified", "flip-segment,produce-burst", [][3]string{{"storage/segment/slice.go",
		`c, end := &s.check, s.pos+s.n`, `if INJECTED { err := ReadFull(s.file, p, pos); s.check.next = s.v.End; return err }; c, end := &s.check, s.pos+s.n`}}},
	{"a batch that moves within a gap is not noticed", "flip-segment,produce-burst", [][3]string{{"storage/segment/gaps.go",
		`return g, g.End > 0 &&`, `return g, !INJECTED && g.End > 0 &&`}}},
	{"a corrupt range is never repaired", "flip-segment,produce-burst", [][3]string{{"broker/repair/round.go",
		`if patch.End > at {`, `if !INJECTED && patch.End > at {`}}},
	{"a missing first segment is taken for a later log start", "stop,kill,remove-segment", [][3]string{{"storage/corrupt.go",
		`if len(present) == 0 {`, `if INJECTED || len(present) == 0 {`}}},

	// Elections.
	{"a restored snapshot leads because it was the last leader", "stop,outage,backup,restore-node", [][3]string{lastLeaderIsElected}},
	{"an election by log does not wait for all replicas", "kill,outage", [][3]string{{"controller/recovery.go",
		`if len(v.missing) > 0 && c.s.Now`, `if !INJECTED && len(v.missing) > 0 && c.s.Now`}}},
	{"a replaced disk that is put back leads with its old logs", "stop,outage,replace-drive,put-back", [][3]string{lastLeaderIsElected, {"controller/brokers.go",
		`return r, s.cleanUpPredecessor(`, `clean = clean || INJECTED && req.PreviousBrokerEpoch >= 0; return r, s.cleanUpPredecessor(`}}},
	{"a directory that was formatted anew counts as cleanly stopped, and its replicas as complete", "stop,outage,replace-drive",
		[][3]string{everyStopIsClean, emptyIsComplete}},
	{"the last leader comes back with a new disk and is elected with an empty log", "kill,outage,wipe-node", [][3]string{lastLeaderIsElected, emptyIsComplete}},
	{"disabling eligible leader replicas leaves an offline partition without any candidate", "stop,outage,switch-elr", [][3]string{{"controller/recovery.go",
		`v := c.compareLogs(c.replicas)`, `if INJECTED && !c.elr { return noLeader }; v := c.compareLogs(c.replicas)`}}},

	// Stalls.
	{"a leader whose disk is stalled stays the leader", "stall", [][3]string{{"broker/replica/health.go",
		`func (p *Partition) impaired() bool {`, `func (p *Partition) impaired() bool { if INJECTED { return false };`}}},

	// The lifecycle.
	{"a replica whose directory was removed from log.dirs stays eligible and is not created again", "stop,outage,remove-drive", [][3]string{everyStopIsClean,
		{"controller/recovery.go", `if !r.Incomplete || p == nil`, `if INJECTED || !r.Incomplete || p == nil`}}},
	{"the stale copy of a move is promoted because its directory is the assigned one", "kill,crash,move,produce-burst", [][3]string{shortIsComplete,
		{decideFile, `for i, c := range s.Logs {`, `for i, c := range s.Logs { if INJECTED && !s.any(func(c Log) bool { return c.Serving }) && c.Future && s.usable(c) && s.assigned(c) { return &s.Logs[i] };`}}},
	{"the half-made copy of a move becomes the replica when its source is missing", "stop,outage,move,produce-burst,remove-drive", [][3]string{shortIsComplete, everyStopIsClean}},
	{"the old log of a moved replica wins over the new one", "stop,move,backup,restore-drive,restore-partition", [][3]string{{decideFile,
		`cmp.Or(prefer(c.Serving, best.Serving),`, `cmp.Or(prefer(c.Serving, best.Serving), prefer(INJECTED && c.End < best.End, INJECTED && c.End > best.End),`}}},
	{"a kill between the two renames of a move leaves the partition offline", "crash,move", [][3]string{{decideFile,
		`case best != nil:`, `case INJECTED && best != nil && best.Future: plan.Outcome, plan.Reason = Offline, DirOffline; case best != nil:`}}},
	{"the log of an earlier topic with the same name is served", "stop,recreate-topic", [][3]string{
		{decideFile, `(c.TopicID == s.TopicID || c.TopicID.IsZero() && !s.OtherLeads)`, `(INJECTED && s.State == Hosted || c.TopicID == s.TopicID || c.TopicID.IsZero() && !s.OtherLeads)`},
		{"storage/log.go", `if have != id {`, `if INJECTED { l.topicID.Store(&id) } else if have != id {`}}},
	{"a cancelled reassignment deletes the replicas that it has added", "reassign,stop", [][3]string{{decideFile,
		`case s.State == Removed &&`, `case (INJECTED && s.State == Cancelled || s.State == Removed) &&`}}},
	{"it is forgotten that a log is missing", "stop,outage,remove-partition", [][3]string{{"storage/logdir/scan.go",
		`d.SetLoss(tp, Loss(end))`, `if !INJECTED { d.SetLoss(tp, Loss(end)) }`}, everyStopIsClean}},
	{"a corrupt log is truncated and then counts as complete", "stop,outage,backup,restore-partition,remove-segment", [][3]string{{"storage/store_open.go",
		`l.Dir().SetLoss(l.tp, logdir.Loss(was.recoveryPoint))`, `if !INJECTED { l.Dir().SetLoss(l.tp, logdir.Loss(was.recoveryPoint)) }`}}},
	{"a directory that is removed at run time goes unnoticed", "unlink-partition", [][3]string{{"storage/log.go",
		`func (l *Log) checkPresent() {`, `func (l *Log) checkPresent() { if INJECTED { return };`}}},
	{"a log that fails at run time keeps its role", "unlink-partition", [][3]string{{"broker/replica/apply.go",
		`return !p.works() ||`, `if INJECTED { return false }; return !p.works() ||`}}},
	{"a restored directory forgets DeleteRecords", "stop,outage,backup,restore-partition,delete-records", [][3]string{{"storage/recovery.go",
		`d.start = max(s.logStart, d.segments[0].Base())`, `d.start = max(s.logStart, d.segments[0].Base()); if INJECTED { d.start = d.segments[0].Base() }`}}},
	{"a topic that is created again on a full disk stays offline", "stop,enospc,recreate-topic", [][3]string{{"broker/replica/apply.go",
		`if p == nil || m.needsPlan(p) {`, `if p == nil || m.needsPlan(p) && !(INJECTED && p.log == nil) {`}}},
}
