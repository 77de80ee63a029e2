package server

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Estimates of a connection's memory in bytes, for Options.Connections.
const (
	connBytes    = 12 << 10 // its goroutine and structs, and prepaidBytes
	tlsBytes     = 24 << 10
	prepaidBytes = 2 << 10  // a use of memory up to this size is not charged separately
	keptBytes    = 16 << 10 // a useRequest charge up to this size is kept for the next request

	hugeRequest   = 1 << 20 // from this decoded size on a request is charged even if it does not wait
	hugeExpansion = 4       // multiplier of a huge request's charge, to cover its response and the handler's data
	unreadBytes   = 8 << 10 // a larger write buffer is charged while it is written
	lateBytes     = 512     // base cost of a deferred response; lateExpansion times its decoded request is added
	lateExpansion = 6
)

// unauthenticated is the owner that a connection is charged to until its client has authenticated or, on a listener without
// authentication, has sent a request.
const unauthenticated = "An unauthenticated client"

// use is a category of connection memory.
type use uint8

const (
	useBase    use = iota
	useNames       // client id, software name and version, the state of a SASL exchange
	useReading     // the pooled read buffer
	useScratch     // see Ctx.Keep
	useLate        // the queue of deferred responses
	useRequest     // a request that waits, or is huge
	uses
)

// memory records the bytes that a connection is charged, by category. Each use is a high-water mark until the connection is
// idle, so that a steady stream of requests does not touch the budget. It belongs to the connection's goroutine; owner and
// trusted are constant once conn.known is set.
type memory struct {
	owner   string
	trusted bool // possibly another node or an administrator: charged, but never rejected
	charged [uses]int64
	decoded int64 // size of the current request
	pinned  int64 // size of its released frame, which its byte fields keep from being collected; also see Ctx.Retain
}

// ownerOn returns the name under which a principal's connections to a listener are charged. Controller and inter-broker
// listeners have separate shares, because nodes and clients may all be User:ANONYMOUS.
func ownerOn(l *listener, principal string, lim Limits) string {
	if l.Controller || l.Name == lim.InterBrokerListener {
		return principal + " on " + l.Name
	}
	return principal
}

// greeting returns the initial charge of a new connection. It includes the memory needed for authentication, so that
// authentication cannot fail because other unauthenticated connections have used up their share.
func greeting(l *listener, lim Limits) memory {
	m := memory{owner: ownerOn(l, unauthenticated, lim)}
	m.charged[useBase], m.charged[useReading], m.charged[useNames] = connBytes, activeReadBytes, keptBytes
	if l.Security != nil && l.Security.TLS != nil {
		m.charged[useBase] += tlsBytes
	}
	return m
}

func (m *memory) total() (n int64) {
	for _, bytes := range m.charged {
		n += bytes
	}
	return n
}

// identify charges the connection to its principal, as soon as that is known. An error closes the connection.
func (k *conn) identify() error {
	if k.known.Load() || k.auth.pending() {
		return nil
	}
	b, m := k.server.o.Connections, &k.memory
	owner, base := ownerOn(k.listener, k.ctx.Principal, k.server.o.Limits()), m.charged[useBase]
	k.releaseMemory()
	m.trusted = (k.listener.Controller || k.ctx.Access != nil) &&
		k.ctx.AuthorizedQuietly(kmsg.ACLOperationClusterAction, kmsg.ACLResourceTypeCluster, ClusterName)
	if !m.trusted {
		if err := b.Check(owner, base); err != nil {
			return err
		}
	}
	b.Add(owner, base)
	m.owner, m.charged[useBase] = owner, base
	k.known.Store(true)
	return nil
}

// extend returns an error unless the connection may have n more bytes.
func (k *conn) extend(n int64) error {
	if k.memory.trusted {
		return nil
	}
	return k.server.o.Connections.Extend(k.memory.owner, n)
}

// need raises the charge for a use to n bytes. After an error the connection must be closed.
func (k *conn) need(u use, n int64) error {
	if n <= max(prepaidBytes, k.memory.charged[u]) {
		return nil
	}
	return k.raise(u, n)
}

func (k *conn) raise(u use, n int64) error {
	m := &k.memory
	if err := k.extend(n - m.charged[u]); err != nil {
		return err
	}
	k.server.o.Connections.Add(m.owner, n-m.charged[u])
	m.charged[u] = n
	return nil
}

// needOrDrop is need for callers that can't return an error. It reports whether the connection stays open.
func (k *conn) needOrDrop(u use, n int64) bool {
	err := k.need(u, n)
	if err != nil {
		k.server.warn("connection closed", k.ctx.Client.String(), err)
		k.drop()
	}
	return err == nil
}

func (k *conn) keep(n int64) bool { return k.needOrDrop(useScratch, n) }

func (k *conn) retain(n int64) bool {
	k.memory.pinned += hugeExpansion * n
	return k.needOrDrop(useRequest, k.memory.waiting())
}

// waiting returns the charge of the current request while it waits. Its size is doubled for the handler's copies.
func (m *memory) waiting() int64 { return 2*m.decoded + m.pinned }

func (k *conn) free(u use) {
	k.server.o.Connections.Add(k.memory.owner, -k.memory.charged[u])
	k.memory.charged[u] = 0
}

func (k *conn) releaseMemory() {
	k.server.o.Connections.Add(k.memory.owner, -k.memory.total())
	clear(k.memory.charged[:])
}

// hasBuffers reports whether shrink would free something.
func (k *conn) hasBuffers() bool {
	return k.in.active.Pooled() || k.memory.charged[useScratch]+k.memory.charged[useRequest] > 0
}

// shrink frees the buffers of an idle connection.
func (k *conn) shrink() {
	k.in.shrink()
	if k.memory.charged[useScratch] > 0 {
		k.state.Fetch, k.state.Produce = nil, nil
	}
	k.free(useScratch)
	k.free(useRequest)
	if k.known.Load() {
		k.free(useReading)
	}
	if !k.lateActive() {
		k.free(useLate)
	}
}

// names returns the total length of the client id, software name and software version that the connection keeps.
func (k *conn) names() int64 {
	n := len(k.state.SoftwareName) + len(k.state.SoftwareVersion)
	if id := k.ctx.Header.ClientID; id != nil {
		n += len(*id)
	}
	return int64(n)
}

var errDisplaced = errors.New("it had not authenticated when a new connection needed its memory")

// displace removes and returns the oldest unauthenticated connection of the IP address that has the most of them, among those
// charged to the same owner as new connections of l. It returns nil if there is none. The caller closes the connection.
func (a *admission) displace(l *listener, lim Limits) (oldest *conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	owner, byIP := ownerOn(l, unauthenticated, lim), map[string]int{}
	var candidates []*conn
	for k := range a.all {
		if !k.known.Load() && (k.listener == l || ownerOn(k.listener, unauthenticated, lim) == owner) {
			candidates = append(candidates, k)
			byIP[k.ip]++
		}
	}
	for _, k := range candidates {
		if oldest == nil || byIP[k.ip] > byIP[oldest.ip] || byIP[k.ip] == byIP[oldest.ip] && k.state.ID < oldest.state.ID {
			oldest = k
		}
	}
	if oldest != nil {
		a.removeLocked(oldest)
	}
	return oldest
}

// findMemory reports whether a new connection of l may be charged m. If unauthenticated connections have used up their share, one of
// them is closed for it.
func (s *Server) findMemory(l *listener, m *memory, lim Limits) bool {
	if s.o.Connections.Check(m.owner, m.total()) == nil {
		return true
	}
	k := s.admission.displace(l, lim)
	if k != nil {
		s.warn("connection closed", k.ip, errDisplaced)
		k.drop()
	}
	return k != nil || l.Controller
}
