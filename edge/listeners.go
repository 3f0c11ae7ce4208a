package edge

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/migrate"
	"github.com/mqedge/mqedge/edge/sockets"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/relay"
)

// forOverlap lets a replaced component continue for a moment.
func forOverlap[T any](ctx context.Context, _ T) { wait(ctx, overlap) }

func (e *Edge) useListener(plan *component.Plan, name string, g *generation) (*listener, error) {
	c, l := g.config.Listeners[name], &listener{}
	s := settings(c)
	if len(g.automatic) > 0 {
		s.Challenge = e.answers.HTTP
	}
	s.Ready, s.Blocked = e.takesClients, e.cluster.Blocked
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
	if s.Routes, err = e.useRoutes(plan, name, g, protocols, &s.Route); err != nil {
		return nil, err
	}
	if c.TLS != nil {
		if err = e.useCertificates(plan, name, g, l); err != nil {
			return nil, err
		}
		s.TLS, s.ClientsVerified = l.certs.ServerConfig(), true
	}
	l.proxy, err = component.Use(plan, component.Spec[*proxy.Listener]{
		Name: "listeners." + name,
		Open: func(*proxy.Listener) (*proxy.Listener, error) {
			l := proxy.NewListener(name, e.relay, e.proxyMetrics, e.log, s)
			if e.inherited != nil {
				l.RestoreRefused(e.inherited.Refused[name])
			}
			return l, nil
		},
		Configure: func(p *proxy.Listener) {
			e.migrator.Configure(name, migrate.Config{
				Listener: p, Settings: s, Upstream: c.Upstream, Settable: settable(c), Over: g.config.Drain.Over, Ready: g.takesClients,
			})
			p.LogTo(g.accessLog)
		},
		InUse: func(p *proxy.Listener) bool { return p.Stats().Active > 0 },
	})
	return l, err
}

func (e *Edge) useCertificates(plan *component.Plan, name string, g *generation, l *listener) (err error) {
	c := g.config.Listeners[name]
	l.tickets, err = component.Use(plan, component.Spec[*certs.Tickets]{
		Name: "listeners." + name + ".tickets",
		Open: func(*certs.Tickets) (*certs.Tickets, error) {
			t := certs.NewSharedTickets(name, e.cluster.TicketSecrets())
			if e.inherited != nil {
				t.Restore(e.inherited.Tickets[name])
			}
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
			return fmt.Errorf("%s is what listeners.%s got for port 0", addr, owner)
		}
		name = s.component
	}
	l := g.listeners[listener]
	s, err := component.Use(plan, component.Spec[*socket]{
		Name: name,
		Open: func(*socket) (*socket, error) {
			from := e.inheritedSockets.Find(sockets.Listener, listener, key, addr, slices.Concat(g.inUse(), old.inUse()))
			bound, err := e.bind(addr, from, tcpOptions(g.config.Listeners[listener].TCP))
			if err != nil {
				return nil, err
			}
			return &socket{Socket: bound, component: name, from: from}, nil
		},
		Configure: func(s *socket) { s.Assign(l.proxy) },
		Run: func(ctx context.Context, s *socket) {
			defer context.AfterFunc(ctx, s.finish)()
			if g.config.Listeners[listener].Protocol == string(proxy.GRPC) {
				e.awaitRelease(ctx) // the process before answers EMQX until it has passed on the state of the hooks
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
func (e *Edge) bind(addr string, from *sockets.Inherited, tcp relay.TCP) (*proxy.Socket, error) {
	if from == nil {
		return proxy.Bind(addr, e.relay, tcp, e.log)
	}
	ln, err := from.Listen()
	if err != nil {
		return nil, err
	}
	return proxy.Adopt(ln, e.relay, tcp, e.log)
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
