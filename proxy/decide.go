package proxy

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/safetext"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/reason"
)

// decide gets the access decision for a connection that has one upstream for all its life, by the current configuration. It prepares
// the login.
func (s *setup) decide(r *access.Request) error {
	s.renewSettings()
	if refused := s.settings.admitsHandshake(s.client.extra); refused != nil {
		return refused
	}
	r.Protocol = string(s.client.protocol().name)
	d, err := s.settings.Decide(&s.peer, r)
	s.setClient(&d.Client)
	s.listener.taken.add(d.Choice)
	if err == nil && (d.Upstream() == nil || d.Upstream().Upstream == nil) {
		err = access.ErrNoRoute // the route is only for requests or calls
	}
	if errors.Is(err, access.ErrUnknownPath) {
		return &refusal{reason: reason.NoRoute, status: 403, err: fmt.Errorf("%w, but %w", describePath(r.Target), err)}
	}
	if errors.Is(err, access.ErrNoRoute) {
		return s.noRoute(r)
	}
	if err != nil {
		return refusalOf(err)
	}
	if d.Host != "" || d.Path != "" {
		s.client.edit().request = &request{d.Host, d.Path}
	}
	s.decision, s.login = d, d.Upstream().login(&s.client)
	s.login.Caller, s.login.Timeout, s.login.OneEndpoint = s.pending, d.Upstream().ConnackTimeout, s.settings.OneEndpoint
	s.login.MaxTimeout = d.Upstream().MaxConnackWait
	if routes := s.settings.Routes; routes != nil {
		client := s.client.forRoutes()
		s.routedByShare = routes.Table.Splits(&client)
	}
	return nil
}

// noRoute returns the refusal of a connection that no route admits.
func (s *setup) noRoute(r *access.Request) *refusal {
	detail := s.settings.missingServerName(&s.client, &s.peer, r)
	if detail == nil && r.Target != "" {
		detail = describePath(r.Target)
	}
	return &refusal{reason: reason.NoRoute, status: 403, err: detail}
}

// describePath returns the detail for a WebSocket client without a route. It omits the query, which may have secrets.
func describePath(target string) error {
	const maxPath = 256
	if end := strings.IndexAny(target, "?#"); end >= 0 {
		target = target[:end]
	}
	return fmt.Errorf("its WebSocket path is %q", safetext.Shorten(target, maxPath))
}

// identify finds out who the client is before its request is complete, and applies allow and deny.
func (s *setup) identify(fields *forwarded.Fields) error {
	client, err := s.settings.Identify(&s.peer, fields)
	s.setClient(&client)
	if err != nil {
		return refusalOf(err)
	}
	return nil
}

// setClient keeps what the access log and the list of connections need of a client, where that differs from its peer.
func (s *setup) setClient(client *access.Client) {
	if !client.Forwarded() && client.ServerName() == s.client.serverName() && client.Addr() == s.client.from() {
		return
	}
	if client.Forwarded() && !s.peer.Offloaded() {
		s.client.tlsVersion = unknownTLS // only the load balancer's own is known
	}
	before := s.client.from().Addr()
	s.client.edit().reported = &reported{client: client.Named(), commonName: client.CommonName(), serverName: client.ServerName()}
	s.publish()
	if now := s.client.from().Addr(); s.countedIn&perIPLimit != 0 && now != before { // a reload has changed trust_forwarded
		s.listener.limiter.perIP.release(before)
		s.listener.limiter.perIP.forceAcquire(now)
	}
}

// sender is who sends the requests or calls of a connection.
type sender struct {
	peer      access.Peer
	handshake *extra // nil if the requests are only redirected to TLS
	handshakeRules
}

// handshakeRules are the settings at the time of a handshake that a later decision needs.
type handshakeRules struct {
	identity certs.Identity
	asked    bool // The client was asked for a certificate.
}

func (s *Settings) handshakeRules() handshakeRules {
	return handshakeRules{s.Identity, s.Certificates != nil && s.Certificates.AsksForCertificate()}
}

// detachSender returns the sender of a connection with many requests or calls. A load balancer's certificate is no longer shown.
func (s *setup) detachSender() sender {
	if s.isForwarder() {
		client, _ := s.settings.Identify(&s.peer, new(forwarded.Fields)) // each request is decided by itself
		s.setClient(&client)
	}
	s.peer.Detach()
	return sender{s.peer, s.client.extra, s.settings.handshakeRules()}
}

// decideRequest gets the access decision for one HTTP request or gRPC call. Behind a load balancer the request counts as a
// connection of its client until release is called. release is nil if there is nothing to release.
func (l *Listener) decideRequest(s *Settings, from *sender, r *access.Request) (d access.Decision[Route], release func(), refused *refusal) {
	d, err := s.Decide(&from.peer, r)
	if from.handshake != nil {
		refused = s.admitsHandshake(from.handshake)
	}
	if refused == nil && err != nil {
		refused = refusalOf(err)
	}
	if refused != nil {
		return d, nil, refused
	}
	client := d.Client.Addr().Addr()
	if !d.Client.Named().IsValid() || s.MaxConnectionsPerIP == 0 || !s.Limits(client) {
		return d, nil, nil
	}
	if !l.limiter.perIP.tryAcquire(client, s.MaxConnectionsPerIP) {
		return d, nil, &refusal{reason: reason.MaxPerIP, status: 503}
	}
	return d, func() { l.limiter.perIP.release(client) }, nil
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
