package telemetry

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
)

// Receiver keeps what the clients of a broker have pushed. Safe for concurrent use.
type Receiver struct {
	Budget *budget.Budget // for series and attributes; nil: no limit. Set it before the first request

	clock   clock.Clock
	codecs  *compress.Codecs
	maxPush int // telemetry.max.bytes

	mu            sync.Mutex
	subscriptions []subscription
	version       int // of the subscriptions
	instances     map[protocol.UUID]*instance
	connections   map[uint64]protocol.UUID // the instance that each connection belongs to
}

// instance is a client: one producer, consumer or admin client, however often it connects.
type instance struct {
	Subscription
	version int // version of the subscriptions from which Subscription was computed
	client  Client

	asked, pushed time.Time // when the last request of each type was accepted
	silent        time.Time // when the instance expires unless the client sends another request
	terminating   bool      // its last push had the Terminating flag
	askAgain      bool      // its last push was rejected with an error after which it requests its subscription immediately

	attributes []Label // resource attributes from the client; like series, replaced by each push and never modified
	series     []Series
	charge     budget.Charge
	cut        bool // some series did not fit
}

const (
	minIdleExpiry = time.Minute
	idleIntervals = 3

	maxClientBytes = 512 << 10
)

// NewReceiver returns a Receiver without subscriptions. maxPush limits the size of a push in bytes, both compressed and
// decompressed.
func NewReceiver(c clock.Clock, codecs *compress.Codecs, maxPush int) *Receiver {
	return &Receiver{clock: c, codecs: codecs, maxPush: maxPush, instances: map[protocol.UUID]*instance{}, connections: map[uint64]protocol.UUID{}}
}

// MaxPush is the largest push in bytes.
func (r *Receiver) MaxPush() int { return r.maxPush }

// Subscribe handles GetTelemetrySubscriptions: it returns the subscription of the client instance id. It returns
// THROTTLING_QUOTA_EXCEEDED if the push interval has not passed, unless the subscriptions have changed.
func (r *Receiver) Subscribe(id protocol.UUID, c Client) (Subscription, error) {
	now := r.clock.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	in := r.findLocked(id, c, now)
	switch {
	case now.Sub(in.asked) >= in.Interval && now.Sub(in.pushed) >= in.Interval:
		in.asked = now
	case !in.askAgain:
		return Subscription{}, kerr.ThrottlingQuotaExceeded
	}
	in.askAgain = false
	return in.Subscription, nil
}

// Push handles PushTelemetry: it validates the request and stores its metrics.
func (r *Receiver) Push(c Client, req *kmsg.PushTelemetryRequest) error {
	id := protocol.UUID(req.ClientInstanceID)
	if id.IsZero() || id == (protocol.UUID{15: 1}) { // Kafka reserves both
		return kerr.InvalidRequest
	}
	in, err := r.accept(id, c, req)
	if err != nil || len(req.Metrics) == 0 {
		return err
	}
	var pushed push
	if codec := compress.Codec(req.CompressionType); codec == compress.None {
		pushed, err = decode(req.Metrics, in.Metrics)
	} else if r.codecs.Use(c.Principal, codec, req.Metrics, r.maxPush, func(text []byte) { pushed, err = decode(text, in.Metrics) }) != nil {
		return kerr.InvalidRecord
	}
	if err != nil {
		return kerr.InvalidRecord
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.instances[id] == in {
		r.keepLocked(in, pushed)
	}
	return nil
}

// accept validates a push, except for decoding its metrics, and returns the client's instance.
func (r *Receiver) accept(id protocol.UUID, c Client, req *kmsg.PushTelemetryRequest) (*instance, error) {
	now := r.clock.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	in := r.findLocked(id, c, now)
	ended := in.terminating
	in.terminating, in.askAgain = req.Terminating, false
	if ended {
		return nil, kerr.InvalidRequest
	}
	// The first push after a subscription request may come early, because clients add jitter to the first interval.
	if in.asked.After(in.pushed) || now.Sub(in.pushed) >= in.Interval {
		in.pushed = now
	} else if !req.Terminating {
		return nil, kerr.ThrottlingQuotaExceeded
	}
	switch {
	case req.SubscriptionID != in.ID:
		in.askAgain = true
		return nil, kerr.UnknownSubscriptionID
	case !compress.Codec(req.CompressionType).Valid():
		in.askAgain = true
		return nil, kerr.UnsupportedCompressionType
	case len(req.Metrics) > r.maxPush:
		return nil, kerr.TelemetryTooLarge
	}
	return in, nil
}

// findLocked returns the instance with this id and associates it with the client's connection. It creates a new instance if
// the old one has expired or the subscriptions have changed. After such a change the series are carried over if the
// subscribed metrics are the same.
func (r *Receiver) findLocked(id protocol.UUID, c Client, now time.Time) *instance {
	if before, ok := r.connections[c.Connection]; ok && before != id {
		r.forgetLocked(before)
	}
	in := r.instances[id]
	if old := in; old == nil || old.version != r.version || now.After(old.silent) {
		r.forgetLocked(id)
		in = &instance{Subscription: r.subscriptionLocked(id, c), version: r.version}
		r.instances[id] = in
		if old != nil && !now.After(old.silent) && slices.Equal(old.Metrics, in.Metrics) {
			in.client = old.client
			r.keepLocked(in, push{attributes: old.attributes, series: old.series, cut: old.cut})
		}
	} else if in.client.Connection != c.Connection {
		delete(r.connections, in.client.Connection)
	}
	if len(in.series) > 0 {
		c.ID = in.client.ID // keep the id with which the size of the series was computed
	}
	in.client = c.kept()
	r.connections[c.Connection] = id
	in.silent = now.Add(max(minIdleExpiry, idleIntervals*in.Interval))
	return in
}

func (r *Receiver) forgetLocked(id protocol.UUID) {
	if in := r.instances[id]; in != nil {
		in.charge.Resize(r.Budget, 0)
		delete(r.instances, id)
		delete(r.connections, in.client.Connection)
	}
}

// keepLocked stores a push. If the principal has used up its share of the budget, the instance cannot grow beyond its
// current size.
func (r *Receiver) keepLocked(in *instance, p push) {
	principal, about := in.client.Principal, (&Series{Labels: p.attributes}).size()
	series, bytes, cut := merge(in.series, p, in.client.ID, maxClientBytes)
	ask, had := r.Budget.Extend, in.charge.Bytes
	if had == 0 || principal != in.charge.Principal {
		ask, had = r.Budget.Check, 0
	}
	if ask(principal, int64(about+bytes)-had) != nil {
		if int64(about) > had {
			p.attributes, about = nil, 0
		}
		series, bytes, cut = merge(in.series, p, in.client.ID, int(had)-about)
	}
	in.attributes, in.series, in.cut = p.attributes, series, cut
	in.charge.Set(r.Budget, principal, int64(about+bytes))
}

// Disconnected forgets the client of a connection.
func (r *Receiver) Disconnected(connection uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if id, ok := r.connections[connection]; ok {
		r.forgetLocked(id)
	}
}

// Pushed is what a client has pushed.
type Pushed struct {
	Client
	Instance   protocol.UUID
	Attributes []Label  // such as its group, sorted; like Series, must not be modified
	Series     []Series // sorted by name
	Truncated  bool     // some series did not fit
}

// Clients returns all known client instances, including those that have not pushed yet, sorted by client id.
func (r *Receiver) Clients() []Pushed {
	now := r.clock.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	list := make([]Pushed, 0, len(r.instances))
	for id, in := range r.instances {
		if now.After(in.silent) {
			r.forgetLocked(id)
			continue
		}
		list = append(list, Pushed{in.client, id, in.attributes, in.series, in.cut})
	}
	slices.SortFunc(list, func(a, b Pushed) int { return cmp.Or(strings.Compare(a.ID, b.ID), a.Instance.Compare(b.Instance)) })
	return list
}
