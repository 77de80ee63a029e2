package kerberos

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dohle-io/dohle/security/sasl"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/vfs"
)

func TestNodesGetNewTicketsBeforeTheOldOnesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := clock.Machine
		start := now.Now()
		var tgtRequests, asked int
		var failure error
		tickets := &kerberosTickets{clock: now, window: 0.8, jitter: 0.05, between: time.Minute,
			requestTGT: func() (ticket, error) {
				tgtRequests++
				return ticket{ends: now.Now().Add(time.Hour)}, failure
			},
			ask: func(granting ticket, host string) (ticket, error) {
				asked++
				return ticket{ends: granting.ends}, nil
			}}
		for _, step := range []struct {
			after              time.Duration
			failure            error
			tgtRequests, asked int
			rejected           bool
		}{
			{after: 0, tgtRequests: 1, asked: 1},
			{after: 47 * time.Minute, tgtRequests: 1, asked: 1},
			{after: 51*time.Minute + 10*time.Second, failure: errors.New("no KDC"), tgtRequests: 2, asked: 1}, // the old ticket is valid still
			{after: 51*time.Minute + 50*time.Second, failure: errors.New("no KDC"), tgtRequests: 2, asked: 1}, // not again so soon
			{after: 53 * time.Minute, tgtRequests: 3, asked: 2},
			{after: 3 * time.Hour, failure: errors.New("no KDC"), tgtRequests: 4, asked: 2, rejected: true},
			{after: 3*time.Hour + time.Second, failure: errors.New("no KDC"), tgtRequests: 5, asked: 2, rejected: true},
			{after: 3*time.Hour + 2*time.Second, tgtRequests: 6, asked: 3},
		} {
			require.NoError(t, clock.Sleep(t.Context(), now, start.Add(step.after).Sub(now.Now())))
			failure = step.failure
			_, err := tickets.forHost("node1")
			require.Equal(t, step.rejected, err != nil, step.after)
			require.Equal(t, []int{step.tgtRequests, step.asked}, []int{tgtRequests, asked}, step.after)
		}
		_, err := tickets.forHost("node2")
		require.NoError(t, err)
		require.Equal(t, []int{6, 4}, []int{tgtRequests, asked}, "each host has its own ticket")
	})
}

func TestKerberosSettingsThatCannotWorkNameFileAndConfig(t *testing.T) {
	const line = "listener.name.x.gssapi.sasl.jaas.config"
	r := newRealm(t)
	odd := filepath.Join(t.TempDir(), "odd.keytab")
	require.NoError(t, os.WriteFile(odd, []byte("\x05\x02\x00\x00\x00\x40canary"), 0o600))
	module := func(options string) values { return values{line: sasl.KerberosModule + " required " + options + ";"} }
	for name, c := range map[string]struct {
		keys values
		want string
	}{
		"no keytab":         {module(`useKeyTab=true keyTab="/none/kafka.keytab" principal="kafka/node1@R"`), line + ": cannot read the keytab: stat /none/kafka.keytab"},
		"no such principal": {module(`useKeyTab=true keyTab="` + r.keytab + `" principal="kafka/node2@R"`), "the keytab " + r.keytab + " has no AES key of kafka/node2@R; it has keys of: kafka/node1@R"},
		"no keytab at all":  {module(`useKeyTab=true keyTab="` + odd + `" principal="kafka/node1@R"`), odd + " is not a keytab"},
		"a ticket cache":    {module(`useTicketCache=true principal="kafka/node1@R"`), line + " needs useKeyTab=true"},
		"no principal":      {module(`useKeyTab=true keyTab="` + r.keytab + `"`), line + " needs useKeyTab=true"},
		"no service":        {values{"sasl.kerberos.service.name": ""}, "sasl.kerberos.service.name is not set"},
		"two services":      {module(`useKeyTab=true keyTab="` + r.keytab + `" principal="kafka/node1@R" serviceName="other"`), "sasl.kerberos.service.name is kafka"},
		"an invalid rule":   {values{"sasl.kerberos.principal.to.local.rules": "RULE:[1:$2]"}, "sasl.kerberos.principal.to.local.rules: Invalid rule: RULE:[1:$2]"},
		"a class":           {values{"listener.name.x.gssapi.sasl.server.callback.handler.class": "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler"}, "Dohle runs no Java classes"},
	} {
		_, err := sasl.Mechanisms(r.config(c.keys).View(t), "X", testNode(t))
		require.ErrorContains(t, err, c.want, name)
		require.NotContains(t, err.Error(), "canary")
	}
	// Without a realm, a principal belongs to the default realm; Java takes a keytab with FILE: too.
	keys := r.config(module(`useKeyTab=true keyTab="FILE:` + r.keytab + `" principal="kafka/node1" serviceName=kafka`))
	_, err := sasl.Mechanisms(keys.View(t), "X", testNode(t))
	require.NoError(t, err)
	for text, want := range map[string]string{"[libdefaults]\ndefault_realm\n": "default_realm", "[libdefaults]\n": "krb5.conf no default_realm"} {
		require.NoError(t, os.WriteFile(os.Getenv("KRB5_CONFIG"), []byte(text), 0o600))
		_, err = sasl.Mechanisms(keys.View(t), "X", testNode(t))
		require.ErrorContains(t, err, want)
	}
	t.Setenv("KRB5_CONFIG", "/none/krb5.conf")
	_, err = sasl.NewClientFactory(keys.View(t), "X", "GSSAPI", testNode(t))
	require.ErrorContains(t, err, line+": cannot read the Kerberos configuration")
	require.ErrorContains(t, err, "/none/krb5.conf")
}

func TestKerberosConfigurationMayIncludeFiles(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("KRB5_CONFIG", filepath.Join(dir, "krb5.conf"))
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, "more"), 0o700))
	write("more/realms", "[realms]\n B = {\n  kdc = b:88\n }\n[domain_realm]\n .b.example.com = B\n")
	write("more/skew.conf", "[libdefaults]\n\tclockskew = 7")
	write("more/old.conf~", "[libdefaults]\nclockskew = 8\n")
	write("more/.hidden.conf", "[libdefaults]\nclockskew = 9\n")
	write("krb5.conf", "includedir "+filepath.Join(dir, "more")+"\nincludedir /none\n# a comment\n[logging]\n default = FILE:/x\n[realms]\n A = {\n  kdc = a\n }\n[libdefaults]\n default_realm = A\n")
	conf, err := kerberosConf(vfs.OS, sasl.Node{}.Java)
	require.NoError(t, err)
	require.Equal(t, "A", conf.LibDefaults.DefaultRealm)
	require.Equal(t, 7*time.Second, conf.LibDefaults.Clockskew)
	require.True(t, conf.LibDefaults.DNSLookupKDC)
	require.Equal(t, "B", conf.ResolveRealm("node1.b.example.com"))
	for realm, want := range map[string]string{"A": "a:88", "B": "b:88"} {
		_, kdcs, err := conf.GetKDCs(realm, true)
		require.NoError(t, err)
		require.Equal(t, want, kdcs[1])
	}
	write("krb5.conf", "include "+filepath.Join(dir, "krb5.conf"))
	_, err = kerberosConf(vfs.OS, sasl.Node{}.Java)
	require.ErrorContains(t, err, "includes itself")
}
