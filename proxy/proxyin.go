package proxy

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// readProxyHeader reads the PROXY protocol header if the peer is in proxy_protocol.trust. A second call does nothing.
func (s *setup) readProxyHeader() error {
	if s.headerRead {
		return nil
	}
	if s.headerRead = true; !s.settings.SendsHeader(s.client.peer().Addr()) {
		return nil
	}
	s.stream.tcp.SetReadDeadline(time.Now().Add(s.settings.ProxyTimeout))
	defer s.stream.tcp.SetReadDeadline(time.Time{})
	s.stream.clientWait.begin()
	h, rest, err := proxyheader.Read(s.stream.tcp)
	s.stream.clientWait.end()
	s.stream.clientWait.headerSize = s.stream.tcp.Received() - len(rest)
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
	s.peer.UseHeader(h, s.settings.TLS != nil)
	s.keepDestination(h.Destination)
	x := s.client.editExtra()
	x.proxied = h.Source
	if s.peer.Offloaded() { // The load balancer has terminated TLS, and describes it in the header.
		s.client.tlsVersion = tlsVersionNamed(h.TLS.Version)
		x.reported = &reported{commonName: h.TLS.CommonName, serverName: h.TLS.ServerName}
	}
	s.publish()
	return nil
}

// refuseProxyHeader makes sure that a PROXY header from an untrusted peer does not reach an endpoint. The parsers of TLS and plain MQTT
// reject such a header anyway. For other protocols, refuseProxyHeader waits for the client's first bytes and peeks at them. So a protocol
// in which the server speaks first does not work for an untrusted peer.
func (s *setup) refuseProxyHeader() error {
	settings, p := s.settings, s.client.protocol()
	isPlainMQTT := p.mqtt() && !p.forwardable
	if settings.Trust == nil || settings.SendsHeader(s.client.peer().Addr()) || settings.TLS != nil || isPlainMQTT {
		return nil
	}
	timeout, timeoutReason := settings.ConnectTimeout, reason.ConnectTimeout
	if p.opaque {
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
