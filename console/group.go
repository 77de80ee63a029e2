package console

import (
	"fmt"
	"net/http"
	"time"

	"github.com/dohle-io/dohle/coordinator/group"
	"github.com/dohle-io/dohle/coordinator/group/membership"
)

// groupPage is the page of one group.
type groupPage struct {
	*groupRow
	List    listed // of Offsets
	Shown   []progress
	Waits   []string // what the group waits for and why
	Further int      // waits that are not shown
}

const mostWaits = 10

const notReady = "Topics of the application are missing, or have the wrong number of partitions. The log of each instance names them."

func (v *visit) group() (any, error) {
	name := v.query.Get("id")
	found := v.listGroups(func(id string) bool { return id == name })
	if len(found) == 0 && len(v.silent) > 0 {
		return nil, refusal{http.StatusBadGateway, fmt.Sprintf("No broker that answers knows group %s.", name)}
	}
	if len(found) == 0 {
		return nil, missing("There is no group %s.", name)
	}
	v.describe(found[:1])
	v.measure(found[:1])
	page := &groupPage{groupRow: found[0]}
	page.List, page.Shown = cut(v.query, page.Offsets)
	if page.Coordinator == v.b.Ready().NodeID {
		var waits []group.Wait
		for _, w := range v.b.Groups().Waits() {
			if w.Group == name {
				waits = append(waits, w)
			}
		}
		page.Waits = page.explain(waits, v.now)
	}
	if len(page.Waits) == 0 {
		page.Waits = page.explainState()
	}
	page.Further = max(len(page.Waits)-mostWaits, 0)
	page.Waits = page.Waits[:len(page.Waits)-page.Further]
	return page, nil
}

// explainState says in general what a group waits for in its state. Only its coordinator knows more.
func (g *groupRow) explainState() []string {
	switch g.State {
	case "PreparingRebalance":
		return []string{"The group rebalances: it waits until all members have joined again. A member joins at its next poll()."}
	case "CompletingRebalance":
		return []string{"The group rebalances: its leader decides who reads which partitions."}
	case membership.StateNotReady:
		return []string{notReady}
	case "Assigning", "Reconciling":
		return []string{"The group rebalances: partitions move from some members to others."}
	}
	return nil
}

// explain says what the group waits for.
func (g *groupRow) explain(waits []group.Wait, now time.Time) (list []string) {
	joined := map[string]bool{}
	for _, w := range waits {
		joined[w.Member] = joined[w.Member] || w.For == membership.WaitJoin
	}
	say := func(w group.Wait, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		if left := w.Until.Sub(now); !w.Until.IsZero() && left > 0 {
			text += fmt.Sprintf(" The group waits %s more at most.", duration(left))
		}
		list = append(list, text)
	}
	for _, w := range waits {
		who := g.nameOf(w.Member)
		switch w.For {
		case membership.WaitRebalance:
			late := 0
			for _, m := range g.Members {
				if !joined[m.ID] {
					late++
					say(w, "The group rebalances, and %s has not joined again. It does at its next poll(): the records of the one before may take it long.", g.nameOf(m.ID))
				}
			}
			if late == 0 {
				say(w, "The group rebalances, and gives further members a moment to join.")
			}
		case membership.WaitSyncs:
			say(w, "The group rebalances: its leader decides who reads which partitions, and the members fetch the result.")
		case membership.WaitAssignment:
			say(w, "Members or topics have changed: new partitions are about to be assigned.")
		case membership.WaitRegexes:
			say(w, "Topics are looked up that match the regular expressions of members.")
		case membership.WaitTopics:
			say(w, notReady)
		case membership.WaitRevoke:
			say(w, "%s must give up partitions, so that others can read them. It does at its next poll().", who)
		case membership.WaitInitialization:
			say(w, "New partitions are assigned as soon as the group's position in them is stored.")
		case membership.WaitRelease:
			say(w, "%s gets further partitions as soon as other members have given them up.", who)
		case membership.WaitReconcile:
			say(w, "%s learns of its new partitions with its next heartbeat.", who)
		case membership.WaitRejoin, membership.WaitResync:
			say(w, "%s must join again to get its new partitions. It does at its next poll().", who)
		}
	}
	return list
}

// nameOf is how a text names a member.
func (g *groupRow) nameOf(id string) string {
	for i := range g.Members {
		if m := &g.Members[i]; m.ID == id {
			return fmt.Sprintf("%s at %s", g.Name(m), host(m.Host))
		}
	}
	return "member " + id
}
