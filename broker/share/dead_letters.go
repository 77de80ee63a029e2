package share

import (
	"crypto/sha256"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/broker/share/inflight"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol/record"
)

// A record is dead-lettered in three steps: its state is stored as Archiving, the dead letter is written, and its state is
// stored as Archived. A leader retries the second step as an idempotent producer. A new leader does not know whether that
// step was completed, so it searches the end of the dead-letter topic.
//
// deadLetterLease keeps an old leader from writing after that search. A leader sends dead letters only within this time
// after the share coordinator has accepted its epoch, and a new leader waits this long before it searches.
const deadLetterLease = time.Second

// Limits on the memory for dead letters, however many share partitions have some to write.
const (
	maxDeadLetterBatches = 32 // dead-letter batches being built or in flight
	maxOriginals         = 2  // batches being read and decompressed: original records, or letters that are searched
)

// Headers of a dead letter. The first four identify the original record.
const (
	headerTopic      = "__dlq.errors.topic"
	headerPartition  = "__dlq.errors.partition"
	headerOffset     = "__dlq.errors.offset"
	headerGroup      = "__dlq.errors.group"
	headerDeliveries = "__dlq.errors.delivery.count"
	headerMessage    = "__dlq.errors.message"
)

// deadLetterWriter writes the dead letters of a share partition.
type deadLetterWriter struct {
	*partition
	from        originalReader
	inherited   bool              // an earlier leader may have written some of the letters that are due
	unconfirmed []inflight.Failed // the records of a batch that may have been written, or may still be
	singly      bool              // the topic rejected a batch, perhaps because of one dead letter in it
}

// archive writes dead letters until none is pending. If inherited is true, an earlier leader may already have written some
// of them.
func (p *partition) archive(inherited bool) {
	w := &deadLetterWriter{partition: p, from: originalReader{p: p, last: -1}, inherited: inherited}
	for p.ctx.Err() == nil {
		p.mu.Lock()
		due := p.window.Failed()
		p.archiving = len(due) > 0
		p.mu.Unlock()
		if len(due) == 0 {
			p.work.send()
			return
		}
		done, err := w.write(due)
		if p.ctx.Err() != nil || err != nil && !errors.Is(err, errPermanent) {
			p.pause(err, "failed to write dead letters of a share group; retrying")
			continue
		}
		if w.unconfirmed = nil; err != nil {
			for _, f := range done {
				p.m.Counts.LostDeadLetters.Add(f.Len())
			}
			p.warn(err).Int64("from", done[0].First).Int64("to", done[len(done)-1].Last).
				Msg("share group records archived without dead letters; they are missing from the dead-letter topic")
		}
		p.mu.Lock()
		p.window.Archive(done)
		p.mu.Unlock()
		p.m.save(p.ctx, p) // run retries after an error; no dead letter is written until it succeeds
	}
}

// write writes one batch of dead letters or, if p.inherited, searches for the last batch that an earlier leader wrote. It
// returns the records whose dead letters are now written or, with errPermanent, the records that will get none.
func (p *deadLetterWriter) write(due []inflight.Failed) (done []inflight.Failed, err error) {
	if p.inherited {
		if err := clock.Sleep(p.ctx, p.m.o.Clocks.Real, deadLetterLease); err != nil {
			return nil, err
		}
	}
	if err := p.m.save(p.ctx, p.partition)[0]; err != nil { // before taking a slot, since this blocks if the share coordinator is down
		return nil, err
	}
	to, err := p.deadLetterTopic()
	if err != nil {
		return due, err
	}
	p.m.letterSlots <- struct{}{}
	defer func() { <-p.m.letterSlots }()
	if !p.inherited {
		return p.send(to, due)
	}
	done, err = p.findDeadLetters(to, due)
	if errors.Is(err, errPermanent) { // for example, brokers may not be authorized to read the topic; a duplicate is better than a lost letter
		err = nil
	}
	p.inherited = err != nil
	return done, err
}

// send produces the next batch of letters, or repeats the one whose outcome is not known.
func (p *deadLetterWriter) send(to *deadLetterTopic, due []inflight.Failed) (done []inflight.Failed, err error) {
	if p.unconfirmed != nil {
		due = p.unconfirmed
	} else if p.producer, err = to.nextProducer(p.ctx, p.producer); err != nil {
		return due, err
	}
	batch, done, err := p.buildBatch(due, to.maxBytes)
	if batch == nil {
		return done, err
	}
	if err := p.renewLease(); err != nil {
		return nil, err
	}
	switch err = to.produce(p.ctx, batch); {
	case err == nil || errors.Is(err, kerr.OutOfOrderSequenceNumber): // the sequence error means that an earlier attempt with more letters was written
		p.m.Counts.DeadLetters.Add(int64(batch.Count()))
		return done, nil
	case !errors.Is(err, errPermanent):
		p.unconfirmed = done
	case batch.Count() > 1:
		p.singly = true
		return nil, nil
	}
	return done, err
}

// renewLease asks the share coordinator whether this broker is still the leader. If the response takes too long every
// time, the coordinator is slow rather than this process suspended, and the dead letters are written anyway.
func (p *partition) renewLease() error {
	for range 3 {
		began := p.m.o.Clocks.Real.Now()
		p.mu.Lock()
		p.window.Touch()
		p.mu.Unlock()
		if err := p.m.save(p.ctx, p)[0]; err != nil || p.m.o.Clocks.Real.Now().Sub(began) < deadLetterLease/2 {
			return err
		}
	}
	return nil
}

// maxDeadLetterOverhead is the most bytes that the lengths, offset and timestamp of a letter take.
const maxDeadLetterOverhead = 48

// buildBatch returns a batch of dead letters for the first records in due, and the records that it has handled, one entry
// per offset. A dead letter omits the key and value if the log has deleted them, or if they don't fit into a batch.
// Transaction markers get no dead letter, nor do offsets removed by compaction unless a member has rejected them. If no
// record needs a dead letter, the batch is nil.
func (p *deadLetterWriter) buildBatch(due []inflight.Failed, maxBytes int) (_ record.Batch, done []inflight.Failed, _ error) {
	copyRecords := config.ErrorsDeadletterqueueCopyRecordEnable.Get(p.m.settings(p.group).config)
	defer p.from.close()
	o := record.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = p.producer.id, p.producer.epoch, 0
	b := record.NewBuilder(o)
fill:
	for _, f := range due {
		for offset, last := f.First, f.Last; offset <= last; offset++ {
			f.First, f.Last = offset, offset
			headers, size := p.headers(f), maxDeadLetterOverhead
			for _, h := range headers {
				size += len(h.Key) + len(h.Value)
			}
			r, absent, err := p.from.at(offset)
			switch {
			case err != nil:
				return nil, nil, err
			case absent && (!f.Rejected || p.from.marker && p.from.last == offset):
				done = append(done, f)
				continue
			case !copyRecords:
				r.Key, r.Value = nil, nil
			}
			if b.Size()+size+len(r.Key)+len(r.Value) > maxBytes {
				if b.Len() > 0 {
					break fill
				}
				r.Key, r.Value = nil, nil
			}
			b.Add(p.m.now(), r.Key, r.Value, headers...)
			if done = append(done, f); p.singly || b.Size() >= deadLetterBatchBytes {
				break fill
			}
		}
	}
	if b.Len() == 0 {
		return nil, done, nil
	}
	batch, err := b.Build()
	return batch, done, err
}

// headers returns the headers of the dead letter for the record at f.First.
func (p *partition) headers(f inflight.Failed) []record.Header {
	message := "Offset delivery count exceeded the threshold."
	if f.Rejected {
		message = "Offset rejected by client."
	}
	return []record.Header{
		{Key: headerTopic, Value: []byte(p.name)},
		{Key: headerPartition, Value: strconv.AppendInt(nil, int64(p.index), 10)},
		{Key: headerOffset, Value: strconv.AppendInt(nil, f.First, 10)},
		{Key: headerGroup, Value: []byte(p.group.id)},
		{Key: headerDeliveries, Value: strconv.AppendInt(nil, int64(f.Deliveries), 10)},
		{Key: headerMessage, Value: []byte(message)},
	}
}

// offsetsIn returns the offsets of the original records whose dead letters are in batch. A letter whose key or value differs from the
// record at its offset belongs to a deleted topic of the same name. It holds one decompressed batch at a time.
func (p *deadLetterWriter) offsetsIn(batch record.Batch) (offsets []int64) {
	defer p.from.close()
	for _, l := range p.lettersIn(batch) {
		r, _, _ := p.from.at(l.offset) // empty after an error
		if original := digestOf(&r); original == l.content || original == (digest{}) || l.content == (digest{}) {
			offsets = append(offsets, l.offset)
		}
	}
	return offsets
}

// letter is what identifies the original record of a dead letter.
type letter struct {
	offset  int64
	content digest
}

// digest identifies the key and value of a record. It is zero if both are empty.
type digest struct{ key, value [sha256.Size]byte }

func digestOf(r *record.Record) digest {
	if len(r.Key)+len(r.Value) == 0 {
		return digest{}
	}
	return digest{sha256.Sum256(r.Key), sha256.Sum256(r.Value)}
}

// lettersIn returns the dead letters of this share partition in batch. p.from must be closed.
func (p *deadLetterWriter) lettersIn(batch record.Batch) (letters []letter) {
	p.m.originalSlots <- struct{}{}
	defer func() { <-p.m.originalSlots }()
	var reader record.Reader
	defer reader.Close()
	for reader.Reset(batch, p.m.o.Codecs, 0); reader.Next(); {
		if offset, ok := p.offsetIn(reader.Record()); ok {
			letters = append(letters, letter{offset, digestOf(reader.Record())})
		}
	}
	return letters
}

// offsetIn returns the original record's offset from a dead letter; ok is false if the letter does not belong to this share
// partition.
func (p *partition) offsetIn(letter *record.Record) (offset int64, ok bool) {
	own := map[string]string{headerTopic: p.name, headerPartition: strconv.Itoa(int(p.index)), headerGroup: p.group.id}
	for name, value := range letter.AllHeaders() {
		if string(name) == headerOffset {
			n, err := strconv.ParseInt(string(value), 10, 64)
			offset, ok = n, err == nil
		} else if string(value) == own[string(name)] {
			delete(own, string(name))
		}
	}
	return offset, ok && len(own) == 0
}

// findDeadLetters returns the records in due that are covered by the last batch of dead letters written for this share
// partition. Earlier batches don't matter: their records were stored as Archived before the next batch was written.
func (p *deadLetterWriter) findDeadLetters(in *deadLetterTopic, due []inflight.Failed) (found []inflight.Failed, err error) {
	offsets, err := in.lastBatch(p.ctx, p.offsetsIn)
	slices.Sort(offsets)
	for _, offset := range slices.Compact(offsets) {
		for len(due) > 0 && due[0].Last < offset {
			due = due[1:]
		}
		if len(due) > 0 && due[0].First <= offset {
			found = append(found, inflight.Failed{Range: inflight.Range{First: offset, Last: offset}})
		}
	}
	return found, err
}

// originalReader reads records of the partition's log. While the offsets ascend, it decodes each batch once.
type originalReader struct {
	p      *partition
	reader record.Reader
	asked  int64 // the offset of the last call
	marker bool  // reader has a transaction marker
	last   int64 // last offset of the batch in reader
	more   bool  // reader is at a record
	open   bool  // a slot of Manager.originalSlots is held
}

// close frees the current batch. at may be called again afterwards.
func (o *originalReader) close() {
	if o.reader.Close(); o.open {
		<-o.p.m.originalSlots
	}
	*o = originalReader{p: o.p, last: -1}
}

// at returns the record at an offset, valid until the next call; an empty one if it is deleted or corrupt. absent
// reports that the offset is a transaction marker, or that compaction has removed it.
func (o *originalReader) at(offset int64) (none record.Record, absent bool, _ error) {
	if offset < o.asked || offset > o.last {
		o.close() // release the slot between batches, so that other partitions get a turn
		o.p.m.originalSlots <- struct{}{}
		if o.open = true; o.p.ctx.Err() != nil {
			return none, false, o.p.ctx.Err()
		}
		log := o.p.log.Log()
		stored, err := log.ReadBytes(offset, 1, log.LogEndOffset())
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return none, false, nil
		}
		if len(stored) == 0 {
			return none, false, err
		}
		batch, err := record.Stored(stored).Batch(o.p.m.o.Codecs)
		if err != nil {
			return none, false, nil
		}
		o.reader.Reset(batch, o.p.m.o.Codecs, 0)
		o.last, o.marker, o.more = batch.LastOffset(), batch.IsControl(), o.reader.Next()
	}
	for o.asked = offset; o.more && o.reader.Record().Offset < offset; {
		o.more = o.reader.Next()
	}
	if !o.more || o.reader.Record().Offset != offset {
		return none, o.reader.Err() == nil, nil
	}
	return *o.reader.Record(), o.marker, nil
}
