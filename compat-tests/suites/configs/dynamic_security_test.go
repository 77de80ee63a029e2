package configs

import (
	"bytes"
	"context"
	"crypto/tls"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/dohle-io/dohle/compat-tests/harness"
)

// securityConfigs are the dynamic keys of TLS and SASL. An open listener takes new stores; the other keys are read when one opens.
func securityConfigs() (keys []dynamicConfig) {
	// add makes a row for each of a listener's keys, which only work together.
	add := func(listener, what string, see func(*dynamicBroker) string, want string, values harness.Props) {
		values = ofListener(listener, values)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			keys = append(keys, dynamicConfig{broker: key, scope: "per broker", value: values[key], with: values, what: what, see: see, want: want})
		}
	}
	const shown, foreign = "the certificate of a connection", "a client with a certificate from another CA"
	add("tls", shown, func(b *dynamicBroker) string { return certificate(b, b.encrypted) }, "the new one",
		harness.Props{"ssl.keystore.location": "file:broker.jks", "ssl.keystore.type": "JKS", "ssl.keystore.password": "of-store", "ssl.key.password": "of-key"})
	add("tls", foreign, func(b *dynamicBroker) string { return handshake(b, b.encrypted, "foreign", 0) }, "accepted",
		harness.Props{"ssl.truststore.location": "file:foreign.p12", "ssl.truststore.type": "PKCS12", "ssl.truststore.password": "of-store"})
	add("inline", shown, func(b *dynamicBroker) string { return certificate(b, b.inline) }, "the new one",
		harness.Props{"ssl.keystore.key": "key:broker.pem", "ssl.keystore.certificate.chain": "certificates:broker.pem"})
	add("inline", foreign, func(b *dynamicBroker) string { return handshake(b, b.inline, "foreign", 0) }, "accepted", harness.Props{"ssl.truststore.certificates": "certificates:both.pem"})
	keys = append(keys,
		dynamicConfig{broker: "ssl.enabled.protocols", scope: "per broker", value: "TLSv1.3", what: "TLS 1.2 at an open listener", see: afterRestart, want: "rejected after a restart"},
		dynamicConfig{broker: "listener.name.tls.ssl.client.auth", scope: "per broker", value: "requested", rejected: "none", with: harness.Props{"max.connections": "1000"},
			what: "values for an open listener, the second one together with max.connections"})

	safe := func(client string, version uint16, suites ...uint16) func(*dynamicBroker) string {
		return func(b *dynamicBroker) string {
			defer b.open("SAFE", harness.Props{"ssl.keystore.type": "PEM", "ssl.keystore.location": "file:broker.pem", "ssl.truststore.type": "PEM", "ssl.truststore.location": "file:ca.pem"})()
			return handshake(b, ofFree(b), client, version, suites...)
		}
	}
	add("safe", "a client without a certificate, at a new listener", safe("", 0), "closed", harness.Props{"ssl.client.auth": "required"})
	add("safe", "TLS 1.2 at a new listener", safe("alice", tls.VersionTLS12), "rejected", harness.Props{"ssl.enabled.protocols": "TLSv1.3"})
	add("safe", "another cipher suite at a new listener", safe("alice", tls.VersionTLS12, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256), "rejected",
		harness.Props{"ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"})
	for _, key := range []string{"ssl.provider", "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm", "ssl.secure.random.implementation"} {
		keys = append(keys, dynamicConfig{broker: "listener.name.safe." + key, scope: "per broker", value: "Unknown", what: "a new listener, with a value that Java does not know",
			see: opens, want: "stays closed", lacks: "P10"})
	}

	private := func(see func(*dynamicBroker) string) func(*dynamicBroker) string {
		return func(b *dynamicBroker) string {
			defer b.open("PRIVATE", harness.Props{"gssapi.sasl.jaas.config": b.kdc.JAASConfig(harness.KafkaPrincipal), "sasl.kerberos.service.name": "kafka"})()
			return see(b)
		}
	}
	add("private", "authentication at a new listener", private(func(b *dynamicBroker) string {
		return harness.Either(authenticates(b, "a-secret"), "authenticated", "rejected")
	}), "authenticated", harness.Props{"sasl.enabled.mechanisms": "PLAIN",
		"plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="a-secret";`})
	add("private", "a principal that matches no rule, at a new listener", private(withTicket), "rejected", harness.Props{"sasl.kerberos.principal.to.local.rules": "RULE:[1:$1](bob)s/bob/robert/"})
	return append(keys, dynamicConfig{broker: "config.providers", value: "dir", with: harness.Props{"config.providers.dir.class": "org.apache.kafka.common.config.provider.DirectoryConfigProvider"},
		what: "the password at a new listener, set at run time as `${dir:…}`", see: referredPassword, want: "the file's content", lacks: "C6"})
}

func ofListener(name string, values harness.Props) harness.Props {
	own := harness.Props{}
	for key, value := range values {
		own["listener.name."+strings.ToLower(name)+"."+key] = value
	}
	return own
}

// open opens a listener with keys of its own at the free port, and returns how to close it.
func (b *dynamicBroker) open(name string, values harness.Props) (closeIt func()) {
	values = ofListener(name, values).With(harness.Props{"listeners": "{listeners}," + name + "://{free}"})
	change := func(open bool) {
		b.change(values)
		harness.Eventually(b.T, harness.Timeout, name+harness.Either(open, " opens", " closes"), func() bool { return b.listens() == open })
	}
	change(true)
	return func() {
		values = harness.Props{"listeners": ""}
		change(false)
	}
}

// listens reports whether the free port takes connections.
func (b *dynamicBroker) listens() bool {
	nc, err := harness.DialFromOtherHost(ofFree(b))
	if err == nil {
		nc.Close()
	}
	return err == nil
}

// opens shows whether a listener with TLS opens.
func opens(b *dynamicBroker) string {
	b.change(ofListener("SAFE", harness.Props{"ssl.keystore.type": "PEM", "ssl.keystore.location": "file:broker.pem"}).With(harness.Props{"listeners": "{listeners},SAFE://{free}"}))
	harness.Eventually(b.T, harness.Timeout, "SAFE is known", func() bool { return b.isChanged("listeners") })
	open := soon(b.listens)
	b.change(harness.Props{"listeners": ""})
	harness.Eventually(b.T, harness.Timeout, "SAFE is gone", func() bool { return !b.isChanged("listeners") && !b.listens() })
	return harness.Either(open, "opens", "stays closed")
}

// afterRestart says what becomes of a client with TLS 1.2 after a restart.
func afterRestart(b *dynamicBroker) string {
	time.Sleep(3 * harness.Moment) // Apache Kafka starts with the values of its last snapshot
	before := handshake(b, b.encrypted, "alice", tls.VersionTLS12)
	b.n.Stop(harness.Timeout)
	b.start()
	after := handshake(b, b.encrypted, "alice", tls.VersionTLS12)
	return harness.Either(before == "accepted" && after == "rejected", "rejected after a restart", after)
}

// handshake says what becomes of a request over TLS, of at most a version if that is not 0.
func handshake(b *dynamicBroker, address, client string, version uint16, suites ...uint16) string {
	config := b.authority.TLSConfig(client)
	config.MaxVersion, config.CipherSuites = version, suites
	nc, err := tls.Dial("tcp", address, config)
	if err == nil {
		defer nc.Close()
	}
	return harness.ProbeOutcome(nc, err)
}

// certificate shows whether a listener with TLS has its new certificate.
func certificate(b *dynamicBroker, address string) string {
	nc, err := tls.Dial("tcp", address, b.authority.TLSConfig("alice"))
	if err != nil {
		return err.Error()
	}
	defer nc.Close()
	renewed, err := tls.LoadX509KeyPair(b.authority.File("broker.pem"), b.authority.File("broker.pem"))
	harness.Must(b.T, err)
	return harness.Either(bytes.Equal(nc.ConnectionState().PeerCertificates[0].Raw, renewed.Certificate[0]), "the new one", "the old one")
}

// trustBoth writes the certificates of this authority and of another one into both.pem, the other one alone into other.pem, and
// its client into foreign.pem.
func trustBoth(a *harness.Authority, t *testing.T, other *harness.Authority) {
	var both []byte
	for _, one := range []*harness.Authority{a, other} {
		text, err := os.ReadFile(one.File("ca.pem"))
		harness.Must(t, err)
		both = append(both, text...)
	}
	harness.Must(t, os.WriteFile(a.File("both.pem"), both, 0o600))
	harness.Must(t, os.Rename(other.File("ca.pem"), a.File("other.pem")))
	harness.Must(t, os.Rename(other.File("alice.pem"), a.File("foreign.pem")))
}

// referredPassword shows which password counts at a listener whose JAAS line refers to a file.
func referredPassword(b *dynamicBroker) string {
	dir := b.T.TempDir()
	harness.Must(b.T, os.WriteFile(filepath.Join(dir, "alice"), []byte("a-secret"), 0o600))
	reference := "${dir:" + dir + ":alice}"
	defer b.change(ofListener("PRIVATE", harness.Props{"sasl.enabled.mechanisms": "", "plain.sasl.jaas.config": ""}))
	defer b.open("PRIVATE", harness.Props{"sasl.enabled.mechanisms": "PLAIN",
		"plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="` + reference + `";`})()
	if authenticates(b, reference) {
		return "the reference itself"
	}
	return harness.Either(authenticates(b, "a-secret"), "the file's content", "neither")
}

// authenticates reports whether alice can authenticate at the free port.
func authenticates(b *dynamicBroker, password string) bool {
	client, err := kgo.NewClient(kgo.SeedBrokers(ofFree(b)), kgo.SASL(plain.Auth{User: "alice", Pass: password}.AsMechanism()))
	harness.Must(b.T, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(b.T.Context(), 2*harness.Moment)
	defer cancel()
	_, err = client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrApiVersionsRequest())
	return err == nil
}

// writeJavaStores writes the broker's key into broker.jks, and the other authority into foreign.p12.
func writeJavaStores(a *harness.Authority, t *testing.T) {
	harness.Output(t, "openssl", "pkcs12", "-export", "-in", a.File("broker.pem"), "-name", "broker", "-out", a.File("broker.p12"), "-passout", "pass:of-store")
	harness.Output(t, "keytool", "-importkeystore", "-srckeystore", a.File("broker.p12"), "-srcstorepass", "of-store", "-srcalias", "broker",
		"-destkeystore", a.File("broker.jks"), "-deststoretype", "JKS", "-deststorepass", "of-store", "-destkeypass", "of-key")
	harness.Output(t, "keytool", "-importcert", "-noprompt", "-file", a.File("other.pem"), "-keystore", a.File("foreign.p12"), "-storepass", "of-store")
}

// withTicket logs in at the free port by Kerberos.
func withTicket(b *dynamicBroker) string {
	c := sarama.NewConfig()
	c.Net.SASL.Enable, c.Net.SASL.Mechanism = true, sarama.SASLTypeGSSAPI
	c.Net.SASL.GSSAPI = sarama.GSSAPIConfig{AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: b.kdc.Keytab("alice@EXAMPLE.COM"), KerberosConfigPath: os.Getenv("KRB5_CONFIG"),
		ServiceName: "kafka", Username: "alice", Realm: "EXAMPLE.COM"}
	client := sarama.NewBroker(strings.Replace(ofFree(b), "127.0.0.1", "localhost", 1))
	harness.Must(b.T, client.Open(c))
	defer client.Close()
	_, err := client.ListGroups(&sarama.ListGroupsRequest{})
	return harness.Either(err == nil, "authenticated", "rejected")
}
