package testapi

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol"
)

// Reaction is what happens to an intercepted request. The zero Reaction is Pass.
type Reaction struct {
	delay    time.Duration
	applied  bool // the broker handles the request before the reaction is applied
	response kmsg.Response
	err      *kerr.Error
	drop     bool
	alter    func(req kmsg.Request, frame []byte) (altered []byte, whole bool) // rewrites the broker's response
	request  kmsg.Request                                                      // replaces the client's request; nil = unchanged
	shared   bool                                                              // affects only some partitions, so later hooks also see the request
}

// Pass lets the broker handle the request.
func Pass() Reaction { return Reaction{} }

// Respond sends resp instead of passing the request to the broker. resp gets the version of the request.
func Respond(resp kmsg.Response) Reaction { return Reaction{response: resp} }

// Fail sends an error instead of passing the request to the broker. The response contains the error wherever possible,
// also for each topic and partition in the request.
func Fail(err *kerr.Error) Reaction { return Reaction{err: err} }

// Drop closes the connection instead of passing the request to the broker.
func Drop() Reaction { return Reaction{drop: true} }

// After delays the reaction. Later requests on the same connection wait too.
func (r Reaction) After(d time.Duration) Reaction {
	r.delay = d
	return r
}

// Applied lets the broker handle the request before the reaction, so that the request takes effect without the client knowing.
func (r Reaction) Applied() Reaction {
	r.applied = true
	return r
}

// passes reports whether the broker's own response is sent.
func (r *Reaction) passes() bool {
	return r.response == nil && r.err == nil && !r.drop && r.alter == nil
}

// Request is a request that has arrived at a broker.
type Request struct {
	Broker   int32  // node.id
	ClientID string // "" = none
	kmsg.Request

	node       *node
	client     net.Addr
	connection uint64 // connection id; later connections have higher ids
}

// host is the client's address without the port.
func (r *Request) host() string {
	host, _, _ := net.SplitHostPort(r.client.String())
	return host
}

// hooks are the functions that see requests before the brokers do. While there are none, they cost three atomic loads per request.
type hooks struct {
	list atomic.Pointer[[]*hook]
	mu   sync.Mutex // protects changes of list

	progress progress
	stopping atomic.Bool // the brokers are stopping for an immediate restart
	restored atomic.Bool // the brokers' data was restored or reset, so clients may have stale state
}

type hook struct {
	turn chan struct{} // a mutex as a channel with one slot, because synctest does not advance the time while a goroutine waits for a sync.Mutex
	f    func(*Request) Reaction
	once bool
	late bool // only alters responses, including those to earlier requests
	done bool // protected by turn
}

// Intercept calls f for every request to a client listener, until remove is called. If there are several functions, the first
// one that does not return Pass decides. With once, f is removed after the first request that it does not simply pass. f is
// called for one request at a time and must not change it or keep it.
func (c *Control) Intercept(f func(*Request) Reaction, once bool) (remove func()) {
	return c.add(&hook{f: f, once: once})
}

func (c *Control) add(h *hook) (remove func()) {
	h.turn = make(chan struct{}, 1)
	c.hooks.change(func(list []*hook) []*hook { return append(list, h) })
	return func() {
		c.hooks.change(func(list []*hook) []*hook {
			return slices.DeleteFunc(list, func(other *hook) bool { return other == h })
		})
	}
}

func (h *hooks) change(f func([]*hook) []*hook) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var list []*hook
	if old := h.list.Load(); old != nil {
		list = slices.Clone(*old)
	}
	if list = f(list); len(list) == 0 {
		h.list.Store(nil)
		return
	}
	h.list.Store(&list)
}

// around returns a function that wraps the dispatcher of a node's client listeners with the hooks.
func (h *hooks) around(n *node) func(server.Dispatcher) server.Dispatcher {
	return func(broker server.Dispatcher) server.Dispatcher { return &dispatcher{h, n, broker} }
}

type dispatcher struct {
	hooks  *hooks
	node   *node
	broker server.Dispatcher
}

// Lookup implements server.Dispatcher.
func (d *dispatcher) Lookup(key int16, controller bool) (*server.Row, bool) {
	row, ok := d.broker.Lookup(key, controller)
	list, watched, restored := d.hooks.list.Load(), d.hooks.progress.on.Load(), d.hooks.restored.Load()
	if !ok || list == nil && !watched && !restored && key != fetchKey && key != metadataKey {
		return row, ok
	}
	seen := *row
	seen.Handle = func(c *server.Ctx, req kmsg.Request) server.Response {
		r := Request{Broker: d.node.id, Request: req, node: d.node, client: c.Client, connection: c.Conn.ID}
		if c.Header.ClientID != nil {
			r.ClientID = *c.Header.ClientID
		}
		if restored {
			forgetEpochs(&r)
		}
		if watched {
			defer d.hooks.progress.begin(&r)()
		}
		var reply server.Response
		if list != nil {
			reply = handle(*list, c, &r, row.Handle)
		} else {
			reply = row.Handle(c, req)
		}
		if key == metadataKey && d.hooks.stopping.Load() { // the response may list no brokers, and librdkafka would trust it
			return server.Close(context.Canceled) // this error is not logged
		}
		if restored {
			reply = joinAgain(reply)
		}
		if now := d.hooks.list.Load(); key == fetchKey && now != nil && now != list {
			reply = alterLate(*now, list, c, &r, reply)
		}
		return reply
	}
	return &seen, true
}

const (
	fetchKey    = 1 // the only request that may still be pending when a test adds a fault
	metadataKey = 3
)

// alterLate lets hooks that were added while the request waited for records alter the response.
func alterLate(now []*hook, before *[]*hook, c *server.Ctx, req *Request, reply server.Response) server.Response {
	for _, h := range now {
		if !h.late || before != nil && slices.Contains(*before, h) {
			continue
		}
		if r := h.ask(req); r.alter != nil {
			return r.instead(c, req)(reply)
		}
	}
	return reply
}

// handle passes the request to each hook, and then to the broker unless a hook responds.
func handle(list []*hook, c *server.Ctx, req *Request, broker func(*server.Ctx, kmsg.Request) server.Response) server.Response {
	for i, h := range list {
		r := h.ask(req)
		if r.delay > 0 {
			_ = clock.Sleep(c.Hold(), clock.Machine, r.delay) // it ends early when the broker stops
		}
		if r.passes() {
			continue
		}
		instead := r.instead(c, req)
		if !r.applied {
			return instead(server.None())
		}
		next, later := *req, list[i+1:]
		if r.request != nil {
			next.Request = r.request
		}
		if !r.shared {
			later = nil
		}
		given := handle(later, c, &next, broker)
		if given.IsLater() {
			return server.Later(func(ctx context.Context) server.Response { return instead(given.Resolve(ctx)) })
		}
		return instead(given)
	}
	return broker(c, req.Request)
}

func (h *hook) ask(req *Request) Reaction {
	h.turn <- struct{}{}
	defer func() { <-h.turn }()
	if h.done {
		return Pass()
	}
	r := h.f(req)
	h.done = h.once && (r.delay > 0 || !r.passes())
	return r
}

var errDropped = errors.New("dropped by the test")

// instead returns a function that derives the client's response from the broker's. That function no longer uses c or the
// request's frame.
func (r Reaction) instead(c *server.Ctx, req *Request) func(given server.Response) server.Response {
	produce, ok := req.Request.(*kmsg.ProduceRequest)
	noResponse := ok && produce.Acks == 0
	correlation := c.Header.CorrelationID
	resp := r.response
	if r.err != nil {
		resp = failureOf(req.Request, r.err.Code)
	} else if resp != nil {
		resp.SetVersion(req.GetVersion())
	}
	return func(given server.Response) server.Response {
		if r.alter != nil && given.Err() == nil && !given.IsNone() {
			frame, err := encode(correlation, given)
			if err != nil {
				return server.Close(err)
			}
			altered, whole := r.alter(req.Request, frame)
			if whole {
				return server.Prepared(altered)
			}
			return server.CloseMidFrame(altered, errDropped)
		}
		release(given)
		switch {
		case r.drop:
			return server.Close(errDropped)
		case noResponse:
			return server.None()
		case resp != nil:
			return server.Reply(resp)
		}
		return given
	}
}

// encode returns the frame that the server would send for a.
func encode(correlation int32, a server.Response) ([]byte, error) {
	if resp := a.Message(); resp != nil {
		if frame := protocol.AppendResponse(nil, correlation, resp); frame != nil {
			return frame, nil
		}
		return nil, protocol.ErrTooLong
	}
	defer release(a)
	head, cuts, bodies := a.Splice()
	var frame []byte
	from := 0
	for i, cut := range cuts {
		frame = append(frame, head[from:cut]...)
		from = cut
		if bodies[i] == nil {
			continue
		}
		at := len(frame)
		frame = append(frame, make([]byte, bodies[i].Len())...)
		if _, err := bodies[i].ReadAt(frame[at:], 0); err != nil {
			return nil, fmt.Errorf("the response cannot be read: %w", err)
		}
	}
	frame = append(frame, head[from:]...)
	binary.BigEndian.PutUint32(frame[4:], uint32(correlation)) // a prepared response has another request's correlation id
	return frame, nil
}

func release(a server.Response) {
	_, _, bodies := a.Splice()
	for _, b := range bodies {
		if b != nil {
			b.Release()
		}
	}
}
