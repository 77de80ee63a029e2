package transaction

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/coordinator"
	"github.com/dohle-io/dohle/coordinator/group/regex"
	"github.com/dohle-io/dohle/internal/clock"
)

// List handles API key 66, v0-2: it returns the transactional ids of all partitions that this node leads. While one of
// them is loading, the error is COORDINATOR_LOAD_IN_PROGRESS. A partition whose leadership was lost meanwhile is
// skipped.
//
// Ids for which visible returns false are left out. The pattern is matched against the others, outside the shards' locks; if ctx
// ends first, the error is REQUEST_TIMED_OUT.
func (c *Coordinator) List(ctx context.Context, req *kmsg.ListTransactionsRequest, visible func(id string) bool) *kmsg.ListTransactionsResponse {
	resp := req.ResponseKind().(*kmsg.ListTransactionsResponse)
	wanted := filter{producers: slices.Sorted(slices.Values(req.ProducerIDFilters)), duration: req.DurationFilterMillis, anyState: len(req.StateFilters) == 0}
	seen := map[string]bool{}
	for _, name := range req.StateFilters {
		switch {
		case seen[name]:
		case slices.Contains(statusNames[:], name):
			wanted.states = append(wanted.states, name)
		default:
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		}
		seen[name] = true
	}
	var matcher *regex.Matcher
	if req.TransactionalIDPattern != nil && *req.TransactionalIDPattern != "" {
		pattern, err := regex.Compile(*req.TransactionalIDPattern)
		if err != nil {
			resp.ErrorCode = kerr.InvalidRegularExpression.Code
			return resp
		}
		matcher = pattern.Matcher()
	}
	for _, partition := range c.shards.Led() {
		reject := func(e *kerr.Error) kmsg.Response { return &kmsg.ListTransactionsResponse{ErrorCode: e.Code} }
		part := c.shards.Handle(ctx, partition, reject, func(s *State, t coordinator.Turn) coordinator.Result {
			return t.Respond(&kmsg.ListTransactionsResponse{TransactionStates: s.list(&wanted, clock.Millis(t.Now))})
		}).(*kmsg.ListTransactionsResponse)
		switch part.ErrorCode {
		case 0:
			resp.TransactionStates = append(resp.TransactionStates, part.TransactionStates...)
		case kerr.NotCoordinator.Code:
		default:
			resp.TransactionStates, resp.ErrorCode = nil, part.ErrorCode
			return resp
		}
	}
	resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool {
		return !visible(t.TransactionalID) || matcher != nil && !matches(ctx, matcher, t.TransactionalID)
	})
	if matcher != nil && ctx.Err() != nil {
		resp.TransactionStates, resp.ErrorCode = nil, kerr.RequestTimedOut.Code
	}
	return resp
}

// matches reports whether id matches. It returns false within a millisecond or two after ctx has ended.
func matches(ctx context.Context, m *regex.Matcher, id string) bool {
	for ctx.Err() == nil {
		if matched, done := m.Match(id, new(100_000)); done {
			return matched
		}
	}
	return false
}

// filter selects transactional ids.
type filter struct {
	states    []string
	anyState  bool
	producers []int64 // ascending
	duration  int64   // select transactions that began more than this many ms ago; negative: all
}

func (f *filter) keeps(x *transaction, now int64) bool {
	_, named := slices.BinarySearch(f.producers, x.ProducerId)
	return (f.anyState || slices.Contains(f.states, x.status().String())) &&
		(len(f.producers) == 0 || named) &&
		(f.duration < 0 || now-x.TransactionStartTimestampMs > f.duration)
}

func (s *State) list(f *filter, now int64) []kmsg.ListTransactionsResponseTransactionState {
	var list []kmsg.ListTransactionsResponseTransactionState
	for _, id := range s.ids() {
		if x := s.byID[id]; f.keeps(x, now) {
			list = append(list, kmsg.ListTransactionsResponseTransactionState{TransactionalID: id, ProducerID: x.ProducerId, TransactionState: x.status().String()})
		}
	}
	return list
}
