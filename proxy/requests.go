package proxy

import (
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/route"
	"github.com/mqedge/mqedge/proxy/web"
)

// web returns the settings for HTTP.
func (s *Settings) web() web.Settings {
	w := web.Settings{
		RedirectHTTPS: s.RedirectHTTPS, HeaderTimeout: s.HandshakeTimeout, IdleTimeout: s.IdleTimeout,
		HealthPath: s.HealthPath, Ready: s.Ready, Allowed: s.allows, Challenge: s.Challenge,
	}
	if len(s.TrustForwarded) > 0 {
		w.TrustForwarded = func(a netip.Addr) bool { return contains(s.TrustForwarded, a) }
	}
	return w
}

// serveRequests hands the connection to the listener's HTTP server. On error it was not taken.
func (c *conn) serveRequests(client net.Conn) error {
	if c.isClosing() {
		return &refusal{status: 503}
	}
	o := c.origin()
	client.SetDeadline(time.Time{})
	own, err := relay.Independent(client)
	switch {
	case isLocal(err):
		return &refusal{reason: reasonLocalLimit, status: 500, err: err}
	case err != nil:
		return &refusal{reason: reasonClientGone, status: 400, err: err}
	}
	w := web.Client{
		Conn: own, Addr: c.from(), ServerName: c.serverName(), Counters: &c.listener.bytes, Log: c.logRequest, Done: c.requestsDone,
		Choose: func(r *http.Request, from netip.Addr) (*web.Upstream, web.Take) {
			s := c.listener.settings.Load() // a reload applies to the next request
			u, forMQTT := c.upstreamOf(s, r, from)
			if !forMQTT {
				return u, nil
			}
			return nil, func(unread []byte) (web.Successor, error) { return c.continueWithMQTT(s, own, unread, &o) }
		},
		ProxyHeader: func(version byte, from netip.AddrPort) ([]byte, error) {
			about := o
			about.client = from
			return about.appendHeader(nil, version)
		},
		Secure: o.tls.version != "", // here or at a load balancer
	}
	if t := c.tls(); t != nil {
		w.HTTP2 = t.alpn == "h2"
	}
	w.HTTP2, w.RedirectHTTPS = w.HTTP2 || c.setup.http2, c.setup.redirect
	return c.handOver(func() (relay.Pair, error) { return c.listener.web.Serve(w), nil })
}

// upstreamOf returns where a request goes, or nil if no route is for it. With forMQTT it asks for a WebSocket to an upstream for MQTT.
func (c *conn) upstreamOf(s *Settings, r *http.Request, from netip.Addr) (u *web.Upstream, forMQTT bool) {
	webSocket := s.Protocol == Auto && isWebSocket(r)
	if s.Routes == nil {
		return s.Route.Requests, webSocket && s.Route.isMQTT()
	}
	client := c.requester(r, from)
	if webSocket {
		client.Protocol = string(WebSocket)
	}
	chosen := s.Routes.choose(&client)
	if webSocket && chosen.Route.isMQTT() {
		return nil, true // chooseRoute will count it
	}
	c.listener.taken.add(chosen)
	return chosen.Route.Requests, false
}

// continueWithMQTT sets up a connection for MQTT over WebSocket on one that has carried requests, as load balancers keep them. The
// listener has a new connection from then on, since much of what is known of one never changes. Its place in the limits, and in the
// numbers of accepted connections, is that of c.
func (c *conn) continueWithMQTT(s *Settings, own net.Conn, unread []byte, o *origin) (web.Successor, error) {
	client, stream, err := relay.Dependent(own, unread)
	if err != nil {
		return nil, err
	}
	l := c.listener
	next := newConn(l, stream)
	next.extra, next.sharesExtra = c.extra, c.extra != nil
	c.uncount()
	next.places, c.places, next.tlsVersion = c.places, 0, c.tlsVersion
	next.setProtocol(MQTTOverWebSocket)
	next.setup.settings, next.setup.client, next.setup.header = s, client, true
	next.setup.dialled, next.setup.offloaded = o.dialled, &o.tls
	next.setup.forwards = next.isForwarder()
	l.conns.add(next)
	l.conns.remove(c)
	l.relay.Go(stream, next.serve)
	return successor{next}, nil
}

// successor implements [web.Successor].
type successor struct{ *conn }

func (s successor) Close(why relay.Reason) { s.close(string(why)) }

func (s successor) CloseGracefully(why relay.Reason, _ []byte, maxWait time.Duration) {
	s.closeGracefully(gracefulClose{reason: string(why), code: mqtt.ServerShuttingDown}, maxWait)
}

// requester describes the client at from that has sent r.
func (c *conn) requester(r *http.Request, from netip.Addr) route.Client {
	client := c.client()
	client.Protocol, client.Source, client.Host, client.Path = string(HTTP), from, hostOf(r.Host), r.URL.Path
	return client
}

// logRequest writes the access log line for a request.
func (c *conn) logRequest(request accesslog.Record, err error) {
	r := pooledRecord{Record: request}
	c.describe(&r)
	r.SessionTime, r.Attempts = request.SessionTime, request.Attempts
	r.Error = c.rememberRequest(&request, err)
	c.listener.accessLog.Load().Log(&r.Record)
	if err == nil {
		return
	}
	c.listener.log.Debug("request not served", "client", c.from(), "reason", request.Reason, "error", err)
	if ForOperators(request.Reason) {
		text := request.Reason + ": " + err.Error()
		c.listener.lastRefusal.Store(&text)
	}
}

// requestsDone is called when the connection is closed. Its requests have lines in the access log, so it needs none.
func (c *conn) requestsDone(res relay.Result) {
	c.listener.closed.add(string(res.Reason))
	c.leave()
	c.listener.serving.Done()
}
