package server

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
)

// All goroutines of this package start here.

// acceptPause is the wait after accept failed, for example because there are no file descriptors left.
const acceptPause = 100 * time.Millisecond

// Run accepts and serves until ctx ends. Then it accepts no more, closes idle connections, lets requests in
// progress finish within StopTimeout, ends their context, and closes what is left. When it returns, no
// goroutine and no socket of the server is left. The error is nil unless Listen was not called.
func (s *Server) Run(ctx context.Context) error {
	s.mu.Lock()
	if s.listeners == nil && len(s.o.Listeners) > 0 {
		s.mu.Unlock()
		return errors.New("server: Run before Listen")
	}
	s.accepting = true
	for _, l := range s.listeners {
		s.acceptFrom(l)
	}
	s.mu.Unlock()
	var watch sync.WaitGroup
	watch.Go(s.watchParked)
	watch.Go(s.watchAbandoned)
	<-ctx.Done()
	s.stop()
	for _, l := range s.bound() {
		l.close()
	}
	s.acceptors.Wait()
	watch.Wait()
	s.admission.each(func(k *conn) { k.nc.SetReadDeadline(time.Unix(1, 0)) }) // the error for a closed connection does not matter

	finished := make(chan struct{})
	go func() {
		s.working.Wait()
		close(finished)
	}()
	patience := s.o.Clock.NewTimer(s.o.StopTimeout)
	defer patience.Stop()
	select {
	case <-finished:
	case <-patience.C():
	}
	s.reqEnd()
	patience.Reset(time.Second) // for handlers that respond because their context is done
	select {
	case <-finished:
	case <-patience.C():
		s.admission.each(func(k *conn) { k.socket.Close() })
		<-finished
	}
	return nil
}

// acceptFrom starts the goroutines of a listener. Call with mu held.
func (s *Server) acceptFrom(l *listener) {
	for _, socket := range l.sockets {
		s.acceptors.Go(func() { s.accept(l, socket) })
	}
}

// accept is the goroutine of one socket.
func (s *Server) accept(l *listener, socket net.Listener) {
	for {
		nc, err := socket.Accept()
		if s.isStopping() {
			if err == nil {
				nc.Close()
			}
			return
		}
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			s.warn("failed to accept connection", l.Name, err)
			clock.Sleep(s.reqCtx, s.o.Clock, acceptPause) //nolint:errcheck // the loop checks for a stop next
			continue
		}
		s.o.sizeBuffers(nc)
		if k := s.admit(l, nc); k != nil {
			s.working.Go(k.serve)
		}
	}
}

// closeLater closes a rejected connection after a pause.
func (s *Server) closeLater(nc net.Conn, pause time.Duration) {
	s.turnedAway.Add(1)
	s.working.Go(func() {
		clock.Sleep(s.stopCtx, s.o.Clock, pause) //nolint:errcheck // it is closed in any case
		nc.Close()
		s.turnedAway.Add(-1)
	})
}

// watchParked closes connections whose request has waited for IdleTimeout, and removes the quota usage of idle clients. It
// runs eight times per IdleTimeout. Connections that are waiting for their client enforce the timeout themselves.
func (s *Server) watchParked() {
	within := s.o.IdleTimeout
	for within > 0 && clock.Sleep(s.stopCtx, s.o.Clock, within/8+1) == nil {
		for _, k := range s.parkedSince(s.o.Clock.Now().Add(-within)) {
			k.drop()
		}
		if s.o.Quotas != nil {
			s.o.Quotas.Forget()
		}
	}
}

// abandonedAfter is how long a request waits before the server checks that its client is still connected, and the interval of the checks.
const abandonedAfter = time.Second

// watchAbandoned closes connections whose client has disconnected while its request waits. Nothing reads from such a connection.
// Polling from here costs a short wait nothing, whereas a pending read would cost each wait a goroutine.
func (s *Server) watchAbandoned() {
	for clock.Sleep(s.stopCtx, s.o.Clock, abandonedAfter) == nil {
		for _, k := range s.parkedSince(s.o.Clock.Now().Add(-abandonedAfter)) {
			if memnet.PeerClosed(k.socket.Conn) && k.parked.Load() != 0 && !k.paused.Load() {
				k.drop()
			}
		}
	}
}

// startWriter starts the goroutine that owns the write side while deferred responses are queued.
func (k *conn) startWriter() { go k.writeLate() }
