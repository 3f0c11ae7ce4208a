package proxy

import (
	"errors"
	"net"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
)

// login returns the search for an endpoint of a route, without the parts for MQTT.
func (c *conn) login(r *Route) reach.Login {
	return reach.Login{
		Upstream: r.Upstream, Search: balancer.Search{Key: c.key(r.HashKey), Tries: r.Tries}, Dialer: &r.Dialer, WebSocketPort: r.WebSocketPort,
		From: c.from(),
	}
}

// reach finds an endpoint that accepts the client's first bytes, and has answered if these are a CONNECT. The answer is for the client.
func (c *conn) reach(first []byte) (upstream net.Conn, answer []byte, err error) {
	s := c.setup
	l := &s.login
	*l = c.login(s.route)
	l.Caller, l.Client, l.From = loginClient{c}, loginClient{c}, s.decision.Client.Addr()
	l.Connect, l.Level, l.ClientKey, l.Buffer = first, c.connect.level, c.clientKey(), s.scratch.answer[:]
	l.Timeout, l.MaxResponse, l.OneEndpoint = s.route.ConnackTimeout, s.settings.MaxConnectSize, s.settings.OneEndpoint
	if u := s.upgrade; u != nil {
		u.Rewrite(s.decision.Outgoing.Target, s.decision.Outgoing.Edits)
		l.Upgrade = u
	}
	if l.Header, err = l.Dialer.AppendHeader(s.scratch.opening[:0], &s.decision.Client); err != nil {
		return nil, nil, &refusal{reason: reason.BadRequest, status: 400, err: err}
	}
	e, r, err := l.Run()
	if failed := l.Failed(); failed != nil {
		c.ensureExtra().addFailed(failed...)
	}
	if err != nil {
		if err = notReached(err); isUpstreamFault(err) {
			c.reportArrival(c.identity(), s.route.Name, "")
		}
		return nil, nil, err
	}
	if e.Source.Source().IsValid() {
		c.ensureExtra().source = e.Source
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lease, c.connectTime, c.sent, c.keepAlive = e.Lease, microsOf(e.ConnectTime), uint32(e.Sent), c.connect.keepAlive
	if r.Complete {
		c.connect.assign(r.AssignedClientID)
		if r.HasSessionExpiry { // MQTT 5.0 section 3.2.2.3.2
			c.connect.persistent = r.SessionExpiry > 0
		}
		c.connackCode = int16(r.ReasonCode)
		if r.HasServerKeepAlive { // MQTT-3.2.2-21
			c.keepAlive = r.ServerKeepAlive
		}
	}
	return e.Conn, r.Bytes, nil
}

// notReached returns the refusal for an error of [reach.Login.Run].
func notReached(err error) *refusal {
	switch _, declined := errors.AsType[*reach.Declined](err); {
	case err == reach.ErrCanceled:
		return &refusal{status: 503}
	case err == reach.ErrClientLeft, err == reach.ErrClientSilent:
		return &refusal{reason: reason.ClientGone, status: 400, err: err}
	case errors.Is(err, balancer.ErrNoEndpoint):
		return &refusal{reason: reason.NoEndpoint, status: 502, err: err}
	case dial.IsLimit(err):
		return &refusal{reason: reason.LocalLimit, status: 500, err: err}
	case declined:
		return &refusal{reason: reason.UpstreamDeclined, status: 502, err: err}
	}
	return &refusal{reason: reason.UpstreamFailed, status: 502, err: err}
}

// loginClient implements [reach.Caller] and [reach.Client].
type loginClient struct{ *conn }

func (c loginClient) Open(d *dial.Dialer, addr string, header []byte) (dial.Conn, []byte, error) {
	return d.Open(c.listener.relay, c.setup.stream, addr, header)
}

func (c loginClient) Canceled() bool { return c.isClosing() }
func (c loginClient) Left() bool     { return c.clientLeft() }

// key returns the key by which the pool keeps clients together; see [Route].HashKey.
func (c *conn) key(by string) balancer.Key {
	var key string
	switch by {
	case "":
		return 0
	case "client_id":
		key = c.connect.chosenID()
	case "username":
		key = c.connect.unpack().Username
	case "sni":
		key = c.serverName()
	}
	if key == "" {
		key = c.from().Addr().String()
	}
	return balancer.KeyOf(key)
}

// clientKey identifies a client that chose its own id; it is 0 for others.
func (c *conn) clientKey() balancer.Key { return balancer.KeyOf(c.connect.chosenID()) }

// releaseSource releases the source port, if there is one.
func (c *conn) releaseSource() {
	if c.extra != nil {
		c.extra.source.Release()
	}
}

func (c *conn) send(upstream net.Conn, b []byte) error {
	n, err := upstream.Write(b)
	c.sent += uint32(n)
	return err
}
