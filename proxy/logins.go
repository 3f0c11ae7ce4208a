package proxy

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/logins"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/relay"
)

// This file records the result of each login in the listener's [logins.Log], which detects that devices can no longer log in.

// maxRefusalSize helps to recognise a refusal in protocols other than MQTT. An endpoint that sends at most this many bytes and then closes
// cannot have served the client.
const maxRefusalSize = 16

// Logins returns the log of recent logins.
func (l *Listener) Logins() *logins.Log { return &l.logins }

// loginIdentity hashes the client id and the address. Name is 0 unless the client chose its id.
func (c *client) loginIdentity() logins.Client {
	return logins.Client{Name: uint64(c.idHash()), Address: uint64(balancer.KeyOfAddr(c.realAddr().Addr())), Port: c.realAddr().Port()}
}

// loginAttempt describes the login, with its upstream and endpoint if they have been chosen. f is nil for a success.
func (s *setup) loginAttempt(f *logins.Failure) logins.Attempt {
	a := logins.Attempt{Client: s.client.loginIdentity(), Failure: f}
	a.Client.Peer = uint64(balancer.KeyOfAddr(s.stream.tcp.Peer().Addr()))
	if to := s.decision.Upstream(); to != nil {
		a.Place = logins.Place{Upstream: to.Name, Endpoint: s.endpoint.lease.Addr()}
	}
	if failed := s.login.Failed(); a.Place.Endpoint == "" && len(failed) > 0 {
		a.Place.Endpoint = failed[len(failed)-1].Addr
	}
	return a
}

// recordRelayedLogin records a connection that is about to be relayed. The endpoint may have refused the client.
func (s *setup) recordRelayedLogin() {
	var f *logins.Failure
	if s.client.connackRefused() {
		x := refused.ExplainConnack(s.endpoint.lease.Addr(), s.client.connect.level, byte(s.client.connackCode))
		f = &logins.Failure{Reason: reason.UpstreamDeclined, What: x.What, Remedy: x.Remedy}
	}
	s.listener.logins.Begin(s.conn.id, s.loginAttempt(f), time.Now())
}

// recordRefusedLogin records a refusal as a failed login. It skips refusals that an operator has asked for, and probable health checks. A
// client that shows no sign of being a device is marked as a possible port scanner.
func (s *setup) recordRefusedLogin(r *refusal, explanation refused.Explanation, facts refused.Facts) {
	mayBeServerFault := reason.ForOperators(r.reason) // Such a refusal matters, whoever the client is.
	unlikelyScanner := facts.Progress >= refused.SentConnect || r.commonName != "" || mayBeServerFault || refused.RejectsServer(r.err)
	switch r.reason {
	case reason.Blocked:
		s.listener.logins.Block(s.client.loginIdentity())
		return
	case reason.Kicked, reason.Revoked, reason.Shutdown:
		return
	case reason.Denied:
		if facts.InDeny { // On the deny list, not just missing from allow.
			return
		}
	case reason.ClientGone:
		// Some health checks leave after the TLS handshake. A device that rejects the certificate at that point looks the same, and is missed.
		mayBeHealthCheck := facts.Progress == refused.SentNothing || facts.Progress == refused.AfterHandshake
		if mayBeHealthCheck {
			return
		}
		if failed := s.login.Failed(); len(failed) > 0 { // Name the endpoint, which may be to blame.
			explanation = refused.Explanation{What: "the client gave up waiting for " + failed[len(failed)-1].Addr, Remedy: "check whether that endpoint hangs, or what it waits for"}
		}
	}
	if refused.IsProxyMismatch(r.reason, r.err) {
		unlikelyScanner = true
		explanation.Remedy = "make the PROXY protocol of the load balancer agree with proxy_protocol.trust of the listener"
	}
	a := s.loginAttempt(&logins.Failure{Reason: r.reason, What: explanation.What, Remedy: explanation.Remedy})
	if !unlikelyScanner {
		a.Failure.Doubt = logins.MayBeScanner
	}
	// The name in a rejected certificate tells apart devices that share an address.
	a.Client.Name = cmp.Or(uint64(balancer.KeyOf(r.commonName)), a.Client.Name)
	s.listener.logins.Fail(a, time.Now())
}

func (c *conn) recordLoginEnd(res relay.Result) {
	if c.client.connackRefused() {
		c.listener.logins.Cancel(c.id) // recordRelayedLogin has already recorded the failure.
		return
	}
	c.listener.logins.End(c.id, c.client.loginIdentity(), c.loginFailure(res), time.Now())
}

// loginFailure describes an unrequested close by the endpoint, and otherwise returns nil. [logins.Log.End] ignores the failure unless
// the connection was short-lived. Without MQTT the close may be normal, so Doubt then marks the failure as uncertain.
func (c *conn) loginFailure(res relay.Result) *logins.Failure {
	if !endedByEndpoint(res.Reason) {
		return nil
	}
	f := &logins.Failure{
		Reason: string(res.Reason), What: "the endpoint closes the connection at once",
		Remedy: "see the endpoint's log, and check its max_connections, and that it and send_proxy agree about the PROXY protocol",
	}
	switch {
	case c.client.protocol().mqtt():
		follower := c.packetFollower()                // The packet parser, or nil if it is unavailable.
		if follower == nil || follower.ClientLeft() { // "Left" means "sent DISCONNECT".
			return nil
		}
		f.Remedy = "see EMQX's log for a forbidden topic, and mqedge reconnects for clients with the same id"
		if follower.ServerLeft() {
			x := refused.ExplainDisconnect("the endpoint", follower.Disconnect().Code)
			f.What, f.Remedy = x.What, x.Remedy
		}
	case res.FromUpstream > maxRefusalSize:
		f.Doubt = logins.MayBeComplete // Perhaps a normal short exchange.
	default:
		f.Doubt = logins.MayBeScanner // A refusal, but perhaps of a scanner.
	}
	return f
}
