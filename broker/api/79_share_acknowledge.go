package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
)

// ShareAcknowledge, v1-2. A member of a share group accepts, releases or rejects records, or closes its session (KIP-932).
//
// Versions:  2 renewal of locks (KIP-1222)
// Errors:    UNSUPPORTED_VERSION, INVALID_REQUEST, SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH;
// INVALID_RECORD_STATE, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, COORDINATOR_NOT_AVAILABLE
// Needs:     READ on GROUP, READ on TOPIC
// Differs from Kafka: after COORDINATOR_NOT_AVAILABLE the broker keeps trying to store the acknowledgement.
var shareAcknowledge = define(1, 2, OnBroker, (*Handlers).shareAcknowledge).writesLogs()

func (h *Handlers) shareAcknowledge(c *server.Ctx, req *kmsg.ShareAcknowledgeRequest) *kmsg.ShareAcknowledgeResponse {
	return h.Shares.Acknowledge(c, req)
}
