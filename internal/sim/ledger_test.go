package sim

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/coordinator/group"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/record"
	"github.com/dohle-io/dohle/storage"
)

// ledger has what the committed logs and their read_committed consumers say about the transactions, and the checks of that.
type ledger struct {
	fences  []fence
	logs    [accounts]committedLog
	readers [accounts]reader
	total   int64 // of all amounts that consumers have got
}

// fence is the response to an InitProducerId: no record with an older epoch may be at the offsets from then on.
type fence struct {
	id    int64
	epoch int16
	ends  [accounts]int64
}

// committedLog is what is below the highest high watermark of a partition, read independently of the broker's code.
type committedLog struct {
	end   int64
	spans []span // by first offset
	shown [brokers]storage.Offsets

	coordinators map[int64]int32 // epoch of the last marker of each producer
}

// span is a transaction in a partition.
type span struct {
	producer   int64
	first, end int64 // end: offset of the marker; math.MaxInt64 = it is open
}

// fenced remembers that older epochs of a producer can't write any more.
func (x *transactions) fenced(id int64, epoch int16) {
	f := fence{id: id, epoch: epoch}
	for i := range x.logs {
		f.ends[i] = x.logs[i].end
	}
	x.fences = append(x.fences, f)
}

// checkLedger reads what is newly committed, and checks the last stable offset of every replica.
func (x *transactions) checkLedger() {
	for i := range int32(accounts) {
		for k, n := range x.nodes {
			p := n.partition(i)
			if p == nil || p.Log() == nil || p.State().Role == replica.RoleUnavailable || !p.Readable() {
				continue
			}
			l, at := &x.logs[i], p.Log().Offsets()
			if at == l.shown[k] {
				continue
			}
			l.shown[k] = at
			if at.HighWatermark > l.end {
				x.follow(i, p.Log(), at.HighWatermark)
			}
			if open := l.firstOpen(at.HighWatermark); at.LastStable > open.first && !n.startedWithMarker(i, open.producer, at.HighWatermark) {
				x.fail("partition %d: the last stable offset of broker %d is %d, the transaction of %d from %d on is open; high watermark %d", i, n.id, at.LastStable, open.producer, open.first, at.HighWatermark)
			}
		}
	}
}

// firstOpen returns the first transaction whose marker is not below a high watermark.
func (l *committedLog) firstOpen(high int64) span {
	for _, s := range l.spans {
		if s.first < high && s.end >= high {
			return s
		}
	}
	return span{first: high}
}

// startedWithMarker reports whether a broker found the marker of a transaction in its log when it started. It does not know then
// that the marker was not replicated, as in Apache Kafka. The decision is, so no consumer sees something wrong.
func (n *node) startedWithMarker(i int32, producer, high int64) bool {
	for at := high; at < n.found[i]; {
		b, err := n.partition(i).Log().ReadBytes(at, 1<<20, n.found[i])
		if err != nil || len(b) == 0 {
			break
		}
		for batch := range batches(b) {
			if batch.IsControl() && batch.ProducerID() == producer {
				return true
			}
			at = batch.NextOffset()
		}
	}
	return false
}

// follow reads the log up to a new high watermark.
func (x *transactions) follow(i int32, log *storage.Log, high int64) {
	l := &x.logs[i]
	for l.end < high {
		b, err := log.ReadBytes(l.end, 1<<20, high)
		if err != nil || len(b) == 0 {
			x.fail("partition %d can't be read at %d: %v", i, l.end, err)
			return
		}
		for batch := range batches(b) {
			id := batch.ProducerID()
			open := slices.IndexFunc(l.spans, func(s span) bool { return s.producer == id && s.end == math.MaxInt64 })
			switch {
			case batch.IsControl():
				if open >= 0 {
					l.spans[open].end = batch.BaseOffset()
				}
				commit, epoch := marker(batch)
				x.logf("partition %d: marker at %d of producer %d, epoch %d, commit %t, coordinator epoch %d", i, batch.BaseOffset(), id, batch.ProducerEpoch(), commit, epoch)
				x.fencedCoordinatorsEndNothing(i, id, epoch)
			default:
				x.fencedWriteNothing(i, batch)
				if open < 0 {
					l.spans = append(l.spans, span{producer: id, first: batch.BaseOffset(), end: math.MaxInt64})
				}
			}
			l.end = batch.NextOffset()
		}
	}
}

// fencedWriteNothing: once a producer has its epoch, no record of an older one is appended.
func (x *transactions) fencedWriteNothing(i int32, b record.Batch) {
	for _, f := range x.fences {
		if f.id == b.ProducerID() && b.ProducerEpoch() < f.epoch && b.BaseOffset() >= f.ends[i] {
			x.fail("partition %d: producer %d wrote at %d with epoch %d after epoch %d had begun", i, f.id, b.BaseOffset(), b.ProducerEpoch(), f.epoch)
		}
	}
}

// batches yields whole batches.
func batches(b []byte) func(yield func(record.Batch) bool) {
	return func(yield func(record.Batch) bool) {
		for len(b) > 0 {
			batch, rest, err := record.Next(b)
			if err != nil || !yield(batch) {
				return
			}
			b = rest
		}
	}
}

// marker returns what the marker in a control batch says.
func marker(b record.Batch) (commit bool, coordinatorEpoch int32) {
	for r, err := range b.Records(nil, 1<<20) {
		kind, badKey := record.ParseControlKey(r.Key)
		end, badValue := record.ParseEndTxnValue(r.Value)
		if err := errors.Join(err, badKey, badValue); err != nil {
			panic(err)
		}
		commit, coordinatorEpoch = kind == record.ControlCommit, end.CoordinatorEpoch
	}
	return commit, coordinatorEpoch
}

// fencedCoordinatorsEndNothing: once a coordinator has written a marker, those before it can't write any for the producer.
func (x *transactions) fencedCoordinatorsEndNothing(i int32, producer int64, epoch int32) {
	l := &x.logs[i]
	if l.coordinators == nil {
		l.coordinators = map[int64]int32{}
	}
	if last := l.coordinators[producer]; epoch < last {
		x.fail("partition %d: a coordinator of epoch %d wrote a marker of producer %d after one of epoch %d", i, epoch, producer, last)
	}
	l.coordinators[producer] = epoch
}

// reader is a read_committed consumer of one partition.
type reader struct {
	at      int64
	aborted map[int64]bool // producers whose aborted transaction it is in
}

// read has the consumer of a partition fetch from a broker. It drops aborted records as clients do: with the list that comes
// with the records.
func (x *transactions) read(n *node, i int32) {
	p, c := n.partition(i), &x.readers[i]
	if p == nil || p.Log() == nil {
		return
	}
	r, err := p.Read(&replica.Read{Offset: c.at, MaxBytes: 1000, WholeFirst: true, Bound: replica.LastStable, LeaderEpoch: -1, LastFetchedEpoch: -1, ReplicaID: replica.ConsumerID})
	if err != nil {
		return
	}
	defer r.Slice.Release()
	b := make([]byte, r.Slice.Len())
	if _, err := r.Slice.ReadAt(b, 0); err != nil && len(b) > 0 {
		panic(err)
	}
	aborted, err := p.Log().AbortedTransactions(c.at, r.LastStable)
	if err != nil {
		panic(err)
	}
	slices.SortFunc(aborted, func(a, b storage.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	if c.aborted == nil {
		c.aborted = map[int64]bool{}
	}
	for batch := range batches(b) {
		for len(aborted) > 0 && aborted[0].FirstOffset <= batch.LastOffset() {
			c.aborted[aborted[0].ProducerID] = true
			aborted = aborted[1:]
		}
		switch {
		case batch.IsControl():
			delete(c.aborted, batch.ProducerID())
		case !c.aborted[batch.ProducerID()]:
			x.show(i, batch)
		}
		c.at = batch.NextOffset()
	}
}

// show is called with each batch that the consumer of a partition gets.
func (x *transactions) show(i int32, b record.Batch) {
	for r, err := range b.Records(nil, 1<<20) {
		if err != nil {
			panic(err)
		}
		t := x.all[binary.BigEndian.Uint32(r.Value)-1]
		x.total += int64(int32(binary.BigEndian.Uint32(r.Value[8:])))
		t.seen[i]++
		if !t.asked {
			x.fail("partition %d: a consumer got %d of %s at %d, which nobody has committed", i, t.number, t.id, r.Offset)
		}
		if nth := int32(binary.BigEndian.Uint32(r.Value[4:])); t.seen[i] != nth {
			x.fail("partition %d: a consumer got record %d of %d at %d after %d others", i, nth, t.number, r.Offset, t.seen[i]-1)
		}
	}
}

// balance checks what consumers have received in the end: every transaction entirely or not at all, and entirely if its
// commit was acknowledged.
func (x *transactions) balance() {
	none := [accounts]int32{}
	for _, t := range x.all {
		if t.seen != t.planned && (t.committed || t.seen != none) {
			x.fail("transaction %d of %s: consumers got %d of its records, %d were written; commit acknowledged: %t", t.number, t.id, t.seen, t.planned, t.committed)
		}
	}
	for k := range names {
		name, want := fmt.Sprint("p", k), int64(-1)
		for _, t := range x.all {
			if t.id == name && t.offsets && t.seen != none {
				want = int64(t.number)
			}
		}
		groups := x.nodes[x.leaderOf(x.image(), protocol.ConsumerOffsetsTopic, 0)-1].groups
		resp := groups.OffsetFetch(context.Background(), group.Caller{}, offsetFetch(name))
		if g := resp.Groups[0]; g.ErrorCode != 0 || g.Topics[0].Partitions[0].Offset != want {
			x.fail("the offset of %s should be from transaction %d: %+v", name, want, g)
		}
	}
	if x.total != 0 {
		x.fail("the amounts add up to %d", x.total)
	}
}
