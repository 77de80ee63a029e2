package transaction

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

// rig is a State with a log, a clock and timers in memory, in place of coordinator.Shards, and the partitions that get its
// markers. When a test ends, its log is replayed into a new State, which must be equal.
type rig struct {
	t         testing.TB
	env       *Environment
	ids       producerIDs
	markers   *markers
	state     *State
	image     *metadata.Image
	now       time.Time
	log       []coordinator.Record
	timers    map[coordinator.Timer]time.Time
	token     coordinator.Token
	waiting   map[coordinator.Token]*call
	appendErr error // the next append is rejected with this error

	written map[string][]string // markers by "topic-partition", as "producer/epoch commit"
	code    map[string]int16    // the error that a partition returns instead of accepting a marker
}

type call struct{ resp kmsg.Response } // nil while the request waits

// producerIDs gives out ids from 1000 on.
type producerIDs struct {
	next int64
	none bool
}

func (p *producerIDs) Fill(context.Context) error { return nil }
func (p *producerIDs) Take() (int64, bool) {
	if p.none {
		return -1, false
	}
	p.next++
	return 999 + p.next, true
}

func newRig(t testing.TB) *rig {
	t.Helper()
	file, err := config.NewStatic(map[string]string{"process.roles": "broker,controller", "node.id": "1", "controller.listener.names": "CONTROLLER",
		"listeners": "PLAINTEXT://:9092,CONTROLLER://:9093", "controller.quorum.bootstrap.servers": "localhost:9093"})
	require.NoError(t, err)
	r := &rig{t: t, now: time.UnixMilli(1_700_000_000_000), image: metadata.Empty(), timers: map[coordinator.Timer]time.Time{},
		waiting: map[coordinator.Token]*call{}, written: map[string][]string{}, code: map[string]int16{}, markers: newMarkers()}
	r.env = &Environment{NodeID: 1, Config: file, ProducerIDs: &r.ids, Log: zerolog.Nop()}
	r.markers.leads = func(_, epoch int32) bool { return r.state != nil && r.state.epoch == epoch }
	r.publish(&metadata.FeatureLevelRecord{Name: metadata.FeatureTransactionVersion, FeatureLevel: 2},
		&metadata.TopicRecord{Name: "a", TopicId: protocol.UUID{1}}, partitionRecord(0), partitionRecord(1), partitionRecord(2))
	r.lead(1)
	t.Cleanup(r.checkReplay)
	return r
}

func partitionRecord(i int32) metadata.Record {
	return &metadata.PartitionRecord{PartitionId: i, TopicId: protocol.UUID{1}, Replicas: []int32{1}, Isr: []int32{1}, Leader: 1, Directories: []protocol.UUID{{}}}
}

func (r *rig) publish(records ...metadata.Record) {
	r.t.Helper()
	d := metadata.NewDelta(r.image)
	for i, rec := range records {
		require.NoError(r.t, d.Replay(r.image.Offset+1+int64(i), 1, rec))
	}
	d.At(r.image.Offset+int64(len(records)), 1, 0)
	r.image = d.Apply()
	r.markers.publish(r.image)
	if r.state != nil {
		r.apply(0, r.state.NewImage(r.image, d, r.now))
	}
}

// lead loads the state from the log, as the coordinator of a leader epoch. Requests that were pending in another epoch
// get no response.
func (r *rig) lead(epoch int32) {
	r.t.Helper()
	r.timers, r.waiting = map[coordinator.Timer]time.Time{}, map[coordinator.Token]*call{}
	r.state = r.replayed(epoch)
	r.apply(0, r.state.Loaded(r.now))
}

func (r *rig) replayed(epoch int32) *State {
	s := newState(r.env, r.markers, 0, epoch, r.image)
	for _, rec := range r.log {
		require.NoError(r.t, s.Replay(rec, coordinator.Position{}))
	}
	return s
}

func (r *rig) checkReplay() {
	require.Equal(r.t, r.state.hard(), r.replayed(r.state.epoch).hard())
}

func (s *State) hard() (text string) {
	for _, id := range s.ids() {
		text += s.byID[id].String() + "\n"
	}
	return text
}

func (r *rig) ask(decide func(*State, coordinator.Turn) coordinator.Result) *call {
	r.t.Helper()
	r.token++
	c := &call{}
	r.waiting[r.token] = c
	r.apply(r.token, decide(r.state, coordinator.Turn{Token: r.token, Now: r.now}))
	return c
}

func (r *rig) apply(asker coordinator.Token, res coordinator.Result) {
	r.t.Helper()
	if err := r.appendErr; err != nil && len(res.Records) > 0 {
		r.appendErr = nil
		if res.Rejected != nil {
			r.settle(res.Rejected(err))
		} else {
			delete(r.waiting, asker)
		}
		return
	}
	for _, rec := range res.Records {
		require.NoError(r.t, r.state.Replay(rec, coordinator.Position{}))
		r.log = append(r.log, rec)
	}
	r.settle(res)
}

func (r *rig) settle(res coordinator.Result) {
	for _, t := range res.Timers {
		delete(r.timers, t.Timer)
		if !t.At.IsZero() {
			r.timers[t.Timer] = t.At
		}
	}
	for _, reply := range res.Replies {
		if c := r.waiting[reply.Token]; c != nil {
			c.resp = reply.Response
			delete(r.waiting, reply.Token)
		}
	}
	if res.Committed != nil {
		res.Committed()
	}
	if res.Then != nil {
		r.settle(res.Then())
	}
}

// writeMarkers sends the markers that can be sent to the partitions, and completes their transactions.
func (r *rig) writeMarkers() {
	r.t.Helper()
	byLeader, done, _ := r.markers.next()
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		parts := byLeader[leader]
		done = append(done, r.markers.handleResponse(parts, r.partitionsResponse(markersRequest(parts)))...)
	}
	for _, m := range done {
		r.apply(0, r.state.complete(coordinator.Turn{Now: r.now}, m))
	}
}

func (r *rig) partitionsResponse(req *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	for _, m := range req.Markers {
		out := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				tp := fmt.Sprintf("%s-%d", t.Topic, p)
				if r.code[tp] == 0 {
					r.written[tp] = append(r.written[tp], fmt.Sprintf("%d/%d %t", m.ProducerID, m.ProducerEpoch, m.Committed))
				}
				topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: r.code[tp]})
			}
			out.Topics = append(out.Topics, topic)
		}
		resp.Markers = append(resp.Markers, out)
	}
	return resp
}

// advance lets time pass and fires the timers that are due.
func (r *rig) advance(d time.Duration) {
	r.t.Helper()
	for end := r.now.Add(d); ; {
		var next *coordinator.Timer
		for t, at := range r.timers {
			if !at.After(end) && (next == nil || at.Before(r.timers[*next])) {
				next = &t
			}
		}
		if next == nil {
			r.now = end
			return
		}
		r.now = r.timers[*next]
		delete(r.timers, *next)
		r.apply(0, r.state.Expired(*next, r.now))
	}
}

// producer is a client with a transactional id.
type producer struct {
	*rig
	name  string
	id    int64
	epoch int16
	old   bool // speaks transactions v1
}

func (p *producer) initialize(resumes bool) int16 {
	p.t.Helper()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 5, &p.name, 60_000
	if resumes {
		req.ProducerID, req.ProducerEpoch = p.id, p.epoch
	}
	c := p.ask(func(s *State, t coordinator.Turn) coordinator.Result { return s.initProducerID(t, req) })
	require.NotNil(p.t, c.resp)
	resp := c.resp.(*kmsg.InitProducerIDResponse)
	if resp.ErrorCode == 0 {
		p.id, p.epoch = resp.ProducerID, resp.ProducerEpoch
	}
	return resp.ErrorCode
}

// started returns a producer that has its id.
func (r *rig) started(name string) *producer {
	r.t.Helper()
	p := &producer{rig: r, name: name}
	require.Zero(r.t, p.initialize(false))
	return p
}

func (p *producer) add(partitions ...int32) int16 {
	p.t.Helper()
	a := &Addition{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Version: 2}
	if p.old {
		a.Version = 0
	}
	for _, i := range partitions {
		a.Partitions = append(a.Partitions, protocol.TopicPartition{Topic: "a", Partition: i})
	}
	c := p.ask(func(s *State, t coordinator.Turn) coordinator.Result { return s.add(t, a) })
	if c.resp == nil {
		return kerr.CoordinatorNotAvailable.Code
	}
	return c.resp.(*kmsg.AddOffsetsToTxnResponse).ErrorCode
}

// end sends EndTxn, whose response waits for the markers.
func (p *producer) end(commit bool) *call {
	p.t.Helper()
	req := kmsg.NewPtrEndTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = 5, p.name, p.id, p.epoch, commit
	if p.old {
		req.Version = 4
	}
	return p.ask(func(s *State, t coordinator.Turn) coordinator.Result { return s.endTxn(t, req) })
}

// ended processes the response to EndTxn, and the epoch in it.
func (p *producer) ended(c *call) int16 {
	p.t.Helper()
	require.NotNil(p.t, c.resp, "EndTxn got no response")
	resp := c.resp.(*kmsg.EndTxnResponse)
	if resp.ErrorCode == 0 && !p.old {
		p.id, p.epoch = resp.ProducerID, resp.ProducerEpoch
	}
	return resp.ErrorCode
}

func (p *producer) status() string { return p.state.byID[p.name].status().String() }
