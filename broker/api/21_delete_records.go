package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/replica"
	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/protocol"
)

// DeleteRecords, v0-2. Advances the log start offset of partitions, and waits until all live replicas have done the same.
//
// Versions:  1 throttle before the response · 2 flexible
// Errors:    UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE, POLICY_VIOLATION,
// INVALID_TOPIC_EXCEPTION, REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR
// Needs:     DELETE on TOPIC
// Differs from Kafka: nothing known.
var deleteRecords = define(0, 2, OnBroker, (*Handlers).deleteRecords).writesLogs()

// deletion tracks the progress of one partition of a DeleteRecords request.
type deletion struct {
	p        *replica.Partition
	required int64
	pending  bool
	out      *kmsg.DeleteRecordsResponseTopicPartition
}

func (h *Handlers) deleteRecords(c *server.Ctx, req *kmsg.DeleteRecordsRequest) *kmsg.DeleteRecordsResponse {
	resp := kmsg.NewPtrDeleteRecordsResponse()
	resp.Version = req.Version
	view := h.Replicas.View()
	authorized := map[string]bool{}
	for i := range req.Topics {
		name := req.Topics[i].Topic
		authorized[name] = authorized[name] || c.Authorized(kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, name)
	}
	offsets := map[protocol.TopicPartition]int64{} // if a partition is listed twice, its last offset is used
	for i := range req.Topics {
		for _, p := range req.Topics[i].Partitions {
			offsets[protocol.TopicPartition{Topic: req.Topics[i].Topic, Partition: p.Partition}] = p.Offset
		}
	}
	size := map[string]int{} // number of distinct partitions per topic, over the whole request
	for tp := range offsets {
		size[tp.Topic]++
	}
	results := map[string]*kmsg.DeleteRecordsResponseTopic{}
	resp.Topics = make([]kmsg.DeleteRecordsResponseTopic, 0, len(size)) // preallocated, like Partitions: pointers into both must stay valid
	var deletions []*deletion
	for i := range req.Topics {
		t := &req.Topics[i]
		topic := view.ByName(t.Topic)
		for _, p := range t.Partitions {
			tp := protocol.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			offset, ok := offsets[tp]
			if !ok {
				continue
			}
			delete(offsets, tp)
			out := results[t.Topic]
			if out == nil {
				resp.Topics = append(resp.Topics, kmsg.DeleteRecordsResponseTopic{Topic: t.Topic,
					Partitions: make([]kmsg.DeleteRecordsResponseTopicPartition, 0, size[t.Topic])})
				out = &resp.Topics[len(resp.Topics)-1]
				results[t.Topic] = out
			}
			out.Partitions = append(out.Partitions, kmsg.DeleteRecordsResponseTopicPartition{Partition: p.Partition})
			d := &deletion{out: &out.Partitions[len(out.Partitions)-1]}
			h.deleteFrom(topic, authorized[t.Topic], d, tp, offset)
			deletions = append(deletions, d)
		}
	}
	if !settleDeletions(deletions) {
		h.awaitDeletions(c, deletions, time.Duration(req.TimeoutMillis)*time.Millisecond)
	}
	return resp
}

// deleteFrom deletes records on this broker, which rejects the deletion unless it is the leader.
func (h *Handlers) deleteFrom(topic *replica.Topic, allowed bool, d *deletion, tp protocol.TopicPartition, offset int64) {
	d.out.LowWatermark = -1
	var err error
	switch {
	case !allowed:
		err = kerr.TopicAuthorizationFailed
	case !topic.Exists(tp.Partition):
		err = kerr.UnknownTopicOrPartition
	case protocol.IsInternalTopic(tp.Topic):
		err = kerr.InvalidTopicException
	default:
		if d.p, err = topic.Partition(tp.Partition); err == nil {
			d.required, err = d.p.DeleteRecords(offset)
		}
	}
	d.pending = err == nil
	d.out.ErrorCode = replica.ErrorCode(&h.Log, err, "failed to delete records", tp)
}

// settleDeletions updates the result of each pending deletion, and reports whether all deletions have finished.
func settleDeletions(deletions []*deletion) bool {
	settled := true
	for _, d := range deletions {
		if !d.pending {
			continue
		}
		done, low, err := d.p.Deleted(d.required)
		d.pending = !done
		d.out.LowWatermark, d.out.ErrorCode = low, protocol.CodeOf(err)
		settled = settled && done
	}
	return settled
}

// awaitDeletions waits for the followers' log start offsets, which they report in their fetches.
func (h *Handlers) awaitDeletions(c *server.Ctx, deletions []*deletion, timeout time.Duration) {
	ended := c.Park().Done()
	wake := replica.NewWake()
	watches := map[*deletion]*replica.Watch{}
	for _, d := range deletions {
		if d.pending {
			watches[d] = d.p.NewWatch(wake, replica.LowWatermark, nil)
			defer watches[d].Disarm()
		}
	}
	ready := func() bool { // re-arms the watches: each fires only once, even if just the role or the ISR changed
		for d, watch := range watches {
			if d.pending {
				watch.Arm(d.required)
			}
		}
		return settleDeletions(deletions)
	}
	timer := h.Clock.NewTimer(timeout)
	defer timer.Stop()
	for waiting := true; waiting && !ready(); {
		select {
		case <-wake.C():
		case <-timer.C():
			waiting = false
		case <-ended:
			waiting = false
		}
	}
	if settleDeletions(deletions) {
		return
	}
	for _, d := range deletions {
		if d.pending {
			d.out.ErrorCode = kerr.RequestTimedOut.Code
		}
	}
}
