package controller

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/controller/quorum"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/metadata"
)

// A Controller manages the cluster metadata while its node is the leader of the quorum.
type Controller struct {
	o    Options
	wake chan struct{} // buffered for one signal: the inbox is not empty

	// committed is the committed image, for reads that do not need the leader. Written by the loop.
	committed atomic.Pointer[metadata.Image]
	leader    atomic.Int32 // -1: none

	mu    sync.Mutex
	inbox []event
	done  bool // Run has returned, so no more requests are handled
}

// New returns a controller that is subscribed to the quorum. It handles requests once Run is called.
func New(o Options) *Controller {
	if o.Net == nil {
		o.Net = memnet.OS
	}
	c := &Controller{o: o, wake: make(chan struct{}, 1)}
	c.committed.Store(metadata.Empty())
	c.leader.Store(-1)
	o.Quorum.Subscribe(c)
	return c
}

// Image returns the latest committed image of this controller.
func (c *Controller) Image() *metadata.Image { return c.committed.Load() }

// An event is one message to the loop. It has a time and one of the other fields.
type event struct {
	at time.Time // when it arrived, on the Real clock

	entries  []metadata.Entry // committed
	whole    bool             // the last entry is the end of a batch
	snapshot *snapshotEvent
	leader   *leaderEvent
	scrubbed *scrubEvent
	request  *request
	closed   uint64     // id of a closed connection
	ended    *brokerKey // a broker whose process has exited: its listeners return "connection refused"
}

type snapshotEvent struct {
	values     [][]byte
	err        error
	id         quorum.SnapshotID
	appendTime int64
}

// brokerKey is one incarnation of a broker.
type brokerKey struct {
	id    int32
	epoch int64
}

// scrubEvent is the result of Quorum.Scrub, or corruption that the quorum has found by a read.
type scrubEvent struct {
	below   int64
	corrupt bool
}

type leaderEvent struct{ id, epoch int32 }

type request struct {
	call  Call
	req   kmsg.Request
	reply chan kmsg.Response // buffered for one response
}

// post adds an event to the inbox. It never blocks, because the loop may be waiting for the quorum, whose deliveries
// call post.
func (c *Controller) post(e event) bool {
	e.at = c.o.Clocks.Real.Now()
	c.mu.Lock()
	if c.done {
		c.mu.Unlock()
		return false
	}
	c.inbox = append(c.inbox, e)
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return true
}

func (c *Controller) take() []event {
	c.mu.Lock()
	defer c.mu.Unlock()
	events := c.inbox
	c.inbox = nil
	return events
}

// Committed implements quorum.Listener.
func (c *Controller) Committed(entries []quorum.Entry) {
	if len(entries) == 0 {
		return
	}
	list := make([]metadata.Entry, len(entries))
	for i, e := range entries {
		list[i] = metadata.Entry{Offset: e.Offset, Epoch: e.Epoch, AppendTime: e.AppendTime, Value: slices.Clone(e.Value)}
	}
	c.post(event{entries: list, whole: entries[len(entries)-1].EndOfBatch})
}

// LoadSnapshot implements quorum.Listener.
func (c *Controller) LoadSnapshot(s quorum.Snapshot) {
	e := &snapshotEvent{id: s.ID, appendTime: s.AppendTime}
	for value, err := range s.Values {
		if err != nil {
			e.err = err
			break
		}
		e.values = append(e.values, slices.Clone(value))
	}
	c.post(event{snapshot: e})
}

// LeaderChanged implements quorum.Listener.
func (c *Controller) LeaderChanged(leader, epoch int32) {
	c.leader.Store(leader)
	c.post(event{leader: &leaderEvent{leader, epoch}})
}

// LogCorrupt implements quorum.RepairListener.
func (c *Controller) LogCorrupt(below int64) { c.post(event{scrubbed: &scrubEvent{below, true}}) }

var _ quorum.RepairListener = (*Controller)(nil)

// ConnectionClosed must be called when a connection is closed. A broker whose last heartbeat arrived on it is fenced
// immediately if new connections to it fail with "connection refused", because its process has exited.
func (c *Controller) ConnectionClosed(conn uint64) {
	if conn != 0 {
		c.post(event{closed: conn})
	}
}

// Handle handles one request and waits until its records are committed. If this node is not the active controller, the
// response contains NOT_CONTROLLER in the same fields as Kafka's. The error is that of ctx, or UNSUPPORTED_VERSION for
// a request that the controller does not handle.
func (c *Controller) Handle(ctx context.Context, call Call, req kmsg.Request) (kmsg.Response, error) {
	if r, ok := req.(*kmsg.DescribeClusterRequest); ok {
		return DescribeCluster(c.committed.Load(), c.o.ClusterID, c.leader.Load(), call.Listener, r), nil
	}
	if !decides(req) {
		return nil, kerr.UnsupportedVersion
	}
	switch req.(type) {
	case *kmsg.UpdateFeaturesRequest, *kmsg.ListPartitionReassignmentsRequest:
		call.Deadline = time.Time{} // Kafka ignores the timeout of these two
	}
	r := &request{call: call, req: req, reply: make(chan kmsg.Response, 1)}
	if !c.post(event{request: r}) {
		return ErrorResponse(req, kerr.NotController, nil), nil
	}
	var late <-chan time.Time
	if !call.Deadline.IsZero() {
		t := c.o.Clocks.Real.NewTimer(call.Deadline.Sub(c.o.Clocks.Real.Now()))
		defer t.Stop()
		late = t.C()
	}
	select {
	case resp := <-r.reply:
		return resp, nil
	case <-late:
		return ErrorResponse(req, kerr.RequestTimedOut, nil), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

var _ quorum.Listener = (*Controller)(nil)
