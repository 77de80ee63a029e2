package server

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
)

// waitingRows has an ApiVersions that reports when it has begun to wait, and waits for as long as it may.
func waitingRows(waiting chan<- struct{}) rows {
	return rows{18: {Key: 18, Name: "ApiVersions", Max: 4, Handle: func(c *Ctx, _ kmsg.Request) Response {
		wait := c.Park()
		waiting <- struct{}{}
		<-wait.Done()
		return None()
	}}}
}

func TestWaitEndsWhenTheClientDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waiting := make(chan struct{})
		r := start(t, waitingRows(waiting), nil)
		gone, stays := r.dial(), r.dial()
		for _, c := range []*client{gone, stays} {
			c.send(versions(3))
			<-waiting
		}
		gone.nc.Close()
		require.NoError(t, clock.Sleep(t.Context(), clock.Machine, 2*abandonedAfter))
		synctest.Wait()
		require.Equal(t, 1, r.Stats().Connections)
		require.True(t, stays.quiet(time.Minute))
	})
}

func TestDisconnectIsNoticedBehindUnreadBytesOfASocket(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs POLLRDHUP")
	}
	waiting, closed := make(chan struct{}), make(chan struct{})
	c := start(t, waitingRows(waiting), func(o *Options) {
		o.Net, o.IdleTimeout = memnet.OS, -1
		o.ConnectionClosed = func(*ConnState, string, bool) { close(closed) }
	}).dial()
	c.send(versions(3))
	<-waiting
	c.raw([]byte{0})
	c.nc.Close()
	<-closed
}

func TestPausedRequestOfADisconnectedClientIsStillHandled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ready := make(chan struct{})
		r := start(t, rows{0: emptyResponseRow(0, 3, 13)}, func(o *Options) { o.Wait = func(time.Time) <-chan struct{} { return ready } })
		c := r.dial()
		c.send(produce(0, 1))
		c.nc.Close()
		require.NoError(t, clock.Sleep(t.Context(), clock.Machine, 5*abandonedAfter))
		require.Zero(t, r.Stats().Requests)
		close(ready)
		synctest.Wait()
		require.Equal(t, int64(1), r.Stats().Requests)
	})
}
