package protocol

import (
	"encoding/binary"
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AppendRequest writes a whole request frame, beginning with its length, in the version of req. It returns nil if a
// field is too long to be encoded.
func AppendRequest(dst []byte, clientID string, correlationID int32, req kmsg.Request) []byte {
	h := RequestHeader{Key: req.Key(), Version: req.GetVersion(), CorrelationID: correlationID, ClientID: &clientID}
	version := 1
	if req.IsFlexible() {
		version = 2
	}
	mark := len(dst)
	dst = appendRequestHeader(append(dst, 0, 0, 0, 0), h, version)
	return setLength(req.AppendTo(dst), mark)
}

// AppendResponse writes a whole response frame, beginning with its length, in the version of resp: header 1 for
// flexible versions, header 0 for the others and always for ApiVersions (KIP-511).
//
// Error messages above MaxStringBytes are cut, in resp itself, so that the client still gets its error codes. If another field is too
// long to be encoded, AppendResponse returns nil.
func AppendResponse(dst []byte, correlationID int32, resp kmsg.Response) []byte {
	mark := len(dst)
	dst = AppendInt32(append(dst, 0, 0, 0, 0), correlationID)
	if resp.Key() != keyAPIVersions && resp.IsFlexible() {
		dst = append(dst, 0)
	}
	if r, ok := resp.(*kmsg.InitProducerIDResponse); ok && r.Version == 6 {
		return setLength(appendInitProducerIDResponseV6(dst, r), mark)
	}
	frame := resp.AppendTo(dst)
	if frame == nil {
		cutMessages(reflect.ValueOf(resp))
		frame = resp.AppendTo(dst)
	}
	return setLength(frame, mark)
}

// setLength stores, in the 4 bytes at dst[mark:], the number of bytes that follow them. dst is nil if kmsg failed to encode a message.
func setLength(dst []byte, mark int) []byte {
	if dst == nil {
		return nil
	}
	binary.BigEndian.PutUint32(dst[mark:], uint32(len(dst)-mark-4))
	return dst
}

// DecodeResponse decodes the response to req from a frame without its 4-byte length. It checks the body before decoding
// it, because another node may be as hostile as a client. correlationID is valid if the frame has at least 4 bytes;
// byte slices in resp alias frame. The response to an ApiVersions request may have version 0 with UNSUPPORTED_VERSION,
// if the other node does not know the requested version; resp then has version 0.
func DecodeResponse(req kmsg.Request, frame []byte) (correlationID int32, resp kmsg.Response, err error) {
	key, version := req.Key(), req.GetVersion()
	r := NewReader(frame)
	correlationID = r.Int32()
	if responseHeaderVersion(key, version) == 1 {
		r.SkipTags()
	}
	if r.Err() != nil {
		return correlationID, nil, fmt.Errorf("response header of key %d, version %d: %w", key, version, r.Err())
	}
	body := r.Rest()
	if key == keyAPIVersions && len(body) >= 2 && int16(binary.BigEndian.Uint16(body)) == kerr.UnsupportedVersion.Code {
		version = 0
	}
	p, ok := programOf(key, version, true)
	if !ok {
		return correlationID, nil, fmt.Errorf("%w: key %d has no version %d", ErrMalformed, key, version)
	}
	w := walker{b: body}
	if _, err := w.walk(p); err != nil {
		return correlationID, nil, fmt.Errorf("response of key %d, version %d: %w", key, version, err)
	}
	resp = req.ResponseKind()
	resp.SetVersion(version)
	if err := decode(resp, body); err != nil {
		return correlationID, nil, fmt.Errorf("response of key %d, version %d: %w", key, version, err)
	}
	return correlationID, resp, nil
}
