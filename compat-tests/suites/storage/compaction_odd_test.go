package storage

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// oddTopic is a compacted topic with an unusual property.
type oddTopic struct {
	name    string
	configs []string
	untimed bool // its timestamps are set by the broker
}

var oddTopics = []oddTopic{
	{"odd-times", []string{"cleanup.policy", "compact"}, false},
	{"odd-keys", []string{"cleanup.policy", "delete"}, false}, // compacted later, when it has records without keys
	{"odd-stamped", []string{"cleanup.policy", "compact", "message.timestamp.type", "LogAppendTime"}, true},
	{"odd-short", []string{"cleanup.policy", "compact,delete", "retention.ms", "-1"}, false},
}

// TestOddCompactionAsKafka is TestCompactionAsKafka for records with decreasing or missing timestamps, without keys,
// with timestamps set by the broker, and after DeleteRecords. Besides the remaining records it compares the results of
// ListOffsets for all timestamps, and the producers.
func TestOddCompactionAsKafka(t *testing.T) {
	harness.Long(t)
	seed := harness.Seed(t, 1)
	root, now := t.TempDir(), time.Now().Add(-time.Hour).UnixMilli()
	var responses [2][]string
	for i, who := range harness.BothBrokers {
		dir := filepath.Join(root, who.Name)
		p := cleansOften(t, dir)
		n := who.Start(t, dir, p, "-t", harness.ClusterID, "--standalone")
		r := harness.NewClient(t, n, 1)
		for _, o := range oddTopics {
			r.CreateTopic(o.name, append([]string{"min.cleanable.dirty.ratio", "1.0", "internal.segment.bytes", "4096", "index.interval.bytes", "512",
				"segment.ms", "9223372036854775807", "message.timestamp.before.max.ms", "9223372036854775807", "delete.retention.ms", "0"}, o.configs...)...)
		}
		for round := range 2 {
			fillOdd(r, rand.New(rand.NewPCG(seed, uint64(round))), round, now)
			r.DeleteRecords("odd-short", int64(150+200*round))
			var names []string
			for _, o := range oddTopics {
				r.AlterTopic(o.name, "min.cleanable.dirty.ratio", "0.01")
				names = append(names, o.name)
			}
			r.AlterTopic("odd-keys", "cleanup.policy", "compact")
			awaitCleaned(t, p["log.dirs"], names...)
			for _, o := range oddTopics {
				r.AlterTopic(o.name, "min.cleanable.dirty.ratio", "1.0")
			}
			r.AlterTopic("odd-keys", "cleanup.policy", "delete")
			for _, o := range oddTopics {
				responses[i] = append(responses[i], oddResponses(r, n, o, now))
			}
		}
		n.Stop(harness.ShutdownTimeout)
		n = who.Start(t, dir, p)
		r = harness.NewClient(t, n, 1)
		for _, o := range oddTopics {
			r.AwaitLeader(o.name)
			responses[i] = append(responses[i], oddResponses(r, n, o, now))
		}
		n.Stop(harness.ShutdownTimeout)
	}
	lines := 0
	for k := range responses[0] {
		lines += strings.Count(responses[0][k], "\n")
		if want, got := responses[0][k], foundByUsOnly(responses[0][k], responses[1][k]); want != got {
			t.Errorf("%s, moment %d:", oddTopics[k%len(oddTopics)].name, k/len(oddTopics)+1)
			harness.SameText(t, []byte(want), got)
		}
	}
	t.Logf("%d responses compared", lines)
}

// foundByUsOnly replaces what Dohle found for a timestamp by Apache Kafka's result if Apache Kafka found nothing: it
// stops at a segment that compaction has emptied (docs/divergence.md, D10).
func foundByUsOnly(theirs, ours string) string {
	a, b := strings.Split(theirs, "\n"), strings.Split(ours, "\n")
	for i := range min(len(a), len(b)) {
		asked, response, ok := strings.Cut(a[i], ": ")
		if ok && strings.HasPrefix(asked, "asked for") && response == "error 0 offset -1 timestamp -1 epoch -1" && strings.HasPrefix(b[i], asked+": error 0 offset ") {
			b[i] = a[i]
		}
	}
	return strings.Join(b, "\n")
}

var timeOf = regexp.MustCompile(`(at|timestamp) \d+`)

// oddResponses returns everything that a client can learn about a topic.
func oddResponses(r harness.Client, n *harness.Node, o oddTopic, now int64) string {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(r.T.Context(), 5*time.Minute)
	defer cancel()
	var out []string
	times := []int64{-1, -2}
	for _, level := range []kgo.IsolationLevel{kgo.ReadUncommitted(), kgo.ReadCommitted()} {
		end, lines := recordsOf(r.T, ctx, n, o.name, level)
		out = append(out, fmt.Sprintf("end %d", end))
		out = append(out, lines...)
	}
	if !o.untimed {
		times = append(times, -3)
		for at := int64(0); at < 130; at++ {
			times = append(times, now-30_000+at*1000)
		}
	}
	for _, at := range times {
		for isolation := range int8(2) {
			out = append(out, fmt.Sprintf("asked for %d at isolation %d: %s", max(at, at-now), isolation, listedOffsets(r, o.name, at, isolation)))
		}
	}
	out = append(out, "producers "+r.DescribeProducers(o.name))
	text := strings.Join(out, "\n") + "\n"
	if o.untimed {
		text = timeOf.ReplaceAllString(text, "$1 some time")
	}
	return text
}

// fillOdd writes to all of these topics.
func fillOdd(r harness.Client, rng *rand.Rand, round int, now int64) {
	r.T.Helper()
	for _, o := range oddTopics {
		sequence := int32(round * 1000)
		for i := range 60 {
			n := 1 + rng.IntN(12)
			b := &harness.Batch{Magic: 2, LastDelta: int32(n - 1), BaseTime: now + int64(round*20_000+i*1000), ProducerID: -1, ProducerEpoch: -1, Sequence: -1, Count: int32(n),
				Attributes: int16(rng.IntN(5))}
			if rng.IntN(4) == 0 && o.name != "odd-stamped" {
				b.ProducerID, b.ProducerEpoch, b.Sequence = 7001, int16(round), sequence-int32(round*1000)
				sequence += int32(n)
			}
			spread := int64(20)
			if o.name == "odd-times" {
				b.BaseTime += int64(rng.IntN(40_000)) - 20_000
				spread = 5000
				if rng.IntN(8) == 0 {
					b.BaseTime, b.MaxTime, spread = -1, -1, 0
				}
			}
			for j := range n {
				at := int64(0)
				if spread > 0 && j > 0 {
					at = int64(rng.IntN(int(spread))) - spread/2
				}
				b.MaxTime = max(b.MaxTime, b.BaseTime+at)
				value := []byte(strings.Repeat(string(rune('a'+rng.IntN(26))), rng.IntN(150)))
				if rng.IntN(5) == 0 {
					value = nil
				}
				key := fmt.Appendf(nil, "key-%d", rng.IntN(40))
				if o.name == "odd-keys" && rng.IntN(3) == 0 {
					key = nil
				}
				b.Records = append(b.Records, harness.EncodeRecord(at, int64(j), key, value))
			}
			if base, code := r.Append(o.name, b.Encode()); code != 0 {
				r.T.Fatalf("%s: error %d at %d", o.name, code, base)
			}
		}
	}
}
