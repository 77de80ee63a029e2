package listeners

import (
	"maps"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
)

// Reconfigure applies a change of the node's dynamic configuration. It updates the per-IP limits, opens and closes client
// listeners, and wakes the goroutines that wait on connection limits or watch certificates. All other configs are read when
// they are needed.
func (s *Set) Reconfigure(layers config.Layers) {
	for _, w := range layers.Ignored {
		s.o.Log.Error().Str("config", w.Key).Str("reason", w.Message).Msg("ignoring invalid dynamic broker config: correct or delete it")
	}
	if err := s.setIPLimits(layers.View()); err != nil {
		s.o.Log.Error().Err(err).Msg("failed to apply a per-host connection limit")
	}
	if s.o.Config.Roles().Broker {
		s.changeListeners(layers)
	}
	for _, each := range s.servers {
		each.LimitsChanged()
	}
	select {
	case s.reconfigured <- struct{}{}:
	default:
	}
}

// changeListeners opens the listeners that are new in the configuration and closes those that it no longer has. As in Apache
// Kafka the broker's registration is not updated, so Metadata responses on a new listener list no brokers until the listener
// is added to server.properties and the broker is restarted.
func (s *Set) changeListeners(cfg config.Layers) {
	wanted, err := cfg.File().ClientListeners()
	if err != nil {
		s.o.Log.Error().Err(err).Msg("invalid listener config; keeping the current listeners")
		return
	}
	for _, key := range slices.Sorted(maps.Keys(cfg.Broker)) {
		if slices.ContainsFunc(s.listeners, func(l config.Listener) bool { return l.ReadOnlyAtOpen(key) }) {
			s.o.Log.Warn().Str("config", key).Msg("dynamic config has no effect on a statically configured listener; set it in server.properties")
		}
	}
	have := s.Clients.Addrs()
	for name := range have {
		if !slices.ContainsFunc(wanted, func(l config.Listener) bool { return l.Name == name }) {
			s.Clients.Remove(name)
			s.forgetCertificates(name)
			s.o.Log.Info().Str("listener", name).Msg("listener closed")
		}
	}
	for _, l := range wanted {
		if have[l.Name] != nil {
			continue
		}
		bound, err := s.serverListener(cfg.View(), l) // the view records which configs were set dynamically
		if err == nil {
			err = s.Clients.Add(bound)
		}
		if err != nil {
			s.o.Log.Error().Err(err).Str("listener", l.Name).Msg("failed to open new listener; clients cannot connect to it")
			continue
		}
		s.o.Log.Info().Str("listener", l.Name).Str("host", l.Host).Int("port", l.Port).Msg("listener opened")
	}
}

// ApplyStoredSecurity applies the dynamic TLS and SASL configs stored in the metadata to the client listeners, which were
// bound before the metadata was read. As in Apache Kafka, the only listener-prefixed configs that apply are those of key
// stores and trust stores. Only the first call has an effect; it happens before any client is accepted and before any
// request is sent to another broker.
func (s *Set) ApplyStoredSecurity(layers func() config.Layers) {
	if s.unused == nil {
		return
	}
	unused, cfg := s.unused, layers()
	s.unused = nil
	cfg.Broker = maps.Clone(cfg.Broker)
	maps.DeleteFunc(cfg.Broker, func(key, _ string) bool {
		return !strings.HasPrefix(key, "ssl.") && !strings.HasPrefix(key, "sasl.") && !config.IsStoreConfig(key)
	})
	if len(cfg.Broker) == 0 {
		return
	}
	for l, listenerSecurity := range unused {
		before := s.allCertificates()[l.Name]
		s.forgetCertificates(l.Name)
		if err := s.replaceSecurity(cfg.View(), l, listenerSecurity); err != nil {
			s.o.Log.Error().Err(err).Str("listener", l.Name).Msg("failed to apply dynamic listener configs; using the static configuration")
			s.forgetCertificates(l.Name)
			s.reloads(l.Name, before...)
		}
	}
}

// replaceSecurity replaces the security settings of a listener and, if it is the inter-broker listener, this broker's
// own credentials. It replaces both or neither.
func (s *Set) replaceSecurity(cfg config.View, l config.Listener, old *server.Security) error {
	listenerSecurity, err := s.security(cfg, l)
	if err != nil {
		return err
	}
	if name, _ := s.o.Config.InterBrokerListener(); name == l.Name {
		credentials, err := s.credentials(cfg, name, config.SASLMechanismInterBrokerProtocol.Get(cfg))
		if err != nil {
			return err
		}
		*s.amongBrokers = *credentials
	}
	*old = *listenerSecurity
	return nil
}
