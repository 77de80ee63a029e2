package config

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
)

// Paths in Apache Kafka's container image, which Dohle's image also uses.
const (
	ContainerFile = "/mnt/shared/config/server.properties" // a mounted configuration; environment variables override it
	ContainerData = "/var/lib/kafka/data"                  // the volume of the log directory
	secretsDir    = "/etc/kafka/secrets/"                  // mounted stores and the files with their passwords
	defaultFile   = "/etc/kafka/docker/server.properties"  // read if there is neither ContainerFile nor a variable that sets a config
)

// formatFile is where Confluent's image writes its configuration. In Dohle's image it has only log.dirs, for kafka-storage.
const formatFile = "/etc/kafka/kafka.properties"

// plausibleFiles are the paths at which users of the Apache, Confluent and Bitnami images mount a broker's configuration. Those
// images ignore or overwrite most of them.
var plausibleFiles = []string{defaultFile, formatFile, "/etc/dohle/server.properties",
	"/mnt/shared/config/kraft/server.properties", "/mnt/shared/config/kafka.properties",
	"/mnt/shared/config/broker.properties", "/mnt/shared/config/controller.properties",
	"/etc/kafka/server.properties", "/etc/kafka/kraft/server.properties",
	"/opt/kafka/config/server.properties", "/opt/kafka/config/kraft/server.properties",
	bitnamiMounted + "/server.properties", bitnamiMounted + "/kraft/server.properties", "/bitnami/kafka/conf/server.properties",
	bitnamiConfig + "/server.properties", bitnamiConfig + "/kraft/server.properties", "/opt/bitnami/kafka/conf/server.properties"}

// Format holds the options for formatting an empty volume that a container's variables imply, apart from CLUSTER_ID and
// STORAGE_FORMAT_ARGS. The fields correspond to flags of kafka-storage format.
type Format struct {
	ClusterID            string
	Scram                []string
	InitialControllers   string
	NoInitialControllers bool
}

// Format returns the format options implied by the variables of Bitnami's image, or the zero value for any other configuration.
func (f *File) Format() Format { return f.format }

// detectImage detects whether the container is configured for Bitnami's image, and locates the mounted properties file.
func (l *loader) detectImage() (err error) {
	if l.bitnami, err = readBitnami(l.environ, l.FS); err != nil || l.Path != "" {
		return err
	}
	if _, err := l.FS.Stat(ContainerFile); !errors.Is(err, fs.ErrNotExist) {
		l.Path = ContainerFile
	} else if l.bitnami != nil {
		l.Path = l.bitnami.find("server.properties")
	} else if configs, _ := parseEnviron(l.Environ); len(configs) == 0 {
		if _, err := l.FS.Stat(defaultFile); err == nil {
			l.Path = defaultFile
		}
	}
	return nil
}

// completeForContainer adds defaults for the configs that a node in a container needs, so that it starts with no variables at
// all, or with advertised.listeners alone:
//
//   - log.dirs is the volume,
//   - a node without process.roles is a single-node cluster, with the development profile,
//   - a controller without quorum configs is the only voter.
//
// Values that were set are kept, except that the controller listener is added to listeners if it is missing.
func (l *loader) completeForContainer() (err error) {
	values := l.values
	if err := readSecrets(values, l.FS); err != nil {
		return err
	}
	if l.bitnami != nil {
		l.bitnami.addDefaults(values)
	}
	if !l.isSet("log.dir") {
		setDefault(values, "log.dirs", ContainerData)
	}
	alone := !l.isSet("process.roles")
	if alone {
		l.completeSingleNode()
	}
	if _, port := controllerListener(values); port != "" && !l.isSet("controller.quorum.voters", "controller.quorum.bootstrap.servers", "dohle.discovery.seeds") {
		values["controller.quorum.voters"] = cmp.Or(values["node.id"], values["broker.id"]) + "@localhost:" + port
		if !alone {
			l.warnings = append(l.warnings, Warning{"controller.quorum.voters", "controller.quorum.voters is not set: this node runs " +
				"as a single-node cluster"})
		}
	}
	if l.bitnami != nil {
		l.format, l.ineffective, err = l.bitnami.secure(values)
	}
	return err
}

func (l *loader) isSet(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { _, ok := l.values[key]; return ok })
}

// completeSingleNode makes the node a broker with its own controller, which only the node itself reaches.
func (l *loader) completeSingleNode() {
	values := l.values
	if !l.isSet("broker.id") {
		setDefault(values, "node.id", "1")
	}
	if !l.isSet("listeners") {
		values["listeners"] = "PLAINTEXT://:9092"
		setDefault(values, "advertised.listeners", "PLAINTEXT://localhost:9092")
		l.Own.Client = true
	}
	values["process.roles"] = "broker,controller"
	setDefault(values, "controller.listener.names", "CONTROLLER")
	name, port := controllerListener(values)
	if port == "" {
		values["listeners"] += "," + name + "://localhost:29093"
	}
	l.Own.Internal = []string{strings.ToUpper(name)}
	if !l.isSet("controller.quorum.bootstrap.servers", "dohle.discovery.seeds") && !strings.Contains(values["controller.quorum.voters"], ",") {
		l.Own.Password = rand.Text() // no other process needs to know it
	}
	for key, value := range DevProfile(1) {
		setDefault(values, key, value)
	}
}

// readSecrets translates image-only variables, such as KAFKA_SSL_KEYSTORE_FILENAME and KAFKA_SSL_KEYSTORE_CREDENTIALS, into the
// location and password configs. They name files in secretsDir: a store, and a file that contains its password.
func readSecrets(values map[string]string, disk vfs.FS) error {
	for _, store := range []string{"ssl.keystore", "ssl.key", "ssl.truststore"} {
		if name, given := values[store+".filename"]; given {
			values[store+".location"] = secretsDir + name
		}
		if name, given := values[store+".credentials"]; given {
			password, err := vfs.ReadFile(disk, secretsDir+name, MaxFileSize)
			if err != nil {
				return fmt.Errorf("%s: %w", VariableName(store+".credentials"), err)
			}
			values[store+".password"] = strings.TrimRight(string(password), "\n")
		}
		delete(values, store+".filename")
		delete(values, store+".credentials")
	}
	return nil
}

// controllerListener returns the name of the first controller listener, and the port that listeners has for it; "" if
// it has none.
func controllerListener(values map[string]string) (name, port string) {
	name, _, _ = strings.Cut(values["controller.listener.names"], ",")
	for _, l := range splitList(values["listeners"]) {
		if m := listenerURI.FindStringSubmatch(l); m != nil && strings.EqualFold(m[1], name) {
			port = m[3]
		}
	}
	return name, port
}
