package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/dohletest"
)

// The commands take the properties file of a Java client.
func TestClientCommandsAuthenticate(t *testing.T) {
	b := dohletest.Start(t, dohletest.TLS(), dohletest.User("alice", "secret"), dohletest.Topic("orders", 1))
	dir := t.TempDir()
	trusted := filepath.Join(dir, "ca.pem")
	require.NoError(t, os.WriteFile(trusted, []byte(b.Authority()), 0o600))
	list := func(lines ...string) string {
		file := filepath.Join(dir, "client.properties")
		require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
		var out, errs strings.Builder
		run(terminal{t.Context(), strings.NewReader(""), &out, &errs}, []string{"topics", "list", "-b", b.Bootstrap(), "--command-config", file})
		return out.String() + errs.String()
	}
	tls := "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=" + trusted
	const module = "sasl.jaas.config=org.apache.kafka.common.security."
	for _, auth := range []string{
		"sasl.mechanism=PLAIN\n" + module + `plain.PlainLoginModule required username="alice" password="secret";`,
		"sasl.mechanism=SCRAM-SHA-512\n" + module + `scram.ScramLoginModule required username="alice" password="secret";`,
	} {
		require.Contains(t, list(tls, auth), "orders")
		require.Contains(t, list(tls, strings.Replace(auth, "secret", "wrong", 1)), "Authentication failed")
	}
	t.Setenv("PW", "secret")
	require.Contains(t, list(tls, "sasl.mechanism=PLAIN", "config.providers=env", "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
		module+`plain.PlainLoginModule required username="alice" password="${env:PW}";`), "orders")
	require.Contains(t, list(tls, "sasl.mechanism=PLAIN"), "sasl.jaas.config")
	require.Contains(t, list("security.protocol=TLS"), "security.protocol is TLS; it must be one of")
	require.Contains(t, list("security.protocol=SSL\nssl.truststore.location=/none"), "/none")

	mistyped := list("security.protcol=SSL", "max.request.size=5000000", "group.id=billing", "schema.registry.url=http://registry")
	require.Equal(t, 2, strings.Count(mistyped, "Unknown configuration key"), "keys of Java clients are none: %s", mistyped)
	require.Contains(t, mistyped, "client.properties: Unknown configuration key: security.protcol. Did you mean security.protocol?\n")
}

func TestASecuredNodeIsHealthy(t *testing.T) {
	for name, options := range map[string][]dohletest.Option{
		"SASL":                    {dohletest.User("alice", "secret")},
		"SASL over TLS":           {dohletest.TLS(), dohletest.User("alice", "secret")},
		"certificates of clients": {dohletest.TLS(), dohletest.Config("ssl.client.auth", "required")},
	} {
		b := dohletest.Start(t, options...)
		var out, errs strings.Builder
		require.Zero(t, run(terminal{t.Context(), strings.NewReader(""), &out, &errs}, []string{"healthy", "--timeout=10s", b.Bootstrap()}), "%s: %s", name, errs.String())
	}
}
