package metrics

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/memnet"
)

func TestClientsThatStallKeepNoProbeOutAndAreClosed(t *testing.T) {
	const rest = " HTTP/1.1\r\nHost: localhost\r\n"
	large := make([]byte, 8<<20)
	for name, sent := range map[string]string{
		"before the request": "",
		"in the header":      "GET /healthy" + rest,
		"in the body":        "GET /healthy" + rest + "Content-Length: 10\r\n\r\n",
		"in a slow page":     "GET /slow" + rest + "\r\n",
		"in the response":    "GET /large" + rest + "\r\n",
		"after the response": "GET /healthy" + rest + "\r\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			network := memnet.New()
			e, err := Listen(network, "localhost:9404", false, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/slow" {
					time.Sleep(10 * time.Second)
				}
				w.Write(large)
			}))
			require.NoError(t, err)
			defer e.Close()
			send := func(text string) net.Conn {
				nc, err := network.Dial(t.Context(), "tcp", "localhost:9404")
				require.NoError(t, err)
				fmt.Fprint(nc, text)
				synctest.Wait()
				return nc
			}
			untilClosed := func(nc net.Conn) string {
				nc.SetReadDeadline(time.Now().Add(time.Second))
				text, err := io.ReadAll(nc)
				require.NoError(t, err, name)
				return string(text)
			}
			var stalled []net.Conn
			for range maxClients + 10 {
				stalled = append(stalled, send(sent))
			}
			require.Contains(t, untilClosed(send("GET /healthy"+rest+"Connection: close\r\n\r\n")), "200 OK", name)
			untilClosed(stalled[0])
			time.Sleep(2 * writeTimeout)
			untilClosed(stalled[maxClients])
		})
	}
}
