package server

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/dohle-io/dohle/internal/panics"
)

// lateResponse is a queued response: one created by Later, or an immediate one that must not overtake it.
type lateResponse struct {
	correlationID int32
	response      Response
	bytes         int64 // estimated memory
}

// While the queue is empty there is no writer goroutine, and the connection's goroutine owns out. Otherwise the writer
// goroutine owns out: it waits for each response in order, writes it, and exits when the queue is empty and everything
// is flushed. Both changes happen under mu, so that out always has one owner.

// lateActive reports whether there is a writer goroutine. Only the connection's goroutine starts one.
func (l *lateState) lateActive() bool {
	if l.lateCtx == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writing
}

func (l *lateState) writerFailed() bool {
	if l.lateCtx == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed != nil
}

// enqueue adds a to the writer's queue and starts the writer if there is none. It waits while the queue is full.
func (k *conn) enqueue(a lateResponse) error {
	if k.lateCtx == nil {
		k.makeContexts()
		k.lateCtx, k.lateCancel = context.WithCancel(k.life)
	}
	k.mu.Lock()
	full, queued := len(k.queue) >= k.server.o.MaxLate, k.queued
	k.mu.Unlock()
	a.bytes = lateBytes + lateExpansion*k.memory.decoded
	if err := k.need(useLate, queued+a.bytes); err != nil {
		a.response.release()
		return err
	}
	if full {
		if err := k.awaitLate(); err != nil {
			a.response.release()
			return err
		}
	}
	k.mu.Lock()
	if k.failed != nil {
		err := k.failed
		k.mu.Unlock()
		a.response.release()
		return err
	}
	k.queue, k.queued = append(k.queue, a), k.queued+a.bytes
	start := !k.writing
	if start {
		k.writing, k.drained = true, make(chan struct{})
	}
	k.mu.Unlock()
	if start {
		k.startWriter()
	}
	return nil
}

// awaitLate waits until no deferred response is queued and the reader owns the write side again.
func (k *conn) awaitLate() error {
	if k.lateCtx == nil {
		return nil
	}
	k.mu.Lock()
	writing, drained := k.writing, k.drained
	k.mu.Unlock()
	if writing {
		k.markParked(k.server.o.Clock.Now())
		<-drained
		k.parked.Store(0)
		k.in.frameBegan = time.Time{}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.failed
}

// holdBehindLate waits for the deferred responses if the frame that begins at in.r is not a pipelined request. It
// inspects the frame's first bytes only, before any budget is taken for it.
func (k *conn) holdBehindLate(size int) error {
	if size < 2 || !k.lateActive() {
		return nil
	}
	in := &k.in
	in.compact(6)
	for in.buffered() < 6 {
		if err := k.fill(false); err != nil {
			return err
		}
	}
	key := int16(binary.BigEndian.Uint16(in.buf[in.r+4:]))
	if row, ok := k.server.o.Dispatcher.Lookup(key, k.listener.Controller); ok && row.Pipelined {
		return nil
	}
	return k.awaitLate()
}

// endLate stops the writer when the connection ends. If this side closes it (the server stops, a request is rejected),
// earlier responses are still written. If the client closed it, their waits are cancelled.
func (k *conn) endLate(cause error) {
	if k.lateCtx == nil {
		return
	}
	if expectedClose(cause) && !errors.Is(cause, errStopping) {
		k.lateCancel()
	}
	k.awaitLate() //nolint:errcheck // the connection ends anyway
	k.lateCancel()
}

// writeLate is the writer goroutine.
func (k *conn) writeLate() {
	for {
		k.mu.Lock()
		if len(k.queue) == 0 {
			if len(k.out.B) == 0 || k.failed != nil {
				k.writing = false
				k.queue = nil
				close(k.drained)
				k.mu.Unlock()
				return
			}
			k.mu.Unlock()
			if err := k.flush(); err != nil {
				k.failLate(err)
			}
			continue
		}
		next := k.queue[0]
		k.queue[0] = lateResponse{}
		k.queue, k.queued = k.queue[1:], k.queued-next.bytes
		k.mu.Unlock()
		if err := k.writeNext(next); err != nil {
			k.server.reportPanic(k, err)
			k.failLate(err)
		}
	}
}

// writeNext waits for one response and writes it. If it has to wait, it first flushes the earlier responses.
func (k *conn) writeNext(next lateResponse) (err error) {
	defer panics.Recover(&err)
	a := next.response
	if a.kind == responseLater {
		if a.ready == nil || !a.ready() {
			if err := k.flush(); err != nil {
				return err
			}
		}
		before := a
		a = a.later(k.lateCtx)
		a.throttle, a.times, a.received, a.line = before.throttle, before.times, before.received, before.line
	}
	return k.write(next.correlationID, a)
}

// failLate closes the socket, which wakes the reader, and drops what is queued.
func (k *conn) failLate(err error) {
	k.out.B = k.out.B[:0]
	k.lateCancel()
	k.socket.Close()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.failed = err
	for _, a := range k.queue {
		a.response.release()
	}
	k.queue = nil
}
