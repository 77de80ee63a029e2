package api

import (
	"encoding/binary"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/peer"
	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/protocol"
)

// Envelope, v0, controller listener only. A client's request that a broker forwards, with the client's principal and
// address (KIP-590).
//
// Errors:    NOT_CONTROLLER (the sender looks for the active one), UNSUPPORTED_VERSION (the embedded request cannot be
// parsed), INVALID_REQUEST (it may not be forwarded, or the address is invalid), PRINCIPAL_DESERIALIZATION_FAILURE
// Needs:     CLUSTER_ACTION on CLUSTER; the embedded request needs its own permissions
// Differs from Kafka: a tagged field in the response has the controller's metadata offset. The broker waits until it has
// reached that offset.
var envelope = defineTable(0, 0, OnController, (*Dispatcher).openEnvelope).needs(kmsg.ACLOperationClusterAction)

func (d *Dispatcher) openEnvelope(c *server.Ctx, req *kmsg.EnvelopeRequest) *kmsg.EnvelopeResponse {
	resp := req.ResponseKind().(*kmsg.EnvelopeResponse)
	response, err := d.insideEnvelope(c, req)
	if err != nil {
		resp.ErrorCode = protocol.CodeOf(err)
		return resp
	}
	resp.ResponseData = response
	resp.UnknownTags.Set(decidedAtTag, binary.BigEndian.AppendUint64(nil, uint64(d.h.Controller.Image().Offset)))
	return resp
}

// insideEnvelope handles the request in the Envelope and returns the header and body of its response.
func (d *Dispatcher) insideEnvelope(c *server.Ctx, req *kmsg.EnvelopeRequest) ([]byte, error) {
	principal, token, err := decodePrincipal(req.RequestPrincipal)
	if err != nil {
		return nil, err
	}
	if n := len(req.ClientHostAddress); n != net.IPv4len && n != net.IPv6len {
		return nil, kerr.InvalidRequest
	}
	client := &net.TCPAddr{IP: append(net.IP(nil), req.ClientHostAddress...)}
	header, body, err := protocol.ParseRequestHeader(req.RequestData)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", kerr.UnsupportedVersion, err)
	}
	if !d.forwarded[header.Key] {
		return nil, kerr.InvalidRequest
	}
	row, ok := d.Lookup(header.Key, true)
	if !ok || header.Version < row.Min || header.Version > row.Max {
		return nil, kerr.UnsupportedVersion
	}
	cost, err := protocol.RequestCost(header, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", kerr.UnsupportedVersion, err)
	}
	if err := c.Reserve(cost); err != nil {
		return nil, err
	}
	inner, err := protocol.DecodeChecked(header, body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", kerr.UnsupportedVersion, err)
	}
	sender := c.WithPrincipal(header, principal, client)
	sender.Token = token
	sender.Conn = nil // the connection belongs to the broker that forwards, not to the client
	response := row.Handle(sender, inner)
	resp := response.Message()
	if resp == nil {
		return nil, kerr.InvalidRequest
	}
	if peer.HasErrorCode(resp, kerr.NotController.Code) {
		return nil, kerr.NotController
	}
	frame := protocol.AppendResponse(nil, header.CorrelationID, resp)
	if frame == nil {
		return nil, protocol.ErrTooLong
	}
	return frame[4:], nil
}
