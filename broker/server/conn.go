package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/bufpool"
	"github.com/dohle-io/dohle/internal/panics"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/security"
)

// conn is one connection. Its goroutine owns everything except what mu guards, and except out while there is a writer
// goroutine.
type conn struct {
	server   *Server
	listener *listener
	socket   *socket
	nc       net.Conn // socket, or TLS above it
	ip       string
	auth     *authState // nil: the listener has no SASL

	state ConnState
	ctx   Ctx
	in    inbox
	out   outbox

	memory memory
	usage  usage
	frame  bufpool.Buffer // a frame beyond the read buffer; zero otherwise
	grant  grant          // budget held by the current request and its response
	grown  responseMemory // the response's share
	head   bufpool.Buffer // buffer that scratch returned for the current request

	lastActive atomic.Int64 // unix nanoseconds, for choosing which connection a full broker closes
	accepted   time.Time
	known      atomic.Bool // the client has authenticated, or sent a request where that is not required
	parkState
	lateState
}

// parkState lets other goroutines end the wait of this connection's request. The contexts are made at the first wait.
type parkState struct {
	parked     atomic.Int64 // unix nanoseconds at which the request began to wait; 0 = it does not wait
	paused     atomic.Bool  // the wait is a pause between requests: those that the client sent before it disconnected are still handled
	dropped    atomic.Bool
	life, wait context.Context // both are canceled when the connection closes, and wait also when the server begins to stop
	end        func()          // cancels both contexts; set before parked is set
}

// lateState is the queue of deferred responses, see late_response.go.
type lateState struct {
	mu      sync.Mutex
	queue   []lateResponse
	queued  int64         // bytes of queue
	writing bool          // the writer goroutine lives and owns out
	drained chan struct{} // closed when the writer goroutine exits
	failed  error         // why the writer failed; the connection is closed then

	lateCtx    context.Context // created for the first deferred response; ends with the connection
	lateCancel context.CancelFunc
}

var (
	errNotServed = errors.New("API not enabled on this listener")
	errVersion   = errors.New("unsupported API version")
	errDecode    = errors.New("malformed request")
	errLateKind  = errors.New("only pipelined requests may have a deferred response")
)

func newConn(s *Server, l *listener, nc net.Conn, ip string, id uint64) *conn {
	k := &conn{server: s, listener: l, socket: &socket{Conn: nc, server: s}, ip: ip, state: ConnState{ID: id}}
	k.nc = l.Security.accepted(k.socket)
	k.in.buf = k.in.small[:]
	k.grant.budget = s.o.Budget
	k.accepted = s.o.Clock.Now()
	k.lastActive.Store(k.accepted.UnixNano())
	k.ctx = Ctx{Listener: l.Name, Controller: l.Controller, Principal: security.Anonymous, Client: nc.RemoteAddr(), Host: ip,
		Access: s.o.Access, Conn: &k.state, Context: s.requestContext(), exchange: k, usage: &k.usage, maxResponse: s.o.MaxResponseBytes}
	return k
}

// serve reads and handles requests until the connection ends, and cleans up.
func (k *conn) serve() {
	err := k.loop()
	k.server.reportPanic(k, err)
	k.releaseFrame()
	k.releaseResponse()
	k.endLate(err)
	if k.end != nil {
		k.end()
	}
	if !k.writerFailed() {
		k.flushOwn() // responses to earlier requests
	}
	if errors.Is(err, errAuthFailed) {
		k.letRead()
	}
	k.out.Put(keepResponseBytes)
	k.in.shrink()
	k.socket.ending.Store(true) // sending the TLS close_notify must not block for long
	k.nc.Close()
	k.releaseMemory()
	k.server.closed(k, err)
}

// loop returns why the connection ends.
func (k *conn) loop() (err error) {
	defer panics.Recover(&err)
	if err := k.secure(); err != nil {
		return err
	}
	if k.auth == nil {
		k.listener.counts.authenticated.Add(1)
	}
	for {
		frame, err := k.nextFrame()
		if err != nil {
			return err
		}
		if err := k.handle(frame); err != nil {
			return err
		}
		if k.memory.charged[useRequest] > keptBytes {
			k.free(useRequest)
		}
		if k.auth != nil {
			if err := k.identify(); err != nil {
				return err
			}
		}
		if err := k.need(useNames, k.names()); err != nil {
			return err
		}
	}
}

// handle decodes one request, runs its handler and writes or queues the response. An error closes the connection.
func (k *conn) handle(frame []byte) error {
	defer k.releaseFrame()
	if k.auth != nil && k.auth.stage == authExchangeRaw {
		return k.rawToken(frame)
	}
	header, body, err := protocol.ParseRequestHeader(frame)
	if err != nil {
		return fmt.Errorf("%w: %w", errDecode, err)
	}
	if err := k.auth.admits(&header, k.server.o.Clock.Now()); err != nil {
		return err
	}
	if k.auth.interrupts(&header) {
		return k.rejectInterruption(header, body)
	}
	row, ok := k.server.o.Dispatcher.Lookup(header.Key, k.listener.Controller)
	if !ok {
		return fmt.Errorf("%w: %s version %d client %s", errNotServed, protocol.NameOf(header.Key), header.Version, shortened(header.ClientID))
	}
	if !row.Pipelined {
		if err := k.awaitLate(); err != nil {
			return err
		}
	}
	k.ctx.Header, k.ctx.Now = header, k.server.o.Clock.Now()
	if turnAway := k.server.o.BeforeRequest; turnAway != nil {
		if err := turnAway(); err != nil {
			return err
		}
	}
	if wait := k.server.o.Wait; wait != nil {
		k.await(wait(k.ctx.Now))
	}
	if header.Version < row.Min || header.Version > row.Max {
		if row.Unsupported == nil {
			return fmt.Errorf("%w: %s version %d client %s", errVersion, row.Name, header.Version, shortened(header.ClientID))
		}
		return k.respond(header.CorrelationID, row.Unsupported(&k.ctx))
	}
	if err := k.identify(); err != nil {
		return err
	}
	req, err := k.decode(header, body)
	if err != nil {
		return err
	}
	k.server.requests.Add(1)
	k.ctx.Authenticating = k.auth.pending()
	limited := k.limited(len(frame))
	k.ctx.times = k.server.o.Requests.of(header.Key)
	a, ok := k.handleAuthRequest(req)
	if !ok {
		a = row.Handle(&k.ctx, req)
		k.auth.responded(a)
	}
	if k.parked.Load() != 0 {
		k.parked.Store(0)
	}
	if a.kind == responseLater && !row.Pipelined {
		return errLateKind
	}
	a.times, a.received, a.line = k.ctx.times, k.ctx.Now, k.aboutRequest(row)
	k.releaseFrame()
	if !limited {
		return k.respond(header.CorrelationID, a)
	}
	pause := k.charge(req, a)
	a.throttle = int32(pause.Milliseconds())
	if err := k.respond(header.CorrelationID, a); err != nil || pause == 0 {
		return err
	}
	k.mute(pause)
	return nil
}

// decode checks a request against its schema, reserves the memory that it needs, and decodes it.
func (k *conn) decode(header protocol.RequestHeader, body []byte) (kmsg.Request, error) {
	cost, err := protocol.RequestCost(header, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %s version %d: %w", errDecode, protocol.NameOf(header.Key), header.Version, err)
	}
	if k.memory.decoded, k.memory.pinned = cost, 0; cost >= hugeRequest {
		if err := k.need(useRequest, hugeExpansion*cost); err != nil {
			return nil, err
		}
	}
	if err := k.reserve(cost); err != nil {
		return nil, err
	}
	req, err := protocol.DecodeChecked(header, body)
	if err != nil {
		k.server.faults.Add(1) // RequestCost missed this: either package protocol caught a panic, or a schema is wrong
		return nil, fmt.Errorf("%w: %s version %d: %w", errDecode, protocol.NameOf(header.Key), header.Version, err)
	}
	return req, nil
}

// aboutRequest starts the request log line for the current request. It returns nil if request logging is disabled.
func (k *conn) aboutRequest(row *Row) *zerolog.Event {
	line := k.server.o.RequestLog.Debug()
	if line == nil {
		return nil
	}
	h := &k.ctx.Header
	return line.Str("request", row.Name).Int16("version", h.Version).Int32("correlation", h.CorrelationID).Str("client", shortened(h.ClientID)).
		Str("principal", k.ctx.Principal).Str("host", k.ip).Str("listener", k.listener.Name)
}

// await returns when ready is closed or nil, or when the connection or the server ends.
func (k *conn) await(ready <-chan struct{}) {
	if ready == nil {
		return
	}
	k.paused.Store(true)
	defer k.paused.Store(false)
	life, _ := k.park()
	select {
	case <-ready:
	case <-life.Done():
	}
	k.parked.Store(0)
}

// respond writes a, or queues it behind deferred responses.
func (k *conn) respond(correlationID int32, a Response) error {
	if k.lateActive() || a.kind == responseLater {
		return k.enqueue(lateResponse{correlationID: correlationID, response: a})
	}
	err := k.write(correlationID, a)
	k.head.Put(keepResponseBytes)
	k.releaseResponse()
	return err
}

// responseMemory is the memory reserved for a response by Ctx.Grow.
type responseMemory struct {
	size int64 // of the response so far
	held int64 // of the budget: size rounded up to steps; 0 while the response is small
}

const (
	growStep         = 64 << 10
	maxResponseBytes = 128 << 20
)

func (k *conn) grow(n int64) bool {
	g := &k.grown
	if g.size+n > int64(k.server.o.MaxResponseBytes) {
		return false
	}
	g.size += n
	if g.size < growStep || g.size <= g.held {
		return true
	}
	more := (g.size/growStep+1)*growStep - g.held
	if k.reserve(more) != nil {
		return false
	}
	g.held += more
	return true
}

// releaseResponse releases the memory that a response reserved as it grew, once it is written or will not be.
func (k *conn) releaseResponse() {
	if k.grown.size > 0 {
		k.grant.giveBack(k.grown.held)
		k.grown = responseMemory{}
	}
}

// reserve takes n bytes of the budget for the current request, flushing before it waits.
func (k *conn) reserve(n int64) error {
	if k.grant.held == 0 {
		k.grant.owner = k.memory.owner
	}
	if n <= 0 || k.grant.tryTake(n) {
		return nil
	}
	k.flushOwn()
	err := k.grant.take(k.ctx.Context, k.server.o.Clock, n)
	k.in.frameBegan = time.Time{}
	return err
}

// flushOwn flushes when this goroutine owns the write side. A failed write shows at the next read or write.
func (k *conn) flushOwn() {
	if k.lateActive() || len(k.out.B) == 0 {
		return
	}
	if err := k.flush(); err != nil {
		k.socket.Close()
	}
}

// The methods of exchange, for Ctx.

func (k *conn) releaseFrame() {
	k.grant.giveBack(k.grant.held - k.grown.held)
	k.memory.pinned += int64(len(k.frame.B))
	k.frame.Free()
}

func (k *conn) park() (life, wait context.Context) {
	if u := &k.usage; u.client != nil && u.busy == 0 {
		u.busy = max(k.now().Sub(u.began), 1)
	}
	k.flushOwn()
	k.markParked(k.ctx.Now)
	k.needOrDrop(useRequest, k.memory.waiting())
	return k.life, k.wait
}

// markParked records when the request began to wait. The connection's goroutine sets parked to 0 afterwards.
func (k *conn) markParked(since time.Time) {
	k.makeContexts()
	k.parked.Store(since.UnixNano())
	if k.dropped.Load() {
		k.end()
	}
}

func (k *conn) makeContexts() {
	if k.end != nil {
		return
	}
	var endLife, endWait context.CancelFunc
	k.life, endLife = context.WithCancel(k.server.requestContext())
	k.wait, endWait = context.WithCancel(k.server.stopCtx)
	k.end = func() { endLife(); endWait() }
}

// drop closes the connection from another goroutine and ends the wait of its request.
func (k *conn) drop() {
	k.dropped.Store(true)
	k.socket.Close()
	if k.parked.Load() != 0 {
		k.end()
	}
}

func (k *conn) scratch() []byte {
	if k.head.B == nil {
		k.head = bufpool.Get(flushBytes)
	}
	return k.head.B[:0]
}

// shortened cuts a client id to the length that a log line shows.
func shortened(clientID *string) string {
	if clientID == nil {
		return ""
	}
	return (*clientID)[:min(len(*clientID), 64)]
}

// expectedClose reports whether a connection ended in an ordinary way, which is not logged: closed by the client, idle,
// or because the server stops.
func expectedClose(err error) bool {
	return err == nil || errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, errIdle) || errors.Is(err, errStopping) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, context.Canceled)
}
