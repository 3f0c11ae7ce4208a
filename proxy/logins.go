package proxy

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/logins"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// Logins returns how recent clients have fared.
func (l *Listener) Logins() *logins.Log { return &l.logins }

// noteLogin records the result of the setup. The failure is nil if the client is served.
func (s *setup) noteLogin(client uint64, f *logins.Failure) {
	a := logins.Attempt{Client: client, Endpoint: s.endpoint.lease.Addr(), Failure: f}
	if failed := s.login.Failed(); a.Endpoint == "" && len(failed) > 0 {
		a.Endpoint = failed[len(failed)-1].Addr
	}
	s.listener.logins.Add(a, time.Now())
}

// noteRelayed records the result of a setup that has ended without an error. The endpoint may still have refused the client.
func (s *setup) noteRelayed() {
	if s.client.connackCode <= 0 {
		s.noteLogin(s.client.identity(), nil)
		return
	}
	x := refused.ExplainConnack(s.endpoint.lease.Addr(), s.client.connect.level, byte(s.client.connackCode))
	s.noteLogin(s.client.identity(), &logins.Failure{Reason: reason.UpstreamDeclined, What: x.What, Remedy: x.Remedy})
}

// noteRefusal records a refusal as a failed login, unless an operator wants it or the client has not tried to log in.
func (s *setup) noteRefusal(r *refusal, x refused.Explanation, f refused.Facts) {
	device := f.Progress >= refused.SentConnect || r.commonName != "" || reason.ForOperators(r.reason) || refused.RejectsServer(r.err)
	switch r.reason {
	case reason.Blocked, reason.Kicked, reason.Revoked, reason.Shutdown:
		return
	case reason.Denied:
		if f.InDeny {
			return
		}
	case reason.ClientGone:
		if f.Progress == refused.SentNothing { // The health checks of load balancers end like this.
			return
		}
		if failed := s.login.Failed(); len(failed) > 0 { // If most clients do that, it is not their impatience.
			x = refused.Explanation{What: "the client gave up waiting for " + failed[len(failed)-1].Addr, Remedy: "check whether that endpoint hangs, or what it waits for"}
		}
	}
	// The name in a rejected certificate tells apart devices that share an address.
	client := cmp.Or(uint64(balancer.KeyOf(r.commonName)), s.client.identity())
	if refused.IsProxyMismatch(r.reason, r.err) { // Only the load balancer's address is known, so each connection counts as a client.
		client, device = rand.Uint64(), true
		x.Remedy = "make the PROXY protocol of the load balancer agree with proxy_protocol.trust of the listener"
	}
	s.noteLogin(client, &logins.Failure{Reason: r.reason, What: x.What, Remedy: x.Remedy, Doubtful: !device})
}
