package security

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// Many clients that authenticate at the same time do not keep others from writing. The log shows the number of
// authentications per second, and the write latency of a client that was already connected.
func TestManyAuthenticationsStarveNobody(t *testing.T) {
	dir, ports := t.TempDir(), harness.FreePorts(t, 2)
	n := harness.StartDohle(t, dir, harness.SingleNode(t, filepath.Join(dir, "data"), ports[0], ports[1]).With(harness.Props{
		"listeners":                                                   fmt.Sprintf("SASL_PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d", ports[0], ports[1]),
		"listener.security.protocol.map":                              "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name":                                  "SASL_PLAINTEXT",
		"sasl.enabled.mechanisms":                                     "SCRAM-SHA-256",
		"sasl.mechanism.inter.broker.protocol":                        "SCRAM-SHA-256",
		"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="a-secret";`,
	}), "-t", harness.ClusterID, "--standalone", "--add-scram", "SCRAM-SHA-256=[name=alice,password=a-secret]")
	writer, err := kgo.NewClient(harness.SeedBrokers(n.Bootstrap), kgo.SASL(scram.Auth{User: "alice", Pass: "a-secret"}.AsSha256Mechanism()), kgo.AllowAutoTopicCreation(),
		kgo.DefaultProduceTopic("beside"), kgo.ProducerLinger(0))
	harness.Must(t, err)
	defer writer.Close()
	took := func(lasts time.Duration) []time.Duration {
		var all []time.Duration
		for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
			began := time.Now()
			harness.Must(t, writer.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr())
			all = append(all, time.Since(began))
		}
		slices.Sort(all)
		return all
	}
	alone := took(time.Second)

	ctx, stop := context.WithCancel(t.Context())
	var count atomic.Int64
	var crowd sync.WaitGroup
	auth := scramAuthenticator{user: "alice", password: "a-secret"}
	for range 16 {
		crowd.Go(func() {
			for ; ctx.Err() == nil; count.Add(1) {
				if err := auth.once(n.Bootstrap); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	const lasts = 5 * time.Second
	crowded := took(lasts)
	stop()
	crowd.Wait()
	t.Logf("%.0f authentications per second; a write took %v (median) and %v (p99), without them %v and %v", float64(count.Load())/lasts.Seconds(),
		crowded[len(crowded)/2], crowded[len(crowded)*99/100], alone[len(alone)/2], alone[len(alone)*99/100])
}

// scramAuthenticator logs in over a new connection each time. It derives the key of its password once: that takes longer than all the rest, and
// is the client's work.
type scramAuthenticator struct {
	user, password string
	derive         sync.Once
	salted         []byte
}

func (l *scramAuthenticator) once(address string) error {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	say := func(text string) (string, error) {
		resp, err := harness.Exchange(c, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(text)})
		if err != nil {
			return "", err
		}
		response := resp.(*kmsg.SASLAuthenticateResponse)
		if response.ErrorCode != 0 {
			return "", fmt.Errorf("error %d: %s", response.ErrorCode, *response.ErrorMessage)
		}
		return string(response.SASLAuthBytes), nil
	}
	if _, err := harness.Exchange(c, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "SCRAM-SHA-256"}); err != nil {
		return err
	}
	first := "n=" + l.user + ",r=" + rand.Text()
	challenge, err := say("n,," + first)
	if err != nil {
		return err
	}
	parts := strings.SplitN(challenge, ",", 3) // r=nonce,s=salt,i=4096
	l.derive.Do(func() {
		salt, _ := base64.StdEncoding.DecodeString(parts[1][2:])
		l.salted, _ = pbkdf2.Key(sha256.New, l.password, salt, 4096, sha256.Size)
	})
	mac := func(key []byte, text string) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	final := "c=biws," + parts[0]
	key := mac(l.salted, "Client Key")
	stored := sha256.Sum256(key)
	for i, b := range mac(stored[:], first+","+challenge+","+final) {
		key[i] ^= b
	}
	_, err = say(final + ",p=" + base64.StdEncoding.EncodeToString(key))
	return err
}
