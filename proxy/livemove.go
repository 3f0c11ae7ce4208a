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

// A live move gives a connected MQTT client another endpoint; see package livemove. An obstacle is the reason why a client cannot
// be moved, such as [served.NotMQTT]. The empty string means that there is no obstacle.

// Obstacle implements [served.Conn]. Disabled live moves are not an obstacle here.
func (c *conn) Obstacle() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.obstacle()
}

// obstacle is Obstacle with c.mu held.
func (c *conn) obstacle() string {
	switch _, moveState := livemove.Unwrap(relay.FollowerOf(c.pair)); {
	case !c.client.protocol().mqtt():
		return served.NotMQTT
	case c.phase != phaseServed || c.closing.Load():
		return served.Busy
	case !relayCanMove(c.listener.relay, &c.client, c.currentRoute()):
		return served.Unsupported
	case c.terminateSettingChanged():
		return served.TerminateChanged
	case moveState != nil: // It tracks obstacles that arise after the login.
		return moveState.Obstacle().String()
	case c.moveObstacle != takeover.None:
		return c.moveObstacle.String()
	case c.liveMoveRoute() != nil: // Live moves are on now, but were off at the login, so CONNECT was not kept.
		return served.NotKept
	}
	return ""
}

// terminateSettingChanged reports whether websocket.terminate has changed since this WebSocket client connected. That setting decides
// whether endpoints get plain MQTT or WebSocket. A live move repeats the first login, which may no longer suit their ports. c.mu is held.
func (c *conn) terminateSettingChanged() bool {
	p := c.client.protocol()
	return p.name == MQTTOverWebSocket && p.unwrapsWebSocket != c.listener.settings.Load().TerminateWebSocket
}

// Move implements [served.Conn].
func (c *conn) Move(why string, onResult func(served.MoveResult)) {
	m, obstacle := c.beginMove(why, onResult)
	switch {
	case m != nil:
		go m.Run()
	case obstacle == served.InternalError:
		c.closeNow(reason.InternalError)
		onResult(served.MoveResult{Outcome: served.Ended, Reason: obstacle})
	default:
		onResult(served.MoveResult{Outcome: served.Stayed, Reason: obstacle})
	}
}

// beginMove returns a move for the caller to run, or else nil and the obstacle.
func (c *conn) beginMove(why string, onResult func(served.MoveResult)) (*livemove.Move, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	route, l := c.liveMoveRoute(), c.listener
	if obstacle := c.obstacle(); obstacle != "" || route == nil {
		return nil, cmp.Or(obstacle, served.NotEnabled)
	}
	login := route.newLogin(&c.client)
	login.Timeout, login.MaxResponse = route.ConnackTimeout, l.settings.Load().MaxConnectSize
	m, obstacle := livemove.New(livemove.Options{
		Relay: l.relay, Counters: &l.bytes, StageTimeout: l.moveStageTimeout, MaxStall: c.maxStall(),
		Pair: c.pair, From: c.endpoint.lease, Login: login, Resumes: c.client.resumes(), CommonName: c.client.commonName(),
		Reason: relay.Reason(why), FinalPacket: c.finalPacket(why), Done: c.done,
		Replace: func(next reach.Endpoint, sent, received uint64) reach.Endpoint {
			c.recordMove(why)
			return c.replaceEndpoint(next, sent, received)
		},
		Result: onResult,
		Finished: func(pair relay.Pair, silence time.Duration) {
			if stillConnected := pair != nil; stillConnected {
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

// continueKeepAlive enforces the client's original keepalive deadline after a live move. The move's own packets have restarted the
// endpoint's keepalive timer, so the endpoint would notice a dead client too late. silence is how long the client has sent nothing, or 0 if
// the timer was not restarted. c.mu is held.
func (c *conn) continueKeepAlive(silence time.Duration) {
	limit := scaledKeepAlive(c.client.keepAlive, brokerMultiplier)
	// EMQX may close a silent client somewhat after the limit, because it checks only periodically. A client that is still connected far
	// beyond the limit must have had its keepalive lengthened through EMQX's API.
	lengthenedByEMQX := silence > limit*3/2
	enforcedByRelay := c.listener.settings.Load().KeepAliveMultiplier != 0
	if silence == 0 || lengthenedByEMQX || enforcedByRelay {
		return
	}
	fromClientBefore, _ := c.pair.Bytes()
	time.AfterFunc(max(limit-silence, time.Second), func() { // At least a second, so that the relay can read what arrived during the move.
		c.mu.Lock()
		defer c.mu.Unlock()
		if fromClientNow, _ := c.pair.Bytes(); fromClientNow == fromClientBefore && c.phase == phaseServed {
			c.pair.Close(relay.IdleTimeout)
		}
	})
}

// replaceEndpoint makes next the connection's endpoint, and returns the previous one. sent and received are totals over all endpoints that
// the connection has had. The access log lists bytes per endpoint, so replaceEndpoint works out the previous endpoint's part.
func (c *conn) replaceEndpoint(next reach.Endpoint, sent, received uint64) reach.Endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.endpoint
	oldAttempt := old.attempt()
	setupFromEndpoint := c.setupBytesOut // CONNACK and any AUTH, in the form that the client got.
	oldAttempt.BytesSent, oldAttempt.BytesReceived = uint64(old.setupToEndpoint)+sent, uint64(setupFromEndpoint)+received
	for _, earlier := range old.earlier() {
		oldAttempt.BytesSent -= earlier.BytesSent
		oldAttempt.BytesReceived -= earlier.BytesReceived
	}
	c.endpoint = linkTo(&next, append(old.earlier(), oldAttempt))
	c.endpoint.setupToEndpoint = old.setupToEndpoint // Totals begin with the first login. Later logins are part of sent.
	return reach.Endpoint{Lease: old.lease, Source: old.source()}
}

// currentRoute returns the route to the connection's upstream in the current settings, or nil if there is none. c.mu is held.
func (c *conn) currentRoute() *Route {
	return c.listener.settings.Load().routeTo(c.endpoint.lease.Upstream())
}

// liveMoveRoute is currentRoute, but nil if the upstream does not move clients live.
func (c *conn) liveMoveRoute() *Route {
	if r := c.currentRoute(); r != nil && r.MoveLive && r.Upstream != nil {
		return r
	}
	return nil
}

// relayCanMove reports whether the relay can separate a client's socket from its endpoint, and join it with a new endpoint of route. That
// needs event loops, and is impossible if crypto/tls handles the TLS records of either side. route may be nil.
func relayCanMove(r *relay.Relay, c *client, route *Route) bool {
	stdToClient := c.tls() != nil && c.tls().stdRecords
	stdToEndpoint := route != nil && route.Dialer.StdRecords
	return r.HasLoops() && !stdToClient && !stdToEndpoint
}
