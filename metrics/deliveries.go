package metrics

import (
	"strconv"

	"github.com/dohle-io/dohle/broker/share"
	"github.com/dohle-io/dohle/broker/share/inflight"
)

// deliveries adds what this broker delivers to share groups.
func (p *page) deliveries(m *share.Manager) {
	p.add(shareSessions, float64(m.Sessions()))
	p.add(shareEvictions, float64(m.Counts.Evictions.Load()))
	p.add(shareExpired, float64(m.Counts.Expired.Load()))
	p.add(deadLetters, float64(m.Counts.DeadLetters.Load()))
	p.add(lostLetters, float64(m.Counts.LostLetters.Load()))
	for i, name := range []string{"Accept", "Release", "Reject", "Renew"} {
		p.add(shareAcknowledged, float64(m.Counts.Acknowledged[int(inflight.Accept)+i].Load()), name)
	}
	for _, s := range m.Snapshots("") {
		number, locked := strconv.Itoa(int(s.Partition)), int64(0)
		for _, l := range s.Locks {
			locked += l.Len()
		}
		p.add(shareInFlight, float64(s.End-s.Start), s.Group, s.Topic, number)
		p.add(shareLocked, float64(locked), s.Group, s.Topic, number)
	}
}
