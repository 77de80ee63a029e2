package peer

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/bufpool"
	"github.com/dohle-io/dohle/protocol"
)

const (
	readBytes       = 16 << 10
	firstFrameBytes = 64 << 10 // initial buffer of a response; it grows with the bytes received
	frameGrowth     = 16
	keepOutBytes    = 1 << 20
)

// wire is one live connection. Requests are written under out, in the order of their correlation ids; the reader
// goroutine matches responses to the head of waiting.
type wire struct {
	client *Client
	nc     net.Conn
	addr   string // the address that was dialed

	longest int // size in bytes of the largest response so far; reader goroutine only

	session sync.RWMutex // write-locked during authentication, so that no request is interleaved
	renewAt atomic.Int64 // unix nanoseconds at which to re-authenticate; 0 = never

	out  sync.Mutex // held while encoding and writing
	next int32      // correlation id, guarded by out

	versions map[int16]versionRange // API versions that the other node supports; set once before use

	mu      sync.Mutex
	waiting []*call
	err     error // why the connection was closed; nil while it is alive
}

type versionRange struct{ min, max int16 }

// call is one request in flight.
type call struct {
	correlationID int32
	req           kmsg.Request
	deadline      time.Time
	done          chan result // one slot
}

type result struct {
	resp  kmsg.Response
	frame bufpool.Buffer // which resp may alias
	err   error
}

func newWire(c *Client, nc net.Conn, addr string) *wire { return &wire{client: c, nc: nc, addr: addr} }

func (w *wire) alive() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err == nil
}

// fail closes the connection. All requests that wait return err. Only the first call has an effect.
func (w *wire) fail(err error) {
	w.mu.Lock()
	if w.err != nil {
		w.mu.Unlock()
		return
	}
	w.err = err
	waiting := w.waiting
	w.waiting = nil
	w.mu.Unlock()
	w.nc.Close()
	for _, k := range waiting {
		k.done <- result{err: err}
	}
}

// negotiate requests the API versions that the peer supports. A node that does not support version 3 of ApiVersions
// returns UNSUPPORTED_VERSION in version 0; the request is then sent in version 0.
func (w *wire) negotiate(ctx context.Context) error {
	for _, version := range []int16{3, 0} {
		req := kmsg.NewPtrApiVersionsRequest()
		req.Version = version
		req.ClientSoftwareName, req.ClientSoftwareVersion = "dohle", w.client.o.SoftwareVersion
		r := w.exchange(ctx, req)
		if r.err != nil {
			return r.err
		}
		resp := r.resp.(*kmsg.ApiVersionsResponse)
		if resp.ErrorCode == kerr.UnsupportedVersion.Code && version > 0 {
			continue
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return fmt.Errorf("peer: ApiVersions: %w", err)
		}
		w.versions = make(map[int16]versionRange, len(resp.ApiKeys))
		for _, k := range resp.ApiKeys {
			w.versions[k.ApiKey] = versionRange{k.MinVersion, k.MaxVersion}
		}
		return nil
	}
	return fmt.Errorf("%w: ApiVersions", ErrUnsupported)
}

// choose sets req to the highest version supported by kmsg, by the API table of package protocol (excluding unstable
// versions) and by the other node.
func (w *wire) choose(req kmsg.Request) error {
	theirs, ok := w.versions[req.Key()]
	if !ok {
		return fmt.Errorf("%w: %s is not supported by %s", ErrUnsupported, protocol.NameOf(req.Key()), w.nc.RemoteAddr())
	}
	least, most := int16(0), req.MaxVersion()
	if ours, ok := protocol.VersionsOf(req.Key()); ok {
		least, most = ours.Min, min(most, ours.Max)
		if ours.Unstable && most == ours.Max {
			most--
		}
	}
	most = min(most, theirs.max)
	if most < max(least, theirs.min) {
		return fmt.Errorf("%w: %s at %d-%d", ErrUnsupported, protocol.NameOf(req.Key()), theirs.min, theirs.max)
	}
	req.SetVersion(most)
	return nil
}

func (w *wire) roundTrip(ctx context.Context, req kmsg.Request) result {
	if err := w.choose(req); err != nil {
		return result{err: err}
	}
	if err := w.renew(ctx); err != nil {
		return result{err: err}
	}
	k := newCall(req)
	w.session.RLock()
	err := w.post(k)
	w.session.RUnlock()
	return k.wait(ctx, err)
}

// exchange sends req without changing its version and waits for the response.
func (w *wire) exchange(ctx context.Context, req kmsg.Request) result {
	k := newCall(req)
	return k.wait(ctx, w.post(k))
}

func newCall(req kmsg.Request) *call { return &call{req: req, done: make(chan result, 1)} }

// wait returns the response to a request that was sent, or the error that prevented sending it.
func (k *call) wait(ctx context.Context, sent error) result {
	if sent != nil {
		return result{err: sent}
	}
	select {
	case r := <-k.done:
		return r
	case <-ctx.Done():
		return result{err: ctx.Err()}
	}
}

// post queues the call and writes the request, in this order: the response may arrive before Write returns.
func (w *wire) post(k *call) error {
	o := &w.client.o
	w.out.Lock()
	defer w.out.Unlock()
	k.correlationID = w.next
	w.next = (w.next + 1) & 0x7fffffff
	buf := bufpool.Get(512)
	defer buf.Put(keepOutBytes)
	frame := protocol.AppendRequest(buf.B[:0], o.ClientID, k.correlationID, k.req)
	if frame == nil {
		return fmt.Errorf("%s request: %w", protocol.NameOf(k.req.Key()), protocol.ErrTooLong)
	}
	buf.B = frame

	k.deadline = o.Clock.Now().Add(o.RequestTimeout)
	w.mu.Lock()
	if w.err != nil {
		err := w.err
		w.mu.Unlock()
		return err
	}
	w.waiting = append(w.waiting, k)
	if len(w.waiting) == 1 {
		w.nc.SetReadDeadline(k.deadline) // an error shows at the next read
	}
	w.mu.Unlock()

	w.nc.SetWriteDeadline(k.deadline) // an error shows at the write
	if _, err := w.nc.Write(buf.B); err != nil {
		err = connectionError(err)
		w.fail(err)
		return err
	}
	return nil
}

// read is the reader goroutine: it reads responses until the connection ends.
func (w *wire) read() {
	r := bufio.NewReaderSize(w.nc, readBytes)
	for {
		frame, err := w.readFrame(r)
		if err != nil {
			w.fail(connectionError(err))
			return
		}
		if err := w.deliver(frame); err != nil {
			w.client.o.Log.Warn().Err(err).Str("peer", w.nc.RemoteAddr().String()).Msg("malformed response from another node; closing the connection")
			w.fail(fmt.Errorf("%w: %w", ErrDisconnected, err))
			return
		}
	}
}

// readFrame returns one response without its length. The caller owns the bytes: records in the decoded response alias
// them. It allocates no more than earlier responses needed, or 16 times the bytes received.
func (w *wire) readFrame(r *bufio.Reader) (frame bufpool.Buffer, err error) {
	head, err := r.Peek(4)
	if err != nil {
		return frame, err
	}
	size := int(int32(binary.BigEndian.Uint32(head)))
	if size < 4 || size > w.client.o.MaxResponseBytes {
		return frame, fmt.Errorf("peer: invalid response size of %d bytes", size)
	}
	r.Discard(4) //nolint:errcheck // it was peeked
	frame = bufpool.Get(min(size, max(firstFrameBytes, w.longest)))
	for got := 0; ; {
		n, err := io.ReadFull(r, frame.B[got:])
		if got += n; err != nil {
			return frame, err
		}
		if got == size {
			w.longest = max(w.longest, size)
			return frame, nil
		}
		larger := bufpool.Get(min(size, got*frameGrowth))
		copy(larger.B, frame.B)
		frame.Free()
		frame = larger
	}
}

// deliver decodes frame for the oldest call and wakes it.
func (w *wire) deliver(frame bufpool.Buffer) error {
	w.mu.Lock()
	if w.err != nil { // closed while this response was in flight; the next read reports it
		w.mu.Unlock()
		return nil
	}
	if len(w.waiting) == 0 {
		w.mu.Unlock()
		return errors.New("unexpected response")
	}
	k := w.waiting[0]
	w.waiting[0] = nil
	w.waiting = w.waiting[1:]
	var deadline time.Time
	if len(w.waiting) > 0 {
		deadline = w.waiting[0].deadline
	} else {
		w.waiting = nil
	}
	w.nc.SetReadDeadline(deadline) // an error shows at the next read
	w.mu.Unlock()

	id, resp, err := protocol.DecodeResponse(k.req, frame.B)
	if err == nil && id != k.correlationID {
		err = fmt.Errorf("correlation id %d, expected %d", id, k.correlationID)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", protocol.NameOf(k.req.Key()), err)
		k.done <- result{err: fmt.Errorf("%w: %w", ErrDisconnected, err)}
		return err
	}
	k.done <- result{resp: resp, frame: frame}
	return nil
}

// connectionError wraps an error of the socket in ErrTimeout or ErrDisconnected.
func connectionError(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return ErrTimeout
	}
	return fmt.Errorf("%w: %w", ErrDisconnected, err)
}
