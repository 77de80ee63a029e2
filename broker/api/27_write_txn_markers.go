package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
)

// WriteTxnMarkers, v1-2. Ends transactions in partitions that this broker leads. Sent by transaction coordinators, and by
// tools to end a hanging transaction (KIP-664).
//
// Versions:  1 flexible · 2 version of the transaction (KIP-1228)
// Errors:    per partition UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, INVALID_PRODUCER_EPOCH,
// TRANSACTION_COORDINATOR_FENCED, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND, REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR
// Needs:     ALTER or CLUSTER_ACTION on CLUSTER
// Differs from Kafka: if the in-sync replicas do not have the marker after one second, the response is REQUEST_TIMED_OUT and
// the coordinator sends the marker again. Kafka waits for request.timeout.ms.
var writeTxnMarkers = define(1, 2, OnBroker, (*Handlers).writeTxnMarkers).writesLogs()

func (h *Handlers) writeTxnMarkers(c *server.Ctx, req *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	if !c.AuthorizedQuietly(kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, server.ClusterName) && !c.AuthorizedOnCluster(kmsg.ACLOperationClusterAction) {
		return errorResponse(req, kerr.ClusterAuthorizationFailed).(*kmsg.WriteTxnMarkersResponse)
	}
	return h.Produce.WriteMarkers(c.Park(), req, h.Groups.EndTransaction)
}
