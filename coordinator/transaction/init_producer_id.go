package transaction

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
)

// InitProducerID handles API key 22, v0-5, for a transactional id. A transaction that an earlier producer left open is
// aborted; the response is CONCURRENT_TRANSACTIONS until that is done. The API handler has checked the timeout.
func (c *Coordinator) InitProducerID(ctx context.Context, principal string, req *kmsg.InitProducerIDRequest) *kmsg.InitProducerIDResponse {
	if err := c.env.ProducerIDs.Fill(ctx); err != nil {
		c.env.Log.Warn().Err(err).Msg("failed to allocate producer ids from the controller; the producer will retry")
		return initResponse(req, kerr.CoordinatorLoadInProgress.Code)
	}
	reject := func(code int16) *kmsg.InitProducerIDResponse { return initResponse(req, code) }
	return ask(ctx, c, *req.TransactionalID, reject, func(s *State, t coordinator.Turn) coordinator.Result {
		s.creator = principal
		return s.initProducerID(t, req)
	})
}

func initResponse(req *kmsg.InitProducerIDRequest, code int16) *kmsg.InitProducerIDResponse {
	resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
	resp.ProducerID, resp.ProducerEpoch, resp.ErrorCode = -1, -1, code
	return resp
}

func (s *State) initProducerID(t coordinator.Turn, req *kmsg.InitProducerIDRequest) coordinator.Result {
	reject := func(code *kerr.Error) coordinator.Result { return t.Respond(initResponse(req, code.Code)) }
	id := *req.TransactionalID
	x := s.byID[id]
	if x == nil {
		if s.env.Budget.Check(s.creator, sizeOf(id, nil)) != nil {
			return reject(kerr.PolicyViolation)
		}
		producer, ok := s.env.ProducerIDs.Take()
		if !ok {
			return reject(kerr.CoordinatorLoadInProgress)
		}
		x = &transaction{id: id, TransactionLogValue: *NewTransactionLogValue(), lastEpoch: -1}
		x.ProducerId, x.ProducerEpoch = producer, -1
	}
	resumes := req.ProducerID != -1
	switch {
	case resumes && !x.knows(req.ProducerID, req.ProducerEpoch):
		return reject(kerr.ProducerFenced)
	case x.status().ending():
		return reject(kerr.ConcurrentTransactions)
	case x.status() == Ongoing:
		r, err := s.fence(t, x)
		if err != nil {
			return reject(err)
		}
		return r.And(reject(kerr.ConcurrentTransactions))
	}
	next, lastEpoch, err := s.renew(x, req, millis(t))
	if err != nil {
		return reject(err)
	}
	resp := initResponse(req, 0)
	resp.ProducerID, resp.ProducerEpoch = next.ProducerId, next.ProducerEpoch
	r := s.write(id, next).And(t.Respond(resp))
	r.Then = func() coordinator.Result { s.byID[id].lastEpoch = lastEpoch; return coordinator.Result{} }
	return r
}

// knows reports whether a producer that resumes with this id and epoch has the current producer id; renew checks the epoch. The
// previous id is accepted with an exhausted epoch, because the producer may have missed the response with its new id.
func (x *transaction) knows(producer int64, epoch int16) bool {
	return x.ProducerEpoch == -1 || producer == x.ProducerId || producer == x.PreviousProducerId && isLastEpoch(epoch)
}

// renew returns the next state for a producer that starts or resumes: a bumped epoch, or a new producer id if the epochs are
// exhausted. lastEpoch is the epoch with which the producer may retry to get the same response, or -1.
func (s *State) renew(x *transaction, req *kmsg.InitProducerIDRequest, now int64) (next *TransactionLogValue, lastEpoch int16, rejection *kerr.Error) {
	resumes := req.ProducerID != -1
	changed := x.change(Empty, now)
	changed.TransactionTimeoutMs = req.TransactionTimeoutMillis
	changed.TransactionPartitions, changed.TransactionStartTimestampMs = nil, -1
	switch {
	case x.exhausted() && (!resumes || req.ProducerEpoch == x.ProducerEpoch):
		producer, ok := s.env.ProducerIDs.Take()
		if !ok {
			return nil, 0, kerr.CoordinatorLoadInProgress
		}
		changed.ProducerId, changed.ProducerEpoch = producer, 0
	case !resumes || x.ProducerEpoch == -1 || req.ProducerEpoch == x.ProducerEpoch:
		changed.ProducerEpoch++
	case req.ProducerEpoch == x.lastEpoch: // a retry: no other producer has initialized since
		return &changed, x.lastEpoch, nil
	default:
		return nil, 0, kerr.ProducerFenced
	}
	if resumes {
		return &changed, x.ProducerEpoch, nil
	}
	return &changed, -1, nil
}
