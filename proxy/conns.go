package proxy

import (
	"cmp"
	"iter"
	"net/netip"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/served"
)

// This file implements most of [served.Conn], through which drains, rebalances and kicks examine the open connections.

// Conns returns the open connections, and the HTTP responses of unknown length, such as event streams. Entries that begin during the
// iteration may be missed, and entries that have just ended may be included. No lock is held while the loop body runs.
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

// protocolState hides how a connection uses endpoints. [httpConn] implements it for HTTP, which picks an endpoint for each request, and
// [oneEndpoint] for all other protocols. The methods are called with conn.mu held.
type protocolState interface {
	// latestLease returns the lease of the latest endpoint. dedicated means that it serves the whole connection, not just one request.
	latestLease() (l balancer.Lease, dedicated bool)
	// destination implements [served.Conn].Destination for a connection with a dedicated endpoint, under the given settings.
	destination(s *Settings) (upstream string, matchedPercentRoute bool)
	// endlessResponses returns the HTTP responses of unknown length that are in progress.
	endlessResponses() []served.Conn
	// closeIfIdle closes an HTTP connection as soon as no request is in progress.
	closeIfIdle(why string)
}

// protocolState must be called with c.mu held. For HTTP, c.pair is an [httpConn].
func (c *conn) protocolState() protocolState {
	if t, ok := c.pair.(protocolState); ok {
		return t
	}
	return oneEndpoint{c}
}

func (c *conn) endlessResponses() []served.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.protocolState().endlessResponses()
}

// Info implements [served.Conn].
func (c *conn) Info() served.Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, connect := c.client.protocol(), &c.client.connect
	info := served.Info{
		Listener: c.listener.name, Since: c.acceptedAt(), Calls: c.mayBeGRPCLocked(), Opaque: p.isRawTCP,
		ClientID: connect.unpack().ClientID, Assigned: connect.assigned(), Persistent: c.client.isPersistent(), Key: c.client.reconnectKey(),
		Expiry: connect.expiresAfter(),
	}
	if lease, dedicated := c.protocolState().latestLease(); dedicated {
		info.Upstream, info.Endpoint, info.Opaque = lease.Upstream(), lease.Addr(), !p.mqtt() // Upgraded HTTP is as opaque as raw TCP.
	}
	info.Orphaned = p.mqtt() && c.isOrphaned() // The endpoint has closed it, or probably has.
	if c.closing.Load() {
		info.State = served.Closing
	} else if c.phase >= phaseServed {
		info.State = served.Open
	}
	return info
}

// Traits returns the values by which an operator can select or block the client.
func (c *conn) Traits() group.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.adminListTraitsLocked()
	// A load balancer's connection carries many clients' requests, so it has no client address, unless it was upgraded for one client.
	switch p := c.pair.(type) {
	case *httpConn:
		upgradeRequest := p.Upgrade() // If nil, address is zero.
		if address, isForwarder := p.forwardedAddr(upgradeRequest); isForwarder {
			t.Address = address
		}
	case *grpcPair:
		if isForwarder := c.listener.settings.Load().Forwards(&p.gate.peer); isForwarder {
			t.Address = netip.Addr{}
		}
	}
	return t
}

// Destination returns the upstream that the client would reach if it reconnected now, or "" for none.
// matchedPercentRoute says that it has ever matched a route that takes only N % of its matches. Destination records such a match in c.
func (c *conn) Destination() (upstream string, matchedPercentRoute bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, t := c.listener.settingsOnReconnect(), c.protocolState()
	listenerRemoved := s == nil
	if _, dedicated := t.latestLease(); !dedicated || listenerRemoved {
		return "", false
	}
	return t.destination(s)
}

// Misplaced reports whether the client might reach another endpoint of its upstream if it reconnected now.
func (c *conn) Misplaced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	lease := &c.endpoint.lease
	if c.phase < phaseServed || lease.Upstream() == "" {
		return false
	}
	var hashOn string
	if r := c.listener.settings.Load().routeTo(lease.Upstream()); r != nil {
		hashOn = r.HashKey
	}
	return lease.Misplaced(c.client.hashKey(hashOn))
}

// Revoked implements [served.Conn].
func (c *conn) Revoked() bool {
	c.mu.Lock()
	chains := c.client.extra.chains
	c.mu.Unlock()
	if chains == nil {
		return false
	}
	s := cmp.Or(c.listener.settingsOnReconnect(), c.listener.settings.Load())
	return s.Certificates != nil && s.Certificates.Revoked(chains)
}

// reportArrival tells [Settings].Arrived which endpoint has accepted a client, which is new or comes from the previous process. The
// report names no endpoint if lease is zero, or if the endpoint's CONNACK has refused the client.
func (c *conn) reportArrival(upstream string, lease balancer.Lease, session served.Session) {
	arrived := c.listener.settings.Load().Arrived
	if arrived == nil {
		return
	}
	a := served.Arrival{
		Key: c.client.reconnectKey(), HasID: c.client.connect.chosenID() != "", Persistent: c.client.isPersistent(),
		At: c.acceptedAt(), Upstream: upstream,
	}
	if !c.client.connackRefused() {
		a.Endpoint, a.Name, a.Session = lease.Addr(), cmp.Or(lease.Node(), lease.Name()), session
	}
	arrived(a)
}

// oneEndpoint is the [protocolState] of a connection that has at most one endpoint at a time.
type oneEndpoint struct{ conn *conn }

func (t oneEndpoint) latestLease() (balancer.Lease, bool) {
	l := t.conn.endpoint.lease
	return l, t.conn.phase >= phaseServed && l.Upstream() != ""
}

func (t oneEndpoint) destination(s *Settings) (upstream string, matchedPercentRoute bool) {
	c, client := t.conn, t.conn.client.forRoutes()
	switch {
	case !s.Allows(client.Source) || s.Bans(client.ClientID, client.Username, client.Source):
		return "", false
	case s.Routes == nil:
		return s.Route.Name, c.matchedPercentRoute // The default upstream.
	case c.client.protocol().mayHaveHTTPHeaders && c.client.extra.request == nil && s.Routes.Table.ReadsRequests():
		// The routes now need the host or path of the client's request, which was not kept. Assume that the upstream is unchanged.
		return c.endpoint.lease.Upstream(), false
	}
	if choice := s.Routes.ChoiceOf(&client); choice.Upstream != "" && choice.Route.Upstream != nil { // It serves MQTT or TCP.
		upstream = choice.Upstream
	}
	// Never clear the flag. If the percentage route is removed, its clients must be rerouted, but the new routes cannot identify them.
	c.matchedPercentRoute = c.matchedPercentRoute || s.Routes.Table.Splits(&client)
	return upstream, c.matchedPercentRoute
}

func (oneEndpoint) endlessResponses() []served.Conn { return nil }
func (oneEndpoint) closeIfIdle(string)              {}
