package proxy

import (
	"bytes"
	"net/netip"
	"unique"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/takeover"
	"github.com/mqedge/mqedge/proxy/ws"
)

// movable is what a connection keeps so that its client can move live. It is the follower of the connection's pair, so other connections
// need no field for it.
type movable struct {
	packets follower
	session takeover.Session // It contains the password. As an object of its own it would take more memory than its size.
	opening unique.Handle[Opening]
}

// Opening is what an endpoint gets before CONNECT. It leaves out what the connection knows anyway, so that most clients share one.
type Opening struct {
	Header    proxyheader.Header // without Source
	OwnName   bool               // the common name is missing from Header, and is that of the connection
	WebSocket ws.Request         // zero without WebSocket
}

// SavedLive is what a client needs to move live after an upgrade. It contains the password. Older versions ignore it.
type SavedLive struct {
	Session []byte
	Opening Opening
}

// keepConnect notes whether this kind of client can move live. If it can and its upstream asks for it, CONNECT is prepared and kept.
func (c *conn) keepConnect() {
	s := c.setup
	packet := c.framing().packets(s.first, true)
	kind := takeover.Classify(packet, s.upgrade != nil)
	c.setKind(kind)
	if kind != takeover.None || !s.route.MoveLive || !c.canSplit() {
		return
	}
	if s.kept = takeover.Prepare(packet); !bytes.Equal(s.kept, packet) {
		s.first = s.kept // It needs no frame, because a CONNECT over WebSocket is never changed.
	}
}

func (c *conn) setKind(kind takeover.Reason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kind = kind
}

// canSplit reports whether the relay can take the client's side out of a pair.
func (c *conn) canSplit() bool {
	t := c.tls()
	return c.listener.relay.HasLoops() && (t == nil || relay.HandlesSuite(t.cipher))
}

// movableIfKept returns the follower of a client whose endpoint has sent answer.
func (c *conn) movableIfKept(packets follower, answer []byte) follower {
	s := c.setup
	if s.kept == nil || c.connackCode != 0 {
		return packets
	}
	connack, _, _ := mqtt.SplitPacket(c.framing().packets(answer, false)) // Init rejects nil.
	m := &movable{packets: packets}
	if kind := m.session.Init(s.kept, connack); kind != takeover.None {
		c.setKind(kind)
		return packets
	}
	o := Opening{Header: s.decision.Client.ProxyHeader()}
	o.Header.Source = netip.AddrPort{}
	if o.Header.TLS.CommonName == c.commonName() {
		o.Header.TLS.CommonName, o.OwnName = "", true
	}
	if s.upgrade != nil {
		o.WebSocket = s.upgrade.Request()
	}
	m.opening = unique.Make(o)
	return m
}

func (m *movable) save() *SavedLive {
	return &SavedLive{Session: m.session.Save(), Opening: m.opening.Value()}
}

// restore returns the follower of an adopted connection. s may be nil. CONNECT is forgotten if the upstream no longer moves clients live.
func (s *SavedLive) restore(c *conn, packets follower) relay.Follower {
	if s == nil || packets == nil || c.liveRoute() == nil {
		return packets
	}
	m := &movable{packets: packets, opening: unique.Make(s.Opening)}
	if !m.session.Restore(s.Session) {
		return packets
	}
	return m
}

// obstacleNamed is the inverse of [takeover.Reason.String]. Unknown names are none.
func obstacleNamed(name string) takeover.Reason {
	for _, r := range takeover.Reasons() {
		if r.String() == name {
			return r
		}
	}
	return takeover.None
}

// liveRoute returns the current route to the connection's upstream, or nil if that does not move clients live. c.mu is held.
func (c *conn) liveRoute() *Route {
	if r := c.listener.settings.Load().routeTo(c.lease.Upstream()); r != nil && r.MoveLive && r.Upstream != nil {
		return r
	}
	return nil
}

func (c servedConn) Obstacle() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.obstacle()
}

// obstacle implements [served.Conn].Obstacle. c.mu is held.
func (c *conn) obstacle() string {
	m, kept := relay.FollowerOf(c.pair).(*movable)
	switch {
	case !c.protocol().mqtt:
		return served.NotMQTT
	case c.pair == nil || c.closing.Load() || c.isMoving():
		return served.Busy
	case kept:
		return m.session.Obstacle().String()
	case c.kind != takeover.None:
		return c.kind.String()
	case !c.canSplit():
		return served.Unsupported
	case c.liveRoute() != nil:
		return served.NotKept
	}
	return ""
}

// isMoving reports whether a live move is in progress. c.mu is held.
func (c *conn) isMoving() bool {
	_, moving := c.pair.(*liveMove)
	return moving
}

// The methods of [follower].

func (m *movable) FromClient(p []byte) (messages int, ok bool) {
	if frames, ok := m.packets.(*ws.Follower); ok {
		return frames.ObserveClient(p, &m.session)
	}
	m.session.FromClient(p)
	return m.packets.FromClient(p)
}

func (m *movable) FromServer(p []byte) (messages int, ok bool) {
	if frames, ok := m.packets.(*ws.Follower); ok {
		return frames.ObserveServer(p, &m.session)
	}
	m.session.FromServer(p)
	return m.packets.FromServer(p)
}

func (m *movable) ClientSkippable() int {
	return min(m.packets.ClientSkippable(), m.session.ClientSkippable())
}

func (m *movable) ServerSkippable() int {
	return min(m.packets.ServerSkippable(), m.session.ServerSkippable())
}

func (m *movable) SkipClient(n int) {
	m.packets.SkipClient(n)
	m.session.SkipClient(n)
}

func (m *movable) SkipServer(n int) {
	m.packets.SkipServer(n)
	m.session.SkipServer(n)
}

func (m *movable) AtClientBoundary() bool { return m.packets.AtClientBoundary() }

func (m *movable) AtServerBoundary() bool { return m.packets.AtServerBoundary() }

func (m *movable) QoS2Open() bool { return m.packets.QoS2Open() }
