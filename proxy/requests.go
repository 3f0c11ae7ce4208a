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

// nextRequest is the minimum time that an idle HTTP connection gets for another request, whose answer says that the connection
// ends. Without it, a request that comes just then would be lost. [EndIdle] does not wait.
const nextRequest = 5 * time.Second

// requests is the pair of a connection that the HTTP server has. It implements [web.Owner] and [traffic].
type requests struct {
	*web.Conn
	sender
	conn     *conn
	own      net.Conn
	redirect bool           // the client sends HTTP where TLS is required
	halfOpen bool           // It holds a slot in halfOpenLimit until Begun.
	awaited  *awaitedClient // It is set only for an HTTP/2 client, until Begun.
}

func (c *requests) Begun() {
	if c.awaited != nil {
		c.awaited.end()
		c.awaited = nil
	}
	if c.halfOpen {
		c.conn.listener.limiter.release(slots{limits: halfOpenLimit})
	}
}

func (c *requests) Decide(r *http.Request) web.Action {
	s := c.conn.listener.settings.Load() // a reload applies to the next request
	if !c.redirect && s.asksForMQTT(&c.peer, r) {
		return web.Action{Take: c.continueWithMQTT}
	}
	d, release, refused := c.conn.listener.decideRequest(s, &c.sender, requestOf(s.protocolOf(r), r))
	if why := c.needsHandshake(s, &d.Client, refused); why != "" {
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
	c.conn.listener.taken.add(d.Choice)
	return action
}

func (c *requests) Log(request accesslog.Record, err error) { c.conn.logRequest(request, err) }

// Done does not write to the access log, which has lines for the requests.
func (c *requests) Done(res relay.Result) {
	c.conn.listener.closed.add(string(res.Reason))
	c.conn.count(-1)
	c.conn.leave()
	c.conn.listener.serving.Done()
}

// CloseGracefully gives an idle connection time for another request.
func (c *requests) CloseGracefully(why relay.Reason, final []byte, maxWait time.Duration) {
	c.Conn.CloseGracefully(why, final, max(maxWait, nextRequest))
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

// named returns the client that a load balancer names in a request, which may be nil. The address is zero if there is none. forwards says
// whether the peer is such a load balancer.
func (c *requests) named(r *http.Request) (address netip.Addr, forwards bool) {
	s := c.conn.listener.settings.Load()
	if forwards = s.Forwards(&c.peer); forwards && r != nil {
		client, _ := s.Identify(&c.peer, requestOf(HTTP, r).Forwarded) // A refused client has an address too.
		address = client.Named().Addr().WithZone("")
	}
	return address, forwards
}

// upstreamFor returns the upstream that would get a request under some settings, or "" if none would. s may be nil.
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

// continueWithMQTT sets up a connection for MQTT over WebSocket on one that has carried requests, as load balancers keep them. The
// listener has a new connection from then on, since much of what is known of one never changes. It keeps the previous one's slots, and
// does not count as another accepted connection.
func (c *requests) continueWithMQTT(unread []byte) (web.Successor, error) {
	client, tcp, err := relay.Dependent(c.own, unread)
	if err != nil {
		return nil, err
	}
	previous := c.conn
	s := newSetup(newArrival(previous.listener, tcp))
	s.stream.conn, s.peer, s.resumed = client, c.peer, true
	s.client, s.countedIn, previous.countedIn = previous.client, previous.countedIn, 0
	s.setProtocol(MQTTOverWebSocket)
	s.forwards = s.isForwarder()
	next := successor{s.conn}
	previous.count(-1)
	previous.leave()
	previous.listener.relay.Go(tcp, s.run)
	return next, nil
}

// successor implements [web.Successor].
type successor struct{ conn *conn }

func (s successor) Close(why relay.Reason) { s.conn.closeNow(string(why)) }

func (s successor) CloseGracefully(why relay.Reason, _ []byte, maxWait time.Duration) {
	s.conn.closeGracefully(string(why), maxWait)
}

func requestOf(p Protocol, r *http.Request) *access.Request {
	fields := &forwarded.Fields{XForwardedFor: r.Header[forwarded.For], Forwarded: r.Header["Forwarded"]}
	return &access.Request{Protocol: string(p), Forwarded: fields, Host: r.Host, Target: web.Target(r)}
}
