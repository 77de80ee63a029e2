package lifecycle

import (
	"cmp"
	"iter"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

var (
	ours, theirs = protocol.UUID{1}, protocol.UUID{2}
	dirIDs       = []protocol.UUID{{0xd0}, {0xd1}}
	removedDir   = protocol.UUID{0xdd}
	both         = []bool{false, true}
)

// logsIn returns every state of one directory: no copy, or one of each kind.
func logsIn(dir int) [][]Log {
	all := [][]Log{nil}
	for _, id := range []protocol.UUID{ours, theirs, {}} {
		for _, future := range both {
			all = append(all, []Log{{Dir: dir, TopicID: id, Future: future, Health: Unreadable, LastEpoch: -1}})
			for _, health := range []Health{Intact, Partial} {
				for _, log := range [][2]int{{0, 5}, {0, 9}, {1, 7}} {
					all = append(all, []Log{{Dir: dir, TopicID: id, Future: future, Health: health, LastEpoch: int32(log[0]), End: int64(log[1])}})
				}
			}
		}
	}
	return all
}

func inventories(yield func(Inventory) bool) {
	for _, online := range [][2]bool{{true, true}, {true, false}, {false, true}} {
		dirs := []Dir{{ID: dirIDs[0], Online: online[0]}, {ID: dirIDs[1], Online: online[1]}}
		for _, first := range logsIn(0) {
			for _, second := range logsIn(1) {
				logs := slices.Concat(first, second)
				for _, missing := range []int64{0, -1, 8} {
					if (missing == 0 || len(logs) < 2) && !yield(Inventory{Dirs: dirs, Logs: logs, Missing: missing, Clean: true}) {
						return
					}
				}
				if len(first) == 1 && online[0] && first[0].TopicID == ours && !first[0].Future && first[0].Health != Unreadable {
					logs = slices.Clone(logs)
					if logs[0].Serving = true; !yield(Inventory{Dirs: dirs, Logs: logs}) {
						return
					}
				}
			}
		}
	}
}

func assignments() iter.Seq[Assignment] {
	all := []Assignment{{State: Unknown, Preferred: -1}, {State: Removed, TopicID: ours, Preferred: -1}, {State: Cancelled, TopicID: ours, Preferred: -1}}
	for _, state := range []State{Added, Hosted} {
		for _, dir := range []protocol.UUID{dirIDs[0], dirIDs[1], removedDir, metadata.DirectoryLost, metadata.DirectoryUnassigned, metadata.DirectoryMigrating} {
			for _, preferred := range []int{-1, 1} {
				for _, peers := range [][2]bool{{true, false}, {false, false}, {false, true}} {
					all = append(all, Assignment{state, ours, dir, preferred, peers[0], peers[1]})
				}
			}
		}
	}
	return slices.Values(all)
}

func longer(a, b Log) bool {
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.End, b.End)) > 0
}

// violation returns the first rule that a plan breaks.
func violation(inv Inventory, a Assignment, p Plan) string {
	used := slices.Index(p.Logs, Use)
	allOnline, complete := inv.Dirs[0].Online && inv.Dirs[1].Online, p.Outcome != Offline && !p.Incomplete()
	switch {
	case len(p.Logs) != len(inv.Logs), (used >= 0) != (p.Outcome == Serve), used >= 0 && slices.Contains(p.Logs[used+1:], Use):
		return "exactly one copy is served"
	case (p.Outcome == None) != (a.State < Added):
		return "an assigned replica has an outcome"
	case p.Outcome == Offline && p.Reason == "":
		return "an offline replica has a reason"
	case p.Outcome == Offline && allOnline && a.OtherLeads:
		return "with working disks and a leader, a replica needs no operator"
	case p.Outcome == Create && !inv.Dirs[p.Dir].Online:
		return "a log is created in an online directory"
	case p.Outcome == Create && complete && (inv.Missing != 0 || a.Dir == removedDir):
		return "a replica whose log is missing is not complete"
	case p.Outcome == Create && complete && len(inv.Logs) > 0 && inv.Clean && a.State == Hosted && !a.OnlyReplica:
		return "a trusted replica whose place another log has taken is not complete"
	case p.Outcome == Create && !allOnline && a.State == Hosted && !a.OtherLeads && !slices.Contains(inv.Dirs, Dir{ID: a.Dir, Online: true}):
		return "a replica that may be in an offline directory is not created"
	}
	for i, c := range inv.Logs {
		action, readable := p.Logs[i], inv.Dirs[c.Dir].Online && c.Health != Unreadable
		switch {
		case action == Use && (c.TopicID == theirs || !readable), action == Resume && (c.TopicID != a.TopicID || !readable || !c.Future):
			return "only a readable log of the topic is used"
		case action == Use && complete && (c.Health != Intact || inv.Missing > c.End):
			return "a log that lacks records is not complete"
		case c.Serving && a.State >= Added && action != Use:
			return "a working replica goes on"
		case action == Keep && p.Outcome != Offline:
			return "no second log stays beside the replica"
		case (action == Expire) != (a.State == Cancelled && c.TopicID == ours):
			return "only the logs of a cancelled reassignment expire"
		case action == Delete && a.State == Removed && c.TopicID == ours:
		case action == Delete && (used < 0 || !complete || c.TopicID == theirs || !readable || longer(c, inv.Logs[used])):
			return "no log is deleted unless a complete one has its records"
		case c.TopicID != ours || a.State < Added || p.Outcome == Offline:
		case p.Outcome == Create && (readable || complete && !c.Future):
			return "a replica does not start empty in place of its log"
		case used >= 0 && !inv.Logs[used].Serving && readable && !(c.Future && c.Health == Partial) && longer(c, inv.Logs[used]):
			return "the longest log is served"
		}
	}
	return ""
}

func TestEveryPlanKeepsTheRules(t *testing.T) {
	seen := map[any]int{}
	all := assignments()
	for inv := range inventories {
		for a := range all {
			p := Decide(inv, a)
			if rule := violation(inv, a, p); rule != "" {
				t.Fatalf("%s:\n%+v\n%+v\n%+v", rule, inv, a, p)
			}
			if a.Preferred < 0 && a.State != Added {
				seen[p.Outcome]++
				seen[p.Reason]++
				for _, action := range p.Logs {
					seen[action]++
				}
			}
		}
	}
	for _, want := range []any{None, Serve, Create, Offline, Keep, Use, Resume, Quarantine, Expire, Delete, DirOffline, LogUnreadable, DirMissing, LogMissing, LogShort, LogQuarantined, MoveUnfinished} {
		require.Positive(t, seen[want], "%T %v never occurs", want, want)
	}
}

func TestANewLogAvoidsCordonedAndFullDirectories(t *testing.T) {
	for want, dirs := range map[int][]Dir{
		0: {{Logs: 2}, {Logs: 2}},
		1: {{Logs: 2}, {Logs: 1}},
		2: {{Cordoned: true}, {Full: true}, {Logs: 9}},
		3: {{Cordoned: true}, {Cordoned: true}, {Cordoned: true}, {Full: true}},
	} {
		for i := range dirs {
			dirs[i].ID, dirs[i].Online = protocol.UUID{byte(i + 1)}, true
		}
		require.Equal(t, Plan{Outcome: Create, Dir: want}, Decide(Inventory{Dirs: dirs}, Assignment{State: Added, Dir: metadata.DirectoryUnassigned, Preferred: -1}))
	}
}

func TestAReplicaThatMustNotLeadIsReportedAsLost(t *testing.T) {
	broker, here, lost := &metadata.Broker{ID: 1, LogDirs: dirIDs}, dirIDs[0], metadata.DirectoryLost
	for name, c := range map[string]struct {
		status   Status
		isr, elr []int32
		assigned protocol.UUID
		want     protocol.UUID
	}{
		"healthy":                    {Status{Dir: here}, []int32{1, 2}, nil, lost, here},
		"incomplete in the ISR":      {Status{Dir: here, Incomplete: true}, []int32{1}, nil, here, lost},
		"incomplete in the ELR":      {Status{Dir: here, Incomplete: true}, []int32{2}, []int32{1}, here, lost},
		"incomplete and out of both": {Status{Dir: here, Incomplete: true}, []int32{2}, nil, lost, here},
		"impaired":                   {Status{Dir: here, Impaired: true}, []int32{1, 2}, nil, here, lost},
		"impaired and the last":      {Status{Dir: here, Impaired: true}, []int32{1}, nil, lost, here},
		"no log":                     {Status{}, []int32{1}, nil, here, lost},
		"in an offline directory":    {Status{}, []int32{1}, nil, removedDir, removedDir},
	} {
		p := &metadata.Partition{Replicas: []int32{1, 2}, Directories: []protocol.UUID{c.assigned, {}}, ISR: c.isr, ELR: c.elr, Leader: c.isr[0]}
		require.Equal(t, c.want, ReportedDir(c.status, p, broker), name)
	}
}
