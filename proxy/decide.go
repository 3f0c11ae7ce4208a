package proxy

import (
	"errors"
	"math"

	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/reason"
)

// decide gets the access decision for a connection that has one upstream for all its life, by the current configuration.
func (c *conn) decide(r *access.Request) error {
	c.renewSettings()
	s := c.setup
	r.Protocol = string(c.protocol().name)
	d, err := s.settings.Decide(&s.peer, r)
	c.setClient(&d.Client)
	c.listener.taken.add(d.Choice)
	if err == nil && (d.Upstream() == nil || d.Upstream().Upstream == nil) {
		err = access.ErrNoRoute // the route is only for requests or calls
	}
	if err != nil {
		return refusalOf(err)
	}
	if d.Host != "" || d.Path != "" {
		c.ensureExtra().request = &request{d.Host, d.Path}
	}
	s.decision, s.route = d, d.Upstream()
	if routes := s.settings.Routes; routes != nil {
		client := c.client()
		c.noteShare(routes.Table.Splits(&client))
	}
	return nil
}

// identify finds out who the client is before its request is complete, and applies allow and deny.
func (c *conn) identify(fields *forwarded.Fields) error {
	client, err := c.setup.settings.Identify(&c.setup.peer, fields)
	c.setClient(&client)
	if err != nil {
		return refusalOf(err)
	}
	return nil
}

// setClient keeps what the access log and the list of connections need of a client, where that differs from its peer.
func (c *conn) setClient(client *access.Client) {
	if !client.Forwarded() && client.ServerName() == c.serverName() && client.Addr() == c.from() {
		return
	}
	if client.Forwarded() && !c.setup.peer.Offloaded() {
		c.setTLSVersion(unknownTLS) // only the load balancer's own is known
	}
	before := c.from().Addr()
	c.report(&reported{client: client.Named(), commonName: client.CommonName(), serverName: client.ServerName()})
	if now := c.from().Addr(); c.places&placedByIP != 0 && now != before { // a reload has changed trust_forwarded
		c.listener.releasePlaceOf(before)
		c.listener.takePlaceOf(now, math.MaxInt)
	}
}

// decideRequest gets the access decision for one HTTP request or gRPC call. Behind a load balancer the request counts as a
// connection of its client until release is called. release is nil if there is nothing to release.
func (c *conn) decideRequest(s *Settings, peer *access.Peer, r *access.Request) (d access.Decision[Route], release func(), _ *refusal) {
	d, err := s.Decide(peer, r)
	if err != nil {
		return d, nil, refusalOf(err)
	}
	client := d.Client.Addr().Addr()
	if !d.Client.Named().IsValid() || s.MaxConnectionsPerIP == 0 || !s.Limits(client) {
		return d, nil, nil
	}
	if !c.listener.takePlaceOf(client, s.MaxConnectionsPerIP) {
		return d, nil, &refusal{reason: reason.MaxPerIP, status: 503}
	}
	return d, func() { c.listener.releasePlaceOf(client) }, nil
}

// refusalOf translates an error of package access.
func refusalOf(err error) *refusal {
	switch {
	case errors.Is(err, access.ErrDenied):
		return &refusal{reason: reason.Denied, status: 403}
	case errors.Is(err, access.ErrBanned):
		return &refusal{reason: reason.Blocked, status: 403}
	case errors.Is(err, access.ErrNoIdentity):
		return &refusal{reason: reason.NoIdentity, status: 403, err: err}
	case errors.Is(err, access.ErrIdentityMismatch):
		return &refusal{reason: reason.IdentityMismatch, status: 403, err: err}
	case errors.Is(err, access.ErrNoRoute):
		return &refusal{reason: reason.NoRoute, status: 403}
	}
	return &refusal{reason: reason.BadRequest, status: 400, err: err}
}
