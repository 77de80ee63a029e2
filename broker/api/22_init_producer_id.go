package api

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/protocol"
)

// InitProducerId, v0-5. Gives an idempotent or transactional producer its id and epoch.
//
// Versions:  2 flexible · 3 producer id and epoch to resume with (KIP-360) · 4 PRODUCER_FENCED ·
// 5 TRANSACTION_ABORTABLE (KIP-890) · 6 two-phase commit (KIP-939), only with unstable.api.versions.enable
// Errors:    INVALID_REQUEST, INVALID_TRANSACTION_TIMEOUT, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE,
// NOT_COORDINATOR, CONCURRENT_TRANSACTIONS, PRODUCER_FENCED (INVALID_PRODUCER_EPOCH before v4); UNSUPPORTED_VERSION
// for KeepPreparedTxn, which Kafka 4.4 does not implement either
// Needs:     WRITE on TRANSACTIONAL_ID, for Enable2Pc also TWO_PHASE_COMMIT; without a transactional id
// IDEMPOTENT_WRITE on CLUSTER, or WRITE on any TOPIC
// Differs from Kafka: a broker that has run out of producer ids first waits for the controller, where Kafka returns
// COORDINATOR_LOAD_IN_PROGRESS immediately.
var initProducerID = declare[kmsg.InitProducerIDRequest](0, 5, OnBroker, func(d *Dispatcher, c *server.Ctx, req kmsg.Request) server.Response {
	v6, ok := req.(*protocol.InitProducerIDRequestV6)
	if !ok {
		v6 = &protocol.InitProducerIDRequestV6{InitProducerIDRequest: *req.(*kmsg.InitProducerIDRequest)}
	}
	return server.Reply(d.h.initProducerID(c, v6))
})

// twoPhaseCommit is the ACL operation TWO_PHASE_COMMIT, which kmsg does not name.
const twoPhaseCommit kmsg.ACLOperation = 15

// producerIDTimeout is how long a request waits for the controller to allocate producer ids.
const producerIDTimeout = 10 * time.Second

func (h *Handlers) initProducerID(c *server.Ctx, req *protocol.InitProducerIDRequestV6) *kmsg.InitProducerIDResponse {
	resp := kmsg.NewPtrInitProducerIDResponse()
	resp.Version = req.Version
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	if code := authorizeInitProducerID(c, req.TransactionalID, req.Enable2PC); code != nil {
		resp.ErrorCode = code.Code
		return resp
	}
	resumes := req.Version >= 3 && (req.ProducerID != -1 || req.ProducerEpoch != -1)
	switch {
	case resumes && (req.ProducerID == -1 || req.ProducerEpoch == -1):
		resp.ErrorCode = kerr.InvalidRequest.Code
	case req.TransactionalID != nil:
		return h.initTransactional(c, req)
	default:
		h.newProducerID(c, resp)
	}
	return resp
}

func (h *Handlers) initTransactional(c *server.Ctx, req *protocol.InitProducerIDRequestV6) *kmsg.InitProducerIDResponse {
	rejected := kmsg.InitProducerIDResponse{Version: req.Version, ProducerID: -1, ProducerEpoch: -1}
	longest := config.TransactionMaxTimeoutMs.Get(h.Replicas.View().Config)
	switch timeout := time.Duration(req.TransactionTimeoutMillis) * time.Millisecond; {
	case *req.TransactionalID == "":
		rejected.ErrorCode = kerr.InvalidRequest.Code
		return &rejected
	case req.Enable2PC && !config.TransactionTwoPhaseCommitEnable.Get(h.Replicas.View().Config):
		rejected.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
		return &rejected
	case req.KeepPreparedTxn:
		rejected.ErrorCode = kerr.UnsupportedVersion.Code
		return &rejected
	case req.Enable2PC:
		req.TransactionTimeoutMillis = math.MaxInt32 // a transaction with this timeout never expires
	case timeout <= 0 || timeout > longest:
		rejected.ErrorCode = kerr.InvalidTransactionTimeout.Code
		return &rejected
	}
	ctx, cancel := clock.WithTimeout(c.Park(), producerIDTimeout)
	defer cancel()
	resp := h.Transactions.InitProducerID(ctx, c.Principal, &req.InitProducerIDRequest)
	resp.ErrorCode = fencedErrorCode(req.Version, 4, resp.ErrorCode)
	return resp
}

// newProducerID fills resp with a new producer id at epoch 0, or with an error. An idempotent producer that sends its previous
// id gets a new one too.
func (h *Handlers) newProducerID(c *server.Ctx, resp *kmsg.InitProducerIDResponse) {
	c.Park()
	ctx, cancel := clock.WithTimeout(c.Context, producerIDTimeout)
	defer cancel()
	id, err := h.ProducerIDs.Next(ctx)
	switch code := protocol.CodeOf(err); {
	case err == nil:
		resp.ProducerID, resp.ProducerEpoch = id, 0
	case code == kerr.RequestTimedOut.Code || code == kerr.UnknownServerError.Code:
		h.Log.Warn().Err(err).Msg("failed to allocate producer ids from the controller; the producer will retry")
		resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
	default:
		resp.ErrorCode = code
	}
}

// authorizeInitProducerID returns the authorization error for the request, or nil. Without a transactional id, WRITE permission
// on any topic is sufficient.
func authorizeInitProducerID(c *server.Ctx, transactionalID *string, twoPhase bool) *kerr.Error {
	switch {
	case transactionalID != nil && !c.Authorized(kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTransactionalId, *transactionalID),
		transactionalID != nil && twoPhase && !c.Authorized(twoPhaseCommit, kmsg.ACLResourceTypeTransactionalId, *transactionalID):
		return kerr.TransactionalIDAuthorizationFailed
	case transactionalID == nil && !c.AuthorizedQuietly(kmsg.ACLOperationIdempotentWrite, kmsg.ACLResourceTypeCluster, server.ClusterName) &&
		!c.Access.AuthorizedForAny(c.Principal, c.Host, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic):
		return kerr.ClusterAuthorizationFailed
	}
	return nil
}
