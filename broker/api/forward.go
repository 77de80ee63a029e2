package api

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// forwardTimeout is how long a broker tries to reach the active controller, as in Kafka.
const forwardTimeout = 60 * time.Second

// errEnvelopeVersion means that the controller does not support the version of the client's request. The client's connection is
// closed, so that the client sends ApiVersions again.
var errEnvelopeVersion = errors.New("the controller does not support this request version")

// forwarded declares a request that a broker forwards to the active controller in an Envelope (KIP-590), and that is
// handled by this node's controller on a controller listener.
func forwarded[R any, Q request[R]](minVersion, maxVersion int16) API {
	a := defineRaw(minVersion, maxVersion, OnBroker, func(h *Handlers, c *server.Ctx, req Q) server.Response {
		resp, err := h.envelope(c.Context, c, req, forwardTimeout)
		if errors.Is(err, errEnvelopeVersion) {
			return server.Close(err)
		}
		if err != nil {
			return server.Reply(errorResponse(req, err))
		}
		return server.Reply(resp)
	})
	return a.onControllerListener(decide).forwardable()
}

// decidedAtTag is the tag of a field that Dohle's controllers add to an Envelope response: their metadata offset, in 8 bytes.
// Apache Kafka neither sends nor reads it.
const decidedAtTag = 10_000

// envelope sends req to the active controller on behalf of c's caller and returns the response. Before it returns, it waits
// until this broker's own image has the change, so that the client's next request sees it. The wait ends after timeout, or
// earlier at the request's own timeout. An error of the Envelope itself becomes UNKNOWN_SERVER_ERROR for the client.
func (h *Handlers) envelope(ctx context.Context, c *server.Ctx, req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	ctx, cancel := clock.WithTimeout(ctx, timeout)
	defer cancel()
	clientID := ""
	if c.Header.ClientID != nil {
		clientID = *c.Header.ClientID
	}
	frame := protocol.AppendRequest(nil, clientID, c.Header.CorrelationID, req)
	if frame == nil {
		return nil, protocol.ErrTooLong
	}
	e := kmsg.NewPtrEnvelopeRequest()
	e.RequestData = frame[4:]
	e.RequestPrincipal = encodePrincipal(c.Principal, c.Token)
	e.ClientHostAddress = addressBytes(c.Client)
	c.Park() // after the encoding: bytes of req may alias the frame
	response, err := h.Controllers.Send(ctx, e)
	if err != nil {
		return nil, err
	}
	outer := response.(*kmsg.EnvelopeResponse)
	switch {
	case outer.ErrorCode == kerr.UnsupportedVersion.Code:
		return nil, errEnvelopeVersion
	case outer.ErrorCode != 0:
		h.Log.Warn().Err(kerr.ErrorForCode(outer.ErrorCode)).Str("api", protocol.NameOf(req.Key())).
			Msg("failed to forward request to the controller; the client gets UNKNOWN_SERVER_ERROR")
		return nil, kerr.UnknownServerError
	case !c.Retain(len(outer.ResponseData)):
		return nil, net.ErrClosed
	}
	_, resp, err := protocol.DecodeResponse(req, outer.ResponseData)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid response in the envelope: %w", kerr.UnknownServerError, err)
	}
	deadline, _ := ctx.Deadline()
	if own := deadlineOf(c, req); own.After(c.Now) && own.Before(deadline) {
		deadline = own
	}
	decidedAt := int64(-1)
	outer.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == decidedAtTag && len(value) == 8 {
			decidedAt = int64(binary.BigEndian.Uint64(value))
		}
	})
	h.awaitImage(c, deadline, func(img *metadata.Image) bool { return img.Offset >= decidedAt })
	return resp, nil
}

// awaitImage waits until shown is true for this node's image, the deadline passes, or the server stops.
func (h *Handlers) awaitImage(c *server.Ctx, deadline time.Time, shown func(*metadata.Image) bool) {
	img, changed := h.Images.Next()
	if shown(img) {
		return
	}
	ended := c.Park().Done()
	timer := h.Clock.NewTimer(deadline.Sub(h.Clock.Now()))
	defer timer.Stop()
	for {
		select {
		case <-changed:
			if img, changed = h.Images.Next(); shown(img) {
				return
			}
		case <-timer.C():
			return
		case <-ended:
			return
		}
	}
}

// deadlineOf returns the time at which the request's timeout expires, or the zero time if the request has no timeout field.
func deadlineOf(c *server.Ctx, req kmsg.Request) time.Time {
	if t, ok := req.(kmsg.TimeoutRequest); ok {
		return c.Now.Add(time.Duration(t.Timeout()) * time.Millisecond)
	}
	return time.Time{}
}
