package config

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
)

// Paths and defaults of Bitnami's image.
const (
	bitnamiData     = "/bitnami/kafka/data"
	bitnamiMounted  = "/bitnami/kafka/config"
	bitnamiConfig   = "/opt/bitnami/kafka/config"
	bitnamiScripts  = "/docker-entrypoint-initdb.d"
	bitnamiPassword = "bitnami"
)

// bitnamiVariable matches the environment variables of Bitnami's image that are not Kafka configs. With the suffix _FILE, a
// variable names a file that contains the value.
var bitnamiVariable = regexp.MustCompile(`^(KAFKA_(?:CLIENT_(?:USERS|PASSWORDS|LISTENER_NAME|SASL_MECHANISM)|(?:INTER_BROKER|CONTROLLER)_(?:USER|PASSWORD)|` +
	`CERTIFICATE_PASSWORD|TLS_(?:TYPE|TRUSTSTORE_FILE|(?:\w+_)?CLIENT_AUTH)|(?:KRAFT_)?CLUSTER_ID|INITIAL_CONTROLLERS|ENABLE_KRAFT|MOUNTED_CONF_DIR|` +
	`SKIP_KRAFT_STORAGE_INIT|EXTRA_FLAGS|\w+_COMMAND)|BROKER_ID_COMMAND)(_FILE)?$`)

// bitnami translates the variables and mounted files of Bitnami's image (bitnami/kafka) into configs.
type bitnami struct {
	variables map[string]string // those that bitnamiVariable matches and that are not empty
	disk      vfs.FS
}

// readBitnami returns nil unless the container is configured for Bitnami's image: by a KAFKA_CFG_* variable, by one of that
// image's variables for users and certificates, or by a server.properties in one of its config directories. It returns an
// error for what only that image's shell scripts can do: *_COMMAND, KAFKA_EXTRA_FLAGS, skipping the format step, and init scripts.
func readBitnami(variables map[string]string, disk vfs.FS) (*bitnami, error) {
	b := &bitnami{variables: map[string]string{}, disk: disk}
	detected := false
	for _, name := range slices.Sorted(maps.Keys(variables)) { // sorted, so X_FILE comes after X and overrides it
		m, value := bitnamiVariable.FindStringSubmatch(name), variables[name]
		detected = detected || strings.HasPrefix(name, "KAFKA_CFG_") || m != nil && m[1] != "KAFKA_CLUSTER_ID" // KAFKA_CLUSTER_ID is also used with other images
		if m == nil || value == "" {
			continue
		}
		if m[2] != "" {
			text, err := vfs.ReadRegularFile(disk, value, MaxFileSize)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			value = strings.TrimRight(string(text), "\n")
		}
		b.variables[m[1]] = value
	}
	if !detected && b.find("server.properties") == "" {
		return nil, nil
	}
	for _, name := range slices.Sorted(maps.Keys(b.variables)) {
		off := slices.Contains([]string{"false", "no", "0"}, strings.ToLower(b.variables[name]))
		if strings.HasSuffix(name, "_COMMAND") || name == "KAFKA_EXTRA_FLAGS" || name == "KAFKA_SKIP_KRAFT_STORAGE_INIT" && !off {
			return nil, invalid(name + " of Bitnami's image is not supported: remove it, and set the configs by KAFKA_CFG_* variables.")
		}
	}
	if scripts, _ := disk.ReadDir(bitnamiScripts); len(scripts) > 0 { // they may create ACLs
		return nil, invalid("The scripts in " + bitnamiScripts + " are not supported: run them in another container, and remove the mount.")
	}
	return b, nil
}

// find returns the path of the first of these files that is mounted, "" if there is none.
func (b *bitnami) find(names ...string) string {
	for _, name := range names {
		for _, dir := range []string{cmp.Or(b.variables["KAFKA_MOUNTED_CONF_DIR"], bitnamiMounted), bitnamiConfig} {
			if _, err := b.disk.Stat(path.Join(dir, name)); err == nil {
				return path.Join(dir, name)
			}
		}
	}
	return ""
}

// addDefaults adds the defaults from the server.properties of Bitnami's image for configs that are not set.
func (b *bitnami) addDefaults(values map[string]string) {
	if _, set := values["log.dir"]; !set {
		setDefault(values, "log.dirs", bitnamiData)
	}
	for _, key := range []string{"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
		"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr"} {
		setDefault(values, key, "1")
	}
}

func setDefault(values map[string]string, key, value string) {
	if _, set := values[key]; !set {
		values[key] = value
	}
}

// secure adds the certificate and user configs that the listeners in values need, keeping configs that are already set. It
// returns the options for formatting the volume, and warnings about ineffective security variables and default passwords.
func (b *bitnami) secure(values map[string]string) (format Format, ineffective []Warning, err error) {
	f := &File{values: values}
	protocols := f.protocolsInUse()
	for _, name := range slices.Sorted(maps.Keys(b.variables)) {
		what := featureSASL
		if strings.HasPrefix(name, "KAFKA_TLS_") || name == "KAFKA_CERTIFICATE_PASSWORD" {
			what = featureTLS
		} else if passwordVariable(name) == "" {
			continue
		}
		if !anyUses(protocols, what) && b.variables[name] != "none" {
			ineffective = append(ineffective, noEffect(noListenerUses(what), name))
		}
	}
	if anyUses(protocols, featureTLS) {
		if err := b.addCertificates(values, protocols); err != nil {
			return format, nil, err
		}
	}
	if anyUses(protocols, featureSASL) {
		var more []Warning
		if format.Scram, more, err = b.addUsers(f, protocols); err != nil {
			return format, nil, err
		}
		ineffective = append(ineffective, more...)
	}
	format.ClusterID = cmp.Or(b.variables["KAFKA_CLUSTER_ID"], b.variables["KAFKA_KRAFT_CLUSTER_ID"])
	if strings.Contains(values["process.roles"], "controller") && values["controller.quorum.voters"] == "" {
		format.InitialControllers = b.variables["KAFKA_INITIAL_CONTROLLERS"]
		format.NoInitialControllers = format.InitialControllers == ""
	}
	return format, ineffective, nil
}

func (b *bitnami) addCertificates(values, protocols map[string]string) error {
	for name, value := range b.variables {
		if listener, ok := strings.CutSuffix(strings.TrimPrefix(name, "KAFKA_TLS_"), "_CLIENT_AUTH"); ok {
			setDefault(values, listenerPrefix(listener)+"ssl.client.auth", value)
		}
	}
	if auth := b.variables["KAFKA_TLS_CLIENT_AUTH"]; auth != "" || slices.Contains(slices.Collect(maps.Values(protocols)), "SSL") {
		setDefault(values, "ssl.client.auth", cmp.Or(auth, "required"))
	}
	kind, password := strings.ToUpper(cmp.Or(b.variables["KAFKA_TLS_TYPE"], "JKS")), b.variables["KAFKA_CERTIFICATE_PASSWORD"]
	if kind != "JKS" && kind != "PEM" {
		return invalid("KAFKA_TLS_TYPE is " + kind + "; it must be JKS or PEM.")
	}
	ending := "." + strings.ToLower(kind)
	for _, store := range []struct{ key, file string }{
		{"ssl.keystore", b.find("certs/kafka.keystore" + ending)},
		{"ssl.truststore", cmp.Or(b.variables["KAFKA_TLS_TRUSTSTORE_FILE"], b.find("certs/kafka.truststore"+ending))},
	} {
		if store.file == "" || values[store.key+".key"] != "" || values[store.key+".certificates"] != "" {
			continue // the listener reports the missing store later
		}
		setDefault(values, store.key+".type", kind)
		if kind == "JKS" && password != "" {
			setDefault(values, store.key+".password", password)
		}
		if kind == "JKS" || store.key == "ssl.truststore" || values["ssl.keystore.location"] != "" {
			setDefault(values, store.key+".location", store.file)
			continue
		}
		for key, file := range map[string]string{"ssl.keystore.certificate.chain": store.file, "ssl.keystore.key": path.Dir(store.file) + "/kafka.keystore.key"} {
			text, err := vfs.ReadRegularFile(b.disk, file, MaxFileSize)
			if err != nil {
				return fmt.Errorf("KAFKA_TLS_TYPE=PEM: %w", err)
			}
			values[key] = string(text)
		}
	}
	if password != "" {
		setDefault(values, "ssl.key.password", password)
	}
	return nil
}

// passwordVariable returns the variable with the passwords that belong to a variable with users or passwords; "" for any other.
func passwordVariable(name string) string {
	switch name = strings.Replace(name, "_USER", "_PASSWORD", 1); name {
	case "KAFKA_CLIENT_PASSWORDS", "KAFKA_CONTROLLER_PASSWORD", "KAFKA_INTER_BROKER_PASSWORD":
		return name
	}
	return ""
}

// addUsers writes the JAAS lines of the SASL listeners, unless a JAAS file is mounted. It returns the SCRAM credentials, and
// a finding for each password that was left at the image's default and each variable with users that is not used.
func (b *bitnami) addUsers(f *File, protocols map[string]string) (scram []string, findings []Warning, err error) {
	list := func(name, otherwise string) []string {
		return strings.FieldsFunc(cmp.Or(b.variables[name], otherwise), func(r rune) bool { return strings.ContainsRune(",; ", r) })
	}
	names, passwords := list("KAFKA_CLIENT_USERS", "user"), list("KAFKA_CLIENT_PASSWORDS", bitnamiPassword)
	if len(names) != len(passwords) {
		return nil, nil, invalid(fmt.Sprintf("KAFKA_CLIENT_USERS has %d entries, and KAFKA_CLIENT_PASSWORDS has %d.", len(names), len(passwords)))
	}
	var clients []account
	for i, name := range names {
		clients = append(clients, account{name, passwords[i]})
	}
	setDefault(f.values, "sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
	inter, _ := f.InterBrokerListener() // validate reports the error
	jaasFile := b.find("kafka_jaas.conf")
	plain := map[string]bool{}          // variables whose users PLAIN accepts on some listener
	replacedBy := map[string]string{}   // by variable: what has the users of PLAIN instead on some listener
	defaults := map[string]bool{}       // for each variable in use, whether it has its default
	credentials := map[string]account{} // by mechanism and user
	for _, listener := range slices.Sorted(maps.Keys(protocols)) {
		if !uses(protocols[listener], featureSASL) {
			continue
		}
		users := map[string][]account{"KAFKA_CLIENT_PASSWORDS": clients} // by the variable with their passwords
		var own account
		switch {
		case slices.Contains(splitList(strings.ToUpper(f.values["controller.listener.names"])), listener):
			own = account{cmp.Or(b.variables["KAFKA_CONTROLLER_USER"], "controller_user"), cmp.Or(b.variables["KAFKA_CONTROLLER_PASSWORD"], bitnamiPassword)}
			users = map[string][]account{"KAFKA_CONTROLLER_PASSWORD": {own}}
			setDefault(f.values, listenerPrefix(listener)+"sasl.enabled.mechanisms", SASLMechanismControllerProtocol.Get(f))
		case listener == inter:
			own = account{cmp.Or(b.variables["KAFKA_INTER_BROKER_USER"], "user"), cmp.Or(b.variables["KAFKA_INTER_BROKER_PASSWORD"], bitnamiPassword)}
			users["KAFKA_INTER_BROKER_PASSWORD"] = []account{own}
		}
		var all []account // the node's own account comes last, so it overrides a client with the same name
		for _, variable := range slices.Sorted(maps.Keys(users)) {
			all = append(all, users[variable]...)
		}
		for _, mechanism := range SASLEnabledMechanisms.Get(ListenerView(f, listener)) {
			key := listenerPrefix(listener) + strings.ToLower(mechanism) + ".sasl.jaas.config"
			_, set := f.values[key]
			isScram := strings.HasPrefix(mechanism, "SCRAM-")
			if mechanism == "PLAIN" {
				for variable := range users {
					if set {
						replacedBy[variable] = key
					} else if jaasFile != "" {
						replacedBy[variable] = jaasFile
					} else {
						plain[variable] = true
					}
				}
			}
			if !isScram && (mechanism != "PLAIN" || set || jaasFile != "") {
				continue
			}
			if jaasFile == "" {
				setDefault(f.values, key, jaasLine(mechanism, own, all...))
			}
			for variable := range users {
				defaults[variable] = b.variables[variable] == ""
			}
			for _, u := range all {
				if id := mechanism + "=[name=" + u.name; isScram && (u == own || credentials[id].name == "") {
					credentials[id] = u
				}
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(credentials)) {
		scram = append(scram, id+",password="+credentials[id].password+"]")
	}
	for _, variable := range slices.Sorted(maps.Keys(defaults)) {
		if defaults[variable] {
			findings = append(findings, Warning{variable, variable + " is not set: anybody can authenticate with the default password of Bitnami's image."})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.variables)) {
		variable := passwordVariable(name)
		if _, used := defaults[variable]; variable == "" || plain[variable] {
			continue
		} else if other := replacedBy[variable]; other != "" {
			findings = append(findings, Warning{name, name + " has no effect on PLAIN: its users are those in " + other + "."})
		} else if !used {
			listener := map[string]string{"KAFKA_CLIENT_PASSWORDS": "client", "KAFKA_CONTROLLER_PASSWORD": "controller",
				"KAFKA_INTER_BROKER_PASSWORD": "inter-broker"}[variable]
			findings = append(findings, noEffect("no "+listener+" listener is configured for SASL with PLAIN or SCRAM (see listener.security.protocol.map)", name))
		}
	}
	return scram, findings, nil
}
