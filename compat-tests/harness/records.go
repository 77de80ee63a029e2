package harness

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// CorpusLines returns the number of lines of Corpus.
func CorpusLines() int {
	if Exhaustive {
		return 100_000
	}
	return 20_000
}

// Corpus writes a UTF-8 text with lines of varying length to a file, and returns the path and the text. It has no empty
// lines, because a stock console tool ignores them.
func Corpus(t *testing.T) (path string, text []byte) {
	t.Helper()
	var b bytes.Buffer
	words := strings.Fields("Dohle Kavka jackdaw šedohlavá 寒鴉 broker partition offset segment watermark epoch leader replica batch")
	for i := range CorpusLines() {
		fmt.Fprintf(&b, "%06d", i)
		for k := range i % 17 {
			b.WriteByte(' ')
			b.WriteString(words[(i*7+k*3)%len(words)])
		}
		b.WriteByte('\n')
	}
	path = filepath.Join(t.TempDir(), "corpus.txt")
	Must(t, os.WriteFile(path, b.Bytes(), 0o600))
	return path, b.Bytes()
}

// Codecs are the compression codecs with which clients are tested.
var Codecs = []string{"none", "gzip", "snappy", "lz4", "zstd"}

// SameText fails with the first line that differs.
func SameText(t *testing.T, want []byte, got string) {
	t.Helper()
	if string(want) == got {
		return
	}
	w, g := strings.Split(string(want), "\n"), strings.Split(got, "\n")
	for i := range w {
		if i >= len(g) || w[i] != g[i] {
			line := "(nothing)"
			if i < len(g) {
				line = g[i]
			}
			t.Fatalf("line %d of %d differs: wrote %q, read %q (%d lines)", i+1, len(w), w[i], line, len(g))
		}
	}
	t.Fatalf("read %d lines more than were written", len(g)-len(w))
}

// ReadsBack fails unless kcat reads exactly text from partition 0 of a topic.
func ReadsBack(t *testing.T, n *Node, topic string, text []byte) {
	t.Helper()
	SameText(t, text, Output(t, "kcat", "-m", "60", "-b", n.Bootstrap, "-C", "-t", topic, "-p", "0", "-o", "beginning", "-e", "-q"))
}

// ReadUntil reads the committed records of a topic until done returns true.
func ReadUntil(t *testing.T, bootstrap, topic string, done func(r *kgo.Record) bool) {
	t.Helper()
	client, err := kgo.NewClient(SeedBrokers(bootstrap), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	Must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	defer cancel()
	for last := ""; ; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%s is not complete within %v; its last record is %q", topic, Timeout, last)
		}
		for r := range fetches.RecordsAll() {
			last = string(r.Value)
			if done(r) {
				return
			}
		}
	}
}

// Writer produces numbered values until its context ends and stores the offsets of acknowledged ones.
type Writer struct {
	Topic      string
	Opts       []kgo.Opt
	Idempotent bool          // the producer is idempotent: each value must be in the log exactly once
	Pause      time.Duration // pause after every 50 values; at least 1 ms

	Mu    sync.Mutex
	Acked map[string]int64 // value -> offset; the value begins with its partition
}

// Run produces until ctx ends.
func (w *Writer) Run(ctx context.Context, t *testing.T, bootstrap string) {
	w.Acked = map[string]int64{}
	client, err := kgo.NewClient(append(w.Opts, SeedBrokers(bootstrap), kgo.AllowAutoTopicCreation(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(2*time.Millisecond), kgo.RecordRetries(1<<30), kgo.UnknownTopicRetries(-1))...)
	if err != nil {
		t.Error(err)
		return
	}
	defer client.Close()
	for i := 0; ctx.Err() == nil; i++ {
		r := &kgo.Record{Topic: w.Topic, Partition: int32(i % 3), Value: fmt.Appendf(nil, "%d-%08d", i%3, i)}
		client.Produce(context.Background(), r, func(r *kgo.Record, err error) {
			if err != nil {
				t.Errorf("%s: %s was rejected: %v", w.Topic, r.Value, err)
				return
			}
			w.Mu.Lock()
			w.Acked[string(r.Value)] = r.Offset
			w.Mu.Unlock()
		})
		if i%50 == 0 {
			time.Sleep(max(w.Pause, time.Millisecond)) // limits the load to about 50,000 a second
		}
	}
	flush, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	if err := client.Flush(flush); err != nil {
		t.Errorf("%s: %v", w.Topic, err)
	}
}

// Count returns the number of acknowledged records.
func (w *Writer) Count() int {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	return len(w.Acked)
}

// Check reads the topic and fails if an acknowledged record is lost or, with an idempotent producer, duplicated or out of order.
func (w *Writer) Check(t *testing.T, bootstrap string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	defer cancel()
	client, err := kgo.NewClient(append(slices.Clone(w.Opts), SeedBrokers(bootstrap), kgo.ConsumeTopics(w.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	Must(t, err)
	defer client.Close()
	seen, last := map[string]int64{}, map[int32]string{}
	ends := EndOffsets(t, ctx, client, w.Topic)
	for done := map[int32]bool{}; len(done) < len(ends); {
		fetches := client.PollFetches(ctx)
		Must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			value := string(r.Value)
			if at, twice := seen[value]; twice && w.Idempotent {
				t.Errorf("%s: %s stands at %d and at %d", w.Topic, value, at, r.Offset)
			} else if !twice {
				seen[value] = r.Offset
			}
			if w.Idempotent && value <= last[r.Partition] {
				t.Errorf("%s: %s comes after %s", w.Topic, value, last[r.Partition])
			}
			last[r.Partition] = value
			if at, ok := w.Acked[value]; ok && w.Idempotent && at != r.Offset {
				t.Errorf("%s: %s was acknowledged at %d and stands at %d", w.Topic, value, at, r.Offset)
			}
			if r.Offset >= ends[r.Partition]-1 {
				done[r.Partition] = true
			}
		})
	}
	lost := 0
	for value := range w.Acked {
		if _, ok := seen[value]; !ok {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%s: %d of %d acknowledged records are lost", w.Topic, lost, len(w.Acked))
	}
	t.Logf("%s: %d acknowledged, %d read, %d lost", w.Topic, len(w.Acked), len(seen), lost)
}

// WantCommitted fails unless the committed records of a topic with one partition have these values.
func WantCommitted(t *testing.T, ctx context.Context, n *Node, topic string, want ...string) {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(n.Bootstrap), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	Must(t, err)
	defer c.Close()
	var got []string
	for len(got) < len(want) {
		fetches := c.PollFetches(ctx)
		Must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", topic, got, want)
	}
}
