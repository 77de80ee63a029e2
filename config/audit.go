package config

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
)

// An audit holds the findings about the security settings of a valid File.
//
// An ineffective setting requests security that the node would not provide. By default it is a warning, because Apache Kafka
// starts with the same file; it is an error with Sources.Strict, or if Dohle chose the client listener itself. An advisory is
// about a setting that works as documented but may be less secure than the user intended; it is always a warning.
type audit struct {
	ineffective, advisories []Warning
}

// audit checks the effective configuration. given are the values before OwnListeners.secure, and own names the
// listeners that Dohle added.
func (f *File) audit(given map[string]string, own []string) (a audit) {
	protocols := f.protocolsInUse()
	for name, protocol := range (&File{values: given}).protocolsInUse() {
		if protocol == "" && protocols[name] != "PLAINTEXT" { // Dohle secures this listener itself and ignores the user's settings
			protocols[name] = "the node's own authentication"
		}
	}
	var causes []string
	keys := map[string][]string{} // grouped by cause, so that the five settings of a key store yield one warning
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if cause := f.whyIneffective(name, protocols); cause != "" {
			if keys[cause] = append(keys[cause], name); len(keys[cause]) == 1 {
				causes = append(causes, cause)
			}
		}
		if found := placeholder.FindString(f.values[name]); found != "" && strings.TrimSpace(f.values["config.providers"]) == "" {
			w := Warning{name, name + " contains " + found + ", which is used literally because config.providers is not set."}
			if _, key := f.splitListener(name); requires(key) != "" {
				a.ineffective = append(a.ineffective, w)
			} else {
				a.advisories = append(a.advisories, w)
			}
		}
	}
	for _, cause := range causes {
		a.ineffective = append(a.ineffective, noEffect(cause, keys[cause]...))
	}
	a.ineffective = append(a.ineffective, f.auditJAASFile(protocols)...)
	pairs, _ := csvMap(ListenerSecurityProtocolMap.Name(), ListenerSecurityProtocolMap.Get(f)) // the File is valid
	for _, p := range pairs {
		if used := protocols[strings.ToUpper(p[0])]; slices.Contains(securityProtocols, used) && !strings.EqualFold(used, p[1]) {
			a.ineffective = append(a.ineffective, noEffect("a later entry maps the same listener to "+used, p[0]+":"+p[1]+" in "+ListenerSecurityProtocolMap.Name()))
		}
	}
	for _, name := range f.java.unsupported() {
		a.advisories = append(a.advisories, noEffect("Dohle does not run on Java", "-D"+name))
	}
	listeners, _ := f.Listeners() // the File is valid
	secured := slices.IndexFunc(listeners, func(l Listener) bool { return f.authenticates(l) && !slices.Contains(own, l.Name) })
	for _, l := range listeners {
		if l.Name != l.Protocol && slices.Contains(securityProtocols, l.Name) &&
			(uses(l.Name, featureTLS) && !uses(l.Protocol, featureTLS) || uses(l.Name, featureSASL) && !uses(l.Protocol, featureSASL)) {
			a.advisories = append(a.advisories, Warning{"listener.security.protocol.map",
				fmt.Sprintf("The listener %s uses %s, according to listener.security.protocol.map.", l.Name, l.Protocol)})
		}
		if secured >= 0 && !f.authenticates(l) && f.trustsAnonymous() && (!isLoopback(l.Host) || slices.Contains(own, l.Name)) {
			a.advisories = append(a.advisories, Warning{"listeners", fmt.Sprintf("The listener %s requires authentication, but %s does "+
				"not: anybody who can reach its port %d can create users and change everything. Require authentication there too, or "+
				"keep that port private.", listeners[secured].Name, l.Name, l.Port)})
		}
	}
	return a
}

// auditJAASFile returns a finding for each section for brokers that no listener reads, or whose PLAIN users no listener reads.
func (f *File) auditJAASFile(protocols map[string]string) (findings []Warning) {
	const shared = "KafkaServer"
	path, sections := f.java.JAASFile(), f.java.sections
	if f.java.replaced != "" {
		findings = append(findings, noEffect(path+" overrides it", "The JAAS file "+f.java.replaced))
	}
	readFor := map[string][]string{}    // the mechanisms that read a section
	overriddenBy := map[string]string{} // a config that is used instead of a section; that of PLAIN, if there is one
	causes := map[string]string{shared: noListenerUses(featureSASL)}
	if anyUses(protocols, featureSASL) {
		causes[shared] = "each SASL listener has a section of its own"
	}
	for _, listener := range slices.Sorted(maps.Keys(protocols)) {
		name, view := strings.ToLower(listener)+"."+shared, ListenerView(f, listener)
		if !uses(protocols[listener], featureSASL) {
			causes[name] = "the listener " + listener + " uses " + protocols[listener]
			continue
		}
		if own, exists := sections[name]; !exists || own.empty {
			causes[name], name = "it is empty", shared
		}
		for _, mechanism := range mechanisms {
			key := listenerPrefix(listener) + mechanism + "." + SASLJaasConfig.Name()
			switch _, set := f.values[key]; {
			case !f.usesMechanism(listener, view, mechanism):
			case !set:
				readFor[name] = append(readFor[name], mechanism)
			case overriddenBy[name] == "" || mechanism == "plain":
				overriddenBy[name] = key
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sections)) {
		what, cause := name+" in "+path, cmp.Or(causes[name], "this node reads only "+shared+" and LISTENER."+shared+", with the name of one of its listeners in lower case")
		key := overriddenBy[name]
		if len(readFor[name]) > 0 {
			if !sections[name].plainUsers || slices.Contains(readFor[name], "plain") {
				continue
			}
			what, cause = "The list of users of "+what, "sasl.enabled.mechanisms does not include PLAIN"
			if !strings.HasSuffix(key, ".plain."+SASLJaasConfig.Name()) {
				key = ""
			}
		}
		if key != "" {
			cause = key + " overrides it"
		}
		findings = append(findings, noEffect(cause, what))
	}
	return findings
}

// auditMounts returns a finding for each properties file in a container that is not read, and has a setting that the node
// lacks. It counts as ineffective if that is a security setting, or if the file is unreadable.
func (l *loader) auditMounts() (a audit) {
	for _, path := range plausibleFiles {
		if info, err := l.FS.Stat(path); !l.Container || path == l.Path || err != nil || info.IsDir() {
			continue
		}
		var values map[string]string
		data, err := vfs.ReadRegularFile(l.FS, path, MaxFileSize)
		if err == nil {
			values, _, err = parseProperties(data)
		}
		secured := slices.ContainsFunc(slices.Collect(maps.Values((&File{values: values}).protocolsInUse())), isSecured)
		maps.DeleteFunc(values, func(key, value string) bool {
			return value == l.given[key] || path == formatFile && key == "log.dirs"
		})
		w := noEffect("the node reads only one properties file, "+cmp.Or(l.Path, ContainerFile), path)
		switch {
		case err != nil || slices.ContainsFunc(slices.Collect(maps.Keys(values)), func(key string) bool {
			return isSecuritySetting(key) || secured && definesListeners(key)
		}):
			a.ineffective = append(a.ineffective, w)
		case len(values) > 0:
			a.advisories = append(a.advisories, w)
		}
	}
	return a
}

func isSecuritySetting(key string) bool {
	return asksForSecurity(key) || requires(key) != "" || key == "super.users" || key == "allow.everyone.if.no.acl.found"
}

func definesListeners(key string) bool {
	return key == Listeners.Name() || key == ListenerSecurityProtocolMap.Name()
}

// auditVariables returns a finding for each environment variable that asks for security and does not become a config of f.
func (l *loader) auditVariables(f *File) (findings []Warning) {
	for _, key := range slices.Sorted(maps.Keys(l.variables)) {
		winner := l.variables[key]
		loser := strings.Replace(winner, "KAFKA_CFG_", "KAFKA_", 1)
		if (isSecuritySetting(key) || definesListeners(key)) && l.environ[loser] != "" && l.environ[loser] != l.environ[winner] {
			findings = append(findings, noEffect(winner+" overrides it", loser))
		}
	}
	if !l.Container {
		return findings
	}
	protocols := f.protocolsInUse()
	if strings.Contains(l.environ["STORAGE_FORMAT_ARGS"], "SCRAM-SHA") && !anyUses(protocols, featureSASL) {
		findings = append(findings, noEffect(noListenerUses(featureSASL), "--add-scram in STORAGE_FORMAT_ARGS"))
	}
	if allow := strings.ToLower(l.environ["ALLOW_PLAINTEXT_LISTENER"]); allow == "no" || allow == "false" {
		for _, name := range slices.Sorted(maps.Keys(protocols)) {
			if protocols[name] == "PLAINTEXT" && !slices.Contains(ControllerListenerNames.Get(f), name) {
				return append(findings, noEffect("the listener "+name+" uses PLAINTEXT", "ALLOW_PLAINTEXT_LISTENER="+allow))
			}
		}
	}
	return findings
}

// Ineffective returns a finding for each dynamic security setting without effect, sorted by name.
func (l Layers) Ineffective() (findings []Warning) {
	f := l.File()
	protocols := f.protocolsInUse()
	dynamic := slices.Concat(slices.Collect(maps.Keys(l.Default)), slices.Collect(maps.Keys(l.Broker)))
	slices.Sort(dynamic)
	for _, name := range slices.Compact(dynamic) {
		if name == "super.users" || name == "allow.everyone.if.no.acl.found" {
			findings = append(findings, noEffect("the authorizer reads it only from the static configuration", name))
		} else if cause := f.whyIneffective(name, protocols); cause != "" {
			findings = append(findings, noEffect(cause, name))
		}
	}
	return findings
}

func noEffect(cause string, settings ...string) Warning {
	verb := " has"
	if len(settings) > 1 {
		verb = " have"
	}
	return Warning{settings[0], strings.Join(settings, ", ") + verb + " no effect: " + cause + "."}
}

// placeholder matches a reference to a config provider, such as ${file:/path:key}.
var placeholder = regexp.MustCompile(`\$\{[A-Za-z0-9]+:[^}]*\}`)

// A feature is a part of a security protocol, TLS or SASL, that a setting may depend on.
type feature string

const (
	featureTLS  feature = "TLS"
	featureSASL feature = "SASL"
)

func uses(protocol string, what feature) bool {
	if what == featureTLS {
		return strings.HasSuffix(protocol, "SSL")
	}
	return strings.HasPrefix(protocol, "SASL_")
}

func anyUses(protocols map[string]string, what feature) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(protocols)), func(p string) bool { return uses(p, what) })
}

func noListenerUses(what feature) string {
	return "no listener uses " + string(what) + " (see listeners and listener.security.protocol.map)"
}

// requires returns the feature that a config needs in order to have an effect, or "" if it needs none. key must not have a
// listener prefix.
func requires(key string) feature {
	_, key = splitMechanism(key)
	switch {
	case BrokerRow(key) == nil:
		return ""
	case strings.HasPrefix(key, "ssl."):
		return featureTLS
	case strings.HasPrefix(key, "sasl.") || key == ConnectionsMaxReauthMs.Name():
		return featureSASL
	}
	return ""
}

// whyIneffective returns the reason why a security setting has no effect. It returns "" if the setting is effective, is empty,
// has its default value, or is not about security.
func (f *File) whyIneffective(name string, protocols map[string]string) string {
	value := strings.TrimSpace(f.values[name])
	listener, key := f.splitListener(name)
	mechanism, base := splitMechanism(key)
	if row := BrokerRow(base); value == "" || row != nil && strings.EqualFold(value, row.Default) {
		return ""
	}
	switch base {
	case "super.users", "allow.everyone.if.no.acl.found":
		if AuthorizerClassName.Get(f) == "" && !strings.EqualFold(value, "true") {
			return "authorizer.class.name is not set, so every client is allowed to do everything"
		}
	case "security.providers", "ssl.provider":
		return "Dohle runs no Java classes"
	case AuthorizerClassName.Name():
		if listener != "" {
			return "all listeners use the authorizer set in authorizer.class.name"
		}
	}
	what := requires(key)
	if what == "" {
		return ""
	}
	// The listeners that the setting applies to and that use the feature it requires.
	reached := slices.DeleteFunc(slices.Sorted(maps.Keys(protocols)), func(l string) bool {
		return listener != "" && l != listener || !uses(protocols[l], what)
	})
	anyReached := func(has func(l string, own View) bool) bool {
		return slices.ContainsFunc(reached, func(l string) bool { return has(l, ListenerView(f, l)) })
	}
	for prefix, m := range map[string]string{"sasl.oauthbearer.": "oauthbearer", "sasl.kerberos.": "gssapi"} {
		if mechanism == "" && strings.HasPrefix(base, prefix) {
			mechanism = m
		}
	}
	switch {
	case len(reached) == 0 && listener != "":
		return "the listener " + listener + " uses " + protocols[listener]
	case len(reached) == 0:
		return noListenerUses(what)
	case mechanism == "" && base != ConnectionsMaxReauthMs.Name() && slices.Contains(mechanismConfigs, base):
		return "a broker reads it only with the prefix listener.name.LISTENER.MECHANISM"
	case mechanism != "" && !anyReached(func(l string, own View) bool { return f.usesMechanism(l, own, mechanism) }):
		return "sasl.enabled.mechanisms does not include " + strings.ToUpper(mechanism)
	}
	switch base {
	case SSLClientAuth.Name():
		for _, l := range reached {
			if _, set := f.values[listenerPrefix(l)+base]; !set && protocols[l] == "SASL_SSL" {
				return "the listener " + l + " uses SASL_SSL, and so reads only " + listenerPrefix(l) + base
			}
		}
	case SSLPrincipalMappingRules.Name():
		if !anyReached(func(_ string, own View) bool { return SSLClientAuth.Get(own) != "none" }) {
			return "ssl.client.auth does not ask clients for a certificate"
		}
	case SASLOauthbearerJWKSEndpointURL.Name():
		if !anyReached(func(_ string, own View) bool {
			return !strings.Contains(SASLServerCallbackHandlerClass.Get(MechanismView(own, mechanism)), "Unsecured")
		}) {
			return "sasl.server.callback.handler.class accepts unsigned tokens"
		}
	case SASLMechanismInterBrokerProtocol.Name():
		if inter, _ := f.InterBrokerListener(); f.Roles().Broker && !uses(protocols[inter], featureSASL) {
			return "the inter-broker listener " + inter + " uses " + protocols[inter]
		}
	case SASLMechanismControllerProtocol.Name():
		if first := f.firstControllerName(); !uses(protocols[first], featureSASL) {
			return "the controller listener " + first + " uses " + protocols[first]
		}
	}
	return ""
}

// usesMechanism reports whether a SASL listener accepts a mechanism, or this node authenticates with it there.
func (f *File) usesMechanism(listener string, own View, mechanism string) bool {
	used := slices.Clone(SASLEnabledMechanisms.Get(own))
	if inter, _ := f.InterBrokerListener(); listener == inter {
		used = append(used, SASLMechanismInterBrokerProtocol.Get(f))
	}
	if listener == f.firstControllerName() {
		used = append(used, SASLMechanismControllerProtocol.Get(f))
	}
	return slices.ContainsFunc(used, func(m string) bool { return strings.EqualFold(m, mechanism) })
}

// authenticates reports whether a listener rejects anonymous clients.
func (f *File) authenticates(l Listener) bool {
	return uses(l.Protocol, featureSASL) || l.Protocol == "SSL" && SSLClientAuth.Get(ListenerView(f, l.Name)) == "required"
}

// trustsAnonymous reports whether an anonymous client has permissions that no ACL gave it.
func (f *File) trustsAnonymous() bool {
	return AuthorizerClassName.Get(f) == "" || strings.EqualFold(strings.TrimSpace(f.values["allow.everyone.if.no.acl.found"]), "true") ||
		strings.Contains(f.values["super.users"], "User:ANONYMOUS")
}

func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.IsLoopback()
}

// protocolsInUse returns the security protocol of each listener that the node binds or connects to, by its name in upper
// case; "" for one that has none. The File need not be valid.
func (f *File) protocolsInUse() map[string]string {
	known, _ := f.protocolMap() // validate reports the error
	out := map[string]string{}
	for _, l := range slices.Concat(Listeners.Get(f), ControllerListenerNames.Get(f)) {
		name, _, _ := strings.Cut(strings.ToUpper(l), "://")
		out[name] = known[name]
	}
	return out
}

func (f *File) firstControllerName() string {
	return strings.ToUpper(first(f.values["controller.listener.names"]))
}

// splitListener splits a config name with the prefix listener.name.<listener>. into the listener name, in upper case, and the
// rest. If the prefix is absent or names no listener of this node, it returns "" and name.
func (f *File) splitListener(name string) (listener, key string) {
	key = name
	if !strings.HasPrefix(name, "listener.name.") {
		return "", key
	}
	for l := range f.protocolsInUse() {
		if rest, ok := strings.CutPrefix(name, listenerPrefix(l)); ok && len(rest) < len(key) {
			listener, key = l, rest
		}
	}
	return listener, key
}

func listenerPrefix(listener string) string {
	return "listener.name." + strings.ToLower(listener) + "."
}

// splitMechanism returns the SASL mechanism that a key has as its prefix, in lower case, and the rest of the key.
func splitMechanism(key string) (mechanism, base string) {
	if mechanism, base, _ = strings.Cut(key, "."); slices.Contains(mechanisms, mechanism) {
		return mechanism, base
	}
	return "", key
}

// asksForSecurity reports whether an unknown config name looks like a broker security setting. Most names that begin with ssl.
// or sasl. do not count, because applications set such variables for their own clients.
func asksForSecurity(name string) bool {
	if strings.HasPrefix(name, "listener.name.") {
		return strings.Contains(name, ".ssl.") || strings.Contains(name, ".sasl.")
	}
	return strings.Contains(name, "authorizer") || strings.HasPrefix(name, "ssl.client.") || strings.HasPrefix(name, "sasl.enabled")
}
