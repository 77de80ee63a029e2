package harness

import (
	"bytes"
	bigendian "encoding/binary"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Exchange sends a request and reads its response.
func Exchange(conn net.Conn, r kmsg.Request) (kmsg.Response, error) {
	if _, err := conn.Write(RequestFrame(r)); err != nil {
		return nil, err
	}
	head := make([]byte, 8)
	if _, err := io.ReadFull(conn, head); err != nil {
		return nil, err
	}
	body := make([]byte, int(bigendian.BigEndian.Uint32(head))-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	if r.IsFlexible() && r.Key() != 18 {
		body = body[1:] // no tags in the header
	}
	resp := r.ResponseKind()
	return resp, resp.ReadFrom(body)
}

// DialFromOtherHost connects from 127.0.0.2, so that limits for that address do not affect the test's other connections.
func DialFromOtherHost(address string) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}, Timeout: Timeout}
	return d.Dial("tcp", address)
}

// ProbeOutcome sends Probe on a new connection and returns what happened in one word.
func ProbeOutcome(nc net.Conn, err error) string {
	if err != nil {
		return "rejected"
	}
	nc.SetDeadline(time.Now().Add(Moment))
	if _, err := nc.Write(Probe); err != nil {
		return "closed"
	}
	if _, err := io.ReadFull(nc, make([]byte, 8)); err != nil {
		return Either(os.IsTimeout(err), "waits", "closed")
	}
	return "accepted"
}

// The helpers below build requests by hand, including ones that a client library would never send.

// BigEndian encodes fixed-size values in big-endian order, one after another.
func BigEndian(values ...any) []byte {
	var b bytes.Buffer
	for _, v := range values {
		switch v := v.(type) {
		case string: // with an int16 length prefix
			bigendian.Write(&b, bigendian.BigEndian, int16(len(v)))
			b.WriteString(v)
		case []byte:
			b.Write(v)
		default:
			bigendian.Write(&b, bigendian.BigEndian, v)
		}
	}
	return b.Bytes()
}

// Frame concatenates the parts and prefixes them with their total size.
func Frame(parts ...[]byte) []byte {
	body := bytes.Join(parts, nil)
	return BigEndian(int32(len(body)), body)
}

// Correlation ids of requests that are written by hand.
const (
	HostileID = 1          // correlation id of every hostile request
	ProbeID   = 0x7ead0bed // correlation id of Probe, which follows to check whether the connection is open
)

// RequestHeader returns a request header without tagged fields: version 2 if flexible, otherwise version 1.
func RequestHeader(key, version int16, clientID string, flexible bool) []byte {
	h := BigEndian(key, version, int32(HostileID), clientID)
	if flexible {
		h = append(h, 0)
	}
	return h
}

// RequestFrame returns the frame of a valid request.
func RequestFrame(r kmsg.Request) []byte {
	return Frame(RequestHeader(r.Key(), r.GetVersion(), "hostile", r.IsFlexible()), r.AppendTo(nil))
}

// Probe is an ApiVersions request that shows whether a connection is open.
var Probe = Frame(BigEndian(int16(18), int16(0), int32(ProbeID), "probe"))
