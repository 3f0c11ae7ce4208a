package proxy

import (
	"cmp"
	"iter"
	"net/netip"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/served"
)

// Conns returns the live connections, and the HTTP responses that may never end. Those that begin during the iteration may be missed, and
// those that have just ended may be included. No lock is held while the loop body runs.
func (l *Listener) Conns() iter.Seq[served.Conn] {
	return func(yield func(served.Conn) bool) {
		l.conns.each(func(c *conn) bool {
			for _, response := range c.endlessResponses() {
				if !yield(response) {
					return false
				}
			}
			return yield(c)
		})
	}
}

// traffic says where the traffic of a connection goes. A pair implements it if its protocol picks an endpoint for each request. The methods
// are called with the connection's lock held.
type traffic interface {
	// lease returns the lease of the latest endpoint. own means that the whole connection is served by it.
	lease() (l balancer.Lease, own bool)
	// destination implements [served.Conn].Destination for a connection with an endpoint of its own, under the given settings.
	destination(s *Settings) (upstream string, routedByShare bool)
	// responses returns the responses in progress that may never end.
	responses() []served.Conn
	// closeIfIdle closes the connection if the client would lose nothing but the connection.
	closeIfIdle(why string)
}

// traffic must be called with c.mu held.
func (c *conn) traffic() traffic {
	if t, ok := c.pair.(traffic); ok {
		return t
	}
	return oneEndpoint{c}
}

func (c *conn) endlessResponses() []served.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.traffic().responses()
}

// Info implements [served.Conn].
func (c *conn) Info() served.Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, connect := c.client.protocol(), &c.client.connect
	info := served.Info{
		Listener: c.listener.name, Since: c.since(), Calls: c.mayCall(), Opaque: p.opaque,
		ClientID: connect.unpack().ClientID, Assigned: connect.assigned(), Persistent: c.client.isPersistent(), Key: c.client.identity(),
		Expiry: connect.expiresAfter(),
	}
	if lease, own := c.traffic().lease(); own {
		info.Upstream, info.Endpoint, info.Opaque = lease.Upstream(), lease.Addr(), !p.mqtt()
	}
	info.Orphaned = p.mqtt() && c.isOrphaned()
	if c.closing.Load() {
		info.State = served.Closing
	} else if c.phase >= phaseServed {
		info.State = served.Open
	}
	return info
}

// Traits implements [served.Conn].
func (c *conn) Traits() group.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.traitsLocked()
	switch p := c.pair.(type) {
	case *requests:
		if address, forwards := p.named(p.Upgrade()); forwards {
			t.Address = address
		}
	case *callsPair:
		if c.listener.settings.Load().Forwards(&p.gate.peer) {
			t.Address = netip.Addr{}
		}
	}
	return t
}

// Destination implements [served.Conn].
func (c *conn) Destination() (upstream string, routedByShare bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, t := c.listener.nextSettings(), c.traffic()
	if _, own := t.lease(); !own || s == nil {
		return "", false
	}
	return t.destination(s)
}

// Misplaced implements [served.Conn].
func (c *conn) Misplaced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	lease := &c.endpoint.lease
	if c.phase < phaseServed || lease.Upstream() == "" {
		return false
	}
	var by string
	if r := c.listener.settings.Load().routeTo(lease.Upstream()); r != nil {
		by = r.HashKey
	}
	return lease.Misplaced(c.client.hashKey(by))
}

// Revoked implements [served.Conn].
func (c *conn) Revoked() bool {
	c.mu.Lock()
	chains := c.client.extra.chains
	c.mu.Unlock()
	if chains == nil {
		return false
	}
	s := cmp.Or(c.listener.nextSettings(), c.listener.settings.Load())
	return s.Certificates != nil && s.Certificates.Revoked(chains)
}

// reportArrival calls [Settings].Arrived. The lease is zero if the upstream has not accepted the client. A CONNACK with an error is
// relayed, and counts as that too.
func (c *conn) reportArrival(upstream string, lease balancer.Lease, found served.Session) {
	arrived := c.listener.settings.Load().Arrived
	if arrived == nil {
		return
	}
	a := served.Arrival{Key: c.client.identity(), HasID: c.client.connect.chosenID() != "", Persistent: c.client.isPersistent(), At: c.since(), Upstream: upstream}
	if c.client.connackCode <= 0 {
		a.Endpoint, a.Name, a.Session = lease.Addr(), cmp.Or(lease.Node(), lease.Name()), found
	}
	arrived(a)
}

// oneEndpoint is the [traffic] of a connection that has at most one endpoint at a time.
type oneEndpoint struct{ conn *conn }

func (t oneEndpoint) lease() (balancer.Lease, bool) {
	l := t.conn.endpoint.lease
	return l, t.conn.phase >= phaseServed && l.Upstream() != ""
}

func (t oneEndpoint) destination(s *Settings) (upstream string, routedByShare bool) {
	c, client := t.conn, t.conn.client.forRoutes()
	switch {
	case !s.Allows(client.Source) || s.Bans(client.ClientID, client.Username, client.Source):
		return "", false
	case s.Routes == nil:
		return s.Route.Name, c.routedByShare
	case c.client.protocol().forwardable && c.client.extra.request == nil && s.Routes.Table.ReadsRequests():
		return c.endpoint.lease.Upstream(), false // no route compared its request when it connected
	}
	if choice := s.Routes.ChoiceOf(&client); choice.Upstream != "" && choice.Route.Upstream != nil {
		upstream = choice.Upstream
	}
	// Removing a route with a share is a change of that share too, and afterwards the routes cannot tell which clients it applied to.
	c.routedByShare = c.routedByShare || s.Routes.Table.Splits(&client)
	return upstream, c.routedByShare
}

func (oneEndpoint) responses() []served.Conn { return nil }
func (oneEndpoint) closeIfIdle(string)       {}
