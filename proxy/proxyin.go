package proxy

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// readProxyHeader reads the header of a peer that must send one, unless that has been done.
func (s *setup) readProxyHeader() error {
	if s.headerRead {
		return nil
	}
	if s.headerRead = true; !s.settings.SendsHeader(s.client.peer().Addr()) {
		return nil
	}
	s.stream.tcp.SetReadDeadline(time.Now().Add(s.settings.ProxyTimeout))
	defer s.stream.tcp.SetReadDeadline(time.Time{})
	s.stream.awaited.begin()
	h, rest, err := proxyheader.Read(s.stream.tcp)
	s.stream.awaited.end()
	s.stream.awaited.headerSize = s.stream.tcp.Received() - len(rest)
	s.stream.tcp.Unread(rest)
	switch {
	case dial.IsTimeout(err):
		return &refusal{reason: reason.ProxyTimeout, status: 400}
	case isGone(err):
		return &refusal{reason: reason.ClientGone, status: 400}
	case err != nil:
		return &refusal{reason: reason.ProxyInvalid, status: 400, err: err}
	case !h.Source.IsValid():
		return nil
	}
	s.peer.UseHeader(h, s.settings.TLS != nil)
	s.keepDestination(h.Destination)
	x := s.client.edit()
	x.proxied = h.Source
	if s.peer.Offloaded() {
		s.client.tlsVersion = tlsVersionNamed(h.TLS.Version)
		x.reported = &reported{commonName: h.TLS.CommonName, serverName: h.TLS.ServerName}
	}
	s.publish()
	return nil
}

// refuseProxyHeader makes sure that a header from an untrusted peer does not reach an endpoint. TLS and MQTT reject it themselves.
// With other protocols the first bytes are checked, so the peer has to send first.
func (s *setup) refuseProxyHeader() error {
	settings, p := s.settings, s.client.protocol()
	if settings.Trust == nil || settings.SendsHeader(s.client.peer().Addr()) || settings.TLS != nil || p.mqtt() && !p.forwardable {
		return nil
	}
	timeout, why := settings.ConnectTimeout, reason.ConnectTimeout
	if p.opaque {
		timeout, why = settings.IdleTimeout, string(relay.IdleTimeout)
	}
	var begins bool
	first, err := s.stream.peek(timeout, func(b []byte) (known bool) {
		begins, known = proxyheader.Begins(b)
		return known
	})
	switch {
	case err != nil:
		return incomplete(first, err, why)
	case begins:
		return &refusal{reason: reason.ProxyUntrusted, status: 400, err: fmt.Errorf("%s is not in proxy_protocol.trust", s.client.peer().Addr())}
	}
	return nil
}
