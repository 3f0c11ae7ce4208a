package proxy

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
	"github.com/mqedge/mqedge/proxy/web"
)

// firstRequestWait is how long an HTTP/2 client may take for its first request, if only that can tell whether it makes gRPC calls.
// Its settings are not acknowledged meanwhile, which EMQX tolerates for 5 s.
const firstRequestWait = 2 * time.Second

// autoHandler finds out which protocol the client speaks, and leaves the rest to the handler of that.
type autoHandler struct{ silent }

func (autoHandler) read(c *conn) error {
	p, err := c.detect()
	if err != nil {
		return err
	}
	c.setProtocol(p)
	return c.protocol().read(c)
}

// serve is not reached, because read changes the handler.
func (autoHandler) serve(*conn) error { return &refusal{reason: reason.UnknownProtocol, status: 400} }

// beginsWithoutTLS reports whether the client speaks a protocol that is served, but without the TLS that the listener has.
func (c *conn) beginsWithoutTLS() bool {
	first, _ := c.peek(c.setup.settings.HandshakeTimeout, func(b []byte) bool { return len(b) > 0 }) // the handshake will have the same error
	found := sniff.Of(first)
	return len(first) > 0 && found != sniff.Unknown && found != sniff.TLS
}

func (c *conn) detect() (Protocol, error) {
	t, s := c.tls(), c.setup.settings
	if t != nil && t.alpn == "h2" {
		return c.detectHTTP2()
	}
	first, err := c.peek(s.ConnectTimeout, func(b []byte) bool { return sniff.Of(b) != sniff.Incomplete })
	missing := s.TLS != nil && t == nil
	switch found := sniff.Of(first); {
	case err != nil:
		return "", incomplete(first, err, reason.ConnectTimeout)
	case found == sniff.TLS:
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: errors.New("the client seems to use TLS, but this listener has no tls settings")}
	case found == sniff.Unknown:
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: fmt.Errorf("the first byte is %#02x, which is neither MQTT nor HTTP", first[0])}
	case found == sniff.HTTP1:
		c.setup.redirect = missing
		return c.detectHTTP1()
	case missing:
		return "", &refusal{reason: reason.TLSRequired, status: 400, err: errors.New("the client does not use TLS, which this listener requires")}
	case found == sniff.HTTP2:
		return c.detectHTTP2()
	}
	return MQTT, nil
}

// detectHTTP1 takes a client for one of HTTP, unless its first request asks for MQTT over WebSocket.
func (c *conn) detectHTTP1() (Protocol, error) {
	head, err := c.readHead()
	if err != nil {
		c.setProtocol(HTTP) // so that the client is answered
		return "", err
	}
	c.renewSettings()
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err == nil && !c.setup.redirect && c.setup.settings.asksForMQTT(&c.setup.peer, r) {
		return MQTTOverWebSocket, nil
	}
	return HTTP, nil
}

// detectHTTP2 returns what a client does with HTTP/2. It makes gRPC calls if it has a route for them, and else sends requests. If
// that depends on the call, the first request decides, or the peer's own routes if none comes soon.
func (c *conn) detectHTTP2() (Protocol, error) {
	c.renewSettings()
	s := c.setup
	s.http2 = true
	switch calls, varies := s.settings.callsOf(&s.peer, c.isForwarder()); {
	case calls == nil:
		return HTTP, nil
	case !varies:
		return GRPC, nil
	}
	first, err := c.readPreface()
	if err != nil {
		return "", err
	}
	start := sniff.StartOf(first)
	prompted := !start.Known && !start.Invalid
	if prompted { // HAProxy and most gRPC libraries wait for the server's settings
		s.client.SetWriteDeadline(time.Now().Add(finalPacketTimeout))
		io.WriteString(s.client, sniff.EmptySettings) // the next read has the same error
		c.peek(firstRequestWait, func(b []byte) bool {
			start = sniff.StartOf(b)
			return start.Known || start.Invalid
		})
	}
	if own, _ := s.settings.callsOf(&s.peer, false); start.Call || !start.Known && own != nil {
		return GRPC, nil
	}
	if prompted {
		return HTTP, c.dropAck()
	}
	return HTTP, nil
}

// dropAck removes the acknowledgement of the settings that detectHTTP2 has sent. net/http would take it for a protocol error.
func (c *conn) dropAck() error {
	var start sniff.HTTP2Start
	_, err := c.peekRequest(func(b []byte) bool {
		start = sniff.StartOf(b)
		return start.Ack > 0 || start.Invalid
	})
	switch {
	case err != nil:
		return err
	case start.Ack == 0:
		return &refusal{reason: reason.BadRequest, status: 400, err: errors.New("the client did not acknowledge the HTTP/2 SETTINGS frame")}
	}
	client, taken := c.setup.client.(unreader), make([]byte, start.Ack+len(sniff.EmptySettings))
	if _, err := io.ReadFull(client, taken); err != nil {
		return err
	}
	client.Unread(taken[:start.Ack])
	return nil
}

// asksForMQTT reports whether a request is for a WebSocket to an MQTT upstream.
func (s *Settings) asksForMQTT(peer *access.Peer, r *http.Request) bool {
	if s.Protocol != Auto || r.Method != http.MethodGet || !isWebSocket(r) {
		return false
	}
	d, _ := s.Decide(peer, requestOf(WebSocket, r)) // the handler of either protocol decides again, and reports a refusal
	to := d.Upstream()
	return to != nil && to.Upstream != nil && to.Requests == nil && to.Calls == nil
}

func isWebSocket(r *http.Request) bool {
	return strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
}

// continueWithMQTT sets up a connection for MQTT over WebSocket on one that has carried requests, as load balancers keep them. The
// listener has a new connection from then on, since much of what is known of one never changes. Its place in the limits, and in the
// numbers of accepted connections, is that of c.
func (c *conn) continueWithMQTT(peer *access.Peer, own net.Conn, unread []byte) (web.Successor, error) {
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
	next.setup.client, next.setup.peer, next.setup.resumed = client, *peer, true
	next.setup.forwards = next.isForwarder()
	l.conns.add(next)
	c.closing.Store(true)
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
