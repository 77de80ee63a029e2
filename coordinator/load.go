package coordinator

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
)

// maxDecompressed limits the decompressed size of one batch of an internal topic.
const maxDecompressed = 1 << 30

// minLoadBuffer is the smallest buffer that a load uses; a short log does not need one of Options.LoadBuffer bytes.
const minLoadBuffer = 64 << 10

// load replays the whole log into a new machine and makes the shard active. Images published meanwhile are applied afterwards.
// unreadable is true if records of the log are corrupt or its disk has failed; the caller then reloads the shard later, when
// the log may have been repaired. A coordinator never serves a state with records missing.
func (s *Shards[M]) load(ctx context.Context, sh *shard[M]) (unreadable bool) {
	began := s.o.Clocks.Real.Now()
	s.mu.Lock()
	img := s.image
	current := s.shards[sh.partition] == sh
	s.mu.Unlock()
	if !current {
		return false
	}
	l := loader[M]{machine: s.o.New(sh.partition, sh.epoch, img), image: img.Offset, log: sh.log, codecs: s.o.Codecs, at: sh.log.Start(), size: s.o.LoadBuffer}
	defer l.records.Close()
	err := l.run(ctx)
	for done := false; err == nil && !done; {
		if done, err = sh.activate(&l); !done && err == nil {
			err = l.run(ctx)
		}
	}
	log := s.o.Log.With().Int32("partition", sh.partition).Int32("epoch", sh.epoch).Logger()
	switch {
	case ctx.Err() != nil:
	case errors.Is(err, kerr.KafkaStorageError): // logged at debug level only, because an alert already names the partition
		log.Debug().Err(err).Int64("offset", l.at).Msg("coordinator not loaded: its log is unreadable")
		sh.resign()
		return true
	case err != nil && failed(clientError(err)):
		log.Info().Err(err).Msg("coordinator not loaded: no longer the leader")
		sh.resign()
	case err != nil: // the partition has no coordinator now, and its clients get NOT_COORDINATOR
		log.Error().Err(err).Int64("offset", l.at).Msg("failed to load coordinator; clients of this partition get NOT_COORDINATOR")
		sh.resign()
	default:
		log.Debug().Int("records", l.count).Dur("took", s.o.Clocks.Real.Now().Sub(began)).Msg("coordinator loaded")
	}
	return false
}

// loader replays one log from its start.
type loader[M Machine] struct {
	machine M
	image   int64 // offset of the image that the machine was created with
	log     Log
	codecs  *compress.Codecs
	at      int64 // next offset
	count   int
	size    int
	buf     []byte
	records record.Reader
}

func (l *loader[M]) run(ctx context.Context) error {
	for l.at < l.log.End() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if l.buf == nil {
			l.buf = make([]byte, min(int64(l.size), max(minLoadBuffer, l.log.Bytes())))
		}
		read, err := l.log.Read(l.at, l.buf)
		if errors.Is(err, kerr.OffsetOutOfRange) && l.at < l.log.Start() { // the log start offset advanced meanwhile
			l.at = l.log.Start()
			continue
		}
		if err != nil {
			return err
		}
		if len(read) == 0 {
			l.at = l.log.End()
			return nil
		}
		if err := l.replay(read); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader[M]) replay(batches []byte) error {
	for len(batches) > 0 {
		entry, rest, err := record.NextStored(batches)
		if err != nil {
			return err
		}
		b, err := entry.Batch(l.codecs)
		if err != nil {
			return fmt.Errorf("after offset %d: %w", l.at, err)
		}
		batches = rest
		if err := l.batch(b); err != nil {
			return fmt.Errorf("batch at offset %d: %w", b.BaseOffset(), err)
		}
		l.at = max(l.at, b.NextOffset())
	}
	return nil
}

func (l *loader[M]) batch(b record.Batch) error {
	at := Position{ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(), Transactional: b.IsTransactional()}
	l.records.Reset(b, l.codecs, maxDecompressed)
	for l.records.Next() {
		rec := l.records.Record()
		if rec.Offset < l.at {
			continue
		}
		at.Offset, at.Timestamp = rec.Offset, rec.Timestamp
		l.count++
		if b.IsControl() {
			t, err := record.ParseControlKey(rec.Key)
			if err != nil {
				return err
			}
			if t == record.ControlCommit || t == record.ControlAbort {
				l.machine.EndTransaction(at.ProducerID, t == record.ControlCommit, at)
			}
			continue
		}
		if err := l.machine.Replay(Record{rec.Key, rec.Value}, at); err != nil {
			return fmt.Errorf("record at offset %d: %w", rec.Offset, err)
		}
	}
	return l.records.Err()
}

// activate makes the shard start handling requests. It reports false if the log has grown since it was read: the caller
// then reads the rest, without the shard's lock.
func (sh *shard[M]) activate(l *loader[M]) (done bool, err error) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.state != loading {
		return false, kerr.NotCoordinator
	}
	if l.at < l.log.End() {
		return false, nil
	}
	sh.machine, sh.state, sh.applied = l.machine, active, l.at
	sh.budgeted, _ = any(l.machine).(Budgeted)
	now := sh.all.o.Clocks.Broker.Now()
	sh.applyLocked(Turn{Now: now}, sh.machine.Loaded(now))
	sh.seen = l.image
	missed := sh.missed
	sh.missed = nil
	for _, c := range missed {
		sh.newImageLocked(c)
	}
	return true, nil
}
