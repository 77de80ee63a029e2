package controller

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/metadata"
)

// Run is the controller's loop. It returns when ctx ends, or with an error if a committed record cannot be applied.
func (c *Controller) Run(ctx context.Context) error {
	l := &loop{Controller: c, loader: metadata.NewLoader(metadata.Empty()), committed: -1, appended: -1,
		rejections: &zerolog.BurstSampler{Burst: 1, Period: time.Minute}}
	l.trigger.MaxBytes = config.MetadataLogMaxRecordBytesBetweenSnapshots.Get(c.o.Config)
	l.trigger.MaxAge = config.MetadataLogMaxSnapshotIntervalMs.Get(c.o.Config)
	l.scrubAt = c.o.Clocks.Real.Now().Add(l.scrubEvery()) // the start has just read the log
	defer l.stop()
	timer := c.o.Clocks.Real.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		if l.alone() {
			l.sessions.heartbeat(l.o.NodeID, c.o.Clocks.Real.Now())
		}
		for events := c.take(); len(events) > 0; events = c.take() {
			for _, e := range events {
				if err := l.handle(ctx, e); err != nil {
					return err
				}
			}
			l.flush(ctx)
		}
		l.tick(ctx, c.o.Clocks.Real.Now())
		l.flush(ctx)
		wait, now := l.pause(c.o.Clocks.Real.Now()), c.o.Clocks.Real.Now()
		timer.Reset(wait)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-c.wake:
		case <-timer.C():
		case <-l.writing:
			l.writing = nil
		}
		if late := c.o.Clocks.Real.Now().Sub(now.Add(wait)); l.active && late > suspensionThreshold {
			l.o.Log.Warn().Dur("late", late).Msg("controller process was paused; the pause does not count against broker sessions")
			l.sessions.renew(c.o.Clocks.Real.Now())
		}
	}
}

// suspensionThreshold is how late the loop may wake up before it assumes that the process was suspended and could not receive
// heartbeats.
const suspensionThreshold = time.Second

// probe checks in a goroutine whether a broker whose connection broke has exited. It has if all of its listeners return
// "connection refused"; it is then fenced without waiting for its session to expire. The check is repeated a few times,
// because an exiting process may close its listeners shortly after its connections.
func (l *loop) probe(ctx context.Context, b *metadata.Broker) {
	l.writers.Go(func() {
		for _, wait := range []time.Duration{0, 10 * time.Millisecond, 100 * time.Millisecond, time.Second} {
			if clock.Sleep(ctx, l.o.Clocks.Real, wait) != nil {
				return
			}
			if connRefused(ctx, l.o.Net, b.Endpoints) {
				l.post(event{ended: &brokerKey{b.ID, b.Epoch}})
				return
			}
		}
	})
}

func connRefused(ctx context.Context, network memnet.Net, endpoints []metadata.Endpoint) bool {
	for _, e := range endpoints {
		c, err := network.Dial(ctx, "tcp", net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		if err == nil {
			c.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return false
		}
	}
	return len(endpoints) > 0
}

func (l *loop) stop() {
	l.mu.Lock()
	l.done = true
	left := l.inbox
	l.inbox = nil
	l.mu.Unlock()
	for _, e := range left {
		if e.request != nil {
			e.request.reply <- ErrorResponse(e.request.req, kerr.NotController, nil)
		}
	}
	l.resign()
	l.writers.Wait()
}

func (l *loop) handle(ctx context.Context, e event) error {
	if e.request == nil {
		l.flush(ctx)
	}
	switch {
	case e.entries != nil:
		return l.commit(e)
	case e.snapshot != nil:
		return l.load(e.snapshot)
	case e.scrubbed != nil:
		l.scrubbed(ctx, e)
	case e.leader != nil:
		l.deactivate()
		if e.leader.id == l.o.NodeID {
			l.activate(ctx, e.leader.epoch, e.at)
		}
	case e.request != nil:
		l.request(ctx, e)
	case e.closed != 0 && l.active:
		for _, id := range l.sessions.onConnection(e.closed) {
			l.sessions.byID[id].conn = 0
			if b := l.latest.Brokers.Get(id); b != nil {
				l.probe(ctx, b)
			}
		}
	case e.ended != nil && l.active:
		if n := l.sessions.byID[e.ended.id]; n != nil && n.epoch == e.ended.epoch && n.conn == 0 {
			l.expire(ctx, e.at, e.ended.id, "connection refused")
		}
	}
	return nil
}

// expire ends the session of a broker and fences it, with a warning that counts the affected partitions. Nothing is logged if
// the broker was already fenced, as after a controlled shutdown.
func (l *loop) expire(ctx context.Context, now time.Time, id int32, why string) {
	before, d := l.latest, ExpireSession(l.state(now), id)
	if !l.perform(ctx, d, nil) || len(d.Records) == 0 {
		return
	}
	var moved, offline, fewer int
	for _, t := range before.Topics.Sorted() {
		after := l.latest.Topics.ByName(t.Name)
		for i, p := range t.Partitions {
			switch {
			case p.Leader == id && after.Partitions[i].Leader < 0:
				offline++
			case p.Leader == id:
				moved++
				fewer++
			case slices.Contains(p.ISR, id):
				fewer++
			}
		}
	}
	l.o.Log.Warn().Int("partitions_offline", offline).Int("partitions_with_new_leader", moved).Int("partitions_under_replicated", fewer).
		Msgf("broker %d fenced: %s. Until it returns, its partitions are under-replicated, or offline if they have no other in-sync replica", id, why)
}

// tick runs the periodic tasks that are due. It runs after every event, so that a heartbeat in the inbox keeps its
// session alive.
func (l *loop) tick(ctx context.Context, now time.Time) {
	if due(true, l.scrubAt, now) {
		l.scrub(ctx)
	}
	if !l.active {
		return
	}
	if l.alone() { // again, because an append may have waited for disk space
		l.sessions.heartbeat(l.o.NodeID, now)
	}
	for _, id := range l.sessions.expired(now) {
		if !l.active {
			return
		}
		l.expire(ctx, now, id, "no heartbeat within broker.session.timeout.ms")
	}
	if due(l.active, l.noop, now) && !l.alone() {
		l.noop = now.Add(config.MetadataMaxIdleIntervalMs.Get(l.o.Config))
		l.perform(ctx, Decision{Records: []metadata.Record{&metadata.NoOpRecord{}}}, nil)
	}
	if due(l.active, l.balance, now) {
		d, more := PreferredElections(l.state(now))
		if l.balance = now; !more {
			l.balance = now.Add(l.balanceEvery())
		}
		l.perform(ctx, d, nil)
	}
	if due(l.active, l.unclean, now) {
		d, more := UncleanElections(l.state(now))
		if l.unclean = now; !more {
			l.unclean = now.Add(config.UncleanLeaderElectionIntervalMs.Get(l.o.Config))
		}
		l.perform(ctx, d, nil)
	}
	if due(l.active, l.expiry, now) {
		d, more := ExpireTokens(l.state(now))
		if l.expiry = now; !more {
			l.expiry = now.Add(config.DelegationTokenExpiryCheckIntervalMs.Get(l.o.Config))
		}
		l.perform(ctx, d, nil)
	}
}

func due(active bool, at, now time.Time) bool { return active && !at.IsZero() && !now.Before(at) }

// pause returns the time until the next periodic task.
func (l *loop) pause(now time.Time) time.Duration {
	wait := time.Hour
	next := func(at time.Time) {
		if !at.IsZero() {
			wait = min(wait, at.Sub(now))
		}
	}
	if next(l.scrubAt); !l.active {
		return max(wait, 0)
	}
	next(l.balance)
	next(l.unclean)
	next(l.expiry)
	if !l.alone() {
		next(l.noop)
		if at, ok := l.sessions.nextExpiry(); ok {
			next(at.Add(time.Millisecond))
		}
	}
	return max(wait, 0)
}

// alone reports whether this active controller is the only node of the cluster. Then no NoOpRecords are needed, because no
// other node follows the log, and the broker in this process needs no heartbeats to stay unfenced. It returns false as soon
// as another node registers.
func (l *loop) alone() bool {
	return l.active && l.latest.OnlyNode(l.o.NodeID)
}

// snapshot writes the committed image in a goroutine; none may be running. After a failure the next trigger tries again.
func (l *loop) snapshot() {
	img := l.loader.Image()
	done := make(chan struct{})
	l.writing = done
	l.trigger.Reset()
	l.writers.Add(1)
	go func() {
		defer l.writers.Done()
		defer close(done)
		err := l.o.Quorum.WriteSnapshot(img.Offset+1, img.Epoch, img.AppendTime, img.WriteSnapshot)
		if err != nil && !errors.Is(err, kerr.BrokerNotAvailable) { // BrokerNotAvailable means that the node is shutting down
			l.o.Log.Error().Err(err).Int64("offset", img.Offset).
				Msg("failed to write metadata snapshot; the metadata log grows until a later snapshot succeeds")
		}
	}()
}

// scrub verifies the metadata log in a goroutine, unless scrubbing is disabled. The result is an event.
func (l *loop) scrub(ctx context.Context) {
	l.scrubAt = time.Time{}
	enabled := config.DohleScrubBytesPerSecond.Get(l.scrubConfig()) > 0
	l.writers.Go(func() {
		var e scrubEvent
		if enabled {
			e.below, e.corrupt = l.o.Quorum.Scrub(ctx)
		}
		l.post(event{scrubbed: &e})
	})
}
