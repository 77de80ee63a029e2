package quorum

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol/record"
)

// Goroutines of a Node. All are started here and have ended when Run returns:
//
//	loop      Run itself; only it uses the Core and writes to the disk
//	delivery  one per listener, passes committed records to it
//	send      one per request to another node

// maxRead limits the data in one Fetch or FetchSnapshot response, whatever the request allows.
const maxRead = 16 << 20

// Run runs the node until ctx ends, Shutdown is called, or a write fails. It may be called once.
func (n *Node) Run(ctx context.Context) error {
	if !n.begun.CompareAndSwap(false, true) {
		return errStopped
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel(nil)

	wg.Go(func() { n.deliveries(ctx, cancel) })
	l := &loop{Node: n, disk: n.disk.Load(), ctx: ctx, wg: &wg, waiting: map[uint64]*op{}, timer: n.o.Clocks.Real.NewTimer(time.Hour)}
	defer l.timer.Stop()
	err := l.run()
	cancel(nil)
	l.end() // before Wait: a listener may be waiting for an append
	wg.Wait()
	if closeErr := l.disk.close(); err == nil {
		err = closeErr
	}
	for _, o := range l.stops {
		close(o.done)
	}
	return err
}

// deliveries starts a goroutine for each listener, and runs until ctx ends.
func (n *Node) deliveries(ctx context.Context, fail func(error)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		for _, s := range n.out.fresh() {
			wg.Go(func() {
				for {
					if err := n.deliverAll(s); err != nil && ctx.Err() == nil {
						fail(err)
						return
					}
					select {
					case <-ctx.Done():
						return
					case <-s.wake:
					}
				}
			})
		}
		select {
		case <-ctx.Done():
			return
		case <-n.out.added:
		}
	}
}

// loop is the state of Run's goroutine.
type loop struct {
	*Node
	disk    *disk // the same as Node.disk
	ctx     context.Context
	wg      *sync.WaitGroup
	timer   clock.Timer
	waiting map[uint64]*op // pending requests, by token
	tokens  uint64
	stops   []*op
	left    []*op // ops that were taken from the inbox but not handled because the loop failed
	cleanAt time.Time
	removes []removal
	contact contact

	alerts        []alert.Alert // the Core's, as raised at alertsAt
	alertsAt      time.Time
	noDuplicateAt time.Time // when the Core last had no voter_duplicate alert
}

type removal struct {
	at   time.Time
	name string
}

func (l *loop) now() time.Time { return l.o.Clocks.Real.Now() }

func (l *loop) run() error {
	l.cleanAt = l.now().Add(cleanEvery)
	if err := l.step(Tick{}); err != nil {
		return err
	}
	for {
		var err error
		select {
		case <-l.ctx.Done():
			if err := context.Cause(l.ctx); !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
				return err
			}
			return nil
		case <-l.timer.C():
			err = l.step(Tick{})
		case <-l.inbox.wake:
			err = l.handle(l.inbox.take())
		}
		if err == nil {
			err = l.clean()
		}
		for isCorrupt(err) && l.replaceable() {
			left := l.left
			if l.left, err = nil, l.repair(err); err != nil {
				l.left = left
				return err
			}
			err = l.handle(left)
		}
		if isCorrupt(err) {
			return onlyLogCorrupt(err, l.core.marks)
		} else if err != nil {
			return err
		}
		if len(l.stops) > 0 && l.core.Stopped() {
			return nil
		}
	}
}

// handle handles the ops in order. Consecutive proposals share one write.
func (l *loop) handle(ops []*op) error {
	for i := 0; i < len(ops); {
		if ops[i].kind != opPropose {
			if err := l.handleOne(ops[i]); err != nil {
				l.left = ops[i+1:]
				return err
			}
			i++
			continue
		}
		first := i
		var ps []Proposal
		for ; i < len(ops) && ops[i].kind == opPropose; i++ {
			ps = append(ps, ops[i].proposal)
		}
		proposed, err := l.stepProposals(ps)
		for k, o := range ops[first:i] {
			if err != nil {
				o.proposed.Err = fmt.Errorf("metadata log: %w: %w", kerr.NotController, err)
			} else {
				o.proposed = proposed[k]
			}
			close(o.done)
		}
		if err != nil {
			l.left = ops[i:]
			return err
		}
	}
	return nil
}

func (l *loop) handleOne(o *op) error {
	switch o.kind {
	case opRequest:
		l.tokens++
		o.token = l.tokens
		l.waiting[o.token] = o
		return l.step(Request{o.token, o.req})
	case opCancel:
		if _, ok := l.waiting[o.cancels.token]; !ok {
			return nil
		}
		delete(l.waiting, o.cancels.token)
		return l.step(Cancel{o.cancels.token})
	case opEvent:
		return l.step(o.event)
	case opUpgrade:
		proposed, err := l.stepAndExecute(o.event)
		if err != nil {
			o.proposed.Err = fmt.Errorf("metadata log: %w: %w", kerr.NotController, err)
		} else {
			o.proposed = proposed[0]
		}
		close(o.done)
		return err
	case opAsk:
		o.ask()
		close(o.done)
		return nil
	case opSnapshot:
		if o.snapshot.EndOffset < l.disk.log.LogStartOffset() || o.disk != l.disk && !l.core.log.hasSnapshot(o.snapshot) {
			// A newer one was fetched meanwhile, or the log was replaced.
			err := removeIfThere(l.o.FS, l.disk.snapshotName(o.snapshot, snapshotEnding))
			close(o.done)
			return err
		}
		l.disk.setSnapshots(append(l.disk.listSnapshots(), o.snapshot))
		l.cleanAt = l.now()
		err := l.dropCorrupt(o.snapshot)
		if close(o.done); err != nil {
			return err
		}
		return l.snapshotsChanged()
	case opCorrupt:
		if o.disk != l.disk {
			return nil
		}
		return o.cause
	case opStop:
		l.stops = append(l.stops, o)
		return l.step(Stop{})
	}
	panic(fmt.Sprintf("quorum: op of kind %d", o.kind))
}

func (l *loop) step(ev Event) error { _, err := l.stepAndExecute(ev); return err }

func (l *loop) stepProposals(ps []Proposal) ([]Proposed, error) { return l.stepAndExecute(Propose{ps}) }

// stepAndExecute calls Core.Step and executes its output: first the writes, then the messages.
func (l *loop) stepAndExecute(ev Event) (proposed []Proposed, err error) {
	out := l.core.Step(l.now(), ev)
	l.watchContact()
	for _, line := range out.Log {
		level := zerolog.InfoLevel
		if line.Detail || l.core.isOnlyVoter() || l.leaderless.Load() { // debug only with one voter or no reachable majority
			level = zerolog.DebugLevel
		}
		l.o.Log.WithLevel(level).Int32("node", l.o.NodeID).Msg(line.Text)
	}
	if len(out.Writes) > 0 {
		began := l.now()
		for _, w := range out.Writes {
			if err := l.write(w); errors.Is(err, fs.ErrNotExist) {
				return nil, corruptError{fmt.Errorf("metadata log: %w", err)}
			} else if err != nil {
				return nil, fmt.Errorf("metadata log: %w", err)
			}
		}
		l.core.Wrote(l.now().Sub(began))
	}
	if l.core.marks.Displaced {
		return nil, fmt.Errorf("%w. It shuts down so that clients do not confuse it with that cluster; restart it to join", errDisplaced)
	}
	l.show()
	l.showAlerts()
	for _, r := range out.Replies {
		l.respond(r)
	}
	for _, s := range out.Sends {
		l.send(s)
	}
	l.timer.Stop()
	if out.Wake.IsZero() {
		l.timer.Reset(cleanEvery)
	} else {
		l.timer.Reset(out.Wake.Sub(l.now()))
	}
	for _, w := range out.Writes {
		if w.Kind == InstallSnapshot {
			m, err := l.disk.membershipOf(w.Snapshot)
			if err != nil {
				return nil, err
			}
			return out.Proposed, l.step(SnapshotInstalled{w.Snapshot, m})
		}
	}
	return out.Proposed, nil
}

// show updates the state that other goroutines read.
func (l *loop) show() {
	l.showMembers()
	v := &view{hw: l.core.HighWatermark(), end: l.core.Log().End, kraft: l.core.KRaftSupported()}
	v.leader, v.epoch, v.addr, v.known = l.core.Leader()
	v.epochStart, v.leads = l.core.LeaderSince()
	if l.disk.refetching && v.hw >= 0 && !l.core.marks.Recovering {
		l.disk.refetching = false
		l.o.Alerts.Clear(alert.MetadataCorrupt, l.disk.dir)
	}
	if old := l.shown.Load(); *old == *v {
		return
	}
	l.shown.Store(v)
	if v.hw >= 0 {
		l.disk.log.UpdateHighWatermark(v.hw)
		l.commits.advance(v.hw)
	}
	l.out.update(v)
}

// snapshotsChanged passes the current snapshots and log start to the Core.
func (l *loop) snapshotsChanged() error {
	return l.step(SnapshotsChanged{l.disk.log.LogStartOffset(), l.disk.listSnapshots()})
}

// respond adds data from the disk and passes the response to the waiting caller.
func (l *loop) respond(r Reply) {
	o, ok := l.waiting[r.Token]
	if !ok {
		return
	}
	delete(l.waiting, r.Token)
	if r.Read != nil {
		l.read(r)
	}
	o.reply <- r.Resp
}

func (l *loop) read(r Reply) {
	n := int(min(max(r.Read.MaxBytes, 1), maxRead))
	switch resp := r.Resp.(type) {
	case *kmsg.FetchResponse:
		p := &resp.Topics[0].Partitions[0]
		b, _, err := l.disk.read(r.Read.Offset, n, l.disk.log.LogEndOffset())
		if isCorrupt(err) { // or the request names an offset inside a batch
			if err = l.disk.scan(l.disk.log.LogStartOffset(), func(record.Batch) error { return nil }); err == nil {
				b, err = l.disk.log.ReadBytes(r.Read.Offset, n, l.disk.log.LogEndOffset())
			}
		}
		if err != nil {
			l.cannotServe(err)
			p.ErrorCode = kerr.UnknownServerError.Code
			return
		}
		p.RecordBatches = b
	case *kmsg.FetchSnapshotResponse:
		p := &resp.Topics[0].Partitions[0]
		if code := l.readSnapshot(p, *r.Read.Snapshot, r.Read.Offset, n); code != 0 {
			p.ErrorCode, p.SnapshotID.EndOffset, p.SnapshotID.Epoch, p.Position = code, 0, 0, 0
		}
	}
}

func (l *loop) readSnapshot(p *kmsg.FetchSnapshotResponseTopicPartition, id SnapshotID, at int64, n int) int16 {
	f, err := openSnapshot(l.o.FS, l.disk.dir, id, l.o.Codecs)
	if err != nil { // for a missing file too: after SNAPSHOT_NOT_FOUND the follower would ask for it again at once
		l.cannotServe(readError(err))
		return kerr.UnknownServerError.Code
	}
	defer f.close()
	if at == 0 {
		if err := l.disk.verifySnapshot(id, snapshotEnding); err != nil {
			l.cannotServe(err)
			return kerr.UnknownServerError.Code
		}
	}
	if at >= f.size {
		return kerr.PositionOutOfRange.Code
	}
	p.Size = f.size
	p.Bytes = make([]byte, min(int64(n), f.size-at))
	if got, err := f.file.ReadAt(p.Bytes, at); err != nil && (!errors.Is(err, io.EOF) || got < len(p.Bytes)) {
		l.o.Log.Error().Err(err).Msg("failed to read a metadata snapshot for a follower; its fetch fails")
		p.Bytes = nil
		return kerr.UnknownServerError.Code
	}
	return 0
}

// send sends a request in a new goroutine. The response becomes an event of the loop.
func (l *loop) send(s Send) {
	l.wg.Go(func() {
		ctx, cancel := clock.WithTimeout(l.ctx, s.Timeout)
		defer cancel()
		resp, err := l.o.Transport.Send(ctx, s.To, s.Req)
		l.inbox.put(&op{kind: opEvent, event: Response{ID: s.ID, Resp: resp, Err: err,
			ConnRefused: errors.Is(err, syscall.ECONNREFUSED)}})
	})
}

// clean applies retention every cleanEvery, and removes files whose delete delay is over.
func (l *loop) clean() error {
	now := l.now()
	for len(l.removes) > 0 && !now.Before(l.removes[0].at) {
		if err := l.o.FS.Remove(l.removes[0].name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		l.removes = l.removes[1:]
	}
	if now.Before(l.cleanAt) {
		return nil
	}
	l.cleanAt = now.Add(cleanEvery)
	changed, gone, err := l.disk.clean(l.o.Limits, l.o.Clocks.Broker.Now().UnixMilli())
	if err != nil {
		if errors.Is(err, errCorruptSnapshot) || errors.Is(err, fs.ErrNotExist) {
			if err = (corruptError{err}); l.repairsFromMemory(err) {
				return nil
			}
		}
		return fmt.Errorf("cleaning the metadata log: %w", err)
	}
	for _, name := range gone {
		l.removes = append(l.removes, removal{now.Add(l.o.Limits.DeleteDelay), name})
	}
	if changed {
		return l.snapshotsChanged()
	}
	return nil
}

// end responds to everything that is still pending.
func (l *loop) end() {
	for _, o := range append(l.left, l.inbox.close()...) {
		switch o.kind {
		case opPropose:
			o.proposed.Err = fmt.Errorf("%w: %w", errStopped, kerr.NotController)
		case opStop:
			l.stops = append(l.stops, o)
			continue
		}
		o.skipped = true
		if o.done != nil {
			close(o.done)
		}
	}
	for _, o := range l.waiting {
		close(o.done)
	}
	l.commits.close()
	v := *l.shown.Load()
	v.known, v.leads, v.leader = false, false, -1
	l.shown.Store(&v)
}
