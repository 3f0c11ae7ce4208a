package proxy

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// expectsProxyHeader reports whether the peer is in proxy_protocol.trust, and so must begin with a PROXY protocol header.
func (s *setup) expectsProxyHeader() bool { return s.settings.SendsHeader(s.client.peer().Addr()) }

// readProxyHeader reads the header, if one is expected. A second call does nothing.
func (s *setup) readProxyHeader() error {
	if s.headerRead {
		return nil
	}
	s.headerRead = true
	if !s.expectsProxyHeader() {
		return nil
	}
	s.stream.tcp.SetReadDeadline(time.Now().Add(s.settings.ProxyTimeout))
	defer s.stream.tcp.SetReadDeadline(time.Time{})
	s.stream.slowClientTimer.begin()
	h, rest, err := proxyheader.Read(s.stream.tcp)
	s.stream.slowClientTimer.end()
	s.stream.slowClientTimer.headerSize = s.stream.tcp.Received() - len(rest) // So that a silent client still counts as silent.
	s.stream.tcp.Unread(rest)
	switch {
	case dial.IsTimeout(err):
		return &refusal{reason: reason.ProxyTimeout, status: 400}
	case isGone(err):
		return &refusal{reason: reason.ClientGone, status: 400}
	case err != nil:
		return &refusal{reason: reason.ProxyInvalid, status: 400, err: err}
	case !h.Source.IsValid(): // The header names no client, so the peer is the client.
		return nil
	}
	listenerTerminatesTLS := s.settings.TLS != nil
	s.peer.UseHeader(h, listenerTerminatesTLS)
	s.keepDestination(h.Destination)
	extra := s.client.editExtra()
	extra.proxyHeaderAddr = h.Source
	if s.peer.Offloaded() { // The load balancer has terminated TLS, and describes it in the header.
		s.client.tlsVersion = tlsVersionNamed(h.TLS.Version)
		extra.reported = &reportedClient{commonName: h.TLS.CommonName, serverName: h.TLS.ServerName}
	}
	s.exposeConnState()
	return nil
}

// refuseUntrustedProxyHeader keeps an untrusted peer's PROXY header from reaching an endpoint, if proxy_protocol.trust is set. The
// parsers of TLS and CONNECT reject such a header anyway. For other protocols, it waits to peek at the client's first bytes. So a protocol
// in which the server speaks first does not work for an untrusted peer.
func (s *setup) refuseUntrustedProxyHeader() error {
	settings, p := s.settings, s.client.protocol()
	mqttWithoutWebSocket := p.mqtt() && !p.mayHaveHTTPHeaders
	if settings.Trust == nil || s.expectsProxyHeader() || settings.TLS != nil || mqttWithoutWebSocket {
		return nil
	}
	timeout, timeoutReason := settings.ConnectTimeout, reason.ConnectTimeout
	if p.isRawTCP {
		timeout, timeoutReason = settings.IdleTimeout, string(relay.IdleTimeout)
	}
	var beginsWithHeader bool
	first, err := s.stream.peek(timeout, func(b []byte) (known bool) {
		beginsWithHeader, known = proxyheader.Begins(b)
		return known
	})
	switch {
	case err != nil:
		return peekRefusal(first, err, timeoutReason)
	case beginsWithHeader:
		return &refusal{reason: reason.ProxyUntrusted, status: 400, err: fmt.Errorf("%s is not in proxy_protocol.trust", s.client.peer().Addr())}
	}
	return nil
}
