package access

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/route"
)

// Reasons for which a client does not pass. Test for them with [errors.Is].
var (
	ErrDenied           = errors.New("this address is not allowed")
	ErrBanned           = errors.New("this client is blocked")
	ErrNoIdentity       = errors.New("the client has no identity")
	ErrIdentityMismatch = errors.New("CONNECT does not match the certificate")
	ErrNoRoute          = errors.New("no route matches this request, or the matching route refuses it")
	ErrUnknownPath      = errors.New("websocket.terminate admits only /mqtt and the paths that a route names for this client")
	ErrBadRequest       = errors.New("the request is ambiguous") // about its client, its host or its path
)

// Policy has the access rules of a listener. It must not be changed once it is in use, but its conditions may follow files. U is
// how clients get to an upstream.
type Policy[U any] struct {
	// Trust are the peers that must send a PROXY header; a header from any other peer is refused. Nil means that no header is
	// expected. Then the bytes of TCP are not checked.
	Trust []netip.Prefix
	// TrustForwarded are the load balancers whose requests name the client in X-Forwarded-For or Forwarded.
	TrustForwarded []netip.Prefix

	Allow, Deny route.Condition[netip.Addr] // addresses of clients; Deny takes precedence. A nil Allow means all, a nil Deny none
	Unlimited   route.Condition[netip.Addr] // clients to which the limits for one address and for new connections do not apply; nil = none

	// Blocked reports whether an operator has banned a client. What is not known of it is empty. Nil means that none is banned.
	Blocked func(clientID, username string, address netip.Addr) bool

	// The identity of a client is what [Client.CommonName] returns.
	NeedsIdentity                bool // TLS clients without one are refused
	MatchClientID, MatchUsername bool // MQTT clients are refused unless this field of CONNECT equals it

	// TerminateWebSocket says that the endpoints of MQTT over WebSocket get plain MQTT. They never see the client's path then, so the policy
	// checks the path in their place.
	TerminateWebSocket bool

	Headers []forwarded.Rule // for all requests, unless their route has a [Rewrite]

	Route  U          // for all clients, if Routes is nil
	Routes *Routes[U] // nil without routes
}

// Request is what a client asks for. Fields that its protocol does not have are empty.
type Request struct {
	Protocol string // as routes name it
	// Forwarded is nil if the protocol has no header fields. Then no load balancer can name a client, and the peer is the client.
	Forwarded          *forwarded.Fields
	Host               string // as it came, with its port
	Target             string // path and query, as they came
	ClientID, Username string

	// BeforeConnect asks where a client would go whose CONNECT has not come yet. Such a decision permits nothing. With AnyName, the client
	// has whichever id and user name get it to an upstream; otherwise it has none.
	BeforeConnect, AnyName bool
}

// Decision is the result of [Policy.Decide].
type Decision[U any] struct {
	Client     Client
	Choice     *Choice[U] // the route that the client has met; nil without routes, or if it was refused before them
	Host, Path string     // as the routes have compared them; "" if no route does
	Outgoing   Outgoing
	upstream   *U
	position   int // of the route for the usual reading of the path
}

// Precedes reports whether the route of d comes before that of another decision of the same policy. Both must have one.
func (d *Decision[U]) Precedes(other *Decision[U]) bool { return d.position < other.position }

// Upstream returns where the client goes. It is nil if the client is refused or redirected.
func (d *Decision[U]) Upstream() *U { return d.upstream }

// Redirected reports whether the client's route redirects to https.
func (d *Decision[U]) Redirected() bool { return d.Choice != nil && d.Choice.Redirect != "" }

// Decide finds out who the client of a request is, and applies allow, deny, the rules for identities, bans and routes. After an error
// the decision has no upstream, but says who was refused.
func (p *Policy[U]) Decide(peer *Peer, r *Request) (d Decision[U], err error) {
	if d.Client, err = p.Identify(peer, r.Forwarded); err != nil {
		return d, err
	}
	if err := p.checkIdentity(&d.Client, r); err != nil {
		return d, err
	}
	if p.Bans(r.ClientID, r.Username, netip.Addr{}) {
		return d, ErrBanned
	}
	if climbsAboveRoot(r.Target) {
		return d, errAboveRoot
	}
	if !p.servesPath(&d.Client, r) {
		return d, ErrUnknownPath
	}
	if p.Routes == nil {
		d.upstream, d.Outgoing.Edits = &p.Route, d.Client.edits(p.Headers, r)
		return d, nil
	}
	if err := p.Routes.decide(&d, r); err != nil {
		return d, err
	}
	switch {
	case d.Choice.Upstream != "":
		if err := p.rewrite(&d, r); err != nil {
			return d, err
		}
		d.upstream = d.Choice.Route
	case !d.Redirected():
		return d, ErrNoRoute
	}
	return d, nil
}

// Identify is the first step of Decide: it finds out who the client is, and applies allow, deny and the bans of networks. It is for
// refusing a client before its request is complete. fields are as in [Request].
func (p *Policy[U]) Identify(peer *Peer, fields *forwarded.Fields) (c Client, err error) {
	c.peer = *peer
	if fields != nil && p.Forwards(peer) {
		c = behind(peer)
		if c.chain, err = fields.Chain(p.trusts); err != nil {
			return c, fmt.Errorf("%w: %w", ErrBadRequest, err)
		}
	}
	return c, p.checkAddress(c.Addr().Addr())
}

// Upholds reports whether Decide would repeat each decision by which it has admitted a request of the peer. It applies the rules that follow
// files or commands. It returns false where the whole decision can change in that way: with routes, and for the clients of a load balancer.
func (p *Policy[U]) Upholds(peer *Peer) bool {
	if p.Routes != nil || p.Forwards(peer) {
		return false
	}
	return p.checkAddress(peer.Addr().Addr()) == nil
}

// checkAddress applies allow, deny and the bans of networks.
func (p *Policy[U]) checkAddress(client netip.Addr) error {
	if !p.Allows(client) {
		return ErrDenied
	}
	if p.Bans("", "", client) {
		return ErrBanned
	}
	return nil
}

// behind returns an unnamed client of a load balancer. A certificate in the connection is the load balancer's, and says nothing
// about the client.
func behind(balancer *Peer) Client {
	c := Client{peer: *balancer, forwarder: true}
	c.peer.header.TLS.CommonName, c.peer.header.TLS.Verified = "", false
	c.peer.unidentified = nil
	return c
}

// Reachable returns the upstreams to which Decide can send the requests of a connection, in the order of the routes, with nil for
// a route that refuses or redirects. With anyClient, the requests may be of any client of the peer. The result is for choosing
// what serves the connection, and permits nothing.
func (p *Policy[U]) Reachable(peer *Peer, protocol string, anyClient bool) []*U {
	if p.Routes == nil {
		return []*U{&p.Route}
	}
	c := Client{peer: *peer}
	if anyClient {
		c = behind(peer)
	}
	known := c.describe(&Request{Protocol: protocol})
	var all []*U
	for _, i := range p.Routes.Table.Candidates(&known, c.forwarder) {
		var u *U
		if choice := &p.Routes.Choices[p.Routes.index(i)]; choice.Upstream != "" {
			u = choice.Route
		}
		all = append(all, u)
	}
	return all
}

// SendsHeader reports whether the peer of a socket must begin with a PROXY header.
func (p *Policy[U]) SendsHeader(socket netip.Addr) bool { return contains(p.Trust, socket) }

// Forwards reports whether the peer is a load balancer whose requests name their clients.
func (p *Policy[U]) Forwards(peer *Peer) bool { return p.trusts(peer.Addr().Addr()) }

// Allows applies allow and deny.
func (p *Policy[U]) Allows(client netip.Addr) bool {
	return (p.Deny == nil || !p.Deny.Match(client)) && (p.Allow == nil || p.Allow.Match(client))
}

// Bans reports whether an operator has blocked a client, by what is known of it.
func (p *Policy[U]) Bans(clientID, username string, address netip.Addr) bool {
	return p.Blocked != nil && p.Blocked(clientID, username, address)
}

// Limits reports whether the limits for one address and for new connections apply to a client.
func (p *Policy[U]) Limits(client netip.Addr) bool {
	return p.Unlimited == nil || !p.Unlimited.Match(client)
}

func (p *Policy[U]) trusts(a netip.Addr) bool { return contains(p.TrustForwarded, a) }

func contains(prefixes []netip.Prefix, a netip.Addr) bool {
	a = a.WithZone("") // prefixes have no zone
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}
