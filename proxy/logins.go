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

// maxRefusal is the size up to which a response is too short to have served a client whose protocol is unknown.
const maxRefusal = 16

// Logins returns how recent clients have fared.
func (l *Listener) Logins() *logins.Log { return &l.logins }

func (c *client) forLogins() logins.Client {
	return logins.Client{Name: uint64(c.key()), Address: uint64(balancer.KeyOfAddr(c.from().Addr())), Port: c.from().Port()}
}

// attempt describes the setup as far as it has come.
func (s *setup) attempt(f *logins.Failure) logins.Attempt {
	a := logins.Attempt{Client: s.client.forLogins(), Failure: f}
	a.Client.Peer = uint64(balancer.KeyOfAddr(s.stream.tcp.Peer().Addr()))
	if to := s.decision.Upstream(); to != nil {
		a.Place = logins.Place{Upstream: to.Name, Endpoint: s.endpoint.lease.Addr()}
	}
	if failed := s.login.Failed(); a.Place.Endpoint == "" && len(failed) > 0 {
		a.Place.Endpoint = failed[len(failed)-1].Addr
	}
	return a
}

// noteRelayed records a connection that is about to be relayed. The endpoint may have refused the client.
func (s *setup) noteRelayed() {
	var f *logins.Failure
	if s.client.connackCode > 0 {
		x := refused.ExplainConnack(s.endpoint.lease.Addr(), s.client.connect.level, byte(s.client.connackCode))
		f = &logins.Failure{Reason: reason.UpstreamDeclined, What: x.What, Remedy: x.Remedy}
	}
	s.listener.logins.Begin(s.conn.id, s.attempt(f), time.Now())
}

// noteRefusal records a refusal as a failed login, unless an operator wants it or the client has not tried to log in.
func (s *setup) noteRefusal(r *refusal, x refused.Explanation, f refused.Facts) {
	device := f.Progress >= refused.SentConnect || r.commonName != "" || reason.ForOperators(r.reason) || refused.RejectsServer(r.err)
	switch r.reason {
	case reason.Blocked:
		s.listener.logins.Block(s.client.forLogins())
		return
	case reason.Kicked, reason.Revoked, reason.Shutdown:
		return
	case reason.Denied:
		if f.InDeny {
			return
		}
	case reason.ClientGone:
		// A device that rejects the certificate after the handshake cannot be told from a check that only shakes hands.
		mayBeHealthCheck := f.Progress == refused.SentNothing || f.Progress == refused.AfterHandshake
		if mayBeHealthCheck {
			return
		}
		if failed := s.login.Failed(); len(failed) > 0 { // If most clients do that, it is not their impatience.
			x = refused.Explanation{What: "the client gave up waiting for " + failed[len(failed)-1].Addr, Remedy: "check whether that endpoint hangs, or what it waits for"}
		}
	}
	if refused.IsProxyMismatch(r.reason, r.err) {
		device = true
		x.Remedy = "make the PROXY protocol of the load balancer agree with proxy_protocol.trust of the listener"
	}
	a := s.attempt(&logins.Failure{Reason: r.reason, What: x.What, Remedy: x.Remedy})
	if !device {
		a.Failure.Doubt = logins.MayBeScanner
	}
	// The name in a rejected certificate tells apart devices that share an address.
	a.Client.Name = cmp.Or(uint64(balancer.KeyOf(r.commonName)), a.Client.Name)
	s.listener.logins.Fail(a, time.Now())
}

// noteEnd records the end of a relayed connection.
func (c *conn) noteEnd(res relay.Result) {
	if c.client.connackCode > 0 {
		c.listener.logins.Cancel(c.id)
		return
	}
	c.listener.logins.End(c.id, c.client.forLogins(), c.loginFailure(res), time.Now())
}

// loginFailure returns the failure of a connection that its endpoint has ended, or nil. [logins.Log.End] applies it only if the connection has not
// lasted. The log of logins also takes doubtful failures, so it gets more of them than [conn.rememberEnd] keeps.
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
		packets := c.followedPackets()
		if packets == nil || packets.ClientLeft() {
			return nil
		}
		f.Remedy = "see EMQX's log for a forbidden topic, and mqedge reconnects for clients with the same id"
		if packets.ServerLeft() {
			x := refused.ExplainDisconnect("the endpoint", packets.Disconnect().Code)
			f.What, f.Remedy = x.What, x.Remedy
		}
	case res.FromUpstream > maxRefusal:
		f.Doubt = logins.MayBeComplete
	default:
		f.Doubt = logins.MayBeScanner
	}
	return f
}
