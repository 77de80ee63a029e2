package console

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
)

const (
	readAtOnce   = 1 << 20 // maximum bytes per Fetch; a larger first batch is still returned
	maxReadBytes = 8 << 20 // maximum bytes per scan
)

// recordReader reads a partition's records from its leader, including those of open and aborted transactions.
type recordReader struct {
	v      *pageRequest
	topic  *metadata.Topic
	number int32 // of the partition
	codecs *compress.Codecs
	show   func(*entry, record.Batch, *record.Record) // formats a record into the entry; must not retain the record's bytes

	start, end int64             // offsets of the partition
	stable     int64             // the last stable offset; MaxInt64 until the first fetch
	aborted    map[int64][]int64 // by producer id: the first offsets of aborted transactions whose marker has not been read yet
}

// entry is a record, or a batch that cannot be read.
type entry struct {
	Offset     int64
	Time       int64  // ms since 1970
	TxnState   string // "open" or "aborted" if read_committed consumers do not receive the record
	Marker     string // "COMMIT" or "ABORT": the end of a transaction
	Corruption string // why the batch that has this offset cannot be read
	Key        displayValue
	Value      displayValue
	Headers    []header
	Hidden     int // headers that are not shown
}

func (v *pageRequest) reading(t *metadata.Topic, partition int32) (*recordReader, error) {
	tp := protocol.TopicPartition{Topic: t.Name, Partition: partition}
	r := &recordReader{v: v, topic: t, number: partition, codecs: v.b.Store().Codecs, stable: math.MaxInt64}
	if t.Partition(partition).Leader < 0 {
		return nil, errors.New("The partition has no leader, so it cannot be read.")
	}
	var known bool
	r.start = v.offsetsAt(earliest, tp)[tp]
	if r.end, known = v.offsetsAt(latest, tp)[tp]; !known {
		return nil, errors.New("The partition's leader does not respond.")
	}
	return r, nil
}

// fetch returns the batches from an offset on.
func (r *recordReader) fetch(offset int64) ([]byte, error) {
	leader := r.topic.Partition(r.number).Leader
	for {
		req, t, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
		req.ReplicaID, req.MaxBytes, req.SessionEpoch = -1, readAtOnce, -1
		if offset < r.stable { // only read_committed fetches list the aborted transactions
			req.IsolationLevel = 1
		}
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = r.number, offset, readAtOnce
		t.Topic, t.TopicID, t.Partitions = r.topic.Name, r.topic.ID, append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		response, err := r.v.b.Ask(r.v.ctx, leader, req)
		if err != nil { // retry once: a broker closes the connection when it first detects corrupt records
			response, err = r.v.b.Ask(r.v.ctx, leader, req)
		}
		if err != nil {
			return nil, fmt.Errorf("Broker %d, the partition's leader, does not respond: %w", leader, err)
		}
		resp := response.(*kmsg.FetchResponse)
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return nil, fmt.Errorf("Broker %d returned no records: %w", leader, kerr.ErrorForCode(resp.ErrorCode))
		}
		found := &resp.Topics[0].Partitions[0]
		if found.ErrorCode == kerr.KafkaStorageError.Code {
			return nil, fmt.Errorf("The log cannot be read at offset %d: %w", offset, kerr.KafkaStorageError)
		}
		if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
			return nil, fmt.Errorf("Broker %d failed to read the records: %w", leader, err)
		}
		if req.IsolationLevel == 1 { // otherwise Apache Kafka does not report it
			r.stable = found.LastStableOffset
		}
		r.aborted = map[int64][]int64{}
		for _, t := range found.AbortedTransactions {
			r.aborted[t.ProducerID] = append(r.aborted[t.ProducerID], t.FirstOffset)
		}
		if len(found.RecordBatches) > 0 || req.IsolationLevel == 0 || offset < r.stable {
			return found.RecordBatches, nil
		}
	}
}

// scan calls use for each batch with offsets in [from, to). use returns the next offset to read and whether to continue. scan
// returns the offset that it reached, which is less than to if it stopped early, for example at maxReadBytes or on a timeout.
func (r *recordReader) scan(from, to int64, use func(record.Stored) (next int64, more bool)) (int64, error) {
	for read := 0; from < to && read < maxReadBytes && r.v.ctx.Err() == nil; {
		batches, err := r.fetch(from)
		if err != nil {
			return from, err
		}
		if len(batches) == 0 { // compaction has removed the rest
			return to, nil
		}
		read += len(batches)
		for first := true; len(batches) > 0 && from < to; first = false {
			stored, rest, err := record.NextStored(batches)
			if errors.Is(err, record.ErrShort) && !first {
				break
			}
			if err != nil {
				return from, fmt.Errorf("The log cannot be read at offset %d: %w", from, err)
			}
			next, more := use(stored)
			if !more {
				return next, nil
			}
			from, batches = max(next, from+1), rest
		}
	}
	return from, nil
}

// after returns up to limit records starting at from, and the offset at which to continue. It may return fewer if they are
// large.
func (r *recordReader) after(from int64, limit int) (list []entry, next int64, err error) {
	next, err = r.scan(from, r.end, func(stored record.Stored) (int64, bool) {
		found, next := r.records(stored, from, r.end, limit-len(list), false)
		list = append(list, found...)
		return next, len(list) < limit
	})
	return list, next, err
}

// before returns up to limit records that precede end, and the offset from which to continue backwards. It may return fewer if
// they are large.
func (r *recordReader) before(end int64, limit int) (list []entry, first int64, err error) {
	first = end
	for span := int64(limit); first > r.start && len(list) < limit && r.v.ctx.Err() == nil; {
		from := max(first-span, r.start)
		var found []entry
		reached, err := r.scan(from, first, func(stored record.Stored) (int64, bool) {
			last, next := r.records(stored, from, first, limit-len(list), true)
			found = append(found, last...)
			found = found[max(len(found)-(limit-len(list)), 0):]
			return next, true
		})
		switch {
		case err != nil:
			return list, reached, err // the records before that offset may still be readable
		case reached >= first:
			list, first = append(found, list...), from
			span *= 8 // compaction may have left few records here
		case len(list) > 0:
			return list, first, nil
		default: // the records are large: retry with a smaller range
			span = max((first-from)/4, 1)
		}
	}
	if len(list) >= limit {
		first = list[0].Offset
	}
	return list, first, nil
}

// records returns up to limit records of a batch with offsets in [from, to): the last ones if newest is set, otherwise the
// first ones. It also returns the offset after the records that it examined.
func (r *recordReader) records(stored record.Stored, from, to int64, limit int, newest bool) (list []entry, next int64) {
	b, err := stored.Batch(r.codecs)
	if err != nil {
		return []entry{{Offset: from, Corruption: err.Error()}}, stored.Header().NextOffset()
	}
	next = b.NextOffset()
	err = b.Scan(r.codecs, "console", func(reader *record.Reader) {
		var found []record.Record // their bytes are valid only in this function
		n := 0
		for reader.Next() {
			one := reader.Record()
			if one.Offset < from || one.Offset >= to {
				continue
			}
			if n >= limit && !newest {
				next = one.Offset
				break
			}
			if n < limit {
				found = append(found, *one)
			} else {
				found[n%limit] = *one
			}
			n++
		}
		if n > limit {
			found = slices.Concat(found[n%limit:], found[:n%limit])
		}
		for i := range found {
			list = append(list, r.entry(b, &found[i]))
		}
	})
	if err != nil {
		list = append(list, entry{Offset: min(max(b.BaseOffset(), from), to-1), Corruption: err.Error()})
	} else if !stored.VerifyCRC() {
		list = append(list, entry{Offset: min(max(b.BaseOffset(), from), to-1), Corruption: "its checksum does not match"})
	}
	return list, next
}

func (r *recordReader) entry(b record.Batch, one *record.Record) entry {
	e := entry{Offset: one.Offset, Time: one.Timestamp}
	begun := func(first int64) bool { return first <= one.Offset }
	if b.IsControl() {
		kind, err := record.ParseControlKey(one.Key)
		if err == nil {
			e.Marker = kind.String()
		}
		if kind == record.ControlAbort {
			r.aborted[b.ProducerID()] = slices.DeleteFunc(r.aborted[b.ProducerID()], begun)
		}
		return e
	}
	if b.IsTransactional() && slices.ContainsFunc(r.aborted[b.ProducerID()], begun) {
		e.TxnState = "aborted"
	} else if b.IsTransactional() && one.Offset >= r.stable {
		e.TxnState = "open"
	}
	r.show(&e, b, one)
	return e
}
