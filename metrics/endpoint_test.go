package metrics

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker"
	"github.com/dohle-io/dohle/broker/dev"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/testapi"
)

func TestProbesReportWhetherTheNodeIsReady(t *testing.T) {
	network := memnet.New()
	e, err := Listen(network, "localhost:9404", false, nil)
	require.NoError(t, err)
	defer e.Close()
	client := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return network.Dial(ctx, "tcp", "localhost:9404")
	}}}
	defer client.CloseIdleConnections()
	get := func(page string) (int, string) {
		resp, err := client.Get("http://localhost:9404" + page)
		require.NoError(t, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, string(text)
	}
	probes := func(healthy, ready int) {
		t.Helper()
		status, why := get("/healthy")
		require.Equal(t, healthy, status, why)
		status, why = get("/ready")
		require.Equal(t, ready, status, why)
	}
	probes(200, 503)

	o, _, err := dev.Node(dev.Options{FS: vfs.NewMem(), Dir: "/data"})
	require.NoError(t, err)
	o.Net, o.Log, o.Starts = network, zerolog.Nop(), e.Show
	b, err := broker.Start(t.Context(), o)
	require.NoError(t, err)
	probes(200, 200)
	status, page := get("/metrics")
	require.Equal(t, 200, status)
	require.Contains(t, page, "\nkafka_controller_kafkacontroller_activecontrollercount 1\n")
	status, _ = get("/debug/pprof/")
	require.Equal(t, 404, status, "the profiler was not asked for")

	require.NoError(t, b.Stop(t.Context()))
	probes(503, 503)
}

// One of three nodes crashes, then another, and one comes back: the log has one warning for each event, and the probe
// reports the same.
func TestLostBrokersAndALostQuorumAreReportedOnce(t *testing.T) {
	var log strings.Builder
	synctest.Test(t, func(t *testing.T) {
		options, _, err := dev.Cluster(dev.Options{Dir: "/data", FS: vfs.NewMem()}, 3)
		require.NoError(t, err)
		network, lines := memnet.New(), zerolog.SyncWriter(&log)
		for i := range options {
			options[i].Net, options[i].Log = network, zerolog.New(lines).Level(zerolog.InfoLevel)
		}
		c := testapi.New(testapi.Options{})
		nodes, err := c.Start(t.Context(), options...)
		require.NoError(t, err)
		defer c.Close(context.Background())
		cl, err := kgo.NewClient(kgo.SeedBrokers(nodes[0].Ready().Bootstrap), kgo.Dialer(network.Dial))
		require.NoError(t, err)
		for name, replicas := range map[string]int16{"alone": 1, "copied": 3} {
			_, err = kadm.NewClient(cl).CreateTopic(t.Context(), 3, replicas, nil, name)
			require.NoError(t, err)
		}
		cl.Close()
		var e Endpoint
		e.Show(nodes[0])
		readyLater := func() string {
			time.Sleep(20 * time.Second)
			w := httptest.NewRecorder()
			e.ready(w, nil)
			require.Equal(t, http.StatusOK, w.Code)
			return w.Body.String()
		}
		c.Kill(3)
		require.Equal(t, "ok\n", readyLater())
		c.Kill(2)
		require.Contains(t, readyLater(), "limited: no active controller")
		fmt.Fprint(lines, "from here")
		readyLater()
		fmt.Fprintln(lines, " on it is quiet")
		require.NoError(t, c.Call(t.Context(), "restart", map[string][]int{"brokers": {2}}, new(struct{})))
		require.Equal(t, "ok\n", readyLater())
	})
	for _, once := range []string{`"partitions_offline":1,"partitions_with_new_leader":1,"partitions_under_replicated":3,"message":"broker 3 fenced`, "no active controller:", "from here on it is quiet", "has an active controller again"} {
		require.Equal(t, 1, strings.Count(log.String(), once), "%s in\n%s", once, &log)
	}
}

func TestTheProbeReportsThatAStartWaitsForSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewFault(vfs.NewMem())
		o, _, err := dev.Node(dev.Options{FS: disk, Dir: "/data"})
		require.NoError(t, err)
		var e Endpoint
		o.Net, o.Log, o.Starts = memnet.New(), zerolog.Nop(), func(b *broker.Broker) {
			e.Show(b)
			disk.Fail(vfs.Rule{Kinds: vfs.KindWrite, Nth: 1, Last: -1, Err: syscall.ENOSPC})
		}
		reported := make(chan error, 1)
		time.AfterFunc(time.Second, func() {
			reported <- e.notReadyReason()
			disk.Heal()
		})
		b, err := broker.Start(t.Context(), o)
		require.NoError(t, err)
		defer b.Stop(t.Context())
		require.EqualError(t, <-reported, "the node is starting: the metadata log is waiting for free disk space")
		require.NoError(t, e.notReadyReason())
	})
}

func TestANodeThatHangsInAChangeOfTheMetadataIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewFault(vfs.NewMem())
		o, _, err := dev.Node(dev.Options{FS: disk, Dir: "/data"})
		require.NoError(t, err)
		var e Endpoint
		o.Net, o.Log, o.Starts = memnet.New(), zerolog.Nop(), e.Show
		b, err := broker.Start(t.Context(), o)
		require.NoError(t, err)
		defer b.Stop(t.Context())
		disk.Fail(vfs.Rule{Kinds: vfs.KindList, Pattern: "on-nfs.pem", Nth: 1, Wait: func() { time.Sleep(2 * time.Minute) }})
		change := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"}
		for key, value := range map[string]string{
			"listeners":                               strings.Join(config.Listeners.Get(o.Config), ",") + ",SSL://127.0.0.1:9094",
			"listener.security.protocol.map":          "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
			"listener.name.ssl.ssl.keystore.type":     "PEM",
			"listener.name.ssl.ssl.keystore.location": "/on-nfs.pem",
		} {
			change.Configs = append(change.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
		}
		_, err = b.AskController(t.Context(), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{change}})
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		require.NoError(t, e.notReadyReason())
		time.Sleep(time.Minute)
		require.ErrorContains(t, e.notReadyReason(), "has been stuck applying a metadata update since")
		time.Sleep(time.Minute)
		require.NoError(t, e.notReadyReason())

		reported := make(chan error, 1)
		disk.Fail(vfs.Rule{Kinds: vfs.KindSync, Pattern: "*.log", Nth: 1, Wait: func() {
			time.Sleep(time.Minute)
			reported <- e.notReadyReason()
		}})
		_, _ = b.AskController(t.Context(), &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{change}})
		require.ErrorContains(t, <-reported, "has been stuck applying a metadata update", "the metadata log hangs")
	})
}
