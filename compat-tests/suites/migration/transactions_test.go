package migration

import (
	"context"
	big "encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// openTransactions are transactions in the topic "payments", which one broker leaves open and the next one ends: their
// producers commit or abort them, one takes longer than its timeout, and one is decided, but its marker is not written.
type openTransactions struct {
	t         *testing.T
	ctx       context.Context
	round     int
	producers map[string]*kgo.Client
	stable    int64    // offset of the first record in an open transaction
	committed []string // values that readers must see, in this order
}

// newOpenTransactions returns none yet: begin opens them on one broker, end ends them on the next.
func newOpenTransactions(t *testing.T) *openTransactions {
	ctx, cancel := context.WithTimeout(t.Context(), 4*harness.Timeout)
	t.Cleanup(cancel)
	return &openTransactions{t: t, ctx: ctx}
}

// begin opens a transaction for each way to end it. The last one, "half", ends here; loseMarkers undoes a part of that.
func (h *openTransactions) begin(n *harness.Node) {
	h.t.Helper()
	h.producers = map[string]*kgo.Client{}
	for _, name := range []string{"commits", "aborts", "slow", "half"} {
		timeout := 10 * time.Minute
		if name == "slow" {
			timeout = 3 * time.Second
		}
		names := kversion.Stable()
		names.SetMaxKeyVersion(28, 5) // topics by name
		p, err := kgo.NewClient(kgo.SeedBrokers(n.Bootstrap), kgo.MaxVersions(names), kgo.TransactionalID(name), kgo.TransactionTimeout(timeout), kgo.DefaultProduceTopic("payments"),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1))
		harness.Must(h.t, err)
		h.t.Cleanup(p.Close)
		h.producers[name] = p
		harness.Must(h.t, p.BeginTransaction())
		r, err := p.ProduceSync(h.ctx, kgo.StringRecord(fmt.Sprint(name, " ", h.round))).First()
		harness.Must(h.t, err)
		if name == "commits" {
			h.stable = r.Offset
			h.commitOffset(p, int64(h.round)+10)
		}
	}
	harness.Must(h.t, h.producers["half"].EndTransaction(h.ctx, kgo.TransactionEndTry(h.round == 0)))
	harness.Eventually(h.t, harness.Timeout, "the transaction is complete", func() bool {
		req := kmsg.NewPtrDescribeTransactionsRequest()
		req.TransactionalIDs = []string{"half"}
		resp, err := req.RequestWith(h.ctx, h.producers["half"])
		return err == nil && len(resp.TransactionStates) == 1 && slices.Contains([]string{"CompleteCommit", "CompleteAbort"}, resp.TransactionStates[0].State)
	})
}

// commitOffset adds an offset of a group to the open transaction of p.
func (h *openTransactions) commitOffset(p *kgo.Client, offset int64) {
	h.t.Helper()
	id, epoch, err := p.ProducerID(h.ctx)
	harness.Must(h.t, err)
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.Group, req.ProducerID, req.ProducerEpoch = "commits", "payers", id, epoch
	topic := kmsg.NewTxnOffsetCommitRequestTopic()
	topic.Topic = "payments"
	partition := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	partition.Offset = offset
	topic.Partitions = append(topic.Partitions, partition)
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(h.ctx, p)
	harness.Must(h.t, err)
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		h.t.Fatalf("TxnOffsetCommit: error %d", code)
	}
}

// end checks that no reader sees an open transaction of the last round, ends them, and reads what is committed.
func (h *openTransactions) end(n *harness.Node) {
	h.t.Helper()
	reader, err := kgo.NewClient(kgo.SeedBrokers(n.Bootstrap), kgo.DefaultProduceTopic("payments"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	harness.Must(h.t, err)
	defer reader.Close()
	if got := h.stableOffset(reader); got != h.stable {
		h.t.Errorf("committed records end at %d, want %d: the first open transaction begins there", got, h.stable)
	}
	p := h.producers["commits"]
	harness.Must(h.t, p.ProduceSync(h.ctx, kgo.StringRecord(fmt.Sprint("continued ", h.round))).FirstErr())
	harness.Must(h.t, p.EndTransaction(h.ctx, kgo.TryCommit))
	harness.Must(h.t, h.producers["aborts"].EndTransaction(h.ctx, kgo.TryAbort))
	harness.Must(h.t, reader.ProduceSync(h.ctx, kgo.StringRecord(fmt.Sprint("after ", h.round))).FirstErr())

	h.committed = append(h.committed, fmt.Sprint("commits ", h.round))
	if h.round == 0 {
		h.committed = append(h.committed, "half 0")
	}
	h.committed = append(h.committed, fmt.Sprint("continued ", h.round), fmt.Sprint("after ", h.round))
	harness.WantCommitted(h.t, h.ctx, n, "payments", h.committed...) // the last one can be read when "slow" is aborted
	if err := h.producers["slow"].EndTransaction(h.ctx, kgo.TryCommit); err == nil {
		h.t.Error("a transaction that took longer than its timeout is committed")
	}
	harness.Eventually(h.t, harness.Timeout, "the group has the offset of the transaction", func() bool { return h.groupOffset(reader) == int64(h.round)+10 })
	h.round++
}

// stableOffset returns where a reader of committed records ends.
func (h *openTransactions) stableOffset(c *kgo.Client) int64 {
	h.t.Helper()
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = 1
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic = "payments"
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Timestamp = -1
	topic.Partitions = append(topic.Partitions, partition)
	req.Topics = append(req.Topics, topic)
	offset := int64(-1)
	harness.Eventually(h.t, harness.Timeout, "ListOffsets responds", func() bool {
		for _, shard := range c.RequestSharded(h.ctx, req) {
			if shard.Err == nil {
				got := shard.Resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
				offset = got.Offset
				return got.ErrorCode == 0
			}
		}
		return false
	})
	return offset
}

func (h *openTransactions) groupOffset(c *kgo.Client) int64 {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.RequireStable = true
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group = "payers"
	req.Groups = append(req.Groups, group)
	resp, err := req.RequestWith(h.ctx, c)
	if err != nil || len(resp.Groups) != 1 || len(resp.Groups[0].Topics) != 1 {
		return -1
	}
	return resp.Groups[0].Topics[0].Partitions[0].Offset
}

// loseMarkers removes what was written last, as a power failure can: the marker of "half", and that its transaction is complete.
func (h *openTransactions) loseMarkers(dir string) {
	h.t.Helper()
	dropLastBatch(h.t, filepath.Join(dir, "payments-0"))
	dropLastBatch(h.t, filepath.Join(dir, "__transaction_state-0"))
}

func dropLastBatch(t *testing.T, partition string) {
	t.Helper()
	file := filepath.Join(partition, "00000000000000000000.log")
	b, err := os.ReadFile(file)
	harness.Must(t, err)
	last := 0
	for at := 0; at+12 <= len(b) && big.BigEndian.Uint32(b[at+8:]) > 0; at += 12 + int(big.BigEndian.Uint32(b[at+8:])) {
		last = at
	}
	harness.Must(t, os.Truncate(file, int64(last)))
}
