package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/throttle"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/quota"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
	"github.com/dohle-io/dohle/security/sasl"
)

var tenSeconds = quota.Windows{Number: 11, Length: time.Second}

// withQuota gives every client, or every address, the same quota.
func withQuota(t *testing.T, kind, key string, most float64) func(*Options) {
	d := metadata.NewDelta(metadata.Empty())
	require.NoError(t, d.Replay(0, 0, &metadata.ClientQuotaRecord{Entity: []metadata.ClientQuotaRecordEntityData{{EntityType: kind}}, Key: key, Value: most}))
	quotas := throttle.NewClients(clock.Machine, tenSeconds, tenSeconds)
	quotas.Set(d.Apply().Quotas)
	return func(o *Options) { o.Quotas = quotas }
}

// throttleTime reads one response and returns its throttle time.
func throttleTime(c *client, req kmsg.Request) time.Duration {
	c.t.Helper()
	frame, err := c.frame()
	require.NoError(c.t, err)
	_, resp, err := protocol.DecodeResponse(req, frame)
	require.NoError(c.t, err)
	ms, _ := resp.(kmsg.ThrottleResponse).Throttle()
	return time.Duration(ms) * time.Millisecond
}

func TestAThrottledClientGetsItsResponseAndIsNotReadForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := &Row{Key: 0, Name: "Produce", Min: 3, Max: 13, Pipelined: true, Handle: func(_ *Ctx, req kmsg.Request) Response {
			switch resp := req.ResponseKind(); req.(*kmsg.ProduceRequest).Acks {
			case 0:
				return None()
			case 1:
				return Reply(resp)
			default:
				return Later(func(context.Context) Response { return Reply(resp) })
			}
		}}
		r := start(t, rows{0: late, 18: emptyResponseRow(18, 0, 4)}, withQuota(t, "client-id", "producer_byte_rate", 1000))
		for _, acks := range []int16{1, -1, 0} {
			c := r.dial()
			began := time.Now()
			c.send(produce(acks, 20_000))
			if acks != 0 {
				pause := throttleTime(c, produce(acks, 0))
				require.InDelta(t, 10, pause.Seconds(), 0.1, "acks %d", acks)
				require.Less(t, time.Since(began), time.Second, "acks %d: the response comes first", acks)
			}
			c.send(versions(3))
			require.True(t, c.quiet(9*time.Second), "acks %d: the next request waits", acks)
			c.nextID()
			require.InDelta(t, 10, time.Since(began).Seconds(), 0.1, "acks %d", acks)
			time.Sleep(20 * time.Second) // until the quota is whole again
		}
	})
}

func TestAStopEndsThePauseOfAThrottledClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, rows{0: emptyResponseRow(0, 3, 13)}, withQuota(t, "client-id", "producer_byte_rate", 1))
		c := r.dial()
		c.send(produce(1, 100_000))
		c.nextID()
		began := time.Now()
		r.stop()
		require.Zero(t, time.Since(began))
		c.closed()
	})
}

// The time of a request ends when its handler begins to wait, and an encoded response gets the throttle time too.
func TestRequestsTakeTheTimeOfTheirQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := func(waits bool) *Row {
			return &Row{Key: 3, Name: "Metadata", Min: 0, Max: 13, Handle: func(c *Ctx, req kmsg.Request) Response {
				if waits {
					c.Park()
				}
				time.Sleep(200 * time.Millisecond)
				return Prepared(protocol.AppendResponse(nil, 0, req.ResponseKind())).ThrottleAt(9)
			}}
		}
		req := kmsg.NewPtrMetadataRequest()
		req.Version = 12
		for _, waits := range []bool{true, false} {
			r := start(t, rows{3: busy(waits)}, withQuota(t, "client-id", "request_percentage", 1))
			c := r.dial()
			c.send(req)
			pause := throttleTime(c, req)
			if waits {
				require.Zero(t, pause)
			} else {
				require.Equal(t, time.Second, pause)
			}
			r.stop()
		}
	})
}

func TestRequestsBeforeAuthenticationCountTowardsNoQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, rows{17: emptyResponseRow(17, 0, 1), 36: emptyResponseRow(36, 0, 2)}, func(o *Options) {
			withQuota(t, "user", "request_percentage", 0.001)(o)
			o.Listeners[0].Security = &Security{Mechanisms: []sasl.Mechanism{words{name: "WORDS", takes: 5 * time.Second}}, MaxReceive: 1000}
		})
		began := time.Now()
		require.Zero(t, authenticate(t, r.dial(), "WORDS", "alice").ErrorCode)
		require.Equal(t, 10*time.Second, time.Since(began))
	})
}

func TestConnectionsAreAcceptedAtTheRatesOfListenerAndBroker(t *testing.T) {
	for _, limits := range []Limits{{MaxRate: 5}, {MaxRate: 1000, MaxRatePerListener: map[string]int{testListener: 5}}} {
		synctest.Test(t, func(t *testing.T) {
			limits.RateWindows = tenSeconds
			r := start(t, rows{18: emptyResponseRow(18, 0, 4)}, func(o *Options) { o.Limits = func() Limits { return limits } })
			began := time.Now()
			for range 100 {
				c := r.dial()
				c.send(versions(3))
				c.nextID()
				c.nc.Close()
			}
			require.InDelta(t, 10, time.Since(began).Seconds(), 3, "50 may come at once")
		})
	}
}

func TestAnAddressWithTooManyConnectionsIsTurnedAwaySlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, rows{18: emptyResponseRow(18, 0, 4)}, withQuota(t, "ip", "connection_creation_rate", 1))
		for range 10 {
			c := r.dial()
			c.send(versions(3))
			c.nextID()
		}
		began := time.Now()
		c := r.dial()
		c.closed()
		require.Equal(t, time.Second, time.Since(began))
		time.Sleep(20 * time.Second)
		c = r.dial()
		c.send(versions(3))
		require.EqualValues(t, 1, c.nextID())
	})
}
