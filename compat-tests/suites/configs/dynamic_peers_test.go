package configs

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// peerConfigs say how a broker connects to others. They are set one after the other, and each counts from the next start.
var peerConfigs = []struct{ name, value, what, pattern string }{
	{"sasl.kerberos.service.name", "other", "the service in a follower's ticket", `(kafka|other)..127`},
	{"sasl.mechanism.inter.broker.protocol", "PLAIN", "how a follower authenticates", `(GSSAPI|PLAIN)`},
	{"ssl.protocol", "TLSv1.2", "a follower's connection", `(TLS 1\.\d)`},
	{"ssl.endpoint.identification.algorithm", "https", "a leader with the certificate of another host", `(trusted|rejected)`},
}

// A broker of each kind follows a leader whose advertised address is the test's, which sees how it connects.
func TestDynamicConfigsTakeEffectBetweenBrokers(t *testing.T) {
	harness.Long(t)
	a, kdc, seen := harness.NewAuthority(t), harness.NewKDC(t, harness.KafkaPrincipal, "kafka/127.0.0.2@EXAMPLE.COM", "other/127.0.0.2@EXAMPLE.COM"), map[string][]string{}
	for _, side := range harness.BothBrokers {
		p := newPeers(t, side.Start, "127.0.0.2", "SASL_SSL", harness.Props{
			"ssl.keystore.type": "PEM", "ssl.keystore.location": a.File("broker.pem"), "ssl.truststore.type": "PEM", "ssl.truststore.location": a.File("ca.pem"),
			"ssl.endpoint.identification.algorithm": "", "sasl.enabled.mechanisms": "GSSAPI,PLAIN", "sasl.kerberos.service.name": "kafka",
			"listener.name.inner.gssapi.sasl.jaas.config": kdc.JAASConfig(harness.KafkaPrincipal),
			"listener.name.inner.plain.sasl.jaas.config":  `org.apache.kafka.common.security.plain.PlainLoginModule required username="b" password="x" user_b="x";`,
		}, nil)
		for _, k := range peerConfigs {
			see := func() string {
				var found []string
				harness.Eventually(t, harness.Timeout, k.what, func() bool {
					found = regexp.MustCompile(k.pattern).FindStringSubmatch(observeHandshake(t, a, p.advertised, p.inner))
					return found != nil
				})
				return found[1]
			}
			p.change(harness.Props{k.name: k.value})
			time.Sleep(3 * harness.Moment)
			before := see()
			p.restart()
			seen[side.Name] = append(seen[side.Name], before+" → after a restart "+see())
		}
		p.leader.Kill()
		p.follower.Kill()
	}
	var results []dynamicResult
	for i, k := range peerConfigs {
		r := dynamicResult{Key: k.name, Scope: "one broker", Observed: k.what, Kafka: seen["kafka"][i], Dohle: seen["dohle"][i]}
		results = append(results, r)
	}
	recordDynamic(t, results)
}

// peers are a broker that is looked at, and a leader that it follows on the listener INNER.
type peers struct {
	*dynamicCluster
	follower, leader  *harness.Node
	advertised, inner string // where the follower connects, and where the leader listens
	restart           func() // the follower
}

// newPeers starts both. The leader advertises a free port of host.
func newPeers(t *testing.T, start harness.Starter, host, protocol string, both, followers harness.Props) *peers {
	dir, ports := t.TempDir(), harness.FreePorts(t, 6)
	p := &peers{inner: fmt.Sprintf("127.0.0.1:%d", ports[4]), advertised: fmt.Sprintf("%s:%d", host, ports[5])}
	both = both.With(harness.Props{"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INNER:" + protocol, "inter.broker.listener.name": "INNER",
		"metadata.log.max.snapshot.interval.ms": "2000"}) // see afterRestart
	own, leaders := harness.SingleNode(t, filepath.Join(dir, "data"), ports[0], ports[1]).With(both).With(followers), harness.BrokerOnly(2, t.TempDir(), ports[3], ports[1]).With(both)
	own["listeners"] += fmt.Sprintf(",INNER://127.0.0.1:%d", ports[2])
	leaders["advertised.listeners"] = leaders["listeners"] + ",INNER://" + p.advertised
	leaders["listeners"] += ",INNER://" + p.inner
	p.follower = start(t, dir, own, "-t", harness.ClusterID, "--standalone")
	p.leader = harness.StartDohle(t, t.TempDir(), leaders, "-t", harness.ClusterID)
	p.restart = func() {
		p.follower.Stop(harness.Timeout)
		p.follower = start(t, dir, own)
	}
	p.dynamicCluster = &dynamicCluster{dynamicBroker: &dynamicBroker{Client: harness.NewClient(t, p.follower, 1)}}
	p.CreateTopicOn("copied", 2, 1)
	return p
}

// observeHandshake passes one connection with TLS on for a moment. It returns how the handshake ended, and what the client has sent.
func observeHandshake(t *testing.T, a *harness.Authority, at, to string) string {
	l, err := net.Listen("tcp", at)
	harness.Must(t, err)
	defer l.Close()
	l.(*net.TCPListener).SetDeadline(time.Now().Add(harness.Timeout))
	nc, err := l.Accept()
	harness.Must(t, err)
	defer nc.Close()
	client := tls.Server(nc, a.TLSConfig("broker"))
	if client.Handshake() != nil {
		return "rejected"
	}
	server, err := tls.Dial("tcp", to, a.TLSConfig(""))
	harness.Must(t, err)
	defer server.Close()
	go io.Copy(client, server)
	client.SetDeadline(time.Now().Add(harness.Moment))
	sent, _ := io.ReadAll(io.TeeReader(client, server))
	return fmt.Sprintf("trusted %s %s", tls.VersionName(client.ConnectionState().Version), sent)
}
