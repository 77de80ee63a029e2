package dev_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/broker"
	"github.com/dohle-io/dohle/broker/dev"
	"github.com/dohle-io/dohle/broker/peer"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller/offline"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
	"github.com/dohle-io/dohle/internal/vfs"
	"github.com/dohle-io/dohle/security/transport"
)

// A setup is a generated way to start a node, with what its author means by it.
type setup struct {
	command  string // serve, dev, container; bitnami is container with KAFKA_CFG_*
	settings map[string]string
	user     bool   // dev --user
	file     string // container: the settings are in a file that is mounted here, not in variables

	open           []string // the listeners that the settings leave to anonymous clients
	authentication bool     // some setting asks for it
	authorization  bool     // some setting asks for it
}

func generateSetup(r *rand.Rand, key, certificate string) setup {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	s := setup{command: pick("serve", "dev", "container", "bitnami"), settings: map[string]string{}}
	s.user = s.command == "dev" && r.IntN(4) == 0
	s.authentication = s.user
	// A setting is mostly where it belongs, and sometimes where it does not.
	set := func(belongs bool, key, value string) bool {
		given := belongs == (r.IntN(12) > 0)
		if given {
			s.settings[key] = value
		}
		return given
	}
	name, protocol := "PLAINTEXT", "PLAINTEXT"
	if !s.user && r.IntN(5) > 0 {
		protocol = pick("PLAINTEXT", "SSL", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
		name = pick(protocol, "EXT_SSL")
		s.settings["listeners"] = name + "://localhost:9092" + pick("", ",CONTROLLER://localhost:9093", ",CONTROLLER://:9093")
		s.settings["inter.broker.listener.name"] = name
		s.settings["listener.security.protocol.map"] = name + ":" + protocol
		if r.IntN(3) == 0 {
			s.settings["listener.security.protocol.map"] += ",CONTROLLER:PLAINTEXT"
			s.open = append(s.open, "CONTROLLER")
		}
	}
	encrypted, sasl, prefix := strings.HasSuffix(protocol, "SSL"), strings.HasPrefix(protocol, "SASL"), "listener.name."+strings.ToLower(name)+"."
	if set(encrypted, "ssl.keystore.key", key) {
		maps.Copy(s.settings, map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": certificate,
			"ssl.truststore.type": "PEM", "ssl.truststore.certificates": certificate})
	}
	asked := []bool{
		sasl,
		set(protocol == "SSL" && r.IntN(4) > 0, pick("", prefix)+"ssl.client.auth", "required"),
		set(sasl, "sasl.enabled.mechanisms", "PLAIN"),
		set(sasl, "sasl.mechanism.inter.broker.protocol", "PLAIN"),
		set(sasl, prefix+"plain.sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b user_a=b;"),
	}
	if s.authentication = s.authentication || slices.Contains(asked, true); !s.authentication {
		s.open = append(s.open, name, "CONTROLLER")
	}
	authorizer := set(r.IntN(3) == 0, "authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	s.authorization = slices.Contains([]bool{authorizer, set(authorizer, "super.users", "User:a"), set(false, "allow.everyone.if.no.acl.found", "false")}, true)
	return s
}

// load does with the settings what the command does.
func (s setup) load() (o broker.Options, warnings []config.Warning, err error) {
	var lines, variables []string
	for key, value := range s.settings {
		lines = append(lines, key+"="+value)
		prefix := map[string]string{"container": "KAFKA_", "bitnami": "KAFKA_CFG_"}[s.command]
		variables = append(variables, prefix+strings.ToUpper(strings.ReplaceAll(key, ".", "_"))+"="+value)
	}
	o = broker.Options{FS: vfs.NewMem(), FormatEmpty: true}
	if s.file != "" {
		var text string
		for _, line := range lines {
			text += strings.ReplaceAll(line, "\n", `\n`) + "\n"
		}
		if err := errors.Join(o.FS.MkdirAll(path.Dir(s.file)), vfs.WriteFile(o.FS, s.file, []byte(text), false)); err != nil {
			panic(err)
		}
		variables = nil
	}
	base := map[string]string{"log.dirs": "/data", "controller.quorum.bootstrap.servers": "localhost:9093", "process.roles": "broker,controller", "node.id": "1",
		"controller.listener.names": "CONTROLLER", "listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093"}
	switch s.command {
	case "dev":
		d := dev.Options{Dir: "/data", FS: o.FS, Override: lines}
		if s.user {
			d.Clients.Users = map[string]string{"alice": "secret"}
		}
		return dev.Node(d)
	case "serve":
		o.Config, warnings, err = config.LoadFrom(config.Sources{FS: o.FS, Base: base, Overrides: lines})
	default:
		o.Config, warnings, err = config.LoadFrom(config.Sources{FS: o.FS, Environ: variables, Container: true})
		if o.FormatEmpty = false; err == nil {
			err = offline.Format(offline.FormatOptions{FS: o.FS, Rand: rand.New(rand.NewPCG(1, 1)), Clock: clock.Machine, Config: o.Config,
				ClusterID: "5L6g3nShT-eMCtK--X86sw", Out: io.Discard})
		}
	}
	return o, warnings, err
}

// Either a node does not start, or it warns, or no anonymous client can do what its settings forbid.
func TestNoAnonymousClientGetsAroundTheSettings(t *testing.T) {
	authority, err := transport.NewAuthority(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)) // the time of a bubble
	require.NoError(t, err)
	key, certificate, err := authority.Issue("broker")
	require.NoError(t, err)
	probed := map[string]int{}
	mounts := []string{config.ContainerFile, "/etc/kafka/docker/server.properties", "/etc/kafka/server.properties", "/etc/kafka/kafka.properties",
		"/opt/kafka/config/server.properties", "/bitnami/kafka/config/server.properties", "/bitnami/kafka/config/kraft/server.properties"}
	for seed := range uint64(500) {
		s := generateSetup(rand.New(rand.NewPCG(seed, 0)), key, certificate)
		if seed >= 300 {
			if s.command != "container" {
				continue
			}
			s.file = mounts[seed%uint64(len(mounts))]
		}
		o, warnings, err := s.load()
		if err != nil || len(warnings) > 0 || !s.authentication && !s.authorization {
			continue
		}
		t.Run(fmt.Sprintf("%s, seed %d", s.command, seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o.Net, o.Log = memnet.New(), zerolog.Nop()
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				b, err := broker.Start(ctx, o)
				if err != nil {
					t.Log(err)
					return
				}
				defer func() { require.NoError(t, broker.StopCluster(context.Background(), []*broker.Broker{b})) }()
				probed[s.command]++
				for listener, addresses := range b.Ready().Listeners {
					if code, accepted := askAnonymously(t, o.Net, addresses[0]); accepted {
						require.Contains(t, s.open, listener, "it accepts anonymous clients: %v", slices.Sorted(maps.Keys(s.settings)))
						require.True(t, !s.authorization || code == kerr.ClusterAuthorizationFailed.Code, "%s does not authorize: %v", listener, slices.Sorted(maps.Keys(s.settings)))
					}
				}
			})
		})
	}
	t.Log(probed)
	for _, command := range []string{"serve", "dev", "container", "bitnami"} {
		require.Positive(t, probed[command], "no secured node of %s has started", command)
	}
}

// askAnonymously sends a request that needs DESCRIBE on the cluster, without TLS and with it.
func askAnonymously(t *testing.T, network memnet.Net, address string) (code int16, accepted bool) {
	anyServer := func(string) *tls.Config { return &tls.Config{InsecureSkipVerify: true} } //nolint:gosec // an intruder checks nothing
	for _, credentials := range []*peer.Credentials{nil, {TLS: anyServer}} {
		client := peer.New(peer.Options{Net: network, Log: zerolog.Nop(), Credentials: credentials})
		resp, err := client.Send(t.Context(), address, &kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1})
		client.Close()
		if err == nil {
			return resp.(*kmsg.DescribeACLsResponse).ErrorCode, true
		}
	}
	return 0, false
}
