package follower

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/internal/clock"
)

// Run copies partitions until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	m.mu.Lock()
	m.run = ctx
	for _, f := range m.fetchers {
		m.startLocked(f)
	}
	m.mu.Unlock()
	<-ctx.Done()
	m.mu.Lock()
	for _, f := range m.fetchers {
		for _, c := range f.clients {
			c.Close()
		}
	}
	m.mu.Unlock()
	m.wg.Wait()
	return ctx.Err()
}

func (m *Manager) startLocked(f *fetcher) {
	ctx := m.run
	m.wg.Go(func() { f.loop(ctx) })
}

func (f *fetcher) loop(ctx context.Context) {
	responses := make(chan response, len(f.clients))
	timer := f.m.o.Clock.NewTimer(time.Hour)
	defer timer.Stop()
	for ctx.Err() == nil {
		f.takeChanges()
		now := f.m.o.Clock.Now()
		f.holdBack(now)
		next := f.endPauses(now)
		if i, ok := f.free(now); ok {
			if req := f.request(); req != nil {
				f.send(ctx, i, req, responses)
				continue
			}
		}
		wait := time.Hour
		if !next.IsZero() {
			wait = next.Sub(now)
		}
		timer.Reset(wait)
		select {
		case <-ctx.Done():
		case <-f.wake:
		case <-timer.C():
		case r := <-responses:
			for _, x := range f.handle(r, f.m.o.Clock.Now()) {
				f.reset(ctx, x)
			}
			r.free()
		}
	}
}

// send sends a request in a goroutine.
func (f *fetcher) send(ctx context.Context, client int, req *kmsg.FetchRequest, to chan<- response) {
	number, sent := f.sent, f.m.o.Clock.Now().Round(0) // the monotonic clock stops while a machine is suspended
	f.flights[client] = number
	f.m.wg.Go(func() {
		r := response{number: number, sent: sent, free: func() {}}
		addr, ok := f.m.o.Address(f.key.leader)
		if !ok {
			r.err = fmt.Errorf("broker %d has no address: %w", f.key.leader, kerr.BrokerNotAvailable)
		} else if resp, free, err := f.clients[client].Borrow(ctx, addr, req); err != nil {
			r.err = err
		} else {
			r.resp, r.free = resp.(*kmsg.FetchResponse), free
		}
		to <- r
	})
}

// reset handles OFFSET_OUT_OF_RANGE in a new goroutine: it requests the leader's log start and end offsets, adjusts the
// local log, and then resumes fetching the partition.
func (f *fetcher) reset(ctx context.Context, x *fetchedPartition) {
	_, at, _ := x.p.Following()
	f.m.wg.Go(func() {
		start, err := f.offset(ctx, x.p, at, -2)
		var end int64
		if err == nil {
			end, err = f.offset(ctx, x.p, at, -1)
		}
		if err == nil {
			f.m.o.Log.Warn().Stringer("partition", x.p.TopicPartition()).Int64("offset", at.Offset).Int64("leader_start", start).Int64("leader_end", end).
				Msg("follower's log end offset is out of range on the leader; resetting the replica to the leader's offsets")
			err = x.p.Reset(at, start, end)
		}
		if err != nil && ctx.Err() == nil {
			f.m.o.Log.Warn().Err(err).Stringer("partition", x.p.TopicPartition()).Msg("failed to reset replica to the leader's offsets; retrying")
			_ = clock.Sleep(ctx, f.m.o.Clock, f.m.o.Backoff)
		}
		f.checkRole(x.p)
	})
}

// offset asks the leader for its log start (timestamp -2) or log end (-1).
func (f *fetcher) offset(ctx context.Context, p *replica.Partition, at replica.Position, timestamp int64) (int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = f.m.o.NodeID
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = p.TopicPartition().Topic
	x := kmsg.NewListOffsetsRequestTopicPartition()
	x.Partition, x.CurrentLeaderEpoch, x.Timestamp = p.TopicPartition().Partition, at.LeaderEpoch, timestamp
	t.Partitions = append(t.Partitions, x)
	req.Topics = append(req.Topics, t)
	addr, ok := f.m.o.Address(f.key.leader)
	if !ok {
		return 0, kerr.BrokerNotAvailable
	}
	resp, err := f.clients[0].Send(ctx, addr, req)
	if err != nil {
		return 0, err
	}
	topics := resp.(*kmsg.ListOffsetsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return 0, fmt.Errorf("ListOffsets response has %d topics instead of one", len(topics))
	}
	return topics[0].Partitions[0].Offset, kerr.ErrorForCode(topics[0].Partitions[0].ErrorCode)
}
