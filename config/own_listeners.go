package config

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// OwnListeners describes the listeners that Dohle adds to a configuration on its own. They must not bypass the security of the
// user's listeners: if any of those uses TLS or SASL, the added listeners accept only the cluster's nodes.
type OwnListeners struct {
	// Internal names the controller and inter-broker listeners, in upper case. A listener with an entry in
	// listener.security.protocol.map keeps that protocol; a name that is not in listeners is skipped.
	Internal []string

	// Password is what the nodes authenticate with on those listeners. It is random, and the same on all nodes of a
	// cluster; "" if they can't share one.
	Password string

	// Client is true if Dohle also chose the client listener in Sources.Base. It does not apply if a higher layer sets
	// listeners.
	Client bool
}

// secure chooses the protocol of the internal listeners: PLAINTEXT if all other listeners use PLAINTEXT, otherwise
// SASL_PLAINTEXT with a single user, which is a super user.
func (o OwnListeners) secure(values map[string]string) error {
	f := &File{values: values}
	protocols := f.protocolsInUse()
	open := slices.DeleteFunc(slices.Clone(o.Internal), func(name string) bool {
		protocol, used := protocols[name]
		return !used || protocol != ""
	})
	if len(open) == 0 {
		return nil
	}
	protocol := "PLAINTEXT"
	if slices.ContainsFunc(slices.Collect(maps.Values(protocols)), isSecured) {
		protocol = "SASL_PLAINTEXT"
		if o.Password == "" {
			return invalid("The listener " + open[0] + " has no entry in listener.security.protocol.map. Dohle does not choose PLAINTEXT for it, " +
				"because other listeners are secured: add an entry.")
		}
		o.addUser(f, open)
	}
	entries := mapEntries(ListenerSecurityProtocolMap.Get(f))
	for _, name := range open {
		entries = append(entries, name+":"+protocol)
	}
	values[ListenerSecurityProtocolMap.Name()] = strings.Join(entries, ",")
	return nil
}

// addUser configures SASL/PLAIN on these listeners, with the nodes' internal user as the only account.
func (o OwnListeners) addUser(f *File, listeners []string) {
	hash := sha256.Sum256([]byte(o.Password))
	user := fmt.Sprintf("dohle-node-%x", hash[:8]) // no certificate or token that was issued earlier has this name
	inter := strings.ToUpper(InterBrokerListenerName.Get(f))
	for _, name := range listeners {
		f.values[listenerPrefix(name)+SASLEnabledMechanisms.Name()] = "PLAIN"
		f.values[listenerPrefix(name)+"plain."+SASLJaasConfig.Name()] = jaasLine("PLAIN", account{user, o.Password}, account{user, o.Password})
		switch name {
		case f.firstControllerName():
			f.values[SASLMechanismControllerProtocol.Name()] = "PLAIN"
		case inter:
			f.values[SASLMechanismInterBrokerProtocol.Name()] = "PLAIN"
		}
	}
	if AuthorizerClassName.Get(f) != "" {
		f.values["super.users"] = strings.TrimLeft(strings.TrimRight(f.values["super.users"], "; ")+";User:"+user, ";")
	}
}

type account struct{ name, password string }

// jaasLine returns a sasl.jaas.config value for PLAIN or SCRAM. The node authenticates as own, unless own.name is empty. users
// are included only for PLAIN.
func jaasLine(mechanism string, own account, users ...account) string {
	quote := func(s string) string { return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"` }
	line := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	if mechanism != "PLAIN" {
		line, users = "org.apache.kafka.common.security.scram.ScramLoginModule required", nil
	}
	if own.name != "" {
		line += " username=" + quote(own.name) + " password=" + quote(own.password)
	}
	for _, u := range users {
		line += " " + quote("user_"+u.name) + "=" + quote(u.password)
	}
	return line + ";"
}
