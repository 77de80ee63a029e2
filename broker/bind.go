package broker

import (
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/dohle-io/dohle/broker/api"
	"github.com/dohle-io/dohle/broker/server"
	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/internal/loggers"
	"github.com/dohle-io/dohle/internal/quota"
)

// bound has the listeners of a node with the ports that they are bound to.
type bound struct {
	listeners []config.Listener // as configured, ports replaced by what was bound; clients' first
	controls  map[string]bool   // names of controller listeners
	servers   []*server.Server
	unused    map[config.Listener]*server.Protection // of client listeners, until protectAnew
}

// bind binds all listeners. That comes before everything else, so that a port in use is reported at once, and because
// the voter set and the registration need the ports that the system chose for port 0.
func (b *Broker) bind(budget *server.Budget) error {
	b.handlers = &api.Handlers{}
	b.dispatcher = api.NewDispatcher(api.Table, b.handlers)
	b.bound.controls, b.bound.unused = map[string]bool{}, map[config.Listener]*server.Protection{}
	listen := func(list []config.Listener, controller bool) (*server.Server, error) {
		o := server.Options{Net: b.o.Net, Clock: b.o.Clocks.Real, Log: b.logs.Of(loggers.Server, nil), RequestLog: b.logs.Of(loggers.Requests, nil),
			Dispatcher: b.dispatcher, Budget: budget, Requests: &b.requests,
			MaxRequestBytes: int(config.SocketRequestMaxBytes.Get(b.cfg)), IdleTimeout: config.ConnectionsMaxIdleMs.Get(b.cfg)}
		if _, source, _ := b.cfg.Lookup(config.SocketSendBufferBytes.Name()); source == config.SourceStatic {
			o.SendBuffer = int(config.SocketSendBufferBytes.Get(b.cfg))
		}
		if _, source, _ := b.cfg.Lookup(config.SocketReceiveBufferBytes.Name()); source == config.SourceStatic {
			o.ReceiveBuffer = int(config.SocketReceiveBufferBytes.Get(b.cfg))
		}
		if controller {
			o.ConnectionClosed = func(c *server.ConnState, _ string, _ bool) { b.controller.ConnectionClosed(c.ID) }
			o.Limits = b.controllerLimits
		} else {
			o.Limits, o.Quotas, o.Wait, o.TurnAway = b.limits, b.clients, b.suspension.wait, b.Replaced
			o.ConnectionClosed = func(c *server.ConnState, _ string, _ bool) {
				b.telemetry.Disconnected(c.ID)
				if c.Shares {
					b.shares.Disconnected(c.ID)
				}
			}
			if b.o.Intercept != nil {
				o.Dispatcher = b.o.Intercept(b.dispatcher)
			}
		}
		for _, l := range list {
			bound, err := b.protected(b.cfg, l)
			if err != nil {
				return nil, err
			}
			if bound.Controller = controller; !controller && bound.Protection != nil {
				b.bound.unused[l] = bound.Protection
			}
			o.Listeners = append(o.Listeners, bound)
		}
		if b.authorizer != nil {
			o.Access = b.authorizer
		}
		s := server.New(o)
		b.bound.servers = append(b.bound.servers, s)
		if err := s.Listen(); err != nil {
			return nil, err
		}
		addrs := s.Addrs()
		for _, l := range list {
			l.Port = portOf(addrs[l.Name])
			b.bound.listeners = append(b.bound.listeners, l)
			b.bound.controls[l.Name] = controller
		}
		return s, nil
	}
	if err := b.setIPLimits(b.cfg); err != nil {
		return err
	}
	if b.roles.Broker {
		clients, err := b.cfg.ClientListeners()
		if err == nil {
			b.clientServer, err = listen(clients, false)
		}
		if err != nil {
			return err
		}
	}
	if b.roles.Controller {
		controls, err := b.cfg.ControllerListeners()
		if err == nil {
			b.controllerServer, err = listen(controls, true)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// protected returns what a server has to know of a listener.
func (b *Broker) protected(cfg config.View, l config.Listener) (server.Listener, error) {
	protection, err := b.protection(cfg, l)
	return server.Listener{Name: l.Name, Host: l.Host, Port: l.Port, Protection: protection}, err
}

// configNow returns the node's configuration with what has changed since its start.
func (b *Broker) configNow() config.View {
	if l := b.changed.Load(); l != nil {
		return l.View()
	}
	return b.cfg
}

// quotaWindows reads over which time rates are measured.
func quotaWindows(v config.View, number, seconds config.Key[int32]) quota.Windows {
	return quota.Windows{Number: int(number.Get(v)), Length: time.Duration(seconds.Get(v)) * time.Second}
}

// addresses returns the bound addresses by listener name.
func (bd *bound) addresses() map[string][]string {
	all := map[string][]string{}
	for _, s := range bd.servers {
		for name, addrs := range s.Addrs() {
			for _, a := range addrs {
				all[name] = append(all[name], a.String())
			}
		}
	}
	return all
}

// advertised returns the configured listeners as other nodes and clients reach them: with the bound port in place of 0,
// and with the host name where a listener is on every interface.
func (bd *bound) advertised(list []config.Listener) ([]config.Listener, error) {
	out := make([]config.Listener, 0, len(list))
	for _, l := range list {
		if l.Port == 0 {
			for _, have := range bd.listeners {
				if have.Name == l.Name {
					l.Port = have.Port
				}
			}
		}
		switch l.Host {
		case "":
			host, err := hostname()
			if err != nil {
				return nil, fmt.Errorf("listener %s is bound to every interface and advertised.listeners names none, and this machine has no name to tell instead: %w", l.Name, err)
			}
			l.Host = host
		case "0.0.0.0", "::":
			return nil, fmt.Errorf("advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address.")
		}
		out = append(out, l)
	}
	return out, nil
}

// bootstrap returns the address of the first client listener for clients on this machine.
func (bd *bound) bootstrap() string {
	for _, l := range bd.listeners {
		if bd.controls[l.Name] {
			continue
		}
		host := l.Host
		if host == "" || host == "0.0.0.0" || host == "::" {
			host = "127.0.0.1"
		}
		return net.JoinHostPort(host, strconv.Itoa(l.Port))
	}
	return ""
}

// close closes the listeners of servers that never ran. For the others it does nothing.
func (bd *bound) close() {
	for _, s := range bd.servers {
		s.Close()
	}
}

func portOf(addrs []net.Addr) int {
	for _, a := range addrs {
		if _, port, err := net.SplitHostPort(a.String()); err == nil {
			n, _ := strconv.Atoi(port)
			return n
		}
	}
	return 0
}
