package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
)

// Produce, v3-13. Appends one batch per partition.
//
// Versions:  7 zstd (KIP-110) · 8 record errors and message (KIP-467) · 9 flexible · 10 leader hint (KIP-951) ·
// 11 TRANSACTION_ABORTABLE (KIP-890) · 12 adds the partition to the transaction · 13 topic ids (KIP-516)
// Errors:    INVALID_REQUIRED_ACKS, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, NOT_LEADER_OR_FOLLOWER,
// INVALID_TOPIC_EXCEPTION, INVALID_RECORD, CORRUPT_MESSAGE, INVALID_TIMESTAMP, MESSAGE_TOO_LARGE,
// RECORD_LIST_TOO_LARGE, UNSUPPORTED_COMPRESSION_TYPE, OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH,
// UNKNOWN_PRODUCER_ID, INVALID_TXN_STATE, INVALID_PRODUCER_ID_MAPPING, CONCURRENT_TRANSACTIONS, TRANSACTION_ABORTABLE, NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND,
// REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR
// Needs:     WRITE on TOPIC; WRITE on TRANSACTIONAL_ID when the batches are transactional
// Differs from Kafka: null records are INVALID_RECORD, where Kafka never responds.
var produceRow = defineRaw(3, 13, OnBroker, (*Handlers).produce).advertisedFrom(0).pipelined().writesLogs()

func (h *Handlers) produce(c *server.Ctx, req *kmsg.ProduceRequest) server.Response {
	return h.Produce.Handle(c, req)
}
