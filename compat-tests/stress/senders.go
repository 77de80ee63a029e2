package stress

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A sender is the producer of a client library.
type sender interface {
	// send returns soon; done is called once, by any goroutine. Its offset is negative when the library doesn't know it.
	send(m message, done func(offset int64, err error))
	// close returns when everything sent has received a response, or when the context is done.
	close(ctx context.Context) error
}

// producerSettings is the configuration of a producer.
type producerSettings struct {
	Idempotent bool
	Acks       string // all or 1
	Codec      string
}

func (m producerSettings) String() string {
	if m.Idempotent {
		return "idempotent, " + m.Codec
	}
	return "acks=" + m.Acks + ", " + m.Codec
}

// libraries lists the client libraries and how to open a sender with each. A sender that is not idempotent must not retry a
// batch, so that no record of any sender can be in the log twice.
var libraries = []struct {
	name string
	open func(address string, m producerSettings) (sender, error)
}{
	{"franz-go", openFranz},
	{"Sarama", openSarama},
	{"confluent-kafka", openPython},
	{"Java", openJava},
}

type franz struct{ client *kgo.Client }

func openFranz(address string, m producerSettings) (sender, error) {
	codec := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}[m.Codec]
	opts := []kgo.Opt{kgo.SeedBrokers(strings.Split(address, ",")...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codec),
		kgo.ProducerLinger(5 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond), kgo.RequestTimeoutOverhead(time.Minute)}
	if !m.Idempotent {
		acks := map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck()}[m.Acks]
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks), kgo.RecordRetries(0), kgo.MaxProduceRequestsInflightPerBroker(1))
	}
	client, err := kgo.NewClient(opts...)
	return franz{client}, err
}

func (f franz) send(m message, done func(int64, error)) {
	r := &kgo.Record{Topic: m.topic, Partition: m.partition, Headers: []kgo.RecordHeader{{Key: header, Value: []byte(m.id)}}}
	if m.key != "" {
		r.Key = []byte(m.key)
	}
	if m.value != "" {
		r.Value = []byte(m.value)
	}
	f.client.Produce(context.Background(), r, func(r *kgo.Record, err error) { done(r.Offset, err) })
}

func (f franz) close(ctx context.Context) error {
	err := f.client.Flush(ctx)
	f.client.Close()
	return err
}

type saramaSender struct {
	producer sarama.AsyncProducer
	pending  sync.WaitGroup
}

func openSarama(address string, m producerSettings) (sender, error) {
	c := saramaConfig()
	c.Producer.Return.Successes = true
	c.Producer.Partitioner = sarama.NewManualPartitioner
	c.Producer.Flush.Frequency = 5 * time.Millisecond
	c.Net.MaxOpenRequests = 1
	c.Producer.RequiredAcks = map[string]sarama.RequiredAcks{"all": sarama.WaitForAll, "1": sarama.WaitForLocal}[m.Acks]
	if c.Producer.Idempotent = m.Idempotent; m.Idempotent {
		c.Producer.RequiredAcks = sarama.WaitForAll
	} else {
		c.Producer.Retry.Max = 0
	}
	if err := c.Producer.Compression.UnmarshalText([]byte(m.Codec)); err != nil {
		return nil, err
	}
	producer, err := sarama.NewAsyncProducer(strings.Split(address, ","), c)
	if err != nil {
		return nil, err
	}
	s := &saramaSender{producer: producer}
	s.pending.Go(func() {
		for m := range producer.Successes() {
			m.Metadata.(func(int64, error))(m.Offset, nil)
		}
	})
	s.pending.Go(func() {
		for e := range producer.Errors() {
			e.Msg.Metadata.(func(int64, error))(-1, e.Err)
		}
	})
	return s, nil
}

func saramaConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	c.ClientID = "sarama"
	c.Net.ReadTimeout, c.Net.WriteTimeout = 2*time.Minute, 2*time.Minute
	return c
}

func (s *saramaSender) send(m message, done func(int64, error)) {
	r := &sarama.ProducerMessage{Topic: m.topic, Partition: m.partition, Metadata: done, Headers: []sarama.RecordHeader{{Key: []byte(header), Value: []byte(m.id)}}}
	if m.key != "" {
		r.Key = sarama.StringEncoder(m.key)
	}
	if m.value != "" {
		r.Value = sarama.StringEncoder(m.value)
	}
	s.producer.Input() <- r
}

func (s *saramaSender) close(ctx context.Context) error {
	s.producer.AsyncClose()
	done := make(chan struct{})
	go func() {
		s.pending.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// process is a producer that runs as a child process. It reads one record per line (topic, partition, key, id and value,
// separated by tabs; an empty field is null) and responds to each with a line: the id, and the offset or an error.
type process struct {
	cmd *exec.Cmd
	in  io.WriteCloser

	mu      sync.Mutex
	waiting map[string]func(int64, error)
	errors  strings.Builder
	read    chan struct{}
}

// python returns the interpreter of a virtual environment with confluent-kafka (librdkafka), creating it on first use. It
// does not share the environment in ../python, because another test may be creating that one at the same time.
var python = sync.OnceValues(func() (string, error) {
	const dir = ".venv"
	bin, ready := filepath.Join(dir, "bin", "python"), filepath.Join(dir, "ready")
	if _, err := os.Stat(ready); err == nil {
		return bin, nil
	}
	for _, step := range [][]string{
		{"python3", "-m", "venv", dir},
		{bin, "-m", "pip", "install", "-q", "--disable-pip-version-check", "-c", "../python/requirements.txt", "confluent-kafka"},
	} {
		if out, err := exec.Command(step[0], step[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w: %.2000s", strings.Join(step, " "), err, out)
		}
	}
	return bin, os.WriteFile(ready, nil, 0o600)
})

func openPython(address string, m producerSettings) (sender, error) {
	bin, err := python()
	if err != nil {
		return nil, err
	}
	return openProcess(address, m, bin, "producer.py")
}

func openJava(address string, m producerSettings) (sender, error) {
	cp, err := os.ReadFile("../kafka/classpath.txt")
	if err != nil {
		return nil, fmt.Errorf("make compat-tests/kafka/classpath.txt brings Java's client: %w", err)
	}
	return openProcess(address, m, "java", "-Xmx96m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", strings.TrimSpace(string(cp)), "Producer.java")
}

func openProcess(address string, m producerSettings, name string, args ...string) (sender, error) {
	p := &process{waiting: map[string]func(int64, error){}, read: make(chan struct{})}
	p.cmd = exec.Command(name, append(args, address, strconv.FormatBool(m.Idempotent), m.Acks, m.Codec)...)
	p.cmd.Stderr = &p.errors
	in, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	p.in = in
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go p.readResponses(out)
	return p, nil
}

func (p *process) readResponses(out io.Reader) {
	defer close(p.read)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		id, response, _ := strings.Cut(lines.Text(), " ")
		p.mu.Lock()
		done := p.waiting[id]
		delete(p.waiting, id)
		p.mu.Unlock()
		if done == nil {
			continue
		}
		if offset, err := strconv.ParseInt(response, 10, 64); err == nil {
			done(offset, nil)
		} else {
			done(-1, errors.New(response))
		}
	}
}

func (p *process) send(m message, done func(int64, error)) {
	p.mu.Lock()
	p.waiting[m.id] = done
	p.mu.Unlock()
	fmt.Fprintf(p.in, "%s\t%d\t%s\t%s\t%s\n", m.topic, m.partition, m.key, m.id, m.value)
}

func (p *process) close(ctx context.Context) error {
	p.in.Close()
	select {
	case <-p.read:
	case <-ctx.Done():
		p.cmd.Process.Kill()
		<-p.read
	}
	err := p.cmd.Wait()
	for _, done := range p.waiting {
		done(-1, errors.New("the producer exited without a response"))
	}
	if err != nil {
		return fmt.Errorf("%w: %.2000s", err, p.errors.String())
	}
	return nil
}
