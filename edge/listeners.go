package edge

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/handover"
	"github.com/mqedge/mqedge/edge/sockets"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/served"
)

// forOverlap lets a replaced component continue for a moment.
func forOverlap[T any](ctx context.Context, _ T) { wait(ctx, overlap) }

func (e *Edge) useListener(plan *component.Plan, name string, g *generation) (*listener, error) {
	c, l := g.config.Listeners[name], &listener{}
	s := settings(c)
	s.SendDisconnect = g.config.Drain.SendDisconnect
	if len(g.automatic) > 0 {
		s.Challenge = e.answers.HTTP
	}
	l.settings, s.Ready = s, e.takesClients
	s.Blocked = func(clientID string) bool { return e.maintenance.Banned(clientID, time.Now()) }
	s.Arrived = func(a served.Arrival) { e.maintenance.Arrived(a, time.Now()) }
	s.Reconnects = &e.reconnects
	if c.MaxHalfOpen == configs.Auto {
		s.SlowClients = g.slowClients()
	}
	protocols := c.Protocols()
	if c.Upstream != "" {
		s.Route = *g.way(c, c.Upstream, protocols[c.Upstream])
	}
	err := e.useAddresses(plan, "listeners."+name+".", c, s)
	if err != nil {
		return nil, err
	}
	if s.Headers, err = forwarded.ParseRules(c.RequestHeaders); err != nil {
		return nil, fmt.Errorf("listeners.%s.request_headers: %w", name, err)
	}
	if s.Routes, err = e.useRoutes(plan, name, g, protocols, &s.Route); err != nil {
		return nil, err
	}
	if c.TLS != nil {
		if err = e.useCertificates(plan, name, g, l); err != nil {
			return nil, err
		}
		s.TLS, s.Certificates, s.ClientsVerified = l.certs.ServerConfig(), l.certs, true
	}
	var before []refused.Entry
	l.proxy, err = component.Use(plan, component.Spec[*proxy.Listener]{
		Name:  "listeners." + name,
		State: component.Carry(&before, latestRefusals, "refused", name).Optional(),
		Open: func(*proxy.Listener) (*proxy.Listener, error) {
			l := proxy.NewListener(name, e.relay, e.proxyMetrics, e.log, s)
			l.RestoreRefused(before)
			return l, nil
		},
		Configure: func(p *proxy.Listener) { p.LogTo(g.accessLog) }, // Its settings follow in useMaintenance.
		InUse:     func(p *proxy.Listener) bool { return p.Stats().Active > 0 },
	})
	return l, err
}

func latestRefusals(l *proxy.Listener) []refused.Entry { return l.Refused(refused.Filter{}) }

func (e *Edge) useCertificates(plan *component.Plan, name string, g *generation, l *listener) (err error) {
	c := g.config.Listeners[name]
	var keys certs.TicketKeys
	l.tickets, err = component.Use(plan, component.Spec[*certs.Tickets]{
		Name:  "listeners." + name + ".tickets",
		State: component.Carry(&keys, (*certs.Tickets).Keys, "tickets", name),
		Open: func(*certs.Tickets) (*certs.Tickets, error) {
			t := certs.NewSharedTickets(name, e.cluster.TicketSecrets())
			t.Restore(keys)
			return t, nil
		},
		InUse: func(*certs.Tickets) bool { return true }, // else every client would do a full handshake if the listener came back
	})
	if err != nil {
		return err
	}
	var before *certs.Store
	l.certs, err = component.Use(plan, component.Spec[*certs.Store]{
		Name: "listeners." + name + ".tls", Settings: e.reads,
		Stateless: "it is read from files",
		Open: func(replaced *certs.Store) (*certs.Store, error) {
			before = replaced
			o := certOptions(c.Protocol, c.TLS)
			if pairs := e.options.Certificates[name]; pairs != nil {
				o.Certificates = pairs
			}
			if len(g.automatic) > 0 {
				o.Challenge = e.answers.Certificate
			}
			store, err := certs.Open(name, o, l.tickets, e.log)
			if err != nil {
				return nil, fmt.Errorf("listeners.%s.tls: %w", name, err)
			}
			return store, nil
		},
		Configure: func(s *certs.Store) {
			s.Replace(before)
			s.UpdateTicketKeys()
		},
		Run: func(ctx context.Context, s *certs.Store) { s.Run(ctx) },
	})
	return err
}

// useSocket adds an address to the listener.
func (e *Edge) useSocket(plan *component.Plan, listener string, i int, addr string, g, old *generation) error {
	key := socketKey(listener, i, addr)
	name := "listeners.bind." + key
	if s := old.socket(key, addr); s != nil {
		if owner := g.owners[s]; owner != "" {
			return fmt.Errorf("%s is already in use by listeners.%s, which was assigned this port because it binds port 0", addr, owner)
		}
		name = s.component
	}
	l, grpc := g.listeners[listener], g.config.Listeners[listener].Protocol == string(proxy.GRPC)
	s, err := component.Use(plan, component.Spec[*socket]{
		Name:  name,
		State: component.State[*socket]{Save: func(s *socket, h *handover.State) error { return s.save(h, key) }},
		Open: func(*socket) (*socket, error) {
			from := e.inheritedSockets.Find(sockets.Listener, listener, key, addr, slices.Concat(g.inUse(), old.inUse()))
			bound, err := e.bind(addr, from, g.config.Listeners[listener])
			if errors.Is(err, syscall.EADDRNOTAVAIL) {
				return nil, fmt.Errorf("%w; if the host gets the address later, as with keepalived, set listeners.%s.freebind: true", err, listener)
			}
			if err != nil {
				return nil, err
			}
			return &socket{Socket: bound, component: name, from: from}, nil
		},
		Configure: func(s *socket) {
			s.Assign(l.proxy)
			s.Expect(clientsOf(g.config, listener))
		},
		Run: func(ctx context.Context, s *socket) {
			defer context.AfterFunc(ctx, s.finish)()
			if grpc {
				e.upgrades.AwaitRelease(ctx) // the process before answers EMQX until it has passed on the state of the hooks
			}
			s.Serve()
		},
		Close: func(s *socket) { s.Close() },
	})
	if err != nil {
		return err
	}
	g.sockets[key], g.owners[s] = s, listener
	l.sockets = append(l.sockets, s)
	return nil
}

// save passes the socket on to the next process.
func (s *socket) save(h *handover.State, key string) error {
	if s.from.Held() {
		return nil // It is among the inherited sockets.
	}
	f, err := s.File()
	if err == nil {
		h.AddSocket(handover.Socket{Role: string(sockets.Listener), Key: key, File: f})
	}
	return err
}

// finish stops accepting. Connections in the kernel's queue are left to systemd if it has the socket, too. Otherwise the kernel would reset them, so they are
// accepted first.
func (s *socket) finish() {
	if s.from.Held() {
		s.Close()
	} else {
		s.Finish()
	}
}

// bind opens an address, or uses the inherited socket.
func (e *Edge) bind(addr string, from *sockets.Inherited, l *configs.Listener) (_ *proxy.Socket, err error) {
	var ln *net.TCPListener
	switch {
	case from != nil:
		ln, err = from.Listen()
	case l.Freebind:
		ln, err = proxy.ListenFreebind(addr)
	default:
		return proxy.Bind(addr, e.relay, tcpOptions(l.TCP), e.log)
	}
	if err != nil {
		return nil, err
	}
	return proxy.Adopt(ln, e.relay, tcpOptions(l.TCP), e.log)
}

// socketKey identifies a socket across generations: by its address, or with port 0, which several listeners may have, by its place in the file.
func socketKey(listener string, i int, addr string) string {
	if strings.HasSuffix(addr, ":0") {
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

// socketsOf returns the sockets that accept clients for these listeners.
func (g *generation) socketsOf(of []*proxy.Listener) []*socket {
	var out []*socket
	for _, l := range g.listeners {
		if slices.Contains(of, l.proxy) {
			out = append(out, l.sockets...)
		}
	}
	return out
}
