package server

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/bufpool"
	"github.com/dohle-io/dohle/protocol"
)

const (
	firstResponseBytes = 1 << 10  // initial buffer of a response
	flushBytes         = 64 << 10 // buffered responses beyond this size are written immediately
	pieceBytes         = 1 << 20  // spliced bytes in memory at a time
	keepResponseBytes  = 1 << 20  // larger buffers are not kept for reuse
)

var errBody = errors.New("failed to read a response body")

// outbox is the write side: encoded responses accumulate in the buffer until a flush. It belongs to the connection's
// goroutine, or to the writer goroutine while deferred responses are queued.
type outbox struct {
	bufpool.Buffer
	hint int    // size of the last large response: the next buffer's initial size
	paid *grant // budget held by the response being written; nil = none
}

// write encodes or splices one response. None and Close write nothing; Later must be resolved first.
func (k *conn) write(correlationID int32, a Response) error {
	if a.times != nil {
		now := k.now()
		a.times.Add(now.Sub(a.received), now)
		if a.resp != nil {
			a.times.addErrors(a.resp)
		}
	}
	if a.line != nil {
		a.line.Dur("took", k.now().Sub(a.received)).Msg("request")
	}
	switch a.kind {
	case responseReply:
		if r, ok := a.resp.(kmsg.SetThrottleResponse); ok && a.throttle > 0 {
			r.SetThrottle(a.throttle)
		}
		return k.encode(correlationID, a.resp)
	case responsePrepared:
		o := &k.out
		begin, rest := a.head, []byte(nil)
		if len(begin) >= flushBytes { // the rest is not copied: it may be large, and the client slow
			begin, rest = begin[:flushBytes], begin[flushBytes:]
		}
		if o.B == nil {
			o.Buffer = bufpool.Get(len(begin))
			o.B = o.B[:0]
		}
		at := len(o.B)
		o.B = append(o.B, begin...)
		binary.BigEndian.PutUint32(o.B[at+4:], uint32(correlationID))
		if a.throttleAt > 0 && a.throttle > 0 {
			binary.BigEndian.PutUint32(o.B[at+a.throttleAt:], uint32(a.throttle))
		}
		if len(o.B) < flushBytes {
			return nil
		}
		if err := k.flush(); err != nil || len(rest) == 0 {
			return err
		}
		return k.send(rest)
	case responseSpliced:
		defer a.release()
		return k.splice(a)
	case responseClose:
		if a.resp != nil && k.encode(correlationID, a.resp) == nil {
			_ = k.flush()
		}
		if len(a.head) > 0 && k.flush() == nil {
			_ = k.send(a.head)
		}
		return a.err
	case responseLater:
		return errors.New("server: a deferred response returned another Later")
	}
	return nil
}

// encode appends a response to the buffer, and writes the buffer once it holds flushBytes or more.
func (k *conn) encode(correlationID int32, resp kmsg.Response) error {
	o := &k.out
	if o.B == nil {
		o.Buffer = bufpool.Get(max(firstResponseBytes, o.hint, int(k.grown.held)))
		o.B = o.B[:0]
	}
	before := len(o.B)
	encoded := protocol.AppendResponse(o.B, correlationID, resp)
	if encoded == nil {
		return fmt.Errorf("%s response: %w", protocol.NameOf(resp.Key()), protocol.ErrTooLong)
	}
	o.B = encoded
	if n := len(o.B) - before; n > firstResponseBytes || o.hint > firstResponseBytes {
		o.hint = min(max(n, o.hint/2), keepResponseBytes)
	}
	if len(o.B) < flushBytes {
		return nil
	}
	if k.grown.held > 0 {
		o.paid = &k.grant
		defer func() { o.paid = nil }()
	}
	return k.flush()
}

// flush writes the buffered responses and frees the buffer.
func (k *conn) flush() error {
	o := &k.out
	if len(o.B) == 0 {
		return nil
	}
	err := k.send(o.B)
	o.Put(keepResponseBytes)
	return err
}

// splice writes a response whose records are read from files, through one buffer of at most pieceBytes. The parts of
// head, a few bytes for each partition, and the records are put into it in turn, so that one write covers many
// partitions.
func (k *conn) splice(a Response) error {
	if len(a.cuts) != len(a.bodies) {
		return fmt.Errorf("server: %d cuts for %d bodies", len(a.cuts), len(a.bodies))
	}
	total := len(a.head)
	for _, b := range a.bodies {
		if b != nil {
			total += b.Len()
		}
	}
	o := &k.out
	var paid grant
	if len(o.B)+total > cap(o.B) {
		if err := k.flush(); err != nil {
			return err
		}
		size := min(total, pieceBytes)
		if size > flushBytes {
			paid.budget, paid.owner = k.server.o.Budget, k.memory.owner
			if err := paid.take(k.server.requestContext(), k.server.o.Clock, int64(size)); err != nil {
				return err
			}
			o.paid = &paid
			defer func() {
				o.paid = nil
				paid.give()
			}()
		}
		o.Buffer = bufpool.Get(size)
		o.B = o.B[:0]
	}
	written := 0
	for i, cut := range a.cuts {
		if cut < written || cut > len(a.head) {
			return fmt.Errorf("server: cut %d of %d bytes", cut, len(a.head))
		}
		if err := k.copyOut(a.head[written:cut]); err != nil {
			return err
		}
		written = cut
		if b := a.bodies[i]; b != nil {
			if err := k.readOut(b); err != nil {
				return err
			}
		}
	}
	if err := k.copyOut(a.head[written:]); err != nil {
		return err
	}
	if paid.held > 0 || len(o.B) >= flushBytes {
		return k.flush()
	}
	return nil
}

// copyOut appends p to the buffer, and writes the buffer whenever it is full.
func (k *conn) copyOut(p []byte) error {
	o := &k.out
	for len(p) > 0 {
		if len(o.B) == cap(o.B) {
			if err := k.drain(); err != nil {
				return err
			}
		}
		n := copy(o.B[len(o.B):cap(o.B)], p)
		o.B, p = o.B[:len(o.B)+n], p[n:]
	}
	return nil
}

// readOut appends a body to the buffer in the same way. If reading fails, the frame cannot be completed: the error
// closes the connection.
func (k *conn) readOut(b Body) error {
	o := &k.out
	length := int64(b.Len())
	for off := int64(0); off < length; {
		if len(o.B) == cap(o.B) {
			if err := k.drain(); err != nil {
				return err
			}
		}
		free := o.B[len(o.B):min(int64(cap(o.B)), int64(len(o.B))+length-off)]
		n, err := b.ReadAt(free, off)
		if n < len(free) {
			return fmt.Errorf("%w: %d of %d bytes at %d: %w", errBody, n, len(free), off, err)
		}
		o.B = o.B[:len(o.B)+n]
		off += int64(n)
	}
	return nil
}

// drain writes the buffer and keeps it for more.
func (k *conn) drain() error {
	err := k.send(k.out.B)
	k.out.B = k.out.B[:0]
	return err
}

// send writes p whole. If the response holds memory for which others wait, a client that takes long to read the next
// piece is disconnected.
func (k *conn) send(p []byte) error {
	paid := k.out.paid
	if paid == nil {
		if cap(k.out.B) > unreadBytes {
			n := int64(cap(k.out.B) + 2*len(k.out.B)) // including the response that it was encoded from
			if err := k.extend(n); err != nil {
				return err
			}
			k.server.o.Connections.Add(k.memory.owner, n)
			defer k.server.o.Connections.Add(k.memory.owner, -n)
		}
		_, err := k.nc.Write(p)
		return err
	}
	defer paid.end()
	for len(p) > 0 {
		paid.begin(k.now(), k.giveUp)
		n := min(len(p), pieceBytes)
		if _, err := k.nc.Write(p[:n]); err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}
