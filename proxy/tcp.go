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

// maxClientHello is the maximum size of a ClientHello that is read for its server name. With post-quantum key shares it has a few KiB.
const maxClientHello = 64 << 10

// tcpHandler relays streams that mqedge does not understand.
type tcpHandler struct{ silent }

// read reads the server name of a TLS connection that is passed through, if routes compare it. A client that does not begin with
// TLS has no name.
func (tcpHandler) read(s *setup) error {
	if s.settings.Routes == nil || !s.settings.Routes.PassedThrough || s.peer.Offloaded() {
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
		s.client.tlsVersion = unknownTLS // the endpoint chooses it
		s.peer.UseServerName(relay.ServerName(hello.Message))
		s.keepClientHello(hello.Message)
		s.publish()
	}
	return nil
}

func (tcpHandler) serve(s *setup) error {
	if err := s.decide(&access.Request{}); err != nil {
		return err
	}
	s.stream.tcp.ExpectMore() // Nothing else answers the end of a TLS handshake.
	if _, err := s.reach(); err != nil {
		return err
	}
	return s.relay(relay.Options{Idle: s.settings.IdleTimeout})
}
