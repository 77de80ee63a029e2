package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
)

// Fetch, v4-18. Returns records of many partitions to consumers and followers, and waits if no records are available.
//
// Versions:  4 isolation level · 5 log start offset · 7 sessions (KIP-227) · 9 leader epoch (KIP-320) · 11 rack and
// preferred replica (KIP-392) · 12 last fetched epoch, diverging epoch (KIP-595), flexible · 13 topic ids (KIP-516) ·
// 15 replica state (KIP-903) · 16 leader hint (KIP-951) · 17 directory id · 18 the follower's high watermark
// Errors:    OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, NOT_LEADER_OR_FOLLOWER,
// FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, KAFKA_STORAGE_ERROR; FETCH_SESSION_ID_NOT_FOUND,
// INVALID_FETCH_SESSION_EPOCH, FETCH_SESSION_TOPIC_ID_ERROR
// Needs:     READ on TOPIC; with a replica id CLUSTER_ACTION on CLUSTER
// Differs from Kafka: a session can only be used by the principal that opened it. A fetch from beyond the high watermark
// waits, where Kafka returns an empty response immediately.
var fetchRow = defineRaw(4, 18, OnBroker, (*Handlers).fetch).writesLogs()

func (h *Handlers) fetch(c *server.Ctx, req *kmsg.FetchRequest) server.Response {
	return h.Fetch.Handle(c, req)
}
