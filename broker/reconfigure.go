package broker

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/metadata"
)

// reconfigure applies what has changed in the node's own configuration: it wakes those who sleep by the old one, and opens
// and closes listeners of clients. Everything else reads its keys when it needs them.
func (b *Broker) reconfigure(layers config.Layers) {
	for _, w := range layers.Ignored {
		b.log.Error().Str("key", w.Key).Str("reason", w.Message).Msg("a stored value of the broker's configuration is ignored: correct or delete it")
	}
	if err := b.setIPLimits(layers.View()); err != nil {
		b.log.Error().Err(err).Msg("a host does not get its own limit of connections")
	}
	if b.roles.Broker {
		b.changeListeners(layers)
	}
	for _, s := range b.Servers() {
		s.LimitsChanged()
	}
	select {
	case b.reconfigured <- struct{}{}:
	default:
	}
}

// changeListeners opens the listeners that are new in the configuration and closes those that it no longer has. As in Apache Kafka
// the broker's registration stays as it is: over a new listener Metadata names no brokers, until it stands in server.properties and the
// broker is started again.
func (b *Broker) changeListeners(cfg config.Layers) {
	wanted, err := cfg.File().ClientListeners()
	if err != nil {
		b.log.Error().Err(err).Msg("listeners stay as they are")
		return
	}
	for _, key := range slices.Sorted(maps.Keys(cfg.Broker)) {
		if slices.ContainsFunc(b.bound.listeners, func(l config.Listener) bool { return l.ReadsOnce(key) }) {
			b.log.Warn().Str("key", key).Msg("a key that was set at run time has no effect on a listener of the node's file; set it there")
		}
	}
	have := b.clientServer.Addrs()
	for name := range have {
		if !slices.ContainsFunc(wanted, func(l config.Listener) bool { return l.Name == name }) {
			b.clientServer.Remove(name)
			b.forgetCertificates(name)
			b.log.Info().Str("listener", name).Msg("listener closed")
		}
	}
	for _, l := range wanted {
		if have[l.Name] != nil {
			continue
		}
		bound, err := b.protected(cfg.View(), l) // which knows what has come over the network
		if err == nil {
			err = b.clientServer.Add(bound)
		}
		if err != nil {
			b.log.Error().Err(err).Str("listener", l.Name).Msg("a new listener can't be opened")
			continue
		}
		b.log.Info().Str("listener", l.Name).Str("host", l.Host).Int("port", l.Port).Msg("listener opened")
	}
}

// isOwnConfig reports whether a resource has configs of this node, or of all nodes.
func (b *Broker) isOwnConfig(r metadata.ConfigResource) bool {
	return r.Type == metadata.ConfigBroker && (r.Name == "" || r.Name == strconv.Itoa(int(b.cfg.NodeID())))
}

func (b *Broker) layers(img *metadata.Image) config.Layers {
	return b.cfg.With(img.Configs.Broker(""), img.Configs.Broker(strconv.Itoa(int(b.cfg.NodeID()))))
}

// protectAnew gives the listeners of clients the keys of TLS and SASL that were changed before this start: they were bound before the
// metadata was read. As in Apache Kafka, of the keys with a listener's prefix only those of its stores count.
// Only the first call does something. It comes before any client is accepted, and before any broker is asked.
func (b *Broker) protectAnew(img *metadata.Image) {
	if b.bound.unused == nil {
		return
	}
	unused, cfg := b.bound.unused, b.layers(img)
	b.bound.unused = nil
	cfg.Broker = maps.Clone(cfg.Broker)
	maps.DeleteFunc(cfg.Broker, func(key, _ string) bool {
		return !strings.HasPrefix(key, "ssl.") && !strings.HasPrefix(key, "sasl.") && !config.NamesStore(key)
	})
	if len(cfg.Broker) == 0 {
		return
	}
	for l, protection := range unused {
		before := b.allCertificates()[l.Name]
		b.forgetCertificates(l.Name)
		if err := b.replaceProtection(cfg.View(), l, protection); err != nil {
			b.log.Error().Err(err).Str("listener", l.Name).Msg("keys that were changed at run time are not used; the listener is as the node's file says")
			b.forgetCertificates(l.Name)
			b.reloads(l.Name, before...)
		}
	}
}

// replaceProtection overwrites the protection of a listener, and this broker's own login if brokers use that listener; or neither.
func (b *Broker) replaceProtection(cfg config.View, l config.Listener, old *server.Protection) error {
	protection, err := b.protection(cfg, l)
	if err != nil {
		return err
	}
	if name, _ := b.cfg.InterBrokerListener(); name == l.Name {
		credentials, err := b.credentials(cfg, name, config.SASLMechanismInterBrokerProtocol.Get(cfg))
		if err != nil {
			return err
		}
		*b.amongBrokers = *credentials
	}
	*old = *protection
	return nil
}
