package exhook

import (
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// This file chooses the connection for a call, once pick.go has chosen the provider. Most providers have only one connection. A provider
// that limits its concurrent streams can have more; see additional.go.

// connection is one HTTP/2 connection to a provider.
type connection struct {
	*grpcrelay.Provider
	charge budget.Amount // What the budget holds for the connection until it closes.
	used   bool          // It has carried a call other than those of the loader.

	// loads has the state of each EMQX node's OnProviderLoaded on this connection, by node.slot. Slots beyond its length are loadNotSent.
	// Each connection needs that call, because a TCP load balancer may lead it to a different server.
	loads       []loadState
	loaderCalls int // The OnProviderLoaded and OnProviderUnloaded calls in flight.
}

func (c *connection) loadOf(n *node) loadState {
	if n.dropped() || n.slot >= len(c.loads) {
		return loadNotSent
	}
	return c.loads[n.slot]
}

func (c *connection) setLoad(n *node, state loadState) {
	if n.dropped() {
		return
	}
	for len(c.loads) <= n.slot {
		c.loads = append(c.loads, loadNotSent)
	}
	c.loads[n.slot] = state
}

// takesCallOf reports whether the connection can take a call of an EMQX node now. n is nil for a call that needs no OnProviderLoaded.
func (c *connection) takesCallOf(n *node) bool {
	return c.FreeStreams() > 0 && (!n.needsLoad() || c.loadOf(n) == loadSucceeded)
}

// connections yields the provider's first connection, and then the additional ones, oldest first. It omits those that only finish their
// calls.
func (p *provider) connections(yield func(*connection) bool) {
	if p.conn == nil || !yield(p.conn) {
		return
	}
	for _, a := range p.additional.open {
		if !yield(a.connection) {
			return
		}
	}
}

// requestStream returns a connection that can take a call of an EMQX node; see [connection.takesCallOf]. It prefers old connections, so
// that the new ones become idle when the load falls. If there is none, it returns nil, and asks for an additional connection.
func (s *providerSet) requestStream(p *provider, n *node) *connection {
	for conn := range p.connections {
		if conn.takesCallOf(n) {
			return conn
		}
	}
	p.additional.wanted, s.connectionsWanted = true, true
	return nil
}

// streams returns the capacity that the provider's present connections have.
func (p *provider) streams() (all capacity) {
	for conn := range p.connections {
		free := conn.FreeStreams()
		all.total, all.free = all.total+conn.InFlight()+free, all.free+free
	}
	return all
}
