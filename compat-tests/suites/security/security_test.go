package security

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// Clients authenticate over TLS with every mechanism that both brokers support, and get the same errors when they are rejected.
func TestClientsAuthenticateAsOnApacheKafka(t *testing.T) {
	harness.Long(t)
	a := harness.NewAuthority(t)
	reported := map[string]map[string]string{}
	for _, b := range harness.BothBrokers {
		t.Run(b.Name, func(t *testing.T) {
			ports := harness.FreePorts(t, 3)
			dir := t.TempDir()
			n := b.Start(t, dir, harness.SingleNode(t, filepath.Join(dir, "data"), ports[0], ports[1]).With(securedProps(a, ports)), "-t", harness.ClusterID, "--standalone",
				"--add-scram", "SCRAM-SHA-256=[name=alice,password=a-secret]", "--add-scram", "SCRAM-SHA-512=[name=broker,password=b-secret]",
				"--add-scram", "SCRAM-SHA-512=[name=alice,password=a-secret]")
			grantAll(a, t, n.Bootstrap)
			reported[b.Name] = tryClients(a, t, n.Bootstrap, fmt.Sprintf("localhost:%d", ports[2]))
		})
	}
	for what, want := range reported["kafka"] {
		if got := reported["dohle"][what]; got != want {
			t.Errorf("%s\nApache Kafka: %s\nDohle:        %s", what, want, got)
		}
	}
}

// securedProps are the properties of a node whose first listener wants a password and whose other one a certificate. Its own connections
// log in too.
func securedProps(a *harness.Authority, ports []int) harness.Props {
	const plainModule, scramModule = "org.apache.kafka.common.security.plain.PlainLoginModule", "org.apache.kafka.common.security.scram.ScramLoginModule"
	return harness.Props{
		"listeners":                                             fmt.Sprintf("SASL_SSL://localhost:%d,SSL://localhost:%d,CONTROLLER://localhost:%d", ports[0], ports[2], ports[1]),
		"listener.security.protocol.map":                        "SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:SASL_SSL",
		"controller.quorum.bootstrap.servers":                   fmt.Sprintf("localhost:%d", ports[1]),
		"inter.broker.listener.name":                            "SASL_SSL",
		"sasl.enabled.mechanisms":                               "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		"sasl.mechanism.inter.broker.protocol":                  "SCRAM-SHA-512",
		"sasl.mechanism.controller.protocol":                    "PLAIN",
		"listener.name.sasl_ssl.plain.sasl.jaas.config":         plainModule + ` required user_alice="a-secret";`,
		"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": scramModule + ` required;`,
		"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": scramModule + ` required username="broker" password="b-secret";`,
		"listener.name.controller.sasl.enabled.mechanisms":      "PLAIN",
		"listener.name.controller.plain.sasl.jaas.config":       plainModule + ` required username="node" password="n-secret" user_node="n-secret";`,
		"listener.name.ssl.ssl.client.auth":                     "required",
		"listener.name.ssl.ssl.principal.mapping.rules":         "RULE:^CN=([^,]+).*$/$1/L",
		"ssl.keystore.type":                                     "PEM",
		"ssl.keystore.location":                                 a.File("broker.pem"),
		"ssl.truststore.type":                                   "PEM",
		"ssl.truststore.location":                               a.File("ca.pem"),
		"authorizer.class.name":                                 "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                                           "User:broker;User:node",
	}
}

// securedClusterProps returns the properties of nodes whose listeners all require authentication over TLS, and the options for their
// clients. The addresses are not known when the certificates are created, so they are not verified.
func securedClusterProps(a *harness.Authority) (harness.Props, []kgo.Opt) {
	own := securedProps(a, []int{0, 0, 0})
	for _, key := range []string{"listeners", "controller.quorum.bootstrap.servers", "sasl.enabled.mechanisms"} {
		delete(own, key)
	}
	for key, value := range own { // the listener for clients is called PLAINTEXT, whatever its protocol
		if rest, ok := strings.CutPrefix(key, "listener.name.sasl_ssl."); ok {
			delete(own, key)
			own["listener.name.plaintext."+rest] = value
		}
	}
	config := a.TLSConfig("")
	config.ServerName = "localhost"
	return own.With(harness.Props{
		"listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL", "inter.broker.listener.name": "PLAINTEXT",
		"sasl.enabled.mechanisms": "SCRAM-SHA-512", "ssl.endpoint.identification.algorithm": "",
	}), []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(scram.Auth{User: "broker", Pass: "b-secret"}.AsSha512Mechanism())}
}

// withUser formats a node with the user by whom the brokers log in to each other.
func withUser(start harness.Starter) harness.Starter {
	return func(t *testing.T, dir string, p harness.Props, format ...string) *harness.Node {
		if len(format) > 0 {
			format = append(format, "--add-scram", "SCRAM-SHA-512=[name=broker,password=b-secret]")
		}
		return start(t, dir, p, format...)
	}
}

// The cluster's fault run, where clients, brokers and controllers all log in over TLS.
func TestSecuredClusterFaultsLoseNothing(t *testing.T) {
	more, auth := securedClusterProps(harness.NewAuthority(t))
	harness.RunUnderFaults(t, more, auth, withUser(harness.StartDohle), withUser(harness.StartDohle), withUser(harness.StartDohle))
}

func TestASecuredClusterOfBothKindsReplicates(t *testing.T) {
	more, auth := securedClusterProps(harness.NewAuthority(t))
	c := &harness.Cluster{T: t, Nodes: harness.StartNodes(t, harness.Replicated.With(more), withUser(harness.StartKafka), withUser(harness.StartDohle), withUser(harness.StartDohle))}
	c.UnderLoad(auth, func(w *harness.Writer) {
		harness.Eventually(t, harness.Timeout, "20,000 records are acknowledged", func() bool { return w.Count() > 20000 })
	})
}

// grantAll lets alice do what the clients need, with Kafka's own tool.
func grantAll(a *harness.Authority, t *testing.T, bootstrap string) {
	config := a.File("admin.properties")
	harness.Must(t, os.WriteFile(config, []byte("security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\nssl.truststore.type=PEM\nssl.truststore.location="+a.File("ca.pem")+"\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="broker" password="b-secret";`+"\n"), 0o600))
	harness.KafkaTool(t, "org.apache.kafka.tools.AclCommand", "--bootstrap-server", bootstrap, "--command-config", config, "--add", "--allow-principal", "User:alice",
		"--operation", "All", "--topic", "*", "--group", "*", "--cluster")
}

// tryClients writes and reads a record with each authentication method, and returns the errors of the clients that are rejected.
func tryClients(a *harness.Authority, t *testing.T, password, certificate string) map[string]string {
	secret := func(s string) map[string]sasl.Mechanism {
		return map[string]sasl.Mechanism{
			"PLAIN":         plain.Auth{User: "alice", Pass: s}.AsMechanism(),
			"SCRAM-SHA-256": scram.Auth{User: "alice", Pass: s}.AsSha256Mechanism(),
			"SCRAM-SHA-512": scram.Auth{User: "alice", Pass: s}.AsSha512Mechanism(),
		}
	}
	reported := map[string]string{}
	for name, m := range secret("a-secret") {
		securedRoundTrip(a, t, "franz-go "+name, password, kgo.SASL(m), kgo.DialTLSConfig(a.TLSConfig("")))
	}
	for name, m := range secret("wrong") {
		reported["wrong password by "+name] = rejection(a, t, password, kgo.SASL(m), kgo.DialTLSConfig(a.TLSConfig("")))
	}
	securedRoundTrip(a, t, "franz-go with a certificate", certificate, kgo.DialTLSConfig(a.TLSConfig("alice")))
	reported["a certificate without ACLs"] = rejection(a, t, certificate, kgo.DialTLSConfig(a.TLSConfig("mallory")))

	bin, err := harness.Python()
	harness.Must(t, err)
	want := "confluent-kafka PLAIN\nkafka-python PLAIN\nconfluent-kafka SCRAM-SHA-256\nkafka-python SCRAM-SHA-256\nconfluent-kafka SCRAM-SHA-512\nkafka-python SCRAM-SHA-512\n"
	if got := harness.Output(t, bin, "python/login.py", password, "franz", a.File("ca.pem"), "alice", "a-secret"); got != want {
		t.Errorf("the clients of Python printed %q", got)
	}

	config := a.File("alice.properties")
	harness.Must(t, os.WriteFile(config, []byte("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.type=PEM\nssl.truststore.location="+a.File("ca.pem")+"\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="a-secret";`+"\n"), 0o600))
	if got := harness.KafkaTool(t, "org.apache.kafka.tools.TopicCommand", "--bootstrap-server", password, "--command-config", config, "--list"); !strings.Contains(got, "franz\n") {
		t.Errorf("kafka-topics lists %q", got)
	}
	return reported
}

func securedRoundTrip(a *harness.Authority, t *testing.T, what, bootstrap string, opts ...kgo.Opt) {
	t.Helper()
	c, err := kgo.NewClient(append(opts, harness.SeedBrokers(bootstrap), kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1),
		kgo.ConsumeTopics("franz"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	harness.Must(t, err)
	defer c.Close()
	if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "franz", Value: []byte(what)}).FirstErr(); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	for {
		f := c.PollFetches(t.Context())
		harness.Must(t, f.Err())
		for _, r := range f.Records() {
			if string(r.Value) == what {
				return
			}
		}
	}
}

// rejection returns the error of a client that is not allowed to write.
func rejection(a *harness.Authority, t *testing.T, bootstrap string, opts ...kgo.Opt) string {
	t.Helper()
	c, err := kgo.NewClient(append(opts, harness.SeedBrokers(bootstrap), kgo.RecordRetries(1), kgo.RecordDeliveryTimeout(5*time.Second))...)
	harness.Must(t, err)
	defer c.Close()
	err = c.ProduceSync(t.Context(), &kgo.Record{Topic: "franz", Value: []byte("no")}).FirstErr()
	if err == nil {
		t.Fatal("a client without ACLs could write")
	}
	return strings.NewReplacer(bootstrap, "<broker>").Replace(err.Error())
}
