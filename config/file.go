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
	java   JavaProperties
	format Format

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
	Strict    bool              // unknown keys, keys that are set twice and ineffective security settings are errors
	Container bool              // add the defaults for a node in a container; Path is then the mounted file
	Own       OwnListeners      // the listeners in Base that Dohle has added
}

// Load reads server.properties at path ("" = none), then the KAFKA_* variables of environ ("NAME=value" entries), then
// overrides ("key=value" entries); later layers win. The result is validated with Kafka's rules and error messages.
// With strict, probable typos (an unknown key, or one that is set twice) and security settings without effect are errors instead of warnings.
func Load(path string, overrides []string, environ []string, strict bool) (*File, []Warning, error) {
	return LoadFrom(Sources{Path: path, Overrides: overrides, Environ: environ, Strict: strict})
}

// LoadFrom is like Load, with all inputs given in s. It returns the warnings even with an error, because they may explain it.
func LoadFrom(s Sources) (*File, []Warning, error) {
	if s.FS == nil {
		s.FS = vfs.OS
	}
	l := loader{Sources: s, values: map[string]string{}, environ: environMap(s.Environ)}
	steps := []func() error{l.readLayers, l.resolve}
	if s.Container {
		steps = []func() error{l.detectImage, l.readLayers, l.completeForContainer, l.resolve}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return nil, l.warnings, err
		}
	}
	f, err := l.build()
	return f, l.warnings, err
}

// A loader holds the state of one LoadFrom call.
type loader struct {
	Sources
	environ   map[string]string // all variables, by name
	values    map[string]string
	given     map[string]string // values, without those for Dohle's own listeners
	variables map[string]string // the name of the variable that set a key, by key
	bitnami   *bitnami          // nil unless the container is configured for that image
	format    Format

	warnings    []Warning
	ineffective []Warning // see audit
}

// readLayers merges the profile, the file, the environment and the overrides.
func (l *loader) readLayers() error {
	set(l.values, l.Base)
	if l.Path != "" {
		data, err := vfs.ReadFile(l.FS, l.Path, MaxFileSize)
		if err != nil {
			return fmt.Errorf("cannot read the properties file: %w", err)
		}
		file, repeated, err := parseProperties(data)
		if err != nil {
			return fmt.Errorf("%s: %w", l.Path, err)
		}
		for _, key := range repeated {
			l.warnings = append(l.warnings, Warning{key, key + " is set more than once in " + l.Path + "; the last value is used: " + DisplayValue(key, file[key])})
		}
		if l.Strict && len(repeated) > 0 {
			return invalid(l.warnings[0].Message)
		}
		set(l.values, file)
	}
	set(l.values, l.readVariables())
	overrides, err := parseOverrides(l.Overrides)
	if err != nil {
		return err
	}
	set(l.values, overrides)
	l.Own.Client = l.Own.Client && l.values["listeners"] == l.Base["listeners"]
	l.respellVariables()
	return nil
}

// readVariables returns the configs that environment variables set.
func (l *loader) readVariables() (layer map[string]string) {
	layer, l.variables = parseEnviron(l.Environ)
	for key, value := range layer {
		switch {
		case l.bitnami != nil && bitnamiVariable.MatchString(l.variables[key]):
			delete(layer, key)
		case l.Container || strings.HasSuffix(key, SASLJaasConfig.Name()): // elsewhere a backslash may be part of a Windows path
			layer[key] = asProperty(value)
		}
	}
	var ignored []string
	for _, key := range l.Fixed {
		if _, set := layer[key]; set {
			delete(layer, key)
			ignored = append(ignored, l.variables[key])
		}
	}
	if len(ignored) > 0 {
		l.warnings = append(l.warnings, Warning{Message: "Ignored environment variables: " + strings.Join(ignored, ", ") + ". Use this command's flags, or --override."})
	}
	if _, given := l.values["listeners"]; !given {
		listenAsAdvertised(layer)
	}
	return layer
}

// respellVariables repairs the keys of variables for a listener or mechanism with _ or - in its name, which the mapping of
// variables turns into dots: KAFKA_LISTENER_NAME_EXT_SSL_SSL_CLIENT_AUTH is listener.name.ext_ssl.ssl.client.auth if the node
// has a listener EXT_SSL. Apache Kafka ignores such a variable.
func (l *loader) respellVariables() {
	dotted := strings.NewReplacer("_", ".", "-", ".").Replace
	listeners := slices.Sorted(maps.Keys((&File{values: l.values}).protocolsInUse()))
	for _, name := range slices.Sorted(maps.Keys(l.variables)) {
		value, set := l.values[name]
		if !set || !strings.HasPrefix(name, "listener.name.") {
			continue
		}
		var spellings []string
		for _, listener := range listeners {
			prefixes := []string{listenerPrefix(listener)}
			for _, mechanism := range mechanisms {
				prefixes = append(prefixes, prefixes[0]+mechanism+".")
			}
			for _, prefix := range prefixes {
				if key, ok := strings.CutPrefix(dotted(name), dotted(prefix)); ok && BrokerRow(key) != nil {
					spellings = append(spellings, prefix+key)
				}
			}
		}
		if len(spellings) != 1 || spellings[0] == name {
			continue
		}
		delete(l.values, name)
		_, variable := l.variables[spellings[0]]
		if !variable && !slices.ContainsFunc(l.Overrides, func(o string) bool { return strings.HasPrefix(o, spellings[0]+"=") }) {
			l.values[spellings[0]] = value
		}
	}
}

// resolve substitutes config provider references, and chooses the security protocols of the listeners that Dohle added.
func (l *loader) resolve() error {
	if err := resolve(l.values, l.FS, l.Environ); err != nil {
		return err
	}
	l.given = maps.Clone(l.values)
	return l.Own.secure(l.values)
}

// build validates and audits the values.
func (l *loader) build() (*File, error) {
	f, warnings, err := build(l.values, l.variables, l.Strict)
	if l.warnings = append(l.warnings, warnings...); err != nil {
		return nil, err
	}
	if err := f.checkImplemented(); err != nil {
		return nil, err
	}
	jaasFile := ""
	if l.bitnami != nil {
		jaasFile = l.bitnami.find("kafka_jaas.conf")
	}
	f.java, f.format = javaProperties(l.environ, jaasFile, l.FS), l.format
	findings, mounts := f.audit(l.given, l.Own.Internal), l.auditMounts()
	ineffective := slices.Concat(mounts.ineffective, l.ineffective, l.auditVariables(f), findings.ineffective)
	if l.Strict && len(ineffective) > 0 {
		return nil, invalid(ineffective[0].Message)
	}
	if l.Own.Client {
		misspelled := slices.DeleteFunc(f.unknownConfigs(l.variables), func(w Warning) bool { return !asksForSecurity(w.Key) })
		if all := slices.Concat(ineffective, misspelled); len(all) > 0 {
			return nil, invalid(strings.TrimRight(all[0].Message, ".?") + ". Dohle chose the listeners itself, and does not start with " +
				"less security than was configured: set listeners, or remove the setting.")
		}
	}
	l.warnings = slices.Concat(l.warnings, ineffective, mounts.advisories, findings.advisories)
	return f, nil
}

// checkImplemented rejects settings that Dohle does not implement, if ignoring them would lose data.
func (f *File) checkImplemented() error {
	if RemoteLogStorageSystemEnable.Get(f) {
		return invalid("remote.log.storage.system.enable is true, but Dohle has no tiered storage: the records in remote storage could not be read. " +
			"If no topic has remote.storage.enable=true, remove the setting.")
	}
	for _, key := range []string{"group.share.persister.class.name", "group.share.dlq.manager.class.name"} {
		if class := strings.TrimSpace(f.values[key]); class != "" && !strings.HasPrefix(class, "org.apache.kafka.") {
			return invalid(key + " is set to " + class + ", but Dohle runs no Java classes: the data stored by that class would be unreadable.")
		}
	}
	return nil
}

// IsNoOpClass reports whether the value of a group.share.*.class.name config turns its component off: it is empty, or names
// Kafka's class that does nothing.
func IsNoOpClass(class string) bool {
	return class == "" || strings.Contains(class, ".NoOp")
}

// DisplayValue returns a value for display. Passwords and the values of unknown keys are hidden.
func DisplayValue(name, value string) string {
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
	warnings := f.unknownConfigs(variables)
	if strict && len(warnings) > 0 {
		return nil, warnings, invalid(warnings[0].Message)
	}
	if err := f.checkSecurity(); err != nil {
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

// unknownConfigs warns of keys that neither Kafka nor its built-in plug-ins have. Kafka itself ignores them silently.
func (f *File) unknownConfigs(variables map[string]string) []Warning {
	var out []Warning
	for _, name := range slices.Sorted(maps.Keys(f.values)) {
		spellings := f.listenerConfigs(name)
		if known(name) || slices.Contains(spellings, name) {
			continue
		}
		msg := "Unknown configuration key: " + name
		if v, ok := variables[name]; ok {
			msg += " (" + v + " in the environment)"
		}
		keys := iter.Seq[string](brokerConfigs)
		if len(spellings) > 0 {
			msg += " names no listener or mechanism of this node"
			keys = slices.Values(spellings)
		}
		out = append(out, Warning{name, msg + didYouMean(name, keys)})
	}
	return out
}

// brokerConfigs yields the names of all broker keys.
func brokerConfigs(yield func(string) bool) {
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

// mechanismConfigs are the configs that can be prefixed with a listener name and a SASL mechanism.
var mechanismConfigs = []string{"sasl.jaas.config", "sasl.login.callback.handler.class", "sasl.login.class", "sasl.server.callback.handler.class",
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
	for _, key := range mechanismConfigs {
		if strings.HasSuffix(base, key) {
			return key
		}
	}
	return base
}

// checkValues validates every value against its type and rule, and checks that the required configs are set.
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

// standardAuthorizer is the class name of Kafka's built-in authorizer.
const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// checkSecurity rejects settings that request something unavailable, so that no node accidentally runs unsecured.
func (f *File) checkSecurity() error {
	if name := AuthorizerClassName.Get(f); name != "" && name != standardAuthorizer {
		return invalid("authorizer.class.name is set to " + name + ", but Dohle runs no Java classes, and does not start without the " +
			"authorizer. The supported value is " + standardAuthorizer + ".")
	}
	return nil
}
