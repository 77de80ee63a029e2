package protocol

import (
	"bytes"
	bigendian "encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// filled returns a request of key and version in which every field is set, so that truncating it is effective. It
// contains no existing names, so it may be carried out.
func filled(key, version int16) kmsg.Request {
	r := kmsg.RequestForKey(key)
	r.SetVersion(version)
	fill(reflect.ValueOf(r).Elem(), "")
	switch r := r.(type) {
	case *kmsg.InitProducerIDRequest:
		r.TransactionalID = nil // Kafka would create its transaction topic
	case *kmsg.ProduceRequest:
		r.TransactionID = nil
	}
	return r
}

func fill(v reflect.Value, name string) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			if f.IsExported() && f.Name != "Version" && f.Name != "UnknownTags" {
				fill(v.Field(i), f.Name)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), name)
	case reflect.Slice:
		n := 1
		if v.Type().Elem().Kind() == reflect.Uint8 {
			n = 7
		}
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fill(v.Index(i), name)
		}
	case reflect.String:
		v.SetString("hostile")
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		switch name {
		case "ReplicaID":
			v.SetInt(-1)
		case "BrokerID", "NodeID":
			v.SetInt(7777)
		default:
			v.SetInt(1)
		}
	case reflect.Uint8, reflect.Uint16, reflect.Uint32:
		v.SetUint(1)
	case reflect.Bool:
		v.SetBool(true)
	}
}

// A wireCase is the bytes to send on a new connection. partial means that they end inside a frame: no request can
// follow, and the test has to wait for the effect.
type wireCase struct {
	name    string
	bytes   []byte
	partial bool
	drip    time.Duration // between any two bytes
}

const silence = 400 * time.Millisecond

// patience is how long the sender of c waits after that many responses. Expected responses get enough time for a busy
// machine; only after them a short silence counts as the end.
func (c wireCase) patience(responses int, want string) time.Duration {
	switch {
	case c.partial && (want == "" || want == fmt.Sprintf("%d responses, silent", responses)):
		return silence
	case strings.HasSuffix(want, "hangs"):
		return 20 * time.Second
	}
	return harness.Timeout
}

// effect returns what the sender of c sees: the number of responses, and whether the connection is then open, closed
// or, after a part of a frame, silent. want is the expected effect, if it is known.
func (c wireCase) effect(addr, want string) (string, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	out := c.bytes
	if !c.partial {
		out = append(bytes.Clone(out), harness.Probe...)
	}
	conn.SetWriteDeadline(time.Now().Add(harness.Timeout))
	if err := c.write(conn, out); err != nil && !cut(err) {
		return "", err
	}
	var head [8]byte
	for responses := 0; ; responses++ {
		conn.SetReadDeadline(time.Now().Add(c.patience(responses, want)))
		_, err := io.ReadFull(conn, head[:])
		switch {
		case err == nil:
		case errors.Is(err, os.ErrDeadlineExceeded) && c.partial:
			return fmt.Sprintf("%d responses, silent", responses), nil
		case errors.Is(err, os.ErrDeadlineExceeded):
			return fmt.Sprintf("%d responses, hangs", responses), nil
		case cut(err):
			return fmt.Sprintf("%d responses, closed", responses), nil
		default:
			return "", fmt.Errorf("after %d responses: %w", responses, err)
		}
		if bigendian.BigEndian.Uint32(head[4:]) == harness.ProbeID {
			return fmt.Sprintf("%d responses, open", responses), nil
		}
		if _, err := io.CopyN(io.Discard, conn, int64(bigendian.BigEndian.Uint32(head[:]))-4); err != nil {
			return "", fmt.Errorf("inside response %d: %w", responses+1, err)
		}
	}
}

func (c wireCase) write(conn net.Conn, out []byte) error {
	if c.drip == 0 {
		_, err := conn.Write(out)
		return err
	}
	for i := range out {
		if _, err := conn.Write(out[i : i+1]); err != nil {
			return err
		}
		time.Sleep(c.drip)
	}
	return nil
}

func cut(err error) bool {
	return errors.Is(err, io.EOF) || strings.Contains(err.Error(), "reset by peer") || strings.Contains(err.Error(), "broken pipe")
}
