package proxy

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
)

// Obstacle implements [served.Conn].
func (c *conn) Obstacle() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.obstacle()
}

// obstacle is Obstacle with c.mu held.
func (c *conn) obstacle() string {
	switch _, kept := livemove.Unwrap(relay.FollowerOf(c.pair)); {
	case !c.client.protocol().mqtt():
		return served.NotMQTT
	case c.phase != phaseServed || c.closing.Load():
		return served.Busy
	case !relayCanMove(c.listener.relay, &c.client, c.currentRoute()):
		return served.Unsupported
	case c.terminateChanged():
		return served.TerminateChanged
	case kept != nil:
		return kept.Obstacle().String()
	case c.moveObstacle != takeover.None:
		return c.moveObstacle.String()
	case c.liveRoute() != nil:
		return served.NotKept
	}
	return ""
}

// terminateChanged reports whether the listener has turned websocket.terminate on or off since this WebSocket client connected. A live move
// repeats the client's first login, and the endpoints may by now be ports that speak the other protocol. c.mu is held.
func (c *conn) terminateChanged() bool {
	p := c.client.protocol()
	return p.name == MQTTOverWebSocket && p.terminated != c.listener.settings.Load().TerminateWebSocket
}

// Move implements [served.Conn].
func (c *conn) Move(why string, done func(served.MoveResult)) {
	m, obstacle := c.beginMove(why, done)
	switch {
	case m != nil:
		go m.Run()
	case obstacle == served.InternalError:
		c.closeNow(reason.InternalError)
		done(served.MoveResult{Outcome: served.Ended, Reason: obstacle})
	default:
		done(served.MoveResult{Reason: obstacle})
	}
}

// beginMove returns the attempt, or nil and why there is none.
func (c *conn) beginMove(why string, done func(served.MoveResult)) (*livemove.Move, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	route, l := c.liveRoute(), c.listener
	if obstacle := c.obstacle(); obstacle != "" || route == nil {
		return nil, cmp.Or(obstacle, served.NotEnabled)
	}
	login := route.login(&c.client)
	login.Timeout, login.MaxResponse = route.ConnackTimeout, l.settings.Load().MaxConnectSize
	m, obstacle := livemove.New(livemove.Options{
		Relay: l.relay, Counters: &l.bytes, StageTimeout: l.stageTimeout, MaxStall: c.maxStall(),
		Pair: c.pair, From: c.endpoint.lease, Login: login, Resumes: c.client.resumes(), CommonName: c.client.commonName(),
		Reason: relay.Reason(why), FinalPacket: c.finalPacket(why), Done: c.done,
		Replace: func(next reach.Endpoint, sent, received uint64) reach.Endpoint {
			c.recordMove(why)
			return c.replaceEndpoint(next, sent, received)
		},
		Result: done,
		Finished: func(pair relay.Pair, silence time.Duration) {
			if pair != nil {
				c.mu.Lock()
				c.pair, c.phase = pair, phaseServed
				c.continueKeepAlive(silence)
				c.mu.Unlock()
			}
		},
	})
	if m != nil {
		c.pair, c.phase = m, phaseMoving
	}
	return m, obstacle
}

// continueKeepAlive closes a client that stays silent when its endpoint would have done so without the move, whose packets have restarted the
// endpoint's keepalive. c.mu is held.
func (c *conn) continueKeepAlive(silence time.Duration) {
	limit := keepAlives(c.client.keepAlive, brokerMultiplier)
	// EMQX checks only now and then. If it has tolerated more than that explains, the keepalive was lengthened through its API. With a
	// multiplier, the pair keeps the time itself.
	if silence == 0 || silence > limit*3/2 || c.listener.settings.Load().KeepAliveMultiplier != 0 {
		return
	}
	before, _ := c.pair.Bytes()
	time.AfterFunc(max(limit-silence, time.Second), func() { // The pair needs a moment to read what has waited.
		c.mu.Lock()
		defer c.mu.Unlock()
		if now, _ := c.pair.Bytes(); now == before && c.phase == phaseServed {
			c.pair.Close(relay.IdleTimeout)
		}
	})
}

// replaceEndpoint implements [livemove.Options].Replace.
func (c *conn) replaceEndpoint(next reach.Endpoint, sent, received uint64) reach.Endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.endpoint
	a := old.attempt()
	a.BytesSent, a.BytesReceived = uint64(old.sent)+sent, uint64(c.answered)+received
	for _, earlier := range old.earlier() {
		a.BytesSent -= earlier.BytesSent
		a.BytesReceived -= earlier.BytesReceived
	}
	c.endpoint = linkTo(&next, append(old.earlier(), a))
	c.endpoint.sent = old.sent // The pair counts all later bytes, also those that opened next.
	return reach.Endpoint{Lease: old.lease, Source: old.source()}
}

// currentRoute returns the route to the connection's upstream in the current settings, or nil if there is none. c.mu is held.
func (c *conn) currentRoute() *Route {
	return c.listener.settings.Load().routeTo(c.endpoint.lease.Upstream())
}

// liveRoute is currentRoute, but nil if the upstream does not move clients live.
func (c *conn) liveRoute() *Route {
	if r := c.currentRoute(); r != nil && r.MoveLive && r.Upstream != nil {
		return r
	}
	return nil
}

// relayCanMove reports whether the relay can take a client's side out of its pair, and join it with a new endpoint of route, which may be
// nil. Neither is possible where crypto/tls handles the records.
func relayCanMove(r *relay.Relay, c *client, route *Route) bool {
	stdToClient := c.tls() != nil && c.tls().stdRecords
	stdToEndpoint := route != nil && route.Dialer.StdRecords
	return r.HasLoops() && !stdToClient && !stdToEndpoint
}
