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

// requests links an HTTP connection to the server in package web. As a [web.Owner], it tells the server what to do with each request. As a
// [relay.Pair] and a [traffic], it lets the listener close and inspect the connection like any other.
type requests struct {
	*web.Conn
	sender
	conn       *conn
	netConn    net.Conn       // The socket outside the event loop, from [relay.Independent].
	redirect   bool           // the client sends HTTP where TLS is required
	halfOpen   bool           // The connection counts against halfOpenLimit until its first request.
	clientWait *awaitedClient // Lets the [reclaimer] close an HTTP/2 client that sends no request. Nil after Begun.
}

// Begun is called when the first request has arrived, or before Done if there was none.
func (c *requests) Begun() {
	if c.clientWait != nil {
		c.clientWait.end()
		c.clientWait = nil
	}
	if c.halfOpen {
		c.conn.listener.limiter.release(slots{limits: halfOpenLimit})
	}
}

// Decide tells the HTTP server whether to forward, redirect or refuse a request, or to give the connection back for MQTT over WebSocket.
func (c *requests) Decide(r *http.Request) web.Action {
	s := c.conn.listener.settings.Load() // a reload applies to the next request
	if !c.redirect && s.asksForMQTT(&c.peer, r) {
		return web.Action{Take: c.continueWithMQTT}
	}
	d, release, refused := c.conn.listener.decideRequest(s, &c.sender, requestOf(s.protocolOf(r), r))
	if why := c.reasonToReconnect(s, &d.Client, refused); why != "" {
		c.conn.closeGracefully(why, 0)
	}
	action := web.Action{Client: d.Client, Outgoing: d.Outgoing, Release: release}
	switch {
	case refused != nil && refused.reason != reason.NoRoute:
		action.Refusal = &web.Failure{Status: refused.status, Reason: refused.reason, Text: refused.text(), Err: refused.err}
	case c.redirect:
		action.Redirect = web.ToSamePort
		return action
	case s.RedirectHTTPS, d.Redirected():
		action.Redirect, action.RedirectPort = web.ToTLSPort, s.RedirectPort
	case refused != nil, d.Upstream().Requests == nil:
		action.Refusal = &web.Failure{Status: http.StatusNotFound, Reason: reason.NoRoute, Text: "no route serves this request"}
		action.Refusal.Err = s.missingServerName(&c.conn.client, &c.peer, s.intendedRequest(r))
	default:
		action.Upstream = d.Upstream().Requests
	}
	c.conn.listener.routed.add(d.Choice)
	return action
}

func (c *requests) Log(request accesslog.Record, err error) { c.conn.logRequest(request, err) }

// Done writes no line to the access log, because each request has its own.
func (c *requests) Done(res relay.Result) {
	c.conn.listener.closed.add(string(res.Reason))
	c.conn.countServed(-1)
	c.conn.unregister()
	c.conn.listener.serving.Done()
}

// CloseGracefully gives an idle connection time for another request.
func (c *requests) CloseGracefully(why relay.Reason, final []byte, maxWait time.Duration) {
	c.Conn.CloseGracefully(why, final, max(maxWait, nextRequestWait))
}

func (c *requests) closeIfIdle(why string) { c.CloseWhenIdle(relay.Reason(why)) }

func (c *requests) lease() (balancer.Lease, bool) { return c.Lease() }

func (c *requests) destination(s *Settings) (upstream string, routedByShare bool) {
	return c.upstreamFor(s, c.Upgrade()), false
}

func (c *requests) responses() (all []served.Conn) {
	for _, response := range c.Endless() {
		all = append(all, &endlessResponse{requests: c, response: response})
	}
	return all
}

// forwardedAddr returns the client address that a load balancer names in r, or the zero address. r may be nil. isForwarder says whether the
// peer is a load balancer that is trusted to name clients.
func (c *requests) forwardedAddr(r *http.Request) (address netip.Addr, isForwarder bool) {
	s := c.conn.listener.settings.Load()
	if isForwarder = s.Forwards(&c.peer); isForwarder && r != nil {
		client, _ := s.Identify(&c.peer, requestOf(HTTP, r).Forwarded) // A refused client has an address too.
		address = client.Named().Addr().WithZone("")
	}
	return address, isForwarder
}

// upstreamFor returns the upstream that would get r under the settings s, or "" if none would. s may be nil.
func (c *requests) upstreamFor(s *Settings, r *http.Request) string {
	if s == nil {
		return ""
	}
	d, err := s.Decide(&c.peer, requestOf(s.protocolOf(r), r))
	if to := d.Upstream(); err == nil && to != nil && to.Requests != nil && !s.RedirectHTTPS {
		return to.Name
	}
	return ""
}

// continueWithMQTT switches an HTTP connection to MQTT over WebSocket. A load balancer may request that on a reused connection.
//
// The socket returns to the event loop. It gets a new [setup] and a new conn, because many fields of a conn must not change once it is
// served. The new conn replaces the previous one in the connection limits, and does not count as accepted again.
func (c *requests) continueWithMQTT(unread []byte) (web.Successor, error) {
	client, tcp, err := relay.Dependent(c.netConn, unread)
	if err != nil {
		return nil, err
	}
	previous := c.conn
	s := newSetup(newArrival(previous.listener, tcp))
	s.stream.conn, s.peer, s.fromHTTP = client, c.peer, true
	s.client, s.countedIn, previous.countedIn = previous.client, previous.countedIn, 0
	s.setProtocol(MQTTOverWebSocket)
	s.viaForwarder = s.isForwarder()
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
	fields := &forwarded.Fields{XForwardedFor: r.Header[forwarded.For], Forwarded: r.Header["Forwarded"]}
	return &access.Request{Protocol: string(p), Forwarded: fields, Host: r.Host, Target: web.Target(r)}
}
