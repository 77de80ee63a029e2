package follower

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/peer"
	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/protocol"
)

// firstBackoff is the first pause after an error. It is doubled up to replica.fetch.backoff.ms.
const firstBackoff = 10 * time.Millisecond

// fetcher replicates some of the partitions of one leader. mu guards toCheck; only the fetcher's goroutine uses the fields
// after it.
type fetcher struct {
	m       *Manager
	key     fetcherKey
	clients [2]*peer.Client
	wake    chan struct{} // capacity 1; signaled by checkRole

	mu      sync.Mutex
	toCheck []*replica.Partition // partitions whose role may have changed

	parts   map[partitionKey]*fetchedPartition
	changed map[partitionKey]*fetchedPartition // partitions whose current position may not have been sent yet
	removed []partitionKey
	session session
	sent    int     // number of the last request
	flights [2]int  // number of the request in flight on each client, 0 = none
	pause   backoff // backoff of the whole fetcher after a failed request
}

// fetchedPartition is a partition that this fetcher copies.
type fetchedPartition struct {
	p *replica.Partition
	backoff
	waits  bool // paused by a backoff, an offset reset or the throttle, and omitted from fetches
	inSync bool // it has reached the leader's high watermark, so it is not throttled

	warned string // the error that was last logged as a warning, until a fetch succeeds
}

// leadershipErrors are expected during a leader change, because brokers apply the new metadata at different times.
var leadershipErrors = []int16{kerr.NotLeaderForPartition.Code, kerr.FencedLeaderEpoch.Code, kerr.UnknownLeaderEpoch.Code,
	kerr.UnknownTopicID.Code, kerr.UnknownTopicOrPartition.Code, kerr.InconsistentTopicID.Code}

// levelOf returns the level at which a failed fetch is logged: a warning, unless the error is expected or the same as before.
func (x *fetchedPartition) levelOf(err error) zerolog.Level {
	if slices.Contains(leadershipErrors, protocol.CodeOf(err)) || err.Error() == x.warned {
		return zerolog.DebugLevel
	}
	x.warned = err.Error()
	return zerolog.WarnLevel
}

// backoff is a pause that grows with each failure.
type backoff struct {
	wait  time.Duration
	until time.Time // zero = none
}

func (b *backoff) failed(now time.Time, most time.Duration) {
	b.wait = min(max(2*b.wait, firstBackoff), max(most, firstBackoff))
	b.until = now.Add(b.wait)
}

func newFetcher(m *Manager, key fetcherKey) *fetcher {
	f := &fetcher{m: m, key: key, clients: [2]*peer.Client{m.client(key), m.client(key)}, wake: make(chan struct{}, 1),
		parts: map[partitionKey]*fetchedPartition{}, changed: map[partitionKey]*fetchedPartition{}}
	f.session.reset()
	return f
}

// checkRole queues a partition whose role may have changed, and wakes the fetcher.
func (f *fetcher) checkRole(p *replica.Partition) {
	f.mu.Lock()
	f.toCheck = append(f.toCheck, p)
	f.mu.Unlock()
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// takeChanges adds or removes the partitions that checkRole has queued, according to their current role.
func (f *fetcher) takeChanges() {
	f.mu.Lock()
	toCheck := f.toCheck
	f.toCheck = nil
	f.mu.Unlock()
	full := false
	for _, p := range toCheck {
		k := partitionKey{p.TopicID(), p.TopicPartition().Partition}
		leader, _, follows := p.Following()
		if !follows || leader != f.key.leader || f.m.fetcherOf(p) != f {
			if x := f.parts[k]; x != nil && x.p == p {
				delete(f.parts, k)
				delete(f.changed, k)
				f.removed = append(f.removed, k)
			}
			continue
		}
		f.parts[k] = &fetchedPartition{p: p}
		f.changed[k] = f.parts[k]
		_, known := f.session.known[k]
		full = full || known && (p.Incomplete() || !p.Readable())
	}
	if full {
		f.fetchAll()
	}
}

// fetchAll makes the next request a full fetch. A replica becomes complete and readable only through a response, and an incremental
// response omits idle partitions.
func (f *fetcher) fetchAll() {
	f.session.reset()
	f.allChanged()
}

// holdBack pauses throttled, out-of-sync replicas while the follower throttle is exceeded. Partitions that are part of the
// request in flight are not paused until its response has arrived.
func (f *fetcher) holdBack(now time.Time) {
	pause := f.m.o.Pause()
	if pause == 0 {
		return
	}
	until := now.Add(min(pause, max(f.m.o.Backoff, firstBackoff)))
	from := f.parts
	if f.busy() {
		from = f.changed
	}
	for k, x := range from {
		if x.inSync || !x.p.FollowerThrottled() || x.waits && (x.until.IsZero() || x.until.After(now)) {
			continue
		}
		x.waits, x.until = true, until
		f.changed[k] = x
	}
}

// endPauses resumes the partitions whose backoff has expired. It returns when the next backoff expires, or the zero time.
func (f *fetcher) endPauses(now time.Time) (next time.Time) {
	sooner := func(at time.Time) {
		if next.IsZero() || at.Before(next) {
			next = at
		}
	}
	if now.Before(f.pause.until) {
		sooner(f.pause.until)
	}
	for _, x := range f.changed {
		switch {
		case !x.waits || x.until.IsZero():
		case now.Before(x.until):
			sooner(x.until)
		default:
			x.waits = false
		}
	}
	return next
}

// free returns the index of an idle client for the next request. While a request is in flight, a second one is allowed only
// to send changes within an open session. ok is false if no request should be sent now.
func (f *fetcher) free(now time.Time) (client int, ok bool) {
	if len(f.parts) == 0 || now.Before(f.pause.until) {
		return 0, false
	}
	if f.busy() && (f.session.id == 0 || f.session.epoch == 0 || !f.hasChanges()) {
		return 0, false
	}
	i := slices.Index(f.flights[:], 0)
	return i, i >= 0
}

func (f *fetcher) busy() bool { return f.flights != [2]int{} }

func (f *fetcher) hasChanges() bool {
	for _, x := range f.changed {
		if !x.waits {
			return true
		}
	}
	return false
}

// request returns the next Fetch request, or nil if there is nothing to fetch at the moment.
func (f *fetcher) request() *kmsg.FetchRequest {
	req, number := kmsg.NewPtrFetchRequest(), f.sent+1
	for _, k := range f.removed {
		if _, back := f.parts[k]; !back {
			f.session.forget(req, k)
		}
	}
	f.removed = f.removed[:0]
	for _, k := range f.changedKeys() {
		x := f.changed[k]
		_, at, follows := x.p.Following()
		switch {
		case !follows: // takeChanges will remove it
			delete(f.changed, k)
		case x.waits:
			f.session.forget(req, k)
		default:
			f.session.add(req, number, k, at, f.m.o.PartitionMaxBytes)
			delete(f.changed, k)
		}
	}
	if len(req.Topics) == 0 && len(req.ForgottenTopics) == 0 && (len(f.session.known) == 0 || f.busy()) {
		return nil
	}
	f.sent = number
	req.ReplicaID = -1
	req.ReplicaState.ID, req.ReplicaState.Epoch = f.m.o.NodeID, FetchEpoch(f.m.o.BrokerEpoch())
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(f.m.o.MaxWait.Milliseconds()), f.m.o.MinBytes, f.m.o.MaxBytes
	req.SessionID, req.SessionEpoch = f.session.id, f.session.next()
	return req
}

// changedKeys returns the keys of the changed partitions, sorted by topic and index.
func (f *fetcher) changedKeys() []partitionKey {
	keys := make([]partitionKey, 0, len(f.changed))
	for k := range f.changed {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b partitionKey) int {
		if c := a.topic.Compare(b.topic); c != 0 {
			return c
		}
		return int(a.index - b.index)
	})
	return keys
}

// response is the result of one Fetch request, identified by its sequence number.
type response struct {
	number int
	sent   time.Time
	resp   *kmsg.FetchResponse
	free   func() // releases the memory of the response's records
	err    error
}

// handle applies a response. It returns the partitions that failed with OFFSET_OUT_OF_RANGE.
func (f *fetcher) handle(r response, now time.Time) (outOfRange []*fetchedPartition) {
	f.flights[slices.Index(f.flights[:], r.number)] = 0
	if r.err == nil && r.resp.ErrorCode != 0 {
		r.err = kerr.ErrorForCode(r.resp.ErrorCode)
	}
	if r.err != nil {
		if r.number == f.sent { // otherwise a later request owns the session
			f.restart(now, r.err)
		}
		return nil
	}
	f.pause = backoff{}
	if r.number == f.sent && !f.session.opened(r.resp.SessionID) {
		f.allChanged()
	}
	truncated := false
	for i := range r.resp.Topics {
		t := &r.resp.Topics[i]
		for j := range t.Partitions {
			k := partitionKey{t.TopicID, t.Partitions[j].Partition}
			x, known := f.parts[k], f.session.known[k]
			if x == nil || known.request == 0 || known.request > r.number || x.waits {
				continue // removed, or the response is to an older position
			}
			f.changed[k] = x
			switch err := f.apply(x, known.at, &t.Partitions[j], now.Sub(r.sent)); {
			case err == nil:
				x.backoff, x.warned = backoff{}, ""
				truncated = truncated || t.Partitions[j].DivergingEpoch.Epoch >= 0
			case errors.Is(err, kerr.OffsetOutOfRange):
				x.waits, x.until = true, time.Time{}
				outOfRange = append(outOfRange, x)
			default:
				x.failed(now, f.m.o.Backoff)
				x.waits = true
				f.m.o.Log.WithLevel(x.levelOf(err)).Err(err).Stringer("partition", x.p.TopicPartition()).Int32("leader", f.key.leader).
					Int64("offset", known.at.Offset).Msg("failed to replicate records; retrying")
			}
		}
	}
	if truncated {
		f.fetchAll()
	}
	return outOfRange
}

func (f *fetcher) apply(x *fetchedPartition, at replica.Position, p *kmsg.FetchResponseTopicPartition, age time.Duration) error {
	if p.ErrorCode != 0 {
		return kerr.ErrorForCode(p.ErrorCode)
	}
	err := x.p.AppendFetched(at, replica.Fetched{Records: p.RecordBatches, HighWatermark: p.HighWatermark, LogStart: p.LogStartOffset,
		Diverging: replica.EpochEnd{Epoch: p.DivergingEpoch.Epoch, End: p.DivergingEpoch.EndOffset}, Age: age})
	x.inSync = err == nil && x.p.Offset(replica.LogEnd) >= p.HighWatermark
	return err
}

// restart resets the fetch session after a failed request.
func (f *fetcher) restart(now time.Time, err error) {
	if errors.Is(err, kerr.FetchSessionIDNotFound) {
		f.session.id = 0
	}
	f.fetchAll()
	if f.pause.wait == 0 && errors.Is(err, kerr.InvalidFetchSessionEpoch) { // the two requests in flight arrived out of order
		f.pause.wait = firstBackoff
		return
	}
	if f.pause.wait == 0 {
		f.m.o.Log.Info().Err(err).Int32("leader", f.key.leader).Msg("failed to fetch from leader; retrying")
	}
	f.pause.failed(now, f.m.o.Backoff)
}

func (f *fetcher) allChanged() {
	for k, x := range f.parts {
		f.changed[k] = x
	}
}

// FetchEpoch returns the broker epoch to send in a Fetch. While the broker is not registered it returns 0, which leaders
// reject, instead of -1. Leaders always accept -1, even in a delayed request that arrives after the broker has restarted
// without its log (KIP-903).
func FetchEpoch(brokerEpoch int64) int64 { return max(brokerEpoch, 0) }
