package config

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/dohle-io/dohle/internal/vfs"
)

func TestAContainerStartsWithWhateverVariablesAreSet(t *testing.T) {
	for name, c := range map[string]struct {
		environ                       []string
		listeners, advertised, voters string
		warnings                      int
	}{
		"none": {nil, "PLAINTEXT://:9092,CONTROLLER://localhost:29093", "PLAINTEXT://localhost:9092", "1@localhost:29093", 0},
		"its address": {[]string{"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092"},
			"PLAINTEXT://0.0.0.0:9092,CONTROLLER://localhost:29093", "PLAINTEXT://kafka:9092", "1@localhost:29093", 0},
		"those of a broker with ZooKeeper": {[]string{"KAFKA_BROKER_ID=7", "KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092",
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT", "KAFKA_INTER_BROKER_LISTENER_NAME=BROKER",
			"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:1234,BROKER://kafka:9092", "KAFKA_ZOOKEEPER_CONNECT=localhost:2181"},
			"PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://localhost:29093", "PLAINTEXT://localhost:1234,BROKER://kafka:9092", "7@localhost:29093", 1},
		"all but the quorum": {[]string{"KAFKA_NODE_ID=3", "KAFKA_BROKER_ID=3", "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
			"KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9094", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092"},
			"PLAINTEXT://:9092,CONTROLLER://:9094", "PLAINTEXT://kafka:9092", "3@localhost:9094", 1},
	} {
		f, warnings, err := LoadFrom(Sources{Environ: c.environ, Container: true})
		require.NoError(t, err, name)
		require.Len(t, warnings, c.warnings, name)
		values := f.Values()
		require.Equal(t, c.listeners, values["listeners"], name)
		require.Equal(t, c.advertised, values["advertised.listeners"], name)
		require.Equal(t, c.voters, values["controller.quorum.voters"], name)
		require.Equal(t, []string{ContainerData}, f.LogDirs(), name)
	}
}

func TestAContainerChangesNothingThatIsSet(t *testing.T) {
	text := "process.roles=broker\nnode.id=4\ncontroller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=a:9093\nlog.dir=/data\n"
	plain, _, err := load(t, text, Sources{})
	require.NoError(t, err)
	f, warnings, err := load(t, text, Sources{Container: true})
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, plain.Values(), f.Values())
}

func TestStoresOfAContainerAreMounted(t *testing.T) {
	disk := vfs.NewMem()
	require.NoError(t, disk.MkdirAll("/etc/kafka/secrets"))
	require.NoError(t, vfs.WriteFile(disk, "/etc/kafka/secrets/pw", []byte("secret\n"), false))
	environ := []string{"KAFKA_ADVERTISED_LISTENERS=SSL://kafka:9093", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SSL:SSL", "KAFKA_INTER_BROKER_LISTENER_NAME=SSL",
		"KAFKA_SSL_KEYSTORE_FILENAME=kafka.jks", "KAFKA_SSL_KEYSTORE_CREDENTIALS=pw", "KAFKA_SSL_KEY_CREDENTIALS=pw"}
	f, warnings, err := LoadFrom(Sources{FS: disk, Environ: environ, Container: true})
	require.NoError(t, err)
	require.Empty(t, warnings)
	require.Equal(t, "/etc/kafka/secrets/kafka.jks", SSLKeystoreLocation.Get(f))
	require.Equal(t, "secret", SSLKeystorePassword.Get(f))
	require.Equal(t, "secret", SSLKeyPassword.Get(f))

	_, _, err = LoadFrom(Sources{FS: disk, Environ: append(environ, "KAFKA_SSL_KEY_CREDENTIALS=none"), Container: true})
	require.ErrorContains(t, err, "KAFKA_SSL_KEY_CREDENTIALS: open /etc/kafka/secrets/none")
}

func TestAMapMayEndWithCommas(t *testing.T) {
	for _, protocols := range []string{"EXT:PLAINTEXT,CONTROLLER:PLAINTEXT,", "EXT:PLAINTEXT, ,"} {
		f, _, err := LoadFrom(Sources{FS: vfs.NewMem(), Container: true, Environ: []string{"KAFKA_LISTENERS=EXT://:9092", "KAFKA_INTER_BROKER_LISTENER_NAME=EXT",
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=" + protocols, "KAFKA_MAX_CONNECTIONS_PER_IP_OVERRIDES=127.0.0.1:5,"}})
		require.NoError(t, err, protocols)
		protocol, err := f.SecurityProtocol("CONTROLLER")
		require.NoError(t, err)
		require.Equal(t, "PLAINTEXT", protocol)
	}
	_, err := csvMap("key", "a:b,,c:d")
	require.ErrorContains(t, err, "begin 0, end -1, length 0")
}
