package config

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/dohle-io/dohle/internal/vfs"
)

// MaxFileSize limits the size of a properties file.
const MaxFileSize = 1 << 20

// File is the static configuration of a node: defaults, overridden by the properties file, the environment and explicit
// overrides. It is immutable. It implements View, as the configuration of a broker without dynamic configuration.
type File struct {
	values map[string]string // as written; broker.id and node.id are the same setting

	lastWith atomic.Pointer[storedLayers]
}

// Lookup implements View.
func (f *File) Lookup(name string) (string, Source, bool) {
	if s, ok := f.values[name]; ok {
		return s, SourceStatic, true
	}
	row := BrokerRow(name)
	if row == nil {
		row = DynamicRow(name)
	}
	if row == nil || row.Null {
		return "", SourceDefault, false
	}
	return row.Default, SourceDefault, true
}

// Values returns a copy of the keys that were set.
func (f *File) Values() map[string]string { return maps.Clone(f.values) }

// NoEffect lists the keys that are set and known to Kafka but do nothing in Dohle yet; sorted. The broker logs them in
// one line.
func (f *File) NoEffect() []string {
	var out []string
	for name := range f.values {
		row := BrokerRow(baseName(name))
		if row == nil || row.Effect() != "" || name == "broker.id" && f.values["node.id"] == f.values[name] {
			continue
		}
		out = append(out, name)
	}
	slices.Sort(out)
	return out
}

// Warning is a message about the configuration, logged at start.
type Warning struct {
	Key     string // the key it is about, "" if none
	Message string
}

// Sources are the inputs of LoadFrom, lowest layer first.
type Sources struct {
	FS        vfs.FS            // nil = the operating system's
	Base      map[string]string // a profile; shown like values of the file
	Path      string            // a properties file; "" = none
	Environ   []string          // NAME=value entries; those named KAFKA_* are keys, and a config provider may read all
	Fixed     []string          // keys that variables cannot set; if one tries, there is a warning
	Overrides []string          // key=value entries
	Strict    bool              // probable typos are errors: unknown keys and keys that are set twice
	Container bool              // add what a node in a container needs and nobody has set
}

// Load reads server.properties at path ("" = none), then the KAFKA_* variables of environ ("NAME=value" entries), then
// overrides ("key=value" entries); later layers win. The result is validated with Kafka's rules and error messages.
// With strict, probable typos (an unknown key, or one that is set twice) are errors instead of warnings.
func Load(path string, overrides []string, environ []string, strict bool) (*File, []Warning, error) {
	return LoadFrom(Sources{Path: path, Overrides: overrides, Environ: environ, Strict: strict})
}

// LoadFrom is Load with all its inputs.
func LoadFrom(s Sources) (*File, []Warning, error) {
	values := maps.Clone(s.Base)
	if values == nil {
		values = map[string]string{}
	}
	var warnings []Warning
	var repeated []string
	disk := s.FS
	if disk == nil {
		disk = vfs.OS
	}
	if s.Path != "" {
		data, err := vfs.ReadFile(disk, s.Path, MaxFileSize)
		if err != nil {
			return nil, nil, fmt.Errorf("the properties file can't be read: %w", err)
		}
		file, again, err := parseProperties(data)
		repeated = again
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", s.Path, err)
		}
		for _, key := range repeated {
			warnings = append(warnings, Warning{key, key + " stands more than once in " + s.Path + "; the last one counts: " + Shown(key, file[key])})
		}
		set(values, file)
	}
	environ, variables := parseEnviron(s.Environ)
	var ignored []string
	for _, key := range s.Fixed {
		if _, set := environ[key]; set {
			delete(environ, key)
			ignored = append(ignored, variables[key])
		}
	}
	if len(ignored) > 0 {
		warnings = append(warnings, Warning{Message: "Not used from the environment: " + strings.Join(ignored, ", ") + ". This command has flags for it, and --override."})
	}
	if _, given := values["listeners"]; !given {
		listenAsAdvertised(environ)
	}
	set(values, environ)
	overrides, err := parseOverrides(s.Overrides)
	if err != nil {
		return nil, nil, err
	}
	set(values, overrides)
	if s.Container {
		if err := readSecrets(values, disk); err != nil {
			return nil, warnings, err
		}
		warnings = append(warnings, completeForContainer(values)...)
	}
	if s.Strict && len(repeated) > 0 {
		return nil, warnings, invalid(warnings[0].Message)
	}
	if err := resolve(values, disk, s.Environ); err != nil {
		return nil, warnings, err
	}
	f, more, err := build(values, variables, s.Strict)
	return f, append(warnings, more...), err
}

// Shown returns a value for display. Passwords and the values of unknown keys are hidden.
func Shown(name, value string) string {
	for _, row := range []*Row{BrokerRow(baseName(name)), DynamicRow(name), TopicRow(name), GroupRow(name), ClientMetricsRow(name)} {
		if row != nil && !row.Sensitive() {
			return value
		}
	}
	return "(hidden)"
}

// set adds a layer to the values. node.id and broker.id are two names of one setting: a layer that sets one removes the
// other.
func set(values, layer map[string]string) {
	_, node := layer["node.id"]
	_, broker := layer["broker.id"]
	if node || broker {
		delete(values, "node.id")
		delete(values, "broker.id")
	}
	maps.Copy(values, layer)
}

// NewStatic returns a File with the given values, validated as Load does.
func NewStatic(values map[string]string) (*File, error) {
	f, _, err := build(maps.Clone(values), nil, false)
	return f, err
}

// Defaults returns a File in which nothing is set: every Key has its default. A node cannot start with it.
func Defaults() *File { return &File{values: map[string]string{}} }

// build validates values. variables maps a key to the environment variable that set it.
func build(values, variables map[string]string, strict bool) (*File, []Warning, error) {
	if values == nil {
		values = map[string]string{}
	}
	f := &File{values: values}
	warnings := f.unknownKeys(variables)
	if strict && len(warnings) > 0 {
		return nil, warnings, invalid(warnings[0].Message)
	}
	if err := f.checkProtection(); err != nil {
		return nil, warnings, err
	}
	more, err := f.validate()
	warnings = append(warnings, more...)
	if err != nil {
		return nil, warnings, withHelp(err)
	}
	return f, warnings, nil
}

// validate checks all of Kafka's rules.
func (f *File) validate() ([]Warning, error) {
	node, hasNode := f.values["node.id"]
	broker, hasBroker := f.values["broker.id"]
	switch {
	case hasNode && !hasBroker:
		f.values["broker.id"] = node
	case hasBroker && !hasNode:
		f.values["node.id"] = broker
	}
	if err := f.checkValues(); err != nil {
		return nil, err
	}
	return f.checkTogether()
}

// unknownKeys warns of keys that neither Kafka nor its built-in plug-ins have. Kafka itself ignores them silently.
func (f *File) unknownKeys(variables map[string]string) []Warning {
	var out []Warning
	for _, name := range slices.Sorted(maps.Keys(f.values)) {
		spellings := f.listenerKeys(name)
		if known(name) || slices.Contains(spellings, name) {
			continue
		}
		msg := "Unknown configuration key: " + name
		if v, ok := variables[name]; ok {
			msg += " (" + v + " in the environment)"
		}
		keys := iter.Seq[string](brokerKeys)
		if len(spellings) > 0 {
			msg += " names no listener or mechanism of this node"
			keys = slices.Values(spellings)
		}
		out = append(out, Warning{name, msg + didYouMean(name, keys)})
	}
	return out
}

// brokerKeys yields the names of all broker keys.
func brokerKeys(yield func(string) bool) {
	for i := range brokerRows {
		if !yield(brokerRows[i].Name) {
			return
		}
	}
}

// known reports whether name is a declared key, or one that a built-in plug-in reads.
func known(name string) bool {
	if BrokerRow(name) != nil || DynamicRow(name) != nil {
		return true
	}
	switch name {
	case "super.users", "allow.everyone.if.no.acl.found":
		return true
	}
	for _, prefix := range []string{"rsm.config.", "rlmm.config.", "config.providers."} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// mechanismKeys may have a prefix with a listener and a SASL mechanism.
var mechanismKeys = []string{"sasl.jaas.config", "sasl.login.callback.handler.class", "sasl.login.class", "sasl.server.callback.handler.class",
	"connections.max.reauth.ms"}

// baseName removes the prefix listener.name.<listener>. or listener.name.<listener>.<mechanism>. from a name, if it has
// one.
func baseName(name string) string {
	rest, ok := strings.CutPrefix(name, "listener.name.")
	if !ok {
		return name
	}
	_, base, ok := strings.Cut(rest, ".")
	if !ok {
		return name
	}
	for _, key := range mechanismKeys {
		if strings.HasSuffix(base, key) {
			return key
		}
	}
	return base
}

// checkValues checks every value by its row's type and rule, and that keys without a default are set.
func (f *File) checkValues() error {
	for _, rows := range [][]Row{brokerRows, ownRows} {
		for i := range rows {
			row := &rows[i]
			if text, ok := f.values[row.Name]; ok {
				if err := checkValue(row, text); err != nil {
					return err
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.values)) {
		if row := prefixedRow(name); row != nil {
			own := *row
			own.Name = name
			if err := checkValue(&own, f.values[name]); err != nil {
				return err
			}
		}
	}
	for _, name := range []string{"process.roles", "node.id", "controller.listener.names"} {
		if _, ok := f.values[name]; !ok {
			return invalid("Missing required configuration \"" + name + "\" which has no default value.")
		}
	}
	return nil
}

// standardAuthorizer is the authorizer that Kafka brings.
const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// checkProtection refuses settings that ask for what can't be had, so that no node runs unprotected by mistake.
func (f *File) checkProtection() error {
	if name := AuthorizerClassName.Get(f); name != "" && name != standardAuthorizer {
		return invalid("authorizer.class.name is set to " + name + ", but Dohle runs no Java classes. It does not start rather than allow everything: " +
			"it may be " + standardAuthorizer + ".")
	}
	return nil
}
