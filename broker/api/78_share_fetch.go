package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
)

// ShareFetch, v1-2. A member of a share group acknowledges records and acquires new ones, which are locked for it (KIP-932).
//
// Versions:  2 record limit (KIP-1206), renewal of locks (KIP-1222)
// Errors:    UNSUPPORTED_VERSION, INVALID_REQUEST, SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH,
// SHARE_SESSION_LIMIT_REACHED; UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER,
// COORDINATOR_NOT_AVAILABLE, OFFSET_NOT_AVAILABLE, KAFKA_STORAGE_ERROR; those of ShareAcknowledge
// Needs:     READ on GROUP, READ on TOPIC
// Differs from Kafka: records that a quota keeps out of the response are not locked.
var shareFetch = defineRaw(1, 2, OnBroker, (*Handlers).shareFetch).writesLogs()

func (h *Handlers) shareFetch(c *server.Ctx, req *kmsg.ShareFetchRequest) server.Response {
	return h.Shares.Fetch(c, req)
}
