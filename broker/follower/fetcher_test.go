package follower

import (
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
)

// Two requests of one session are on two connections, and one may overtake the other.
func TestAnOvertakenRequestCostsNoPause(t *testing.T) {
	f := newFetcher(New(Options{Net: memnet.New(), Clock: clock.Machine, Log: zerolog.Nop(), Backoff: time.Second}), fetcherKey{leader: 1})
	f.parts[partitionKey{}] = &fetchedPartition{}
	now := time.Now()
	fail := func() (mayAsk bool) {
		f.sent++
		f.flights[0] = f.sent
		f.handle(response{number: f.sent, resp: &kmsg.FetchResponse{ErrorCode: kerr.InvalidFetchSessionEpoch.Code}}, now)
		_, mayAsk = f.free(now)
		return mayAsk
	}
	require.True(t, fail())
	require.Zero(t, f.session.epoch, "the next request opens another session")
	require.False(t, fail(), "the backoff grows while the leader rejects every fetch")
}
