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

// decide asks package access whether an MQTT or TCP client is allowed, and which upstream it gets for the life of its connection. It uses
// the listener's current settings. If the client is allowed, decide prepares s.login, which will connect to an endpoint.
func (s *setup) decide(r *access.Request) error {
	s.pickUpReload()
	if refused := s.settings.checkHandshake(s.client.extra); refused != nil {
		return refused
	}
	r.Protocol = string(s.client.protocol().name)
	d, err := s.settings.Decide(&s.peer, r)
	s.setClient(&d.Client)
	s.listener.clientsByRoute.add(d.Choice)
	if err == nil && !d.Upstream().servesMQTTOrTCP() {
		err = access.ErrNoRoute // the route serves only HTTP or gRPC
	}
	if errors.Is(err, access.ErrUnknownPath) {
		return &refusal{reason: reason.NoRoute, status: 403, err: fmt.Errorf("%w, but %w", describePath(r.Target), err)}
	}
	if errors.Is(err, access.ErrNoRoute) {
		return s.noRoute(r)
	}
	if err != nil {
		return accessRefusal(err)
	}
	if d.Host != "" || d.Path != "" {
		s.client.editExtra().request = &routedRequest{d.Host, d.Path}
	}
	s.client.setRemote(d.Client.Remote())
	s.decision, s.login = d, d.Upstream().newLogin(&s.client)
	// As the Caller, s.pending lets a close cancel the login.
	s.login.Caller, s.login.Timeout, s.login.OneEndpoint = s.pending, d.Upstream().ConnackTimeout, s.settings.OneEndpoint
	s.login.MaxTimeout = d.Upstream().MaxConnackWait
	if routes := s.settings.Routes; routes != nil {
		client := s.client.forRoutes()
		s.matchedPercentRoute = routes.Table.Splits(&client) // Even if the client is outside the route's percentage.
	}
	return nil
}

func (s *setup) noRoute(r *access.Request) *refusal {
	detail := s.settings.explainMissingSNI(&s.client, &s.peer, r)
	isWebSocket := r.Target != ""
	switch {
	case isWebSocket && detail != nil: // Another path may have a route that needs no server name.
		detail = fmt.Errorf("%w; %w", detail, describePath(r.Target))
	case isWebSocket:
		detail = describePath(r.Target)
	}
	return &refusal{reason: reason.NoRoute, status: 403, err: detail}
}

// describePath returns the error detail for a WebSocket client without a route. It omits the query, which may contain secrets.
func describePath(target string) error {
	const maxPath = 256
	if end := strings.IndexAny(target, "?#"); end >= 0 {
		target = target[:end]
	}
	return fmt.Errorf("its WebSocket path is %q", safetext.Shorten(target, maxPath))
}

// noForwardedFields is used before a request has been read.
var noForwardedFields *forwarded.Fields

// checkClientAddress determines the client's address before its request is complete, and applies allow and deny to it.
func (s *setup) checkClientAddress(fields *forwarded.Fields) error {
	client, err := s.settings.Identify(&s.peer, fields)
	s.setClient(&client)
	if err != nil {
		return accessRefusal(err)
	}
	return nil
}

// setClient stores the client's address, common name and server name for the access log and the admin API.
func (s *setup) setClient(client *access.Client) {
	unchanged := !client.Forwarded() && client.ServerName() == s.client.serverName() && client.Addr() == s.client.realAddr()
	if unchanged {
		return
	}
	if client.Forwarded() && !s.peer.Offloaded() {
		s.client.tlsVersion = unknownTLS // No PROXY header describes the client's own TLS.
	}
	oldAddr := s.client.realAddr().Addr()
	forwardedAddr := client.Named() // From a header such as X-Forwarded-For, or zero.
	s.client.editExtra().reported = &reportedClient{client: forwardedAddr, commonName: client.CommonName(), serverName: client.ServerName()}
	s.exposeConnState()
	// If a reload has changed trust_forwarded, MaxConnectionsPerIP may have counted the client under another address.
	if newAddr := s.client.realAddr().Addr(); s.slotsHeld&perIPLimit != 0 && newAddr != oldAddr {
		s.listener.limiter.perIP.release(oldAddr)
		s.listener.limiter.perIP.forceAcquire(newAddr)
	}
}

// peerInfo describes the peer of an HTTP or gRPC connection. It is kept after the [setup], because access is decided for each request.
type peerInfo struct {
	peer      access.Peer
	handshake *clientExtra // has the TLS details; nil if the requests are only redirected to https
	handshakeRules
}

// handshakeRules are the TLS settings as they were during a connection's handshake. A reload may have changed them since.
type handshakeRules struct {
	identityField certs.Identity
	certRequested bool // The client was asked for a certificate.
}

func (s *Settings) handshakeRules() handshakeRules {
	return handshakeRules{s.Identity, s.Certificates != nil && s.Certificates.AsksForCertificate()}
}

// keepPeerInfo returns a peerInfo that stays valid after the setup. If the peer is a load balancer that forwards requests, it also stops
// logs and the admin API from showing the load balancer's certificate as the client's.
func (s *setup) keepPeerInfo() peerInfo {
	if s.peerIsForwarder() {
		// Unlike nil, empty fields mean a forwarded client. Each request gets its own error later.
		client, _ := s.settings.Identify(&s.peer, new(forwarded.Fields))
		s.setClient(&client)
	}
	s.peer.Detach() // From the socket.
	return peerInfo{s.peer, s.client.extra, s.handshakeRules}
}

// decideRequest gets the access decision for one HTTP request or gRPC call. If a load balancer has sent the client's address, the
// request counts towards that client's MaxConnectionsPerIP until release is called. release is nil if there is nothing to release.
func (l *Listener) decideRequest(
	s *Settings, from *peerInfo, r *access.Request,
) (d access.Decision[Route], release func(), refused *refusal) {
	d, err := s.Decide(&from.peer, r)
	if from.handshake != nil {
		refused = s.checkHandshake(from.handshake)
	}
	if refused == nil && err != nil {
		refused = accessRefusal(err)
	}
	if refused != nil {
		return d, nil, refused
	}
	client := d.Client.Addr().Addr()
	hasForwardedAddr := d.Client.Named().IsValid()
	limitApplies := hasForwardedAddr && s.MaxConnectionsPerIP != 0 && s.Limits(client) // Limits is false for exempt addresses.
	if !limitApplies {
		return d, nil, nil
	}
	if !l.limiter.perIP.tryAcquire(client, s.MaxConnectionsPerIP) {
		return d, nil, &refusal{reason: reason.MaxPerIP, status: 503}
	}
	return d, func() { l.limiter.perIP.release(client) }, nil
}

func accessRefusal(err error) *refusal {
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
