package coordinator

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol/compress"
	"github.com/dohle-io/dohle/protocol/record"
)

type shardState uint8

const (
	loading shardState = iota
	active
	resigned
)

// shard is the machine of one partition during one leadership.
type shard[M Machine] struct {
	all              *Shards[M]
	partition, epoch int32
	log              Log
	life             context.Context // canceled when the shard resigns
	end              context.CancelFunc

	mu       sync.Mutex
	state    shardState
	machine  M
	budgeted Budgeted // machine, if it implements Budgeted
	applied  int64    // end offset of the replayed records
	timers   map[Timer]*timer
	waiting  map[Token]*waiting
	parked   []parked      // in the order of their offsets
	missed   []imageChange // images published while loading
	seen     int64         // offset of the newest image that the machine got
	batch    record.Builder
	bytes    []byte // the batch being written

	flushTo  int64 // the high watermark needs the log flushed up to this offset; 0 = nothing to flush
	flushing bool  // flush is running or queued
}

// waiting is a request that has no response yet. The shard's lock guards its fields except done and undecided.
type waiting struct {
	token     Token
	reject    func(*kerr.Error) kmsg.Response
	response  kmsg.Response      // set if the response was available immediately
	done      chan kmsg.Response // capacity 1; nil until the caller has to wait
	undecided atomic.Int32       // 1 = no Result has replied yet
}

// parked is a reply, or a Result.Committed, that waits for the high watermark.
type parked struct {
	offset int64
	Reply
	committed func()
}

func newShard[M Machine](s *Shards[M], partition, epoch int32, log Log) *shard[M] {
	life, end := context.WithCancel(context.Background())
	return &shard[M]{all: s, partition: partition, epoch: epoch, log: log, life: life, end: end, timers: map[Timer]*timer{}, waiting: map[Token]*waiting{}}
}

// handle calls decide for a request and reports whether the caller must wait for w.done.
func (sh *shard[M]) handle(w *waiting, decide func(M, Turn) Result) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	switch sh.state {
	case loading:
		w.response = w.reject(kerr.CoordinatorLoadInProgress)
		return false
	case resigned:
		w.response = w.reject(kerr.NotCoordinator)
		return false
	}
	sh.waiting[w.token] = w
	w.undecided.Store(1)
	turn := Turn{Token: w.token, Now: sh.all.o.Clocks.Broker.Now(), shard: sh}
	defer sh.failOnPanicLocked()
	result := decide(sh.machine, turn)
	if injected(bugDecidesApart) {
		sh.mu.Unlock()
		pause()
		sh.mu.Lock()
	}
	sh.applyLocked(turn, result)
	if w.response != nil {
		return false
	}
	w.done = make(chan kmsg.Response, 1)
	return true
}

// maxCompression is the highest ratio that is assumed for the records of a request.
const maxCompression = 16

// maxRecordBytes returns the size above which records don't fit into one batch.
func (sh *shard[M]) maxRecordBytes() int {
	if sh.all.o.Codec == compress.None {
		return sh.log.MaxBatch()
	}
	return min(sh.log.MaxBatch(), math.MaxInt/maxCompression) * maxCompression
}

// abandon stops waiting and returns an error response, or the real response if that has just arrived.
func (sh *shard[M]) abandon(w *waiting, code *kerr.Error) kmsg.Response {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	select {
	case resp := <-w.done:
		return resp
	default:
		delete(sh.waiting, w.token)
		return w.reject(code)
	}
}

func (sh *shard[M]) view(read func(M)) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.state != active {
		return false
	}
	read(sh.machine)
	return true
}

func (sh *shard[M]) update(decide func(M, Turn) Result) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.state != active {
		return false
	}
	turn := Turn{Now: sh.all.o.Clocks.Broker.Now()}
	defer sh.failOnPanicLocked()
	sh.applyLocked(turn, decide(sh.machine, turn))
	return true
}

// failOnPanicLocked is deferred. The caller's goroutine may survive a panic, so a state that may be half changed is loaded again.
func (sh *shard[M]) failOnPanicLocked() {
	if p := recover(); p != nil {
		sh.failLocked()
		panic(p)
	}
}

// applyLocked carries out a Result: its records first, then the rest.
func (sh *shard[M]) applyLocked(turn Turn, r Result) {
	sh.all.o.Changed() // a woken observer must wait for the lock, so it sees the change
	defer sh.chargeLocked()
	if len(r.Records) > 0 || r.Marker != nil || r.TooLarge > 0 {
		if err := sh.writeLocked(turn.Now, &r); err != nil {
			code := clientError(err)
			switch w := sh.waiting[turn.Token]; {
			case failed(code):
				sh.logFailedLocked(err)
			case r.Rejected != nil:
				sh.settleLocked(r.Rejected(code))
			case w != nil:
				sh.deliverLocked(w, w.reject(code))
			}
			return
		}
	}
	sh.settleLocked(r)
}

func (sh *shard[M]) chargeLocked() {
	if sh.budgeted != nil {
		sh.budgeted.Settle()
	}
}

// settleLocked carries out everything in a Result except its records.
func (sh *shard[M]) settleLocked(r Result) {
	if sh.state == resigned {
		return
	}
	for _, t := range r.Timers {
		sh.setTimerLocked(t)
	}
	if len(r.Replies) > 0 || r.Committed != nil {
		committed := sh.applied <= sh.log.HighWatermark() || injected(bugRespondsEarly)
		for _, reply := range r.Replies {
			w := sh.waiting[reply.Token]
			switch {
			case w == nil:
			case committed || reply.AtOnce:
				sh.deliverLocked(w, reply.Response)
			default:
				w.undecided.Store(0)
				sh.parked = append(sh.parked, parked{offset: sh.applied, Reply: reply})
			}
		}
		switch {
		case r.Committed == nil:
		case committed:
			r.Committed()
		default:
			sh.parked = append(sh.parked, parked{offset: sh.applied, committed: r.Committed})
		}
		if len(sh.parked) > 0 {
			sh.log.Await(sh.parked[0].offset)
		}
	}
	if r.Then != nil {
		then := r.Then()
		if len(then.Records) > 0 {
			sh.all.o.Log.Error().Int32("partition", sh.partition).
				Msg("coordinator resigns: internal error, please report it: a step that must not write returned records")
			sh.failLocked()
			return
		}
		sh.settleLocked(then)
	}
}

func (sh *shard[M]) deliverLocked(w *waiting, resp kmsg.Response) {
	delete(sh.waiting, w.token)
	w.undecided.Store(0)
	if w.done == nil {
		w.response = resp
		return
	}
	w.done <- resp
}

// writeLocked appends the records or the marker of r and replays them.
func (sh *shard[M]) writeLocked(now time.Time, r *Result) error {
	millis := clock.Millis(now)
	if r.Marker != nil {
		return sh.endTransactionLocked(millis, r.Marker)
	}
	if r.TooLarge > 0 {
		return sh.tooLarge(r.TooLarge)
	}
	if sh.budgeted != nil {
		if err := sh.budgeted.Admit(r.Records); err != nil {
			return err
		}
	}
	for first := 0; first < len(r.Records); {
		base, next, err := sh.appendLocked(millis, r, first)
		if err != nil && (!injected(bugRejectedCounts) || failed(clientError(err))) {
			return err
		}
		at := Position{Offset: base, Timestamp: millis, ProducerID: record.NoProducerID, ProducerEpoch: -1}
		if txn := r.Transaction; txn != nil {
			at.ProducerID, at.ProducerEpoch, at.Transactional = txn.ProducerID, txn.ProducerEpoch, true
		}
		for _, rec := range r.Records[first:next] {
			if err := sh.machine.Replay(rec, at); err != nil {
				sh.all.o.Log.Error().Err(err).Int32("partition", sh.partition).Int64("offset", at.Offset).Msg("coordinator resigns: " +
					"failed to replay a record that it wrote")
				return kerr.NotCoordinator // the log is ahead of the state, which must be loaded again
			}
			at.Offset++
		}
		sh.applied = at.Offset
		first = next
	}
	return nil
}

// endTransactionLocked appends a marker and applies it to the state.
func (sh *shard[M]) endTransactionLocked(millis int64, m *Marker) error {
	base, flushTo, err := sh.log.Append(m.Batch(millis), AppendOptions{TransactionVersion: m.TransactionVersion})
	if err != nil {
		return err
	}
	sh.needFlushLocked(flushTo)
	sh.machine.EndTransaction(m.ProducerID, m.Commit, Position{Offset: base, Timestamp: millis, ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Transactional: true})
	sh.applied = base + 1
	return nil
}

// needFlushLocked schedules a flush of the log up to offset to. It does nothing if to is 0.
func (sh *shard[M]) needFlushLocked(to int64) {
	if to == 0 {
		return
	}
	sh.flushTo = to
	if !sh.flushing {
		sh.flushing = true
		sh.all.flushes.add(sh)
		sh.all.signal()
	}
}

// appendLocked writes records from first on as one batch: all of them, or with Split as many as fit. next is the first
// that was not written.
func (sh *shard[M]) appendLocked(millis int64, r *Result, first int) (base int64, next int, err error) {
	o := record.NewOptions()
	o.Codec, o.Codecs = sh.all.o.Codec, sh.all.o.Codecs
	var checks AppendOptions
	if txn := r.Transaction; txn != nil {
		o.Transactional, o.ProducerID, o.ProducerEpoch, o.BaseSequence = true, txn.ProducerID, txn.ProducerEpoch, 0
		checks = AppendOptions{Verify: txn.Verify, Guard: txn.Guard}
	}
	sh.batch.Reset(o)
	limit := sh.log.MaxBatch()
	for next = first; next < len(r.Records); next++ {
		rec := r.Records[next]
		if r.Split && next > first && sh.batch.Size()+recordOverhead+len(rec.Key)+len(rec.Value) > limit {
			break
		}
		sh.batch.Add(millis, rec.Key, rec.Value)
	}
	if sh.bytes, err = sh.batch.Append(sh.bytes[:0]); err != nil {
		return 0, 0, err
	}
	if len(sh.bytes) > limit {
		return 0, 0, sh.tooLarge(len(sh.bytes))
	}
	base, flushTo, err := sh.log.Append(sh.bytes, checks)
	if err == nil {
		sh.needFlushLocked(flushTo)
	}
	if cap(sh.bytes) > 1<<20 { // don't keep a large buffer because of one large group
		sh.bytes = nil
	}
	return base, next, err
}

// tooLarge returns the error for records that don't fit into a batch. It logs the reason, which most clients don't get.
func (sh *shard[M]) tooLarge(bytes int) error {
	sh.all.o.Log.Warn().Int32("partition", sh.partition).Int("bytes", bytes).Int("limit", sh.log.MaxBatch()).
		Msg("coordinator write rejected: it exceeds max.message.bytes of the internal topic")
	return kerr.MessageTooLarge
}

// recordOverhead is an upper limit for the size of a record besides its key and value.
const recordOverhead = 32

// flush makes the log durable as far as the high watermark needs it. Records that are appended during one fsync share
// the next.
func (sh *shard[M]) flush(ctx context.Context) {
	for ctx.Err() == nil {
		to := sh.nextFlush()
		if to == 0 {
			return
		}
		if err := sh.log.Flush(to); err != nil {
			sh.logFailed(err)
			return
		}
	}
}

func (sh *shard[M]) nextFlush() (to int64) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	to, sh.flushTo = sh.flushTo, 0
	sh.flushing = to > 0
	return to
}

// committed sends the replies whose records are committed. If the leadership has ended the shard resigns at once,
// before the metadata image says so.
func (sh *shard[M]) committed() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	high := sh.log.HighWatermark()
	if high < 0 {
		sh.resignLocked()
		return
	}
	n := 0
	for n < len(sh.parked) && sh.parked[n].offset <= high {
		if p := &sh.parked[n]; p.committed != nil {
			p.committed()
		} else if w := sh.waiting[p.Token]; w != nil {
			sh.deliverLocked(w, p.Response)
		}
		n++
	}
	sh.parked = append(sh.parked[:0], sh.parked[n:]...)
	if len(sh.parked) > 0 {
		sh.log.Await(sh.parked[0].offset)
	}
}

// resign gives up leadership: all pending requests get NOT_COORDINATOR and the state is dropped.
func (sh *shard[M]) resign() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.resignLocked()
}

// logFailed resigns after a failed flush, logFailedLocked after a failed append: the end of the log is unknown then.
func (sh *shard[M]) logFailed(err error) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.logFailedLocked(err)
}

func (sh *shard[M]) logFailedLocked(err error) {
	if sh.state == resigned {
		return
	}
	sh.all.o.Log.Warn().Err(err).Int32("partition", sh.partition).Int32("epoch", sh.epoch).Msg("coordinator resigns: failed to write to its log")
	sh.failLocked()
}

// failLocked resigns and schedules a reload of the state, which happens if this node still leads the partition.
func (sh *shard[M]) failLocked() {
	sh.resignLocked()
	sh.all.failures.add(sh)
	sh.all.signal()
}

func (sh *shard[M]) resignLocked() {
	if sh.state == resigned {
		return
	}
	sh.state = resigned
	sh.end()
	sh.all.o.Changed()
	for _, w := range sh.waiting {
		if injected(bugLeavesWaiting) {
			break
		}
		sh.deliverLocked(w, w.reject(kerr.NotCoordinator))
	}
	for _, t := range sh.timers {
		sh.forgetLocked(t)
	}
	if sh.budgeted != nil {
		sh.budgeted.Release()
		sh.budgeted = nil
	}
	var none M
	sh.machine, sh.timers, sh.parked, sh.missed = none, nil, nil, nil
}

func (sh *shard[M]) newImage(c imageChange) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.state == loading {
		sh.missed = append(sh.missed, c)
		return
	}
	sh.newImageLocked(c)
}

func (sh *shard[M]) newImageLocked(c imageChange) {
	if sh.state != active || c.image.Offset <= sh.seen {
		return
	}
	sh.seen = c.image.Offset
	now := sh.all.o.Clocks.Broker.Now()
	sh.applyLocked(Turn{Now: now}, sh.machine.NewImage(c.image, c.delta, now))
}

func (sh *shard[M]) setTimerLocked(set TimerChange) {
	t := sh.timers[set.Timer]
	switch {
	case t == nil && set.At.IsZero():
		return
	case set.At.IsZero():
		sh.forgetLocked(t)
		return
	case t == nil:
		t = &timer{shard: sh, name: set.Timer}
		sh.timers[set.Timer] = t
	}
	t.at = set.At
	sh.all.timers.arm(t, set.At)
}

// fire handles a timer that the queue returned. The timer may have been moved or stopped since it was queued.
func (sh *shard[M]) fire(t *timer, now time.Time) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	switch {
	case sh.state != active, t.at.IsZero():
	case t.at.After(now):
		sh.all.timers.arm(t, t.at)
	default:
		sh.forgetLocked(t)
		sh.applyLocked(Turn{Now: now}, sh.machine.Expired(t.name, now))
	}
}
