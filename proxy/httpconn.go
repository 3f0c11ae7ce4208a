package proxy

import (
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/web"
)

// nextRequestWait is the minimum time that a graceful close waits for one more request on an idle HTTP connection. The response to that
// request announces the close. Without the wait, a request that is already on its way would be lost. [EndIdle] does not wait.
const nextRequestWait = 5 * time.Second

// httpConn is a client's HTTP connection, which the server in package web serves. As a [web.Owner], it tells that server what to do with
// each request. As a [relay.Pair] and a [protocolState], it lets the listener close and inspect the connection like any other.
type httpConn struct {
	*web.Conn // The HTTP server's view.
	peerInfo
	conn              *conn          // The listener's view.
	netConn           net.Conn       // The socket, outside the event loop.
	redirect          bool           // The client sends plain HTTP to a TLS port.
	holdsHalfOpenSlot bool           // Until its first request, it counts towards MaxHalfOpen.
	slowClientTimer   *awaitedClient // Lets the [reclaimer] close an HTTP/2 client that sends no request. Nil after Begun.
}

// Begun is called when the first request has arrived, or before Done if there was none.
func (h *httpConn) Begun() { h.endHalfOpen() }

func (h *httpConn) endHalfOpen() {
	if h.slowClientTimer != nil {
		h.slowClientTimer.end()
		h.slowClientTimer = nil
	}
	if h.holdsHalfOpenSlot {
		h.conn.listener.limiter.release(slotSet{limits: halfOpenLimit})
	}
}

// Decide tells the HTTP server whether to forward, redirect or refuse a request, or to give the connection back for MQTT over WebSocket.
func (h *httpConn) Decide(r *http.Request) web.Action {
	s := h.conn.listener.settings.Load() // a reload applies to the next request
	if !h.redirect && s.asksForMQTT(&h.peer, r) {
		return web.Action{Take: h.continueWithMQTT} // Hijack the connection.
	}
	d, release, refused := h.conn.listener.decideRequest(s, &h.peerInfo, requestOf(s.protocolOf(r), r))
	if why := h.reasonForNewHandshake(s, &d.Client, refused); why != "" { // For example after the TLS settings have changed.
		h.conn.closeGracefully(why, noExtraWait)
	}
	action := web.Action{Client: d.Client, Outgoing: d.Outgoing, Release: release}
	switch {
	case refused != nil && refused.reason != reason.NoRoute:
		action.Refusal = &web.Failure{Status: refused.status, Reason: refused.reason, Text: refused.text(), Err: refused.err}
	case h.redirect: // Plain HTTP on a TLS port. It is not counted for any route.
		action.Redirect = web.ToSamePort
		return action
	case s.RedirectHTTPS, d.Redirected():
		action.Redirect, action.RedirectPort = web.ToTLSPort, s.RedirectPort
	case refused != nil, d.Upstream().Requests == nil:
		action.Refusal = &web.Failure{Status: http.StatusNotFound, Reason: reason.NoRoute, Text: "no route serves this request"}
		action.Refusal.Err = s.explainMissingSNI(&h.conn.client, &h.peer, s.intendedRequest(r))
	default:
		action.Upstream = d.Upstream().Requests
	}
	h.conn.listener.clientsByRoute.add(d.Choice)
	return action
}

func (h *httpConn) Log(request accesslog.Record, err error) { h.conn.logRequest(request, err) }

// Done writes no line to the access log, because each request has its own.
func (h *httpConn) Done(res relay.Result) {
	h.conn.listener.closed.add(string(res.Reason))
	h.conn.countServed(-1)
	h.conn.unregister()
	h.conn.listener.serving.Done()
}

// CloseGracefully gives an idle connection time for another request.
func (h *httpConn) CloseGracefully(why relay.Reason, final []byte, maxWait time.Duration) {
	h.Conn.CloseGracefully(why, final, max(maxWait, nextRequestWait))
}

func (h *httpConn) closeIfIdle(why string) { h.CloseWhenIdle(relay.Reason(why)) }

func (h *httpConn) latestLease() (balancer.Lease, bool) { return h.Lease() }

func (h *httpConn) destination(s *Settings) (upstream string, matchedPercentRoute bool) {
	upgradeRequest := h.Upgrade() // Only upgraded connections get here.
	return h.upstreamFor(s, upgradeRequest), false
}

func (h *httpConn) endlessResponses() (all []served.Conn) {
	for _, response := range h.Endless() {
		all = append(all, &endlessResponse{httpConn: h, response: response})
	}
	return all
}

// forwardedAddr returns the client address from a header of r, such as X-Forwarded-For, or the zero address. r may be nil. isForwarder says
// whether the peer is trusted to send such headers.
func (h *httpConn) forwardedAddr(r *http.Request) (address netip.Addr, isForwarder bool) {
	s := h.conn.listener.settings.Load()
	if isForwarder = s.Forwards(&h.peer); isForwarder && r != nil {
		client, _ := s.Identify(&h.peer, requestOf(HTTP, r).Forwarded) // A refused client has an address too.
		fromHeader := client.Named()
		address = fromHeader.Addr().WithZone("")
	}
	return address, isForwarder
}

// upstreamFor returns the upstream that would get r under the settings s, or "" if none would. s may be nil.
func (h *httpConn) upstreamFor(s *Settings, r *http.Request) string {
	if s == nil {
		return ""
	}
	d, err := s.Decide(&h.peer, requestOf(s.protocolOf(r), r))
	if to := d.Upstream(); err == nil && to.servesHTTP() && !s.RedirectHTTPS {
		return to.Name
	}
	return ""
}

// continueWithMQTT switches an HTTP connection to MQTT over WebSocket. A load balancer may request that on a reused connection.
//
// The connection gets a new [setup] and a new conn, because many fields of a conn must not change once it is served. The new conn replaces
// the previous one in the connection limits, and does not count as accepted again.
func (h *httpConn) continueWithMQTT(unread []byte) (web.Successor, error) {
	tlsOrTCP, tcp, err := relay.Dependent(h.netConn, unread) // Returns the socket to the event loop.
	if err != nil {
		return nil, err
	}
	previous := h.conn
	s := newSetup(newArrival(previous.listener, tcp))
	s.stream.conn, s.peer, s.upgradedFromHTTP = tlsOrTCP, h.peer, true
	s.client, s.slotsHeld = previous.client, previous.slotsHeld
	previous.slotsHeld = 0 // So that unregister does not release them.
	s.setProtocol(MQTTOverWebSocket)
	s.viaForwarder = s.peerIsForwarder()
	next := successor{s.conn}
	previous.countServed(-1)
	previous.unregister()
	previous.listener.relay.Go(tcp, s.run)
	return next, nil
}

// successor lets the HTTP server pass a close on to the conn that continueWithMQTT has created. It implements [web.Successor].
type successor struct{ conn *conn }

func (s successor) Close(why relay.Reason) { s.conn.closeNow(string(why)) }

func (s successor) CloseGracefully(why relay.Reason, _ []byte, maxWait time.Duration) {
	s.conn.closeGracefully(string(why), maxWait)
}

func requestOf(p Protocol, r *http.Request) *access.Request {
	upgrades := r.Header["Upgrade"] != nil // Whatever its subprotocols say, a broker may accept it.
	fields := forwarded.FieldsOf(r.Header)
	return &access.Request{Protocol: string(p), Forwarded: fields, Host: r.Host, Target: web.Target(r), CannotCarryMQTT: !upgrades}
}
