package exhook

import (
	"fmt"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// A provider (hook server) registers its hooks in the response to one OnProviderLoaded of each EMQX node; see load.go. If the provider has
// several connections, this file repeats that call on each of the others, before they take the node's calls. The hooks in those responses
// are not read, because servers behind one address must be alike.

// repeatLoads sends on one connection each OnProviderLoaded that has succeeded only on others. If the connection lacks the streams for
// that, connectionChanged leads here again when a stream is free.
func (l *loader) repeatLoads(p *provider, conn *connection) {
	for _, n := range l.nodes.all {
		due := n.needsLoad() && p.hookLoads[n.slot].state == loadSucceeded && conn.loadOf(n) == loadNotSent
		if due && l.repeatLoad(p, conn, n) != nil {
			return
		}
	}
}

func (l *loader) repeatLoad(p *provider, conn *connection, n *node) error {
	err := l.callOn(conn, l.methodFor(p, n, hook.ProviderLoaded), n.request, func(r grpcrelay.Response) {
		l.providers.wake()
		if r.Code == codes.OK {
			conn.setLoad(n, loadSucceeded)
			return
		}
		conn.setLoad(n, loadFailed)
		if !conn.Ready() { // The connection has caused the failure, and connectionChanged handles its end.
			return
		}
		l.providers.additionalFailed(p, fmt.Errorf("OnProviderLoaded: %w", failure{r.Code, r.Text}))
		p.additional.drain(conn) // The next connection may lead to a server that works.
	})
	if err == nil {
		conn.setLoad(n, loadInFlight)
	}
	return err
}

// repeatsLoadOf reports whether a repeated OnProviderLoaded of an EMQX node is in flight.
func (p *provider) repeatsLoadOf(n *node) bool {
	for conn := range p.connections {
		if conn.loadOf(n) == loadInFlight {
			return true
		}
	}
	return false
}
