package api

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/metadata"
	"github.com/dohle-io/dohle/protocol"
)

func TestAForwardedResponseIsChargedUntilItIsRead(t *testing.T) {
	const size = 2 << 20
	synctest.Test(t, func(t *testing.T) {
		d, decider := forwarding(t, func(req kmsg.Request) (kmsg.Response, error) {
			resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
			resp.Topics = slices.Repeat([]kmsg.CreateTopicsResponseTopic{{Topic: "a", ErrorMessage: new(strings.Repeat("x", size/128))}}, 128)
			return resp, nil
		})
		decider.at = 100
		network, requests, connections := memnet.New(), server.NewBudget(64<<20), budget.NewSet(1<<30, nil).Of(budget.Connections)
		s := server.New(server.Options{Dispatcher: d, Budget: requests, Connections: connections, Net: network, Clock: clock.Machine,
			Log: zerolog.Nop(), Listeners: []server.Listener{{Name: "PLAINTEXT", Host: "localhost"}}})
		require.NoError(t, s.Listen())
		go s.Run(t.Context())
		nc, err := network.Dial(t.Context(), "tcp", s.Addrs()["PLAINTEXT"][0].String())
		require.NoError(t, err)
		defer nc.Close()
		_, err = nc.Write(protocol.AppendRequest(nil, "test", 1, createRequest(7, "a")))
		require.NoError(t, err)

		synctest.Wait()
		require.Greater(t, connections.Usage().Used, int64(size), "while the broker waits for the change")
		d.h.Images.Publish(&metadata.Image{Offset: 100})
		synctest.Wait()
		require.Greater(t, requests.Used(), int64(size), "while the client does not read")
		go io.Copy(io.Discard, nc)
		synctest.Wait()
		require.Zero(t, requests.Used())
		require.Less(t, connections.Usage().Used, int64(size))
	})
}
