package quorum

import (
	"cmp"
	"testing"

	"github.com/dohle-io/dohle/internal/inject"
)

// TestEveryInjectedBugIsDetected injects each bug of the table below. The simulation must detect it within a few
// seeds, or another test must where the simulation cannot.
func TestEveryInjectedBugIsDetected(t *testing.T) {
	inject.Check(t, "../..", injectedBugs, func(bug string) []string {
		if bug == "" {
			return []string{"-test.run", "Scripts|Simulated|ConcurrentUse|Restored|AllCorrupt|AllAddresses|RepairsItsDirectory|FormattedAsANewCluster", "-seeds", "50"}
		}
		return []string{"-test.run", cmp.Or(noticedBy[bug], "KeepsItsInvariants"), "-test.failfast", "-lines", "0", "-seeds", "10000"}
	})
}

// noticedBy names the test for each injected bug that the simulation without disk faults does not detect.
var noticedBy = map[string]string{
	"a listener gets records of another leader before it hears of it":               "ConcurrentUse",
	"a slow listener is not notified that this node lost the leadership in between": "ConcurrentUse",
	"rule 9: a Fetch waits as long as the follower asks":                            "Scripts",
	"rule 10: the voters change before a record of the leader's epoch is committed": "Scripts",

	"rule 12: a reformatted voter makes the others truncate their logs":       "ItsDisks",
	"rule 12: a node follows a leader whose log began with other records":     "IsIgnoredAndJoins",
	"rule 12: a restarted node forgets what is committed":                     "RestoredOnlyController",
	"rule 12: two epochs with the same number are taken for one":              "RestoredOnlyController",
	"rule 13: an empty disk votes as its former self":                         "ItsDisks",
	"rule 13: a recovery ends before the node has caught up":                  "Scripts",
	"rule 13: a node that may have lost a vote is counted by an older leader": "Scripts",
	"rule 13: voters that are all corrupt elect an empty log":                 "AllCorrupt",
	"rule 13: a container begins a new cluster without the other controllers": "CanKnowBetter",
	"rule 14: an older image votes as its former self":                        "RestoredVoter",
	"rule 15: a second node with a voter's id removes that voter":             "ItsDisks",
	"rule 15: a second node with a static voter's id is counted for it":       "ItsDisks",
	"voters use only the addresses in the voter set":                          "AllAddresses",
}

// injectedBugs lists the injected bugs, which break the rules of doc.go.
var injectedBugs = []inject.Edit{
	{"rule 1: a vote is not stored", "controller/quorum/vote.go",
		`c.elect(ElectionState{Epoch: c.state.Epoch, LeaderID: c.state.LeaderID, Voted: to})`,
		`c.elect(ElectionState{Epoch: c.state.Epoch, LeaderID: c.state.LeaderID, Voted: to}); if INJECTED { c.dirty = false }`},
	{"rule 1: a node responds before a batch is on its disk", "controller/quorum/core.go",
		`c.write(Write{Kind: SyncLog})`, `if !INJECTED { c.write(Write{Kind: SyncLog}) }`},
	{"rule 2: a node that knows the leader of an epoch still votes in that epoch", "controller/quorum/follower.go",
		`return preVote && (!f.fetched ||`,
		`if INJECTED && !preVote { return grantsWithoutLeader(c, to, upToDate, preVote) }; return preVote && (!f.fetched ||`},
	{"rule 2: a node that knows the leader of an epoch still votes in that epoch", "controller/quorum/unattached.go",
		`case c.state.LeaderID >= 0:`, `case !INJECTED && c.state.LeaderID >= 0:`},
	{"rule 2: a restarted leader continues to lead its epoch", "controller/quorum/core.go",
		"// again.\n\t\tc.become(&resigned{})", "// again.\n\t\tif INJECTED { c.become(newLeader(c.voters().ids())) } else { c.become(&resigned{}) }"},
	{"rule 3: a batch of an earlier epoch is committed before one of this epoch", "controller/quorum/leader.go",
		`if held <= l.epochStart {`, `if !INJECTED && held <= l.epochStart {`},
	{"rule 3: a batch of an earlier epoch is committed before one of this epoch", "controller/quorum/leader.go",
		`if c.hw <= l.epochStart {`, `if !INJECTED && c.hw <= l.epochStart {`},
	{"rule 4: an epoch begins without LeaderChange", "controller/quorum/control.go",
		`now := c.now.UnixMilli()`, `if INJECTED { return nil }; now := c.now.UnixMilli()`},
	{"rule 4: the voters of 0-0.checkpoint are not repeated in the log", "controller/quorum/control.go",
		`version > 0 {`, `version > 0 && !INJECTED {`},
	{"rule 5: a follower only uses the leader's end offset to truncate", "controller/quorum/fetch_follower.go",
		`at := c.log.truncationOffset(epoch, end)`, `at := c.log.truncationOffset(epoch, end); if INJECTED { at = min(end, c.log.End) }`},
	{"rule 6: a response to a request of an earlier role or epoch is handled", "controller/quorum/links.go",
		"nextID uint64\n", "nextID uint64\nstale []pending\n"},
	{"rule 6: a response to a request of an earlier role or epoch is handled", "controller/quorum/links.go",
		`l.all = nil }`, `for _, x := range l.all { if INJECTED && x.busy { l.stale = append(l.stale, x.pending) } }; l.all = nil }`},
	{"rule 6: a response to a request of an earlier role or epoch is handled", "controller/quorum/links.go",
		"return nil, false\n", "for _, p := range l.stale { if p.id == id { return &link{pending: p}, true } }; return nil, false\n"},
	{"rule 6: a response to a request of an earlier role or epoch is handled", "controller/quorum/fetch_follower.go",
		`case batch.BaseOffset() != c.log.End:`, `case !INJECTED && batch.BaseOffset() != c.log.End:`},
	{"rule 6: a response to a request of an earlier role or epoch is handled", "controller/quorum/fetch_follower.go",
		"at := &req.Topics[0].Partitions[0]; at.", "at := &req.Topics[0].Partitions[0]; !INJECTED && (at."},
	{"rule 6: a response to a request of an earlier role or epoch is handled", "controller/quorum/fetch_follower.go",
		"at.LastFetchedEpoch != c.log.lastEpoch() {", "at.LastFetchedEpoch != c.log.lastEpoch()) {"},
	{"rule 8: an incomplete batch at the fetch limit is appended", "controller/quorum/fetch_follower.go",
		`batch, rest, err := record.Next(b)`,
		`batch, rest, err := record.Next(b); if INJECTED && errors.Is(err, record.ErrShort) && len(b) >= record.HeaderSize { batch, rest, err = record.Batch(b), nil, nil }`},
	{"rule 8: an incomplete batch at the fetch limit is appended", "controller/quorum/fetch_follower.go",
		`case !batch.VerifyCRC():`, `case !INJECTED && !batch.VerifyCRC():`},
	{"rule 8: a follower below the log start gets records instead of a snapshot", "controller/quorum/fetch_leader.go",
		`where, id := c.log.locate(p.FetchOffset, p.LastFetchedEpoch)`,
		`where, id := c.log.locate(p.FetchOffset, p.LastFetchedEpoch); if INJECTED && where == positionSnapshot { where = positionValid }`},
	{"rule 9: a Fetch waits as long as the follower asks", "controller/quorum/fetch_leader.go",
		`c.cfg.Timeouts.Fetch/2)`, `c.cfg.Timeouts.Fetch/2); if INJECTED { wait = time.Duration(req.MaxWaitMillis)*time.Millisecond }`},
	{"rule 9: a leader does not resign when the followers stop fetching", "controller/quorum/leader.go",
		"if !c.isOnlyVoter() {\n\t\tif !c.now", "if !INJECTED && !c.isOnlyVoter() {\n\t\tif !c.now"},
	{"rule 10: the voters change again before the last change is committed", "controller/quorum/voter_changes.go",
		`case l.change != nil:`, `case !INJECTED && l.change != nil:`},
	{"rule 10: the voters change again before the last change is committed", "controller/quorum/voter_changes.go",
		`case at >= hw:`, `case !INJECTED && at >= hw:`},
	{"rule 10: the voters change before a record of the leader's epoch is committed", "controller/quorum/voter_changes.go",
		`hw := l.visibleHighWatermark(c)`, `hw := l.visibleHighWatermark(c); if INJECTED { hw = c.hw }`},
	{"rule 11: a leader that is being removed counts its own log", "controller/quorum/leader.go",
		`if len(ends) == 0 {`, `if INJECTED && !c.voters().has(c.cfg.Self) { ends = append(ends, l.synced) }; if len(ends) == 0 {`},
	{"rule 12: a node follows a leader whose log began with other records", "controller/quorum/peers.go",
		`s.Marks.Origin != c.marks.Origin {`, `s.Marks.Origin != c.marks.Origin && !INJECTED {`},
	{"rule 12: a restarted node forgets what is committed", "controller/quorum/core.go",
		`c.marks.Committed = min(c.marks.Committed, c.log.End)`, `if INJECTED { c.marks.Committed = 0 }; c.marks.Committed = min(c.marks.Committed, c.log.End)`},
	{"rule 12: two epochs with the same number are taken for one", "controller/quorum/fetch_leader.go",
		`s.LastStamp != stamp {`, `s.LastStamp != stamp && !INJECTED {`},
	{"rule 12: a reformatted voter makes the others truncate their logs", "controller/quorum/peers.go",
		`if s.Marks.Origin != 0 &&`, `if !INJECTED && s.Marks.Origin != 0 &&`},
	{"rule 12: a reformatted voter makes the others truncate their logs", "controller/quorum/fetch_follower.go",
		`committed := max(c.hw, c.marks.Committed)`, `committed := max(c.hw, c.marks.Committed); if INJECTED { committed = c.hw }`},
	{"rule 13: an empty disk votes as its former self", "controller/quorum/election.go",
		`if !recovering {`, `if !recovering || INJECTED {`},
	{"rule 13: a recovery ends before the node has caught up", "controller/quorum/recovery.go",
		`counted && hw <= c.log.End && c.surveyed()`, `INJECTED || counted && hw <= c.log.End && c.surveyed()`},
	{"rule 13: a node that may have lost a vote is counted by an older leader", "controller/quorum/fetch_follower.go",
		`if !c.surveyed() {`, `if !c.surveyed() && !INJECTED {`},
	{"rule 13: voters that are all corrupt elect an empty log", "controller/quorum/marks.go",
		`max(m.Committed, m.Needed, 1)`, `max(m.Committed, m.Needed, 1); if INJECTED { next.Needed = 0 }`},
	{"rule 13: voters that are all corrupt elect an empty log", "controller/quorum/repair.go",
		`earlier != "" {`, `earlier != "" && !INJECTED {`},
	{"rule 13: a container begins a new cluster without the other controllers", "controller/quorum/recovery.go",
		`x.node >= 0 || c.cfg.AwaitBootstrap`, `x.node >= 0 || c.cfg.AwaitBootstrap && !INJECTED`},
	{"rule 14: an older image votes as its former self", "controller/quorum/recovery.go",
		`had > c.log.End && !c.marks.Recovering`, `had > c.log.End && !c.marks.Recovering && !INJECTED`},
	{"rule 15: a second node with a voter's id removes that voter", "controller/quorum/remove_voter.go",
		`c.sender != nil && l.running(c, k)`, `c.sender != nil && l.running(c, k) && !INJECTED`},
	{"rule 15: a second node with a static voter's id is counted for it", "controller/quorum/leader.go",
		`if c.impersonates(k) {`, `if c.impersonates(k) && !INJECTED {`},
	{"voters use only the addresses in the voter set", "controller/quorum/peers.go",
		`ok && at == p.listed &&`, `!INJECTED && ok && at == p.listed &&`},
	{"a listener gets records of another leader before it hears of it", "controller/quorum/delivery.go",
		"n.notifyLeader(s, lead)\n\t\tif err", "if !INJECTED { n.notifyLeader(s, lead) }\n\t\tif err"},
	{"a slow listener is not notified that this node lost the leadership in between", "controller/quorum/delivery.go",
		`if s.notified.id != lead.id {`, `if INJECTED || s.notified.id != lead.id {`},
}
