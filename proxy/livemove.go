package proxy

import (
	"bytes"

	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/takeover"
)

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
	connack, _, _ := mqtt.SplitPacket(c.framing().packets(answer, false)) // Follow rejects nil.
	o := livemove.Opening{Header: s.decision.Client.ProxyHeader()}
	if s.upgrade != nil {
		o.WebSocket = s.upgrade.Request()
	}
	f, kind := livemove.Follow(packets, s.kept, connack, o, c.commonName())
	if f == nil {
		c.setKind(kind)
		return packets
	}
	return f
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
	m, kept := relay.FollowerOf(c.pair).(*livemove.Follower)
	switch {
	case !c.protocol().mqtt:
		return served.NotMQTT
	case c.pair == nil || c.closing.Load() || c.isMoving():
		return served.Busy
	case kept:
		return m.Obstacle().String()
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
	_, moving := c.pair.(*livemove.Move)
	return moving
}

func (c servedConn) Move(why string, done func(served.MoveResult)) {
	m, obstacle := c.beginMove(why, done)
	if m == nil {
		done(served.MoveResult{Reason: obstacle})
		return
	}
	go m.Run()
}

// replaceEndpoint makes next the endpoint of the connection, and returns what belongs to the previous one. sent and received are the bytes
// of all endpoints before next.
func (c *conn) replaceEndpoint(next reach.Endpoint, sent, received uint64) (previous reach.Endpoint) {
	x := c.ensureExtra()
	a := accesslog.Attempt{
		Addr: c.lease.Addr(), Name: c.lease.Name(), ConnectTime: c.connectTime.duration(),
		BytesSent: uint64(c.sent) + sent, BytesReceived: uint64(c.answered) + received,
	}
	for _, earlier := range x.failedAttempts() {
		a.BytesSent -= earlier.BytesSent
		a.BytesReceived -= earlier.BytesReceived
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	x.addFailed(a)
	previous = reach.Endpoint{Lease: c.lease, Source: x.source}
	c.lease, x.source, c.connectTime = next.Lease, next.Source, microsOf(next.ConnectTime)
	return previous
}

// beginMove returns the attempt, or nil and why there is none.
func (c *conn) beginMove(why string, done func(served.MoveResult)) (*livemove.Move, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if obstacle := c.obstacle(); obstacle != "" {
		return nil, obstacle
	}
	route, l := c.liveRoute(), c.listener
	if route == nil {
		return nil, served.NotEnabled
	}
	m, obstacle := livemove.New(livemove.Options{
		Relay: l.relay, Counters: &l.bytes, StageTimeout: l.stageTimeout,
		Pair: c.pair, From: c.lease, Login: c.login(route), CommonName: c.commonName(),
		Reason: relay.Reason(why), FinalPacket: c.finalPacket(gracefulCloseFor(why)), Replace: c.replaceEndpoint, Done: c.done,
		Finished: func(result served.MoveResult, pair relay.Pair) {
			if pair != nil {
				c.mu.Lock()
				c.pair = pair
				c.mu.Unlock()
			}
			done(result)
		},
	})
	if m != nil {
		c.pair = m
	}
	return m, obstacle
}
