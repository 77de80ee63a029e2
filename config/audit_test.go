package config

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
)

// secured has a listener of each protocol, and an authorizer.
const secured = stock + `
listeners=PLAINTEXT://:9092,CONTROLLER://:9093,EXT_SSL://:9094,SASL_SSL://:9095,SASL_PLAINTEXT://:9096
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,EXT_SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
authorizer.class.name=` + standardAuthorizer

// loadValues loads a properties text whose later lines replace earlier ones, as a profile.
func loadValues(t *testing.T, text string, s Sources) (*File, []Warning, error) {
	t.Helper()
	var err error
	s.Base, _, err = parseProperties([]byte(text))
	require.NoError(t, err)
	return LoadFrom(s)
}

func mounted(t *testing.T, files map[string]string) vfs.FS {
	disk := vfs.NewMem()
	for name, text := range files {
		require.NoError(t, disk.MkdirAll(path.Dir(name)))
		require.NoError(t, vfs.WriteFile(disk, name, []byte(text), false))
	}
	return disk
}

func TestAnIneffectiveSecuritySettingIsAWarningAndAStrictError(t *testing.T) {
	for _, c := range []struct{ base, setting, want string }{
		{stock, "super.users=User:admin", "authorizer.class.name is not set"},
		{stock, "allow.everyone.if.no.acl.found=false", "authorizer.class.name is not set"},
		{stock, "ssl.client.auth=required\nssl.keystore.location=/k", "ssl.client.auth, ssl.keystore.location have no effect: no listener uses TLS"},
		{stock, "sasl.enabled.mechanisms=SCRAM-SHA-512", "no listener uses SASL"},
		{stock, "connections.max.reauth.ms=1000", "no listener uses SASL"},
		{stock, "security.providers=com.example.Fips", "no Java classes"},
		{secured, "listener.name.plaintext.plain.sasl.jaas.config=x", "the listener PLAINTEXT uses PLAINTEXT"},
		{secured, "listener.name.sasl_plaintext.ssl.client.auth=required", "the listener SASL_PLAINTEXT uses SASL_PLAINTEXT"},
		{secured, "listener.name.ext_ssl.sasl.enabled.mechanisms=PLAIN", "the listener EXT_SSL uses SSL"},
		{secured, "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=x", "does not include SCRAM-SHA-512"},
		{secured, "listener.name.sasl_ssl.authorizer.class.name=" + standardAuthorizer, "all listeners use the authorizer"},
		{stock, "listener.security.protocol.map=plaintext:SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", "plaintext:SSL in listener.security.protocol.map has no effect"},
		{secured, "sasl.jaas.config=x", "only with the prefix"},
		{secured, "listener.name.sasl_ssl.sasl.jaas.config=x", "only with the prefix"},
		{secured, "sasl.oauthbearer.expected.issuer=x", "does not include OAUTHBEARER"},
		{secured, "sasl.kerberos.service.name=kafka", "does not include GSSAPI"},
		{secured, "ssl.client.auth=required", "reads only listener.name.sasl_ssl.ssl.client.auth"},
		{secured, "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/", "does not ask clients for a certificate"},
		{secured, "sasl.mechanism.inter.broker.protocol=PLAIN", "the inter-broker listener PLAINTEXT uses PLAINTEXT"},
		{secured, "sasl.mechanism.controller.protocol=PLAIN", "the controller listener CONTROLLER uses PLAINTEXT"},
		{secured, "ssl.key.password=${env:KEY}", "ssl.key.password contains ${env:KEY}, which is used literally"},
		{stock, "allow.everyone.if.no.acl.found=true\nssl.client.auth=none\nssl.endpoint.identification.algorithm=", ""},
		{secured, "super.users=User:admin\nlistener.name.ext_ssl.ssl.client.auth=required\nlistener.name.sasl_ssl.plain.sasl.jaas.config=x", ""},
	} {
		_, warnings, err := loadValues(t, c.base+"\n"+c.setting, Sources{})
		require.NoError(t, err, c.setting)
		_, _, strict := loadValues(t, c.base+"\n"+c.setting, Sources{Strict: true})
		if c.want == "" {
			require.Empty(t, warnings, c.setting)
			require.NoError(t, strict, c.setting)
			continue
		}
		require.Len(t, warnings, 1, c.setting)
		require.Contains(t, warnings[0].Message, c.want)
		require.EqualError(t, strict, warnings[0].Message)
	}
}

func TestIneffectiveSecuritySettingsAreWarnings(t *testing.T) {
	for setting, want := range map[string]string{
		"listeners=SASL_SSL://:1,CONTROLLER://:2\nlistener.security.protocol.map=SASL_SSL:PLAINTEXT,CONTROLLER:PLAINTEXT": "The listener SASL_SSL uses PLAINTEXT",
		"listeners=SASL_SSL://:1,CONTROLLER://:2": "The listener SASL_SSL requires authentication, but CONTROLLER does not",
	} {
		_, warnings, err := loadValues(t, stock+"inter.broker.listener.name=SASL_SSL\nadvertised.listeners=SASL_SSL://a:1\n"+setting, Sources{Strict: true})
		require.NoError(t, err)
		require.Len(t, warnings, 1)
		require.Contains(t, warnings[0].Message, want)
	}
}

func TestAContainerWithoutListenersRejectsSecuritySettings(t *testing.T) {
	disk := mounted(t, map[string]string{"/jaas.conf": "KafkaServer {};", "/client.conf": "KafkaClient {};"})
	for _, variable := range []string{"KAFKA_SSL_CLIENT_AUTH=required", "KAFKA_SSL_KEYSTORE_FILENAME=k.jks", "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512",
		"KAFKA_LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG=x", "KAFKA_AUTHORIZER_CLASS=x", "KAFKA_SUPER_USERS=User:a", "KAFKA_CLIENT_USERS=alice",
		"KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config=/jaas.conf", "_JAVA_OPTIONS=-Djava.security.auth.login.config=/jaas.conf",
		"STORAGE_FORMAT_ARGS=--add-scram SCRAM-SHA-256=[name=a,password=b]", "ALLOW_PLAINTEXT_LISTENER=no",
		"KAFKA_AUTHORIZER_CLASS_NAME=" + standardAuthorizer + "\nKAFKA_CFG_AUTHORIZER_CLASS_NAME="} {
		_, _, err := LoadFrom(Sources{FS: disk, Environ: strings.Split(variable, "\n"), Container: true})
		require.ErrorContains(t, err, "Dohle chose the listeners itself", variable)
	}
	_, warnings, err := LoadFrom(Sources{FS: disk, Environ: []string{"KAFKA_OPTS=-Djava.security.auth.login.config=/client.conf"}, Container: true})
	require.NoError(t, err)
	require.Empty(t, warnings)
}

func TestTheControllerOfASecuredContainerAcceptsOnlyTheNode(t *testing.T) {
	environ := []string{"KAFKA_LISTENERS=SASL_SSL://:9092,CONTROLLER://:9093", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SASL_SSL:SASL_SSL",
		"KAFKA_INTER_BROKER_LISTENER_NAME=SASL_SSL", "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512", "KAFKA_AUTHORIZER_CLASS_NAME=" + standardAuthorizer,
		"KAFKA_SUPER_USERS=User:admin"}
	var lines []string
	for range 2 {
		f, warnings, err := LoadFrom(Sources{Environ: environ, Container: true, Strict: true})
		require.NoError(t, err)
		require.Empty(t, warnings)
		protocol, err := f.SecurityProtocol("CONTROLLER")
		require.NoError(t, err)
		require.Equal(t, "SASL_PLAINTEXT", protocol)
		require.Equal(t, []string{"PLAIN"}, SASLEnabledMechanisms.Get(ListenerView(f, "CONTROLLER")))
		require.Regexp(t, `^User:admin;User:dohle-node-\w+$`, f.Values()["super.users"])
		lines = append(lines, f.Values()["listener.name.controller.plain.sasl.jaas.config"])
	}
	require.NotEqual(t, lines[0], lines[1], "the password is random")

	_, _, err := LoadFrom(Sources{Environ: append(environ, "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093"), Container: true})
	require.ErrorContains(t, err, "The listener CONTROLLER has no entry in listener.security.protocol.map")
}

func TestVariablesReachListenersAndMechanismsWithUnderscores(t *testing.T) {
	f, warnings, err := loadValues(t, secured, Sources{Environ: []string{"KAFKA_LISTENER_NAME_EXT_SSL_SSL_CLIENT_AUTH=required",
		"KAFKA_LISTENER_NAME_SASL_SSL_SCRAM_SHA_256_SASL_JAAS_CONFIG=scram",
		"KAFKA_LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG=loses", "KAFKA_LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG=plain"}})
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, "required", SSLClientAuth.Get(ListenerView(f, "EXT_SSL")))
	require.Equal(t, "scram", SASLJaasConfig.Get(MechanismView(ListenerView(f, "SASL_SSL"), "SCRAM-SHA-256")))
	require.Equal(t, "plain", SASLJaasConfig.Get(MechanismView(ListenerView(f, "SASL_SSL"), "PLAIN")))
}

func TestVariablesHaveTheEscapesOfAPropertiesFile(t *testing.T) {
	for value, want := range map[string]string{
		"a required \\\n    user_b=\"c\" \\\r\n\tuser_d=\"é\";": "a required user_b=\"c\" user_d=\"é\";",
		`a required \ user_b="c";\`:                             `a required  user_b="c";`, // YAML has folded the lines
		`-----\nAB\\nC\u00e9\ud83d\ude00\u1`:                    "-----\nAB\\nCé😀\\u1",
	} {
		f, _, err := loadValues(t, secured, Sources{Environ: []string{"KAFKA_LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG=" + value, `KAFKA_BROKER_RACK=C:\data`}})
		require.NoError(t, err)
		require.Equal(t, want, f.Values()["listener.name.sasl_ssl.plain.sasl.jaas.config"])
		require.Equal(t, `C:\data`, BrokerRack.Get(f))
		f, _, err = loadValues(t, secured, Sources{Environ: []string{"KAFKA_SSL_KEYSTORE_KEY=" + value}, Container: true})
		require.NoError(t, err)
		require.Equal(t, want, SSLKeystoreKey.Get(f))
	}
}

func TestSettingsWhoseAbsenceCostsDataAreErrors(t *testing.T) {
	for _, setting := range []string{"remote.log.storage.system.enable=true", "group.share.persister.class.name=com.example.Persister"} {
		_, _, err := loadValues(t, stock+setting, Sources{})
		key, _, _ := strings.Cut(setting, "=")
		require.ErrorContains(t, err, key)
	}
}

var bitnamiNode = []string{"KAFKA_CFG_NODE_ID=0", "KAFKA_NODE_ID=5", "KAFKA_CFG_PROCESS_ROLES=controller,broker", "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093",
	"KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_CFG_LISTENERS=SASL_SSL://:9092,CONTROLLER://:9093,MTLS://:9094",
	"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,MTLS:SSL", "KAFKA_CFG_INTER_BROKER_LISTENER_NAME=SASL_SSL",
	"KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN", "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-256",
	"KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-256", "KAFKA_CFG_AUTHORIZER_CLASS_NAME=" + standardAuthorizer, "KAFKA_TLS_SASL_SSL_CLIENT_AUTH=none"}

func TestTheVariablesOfBitnamisImageSecureANode(t *testing.T) {
	disk := mounted(t, map[string]string{"/run/secrets/passwords": "a1,b\"2\n", "/bitnami/kafka/config/certs/kafka.keystore.jks": "",
		"/opt/bitnami/kafka/config/certs/kafka.truststore.jks": ""})
	f, warnings, err := LoadFrom(Sources{FS: disk, Container: true, Strict: true, Environ: slices.Concat(bitnamiNode, []string{
		"KAFKA_CLIENT_USERS=alice,bob", "KAFKA_CLIENT_PASSWORDS_FILE=/run/secrets/passwords", "KAFKA_CONTROLLER_PASSWORD=c3", "KAFKA_INTER_BROKER_USER=node",
		"KAFKA_INTER_BROKER_PASSWORD=n4", "KAFKA_CERTIFICATE_PASSWORD=store", "KAFKA_KRAFT_CLUSTER_ID=abc"})})
	require.NoError(t, err)
	require.Empty(t, warnings)
	const plain = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	require.Subset(t, f.Values(), map[string]string{
		"node.id": "0", "log.dirs": "/bitnami/kafka/data", "authorizer.class.name": standardAuthorizer, "ssl.client.auth": "required",
		"ssl.keystore.location": "/bitnami/kafka/config/certs/kafka.keystore.jks", "ssl.keystore.password": "store",
		"ssl.truststore.location":                          "/opt/bitnami/kafka/config/certs/kafka.truststore.jks",
		"listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
		"listener.name.controller.plain.sasl.jaas.config":  plain + `username="controller_user" password="c3" "user_controller_user"="c3";`,
		"listener.name.sasl_ssl.plain.sasl.jaas.config":    plain + `username="node" password="n4" "user_alice"="a1" "user_bob"="b\"2" "user_node"="n4";`,
	})
	require.Equal(t, Format{ClusterID: "abc", Scram: []string{"SCRAM-SHA-256=[name=alice,password=a1]", `SCRAM-SHA-256=[name=bob,password=b"2]`,
		"SCRAM-SHA-256=[name=node,password=n4]"}}, f.Format())
}

func TestTheDefaultPasswordsOfBitnamisImageAreWarnings(t *testing.T) {
	disk := mounted(t, map[string]string{"/bitnami/kafka/config/certs/kafka.keystore.pem": "chain", "/bitnami/kafka/config/certs/kafka.keystore.key": "key"})
	f, warnings, err := LoadFrom(Sources{FS: disk, Container: true, Environ: slices.Concat(bitnamiNode, []string{"KAFKA_TLS_TYPE=PEM"})})
	require.NoError(t, err)
	require.Len(t, warnings, 3)
	require.Contains(t, warnings[0].Message, "KAFKA_CLIENT_PASSWORDS is not set")
	require.Subset(t, f.Values(), map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.key": "key", "ssl.keystore.certificate.chain": "chain"})
}

func TestWhatBitnamisImageDoesWithAShellIsRejected(t *testing.T) {
	for _, variable := range []string{"KAFKA_NODE_ID_COMMAND=hostname", "KAFKA_EXTRA_FLAGS=--override", "KAFKA_SKIP_KRAFT_STORAGE_INIT=true",
		"KAFKA_CLIENT_PASSWORDS=a,b", "KAFKA_CLIENT_PASSWORDS_FILE=/missing", "KAFKA_TLS_TYPE=DER"} {
		_, _, err := LoadFrom(Sources{FS: vfs.NewMem(), Container: true, Environ: slices.Concat(bitnamiNode, []string{variable})})
		name, _, _ := strings.Cut(variable, "=")
		require.ErrorContains(t, err, name)
	}
	_, _, err := LoadFrom(Sources{FS: mounted(t, map[string]string{"/docker-entrypoint-initdb.d/acls.sh": ""}), Container: true, Environ: bitnamiNode})
	require.ErrorContains(t, err, "/docker-entrypoint-initdb.d")
}

// requireFinding checks that a container starts with a warning that contains want, which is an error with Strict. If want is "",
// it checks that there is no finding.
func requireFinding(t *testing.T, want string, files map[string]string, environ ...string) *File {
	t.Helper()
	s := Sources{FS: mounted(t, files), Container: true, Environ: environ}
	f, warnings, err := LoadFrom(s)
	require.NoError(t, err, want)
	s.Strict = true
	_, _, strict := LoadFrom(s)
	if want == "" {
		require.NoError(t, strict)
		return f
	}
	require.Error(t, strict, want)
	require.True(t, slices.ContainsFunc(warnings, func(w Warning) bool { return strings.Contains(w.Message, want) }), "%s: %v", want, warnings)
	return f
}

// saslNode returns the variables of a node whose only SASL listener is EXT, followed by more.
func saslNode(prefix string, more ...string) (environ []string) {
	for _, v := range []string{"NODE_ID=1", "PROCESS_ROLES=broker,controller", "CONTROLLER_QUORUM_VOTERS=1@localhost:9093",
		"CONTROLLER_LISTENER_NAMES=CONTROLLER", "LISTENERS=EXT://:9092,CONTROLLER://localhost:9093,INT://localhost:9094", "INTER_BROKER_LISTENER_NAME=INT",
		"LISTENER_SECURITY_PROTOCOL_MAP=EXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,INT:PLAINTEXT", "SASL_ENABLED_MECHANISMS=PLAIN,SCRAM-SHA-256"} {
		environ = append(environ, prefix+v)
	}
	return append(environ, more...)
}

const (
	jaasOption = "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas"
	jaasUsers  = ` { a.PlainLoginModule required password="}//" user_a="a"; };`
)

func TestAJAASSectionThatNoListenerReadsIsAFinding(t *testing.T) {
	const plainLine, scramLine = "KAFKA_LISTENER_NAME_EXT_PLAIN_SASL_JAAS_CONFIG=x", "KAFKA_LISTENER_NAME_EXT_SCRAM___SHA___256_SASL_JAAS_CONFIG=x"
	for _, c := range []struct {
		want, more string
		environ    []string
	}{
		{"", "KafkaClient" + jaasUsers + "// int.KafkaServer {};\n/* x.KafkaServer\n{}; */", nil},
		{"int.KafkaServer in /jaas has no effect: the listener INT uses PLAINTEXT", "int.KafkaServer" + jaasUsers, nil},
		{"extt.KafkaServer in /jaas has no effect: this node reads only", "extt.KafkaServer" + jaasUsers, nil},
		{"EXT.KafkaServer in /jaas has no effect: this node reads only", "EXT.KafkaServer" + jaasUsers, nil},
		{"ext.KafkaServer in /jaas has no effect: it is empty", "ext.KafkaServer {};", nil},
		{"each SASL listener has a section of its own", "ext.KafkaServer" + jaasUsers, nil},
		{"listener.name.ext.plain.sasl.jaas.config overrides it", "", []string{plainLine, scramLine}},
		{"users of KafkaServer in /jaas has no effect: listener.name.ext.plain.sasl.jaas.config overrides it", "", []string{plainLine}},
		{"does not include PLAIN", "", []string{"KAFKA_LISTENER_NAME_EXT_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256"}},
		{"", "", []string{scramLine}},
	} {
		requireFinding(t, c.want, map[string]string{"/jaas": "KafkaServer" + jaasUsers + c.more}, saslNode("KAFKA_", append(c.environ, jaasOption)...)...)
	}
	requireFinding(t, "", map[string]string{"/jaas": "ext.KafkaServer" + jaasUsers}, saslNode("KAFKA_", jaasOption)...)
}

func TestUnusedUsersOfBitnamisImageAreFindings(t *testing.T) {
	const own = "/bitnami/kafka/config/kafka_jaas.conf"
	node := func(more ...string) []string {
		return saslNode("KAFKA_CFG_", append(more, "KAFKA_CLIENT_PASSWORDS=b")...)
	}
	requireFinding(t, "", nil, node("KAFKA_CLIENT_USERS=b")...)
	for _, name := range []string{"KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD", "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD"} {
		requireFinding(t, name+" has no effect: no ", nil, node(name+"=x")...)
		_, _, err := LoadFrom(Sources{FS: vfs.NewMem(), Container: true, Environ: []string{name + "=x"}})
		require.ErrorContains(t, err, "Dohle chose the listeners itself", name)
	}
	file := "KafkaServer" + jaasUsers
	requireFinding(t, "KAFKA_CLIENT_USERS has no effect on PLAIN: its users are those in "+own, map[string]string{own: file}, node("KAFKA_CLIENT_USERS=b")...)
	requireFinding(t, "those in listener.name.ext.plain.sasl.jaas.config", nil, node("KAFKA_CFG_LISTENER_NAME_EXT_PLAIN_SASL_JAAS_CONFIG=x")...)
	requireFinding(t, "KafkaServer in /jaas has no effect", map[string]string{"/jaas": file}, node(jaasOption)...)
	f := requireFinding(t, "The JAAS file /jaas has no effect", map[string]string{"/jaas": file, own: "KafkaServer { other; };"}, node(jaasOption)...)
	require.Equal(t, own, f.Java().JAASFile())
	requireFinding(t, "", map[string]string{"/jaas": file, own: file}, saslNode("KAFKA_CFG_", jaasOption, "KAFKA_CFG_LISTENER_NAME_EXT_SASL_ENABLED_MECHANISMS=PLAIN")...)
}

func TestAMountedPropertiesFileIsReadOrReported(t *testing.T) {
	read := []string{defaultFile, bitnamiMounted + "/server.properties", bitnamiConfig + "/server.properties"}
	for _, path := range plausibleFiles {
		for _, text := range []string{"listeners=SASL_SSL://:9092\ninter.broker.listener.name=SASL_SSL", "authorizer.class.name=" + standardAuthorizer} {
			f, _, err := LoadFrom(Sources{FS: mounted(t, map[string]string{path: text}), Container: true})
			if key, _, _ := strings.Cut(text, "="); slices.Contains(read, path) {
				require.NoError(t, err, path)
				require.Regexp(t, "SASL_SSL|Authorizer", f.Values()[key], path)
			} else {
				require.ErrorContains(t, err, path+" has no effect")
			}
			requireFinding(t, path+" has no effect", map[string]string{path: text, ContainerFile: "listeners=PLAINTEXT://:9092"})
		}
		_, warnings, err := LoadFrom(Sources{FS: mounted(t, map[string]string{path: "num.partitions=2", ContainerFile: ""}), Container: true, Strict: true})
		require.NoError(t, err, "no security is lost")
		require.Len(t, warnings, 1, path)
	}
	requireFinding(t, defaultFile+" has no effect", map[string]string{defaultFile: "super.users=User:a"}, "KAFKA_LISTENERS=PLAINTEXT://:9092")
	_, warnings, err := LoadFrom(Sources{FS: mounted(t, map[string]string{formatFile: "log.dirs=" + ContainerData}), Container: true, Environ: []string{"KAFKA_LOG_DIRS=/data"}})
	require.NoError(t, err)
	require.Empty(t, warnings, "the image has this file")
}
