package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Terminal holds the context and the standard streams that a command uses.
type Terminal struct {
	Ctx context.Context // canceled when the command is asked to stop
	In  io.Reader
	Out io.Writer
	Err io.Writer // for warnings
}

// server holds the flags that say which brokers a command connects to, and how.
type server struct {
	BootstrapServer string `short:"b" env:"KAFKA_BOOTSTRAP_SERVERS" default:"localhost:9092" placeholder:"HOST:PORT" help:"Any broker of the cluster, or several with commas between them."`
	CommandConfig   string `placeholder:"PATH" help:"How to connect and authenticate: the properties file of a Java client or of Apache Kafka's tools, with security.protocol, ssl.truststore.location, sasl.jaas.config and others."`
}

// requestTimeout is how long brokers have to respond.
const requestTimeout = 10 * time.Second

// connect returns a client that has reached a broker at the address that the cluster gives to its clients.
func (s server) connect(term Terminal, opts ...kgo.Opt) (*kgo.Client, error) {
	securityOpts, protocol, err := securityOptions(term, s.CommandConfig)
	if err != nil {
		return nil, fmt.Errorf("--command-config: %w", err)
	}
	cl, err := kgo.NewClient(append(append(securityOpts, kgo.SeedBrokers(s.seeds()...), kgo.ClientID("dohle"),
		kgo.DialTimeout(requestTimeout/2), kgo.RetryTimeout(requestTimeout), kgo.MetadataMinAge(50*time.Millisecond)), opts...)...)
	if err != nil {
		return nil, fmt.Errorf("--bootstrap-server %s: %w", s.BootstrapServer, err)
	}
	ctx, cancel := context.WithTimeout(term.Ctx, requestTimeout)
	defer cancel()
	if err := cl.Ping(ctx); err != nil {
		cl.Close()
		return nil, s.diagnose(ctx, protocol, err)
	}
	hello := kmsg.NewPtrApiVersionsRequest()
	hello.ClientSoftwareName, hello.ClientSoftwareVersion = "dohle", "unknown"
	for _, b := range cl.DiscoveredBrokers() {
		if _, err = b.Request(ctx, hello); err == nil {
			return cl, nil
		}
	}
	defer cl.Close()
	return nil, fmt.Errorf("the broker at %s sends its clients to %s, which is unreachable: its advertised.listeners must have an address that this machine can reach",
		s.BootstrapServer, advertised(ctx, cl))
}

// advertised returns the addresses that the cluster gives to its clients.
func advertised(ctx context.Context, cl *kgo.Client) string {
	var list []string
	for _, seed := range cl.SeedBrokers() {
		resp, err := seed.Request(ctx, kmsg.NewPtrMetadataRequest())
		if err != nil {
			continue
		}
		for _, b := range resp.(*kmsg.MetadataResponse).Brokers {
			list = append(list, fmt.Sprintf("%s:%d", b.Host, b.Port))
		}
		break
	}
	return strings.Join(list, ", ")
}

// admin connects like connect, and returns an admin client.
func (s server) admin(term Terminal) (*kadm.Client, error) {
	cl, err := s.connect(term)
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(cl), nil
}

// explainError turns a broker's error about a topic or group into one sentence; it returns nil if there is no error. The
// broker's own message, if it sent one, is more informative than the error's name.
func explainError(kind, name string, err error, message string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID):
		return fmt.Errorf("topic %s does not exist: `dohle topics list` shows those that do", name)
	case errors.Is(err, kerr.InvalidRecord):
		return fmt.Errorf("topic %s: the broker rejected a record (INVALID_RECORD): if the topic is compacted, each needs a key", name)
	case errors.Is(err, kerr.MessageTooLarge):
		return fmt.Errorf("topic %[1]s: a record is larger than its max.message.bytes allows: `dohle topics alter %[1]s -c max.message.bytes=N` changes that", name)
	case errors.Is(err, kerr.GroupIDNotFound):
		return fmt.Errorf("group %s does not exist: `dohle groups list` shows those that do", name)
	case errors.Is(err, kerr.NonEmptyGroup), errors.Is(err, kerr.UnknownMemberID) && kind == "group":
		return fmt.Errorf("group %s has members: stop its consumers first", name)
	case message != "":
		return fmt.Errorf("%s %s: %s", kind, name, strings.TrimSuffix(message, "."))
	case errors.As(err, new(*kerr.Error)):
		return fmt.Errorf("%s %s: %s", kind, name, cause(err))
	}
	return fmt.Errorf("%s %s: %w", kind, name, err)
}

// checkPartition rejects a negative --partition, except -1, which is the flag's default.
func checkPartition(n int32) error {
	if n < -1 {
		return fmt.Errorf("--partition %d: partitions are counted from 0", n)
	}
	return nil
}

func noPartition(topic string, partition int32, count int) error {
	return fmt.Errorf("topic %s has no partition %d: it has %d, counted from 0", topic, partition, count)
}

// IsControl reports whether r controls how text is displayed instead of being displayed: C0, DEL, C1, the line and paragraph
// separators, and the format characters, such as the bidirectional overrides and the zero-width space.
func IsControl(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp) }

// printJSON prints one object a line. It also escapes the control characters that JSON allows in strings.
func printJSON[T any](out io.Writer, list []T) error {
	var text, escaped strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	for _, v := range list {
		if err := enc.Encode(v); err != nil {
			return err
		}
	}
	for _, r := range text.String() {
		if r != '\n' && IsControl(r) {
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&escaped, `\u%04x`, unit)
			}
		} else {
			escaped.WriteRune(r)
		}
	}
	_, err := io.WriteString(out, escaped.String())
	return err
}

// Printable returns text that another client has chosen, such as a group or member id, in quotes and with escapes if it has
// characters that would control a terminal or forge a line of a table.
func Printable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return text
	}
	return strconv.QuoteToGraphic(text)
}

// ErrorText returns the message of err with each line Printable. Messages of brokers repeat names that clients have chosen.
func ErrorText(err error) string {
	lines := strings.Split(err.Error(), "\n")
	for i, line := range lines {
		lines[i] = Printable(line)
	}
	return strings.Join(lines, "\n")
}

// printTable prints lines whose columns are separated by tabs.
func printTable(out io.Writer, lines []string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, l := range lines {
		fmt.Fprintln(w, l)
	}
	return w.Flush()
}
