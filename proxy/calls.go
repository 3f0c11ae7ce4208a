package proxy

import (
	"net/http"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// callGate decides for each call on one gRPC connection whether it is allowed, and which upstream gets it. It implements [grpcrelay.Gate],
// and so runs in the event loop.
type callGate struct {
	peerInfo
	conn          *conn
	upstream      Calls // mqedge's gRPC handler for one upstream. It reads the connection, and passes on calls for other upstreams.
	routedPerCall bool  // The route statistics count each call, instead of the connection.

	cache callCache
}

// grpcPair is the [relay.Pair] of a gRPC connection. It adds the gate, so that other code can look up the peer.
type grpcPair struct {
	relay.Pair
	gate *callGate
}

// addConn calls add, which gives the connection to g.upstream. The connection counts in Listener.grpcConns until it ends.
func (g *callGate) addConn(add func(done func(relay.Result)) (relay.Pair, error)) (relay.Pair, error) {
	grpcConns := &g.conn.listener.grpcConns
	grpcConns.Add(1)
	pair, err := add(func(res relay.Result) {
		grpcConns.Add(-1)
		g.conn.done(res)
	})
	if err != nil {
		grpcConns.Add(-1)
		return nil, err
	}
	return &grpcPair{pair, g}, nil
}

// Admit applies the listener's current access rules and routes to a call. A reload, a changed address list or blocking the client can
// change the result while the connection is open.
func (g *callGate) Admit(h *grpcrelay.Header) grpcrelay.Admission {
	s := g.conn.listener.settings.Load()
	if a, found := g.cache.find(s, &g.peerInfo, h); found {
		return a
	}
	a := g.decide(s, h)
	if a.Code == codes.OK {
		g.cache.add(s, &g.peerInfo, h, a)
	}
	return a
}

// HeaderTooLarge logs a call that the upstream has refused without asking the gate.
func (g *callGate) HeaderTooLarge(authority, path string) {
	r := accesslog.Record{Status: http.StatusRequestHeaderFieldsTooLarge, Reason: reason.BadRequest, HTTPVersion: "HTTP/2.0"}
	if path != "" {
		r.Method, r.Host, r.Path = http.MethodPost, authority, path
	}
	g.conn.logRequest(r, nil)
}

// decide admits or refuses a call. It may also close the connection if the current settings need a new TLS handshake.
func (g *callGate) decide(s *Settings, h *grpcrelay.Header) grpcrelay.Admission {
	fields := h.Forwarded()
	request := &access.Request{Protocol: string(GRPC), Forwarded: &fields, Host: h.Authority(), Target: h.Path(), CannotCarryMQTT: true}
	d, releaseIPSlot, refused := g.conn.listener.decideRequest(s, &g.peerInfo, request)
	closeReason := g.reasonForNewHandshake(s, &d.Client, refused)
	forcesReconnect := closeReason != "" && g.mayForceReconnect(h.Path(), refused)
	if forcesReconnect && !g.conn.closing.Swap(true) {
		go g.conn.closeGracefully(closeReason, noExtraWait) // Closing calls back into the upstream, which Admit must not do synchronously.
	}
	if g.routedPerCall {
		g.conn.listener.clientsByRoute.add(d.Choice)
	}
	if refused == nil && (d.Upstream() == nil || d.Upstream().Calls == nil) {
		refused = accessRefusal(access.ErrNoRoute)
	}
	a := grpcrelay.Admission{Source: g.peer.Addr().Addr(), Release: releaseIPSlot}
	if refused != nil {
		a.Code, a.Text = grpcStatusOf(refused.reason), "mqedge: "+refused.text()
		if refused.reason == reason.NoRoute { // Add this detail only after a.Text is set. The client must not learn about the routes.
			refused.err = s.explainMissingSNI(&g.conn.client, &g.peer, request)
		}
		forwardedAddr := d.Client.Named().Addr() // From a header such as X-Forwarded-For, or zero.
		g.conn.logRequest(accesslog.Record{
			Status: refused.status, Reason: refused.reason, ForwardedAddr: forwardedAddr,
			Method: http.MethodPost, Host: h.Authority(), Path: h.Path(), HTTPVersion: "HTTP/2.0",
		}, refused.err)
		return a
	}
	a.Path, a.Edits = d.Outgoing.Target, d.Outgoing.Edits
	if d.Client.Forwarded() {
		a.ForwardedFor, a.Source = d.Client.ForwardedFor(), d.Client.Named().Addr()
	}
	if to := d.Upstream().Calls; to != g.upstream {
		a.Destination = to
	}
	return a
}

func grpcStatusOf(why string) codes.Code {
	switch why {
	case reason.Denied, reason.Blocked, reason.NoIdentity, reason.TLSOutdated:
		return codes.PermissionDenied
	case reason.NoRoute:
		return codes.Unimplemented
	case reason.MaxPerIP:
		return codes.ResourceExhausted
	}
	return codes.InvalidArgument
}
