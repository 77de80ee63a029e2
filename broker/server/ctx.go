package server

import (
	"cmp"
	"context"
	"net"
	"time"

	"github.com/dohle-io/dohle/protocol"
)

// Ctx is the context of a request: everything that a handler needs besides the request body. It is valid until the handler
// returns: the connection reuses it for its next request, and a function given to Later must not use it.
type Ctx struct {
	Header         protocol.RequestHeader
	Listener       string   // name of the listener, as in listeners=
	Controller     bool     // whether that is a controller listener
	Principal      string   // "User:alice"
	Token          bool     // authenticated with a delegation token
	Authenticating bool     // the SASL exchange has not completed
	Client         net.Addr // the peer's address
	Host           string   // its IP address, as ACLs name it
	Access         Access   // the authorizer; nil allows every operation
	Conn           *ConnState
	Now            time.Time       // Real clock, when the request was read: deadlines count from here
	Context        context.Context // canceled StopTimeout after the server begins to stop; see also Park

	exchange exchange // nil in tests of handlers
	usage    *usage   // nil without a connection
	times    *Times   // of the request's type; nil = not counted

	maxResponse int // bytes; 0 in tests of handlers
}

// ConnState is what a connection keeps between requests. Only its own goroutine, which runs the handlers, uses it.
type ConnState struct {
	ID              uint64 // unique in this process, from 1
	SoftwareName    string // ApiVersions v3+ (KIP-511), "" before
	SoftwareVersion string
	Shares          bool // a share session was opened on this connection
	Fetch, Produce  any  // buffers that packages fetch and produce keep here between their requests
}

// ReleaseFrame frees the request's bytes and their budget before the handler returns. Records fields alias these bytes
// and must not be used afterwards. Calling it again does nothing.
func (c *Ctx) ReleaseFrame() {
	if c.exchange != nil {
		c.exchange.releaseFrame()
	}
}

// Park must be called before a handler waits for anything but a lock or the disk. It frees the frame and writes the
// responses to earlier requests that are still buffered.
//
// The handler must stop waiting when the returned context is done. That happens when the server begins to shut down, so
// that long polls respond immediately with what they have, and when this server closes the connection, because it is
// idle, its client has disconnected (noticed within two seconds), another connection needs its slot, or its principal has no
// memory left for waiting requests. In the second case c.Context is done too. In tests without a connection the result is c.Context.
func (c *Ctx) Park() context.Context {
	if c.exchange == nil {
		return cmp.Or(c.Context, context.Background())
	}
	c.exchange.releaseFrame()
	return c.Hold()
}

// Hold is like Park, but keeps the request's frame. The frame's memory stays unavailable to other requests, so the wait must
// be short.
func (c *Ctx) Hold() context.Context {
	if c.exchange == nil {
		return c.Context
	}
	life, wait := c.exchange.park()
	c.Context = life
	return wait
}

// Scratch returns an empty slice with capacity for the head of a spliced response. The connection reuses it for the next
// request, so a response created by Later must not use it.
func (c *Ctx) Scratch() []byte {
	if c.exchange == nil {
		return nil
	}
	return c.exchange.scratch()
}

// WithPrincipal returns a copy of c for a request that an Envelope (KIP-590) carried: the principal, client
// and header are those of the first sender. The frame and the connection stay those of the Envelope.
func (c *Ctx) WithPrincipal(h protocol.RequestHeader, principal string, client net.Addr) *Ctx {
	inner := *c
	inner.Header, inner.Principal, inner.Client, inner.Host = h, principal, client, hostOf(client)
	return &inner
}

// Detached returns a copy of c without the connection, which stays valid after the request.
func (c *Ctx) Detached() *Ctx {
	alone := *c
	alone.exchange, alone.usage, alone.Conn, alone.Context = nil, nil, nil, context.Background()
	return &alone
}

// Reserve takes n more bytes of the memory budget for this request, and blocks while the budget is exhausted. It is for
// handlers that decode data embedded in the request. The bytes are released with the frame.
func (c *Ctx) Reserve(n int64) error {
	if c.exchange == nil {
		return nil
	}
	return c.exchange.reserve(n)
}

// Grow reserves memory for n more bytes of the response, until the client has read it, and blocks while the budget is
// exhausted. Handlers whose responses may be much larger than the request call it as they proceed, and reject the rest
// of the request when it returns false, which means that the response would exceed MaxResponseBytes or the connection is
// closing. A few KB are free.
func (c *Ctx) Grow(n int) bool { return c.exchange == nil || c.exchange.grow(int64(n)) }

// Retain charges the connection for a message of n bytes that the handler has received after Park and will decode, such as the response to a
// forwarded request. The charge lasts until the response is written. If the principal has used up its share, Retain closes the connection
// and returns false.
func (c *Ctx) Retain(n int) bool { return c.exchange == nil || c.exchange.retain(int64(n)) }

// MaxResponseBytes returns how much memory one response may take: see Options.MaxResponseBytes.
func (c *Ctx) MaxResponseBytes() int { return cmp.Or(c.maxResponse, maxResponseBytes) }

// Keep charges the connection for n bytes of buffers in ConnState, which are dropped when it is idle. The largest n counts. If the
// principal has used up its share, Keep closes the connection and returns false.
func (c *Ctx) Keep(n int) bool { return c.exchange == nil || c.exchange.keep(int64(n)) }

// exchange is the part of a connection that a Ctx uses. Outside tests, *conn is the only implementation.
type exchange interface {
	releaseFrame() // idempotent
	park() (life, wait context.Context)
	scratch() []byte
	reserve(n int64) error
	grow(n int64) bool
	keep(n int64) bool
	retain(n int64) bool
	now() time.Time
}
