package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/internal/clock"
)

// ListTransactions, v0-2. The transactional ids that this broker coordinates (KIP-664).
//
// Versions:  1 duration (KIP-994) · 2 pattern (KIP-1152)
// Errors:    COORDINATOR_LOAD_IN_PROGRESS, INVALID_REGULAR_EXPRESSION, REQUEST_TIMED_OUT
// Needs:     DESCRIBE on TRANSACTIONAL_ID; others are left out
// Differs from Kafka: transactional ids are sorted by partition of __transaction_state, then by name. Matching the
// pattern may take 10 s at most.
var listTransactions = define(0, 2, OnBroker, (*Handlers).listTransactions).large()

// listTransactionsTimeout limits the time that one request spends on matching its pattern.
const listTransactionsTimeout = 10 * time.Second

func (h *Handlers) listTransactions(c *server.Ctx, req *kmsg.ListTransactionsRequest) *kmsg.ListTransactionsResponse {
	ctx, cancel := clock.WithTimeout(c.Park(), listTransactionsTimeout)
	defer cancel()
	return h.Transactions.List(ctx, req, func(id string) bool {
		return c.Authorized(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTransactionalId, id)
	})
}
