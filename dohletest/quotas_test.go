package dohletest_test

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/dohletest"
)

const anonymous = "ANONYMOUS" // the user of a client that does not authenticate

// However many producers a user starts, and whatever they call themselves, they write at the rate of one quota.
func TestProducersOfAUserKeepToTheirQuotaTogether(t *testing.T) {
	const rate = 200_000
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), dohletest.Topic("orders", 1))
		setQuota(t, b, "user", anonymous, "producer_byte_rate", rate)
		measure(t, rate, func(ctx context.Context, passed *atomic.Int64) {
			flood(ctx, t, b, passed, "one", "two", "three", "four")
		})
	})
}

func TestConsumersKeepToTheirQuota(t *testing.T) {
	const rate = 200_000
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), dohletest.Topic("orders", 1))
		producer := client(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic("orders"))
		for range 3000 {
			require.NoError(t, producer.ProduceSync(t.Context(), kgo.SliceRecord(make([]byte, 10_000))).FirstErr())
		}
		producer.Close()
		setQuota(t, b, "client-id", "reader", "consumer_byte_rate", rate)
		measure(t, rate, func(ctx context.Context, passed *atomic.Int64) {
			consumer := client(t, b, kgo.ConsumeTopics("orders"), kgo.ClientID("reader"), kgo.FetchMaxPartitionBytes(50_000))
			defer consumer.Close()
			for next := int64(0); ctx.Err() == nil; {
				consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
					require.Equal(t, next, r.Offset)
					next++
					passed.Add(int64(len(r.Value)))
				})
			}
		})
	})
}

// A batch that is larger than what a quota allows in all its windows is read, if slowly.
func TestASmallQuotaDoesNotStopAConsumer(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), dohletest.Topic("orders", 1))
		producer := client(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic("orders"))
		for range 3 {
			require.NoError(t, producer.ProduceSync(t.Context(), kgo.SliceRecord(make([]byte, 100_000))).FirstErr())
		}
		producer.Close()
		setQuota(t, b, "client-id", "", "consumer_byte_rate", 1000)
		consumer := client(t, b, kgo.ConsumeTopics("orders"))
		defer consumer.Close()
		began, got := time.Now(), 0
		for got < 3 {
			consumer.PollFetches(t.Context()).EachRecord(func(*kgo.Record) { got++ })
		}
		require.Greater(t, time.Since(began), 30*time.Second)
	})
}

func TestReplicationHasNoClientQuota(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		c := dohletest.StartCluster(t, 3, dohletest.Net(n), dohletest.Topic("orders", 1, "min.insync.replicas", "3"))
		c.WaitInSync("orders")
		setQuota(t, c.Broker(c.Controller()), "client-id", "", "consumer_byte_rate", 1)
		time.Sleep(time.Second)
		began := time.Now()
		writeBytes(t, c, "orders", 5<<20)
		require.Less(t, time.Since(began), 2*time.Second)
	})
}

func TestAThrottledClientSlowsNobodyElse(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), dohletest.Topic("orders", 1))
		setQuota(t, b, "client-id", "greedy", "producer_byte_rate", 1000)
		ctx, cancel := context.WithCancel(t.Context())
		var floods sync.WaitGroup
		floods.Go(func() { flood(ctx, t, b, new(atomic.Int64), "greedy", "greedy", "greedy") })
		time.Sleep(5 * time.Second)
		began := time.Now()
		roundTrip(t, b, "others", 1000)
		require.Less(t, time.Since(began), 2*time.Second)
		cancel()
		floods.Wait()
	})
}

// A new quota holds at once, also for connections that exist, and the end of one does too.
func TestAChangedQuotaHoldsAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n), dohletest.Topic("orders", 1))
		producer := client(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic("orders"))
		defer producer.Close()
		produce := func(count int) time.Duration {
			began := time.Now()
			for range count {
				require.NoError(t, producer.ProduceSync(t.Context(), kgo.SliceRecord(make([]byte, 10_000))).FirstErr())
			}
			return time.Since(began)
		}
		require.Less(t, produce(100), time.Second)
		setQuota(t, b, "client-id", "", "producer_byte_rate", 100_000)
		require.InDelta(t, 10, produce(200).Seconds(), 3, "2 MB, of which 1 MB may come at once")
		setQuota(t, b, "client-id", "", "producer_byte_rate", 0)
		require.Less(t, produce(100), time.Second)
	})
}

// Clients that know THROTTLING_QUOTA_EXCEEDED get it for each topic; older versions create all topics and pause.
func TestTopicsAreCreatedWithinTheQuota(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		b := dohletest.Start(t, dohletest.Net(n))
		setQuota(t, b, "client-id", "admin", "controller_mutation_rate", 1)
		admin := client(t, b, kgo.ClientID("admin"))
		defer admin.Close()
		create := func(version int16, name string) *kmsg.CreateTopicsResponse {
			req := kmsg.NewPtrCreateTopicsRequest()
			req.TimeoutMillis = 10_000
			for i := range 2 {
				topic := kmsg.NewCreateTopicsRequestTopic()
				topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name+strconv.Itoa(i), 20, 1
				req.Topics = append(req.Topics, topic)
			}
			pinned := pinnedVersion{req, version}
			resp, err := admin.Request(t.Context(), pinned)
			require.NoError(t, err)
			return resp.(*kmsg.CreateTopicsResponse)
		}
		first := create(7, "a")
		require.Zero(t, first.Topics[0].ErrorCode)
		require.Equal(t, kerr.ThrottlingQuotaExceeded.Code, first.Topics[1].ErrorCode)
		require.InDelta(t, 9000, first.ThrottleMillis, 100)

		old := create(5, "b")
		require.Zero(t, old.Topics[0].ErrorCode)
		require.Zero(t, old.Topics[1].ErrorCode)
		require.InDelta(t, 40_000, old.ThrottleMillis, 100, "the first pause is over when it was sent")
	})
}

// pinnedVersion is a request that franz-go sends in this version.
type pinnedVersion struct {
	*kmsg.CreateTopicsRequest
	version int16
}

func (p pinnedVersion) MaxVersion() int16 { return p.version }

// flood writes as fast as it may until ctx ends, with one producer for each client id.
func flood(ctx context.Context, t *testing.T, b *dohletest.Broker, passed *atomic.Int64, ids ...string) {
	var producers sync.WaitGroup
	for _, id := range ids {
		producers.Go(func() {
			producer := client(t, b, kgo.ClientID(id), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic("orders"))
			defer producer.Close()
			value := bytes.Repeat([]byte("x"), 10_000)
			for ctx.Err() == nil {
				if err := producer.ProduceSync(ctx, kgo.SliceRecord(value)).FirstErr(); err == nil {
					passed.Add(int64(len(value)))
				} else if !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			}
		})
	}
	producers.Wait()
}

// measure checks that what run lets pass keeps to a rate within 10 %. The first seconds are left out: a client may begin
// with what its quota allows in all windows. It does so again when they are forgotten, so the rate is that of many windows.
func measure(t *testing.T, rate float64, run func(ctx context.Context, passed *atomic.Int64)) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var passed atomic.Int64
	var running sync.WaitGroup
	running.Go(func() { run(ctx, &passed) })
	time.Sleep(20 * time.Second)
	before := passed.Load()
	time.Sleep(110 * time.Second)
	got := float64(passed.Load()-before) / 110
	cancel()
	running.Wait()
	t.Logf("%.0f bytes per second with a quota of %.0f", got, rate)
	require.InEpsilon(t, rate, got, 0.1)
}

// setQuota sets a quota of an entity, or removes it if value is 0. The name "" is the default entity.
func setQuota(t *testing.T, b *dohletest.Broker, kind, name, key string, value float64) {
	t.Helper()
	req := kmsg.NewPtrAlterClientQuotasRequest()
	entity := kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: &name}
	if name == "" {
		entity.Name = nil
	}
	req.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{entity},
		Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: value, Remove: value == 0}}}}
	require.NoError(t, kerr.ErrorForCode(ask[*kmsg.AlterClientQuotasResponse](t, b, req).Entries[0].ErrorCode))
}
