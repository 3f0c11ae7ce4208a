package proxy

import (
	"errors"
	"fmt"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/sniff"
)

// maxClientHello limits how many bytes are read to find the server name in a ClientHello. Even with post-quantum key shares, a ClientHello
// has only a few KiB.
const maxClientHello = 64 << 10

// tcpHandler serves listeners with protocol tcp, which relay the client's bytes without interpreting them. The HTTP-style status of a
// refusal is for the access log.
type tcpHandler struct{ noRefusalResponse }

// read finds the server name (SNI) in the ClientHello, if the listener passes TLS through and its routes match on that name. Otherwise read
// waits for nothing, because the client may expect the server to speak first. A client that does not begin with TLS has no server name.
func (tcpHandler) read(s *setup) error {
	terminatedByBalancer := s.peer.Offloaded()
	if s.settings.Routes == nil || !s.settings.Routes.PassedThrough || terminatedByBalancer {
		return nil
	}
	var hello sniff.ClientHello
	complete := false
	_, err := s.stream.peek(s.settings.HandshakeTimeout, func(b []byte) bool {
		complete = hello.Add(b)
		return complete || len(b) >= maxClientHello
	})
	switch {
	case dial.IsTimeout(err):
		return &refusal{reason: reason.TLSTimeout, status: 400, err: errors.New("the client did not send a complete TLS ClientHello in time; the routes need the server name in it")}
	case err != nil:
		return &refusal{reason: reason.ClientGone, status: 400, err: err}
	case !complete:
		return &refusal{reason: reason.TLSFailed, status: 400, err: fmt.Errorf("the TLS ClientHello exceeds the maximum of %d bytes", maxClientHello)}
	case hello.Message != nil:
		s.client.tlsVersion = unknownTLS // The endpoint performs the handshake, and so chooses the version.
		s.peer.UseServerName(relay.ServerName(hello.Message))
		s.keepHelloForLog(hello.Message)
		s.exposeConnState()
	}
	return nil
}

func (tcpHandler) serve(s *setup) error {
	if err := s.decide(&access.Request{}); err != nil {
		return err
	}
	// Flush any delayed TCP ACK, because no response follows that could carry it.
	s.stream.tcp.ExpectMore()
	if _, err := s.connectToEndpoint(); err != nil {
		return err
	}
	return s.relay(relay.Options{Idle: s.settings.IdleTimeout})
}
