package configs

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

const (
	credentialLifetime = 20 // of tickets and tokens, in seconds
	usualRenewal       = "every 4 s"
	randomly           = "at random, every 4 to 10 s"
)

// A renewalConfig is a config that controls when a broker gets a new ticket or token to authenticate itself. It takes
// effect at the next start.
type renewalConfig struct{ name, usual, value, want string }

var renewalConfigs = map[string][]renewalConfig{
	"ticket": {
		{"sasl.kerberos.ticket.renew.window.factor", "0.2", "0.1", "every 2 s"},
		{"sasl.kerberos.min.time.before.relogin", "0", "6000", "every 6 s"},
		{"sasl.kerberos.ticket.renew.jitter", "0", "0.3", randomly},
	},
	"token": {
		{"sasl.login.refresh.window.factor", "0.2", "0.1", "every 2 s"},
		{"sasl.login.refresh.min.period.seconds", "0", "6", "every 6 s"},
		{"sasl.login.refresh.buffer.seconds", "0", "18", "every 2 s"},
		{"sasl.login.refresh.window.jitter", "0", "0.3", randomly},
	},
}

// An issuer gives tickets or tokens to one follower.
type issuer struct {
	leader, follower harness.Props // the follower has the leader's too
	issued           func() int    // so far
}

// A broker of each kind follows a leader over connections that keep breaking. A KDC and a token provider see how often it asks.
func TestDynamicConfigsTakeEffectOnRenewals(t *testing.T) {
	harness.Long(t)
	kdc := harness.NewKDC(t, harness.KafkaPrincipal, "kafka/kafka@EXAMPLE.COM", "kafka/dohle@EXAMPLE.COM")
	var seen sync.Map // by broker and key
	issuers := map[string]issuer{}
	for _, side := range harness.BothBrokers {
		issuers[side.Name+" ticket"], issuers[side.Name+" token"] = kdcIssuer(kdc, t, "kafka/"+side.Name+"@EXAMPLE.COM"), tokenIssuer(t)
	}
	urls := issuers["kafka token"].leader
	t.Setenv("JAVA_TOOL_OPTIONS", "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+urls["sasl.oauthbearer.token.endpoint.url"]+","+urls["sasl.oauthbearer.jwks.endpoint.url"])
	var all sync.WaitGroup // they mostly wait, so all run at once however few cores there are
	for _, side := range harness.BothBrokers {
		for kind, keys := range renewalConfigs {
			all.Go(func() {
				t.Run(side.Name+" "+kind, func(t *testing.T) {
					for i, result := range issuers[side.Name+" "+kind].try(t, side.Start, keys) {
						seen.Store(side.Name+keys[i].name, result)
					}
				})
			})
		}
	}
	all.Wait()
	var results []dynamicResult
	for kind, keys := range renewalConfigs {
		for _, k := range keys {
			on := func(side string) string { result, _ := seen.LoadOrStore(side+k.name, ""); return result.(string) }
			results = append(results, dynamicResult{Key: k.name, Scope: "one broker", Kafka: on("kafka"), Dohle: on("dohle"),
				Observed: fmt.Sprintf("how often a follower that keeps reconnecting renews a %s of %d s, with %s → %s", kind, credentialLifetime, k.usual, k.value)})
		}
	}
	recordDynamic(t, results)
}

// try returns what was seen with each key alone. A key is set while the one before it is looked at, which shows that it has no
// effect before the restart.
func (is issuer) try(t *testing.T, start harness.Starter, keys []renewalConfig) (results []string) {
	own := harness.Props{"replica.fetch.backoff.ms": "50"}.With(is.follower)
	for _, k := range keys {
		own[k.name] = k.usual
	}
	p := newPeers(t, start, "localhost", "SASL_PLAINTEXT", is.leader, own)
	keepBreaking(t, p.advertised, p.inner)
	var seen []string
	want, change := usualRenewal, harness.Props{}
	for _, k := range keys {
		p.change(change.With(harness.Props{k.name: k.value}))
		snapshot := time.After(3 * harness.Moment)
		seen = append(seen, is.renewals(t, want))
		<-snapshot
		p.restart()
		want, change = k.want, harness.Props{k.name: ""}
	}
	for _, with := range append(seen[1:], is.renewals(t, want)) {
		results = append(results, seen[0]+" → after a restart "+with)
	}
	return results
}

// renewals describes the last two pauses between requests, rounded to 2 s. It goes on until they are as wanted, because a busy
// machine can delay a request.
func (is issuer) renewals(t *testing.T, want string) (seen string) {
	var last time.Time
	var pauses []time.Duration
	for count, began := is.issued(), time.Now(); seen != want; time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > harness.Timeout {
			t.Fatalf("renewals after %v, want %s", pauses, want)
		}
		now := is.issued()
		if now == count {
			continue
		}
		if !last.IsZero() {
			pauses = append(pauses, time.Since(last).Round(10*time.Millisecond))
		}
		count, last = now, time.Now()
		if n := len(pauses); n >= 2 {
			switch a, b := pauses[n-2].Round(2*time.Second).Seconds(), pauses[n-1].Round(2*time.Second).Seconds(); {
			case a == b:
				seen = fmt.Sprintf("every %v s", a)
			case min(a, b) >= 4 && max(a, b) >= 8 && max(a, b) <= 10:
				seen = randomly
			}
		}
	}
	t.Log(seen, pauses)
	return seen
}

// keepBreaking passes connections on, and closes each one soon.
func keepBreaking(t *testing.T, at, to string) {
	l, err := net.Listen("tcp", at)
	harness.Must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			if server, err := net.Dial("tcp", to); err == nil {
				go io.Copy(client, server)
				client.SetDeadline(time.Now().Add(300 * time.Millisecond))
				io.Copy(server, client)
				server.Close()
			}
			client.Close()
		}
	}()
}

// kdcIssuer shortens the tickets of a principal, and counts them in the KDC's log.
func kdcIssuer(k harness.KDC, t *testing.T, principal string) issuer {
	const line = "listener.name.inner.gssapi.sasl.jaas.config"
	harness.Output(t, harness.KerberosProgram(t, "kadmin.local"), "modprinc", "-maxlife", fmt.Sprint(credentialLifetime, "s"), principal)
	return issuer{harness.Props{line: k.JAASConfig(harness.KafkaPrincipal), "sasl.kerberos.service.name": "kafka"}, harness.Props{line: k.JAASConfig(principal)}, func() int {
		log, _ := os.ReadFile(k.File("log"))
		return strings.Count(string(log), "}, "+principal+" for krbtgt/")
	}}
}

// tokenIssuer starts a provider of signed tokens.
func tokenIssuer(t *testing.T) issuer {
	public, private, err := ed25519.GenerateKey(nil)
	harness.Must(t, err)
	var issued atomic.Int32
	encode := base64.RawURLEncoding.EncodeToString
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"k","x":%q}]}`, encode(public))
			return
		}
		issued.Add(1)
		now := time.Now().Unix()
		token := encode([]byte(`{"alg":"EdDSA","kid":"k"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"b","aud":"kafka","iss":"test","iat":%d,"exp":%d}`, now, now+credentialLifetime))
		fmt.Fprintf(w, `{"access_token":"%s.%s"}`, token, encode(ed25519.Sign(private, []byte(token))))
	}))
	t.Cleanup(server.Close)
	const own, classes = "listener.name.inner.oauthbearer.sasl.", "org.apache.kafka.common.security.oauthbearer."
	return issuer{
		leader: harness.Props{"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
			"sasl.oauthbearer.token.endpoint.url": server.URL + "/token", "sasl.oauthbearer.jwks.endpoint.url": server.URL + "/keys",
			"sasl.oauthbearer.expected.audience": "kafka", "sasl.oauthbearer.expected.issuer": "test",
			own + "jaas.config":                   classes + `OAuthBearerLoginModule required clientId="b" clientSecret="x";`,
			own + "server.callback.handler.class": classes + "OAuthBearerValidatorCallbackHandler",
			own + "login.callback.handler.class":  classes + "OAuthBearerLoginCallbackHandler"},
		issued: func() int { return int(issued.Load()) },
	}
}
