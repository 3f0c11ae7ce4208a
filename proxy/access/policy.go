package access

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/route"
)

// Reasons for refusing a client. Test for them with [errors.Is].
var (
	ErrDenied           = errors.New("this address is not allowed")
	ErrBanned           = errors.New("this client is blocked")
	ErrNoIdentity       = errors.New("the client has no identity")
	ErrIdentityMismatch = errors.New("CONNECT does not match the certificate")
	ErrNoRoute          = errors.New("no route matches this request, or the matching route refuses it")
	ErrUnknownPath      = errors.New("websocket.terminate admits only /mqtt and the paths that a route names for this client")
	ErrBadRequest       = errors.New("the request is ambiguous") // about its client, its host or its path
)

// Policy has the access rules of a listener. It must not be changed once it is in use, although the list files behind its conditions may
// change. U is the caller's type for an upstream.
type Policy[U any] struct {
	// Trust lists the peers that must send a PROXY header. Unless it is nil, a header from any other peer is refused.
	Trust []netip.Prefix
	// TrustForwarded lists the load balancers whose requests name the client in X-Forwarded-For or Forwarded.
	TrustForwarded []netip.Prefix

	Allow, Deny route.Condition[netip.Addr] // addresses of clients; Deny takes precedence. A nil Allow means all, a nil Deny none
	Unlimited   route.Condition[netip.Addr] // clients exempt from the per-address and new-connection limits; nil = none

	// Blocked reports whether an operator has blocked a client. Arguments that are unknown are empty. Nil means that nobody is blocked.
	Blocked func(clientID, username string, address netip.Addr) bool

	// The identity of a client is what [Client.CommonName] returns.
	NeedsIdentity                bool // TLS clients without an identity are refused
	MatchClientID, MatchUsername bool // MQTT clients are refused unless this field of CONNECT equals the identity

	// TerminateWebSocket says that the endpoints of MQTT over WebSocket get plain MQTT. They never see the client's path then, so the policy
	// checks the path in their place.
	TerminateWebSocket bool

	Headers []forwarded.Rule // for all requests, unless their route has a [Rewrite]

	Route  U          // the only upstream, if Routes is nil
	Routes *Routes[U] // nil without routes
}

// Request is what a client asks for. Fields that its protocol does not have are empty.
type Request struct {
	Protocol string // as in a route's condition, such as "mqtt" or "mqtt_ws"
	// Forwarded is nil if the protocol has no header fields. Then no load balancer can name a client, and the peer is the client.
	Forwarded          *forwarded.Fields
	Host               string // as received, with its port
	Target             string // path and query, as received
	ClientID, Username string
	CannotCarryMQTT    bool // It is a gRPC call, or an HTTP request that asks for no WebSocket.

	// BeforeConnect asks for a prediction of the route, because the client's CONNECT has not arrived yet. Such a decision must not be used
	// to admit the client. The unknown client id and user name count as empty.
	BeforeConnect bool
	// AnyName makes that prediction optimistic: conditions on the client id and user name count as met, except on routes that refuse.
	AnyName bool
}

// Decision is the result of [Policy.Decide].
type Decision[U any] struct {
	Client     Client
	Choice     *Choice[U] // the matching route; nil without routes, or if the client was refused before routing
	Host, Path string     // as passed to the routes; "" if no route has a condition on them
	Outgoing   Outgoing   // how to change the request before forwarding it
	upstream   *U
	matchIndex int // into Routes.Choices: the route that matches the normalised path
}

// Precedes reports whether the route of d comes before the route of other. Both decisions must be from one policy, and have a route.
func (d *Decision[U]) Precedes(other *Decision[U]) bool { return d.matchIndex < other.matchIndex }

// Upstream returns where the client goes. It is nil if the client is refused or redirected.
func (d *Decision[U]) Upstream() *U { return d.upstream }

// Redirected reports whether the client's route redirects to https.
func (d *Decision[U]) Redirected() bool { return d.Choice != nil && d.Choice.Redirect != "" }

// Decide finds out who the client of a request is, and applies allow, deny, the identity rules, blocks and routes. After an error
// the decision has no upstream, but says who was refused.
func (p *Policy[U]) Decide(peer *Peer, r *Request) (d Decision[U], err error) {
	if d.Client, err = p.Identify(peer, r.Forwarded); err != nil {
		return d, err
	}
	d.Client.remote = d.Client.isRemote(r)
	if err := p.checkIdentity(&d.Client, r); err != nil {
		return d, err
	}
	if p.Bans(r.ClientID, r.Username, netip.Addr{}) { // Identify has checked the address.
		return d, ErrBanned
	}
	if climbsAboveRoot(r.Target) {
		return d, errAboveRoot
	}
	if !p.servesPath(&d.Client, r) {
		return d, ErrUnknownPath
	}
	if p.Routes == nil {
		d.upstream, d.Outgoing.Edits = &p.Route, d.Client.headerEdits(p.Headers, r)
		return d, nil
	}
	if err := p.Routes.decide(&d, r); err != nil {
		return d, err
	}
	switch {
	case d.Choice.hasUpstream():
		if err := p.rewrite(&d, r); err != nil {
			return d, err
		}
		d.upstream = d.Choice.Route // Despite its name, Route is the upstream.
	case !d.Redirected():
		return d, ErrNoRoute
	}
	return d, nil
}

// Identify is the first step of Decide: it finds out who the client is, and applies allow, deny and the blocks of addresses. Use it to
// refuse a client before its request is complete. fields is [Request].Forwarded.
func (p *Policy[U]) Identify(peer *Peer, fields *forwarded.Fields) (c Client, err error) {
	c.peer = *peer
	if fields != nil && p.Forwards(peer) { // The peer is in TrustForwarded.
		c = clientBehind(peer)
		if c.chain, err = fields.Chain(p.isTrustedForwarder); err != nil {
			return c, fmt.Errorf("%w: %w", ErrBadRequest, err)
		}
	}
	return c, p.checkAddress(c.Addr().Addr())
}

// Upholds reports whether an earlier decision to admit the peer may be reused. It checks the peer's address again, because list files and
// blocks change without a reload. It returns false if there are routes or the peer is in TrustForwarded, because the decision then depends
// on more than that address.
func (p *Policy[U]) Upholds(peer *Peer) bool {
	if p.Routes != nil || p.Forwards(peer) {
		return false
	}
	return p.checkAddress(peer.Addr().Addr()) == nil
}

// checkAddress applies allow, deny and the blocks of addresses.
func (p *Policy[U]) checkAddress(client netip.Addr) error {
	if !p.Allows(client) {
		return ErrDenied
	}
	if p.Bans("", "", client) {
		return ErrBanned
	}
	return nil
}

// clientBehind returns a client behind a load balancer, without an address of its own yet. It drops the connection's certificate, which is
// the load balancer's and says nothing about the client.
func clientBehind(balancer *Peer) Client {
	c := Client{peer: *balancer, viaBalancer: true}
	c.peer.connInfo.TLS.CommonName, c.peer.connInfo.TLS.Verified = "", false
	c.peer.identityErr = nil
	return c
}

// Reachable returns the upstreams to which Decide can send the requests of a connection, in the order of the routes, with nil for a route
// that refuses or redirects. anyClient means that the peer is a load balancer, whose requests may come from any address. The result is for
// choosing the connection's handler, and must not be used to admit a request.
func (p *Policy[U]) Reachable(peer *Peer, protocol string, anyClient bool) []*U {
	if p.Routes == nil {
		return []*U{&p.Route}
	}
	c := Client{peer: *peer}
	if anyClient {
		c = clientBehind(peer)
	}
	client := c.valuesForRouting(&Request{Protocol: protocol})
	var all []*U
	for _, i := range p.Routes.Table.Candidates(&client, c.viaBalancer) {
		var u *U
		if choice := &p.Routes.Choices[p.Routes.index(i)]; choice.hasUpstream() {
			u = choice.Route
		}
		all = append(all, u)
	}
	return all
}

// SendsHeader reports whether the peer of a socket must begin with a PROXY header.
func (p *Policy[U]) SendsHeader(peer netip.Addr) bool { return contains(p.Trust, peer) }

// Forwards reports whether the peer is a load balancer whose requests name their clients.
func (p *Policy[U]) Forwards(peer *Peer) bool { return p.isTrustedForwarder(peer.Addr().Addr()) }

// Allows applies allow and deny.
func (p *Policy[U]) Allows(client netip.Addr) bool {
	return (p.Deny == nil || !p.Deny.Match(client)) && (p.Allow == nil || p.Allow.Match(client))
}

// Bans calls [Policy].Blocked, if that is set.
func (p *Policy[U]) Bans(clientID, username string, address netip.Addr) bool {
	return p.Blocked != nil && p.Blocked(clientID, username, address)
}

// Limits reports whether the per-address and new-connection limits apply to a client.
func (p *Policy[U]) Limits(client netip.Addr) bool {
	return p.Unlimited == nil || !p.Unlimited.Match(client)
}

func (p *Policy[U]) isTrustedForwarder(a netip.Addr) bool { return contains(p.TrustForwarded, a) }

func contains(prefixes []netip.Prefix, a netip.Addr) bool {
	a = a.WithZone("") // prefixes have no zone
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}
