package proxy

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/proxyheader"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// admit applies what can be decided before TLS: the limits, and allow and deny unless requests will name the client.
func (c *conn) admit() error {
	if c.setup.resumed {
		return c.takeHalfOpen()
	}
	if err := c.takePlace(); err != nil {
		return err
	}
	if err := c.readProxyHeader(); err != nil {
		return err
	}
	if c.setup.forwards = c.isForwarder(); !c.setup.forwards {
		if err := c.identify(nil); err != nil {
			return err
		}
		if err := c.takePlaceByIP(); err != nil {
			return err
		}
	}
	if err := c.takeHalfOpen(); err != nil {
		return err
	}
	if err := c.refuseProxyHeader(); err != nil || c.setup.forwards {
		return err
	}
	return c.waitTurn()
}

// admitForwarded catches up on what admit has left out for a load balancer, once the fields of its request have come.
func (c *conn) admitForwarded(fields *forwarded.Fields) error {
	if !c.setup.forwards {
		return nil
	}
	if err := c.identify(fields); err != nil {
		return err
	}
	if err := c.takePlaceByIP(); err != nil {
		return err
	}
	return c.waitTurn()
}

// isForwarder reports whether the peer, or the client in its PROXY header, is a load balancer whose requests name the client.
func (c *conn) isForwarder() bool {
	return c.protocol().forwardable && c.setup.settings.Forwards(&c.setup.peer)
}

// readProxyHeader reads the header of a peer that must send one, unless that has been done.
func (c *conn) readProxyHeader() error {
	s := c.setup
	if s.headerRead {
		return nil
	}
	if s.headerRead = true; !s.settings.SendsHeader(c.peer().Addr()) {
		return nil
	}
	s.stream.SetReadDeadline(time.Now().Add(s.settings.ProxyTimeout))
	defer s.stream.SetReadDeadline(time.Time{})
	h, rest, err := proxyheader.Read(s.stream)
	s.stream.Unread(rest)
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
	x := c.ensureExtra()
	c.mu.Lock() // Connections may read it
	x.client = h.Source
	c.mu.Unlock()
	if s.peer.Offloaded() {
		c.setTLSVersion(tlsVersionNamed(h.TLS.Version))
		c.report(&reported{commonName: h.TLS.CommonName, serverName: h.TLS.ServerName})
	}
	return nil
}

// refuseProxyHeader makes sure that a header from an untrusted peer does not reach an endpoint. TLS and MQTT reject it themselves.
// With other protocols the first bytes are checked, so the peer has to send first.
func (c *conn) refuseProxyHeader() error {
	s, p := c.setup.settings, c.protocol()
	if s.Trust == nil || s.SendsHeader(c.peer().Addr()) || s.TLS != nil || p.mqtt && !p.forwardable {
		return nil
	}
	timeout, why := s.ConnectTimeout, reason.ConnectTimeout
	if p.opaque {
		timeout, why = s.IdleTimeout, string(relay.IdleTimeout)
	}
	var begins bool
	first, err := c.peek(timeout, func(b []byte) (known bool) {
		begins, known = proxyheader.Begins(b)
		return known
	})
	switch {
	case err != nil:
		return incomplete(first, err, why)
	case begins:
		return &refusal{reason: reason.ProxyUntrusted, status: 400, err: fmt.Errorf("%s is not in proxy_protocol.trust", c.peer().Addr())}
	}
	return nil
}

// takePlaceByIP counts the connection towards the limit for the client's address.
func (c *conn) takePlaceByIP() error {
	s, client := c.setup.settings, c.from().Addr()
	if s.MaxConnectionsPerIP == 0 || !s.Limits(client) || c.places&placedByIP != 0 {
		return nil
	}
	if !c.listener.takePlaceOf(client, s.MaxConnectionsPerIP) {
		return &refusal{reason: reason.MaxPerIP, status: 503, limit: true}
	}
	c.places |= placedByIP
	return nil
}

// takeHalfOpen counts the connection towards MaxHalfOpen.
func (c *conn) takeHalfOpen() error {
	if c.setup.halfOpen = take(&c.listener.halfOpen, c.setup.settings.MaxHalfOpen); !c.setup.halfOpen {
		return &refusal{reason: reason.MaxHalfOpen, status: 503}
	}
	return nil
}

// releaseHalfOpen stops counting the connection as half open.
func (c *conn) releaseHalfOpen() {
	if c.setup.halfOpen {
		c.setup.halfOpen = false
		c.listener.halfOpen.Add(-1)
	}
}
