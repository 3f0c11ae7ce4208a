package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/relay"
)

// arrival is a connection whose setup has not begun. It can be listed and closed already. In a storm thousands of them wait for the turn
// of their handshake, so the much larger [setup] is only taken when it begins.
type arrival struct {
	conn    *conn
	pending pendingPair
}

// newArrival adds a new connection to the table of l.
func newArrival(l *Listener, tcp *relay.Conn) *arrival {
	a := new(arrival)
	a.pending.relay, a.pending.tcp = l.relay, tcp
	a.conn = &conn{listener: l, id: l.lastID.Add(1), accepted: time.Since(l.began), pair: &a.pending}
	peer := access.NewPeer(tcp)
	a.conn.client = newClient(peer.Addr())
	a.conn.client.protocolIndex = protocolIndexOf(l.settings.Load().Protocol)
	l.conns.add(a.conn)
	return a
}

// setUp is the function for [relay.Relay.Go].
func (a *arrival) setUp() { newSetup(a).run() }
