package client

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// seeds returns the addresses of --bootstrap-server. As in Java's clients, one may begin with a listener's name.
func (s server) seeds() []string {
	list := strings.Split(s.BootstrapServer, ",")
	for i, address := range list {
		if _, rest, named := strings.Cut(address, "://"); named {
			address = rest
		}
		list[i] = strings.TrimSpace(address)
	}
	return list
}

// diagnose explains why a client with this security protocol got err instead of metadata. A broker just closes the connection
// of a client with the wrong protocol, so diagnose connects again to find out what listens there.
func (s server) diagnose(ctx context.Context, protocol string, err error) error {
	if errors.Is(err, kerr.SaslAuthenticationFailed) || errors.As(err, new(*tls.CertificateVerificationError)) {
		return fmt.Errorf("the connection to %s with %s failed: %w", s.BootstrapServer, s.CommandConfig, err)
	}
	for _, address := range s.seeds() {
		l, probeErr := probe(ctx, address)
		switch dial := new(net.OpError); {
		case errors.Is(probeErr, context.DeadlineExceeded), errors.Is(probeErr, os.ErrDeadlineExceeded), errors.Is(probeErr, context.Canceled):
			return fmt.Errorf("no response from %s within %s: check that it is a broker's client listener, and that no firewall blocks it", address, requestTimeout)
		case errors.As(probeErr, &dial) && dial.Op == "dial":
			continue
		case probeErr != nil:
			return fmt.Errorf("%s accepts connections, but does not respond like a Kafka broker: check the port (%w)", address, probeErr)
		case l.controller:
			return fmt.Errorf("%s is a controller listener: pass the address of a broker's client listener to --bootstrap-server", address)
		case l.encrypted != strings.HasSuffix(protocol, "SSL"), l.known && l.protocol() != protocol:
			return fmt.Errorf("%s requires %s, but this client uses %s: %s", address, l, protocol, s.remedy(l))
		case errors.Is(err, kerr.UnsupportedSaslMechanism):
			return fmt.Errorf("%s requires %s: set sasl.mechanism in %s to one of them", address, l, s.CommandConfig)
		}
		return fmt.Errorf("the connection to %s failed: %w", address, err)
	}
	if errors.As(err, new(*net.DNSError)) {
		return fmt.Errorf("the host of %s cannot be resolved: check --bootstrap-server (%w)", s.BootstrapServer, err)
	}
	return fmt.Errorf("no broker is running at %s: start one with `dohle dev`, or name another with --bootstrap-server (%w)", s.BootstrapServer, err)
}

// remedy says how to make the client use the protocol of a listener.
func (s server) remedy(l listener) string {
	if s.CommandConfig == "" {
		return "pass --command-config with a properties file that sets security.protocol=" + l.protocol()
	}
	return "set security.protocol=" + l.protocol() + " in " + s.CommandConfig
}

// listener holds the properties of a listener that a client can detect without authenticating.
type listener struct {
	encrypted  bool
	known      bool // false if it requires a client certificate before it reveals the fields below
	controller bool
	mechanisms []string // empty without SASL
}

// protocol returns the value of security.protocol for the listener.
func (l listener) protocol() string {
	name := "PLAINTEXT"
	if l.encrypted {
		name = "SSL"
	}
	if len(l.mechanisms) > 0 {
		return "SASL_" + name
	}
	return name
}

// String returns what the listener requires.
func (l listener) String() string {
	var needs []string
	if l.encrypted {
		needs = append(needs, "TLS")
	}
	if !l.known {
		needs = append(needs, "a client certificate")
	}
	if len(l.mechanisms) > 0 {
		needs = append(needs, "SASL authentication ("+Printable(strings.Join(l.mechanisms, ", "))+")")
	}
	if len(needs) == 0 {
		return "plaintext connections"
	}
	return strings.Join(needs, " and ")
}

// probe connects without TLS, and then with it. It sends no credentials, so it need not verify the server.
func probe(ctx context.Context, address string) (listener, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(address, "9092") // the client library's default
	}
	if l, err := probeWith(ctx, new(net.Dialer).DialContext, address); err == nil {
		return l, nil
	}
	l, err := probeWith(ctx, (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext, address)
	l.encrypted = true
	if alert := new(net.OpError); errors.As(err, &alert) && alert.Op == "remote error" {
		return l, nil
	}
	return l, err
}

// probeWith sends the two requests that are allowed before authentication.
func probeWith(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), address string) (listener, error) {
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return listener{}, err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	var versions kmsg.ApiVersionsResponse
	if err := exchange(conn, &kmsg.ApiVersionsRequest{}, &versions); err != nil {
		return listener{}, err
	}
	l := listener{known: true}
	l.controller = !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.Metadata.Int16() })
	// The response to a handshake without a mechanism lists those that are enabled.
	var handshake kmsg.SASLHandshakeResponse
	if !l.controller && exchange(conn, &kmsg.SASLHandshakeRequest{}, &handshake) == nil {
		l.mechanisms = handshake.SupportedMechanisms
	}
	return l, nil
}

// exchange sends a request of version 0 and reads its response, which must be smaller than 64 KiB.
func exchange(conn net.Conn, req kmsg.Request, resp kmsg.Response) error {
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("dohle")).AppendRequest(nil, req, 0)); err != nil {
		return err
	}
	var header struct{ Size, CorrelationID uint32 }
	if err := binary.Read(conn, binary.BigEndian, &header); err != nil {
		return err
	}
	if header.Size < 4 || header.Size >= 64<<10 || header.CorrelationID != 0 {
		return errors.New("not a Kafka response")
	}
	body := make([]byte, header.Size-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	return resp.ReadFrom(body)
}

// Explain returns the error of a command with the client library's summary of a request to several brokers replaced by the
// partitions or brokers that failed. Other errors are returned unchanged.
func Explain(err error) error {
	shards, ok := errors.AsType[*kadm.ShardErrors](err)
	if !ok {
		return err
	}
	var failures []string
	for _, shard := range shards.Errs {
		what := "request " + shards.Name
		if req, ok := shard.Req.(*kmsg.ListOffsetsRequest); ok {
			var names []string
			for _, t := range req.Topics {
				for _, p := range t.Partitions {
					names = append(names, fmt.Sprintf("%s-%d", t.Topic, p.Partition))
				}
			}
			what = partitionList(names)
		}
		if b := shard.Broker; b.NodeID >= 0 {
			what += fmt.Sprintf(" on broker %d (%s:%d)", b.NodeID, b.Host, b.Port)
		}
		failures = append(failures, what+": "+cause(shard.Err))
	}
	return errors.New(strings.Replace(err.Error(), shards.Error(), strings.Join(failures, "; "), 1))
}

// partitionList formats partition names for an error message, listing at most ten. It sorts names in place.
func partitionList(names []string) string {
	const most = 10
	slices.Sort(names)
	switch {
	case len(names) == 1:
		return "partition " + names[0]
	case len(names) > most:
		return fmt.Sprintf("partitions %s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return "partitions " + strings.Join(names, ", ")
}

// cause describes an error, with Kafka's name for it if it has one.
func cause(err error) string {
	code, ok := errors.AsType[*kerr.Error](err)
	switch {
	case !ok:
		return err.Error()
	case errors.Is(code, kerr.LeaderNotAvailable): // kerr's description would wrongly suggest a leader election in progress
		return "offline, no replica is leader (" + code.Message + ")"
	}
	return strings.TrimSuffix(code.Description, ".") + " (" + code.Message + ")"
}
