package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller/quorum"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/panics"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// loop is the state of Run. Only Run's goroutine uses it.
type loop struct {
	*Controller
	loader    *metadata.Loader // of the committed image
	boot      bootstrap
	committed int64 // last committed offset that was delivered

	active   bool
	epoch    int32
	latest   *metadata.Image // committed, plus the records that this leader has appended or that are in group
	appended int64           // offset of the last record that was appended or applied
	group    group
	sessions *Sessions
	secrets  tokenSecrets
	budgets  *budgets
	parked   []parked      // replies that wait for a commit, sorted by offset
	alerts   []alert.Alert // the election alerts that are currently raised

	rejections             zerolog.Sampler // samples the rejected registrations to log: brokers retry continuously
	noop, balance, unclean time.Time       // time of the next run; zero = never
	expiry                 time.Time       // time of the next check for expired tokens; zero = never
	trigger                metadata.SnapshotTrigger
	scrubAt                time.Time     // of the next pass over the metadata log; zero while one runs
	lastScrub              scrubEvent    // its corruption is cleared when a snapshot that replaces it is begun
	writing                chan struct{} // closed when the running snapshot is written; nil = none
	writers                sync.WaitGroup
}

// parked is a reply that waits until everything up to offset is committed.
type parked struct {
	offset int64
	to     *request
	resp   kmsg.Response
}

// A group collects the records of several decisions since the last append: the requests that waited together share one
// batch and one fsync. The next decision already sees these records. If the append fails, this node resigns and drops
// them.
type group struct {
	start   int64 // offset of the first record
	values  [][]byte
	bytes   int
	waiting []parked
}

// commit applies committed records and sends the replies that waited for them.
func (l *loop) commit(e event) error {
	var bytes int64
	for _, entry := range e.entries {
		bytes += int64(len(entry.Value))
	}
	last := e.entries[len(e.entries)-1].Offset
	err := l.loader.Load(e.entries, func(img *metadata.Image, _ *metadata.Delta) { l.Controller.committed.Store(img) })
	if err != nil {
		return fmt.Errorf("cannot apply a committed record: %w", err)
	}
	l.committed = last
	if !l.active {
		l.appended = last
	}
	n := 0
	for n < len(l.parked) && l.parked[n].offset <= l.committed {
		l.parked[n].to.reply <- l.parked[n].resp
		n++
	}
	l.parked = l.parked[n:]
	l.trigger.Add(bytes, e.at)
	repairs := l.lastScrub.corrupt && l.committed >= l.lastScrub.below
	if e.whole && l.writing == nil && !l.loader.InTransaction() && (repairs || l.trigger.Due(e.at)) {
		l.lastScrub.corrupt = l.lastScrub.corrupt && !repairs
		l.snapshot()
	}
	return nil
}

// scrubbed handles the result of a pass over the metadata log. A snapshot needs a record after the corrupt ones, which an idle
// cluster may not write.
func (l *loop) scrubbed(ctx context.Context, e event) {
	if l.scrubAt = e.at.Add(l.scrubEvery()); !e.scrubbed.corrupt {
		return
	}
	if !l.lastScrub.corrupt || e.scrubbed.below > l.lastScrub.below {
		l.lastScrub = *e.scrubbed
	}
	if l.active {
		l.perform(ctx, Decision{Records: []metadata.Record{&metadata.NoOpRecord{}}}, nil)
	}
}

func (l *loop) scrubConfig() config.View {
	return config.BrokerView(l.o.Config, l.loader.Image().Configs.Broker(""), nil)
}

func (l *loop) scrubEvery() time.Duration {
	return max(config.DohleScrubIntervalMs.Get(l.scrubConfig()), time.Minute)
}

// load replaces the committed image by a snapshot. The bootstrap snapshot is only kept for activate, which writes its
// records into an empty log.
func (l *loop) load(s *snapshotEvent) error {
	if s.err != nil {
		return fmt.Errorf("snapshot %d-%d: %w", s.id.EndOffset, s.id.Epoch, s.err)
	}
	if s.id.EndOffset == 0 {
		l.boot = nil
		for _, value := range s.values {
			r, _, err := metadata.ParseRecord(value)
			if err != nil {
				return fmt.Errorf("bootstrap snapshot: %w", err)
			}
			l.boot = append(l.boot, r)
		}
		return nil
	}
	values := func(yield func([]byte, error) bool) {
		for _, v := range s.values {
			if !yield(v, nil) {
				return
			}
		}
	}
	img, _, err := l.loader.LoadSnapshot(values, s.id.EndOffset-1, s.id.Epoch, s.appendTime)
	if err != nil {
		return err
	}
	l.Controller.committed.Store(img)
	l.committed, l.appended = img.Offset, img.Offset
	l.trigger.Reset()
	return nil
}

// activate makes this node the active controller. Everything before the start of the epoch has been delivered.
func (l *loop) activate(ctx context.Context, epoch int32, now time.Time) {
	l.active, l.epoch = true, epoch
	l.latest = l.loader.Image()
	l.appended = l.committed
	l.secrets = tokenSecrets{}
	l.budgets.release()
	l.budgets = newBudgets(l.o.Budgets, l.o.Config.Roles().Broker, l.latest)
	l.sessions = NewSessions(config.BrokerSessionTimeoutMs.Get(l.o.Config), l.latest, now)
	for b := range l.latest.Brokers.All() {
		if !b.Fenced && b.ID != l.o.NodeID { // its process may have exited along with the previous controller
			l.probe(ctx, b)
		}
	}
	records := activate(l.latest, l.loader.InTransaction(), l.boot, l.o.Config)
	l.o.Log.Info().Int32("epoch", epoch).Int("activation_records", len(records)).Msg("controller is active")
	if d := config.MetadataMaxIdleIntervalMs.Get(l.o.Config); d > 0 {
		l.noop = now.Add(d)
	}
	if config.AutoLeaderRebalanceEnable.Get(l.o.Config) {
		l.balance = now.Add(l.balanceEvery())
	}
	if d := config.UncleanLeaderElectionIntervalMs.Get(l.o.Config); d > 0 {
		l.unclean = now.Add(d)
	}
	if config.DelegationTokenSecretKey.Get(l.o.Config) != "" {
		l.expiry = now.Add(config.DelegationTokenExpiryCheckIntervalMs.Get(l.o.Config))
	}
	if len(records) > 0 {
		l.perform(ctx, Decision{Records: records}, nil)
	}
}

func (l *loop) balanceEvery() time.Duration {
	return time.Duration(config.LeaderImbalanceCheckIntervalSeconds.Get(l.o.Config)) * time.Second
}

// resign ends the leadership of the controller and of the quorum together; this node may be elected again. If only the
// controller stopped, the cluster would have no active controller as long as this node leads the quorum.
func (l *loop) resign() {
	if l.active {
		l.o.Quorum.Resign(l.epoch)
	}
	l.deactivate()
}

// deactivate stops the active controller: it drops the uncommitted image and responds to the pending requests with an error.
func (l *loop) deactivate() {
	if l.active {
		l.o.Log.Info().Int32("epoch", l.epoch).Msg("controller is no longer active")
	}
	for _, p := range append(l.parked, l.group.waiting...) {
		p.to.reply <- ErrorResponse(p.to.req, kerr.NotController, nil)
	}
	l.updateAlerts(nil)
	l.budgets.release()
	l.active, l.latest, l.sessions, l.secrets, l.parked, l.group = false, nil, nil, nil, nil, group{}
	l.noop, l.balance, l.unclean, l.expiry = time.Time{}, time.Time{}, time.Time{}, time.Time{}
}

func (l *loop) state(now time.Time) *State {
	return &State{Image: l.latest, Sessions: l.sessions, Config: l.o.Config, NodeID: l.o.NodeID, Cluster: l.o.ClusterID,
		KRaft: l.o.Quorum.KRaftVersion(), KRaftSupported: l.o.Quorum.KRaftSupported(), Now: now, Rand: l.o.Rand, NextOffset: l.nextOffset(), secrets: l.secrets}
}

func (l *loop) request(ctx context.Context, e event) {
	r := e.request
	if !l.active {
		r.reply <- ErrorResponse(r.req, kerr.NotController, nil)
		return
	}
	if beat, ok := r.req.(*kmsg.BrokerHeartbeatRequest); ok { // the broker is alive, whatever the result
		if n := l.sessions.byID[beat.BrokerID]; n != nil && n.epoch == beat.BrokerEpoch {
			n.contact, n.conn = e.at, r.call.Connection
		}
	}
	if d := r.call.Deadline; !d.IsZero() && l.o.Clocks.Real.Now().After(d) {
		r.reply <- ErrorResponse(r.req, kerr.RequestTimedOut, nil)
		return
	}
	if _, registers := r.req.(*kmsg.BrokerRegistrationRequest); registers {
		l.register(ctx, e)
		return
	}
	before, d := l.latest, l.decideRequest(e)
	if d.KRaft > 0 {
		if err := l.o.Quorum.UpgradeKRaftVersion(ctx, l.epoch, d.KRaft); err != nil {
			r.reply <- protocol.ErrorResponse(r.req, protocol.CodeOf(err), protocol.MessageOf(err))
			return
		}
	}
	if l.perform(ctx, d, r) {
		if len(d.Records) > 0 {
			l.o.Log.Debug().Str("request", protocol.NameOf(r.req.Key())).Int("records", len(d.Records)).Str("client", r.call.ClientID).
				Str("host", r.call.ClientHost).Msg("request changed the metadata")
		}
		l.logChanges(before, d, r)
		if l.active && r.req.Key() == kmsg.BrokerHeartbeat.Int16() {
			l.updateAlerts(RecoveryAlerts(l.state(e.at)))
		}
	}
}

// decideRequest decides on the request of an event. A decision does not change the image, so one that panics fails only its request.
func (l *loop) decideRequest(e event) (d Decision) {
	var err error
	func() {
		defer panics.Recover(&err)
		d = decide(l.state(e.at), e.request.call, e.request.req)
	}()
	if p, ok := errors.AsType[*panics.Error](err); ok {
		l.o.Log.Error().Err(p).Bytes("stack", p.Stack).Msg("failed to handle a request because of a bug; the client gets UNKNOWN_SERVER_ERROR")
		return Decision{Reply: ErrorResponse(e.request.req, kerr.UnknownServerError, nil)}
	}
	return d
}

// register handles a BrokerRegistration. The broker epoch is the offset of the registration record, so that record is a batch
// of its own and is appended only at the expected offset. If the quorum has written a control record in between, the decision
// is made again. The partition changes for the broker's previous incarnation are written first.
func (l *loop) register(ctx context.Context, e event) {
	r := e.request
	l.flush(ctx)
	for cleaned := false; l.active; {
		before, base, d := l.latest, l.nextOffset(), l.decideRequest(e)
		if n := len(d.Records); n > 1 && !cleaned {
			l.perform(ctx, Decision{Records: d.Records[:n-1], Split: true}, nil)
			l.flush(ctx)
			cleaned = true
			continue
		}
		if !l.perform(ctx, d, r) {
			return
		}
		if l.flushAt(ctx, base) {
			l.logChanges(before, d, r)
			return
		}
		l.latest, l.group = before, group{}
	}
	r.reply <- ErrorResponse(r.req, kerr.NotController, nil)
}

// nextOffset returns the offset of the next record.
func (l *loop) nextOffset() int64 {
	if len(l.group.values) == 0 {
		return l.o.Quorum.LogEndOffset()
	}
	return l.group.start + int64(len(l.group.values))
}

// perform adds a decision to the group, which flush appends. It returns false if the records are invalid or exceed a budget;
// then nothing changes and the request gets an error. to is nil for the controller's own decisions. Invalid records in one of
// those are a bug, and the controller resigns.
func (l *loop) perform(ctx context.Context, d Decision, to *request) bool {
	batches, delta, err := l.prepare(d)
	if err != nil {
		event := l.o.Log.Warn().Err(err)
		if to == nil {
			event.Msg("failed to write metadata records; the controller resigns")
			l.resign()
			return false
		}
		event.Str("request", protocol.NameOf(to.req.Key())).Msg("request rejected; no metadata was written")
		to.reply <- ErrorResponse(to.req, err.code, &err.message)
		return false
	}
	latest, principal := l.latest, budget.Unowned
	if delta != nil {
		latest = delta.Apply()
	}
	resizes := l.budgets.resizes(delta, latest)
	if to != nil {
		principal = to.call.Principal
		if err := l.budgets.check(principal, resizes); err != nil {
			to.reply <- protocol.ErrorResponse(to.req, protocol.CodeOf(err), protocol.MessageOf(err))
			return false
		}
	}
	for _, b := range batches {
		if g := &l.group; len(g.values)+len(b.values) > maxRecordsPerBatch || g.bytes+b.bytes > quorum.MaxRecordsBytes {
			if l.flush(ctx); !l.active {
				if to != nil {
					to.reply <- ErrorResponse(to.req, kerr.NotController, nil)
				}
				return false
			}
		}
		if len(l.group.values) == 0 {
			l.group.start = l.nextOffset()
		}
		l.group.values = append(l.group.values, b.values...)
		l.group.bytes += b.bytes
	}
	before := &State{Image: l.latest, Sessions: l.sessions, Config: l.o.Config, NodeID: l.o.NodeID}
	l.latest = latest
	l.budgets.charge(principal, resizes)
	last := l.appended
	if len(l.group.values) > 0 {
		last = l.nextOffset() - 1
	}
	if d.Then != nil {
		d.Then(last)
	}
	l.logElections(before, d.Records)
	switch {
	case to == nil:
	case len(l.group.values) > 0:
		l.group.waiting = append(l.group.waiting, parked{last, to, d.Reply})
	case l.appended <= l.committed:
		to.reply <- d.Reply
	default:
		l.parked = append(l.parked, parked{l.appended, to, d.Reply})
	}
	return true
}

// A batch is a list of records that are committed atomically.
type batch struct {
	values [][]byte
	bytes  int // sum of quorum.RecordBytes
}

// prepare returns the batches of a decision and their delta, nil without records. It changes nothing. Records that do
// not fit into a batch or cannot be applied are rejected here, because once committed they would stop every controller.
func (l *loop) prepare(d Decision) ([]batch, *metadata.Delta, *apiError) {
	if d.tooLarge() {
		return nil, nil, reject(kerr.PolicyViolation, "Unable to perform excessively large batch operation.")
	}
	if len(d.Records) == 0 {
		return nil, nil, nil
	}
	batches := []batch{{}}
	level, next := l.latest.Level(), l.nextOffset()
	delta := metadata.NewDelta(l.latest)
	for i, r := range d.Records {
		value := metadata.AppendRecord(nil, r, level.RecordVersion(r))
		size := quorum.RecordBytes(value)
		b := &batches[len(batches)-1]
		if d.Split && len(b.values) > 0 && (len(b.values) == maxRecordsPerBatch || b.bytes+size > quorum.MaxRecordsBytes) {
			batches = append(batches, batch{})
			b = &batches[len(batches)-1]
		}
		if b.values, b.bytes = append(b.values, value), b.bytes+size; b.bytes > quorum.MaxRecordsBytes {
			return nil, nil, reject(kerr.UnknownServerError, "The request would generate more metadata than fits in one batch, %d bytes.", quorum.MaxRecordsBytes)
		}
		read, _, err := metadata.ParseRecord(value) // apply the record as every other node will decode it
		if err == nil {
			switch r.(type) {
			case *metadata.BeginTransactionRecord, *metadata.EndTransactionRecord, *metadata.AbortTransactionRecord:
				continue // nothing to apply: the records of the transaction are in the same batch
			}
			err = delta.Replay(next+int64(i), l.epoch, read)
		}
		if err != nil {
			l.o.Log.Error().Err(err).Msg("failed to apply generated metadata records; they are not written")
			return nil, nil, plain(kerr.UnknownServerError)
		}
	}
	delta.At(next+int64(len(d.Records))-1, l.epoch, l.o.Clocks.Broker.Now().UnixMilli())
	return batches, delta, nil
}

// flush appends the group. Its replies wait until it is committed.
func (l *loop) flush(ctx context.Context) {
	if len(l.group.values) > 0 {
		began := l.o.Clocks.Real.Now()
		last, err := l.o.Quorum.Append(ctx, l.epoch, l.group.values)
		if now := l.o.Clocks.Real.Now(); now.Sub(began) > l.sessions.timeout/2 { // a disk stall must not expire the sessions
			l.sessions.renew(now)
		}
		l.appendedGroup(last, err)
	}
}

// flushAt is flush for a group that must begin at offset base. It returns false, and writes nothing, if the log end offset is
// no longer base.
func (l *loop) flushAt(ctx context.Context, base int64) bool {
	if len(l.group.values) == 0 {
		return true
	}
	last, err := l.o.Quorum.AppendAt(ctx, l.epoch, base, l.group.values)
	if errors.Is(err, quorum.ErrMoved) {
		return false
	}
	l.appendedGroup(last, err)
	return true
}

func (l *loop) appendedGroup(last int64, err error) {
	if err != nil {
		l.o.Log.Info().Err(err).Int32("epoch", l.epoch).Msg("the quorum rejected a metadata batch")
		l.resign()
		return
	}
	l.appended = last
	for _, p := range l.group.waiting {
		p.offset = last // the whole batch is committed together
		l.parked = append(l.parked, p)
	}
	l.group = group{}
}
