package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// grpcHandler hands connections to the upstream that serves their calls. It decides about each call before that sees it.
type grpcHandler struct{ silent }

func (grpcHandler) read(c *conn) error {
	first, err := c.readPreface()
	if err == nil && !bytes.HasPrefix(first, []byte(sniff.Preface)) { // the upstream answers it with GOAWAY, and counts it as a protocol error
		c.logRequest(accesslog.Record{Status: http.StatusBadRequest, Reason: reason.BadRequest}, errors.New("the client does not speak HTTP/2, which gRPC needs"))
	}
	return err
}

func (grpcHandler) serve(c *conn) error {
	if c.isClosing() {
		return &refusal{status: 503}
	}
	c.renewSettings()
	s, l := c.setup, c.listener
	home, varies := s.settings.callsOf(&s.peer, c.isForwarder())
	if !varies || home == nil {
		d, err := s.settings.Decide(&s.peer, &access.Request{Protocol: string(GRPC)})
		l.taken.add(d.Choice)
		if err != nil || home == nil {
			return refusalOf(cmp.Or(err, access.ErrNoRoute))
		}
	}
	gate, client := &callGate{conn: c, peer: c.detachPeer(), home: home, counted: !varies}, s.client
	return c.handOver(func() (relay.Pair, error) {
		client.SetDeadline(time.Time{})
		return gate.serve(func(done func(relay.Result)) (relay.Pair, error) { return home.Add(client, gate, &l.bytes, done) })
	})
}

// callsOf returns the upstream that carries a peer's gRPC connection, or nil if no call can get anywhere. varies means that the
// decision depends on the call. Calls to other upstreams take a detour, so the most general route counts.
func (s *Settings) callsOf(peer *access.Peer, forwarder bool) (home Calls, varies bool) {
	reachable := s.Reachable(peer, string(GRPC), forwarder)
	for _, r := range reachable {
		if r != nil && r.Calls != nil {
			home = r.Calls
		}
	}
	return home, len(reachable) > 1 || forwarder
}

// servesCalls reports whether any client can make gRPC calls.
func (s *Settings) servesCalls() bool {
	return s.Protocol == GRPC ||
		s.Protocol == Auto && s.Routes != nil && slices.ContainsFunc(s.Routes.Choices, func(c Choice) bool { return c.Route.Calls != nil })
}

// callGate decides about the calls of one connection. It implements [grpcrelay.Gate], and so runs in the event loop.
type callGate struct {
	*conn
	peer    access.Peer
	home    Calls
	counted bool // the connection has counted as a client of its route, so its calls do not
}

// serve calls add, which gives the connection to g.home, and counts it as a caller until it ends.
func (g *callGate) serve(add func(done func(relay.Result)) (relay.Pair, error)) (relay.Pair, error) {
	callers := &g.listener.callers
	callers.Add(1)
	pair, err := add(func(res relay.Result) {
		callers.Add(-1)
		g.done(res)
	})
	if err != nil {
		callers.Add(-1)
		return nil, err
	}
	return &callsPair{pair, g}, nil
}

// Admit decides anew for each call, because reloads and list files can change the result at any time. That costs least on a
// listener without routes.
func (g *callGate) Admit(h *grpcrelay.Header) grpcrelay.Admission {
	s := g.listener.settings.Load()
	if s.Routes == nil && len(s.Headers) == 0 && s.Route.Calls == g.home && !s.Forwards(&g.peer) && s.Allows(g.peer.Addr().Addr()) {
		return grpcrelay.Admission{Source: g.peer.Addr().Addr()}
	}
	fields := h.Forwarded()
	d, release, refused := g.decideRequest(s, &g.peer, &access.Request{Protocol: string(GRPC), Forwarded: &fields, Host: h.Authority(), Target: h.Path()})
	if !g.counted {
		g.listener.taken.add(d.Choice)
	}
	if refused == nil && (d.Upstream() == nil || d.Upstream().Calls == nil) {
		refused = refusalOf(access.ErrNoRoute)
	}
	a := grpcrelay.Admission{Source: g.peer.Addr().Addr(), Release: release}
	if refused != nil {
		a.Code, a.Text = statusOf(refused.reason), "mqedge: "+refused.text()
		g.logRequest(accesslog.Record{
			Status: refused.status, Reason: refused.reason, ForwardedAddr: d.Client.Named().Addr(),
			Method: http.MethodPost, Host: h.Authority(), Path: h.Path(), HTTPVersion: "HTTP/2.0",
		}, refused.err)
		return a
	}
	a.Path, a.Edits = d.Outgoing.Target, d.Outgoing.Edits
	if d.Client.Forwarded() {
		a.ForwardedFor, a.Source = d.Client.ForwardedFor(), d.Client.Named().Addr()
	}
	if to := d.Upstream().Calls; to != g.home {
		a.Destination = to
	}
	return a
}

// statusOf returns the status of a call that is refused for a reason.
func statusOf(why string) codes.Code {
	switch why {
	case reason.Denied, reason.NoIdentity:
		return codes.PermissionDenied
	case reason.NoRoute:
		return codes.Unimplemented
	case reason.MaxPerIP:
		return codes.ResourceExhausted
	}
	return codes.InvalidArgument
}
