package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/coordinator/sharestate"
	"github.com/dohle-io/dohle/protocol"
)

// ReadShareGroupStateSummary, v0-1. The start offsets of a share group in partitions. Sent by group coordinators.
//
// Versions:  0 flexible (KIP-932) · 1 number of completed records (KIP-1226)
// Errors:    per partition INVALID_REQUEST, UNKNOWN_TOPIC_OR_PARTITION, NOT_COORDINATOR,
// COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE
// Needs:     CLUSTER_ACTION on CLUSTER
var readShareGroupStateSummary = define(0, 1, OnBroker, (*Handlers).readShareGroupStateSummary).large()

func (h *Handlers) readShareGroupStateSummary(c *server.Ctx, req *kmsg.ReadShareGroupStateSummaryRequest) *kmsg.ReadShareGroupStateSummaryResponse {
	topics := make([]stateTopic, len(req.Topics))
	for i, t := range req.Topics {
		topics[i].id = t.TopicID
		for _, p := range t.Partitions {
			topics[i].partitions = append(topics[i].partitions, sharestate.Partition{Topic: t.TopicID, Index: p.Partition})
		}
	}
	resp := req.ResponseKind().(*kmsg.ReadShareGroupStateSummaryResponse)
	for _, t := range h.askShareState(c, sharestate.Summarize, req.GroupID, topics) {
		topic := kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: t.id}
		for _, p := range t.partitions {
			out := kmsg.NewReadShareGroupStateSummaryResponseTopicPartition()
			out.Partition, out.ErrorCode, out.ErrorMessage = p.Index, protocol.CodeOf(p.Err), protocol.MessageOf(p.Err)
			if p.Err == nil {
				out.StateEpoch, out.LeaderEpoch, out.StartOffset, out.DeliveryCompleteCount = p.StateEpoch, p.LeaderEpoch, p.StartOffset, p.Completed
			}
			topic.Partitions = append(topic.Partitions, out)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}
