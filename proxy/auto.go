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

// firstRequestWait limits the wait for an HTTP/2 client's first request, when that request is needed to tell gRPC from plain HTTP/2. The
// client's SETTINGS frame is not acknowledged meanwhile, which EMQX tolerates for 5 s.
const firstRequestWait = 2 * time.Second

// autoHandler is the [handler] of listeners with protocol auto. It detects the client's protocol, and then switches to that protocol's
// handler.
type autoHandler struct{ noRefusalResponse }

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

// beginsWithoutTLS reports whether the client of a TLS listener sends plain MQTT or HTTP. It ignores a read error, because the handshake
// will get the same error.
func beginsWithoutTLS(s *setup) bool {
	first, _ := s.stream.peek(s.settings.HandshakeTimeout, func(b []byte) bool { return len(b) > 0 })
	found := sniff.Of(first)
	return len(first) > 0 && found != sniff.Unknown && found != sniff.TLS
}

func (h autoHandler) detect(s *setup) (Protocol, error) {
	if s.client.alpn() == "h2" {
		return h.detectHTTP2(s)
	}
	first, err := s.stream.peek(s.settings.ConnectTimeout, func(b []byte) bool { return sniff.Of(b) != sniff.Incomplete })
	lacksTLS := s.settings.TLS != nil && s.client.tls() == nil
	switch found := sniff.Of(first); {
	case err != nil:
		return "", peekRefusal(first, err, reason.ConnectTimeout)
	case proxyheader.Resembles(first):
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: proxyheader.ErrUnexpected}
	case found == sniff.TLS:
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: errors.New("the client seems to use TLS, but this listener has no tls settings")}
	case found == sniff.Unknown:
		return "", &refusal{reason: reason.UnknownProtocol, status: 400, err: fmt.Errorf("the first byte is %#02x, which is neither MQTT nor HTTP", first[0])}
	case found == sniff.HTTP1:
		s.http.redirect = lacksTLS
		return h.detectHTTP1(s)
	case lacksTLS:
		return "", &refusal{reason: reason.TLSRequired, status: 400, err: errors.New("the client does not use TLS, which this listener requires")}
	case found == sniff.HTTP2:
		return h.detectHTTP2(s)
	}
	return MQTT, nil
}

func (autoHandler) detectHTTP1(s *setup) (Protocol, error) {
	head, err := s.http.readHead(s)
	if err != nil {
		s.setProtocol(HTTP) // so that the refusal is sent as an HTTP response
		return "", err
	}
	s.pickUpReload()
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(head)))
	if err == nil && !s.http.redirect && s.settings.asksForMQTT(&s.peer, r) {
		return MQTTOverWebSocket, nil
	}
	return HTTP, nil
}

// detectHTTP2 returns GRPC if the client's route leads to a gRPC upstream, and otherwise HTTP. If the route depends on the request, the
// content type of the first request decides. If no request comes in time, it returns GRPC if the peer's own address can be routed
// to a gRPC upstream.
func (h autoHandler) detectHTTP2(s *setup) (Protocol, error) {
	s.pickUpReload()
	s.http.http2 = true
	switch upstream, perCall := s.settings.grpcUpstreamFor(&s.peer, s.peerIsForwarder()); {
	case upstream == nil:
		return HTTP, nil
	case !perCall:
		return GRPC, nil
	}
	first, err := s.stream.peekPreface(s.settings.HandshakeTimeout)
	if err != nil {
		return "", err
	}
	start := sniff.StartOf(first)
	// If the first request's headers are not Known yet, send SETTINGS. HAProxy and most gRPC libraries wait for that frame.
	mustSendSettings := !start.Known && !start.Invalid
	if mustSendSettings {
		s.stream.write([]byte(sniff.EmptySettings)) // After an error, the next read fails too.
		s.stream.peek(firstRequestWait, func(b []byte) bool {
			start = sniff.StartOf(b)
			return start.Known || start.Invalid
		})
	}
	const asForwarder = false
	peerUpstream, _ := s.settings.grpcUpstreamFor(&s.peer, asForwarder)
	requestIsGRPC, noRequest := start.Call, !start.Known
	if requestIsGRPC || noRequest && peerUpstream != nil {
		return GRPC, nil
	}
	if mustSendSettings {
		return HTTP, h.dropAck(s)
	}
	return HTTP, nil
}

// dropAck removes the client's ACK of detectHTTP2's SETTINGS frame from the stream. net/http would take that ACK for a protocol error.
func (autoHandler) dropAck(s *setup) error {
	var start sniff.HTTP2Start
	_, err := s.stream.peekRequest(s.settings.HandshakeTimeout, func(b []byte) bool {
		start = sniff.StartOf(b)
		return start.Ack > 0 || start.Invalid // Ack is an offset, or 0 for none.
	})
	switch {
	case err != nil:
		return err
	case start.Ack == 0:
		return &refusal{reason: reason.BadRequest, status: 400, err: errors.New("the client did not acknowledge the HTTP/2 SETTINGS frame")}
	}
	taken := make([]byte, start.Ack+len(sniff.EmptySettings)) // An ACK has the same length as an empty SETTINGS frame.
	if _, err := io.ReadFull(s.stream.conn, taken); err != nil {
		return err
	}
	s.stream.unread(taken[:start.Ack])
	return nil
}
