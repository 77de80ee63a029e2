package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
)

// Options configure a Client. Fields with a zero value take the default given in their comment.
type Options struct {
	Net      memnet.Net  // memnet.OS
	Clock    clock.Clock // the Real clock
	Log      zerolog.Logger
	ClientID string // as Kafka's: "broker-1-fetcher-0", "raft-client-3000"

	Credentials *Credentials // nil: plaintext, without authentication

	SoftwareVersion  string        // sent in ApiVersions; "unknown"
	RequestTimeout   time.Duration // from sending to the last byte of the response; 30 s
	DialTimeout      time.Duration // 10 s
	BackoffMin       time.Duration // after a failed dial, doubled up to BackoffMax; 50 ms
	BackoffMax       time.Duration // 1 s
	MaxResponseBytes int           // 128 MiB
}

func (o *Options) defaults() {
	if o.Net == nil {
		o.Net = memnet.OS
	}
	if o.Clock == nil {
		o.Clock = clock.System().Real
	}
	if o.SoftwareVersion == "" {
		o.SoftwareVersion = "unknown"
	}
	if o.RequestTimeout <= 0 {
		o.RequestTimeout = 30 * time.Second
	}
	if o.DialTimeout <= 0 {
		o.DialTimeout = 10 * time.Second
	}
	if o.BackoffMin <= 0 {
		o.BackoffMin = 50 * time.Millisecond
	}
	if o.BackoffMax <= 0 {
		o.BackoffMax = time.Second
	}
	if o.MaxResponseBytes <= 0 {
		o.MaxResponseBytes = 128 << 20
	}
}

// Errors of Send besides the context's. After ErrDisconnected and ErrTimeout the other node may or may not have carried out the
// request.
var (
	ErrClosed       = errors.New("peer: the client is closed")
	ErrDisconnected = errors.New("peer: the connection was lost")
	ErrTimeout      = errors.New("peer: request timed out")
	ErrUnsupported  = errors.New("peer: no common API version")
)

// unreachable is an ErrDisconnected for a connection that could not be established.
type unreachable struct {
	addr string
	why  error
}

func (e unreachable) Error() string {
	why := e.why
	if op, ok := errors.AsType[*net.OpError](why); ok && op.Op == "dial" {
		why = op.Err // without the address
	}
	return fmt.Sprintf("cannot reach %s: %v", e.addr, why)
}

func (e unreachable) Unwrap() []error { return []error{ErrDisconnected, e.why} }

// Client sends requests to any number of addresses. Safe for concurrent use.
type Client struct {
	o Options

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc

	mu    sync.Mutex
	links map[linkKey]*link
	busy  map[linkKey]int // number of requests in flight on each share coordinator lane
	wires sync.WaitGroup
}

type linkKey struct {
	addr string
	lane lane
}

// lane selects one of several connections to the same address, so that requests that may wait long do not delay the others.
type lane uint8

const (
	laneDefault    lane = iota
	laneFetch           // Fetch, FetchSnapshot: long polls
	laneProduce         // dead letters: wait for replicas
	laneHeartbeat       // BrokerRegistration, BrokerHeartbeat: the controller ties a session to their connection
	laneEnvelope        // forwarded requests: wait for a commit
	laneMarkers         // WriteTxnMarkers: waits for replicas
	laneShareLag        // DescribeShareGroupOffsets: the receiver queries further brokers, possibly on the default lane
	laneShareState      // requests to a share coordinator: wait for replicas; the first of shareStateLanes
)

// shareStateLanes is the number of connections, and thus of concurrent requests, from this node to one share coordinator. A
// broker handles the requests of one connection in turn, so with one lane every acknowledgement would wait until the one
// before is replicated.
const shareStateLanes = 32

func laneOf(key int16) lane {
	switch key {
	case 0:
		return laneProduce
	case 1, 59:
		return laneFetch
	case 62, 63:
		return laneHeartbeat
	case 58:
		return laneEnvelope
	case 27:
		return laneMarkers
	case 83, 84, 85, 86, 87:
		return laneShareState
	case 90:
		return laneShareLag
	}
	return laneDefault
}

// New returns a client without connections.
func New(o Options) *Client {
	o.defaults()
	c := &Client{o: o, links: map[linkKey]*link{}, busy: map[linkKey]int{}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Close ends all connections and waits for their goroutines. Waiting requests fail with ErrClosed.
func (c *Client) Close() {
	c.cancel()
	c.mu.Lock()
	links := c.links
	c.links = nil
	c.mu.Unlock()
	for _, l := range links {
		l.close()
	}
	c.wires.Wait()
}

// Send sends req to addr ("host:port") and returns the response, which the caller owns. It sets req's version. It dials
// when there is no connection, after the back-off of an earlier failure. When ctx is done first, its error is returned
// and the response is dropped when it arrives.
func (c *Client) Send(ctx context.Context, addr string, req kmsg.Request) (kmsg.Response, error) {
	r := c.send(ctx, addr, req)
	return r.resp, r.err
}

// Borrow is like Send, for responses with many records: the caller releases their memory when it is done with the
// response. free is never nil.
func (c *Client) Borrow(ctx context.Context, addr string, req kmsg.Request) (resp kmsg.Response, free func(), err error) {
	r := c.send(ctx, addr, req)
	return r.resp, r.frame.Free, r.err
}

func (c *Client) send(ctx context.Context, addr string, req kmsg.Request) result {
	in := laneOf(req.Key())
	if in == laneShareState {
		in = c.occupy(addr)
		defer c.vacate(linkKey{addr, in})
	}
	w, err := c.connect(ctx, addr, in)
	if err != nil {
		return result{err: err}
	}
	return w.roundTrip(ctx, req)
}

// occupy picks the least busy lane to the share coordinator at addr and increments its request count; vacate decrements it.
func (c *Client) occupy(addr string) lane {
	c.mu.Lock()
	defer c.mu.Unlock()
	best := linkKey{addr, laneShareState}
	for k := best; k.lane < laneShareState+shareStateLanes && c.busy[best] > 0; k.lane++ {
		if c.busy[k] < c.busy[best] {
			best = k
		}
	}
	c.busy[best]++
	return best.lane
}

func (c *Client) vacate(k linkKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy[k]--
}

// Disconnect drops the connections to addr; the next Send dials.
func (c *Client) Disconnect(addr string) {
	c.mu.Lock()
	var gone []*link
	for key, l := range c.links {
		if key.addr == addr {
			gone = append(gone, l)
		}
	}
	c.mu.Unlock()
	for _, l := range gone {
		l.drop()
	}
}

// connect returns the live connection to addr, dialling when there is none.
func (c *Client) connect(ctx context.Context, addr string, in lane) (*wire, error) {
	c.mu.Lock()
	if c.links == nil {
		c.mu.Unlock()
		return nil, ErrClosed
	}
	key := linkKey{addr, in}
	l := c.links[key]
	if l == nil {
		l = &link{client: c, addr: addr, turn: make(chan struct{}, 1)}
		c.links[key] = l
	}
	c.mu.Unlock()
	return l.get(ctx)
}

// link holds the connection and the reconnect backoff for one address and lane.
type link struct {
	client *Client
	addr   string
	turn   chan struct{} // capacity 1, used as a lock: the holder dials while other goroutines wait
	denied bool          // the last authentication failed; guarded by turn

	mu        sync.Mutex
	wire      *wire // if nil or dead, the next request dials
	closed    bool
	backoff   time.Duration // current reconnect backoff, doubled at each failure
	notBefore time.Time     // earliest time of the next dial
}

func (l *link) current() (*wire, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, ErrClosed
	}
	if l.wire != nil && l.wire.alive() {
		return l.wire, nil
	}
	return nil, nil
}

func (l *link) get(ctx context.Context) (*wire, error) {
	if w, err := l.current(); w != nil || err != nil {
		return w, err
	}
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-l.client.ctx.Done():
		return nil, ErrClosed
	}
	if w, err := l.current(); w != nil || err != nil {
		return w, err
	}
	o := &l.client.o
	if wait := l.notBefore.Sub(o.Clock.Now()); wait > 0 {
		if err := clock.Sleep(ctx, o.Clock, wait); err != nil {
			return nil, err
		}
	}
	w, err := l.dial(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		l.failed()
		return nil, unreachable{l.addr, err}
	}
	l.backoff, l.notBefore = 0, time.Time{}
	return w, nil
}

// failed delays the next dial. The caller holds turn.
func (l *link) failed() {
	o := &l.client.o
	l.backoff = min(max(l.backoff*2, o.BackoffMin), o.BackoffMax)
	l.notBefore = o.Clock.Now().Add(l.backoff)
}

// dial connects and negotiates versions.
func (l *link) dial(ctx context.Context) (*wire, error) {
	c := l.client
	ctx, cancel := clock.WithTimeout(ctx, c.o.DialTimeout)
	defer cancel()
	nc, err := c.o.Net.Dial(ctx, "tcp", l.addr)
	if err != nil {
		return nil, err
	}
	if nc, err = c.o.Credentials.encrypt(ctx, nc, l.addr); err != nil {
		nc.Close()
		return nil, err
	}
	w := newWire(c, nc, l.addr)
	if !c.startReader(w) {
		nc.Close()
		return nil, ErrClosed
	}
	err = w.negotiate(ctx)
	if err == nil {
		err = w.authenticate(ctx)
		if err != nil && !l.denied && !errors.Is(err, context.Canceled) {
			c.o.Log.Warn().Err(err).Str("address", l.addr).Msg("failed to authenticate to another node; no requests can be sent to it")
		}
		l.denied = err != nil
	}
	if err != nil {
		w.fail(err)
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		w.fail(ErrClosed)
		return nil, ErrClosed
	}
	l.wire = w
	return w, nil
}

func (l *link) drop() {
	l.mu.Lock()
	w := l.wire
	l.wire = nil
	l.mu.Unlock()
	if w != nil {
		w.fail(ErrDisconnected)
	}
}

func (l *link) close() {
	l.mu.Lock()
	w := l.wire
	l.closed = true
	l.mu.Unlock()
	if w != nil {
		w.fail(ErrClosed)
	}
}
