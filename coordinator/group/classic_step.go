package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/membership"
	"github.com/dohle-io/dohle/protocol"
)

// classicStep handles one event of a classic group: it changes the round and collects the Result for the shard.
type classicStep struct {
	s   *State
	g   *classicRound
	now time.Time
	out coordinator.Result

	// lossy means that g already contains the change that the records describe. If the log rejects the records, the replies and
	// timers still take effect.
	lossy bool
}

func (s *State) classicStep(g *classicRound, now time.Time) *classicStep {
	s.usages.touch(g.id)
	return &classicStep{s: s, g: g, now: now}
}

// respond responds to a request; token zero means that there is none.
func (p *classicStep) respond(token coordinator.Token, resp kmsg.Response) {
	p.out.Replies = append(p.out.Replies, coordinator.Reply{Token: token, Response: resp})
}

// result returns the collected Result. If the log rejects the records of a lossy step, rejected builds the error response for
// the request asker. rejected is nil if there is no request.
func (p *classicStep) result(asker coordinator.Token, rejected func(code int16) kmsg.Response) coordinator.Result {
	if p.lossy {
		out := p.out
		p.out.Rejected = func(err error) coordinator.Result {
			p.s.Log.Warn().Err(err).Str("group", p.g.id).Msg("failed to write the metadata of an empty group; a new coordinator would load its former members")
			kept := coordinator.Result{Timers: out.Timers}
			for _, r := range out.Replies {
				if r.Token == asker && rejected != nil {
					r.Response = rejected(protocol.CodeOf(err))
				}
				kept.Replies = append(kept.Replies, r)
			}
			return kept
		}
	}
	return p.out
}

func (p *classicStep) set(kind uint8, member string, when time.Time) {
	p.out.Timers = append(p.out.Timers, membership.At(kind, p.g.id, member, when))
}

func (p *classicStep) stop(kind uint8, member string) {
	p.out.Timers = append(p.out.Timers, membership.Stop(kind, p.g.id, member))
}

// keepAlive restarts the member's session timeout.
func (p *classicStep) keepAlive(m *classicMember) { p.expireIn(m, membership.Millis(m.sessionMillis)) }

func (p *classicStep) expireIn(m *classicMember, d time.Duration) {
	m.expires = p.now.Add(d)
	p.set(membership.TimerClassicSession, m.id, m.expires)
}

// respondToJoin responds to a member's pending join.
func (p *classicStep) respondToJoin(m *classicMember, resp *kmsg.JoinGroupResponse) {
	if m.join.token == 0 {
		return
	}
	resp.Version = m.join.version
	p.respond(m.join.token, resp)
	p.g.setJoin(m, parked{})
}

// respondToSync responds to a member's pending sync and reports whether there was one.
func (p *classicStep) respondToSync(m *classicMember, resp *kmsg.SyncGroupResponse) bool {
	if m.sync.token == 0 {
		return false
	}
	resp.Version = m.sync.version
	p.respond(m.sync.token, resp)
	m.sync = parked{}
	return true
}

// dropMember removes a member. Its waiting requests get an error that makes a live client join again.
func (p *classicStep) dropMember(m *classicMember) {
	p.stop(membership.TimerClassicSession, m.id)
	p.respondToJoin(m, joinErrorResponse("", kerr.UnknownMemberID.Code))
	p.respondToSync(m, &kmsg.SyncGroupResponse{ErrorCode: kerr.UnknownMemberID.Code})
	p.g.remove(m.id)
}

// Dismiss shuts down a classic group that is replaced by another type of group. Pending requests get REBALANCE_IN_PROGRESS, so
// that the members rejoin, and all timers stop.
func (g *classicGroup) Dismiss(now time.Time) coordinator.Result {
	code := kerr.RebalanceInProgress.Code
	p := g.s.classicStep(g.round(), now)
	for _, m := range p.g.members {
		p.respondToJoin(m, joinErrorResponse(m.id, code))
		p.respondToSync(m, &kmsg.SyncGroupResponse{ErrorCode: code})
		p.stop(membership.TimerClassicSession, m.id)
	}
	for _, id := range membership.SortedKeys(p.g.pending) {
		p.stop(membership.TimerPendingMember, id)
	}
	p.stop(membership.TimerJoin, "")
	p.stop(membership.TimerSync, "")
	return p.out
}

// adoptClassic starts a classic group that was created from records: from the log, or from a group of another type. It
// starts the members' sessions, and a rebalance if reason is not empty.
func (s *State) adoptClassic(g *classicGroup, now time.Time, reason string) coordinator.Result {
	p := s.classicStep(g.round(), now)
	for _, m := range p.g.members {
		p.keepAlive(m)
	}
	if reason != "" {
		p.prepareRebalance(reason)
	}
	return p.result(0, nil)
}
