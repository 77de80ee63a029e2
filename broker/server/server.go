package server

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dohle-io/dohle/internal/panics"
	"github.com/dohle-io/dohle/internal/quota"
)

// Server is a set of listeners with their connections. Call New, Listen and Run, once each. A node with a controller
// listener and client listeners has two servers, because the controller listener opens first; they may share a Budget.
type Server struct {
	o Options

	mu        sync.Mutex // guards the next two fields, and prevents adding a listener after a stop
	listeners []*listener
	accepting bool // Run has begun: a listener that is added accepts at once
	acceptors sync.WaitGroup

	admission admission
	arrivals  connectionRates
	quiet     limitedLog
	panicked  limitedLog
	others    sync.Map // text of an otherProtocol → *limitedLog

	turnedAway atomic.Int32 // connections that closeLater holds

	nextID   atomic.Uint64
	requests atomic.Int64
	faults   atomic.Int64

	stopCtx context.Context // ends when Run's context ended
	stop    context.CancelFunc
	reqCtx  context.Context // of handlers; outlives stopCtx by at most StopTimeout
	reqEnd  context.CancelFunc
	working sync.WaitGroup // connections
}

// New returns a server that does not listen yet.
func New(o Options) *Server {
	o.defaults()
	s := &Server{o: o, admission: newAdmission(), quiet: limitedLog{pause: warnInterval}, panicked: limitedLog{pause: warnInterval}}
	s.arrivals = connectionRates{clock: o.Clock, began: o.Clock.Now(), rates: map[string]*quota.Rate{}}
	s.stopCtx, s.stop = context.WithCancel(context.Background())
	s.reqCtx, s.reqEnd = context.WithCancel(context.Background())
	return s
}

// Listen binds every listener. Connections queue in the kernel until Run accepts them. On an error nothing
// stays bound.
func (s *Server) Listen() error {
	for _, l := range s.o.Listeners {
		if err := s.Add(l); err != nil {
			s.Close()
			s.mu.Lock()
			defer s.mu.Unlock()
			s.listeners = nil
			return err
		}
	}
	return nil
}

// Add binds one more listener. While the server runs, it accepts connections at once.
func (s *Server) Add(l Listener) error {
	bound, err := s.bind(l)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isStopping() {
		bound.close()
		return errStopping
	}
	s.listeners = append(s.listeners, bound)
	if s.accepting {
		s.acceptFrom(bound)
	}
	return nil
}

// Remove unbinds a listener and closes its connections.
func (s *Server) Remove(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listeners = slices.DeleteFunc(s.listeners, func(l *listener) bool {
		if l.Name != name {
			return false
		}
		l.close()
		s.admission.each(func(k *conn) {
			if k.listener == l {
				k.drop()
			}
		})
		return true
	})
	s.admission.wake()
}

// LimitsChanged makes connections that wait for admission check Options.Limits again.
func (s *Server) LimitsChanged() { s.admission.wake() }

// Close unbinds the listeners of a server on which Listen was called but not Run; Run unbinds them itself. Addrs is not affected.
func (s *Server) Close() {
	for _, l := range s.bound() {
		l.close()
	}
	s.stop()
	s.reqEnd()
}

// bound returns a snapshot of the current listeners.
func (s *Server) bound() []*listener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.listeners)
}

// Addrs returns what was bound, by listener name: the first socket is the one to advertise.
func (s *Server) Addrs() map[string][]net.Addr {
	addrs := map[string][]net.Addr{}
	for _, l := range s.bound() {
		for _, socket := range l.sockets {
			addrs[l.Name] = append(addrs[l.Name], socket.Addr())
		}
	}
	return addrs
}

// Port returns the port that a listener is bound to, 0 when it is not.
func (s *Server) Port(name string) int {
	for _, l := range s.bound() {
		if l.Name == name {
			return portOf(l.sockets[0].Addr())
		}
	}
	return 0
}

// Stats are counts since the start, for metrics and tests.
type Stats struct {
	Connections    int   // open now
	Requests       int64 // decoded
	DecodingFaults int64 // requests that passed validation but failed to decode, which is a bug
	BudgetUsed     int64 // bytes
}

// ListenerStats are counts of one listener since the start.
type ListenerStats struct {
	Connections   int   // open now
	Accepted      int64 // connections
	Authenticated int64 // connections that authenticated, or that need no authentication
	AuthFailed    int64 // failed authentications and TLS handshakes
}

// Listeners returns the counts of each listener, by name.
func (s *Server) Listeners() map[string]ListenerStats {
	all := map[string]ListenerStats{}
	open := s.admission.countByListener()
	for _, l := range s.bound() {
		all[l.Name] = ListenerStats{open[l.Name], l.counts.accepted.Load(), l.counts.authenticated.Load(), l.counts.authFailed.Load()}
	}
	return all
}

// Stats returns the counts now.
func (s *Server) Stats() Stats {
	return Stats{Connections: s.admission.count(), Requests: s.requests.Load(), DecodingFaults: s.faults.Load(), BudgetUsed: s.o.Budget.Used()}
}

func (s *Server) requestContext() context.Context { return s.reqCtx }

func (s *Server) isStopping() bool { return s.stopCtx.Err() != nil }

// admit creates a conn for a newly accepted socket. It waits while the broker or the listener is at its connection limit. It
// returns nil if it has closed the socket instead.
func (s *Server) admit(l *listener, nc net.Conn) *conn {
	ip := hostOf(nc.RemoteAddr())
	if !s.pace(l, nc, ip) {
		return nil
	}
	lim := s.o.Limits()
	m := greeting(l, lim)
	if !s.findMemory(l, &m, lim) {
		nc.Close()
		return nil
	}
	for {
		changed := s.admission.change()
		k, evict, v := s.admission.admit(l, ip, s.o.Limits(), s.o.Clock.Now(), func() *conn {
			return newConn(s, l, nc, ip, s.nextID.Add(1))
		})
		switch v {
		case admitted:
			l.counts.accepted.Add(1)
			k.memory = m
			s.o.Connections.Add(m.owner, m.total())
			if evict != nil {
				evict.drop()
			}
			return k
		case rejected:
			nc.Close()
			s.warn("too many connections from one address", ip, nil)
			return nil
		case full:
			again := s.o.Clock.NewTimer(time.Second) // by then an unauthenticated connection may be overdue and can be evicted
			select {
			case <-again.C():
			case <-changed:
				if l.closed.Load() {
					nc.Close()
					return nil
				}
			case <-s.stopCtx.Done():
				nc.Close()
				return nil
			}
			again.Stop()
		}
	}
}

// CloseConnections closes all present connections, also those whose handler does not return. Clients may connect again.
func (s *Server) CloseConnections() { s.admission.each((*conn).drop) }

// parkedSince returns the connections whose request has been waiting since before, or longer.
func (s *Server) parkedSince(before time.Time) (parked []*conn) {
	s.admission.each(func(k *conn) {
		if since := k.parked.Load(); since != 0 && since <= before.UnixNano() {
			parked = append(parked, k)
		}
	})
	return parked
}

// closed removes a connection, logs why it ended, and calls ConnectionClosed.
func (s *Server) closed(k *conn, cause error) {
	s.admission.remove(k)
	if !expectedClose(cause) && !errors.Is(cause, errStopping) {
		s.warn("connection closed", k.ctx.Client.String(), cause)
	} else if line := s.o.Log.Debug(); line != nil {
		line.Str("client", k.ctx.Client.String()).Str("listener", k.listener.Name).AnErr("cause", cause).Msg("connection ended")
	}
	if s.o.ConnectionClosed != nil {
		s.o.ConnectionClosed(&k.state, k.listener.Name, k.listener.Controller)
	}
}

// reportPanic logs err with its stack if it is a recovered panic, at most once in warnInterval.
func (s *Server) reportPanic(k *conn, err error) {
	p, ok := errors.AsType[*panics.Error](err)
	if !ok {
		return
	}
	if _, ok := s.panicked.allow(s.o.Clock.Now()); ok {
		s.o.Log.Error().Err(p).Str("host", k.ip).Bytes("stack", p.Stack).Msg("failed to handle a request because of a bug; closing its connection")
	}
}

// warn logs one short line about a client: at most one in warnInterval, and one about each other protocol in
// otherProtocolInterval.
func (s *Server) warn(what, client string, cause error) {
	skipped, ok := s.limitFor(cause).allow(s.o.Clock.Now())
	if !ok {
		return
	}
	text := ""
	if cause != nil {
		text = cause.Error()
		text = text[:min(len(text), 300)]
	}
	line := s.o.Log.Warn().Str("client", client)
	if text != "" {
		line.Str("cause", text)
	}
	if skipped > 0 {
		line.Int64("skipped", skipped) // lines left out since the last one
	}
	line.Msg(what)
}
