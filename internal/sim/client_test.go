package sim

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// producer is the idempotent producer of one partition. It resends unacknowledged batches, in order, whenever the leader
// changes or rejects a batch. Its values only increase, so a duplicate or a reordering is visible in the log.
type producer struct {
	*world
	partition int32
	id        int64
	sequence  int32
	value     uint32  // last one
	others    uint32  // last one without a producer id
	pending   []batch // sent and not acknowledged, oldest first; at most 5, as brokers remember
	sent      int     // how many of them the present leader has got
	leader    *node
	life      int
	rejected  int // times in a row that the oldest batch did not fit the leader's log
	gaveUp    bool
}

type batch struct {
	sequence int32
	value    uint32 // of its first record
	records  int32
}

// unordered marks the values of writes without a producer id. They may be lost.
const unordered uint32 = 1 << 31

// write is an append with acks=all that is not acknowledged yet.
type write struct {
	n          *node
	life       int
	p          *replica.Partition
	partition  int32
	epoch      int32
	appended   replica.Appended
	value      uint32
	onResponse func()
}

// produce writes through a broker that takes itself for the leader.
func (c *producer) produce(n *node) {
	p := n.partition(c.partition)
	if p == nil || p.State().Role != replica.RoleLeader {
		return
	}
	if !c.quiet && c.rng.IntN(8) == 0 {
		c.others++
		_, _ = p.Append(c.records(batch{value: c.others | unordered, records: 1}, record.NoProducerID), replica.AcksLeader, storage.AppendOptions{Origin: record.Client})
		return
	}
	if c.leader != n || c.life != n.life || c.rng.IntN(10) == 0 { // or its requests have timed out
		c.leader, c.life, c.sent = n, n.life, 0
	}
	if !c.quiet && c.sent == len(c.pending) && len(c.pending) < 5 {
		b := batch{sequence: c.sequence, value: c.value + 1, records: 1 + c.rng.Int32N(3)}
		c.sequence, c.value = c.sequence+b.records, c.value+uint32(b.records)
		c.pending = append(c.pending, b)
	}
	for c.sent < len(c.pending) && c.send(n, p, c.pending[c.sent]) {
		c.sent++
	}
}

func (c *producer) send(n *node, p *replica.Partition, b batch) bool {
	epoch := p.State().LeaderEpoch
	a, err := p.Append(c.records(b, c.id), replica.AcksAll, storage.AppendOptions{Origin: record.Client})
	if err != nil {
		c.logf("broker %d rejects %d for partition %d: %v", n.id, b.value, c.partition, err)
	}
	switch {
	case errors.Is(err, kerr.OutOfOrderSequenceNumber), errors.Is(err, kerr.UnknownProducerID):
		// Its last records are lost, or, as in Apache Kafka, a broker that has stopped remembers only the last batch. The
		// producer gives up and begins anew.
		if c.rejected++; c.rejected > 20 {
			c.id, c.sequence, c.pending, c.rejected, c.gaveUp = c.id+int64(maxPartitions), 0, nil, 0, true
		}
		c.sent = 0
		return false
	case err != nil:
		c.sent = 0
		return false
	}
	c.rejected = 0
	c.logf("broker %d writes %d at %d of partition %d in epoch %d, duplicate %t", n.id, b.value, a.FirstOffset, c.partition, epoch, a.Duplicate)
	id := c.id
	c.writes = append(c.writes, write{n, n.life, p, c.partition, epoch, a, b.value, func() {
		c.post(n.id, n.id, func() {
			for len(c.pending) > 0 && c.id == id && c.pending[0].sequence <= b.sequence {
				c.pending, c.sent = c.pending[1:], max(0, c.sent-1)
			}
		})
	}})
	return true
}

func (c *producer) records(b batch, id int64) []byte {
	o := record.NewOptions()
	if id != record.NoProducerID {
		o.ProducerID, o.ProducerEpoch, o.BaseSequence = id, 0, b.sequence
	}
	c.builder.Reset(o)
	for i := range uint32(b.records) {
		c.builder.Add(clock.Millis(c.now()), nil, binary.BigEndian.AppendUint32(nil, b.value+i))
	}
	out, err := c.builder.Build()
	if err != nil {
		panic(err)
	}
	return out
}

// acknowledge ends the writes that are on all of the ISR, or will not be.
func (w *world) acknowledge() {
	kept := w.writes[:0]
	for _, x := range w.writes {
		if x.n.life != x.life || !x.n.up {
			continue // the client gets no response
		}
		done, err := x.p.Acked(x.appended)
		switch {
		case !done:
			kept = append(kept, x)
		case err == nil:
			w.acks++
			w.logf("%d at %d of partition %d is acknowledged", x.value, x.appended.FirstOffset, x.partition)
			w.acknowledgedIsCommitted(x)
			x.onResponse()
		default:
			w.producers[x.partition].sent = 0
		}
	}
	clear(w.writes[len(kept):])
	w.writes = kept
}

// consume reads from any broker, as a consumer in its rack does.
func (n *node) consume(i int32) {
	p := n.partition(i)
	if p == nil || p.Log() == nil {
		return
	}
	start := p.LogStart()
	from := start + n.rng.Int64N(p.Offset(replica.HighWatermark)-start+1)
	epoch := p.State().LeaderEpoch
	r, err := p.Read(&replica.Read{Offset: from, MaxBytes: 300, WholeFirst: true, Bound: replica.HighWatermark, LeaderEpoch: -1, LastFetchedEpoch: -1, ReplicaID: replica.ConsumerID})
	if err != nil {
		return
	}
	defer r.Slice.Release()
	b := make([]byte, r.Slice.Len())
	if _, err := r.Slice.ReadAt(b, 0); err != nil && len(b) > 0 {
		panic(err)
	}
	n.readersSeeWhatStays(n, i, epoch, from, valuesIn(nil, b, from, 1<<62))
}

// deleteRecords deletes some committed records through the leader. It leaves those that the producer may send again, because
// brokers know a producer only by what is in the log.
func (n *node) deleteRecords(i int32) {
	p := n.partition(i)
	if p == nil || p.State().Role != replica.RoleLeader {
		return
	}
	start := p.LogStart()
	to := start + n.rng.Int64N(p.Offset(replica.HighWatermark)-start+1)
	c, pending := &n.committed[i], n.producers[i].pending
	for to > start && (to > int64(len(c.values)) || len(pending) > 0 && c.values[to-1] >= pending[0].value) {
		to--
	}
	c.deleted = max(c.deleted, to)
	n.logf("broker %d deletes up to %d of partition %d", n.id, to, i)
	if _, err := p.DeleteRecords(to); err != nil {
		n.fail("broker %d can't delete records: %v", n.id, err)
	}
}
