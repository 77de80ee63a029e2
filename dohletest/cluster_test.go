package dohletest_test

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/dohletest"
)

func TestAClusterReplicates(t *testing.T) {
	c := dohletest.StartCluster(t, 3, dohletest.Topic("orders", 1))
	write(t, c, "orders", 20)
	c.WaitInSync("orders")
	c.Kill(c.Leader("orders", 0))
	read(t, c, "orders", 20)
}

// writer writes values one after the other with acks=all.
type writer struct {
	t        *testing.T
	acked    chan struct{} // one for each value
	n        int           // values acknowledged; read it after stop
	stopping atomic.Bool
	wg       sync.WaitGroup
}

func startWriter(t *testing.T, c *dohletest.Cluster, topic string, opts ...kgo.Opt) *writer {
	w := &writer{t: t, acked: make(chan struct{}, 1<<20)}
	producer := client(t, c, append(opts, kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))...)
	w.wg.Go(func() {
		defer producer.Close()
		for ; !w.stopping.Load(); w.n++ {
			if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "value %d", w.n)}).FirstErr(); err != nil {
				t.Errorf("value %d: %v", w.n, err)
				return
			}
			w.acked <- struct{}{}
			time.Sleep(5 * time.Millisecond) // a bubble's clock does not advance while any goroutine is busy
		}
	})
	return w
}

// more returns when n more values were acknowledged.
func (w *writer) more(n int) {
	w.t.Helper()
	for range len(w.acked) {
		<-w.acked
	}
	for range n {
		select {
		case <-w.acked:
		case <-time.After(20 * time.Second):
			w.t.Fatal("nothing was acknowledged for 20 seconds")
		}
	}
}

func (w *writer) stop() int {
	w.stopping.Store(true)
	w.wg.Wait()
	return w.n
}

func TestNothingIsLostWhileBrokersAreKilledInTurn(t *testing.T) {
	c := dohletest.StartCluster(t, 3, dohletest.Topic("orders", 1))
	w := startWriter(t, c, "orders")
	for id := 1; id <= 3; id++ {
		w.more(20)
		c.Kill(id)
		w.more(20)
		c.Restart(id)
		c.WaitInSync("orders")
	}
	n := w.stop()
	read(t, c, "orders", n)
	require.EqualValues(t, n, endOffset(t, c.Broker(c.Leader("orders", 0)), "orders"))
}

// onNetwork runs f with a cluster on a network in memory, once in a synctest bubble and once in real time, with shorter
// timeouts there.
func onNetwork(t *testing.T, f func(t *testing.T, c *dohletest.Cluster)) {
	t.Run("in a bubble", func(t *testing.T) {
		bubble(t, func(t *testing.T, n *dohletest.Network) {
			f(t, dohletest.StartCluster(t, 3, dohletest.Net(n), dohletest.Topic("orders", 1)))
		})
	})
	t.Run("in real time", func(t *testing.T) {
		f(t, dohletest.StartCluster(t, 3, dohletest.Net(dohletest.NewNetwork()), dohletest.Topic("orders", 1),
			dohletest.Config("broker.heartbeat.interval.ms", "50"), dohletest.Config("broker.session.timeout.ms", "300"),
			dohletest.Config("controller.quorum.fetch.timeout.ms", "300"), dohletest.Config("controller.quorum.request.timeout.ms", "300")))
	})
}

func TestAPausedLeaderIsReplaced(t *testing.T) {
	onNetwork(t, func(t *testing.T, c *dohletest.Cluster) {
		w := startWriter(t, c, "orders", kgo.ProduceRequestTimeout(200*time.Millisecond), kgo.RequestTimeoutOverhead(200*time.Millisecond))
		w.more(10)
		paused := c.Leader("orders", 0)
		c.Pause(paused)
		require.NotEqual(t, paused, c.Leader("orders", 0))
		w.more(10)
		c.Resume(paused)
		w.more(10)
		c.WaitInSync("orders")
		read(t, c, "orders", w.stop())
	})
}

// A client that reaches only the old leader gets no acknowledgement, and its record is there once in the end.
func TestAnIsolatedLeaderAcknowledgesNothing(t *testing.T) {
	onNetwork(t, func(t *testing.T, c *dohletest.Cluster) {
		old := c.Leader("orders", 0)
		alone := c.Broker(old).Bootstrap()
		var healed atomic.Bool
		on := func(isolated bool) *kgo.Client { // a client on one side of the isolation
			producer := client(t, c, kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
				if (addr == alone) != isolated && !healed.Load() {
					return nil, syscall.EHOSTUNREACH
				}
				return c.Dial(ctx, network, addr)
			}))
			t.Cleanup(producer.Close)
			return producer
		}
		inside, outside := on(true), on(false)
		value := func(i int) *kgo.Record { return &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "value %d", i)} }
		require.NoError(t, inside.ProduceSync(t.Context(), value(0)).FirstErr())

		c.Isolate(old)
		acked := make(chan error, 1)
		inside.Produce(t.Context(), value(2), func(_ *kgo.Record, err error) { acked <- err })
		require.NotEqual(t, old, c.Leader("orders", 0))
		for outside.ProduceSync(t.Context(), value(1)).FirstErr() != nil { // the broker it asks may not know the new leader yet
			time.Sleep(10 * time.Millisecond)
		}
		require.Empty(t, acked)

		healed.Store(true)
		c.Heal(old)
		require.NoError(t, <-acked)
		read(t, c, "orders", 3)
		c.WaitInSync("orders")
	})
}

func TestAClusterInADirectoryIsThereAfterARestart(t *testing.T) {
	dir := t.TempDir()
	for i := range 2 {
		bubble(t, func(t *testing.T, n *dohletest.Network) {
			c := dohletest.StartCluster(t, 3, dohletest.Net(n), dohletest.Dir(dir))
			write(t, c, "orders", 5)
			require.EqualValues(t, 5*(i+1), endOffset(t, c.Broker(c.Leader("orders", 0)), "orders"))
		})
	}
	c := dohletest.StartCluster(t, 3, dohletest.Dir(dir), dohletest.Net(dohletest.NewNetwork()))
	c.Kill(1, 2, 3)
	c.Restart(1, 2, 3)
	require.EqualValues(t, 10, endOffset(t, c.Broker(c.Leader("orders", 0)), "orders"))
	require.Contains(t, fatal(t, func(tb testing.TB) { dohletest.StartCluster(tb, 2, dohletest.Dir(dir)) }), "a cluster of 3 brokers, not 2")
}

func TestAPausedBrokerRespondsOnASocketOnlyAfterResume(t *testing.T) {
	b := dohletest.Start(t)
	b.Pause(1)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := b.Request(ctx, kmsg.NewPtrMetadataRequest())
	require.Error(t, err)
	b.Resume(1)
	_, err = b.Request(t.Context(), kmsg.NewPtrMetadataRequest())
	require.NoError(t, err)
}

func TestAWaitThatTimesOutFailsTheTest(t *testing.T) {
	require.Equal(t, "dohletest: there is no topic orders", fatal(t, func(tb testing.TB) {
		dohletest.Start(tb, dohletest.WaitTimeout(time.Millisecond)).WaitInSync("orders")
	}))
}

// The interim leader truncates its empty epoch. The response that confirms the result has no news, so an incremental fetch omits it.
func TestAFollowerOfAnIdlePartitionIsReadableAfterALeaderChange(t *testing.T) {
	bubble(t, func(t *testing.T, n *dohletest.Network) {
		c := dohletest.StartCluster(t, 3, dohletest.Net(n))
		createTopicOn(t, c.Broker(1), "idle", 1, 2, 3)
		write(t, c, "idle", 5)
		c.Stop(1)
		c.Restart(1)
		c.WaitInSync("idle")
		elect := kmsg.NewPtrElectLeadersRequest()
		elect.TimeoutMillis = 10_000
		require.Zero(t, ask[*kmsg.ElectLeadersResponse](t, c.Broker(1), elect).ErrorCode)
		time.Sleep(10 * time.Second)
		require.Equal(t, 1, c.Leader("idle", 0))

		fetch, topic, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
		partition.PartitionMaxBytes = 1 << 20
		topic.Topic, topic.TopicID, topic.Partitions = "idle", topicIDs(t, c.Broker(1))["idle"], append(topic.Partitions, partition)
		fetch.Topics = append(fetch.Topics, topic)
		for id := 1; id <= 3; id++ {
			got := ask[*kmsg.FetchResponse](t, c.Broker(id), fetch).Topics[0].Partitions[0]
			require.Zero(t, got.ErrorCode, "broker %d", id)
			require.EqualValues(t, 5, got.HighWatermark, "broker %d", id)
		}
	})
}
