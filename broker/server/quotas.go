package server

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/throttle"
	"github.com/dohle-io/dohle/internal/clock"
)

// usage measures the connection's current request for the client quotas. While no quota is configured, client is nil and
// nothing is measured.
type usage struct {
	client *throttle.Client
	bytes  int           // of the request
	began  time.Time     // when the handler was called
	busy   time.Duration // time until the handler began to wait; 0 if it did not wait
	pause  time.Duration // throttle time of a Fetch or ShareFetch
}

// limited starts measuring a request of the given size, and reports whether client quotas apply to it.
func (k *conn) limited(bytes int) bool {
	u := &k.usage
	if k.server.o.Quotas == nil || k.auth.pending() { // before authentication there is no principal to charge
		return false
	}
	u.client = k.server.o.Quotas.Of(u.client, k.ctx.Principal, k.ctx.Header.ClientID)
	if u.client == nil {
		return false
	}
	u.bytes, u.began, u.busy, u.pause = bytes, k.now(), 0, 0
	return true
}

// networkWork is the estimated CPU time for reading a small request and writing its response. It cannot be measured, because
// the kernel does that work, for several requests at once.
const networkWork = 20 * time.Microsecond

// worked returns how long the request has kept a CPU busy.
func (u *usage) worked(now time.Time) time.Duration {
	if u.busy > 0 {
		return u.busy + networkWork
	}
	return now.Sub(u.began) + networkWork
}

// CountFetch charges the records that are about to be sent to a consumer to the client's quotas. If send is false, the
// response must contain no records. The pause goes into the response.
func (c *Ctx) CountFetch(bytes int) (pause time.Duration, send bool) {
	u := c.usage
	if u == nil || u.client == nil {
		return 0, true
	}
	u.pause, send = u.client.Fetch(bytes, u.worked(c.exchange.now()))
	return u.pause, send
}

// MaxFetchBytes is how many bytes of records a response to a consumer may have at most.
func (c *Ctx) MaxFetchBytes(asked int) int {
	if c.usage == nil || c.usage.client == nil {
		return asked
	}
	return min(asked, c.usage.client.MaxFetchBytes())
}

// charge records a request against its client's quotas and returns the throttle time. Requests of brokers are exempt, and so
// is the request time of a Produce with acks=0 (KIP-124).
func (k *conn) charge(req kmsg.Request, a Response) time.Duration {
	u := &k.usage
	worked := u.worked(k.now())
	switch r := req.(type) {
	case *kmsg.FetchRequest, *kmsg.ShareFetchRequest:
		return u.pause
	case *kmsg.WriteTxnMarkersRequest:
		return 0
	case *kmsg.ProduceRequest:
		pause := u.client.Use(throttle.Produced, float64(u.bytes))
		if r.Acks == 0 {
			return pause
		}
		return max(pause, u.client.Work(worked))
	}
	pause := u.client.Work(worked)
	if r, ok := a.resp.(kmsg.ThrottleResponse); ok { // the controller's throttle time for partition mutations
		own, _ := r.Throttle()
		pause = max(pause, time.Duration(own)*time.Millisecond)
	}
	return pause
}

// mute writes the responses to earlier requests and waits. The connection is not read meanwhile (KIP-219), and has no
// buffer if the client has sent nothing more. It returns early when the connection closes or the server stops.
func (k *conn) mute(pause time.Duration) {
	k.paused.Store(true)
	defer k.paused.Store(false)
	_, wait := k.park()
	if k.in.buffered() == 0 {
		k.in.shrink()
	}
	clock.Sleep(wait, k.server.o.Clock, pause) //nolint:errcheck // the loop notices an end
	k.parked.Store(0)
}

func (k *conn) now() time.Time { return k.server.o.Clock.Now() }
