package proxy

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// firstRequestWait is how long an HTTP/2 client may take for its first request, if only that can tell whether it makes gRPC calls.
// Its settings are not acknowledged meanwhile, which EMQX tolerates for 5 s.
const firstRequestWait = 2 * time.Second

// autoHandler finds out which protocol the client speaks, and leaves the rest to the handler of that.
type autoHandler struct{ silent }

func (h autoHandler) read(s *setup) error {
	p, err := h.detect(s)
	if err != nil {
		return err
	}
	s.setProtocol(p)
	return s.handler.read(s)
}

// serve is not reached, because read changes the handler.
func (autoHandler) serve(*setup) error { return &refusal{reason: reason.UnknownProtocol, status: 400} }

// beginsWithoutTLS reports whether the client speaks a protocol that is served, but without the TLS that the listener has.
func beginsWithoutTLS(s *setup) bool {
	first, _ := s.stream.peek(s.settings.HandshakeTimeout, func(b []byte) bool { return len(b) > 0 }) // the handshake will have the same error
	found := sniff.Of(first)
	return len(first) > 0 && found != sniff.Unknown && found != sniff.TLS
}

func (h autoHandler) detect(s *setup) (Protocol, error) {
	if s.client.extra.tls.alpn == "h2" {
		return h.detectHTTP2(s)
	}
	first, err := s.stream.peek(s.settings.ConnectTimeout, func(b []byte) bool { return sniff.Of(b) != sniff.Incomplete })
	missing := s.settings.TLS != nil && s.client.tls() == nil
	switch found := sniff.Of(first); {
	case err != nil:
		return "", incomplete(first, err, reason.ConnectTimeout)
	case proxyheader.Resembles(first):
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: proxyheader.ErrUnexpected}
	case found == sniff.TLS:
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: errors.New("the client seems to use TLS, but this listener has no tls settings")}
	case found == sniff.Unknown:
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: fmt.Errorf("the first byte is %#02x, which is neither MQTT nor HTTP", first[0])}
	case found == sniff.HTTP1:
		s.http.redirect = missing
		return h.detectHTTP1(s)
	case missing:
		return "", &refusal{reason: reason.TLSRequired, status: 400, err: errors.New("the client does not use TLS, which this listener requires")}
	case found == sniff.HTTP2:
		return h.detectHTTP2(s)
	}
	return MQTT, nil
}

// detectHTTP1 takes a client for one of HTTP, unless its first request asks for MQTT over WebSocket.
func (autoHandler) detectHTTP1(s *setup) (Protocol, error) {
	head, err := s.http.readHead(s)
	if err != nil {
		s.setProtocol(HTTP) // so that the client is answered
		return "", err
	}
	s.renewSettings()
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err == nil && !s.http.redirect && s.settings.asksForMQTT(&s.peer, r) {
		return MQTTOverWebSocket, nil
	}
	return HTTP, nil
}

// detectHTTP2 returns what a client does with HTTP/2. It makes gRPC calls if it has a route for them, and else sends requests. If
// that depends on the call, the first request decides, or the peer's own routes if none comes soon.
func (h autoHandler) detectHTTP2(s *setup) (Protocol, error) {
	s.renewSettings()
	s.http.http2 = true
	switch calls, varies := s.settings.callsOf(&s.peer, s.isForwarder()); {
	case calls == nil:
		return HTTP, nil
	case !varies:
		return GRPC, nil
	}
	first, err := s.stream.peekPreface(s.settings.HandshakeTimeout)
	if err != nil {
		return "", err
	}
	start := sniff.StartOf(first)
	prompted := !start.Known && !start.Invalid
	if prompted { // HAProxy and most gRPC libraries wait for the server's settings
		s.stream.write([]byte(sniff.EmptySettings)) // the next read has the same error
		s.stream.peek(firstRequestWait, func(b []byte) bool {
			start = sniff.StartOf(b)
			return start.Known || start.Invalid
		})
	}
	if own, _ := s.settings.callsOf(&s.peer, false); start.Call || !start.Known && own != nil {
		return GRPC, nil
	}
	if prompted {
		return HTTP, h.dropAck(s)
	}
	return HTTP, nil
}

// dropAck removes the acknowledgement of the settings that detectHTTP2 has sent. net/http would take it for a protocol error.
func (autoHandler) dropAck(s *setup) error {
	var start sniff.HTTP2Start
	_, err := s.stream.peekRequest(s.settings.HandshakeTimeout, func(b []byte) bool {
		start = sniff.StartOf(b)
		return start.Ack > 0 || start.Invalid
	})
	switch {
	case err != nil:
		return err
	case start.Ack == 0:
		return &refusal{reason: reason.BadRequest, status: 400, err: errors.New("the client did not acknowledge the HTTP/2 SETTINGS frame")}
	}
	taken := make([]byte, start.Ack+len(sniff.EmptySettings))
	if _, err := io.ReadFull(s.stream.conn, taken); err != nil {
		return err
	}
	s.stream.unread(taken[:start.Ack])
	return nil
}
