package edge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/served"
)

// lingerBriefly lets a replaced component finish its current work.
func lingerBriefly[T any](ctx context.Context, _ T) { beat.Sleep(ctx, briefGrace) }

func (p *planner) useListeners() (err error) {
	for _, name := range slices.Sorted(maps.Keys(p.g.config.Listeners)) {
		if p.g.listeners[name], err = p.useListener(name); err != nil {
			return err
		}
	}
	return nil
}

func (p *planner) useListener(name string) (*listener, error) {
	config, l, coordinator := p.g.config.Listeners[name], &listener{}, p.maintenance
	s := settings(config)
	s.SendDisconnect = p.g.config.Drain.SendDisconnect
	if len(p.g.acmeCerts) > 0 {
		s.Challenge = p.acmeAnswers.HTTP // ACME's HTTP-01 challenge.
	}
	l.settings, s.Ready = s, p.takesClients
	s.Blocked = func(clientID, username string, address netip.Addr) bool {
		until := coordinator.BannedUntil(clientID, username, address)
		return !until.IsZero() && time.Now().Before(until) // Most calls need not read the clock.
	}
	s.Arrived = func(a served.Arrival) { coordinator.Arrived(a, time.Now()) }
	s.Reconnects = &p.reconnects
	s.Devices = &p.devices
	s.SlowClients = p.g.slowClients()
	protocols := config.Protocols()
	if config.Upstream != "" {
		s.Route = *p.g.upstreamRoute(config, config.Upstream, protocols[config.Upstream])
	}
	err := p.useAccessLists("listeners."+name+".", config, s)
	if err != nil {
		return nil, err
	}
	if s.Headers, err = forwarded.ParseRules(config.RequestHeaders); err != nil {
		return nil, fmt.Errorf("listeners.%s.request_headers: %w", name, err)
	}
	if s.Routes, err = p.useRoutes(name, protocols, &s.Route); err != nil {
		return nil, err
	}
	if config.TLS != nil {
		if err = p.useCertificates(name, l); err != nil {
			return nil, err
		}
		s.TLS, s.Certificates = l.certs.ServerConfig(), l.certs
		s.ClientsVerified = true // If a client presents a certificate, package certs verifies it.
		s.MaxRecordSize = int(config.TLS.MaxRecordSize)
		s.StdRecords = config.TLS.RecordLayer == configs.GoRecordLayer
	}
	spec := p.listenerSpec(name, s)
	// A running listener gets s (l.settings) from useMaintenance, which first adds the route shares that operators have set.
	spec.Configure = func(running *proxy.Listener) { running.LogTo(p.g.accessLog) }
	spec.InUse = func(running *proxy.Listener) bool { return running.Stats().Active > 0 }
	l.proxy, err = component.Use(p.plan, spec)
	return l, err
}

// listenerSpec returns the basic spec of a listener, also of one that only the previous process had configured.
func (p *planner) listenerSpec(name string, s *proxy.Settings) component.Spec[*proxy.Listener] {
	// After an upgrade, Carry fills inherited from the saved state at refused/NAME. Optional makes a failure only a warning.
	var inherited []refused.Entry
	return component.Spec[*proxy.Listener]{
		Name:  "listeners." + name,
		State: component.Carry(&inherited, latestRefusals, "refused", name).Optional(),
		Open: func(*proxy.Listener) (*proxy.Listener, error) {
			l := proxy.NewListener(name, p.relay, p.proxyMetrics, p.log, s)
			l.RestoreRefused(inherited)
			return l, nil
		},
	}
}

func latestRefusals(l *proxy.Listener) []refused.Entry { return l.Refused(refused.Filter{}) }

func (p *planner) useCertificates(name string, l *listener) (err error) {
	c := p.g.config.Listeners[name]
	var keys certs.TicketKeys
	l.tickets, err = component.Use(p.plan, component.Spec[*certs.Tickets]{
		Name:  "listeners." + name + ".tickets",
		State: component.Carry(&keys, (*certs.Tickets).Keys, "tickets", name),
		Open: func(*certs.Tickets) (*certs.Tickets, error) {
			t := certs.NewSharedTickets(name, p.peers.TicketSecrets())
			t.Restore(keys)
			return t, nil
		},
		InUse: func(*certs.Tickets) bool { return true }, // If a removed listener comes back, its clients can resume their TLS sessions.
	})
	if err != nil {
		return err
	}
	var previous *certs.Store
	l.certs, err = component.Use(p.plan, component.Spec[*certs.Store]{
		Name: "listeners." + name + ".tls", Settings: p.g.loadCount, // Every reload rereads the files.
		Stateless: "it is read from files",
		Open: func(replaced *certs.Store) (*certs.Store, error) {
			previous = replaced
			o := certOptions(c.Protocol, c.TLS)
			o.Files = p.files
			if pairs := p.options.Certificates[name]; pairs != nil {
				o.Certificates = pairs
			}
			if len(p.g.acmeCerts) > 0 {
				o.Challenge = p.acmeAnswers.Certificate
			}
			store, err := certs.Open(name, o, l.tickets, p.log)
			if err != nil {
				return nil, fmt.Errorf("listeners.%s.tls: %w", name, err)
			}
			return store, nil
		},
		Configure: func(store *certs.Store) {
			store.Replace(previous)
			store.UpdateTicketKeys()
		},
		Run: func(ctx context.Context, store *certs.Store) { store.Run(ctx) },
	})
	return err
}

func (p *planner) useSockets() error {
	for _, name := range slices.Sorted(maps.Keys(p.g.config.Listeners)) {
		for i, addr := range p.g.config.Listeners[name].Bind {
			if p.g.awaits(sockets.Listener, addr) {
				continue
			}
			if err := p.useSocket(name, i, addr); err != nil {
				return fmt.Errorf("listeners.%s.bind: %w", name, err)
			}
		}
	}
	return nil
}

// useSocket adds entry i of a listener's bind list.
func (p *planner) useSocket(listener string, i int, addr string) error {
	key := socketKey(listener, i, addr)
	componentName := "listeners.bind." + key
	if existing := p.old.socket(key, addr); existing != nil {
		// A reload may name the very port that the kernel chose for another listener's ":0".
		if owner := p.g.owners[existing]; owner != "" {
			return fmt.Errorf("%s is already in use by listeners.%s, which was assigned this port because it binds port 0", addr, owner)
		}
		if err := p.checkFreebindRemoval(listener, existing); err != nil {
			return err
		}
		componentName = existing.component
	}
	l, upgrades, grpc := p.g.listeners[listener], p.upgrades, p.g.config.Listeners[listener].Protocol == string(proxy.GRPC)
	s, err := component.Use(p.plan, component.Spec[*socket]{
		Name:  componentName,
		State: component.State[*socket]{Save: func(s *socket, h *handover.State) error { return s.save(h, key) }},
		Open: func(*socket) (*socket, error) {
			from := p.inheritedSockets.Find(sockets.Listener, listener, key, addr, p.takenSockets())
			bound, err := p.bind(addr, from, p.g.config.Listeners[listener])
			if err != nil {
				return nil, cmp.Or(p.ownAddressConflict(addr, reloadAdvice, err), suggestFreebind(err, listener))
			}
			return &socket{Socket: bound, component: componentName, inherited: from}, nil
		},
		Configure: func(s *socket) {
			s.Assign(l.proxy)
			s.Expect(budgetClassOf(p.g.config, listener))
		},
		Run: func(ctx context.Context, s *socket) {
			defer context.AfterFunc(ctx, s.closeSavingQueue)()
			if grpc {
				upgrades.AwaitRelease(ctx) // In an upgrade, the previous process answers EMQX until it has passed on the hooks' state.
			}
			s.Serve()
		},
		Close: func(s *socket) { s.Close() },
	})
	if err != nil {
		return err
	}
	p.g.sockets[key], p.g.owners[s] = s, listener
	l.sockets = append(l.sockets, s)
	return nil
}

// checkFreebindRemoval refuses a reload that turns freebind off while the host lacks the socket's address. The open socket would keep
// working, but the next start would fail.
func (p *planner) checkFreebindRemoval(listener string, s *socket) error {
	before, now := p.old.config.Listeners[p.old.owners[s]], p.g.config.Listeners[listener]
	losesFreebind := before.Freebind && !now.Freebind
	if !losesFreebind || s.heldBySystemd() {
		return nil
	}
	return suggestFreebind(ports.Check(s.Addr().(*net.TCPAddr).AddrPort().Addr().Unmap()), listener)
}

// suggestFreebind adds a remedy if the host lacks the address.
func suggestFreebind(err error, listener string) error {
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("%w; if the host gets the address later, as with keepalived, set listeners.%s.freebind: true", err, listener)
	}
	return err
}

func (s *socket) heldBySystemd() bool { return s.inherited.Held() }

// save passes the socket on to the next process.
func (s *socket) save(h *handover.State, key string) error {
	if s.heldBySystemd() {
		return nil // [sockets.Set.Save] passes on systemd's sockets.
	}
	f, err := s.File()
	if err == nil {
		h.AddSocket(handover.Socket{Role: string(sockets.Listener), Key: key, File: f})
	}
	return err
}

// closeSavingQueue closes the socket without losing queued connections. If systemd holds the socket too, they wait
// for the next process. Otherwise the kernel would reset them, so Finish accepts them first.
func (s *socket) closeSavingQueue() {
	if s.heldBySystemd() {
		s.Close()
	} else {
		s.Finish()
	}
}

func (p *planner) bind(addr string, from *sockets.Inherited, l *configs.Listener) (_ *proxy.Socket, err error) {
	var ln *net.TCPListener
	switch {
	case from != nil:
		ln, err = from.Listen()
	case l.Freebind:
		ln, err = proxy.ListenFreebind(addr)
	default:
		return proxy.Bind(addr, p.relay, listenerTCPOptions(l), p.log)
	}
	if err != nil {
		return nil, err
	}
	return proxy.Adopt(ln, p.relay, listenerTCPOptions(l), p.log)
}

// socketKey identifies a socket across reloads by its address. Several sockets may ask for port 0, so their keys also have the listener
// and the index in its bind list.
func socketKey(listener string, i int, addr string) string {
	if hasPortZero(addr) {
		return fmt.Sprintf("%s#%d %s", listener, i, addr)
	}
	return addr
}

// socket returns the socket with a key, or the one that got this address for port 0.
func (g *generation) socket(key, addr string) *socket {
	if s := g.sockets[key]; s != nil {
		return s
	}
	for _, s := range g.sockets {
		if s.Addr().String() == addr {
			return s
		}
	}
	return nil
}

func (g *generation) socketsOf(listeners []*proxy.Listener) []*socket {
	var out []*socket
	for _, l := range g.listeners {
		if slices.Contains(listeners, l.proxy) {
			out = append(out, l.sockets...)
		}
	}
	return out
}

// budgetClassOf decides how much of the reserve a listener may use when files or memory run short.
func budgetClassOf(c *configs.Config, listener string) budget.Clients {
	l := c.Listeners[listener]
	servesGRPC, servesHooks := false, false
	for upstream, protocol := range l.Protocols() {
		if protocol == string(proxy.GRPC) {
			servesGRPC, servesHooks = true, servesHooks || c.Upstreams[upstream].ExHook != nil
		}
	}
	switch {
	case servesGRPC && l.Protocol == string(proxy.Auto):
		return budget.SomeHooks // Three quarters, for its gRPC connections.
	case servesHooks:
		return budget.OnlyHooks // All.
	case servesGRPC:
		return budget.Calls // A quarter.
	case l.WebSocket.HealthPath != "":
		return budget.SomeChecks // None, but health checks are answered.
	}
	return budget.NoHooks // None.
}
