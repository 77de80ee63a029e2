package quorum

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dohle-io/dohle/internal/alert"
)

// setAsideCommand returns the shell command that renames the metadata log directory of a stopped node, so that the node
// fetches the log again. The command deletes nothing.
func setAsideCommand(dir string) string {
	return fmt.Sprintf("mv %[1]s %[1]s.old%[2]s", path.Join(dir, PartitionDir()), straySuffix)
}

// alerts returns the conditions that an operator should know about now.
func (c *Core) alerts() []alert.Alert {
	var all []alert.Alert
	for _, id := range c.conflicting() {
		all = append(all, alert.Alert{Kind: alert.MetadataConflict, Subject: nodeName(id),
			Reason: c.peers[id].conflict + ". Neither node uses the other's records",
			Remedy: "Stop the node whose disk was reformatted or restored, which may have the longer log, run `" + setAsideCommand("DIR") +
				"` there, where DIR is its metadata.log.dir, and start it. If that is the only controller, see docs/lost-controllers.md"})
	}
	// The delay avoids an alert for the first start of a cluster or an ordinary catch-up.
	if c.marks.Recovering && c.now.Sub(c.recoveringSince) >= 3*c.cfg.Timeouts.Election {
		all = append(all, c.recoveryAlert())
	}
	self, voters := c.cfg.Self, c.voters()
	if l, leads := c.role.(*leader); leads {
		for _, r := range l.replicas {
			v, listed := voters.byID(r.key.ID)
			if !listed || voters.has(r.key) || c.now.Sub(r.fetchedAt) > l.checkEvery(c) {
				continue
			}
			if l.running(c, v.Key()) {
				all = append(all, duplicateAlert(v.ID))
			} else {
				all = append(all, replacedAlert(v))
			}
		}
		for _, v := range voters {
			if c.now.Sub(l.impersonated[v.ID]) < l.checkEvery(c) && l.running(c, v.Key()) {
				all = append(all, duplicateAlert(v.ID))
			}
		}
	}
	v, listed := voters.byID(self.ID)
	if c.now.Sub(c.twinAt) < 2*c.cfg.Timeouts.Fetch {
		all = append(all, duplicateAlert(self.ID))
	} else if listed && !voters.has(self) && !c.cfg.Observer && !c.cfg.AutoJoin && !c.marks.Recovering {
		all = append(all, replacedAlert(v))
	} else if c.awaitsAdding() {
		all = append(all, alert.Alert{Kind: alert.VoterReplaced, Subject: nodeName(self.ID),
			Reason: "the voter with this node's previous disk was removed and the node is not a voter yet, so the quorum tolerates one failure fewer",
			Remedy: "Unless the node has controller.quorum.auto.join.enable=true, run on it `kafka-metadata-quorum.sh --bootstrap-server BROKER " +
				"--command-config server.properties add-controller`"})
	}
	return all
}

// awaitsAdding reports whether this controller still has to be added as a voter: the last change of the voter set removed the
// entry with its node id and its previous directory id.
func (c *Core) awaitsAdding() bool {
	now, at, _ := c.history.voters()
	before, _, _ := c.history.votersAt(at - 1)
	_, was := before.byID(c.cfg.Self.ID)
	_, is := now.byID(c.cfg.Self.ID)
	return was && !is && !before.has(c.cfg.Self) && !c.cfg.Observer && !c.marks.Recovering
}

func nodeName(id int32) string { return fmt.Sprintf("node %d", id) }

func duplicateAlert(id int32) alert.Alert {
	return alert.Alert{Kind: alert.VoterDuplicate, Subject: nodeName(id),
		Reason: "two running nodes have this node.id. The current voter remains the voter",
		Remedy: "Stop the new node, and format it with a unique node.id"}
}

func replacedAlert(v Voter) alert.Alert {
	return alert.Alert{Kind: alert.VoterReplaced, Subject: nodeName(v.ID),
		Reason: "the node has a new disk, but the voter set still has its previous directory id, so the quorum tolerates one failure fewer",
		Remedy: fmt.Sprintf("Unless the node has controller.quorum.auto.join.enable=true, run `kafka-metadata-quorum.sh --bootstrap-server BROKER "+
			"remove-controller --controller-id %d --controller-directory-id %s`, then on that node `kafka-metadata-quorum.sh --bootstrap-server BROKER "+
			"--command-config server.properties add-controller`", v.ID, v.DirectoryID)}
}

func (c *Core) recoveryAlert() alert.Alert {
	a := alert.Alert{Kind: alert.VoterRecovering, Subject: nodeName(c.cfg.Self.ID)}
	var missing []string
	for _, t := range c.unprobed() {
		missing = append(missing, t.at.String())
	}
	others := "the other controllers"
	if len(missing) > 0 {
		others = "the controllers at " + strings.Join(missing, ", ")
	}
	switch {
	case c.inContact() && c.surveyed():
		a.Reason = "this controller does not vote until it has caught up with the leader's metadata log"
	case c.log.End == 0 && c.marks.Needed == 0:
		a.Reason = "this controller has an empty metadata log and waits for " + others + ", which may have the cluster's metadata"
		a.Remedy = "Start them: a new cluster forms when all of its initial controllers are running"
		if c.wouldBootstrapAlone() {
			a.Remedy = "Start them. To form a new cluster without them, list only this node in controller.quorum.bootstrap.servers"
		}
	default:
		a.Reason = fmt.Sprintf("this controller may have lost metadata and waits for %s. Its log ends at offset %d; the cluster's has reached at least %d",
			others, c.log.End, max(c.marks.Needed, c.log.End))
		a.Remedy = "Start all controllers. If their disks are lost too, see docs/lost-controllers.md"
	}
	return a
}

// alertsEvery limits how often the loop compares the alerts.
const alertsEvery = 250 * time.Millisecond

// showAlerts raises the Core's alerts, and clears those that have ended.
func (l *loop) showAlerts() {
	if l.core.now.Sub(l.alertsAt) < alertsEvery {
		return
	}
	l.alertsAt = l.core.now
	now := l.core.alerts()
	duplicate := func(a alert.Alert) bool { return a.Kind == alert.VoterDuplicate }
	if !slices.ContainsFunc(now, duplicate) || l.noDuplicateAt.IsZero() {
		l.noDuplicateAt = l.core.now
	}
	if l.core.now.Sub(l.noDuplicateAt) < 4*l.core.cfg.Timeouts.Fetch { // a voter that was just replaced may appear to run for this long
		now = slices.DeleteFunc(now, duplicate)
	}
	for _, old := range l.alerts {
		if !slices.ContainsFunc(now, func(a alert.Alert) bool { return a.Kind == old.Kind && a.Subject == old.Subject }) {
			l.o.Alerts.Clear(old.Kind, old.Subject)
		}
	}
	for _, a := range now {
		l.o.Alerts.Raise(a)
	}
	l.alerts = now
}
