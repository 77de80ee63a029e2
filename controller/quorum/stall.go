package quorum

import (
	"errors"
	"time"

	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/storage/logdir"
)

// WithoutController explains to an operator what works and what does not while a cluster has no active controller.
const WithoutController = "Partitions whose leader is running can still be read, and written while their in-sync replicas are running. " +
	"Leaders and ISRs cannot change, topics cannot be created or altered, and new idempotent or transactional producers may fail to start."

// WithoutSpace explains to an operator what a node does while its metadata log waits for free space.
const WithoutSpace = "This node can neither receive nor make metadata changes. If its partitions and groups fail over to other " +
	"brokers, it closes client connections until there is space."

var (
	errLeaderless = errors.New("no active controller: a majority of the controllers is down or unreachable from this node")
	errDiskFull   = errors.New("the metadata log is waiting for free disk space")
)

// StallReason returns the reason why this node's metadata is stalled, or nil if it is not. An election of normal duration is
// not a stall.
func (n *Node) StallReason() error {
	switch {
	case n.diskFull.Load():
		return errDiskFull
	case n.leaderless.Load():
		return errLeaderless
	}
	return nil
}

// StallConsequence explains to an operator what an error from StallReason means for clients.
func StallConsequence(trouble error) string {
	if errors.Is(trouble, errDiskFull) {
		return WithoutSpace
	}
	return WithoutController
}

// WaitsForSpace reports whether a write to the metadata log waits for space on its disk.
func (n *Node) WaitsForSpace() bool { return n.diskFull.Load() }

// WritingSince returns when the present write to the metadata log began; nil if there is none.
func (n *Node) WritingSince() *time.Time { return n.writing.Load() }

// inContact reports whether this node leads a majority or receives responses from a leader.
func (c *Core) inContact() bool {
	switch r := c.role.(type) {
	case *leader:
		return c.hw > r.epochStart
	case *follower:
		return r.fetched && !r.ended && c.now.Before(r.deadline)
	}
	return false
}

// contact tracks the result of Core.inContact over time.
type contact struct {
	had  bool      // there has been contact since startup; waiting during startup is logged elsewhere
	lost time.Time // zero while there is contact
}

// watchContact logs one line when there has been no leader for longer than two elections take, and one when there is a leader again.
func (l *loop) watchContact() {
	c, now := &l.contact, l.core.now
	switch {
	case l.core.inContact():
		if l.leaderless.Swap(false) {
			l.o.Log.Warn().Int32("leader", l.core.state.LeaderID).Stringer("after", now.Sub(c.lost).Round(time.Second)).
				Msg("the cluster has an active controller again")
		}
		*c = contact{had: true}
	case !c.had || l.core.stopping:
	case c.lost.IsZero():
		c.lost = now
	case now.Sub(c.lost) > 4*l.o.Timeouts.Election && !l.leaderless.Swap(true):
		line := l.o.Log.Warn()
		if voters := l.core.voters().ids(); len(voters) > 0 { // a dynamic quorum's voters are unknown while the log is empty
			line = line.Ints32("controllers", voters).Int("needed", len(voters)/2+1)
		}
		line.Msgf("%v. %s", errLeaderless, WithoutController)
	}
}

// write executes a write of the Core, and waits while the disk has no space for it. The Core relies on the write, so the
// node sends no requests or responses meanwhile; to the others it looks like a node with a very slow disk.
func (l *loop) write(w Write) error {
	err := logdir.WaitForSpace(l.o.Clocks.Real, l.o.Stopping, func() error {
		l.writing.Store(new(l.o.Clocks.Real.Now()))
		defer l.writing.Store(nil)
		err := l.disk.apply(w)
		if vfs.NoSpace(err) && !l.diskFull.Swap(true) {
			l.o.Log.Error().Err(err).Msgf("%v. %s", errDiskFull, StallConsequence(errDiskFull))
		}
		return err
	})
	if err == nil && l.diskFull.Swap(false) {
		l.o.Log.Info().Msg("disk space is available for the metadata log again")
		if !l.leaderless.Load() {
			l.contact.lost = l.now() // restart the clock: the node sent no requests while it waited
		}
	}
	return err
}
