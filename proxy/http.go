package proxy

import (
	"net"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
	"github.com/mqedge/mqedge/proxy/web"
	"github.com/mqedge/mqedge/proxy/ws"
)

// httpHandler hands connections to the listener's HTTP server, which asks for a decision about each request.
type httpHandler struct{ silent }

// read waits for the first request in the event loop. So a slow client counts as half open, and needs no goroutine.
func (httpHandler) read(c *conn) (err error) {
	s := c.setup
	switch t := c.tls(); {
	case s.http2 || t != nil && t.alpn == "h2":
		s.http2 = true
		_, err = c.readPreface()
	case !s.http1: // otherwise detect has read it
		_, err = c.readHead()
	}
	return err
}

func (httpHandler) serve(c *conn) error {
	s := c.setup
	r := &requests{conn: c, peer: c.detachPeer(), redirect: s.redirect}
	s.client.SetDeadline(time.Time{})
	own, err := relay.Independent(s.client)
	if err != nil {
		return notTaken(err)
	}
	r.own = own
	client := web.Client{Conn: own, HTTP2: s.http2, Counters: &c.listener.bytes, Owner: r}
	r.halfOpen, s.halfOpen = s.halfOpen, false // an HTTP/2 client may wait for the server's settings before its first request
	err = c.handOver(func() (relay.Pair, error) { return c.listener.web.Serve(client), nil })
	if err != nil {
		r.Begun()
	}
	return err
}

func (httpHandler) answer(c *conn, r *refusal) []byte {
	if !c.setup.http1 || r.reason == reason.ClientGone {
		return nil
	}
	c.listener.web.Count(r.status)
	return ws.AppendRefusal(nil, r.status, http.StatusText(r.status))
}

// readHead waits for the head of an HTTP/1 request, and returns what has come.
func (c *conn) readHead() ([]byte, error) {
	head := sniff.Head{Max: web.MaxHead}
	first, err := c.peekRequest(head.Complete)
	c.setup.http1 = len(first) > 0
	return first, err
}

// readPreface waits for the beginning of HTTP/2, and returns what has come.
func (c *conn) readPreface() ([]byte, error) {
	c.setup.stream.Write(nil) // sends the session ticket, which waits for the next write
	return c.peekRequest(sniff.PrefaceComplete)
}

// peekRequest is peek for the beginning of HTTP.
func (c *conn) peekRequest(enough func([]byte) bool) ([]byte, error) {
	first, err := c.peek(c.setup.settings.HandshakeTimeout, enough)
	if err == nil {
		return first, nil
	}
	c.countReceived(len(first))
	r := incomplete(first, err, reason.ClientTimeout)
	if r.reason == reason.ClientTimeout {
		r.status = http.StatusRequestTimeout
	}
	return first, r
}

// detachPeer returns the peer of a connection with many requests or calls. A load balancer's certificate is no longer shown.
func (c *conn) detachPeer() access.Peer {
	s := c.setup
	if c.isForwarder() {
		client, _ := s.settings.Identify(&s.peer, new(forwarded.Fields)) // each request is decided by itself
		c.setClient(&client)
	}
	s.peer.Detach()
	return s.peer
}

// web returns the settings for HTTP.
func (s *Settings) web() web.Settings {
	return web.Settings{HeaderTimeout: s.HandshakeTimeout, IdleTimeout: s.IdleTimeout, HealthPath: s.HealthPath, Ready: s.Ready, Challenge: s.Challenge}
}

// requests is a connection that the HTTP server has. It implements [web.Owner].
type requests struct {
	*conn
	own      net.Conn
	peer     access.Peer
	redirect bool // the client sends HTTP where TLS is required
	halfOpen bool // counted in listener.halfOpen until Begun
}

func (c *requests) Begun() {
	if c.halfOpen {
		c.listener.halfOpen.Add(-1)
	}
}

func (c *requests) Decide(r *http.Request) web.Verdict {
	s := c.listener.settings.Load() // a reload applies to the next request
	if !c.redirect && s.asksForMQTT(&c.peer, r) {
		return web.Verdict{Take: func(unread []byte) (web.Successor, error) { return c.continueWithMQTT(&c.peer, c.own, unread) }}
	}
	d, release, refused := c.decideRequest(s, &c.peer, requestOf(s.protocolOf(r), r))
	v := web.Verdict{Client: d.Client, Outgoing: d.Outgoing, Release: release}
	switch {
	case refused != nil && refused.reason != reason.NoRoute:
		v.Refusal = &web.Failure{Status: refused.status, Reason: refused.reason, Text: refused.text(), Err: refused.err}
	case c.redirect:
		v.Redirect = web.ToSamePort
		return v
	case s.RedirectHTTPS, d.Redirected():
		v.Redirect = web.ToDefaultPort
	case refused != nil, d.Upstream().Requests == nil:
		v.Refusal = &web.Failure{Status: http.StatusNotFound, Reason: reason.NoRoute, Text: "no route serves this request"}
	default:
		v.Upstream = d.Upstream().Requests
	}
	c.listener.taken.add(d.Choice)
	return v
}

func (c *requests) Log(request accesslog.Record, err error) { c.logRequest(request, err) }

// Done does not write to the access log, which has lines for the requests.
func (c *requests) Done(res relay.Result) {
	c.listener.closed.add(string(res.Reason))
	c.leave()
	c.listener.serving.Done()
}

// protocolOf returns the protocol of a request as routes name it.
func (s *Settings) protocolOf(r *http.Request) Protocol {
	if s.Protocol == Auto && isWebSocket(r) {
		return WebSocket
	}
	return HTTP
}

func requestOf(p Protocol, r *http.Request) *access.Request {
	fields := &forwarded.Fields{XForwardedFor: r.Header[forwarded.For], Forwarded: r.Header["Forwarded"]}
	return &access.Request{Protocol: string(p), Forwarded: fields, Host: r.Host, Target: web.Target(r)}
}

// logRequest writes the access log line for a request, or for a call that is refused.
func (c *conn) logRequest(request accesslog.Record, err error) {
	r := pooledRecord{Record: request}
	c.describe(&r)
	r.SessionTime, r.Attempts, r.ForwardedAddr = request.SessionTime, request.Attempts, request.ForwardedAddr
	r.Error = c.rememberRequest(&request, err)
	c.listener.accessLog.Load().Log(&r.Record)
	if err == nil {
		return
	}
	c.listener.log.Debug("request not served", "client", c.from(), "reason", request.Reason, "error", err)
	if reason.ForOperators(request.Reason) {
		text := request.Reason + ": " + err.Error()
		c.listener.lastRefusal.Store(&text)
	}
}
