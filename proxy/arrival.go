package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/relay"
)

// arrival is an accepted connection whose [setup] (admission, TLS handshake, login) has not begun. It can already be listed and closed.
// In a reconnect storm, thousands of connections queue for their TLS handshakes. To save memory, the much larger setup is allocated only
// when the relay starts to work on a connection.
type arrival struct {
	conn    *conn
	pending pendingPair
}

func newArrival(l *Listener, tcp *relay.Conn) *arrival {
	a := new(arrival)
	a.pending.relay, a.pending.tcp = l.relay, tcp
	a.conn = &conn{listener: l, id: l.lastID.Add(1), acceptOffset: time.Since(l.created), pair: &a.pending}
	peer := access.NewPeer(tcp)
	a.conn.client = newClient(peer.Addr())
	a.conn.client.protocolIndex = protocolIndexOf(l.settings.Load().Protocol)
	l.conns.add(a.conn)
	return a
}

// setUp runs the connection's setup. It is passed to [relay.Relay.Go].
func (a *arrival) setUp() { newSetup(a).run() }
