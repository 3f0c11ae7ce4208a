package reach

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// This file decides whether a failed login counts against the endpoint's health. A bad client must not get a working endpoint ejected.
// The verdict is reported by ending the lease, which is the pool's reservation of one connection.

// noBlame ends a lease without affecting the endpoint's health. "Broken" refers to the connection.
const noBlame = balancer.Broken

// suspect is an endpoint that received CONNECT, or a WebSocket request, and did not serve the client. The endpoint or the client may be
// at fault, so the [Login] keeps the lease until it knows whether another endpoint accepts the client.
type suspect struct {
	lease  balancer.Lease
	client balancer.Key
	err    error
	waited time.Duration // Until the response or the error.
	// clusterStalled means that the next endpoint was not serving anybody either, so the suspect may be innocent. One hung node can stall
	// a whole EMQX cluster: the other nodes refuse clients after 15 s, or answer only when the hung node runs again.
	clusterStalled bool
}

// detectClusterStall is called before the next endpoint gets the client. The cluster has stalled if the suspect was slow, and the next
// endpoint has answered nobody meanwhile. Only the second half of the wait counts, because earlier answers may precede the stall.
func (s *suspect) detectClusterStall(next *balancer.Lease) {
	wasSlow := s.waited > overdueAfter || s.err == errConnackTimeout
	if wasSlow {
		s.clusterStalled = !next.AnsweredWithin(s.waited / 2)
	}
}

// settle ends the lease. The failure counts against the endpoint if another endpoint accepted the client and the cluster had not stalled.
// Otherwise the pool probes the endpoint.
func (s *suspect) settle(accepted bool) {
	if accepted && !s.clusterStalled {
		s.lease.RefusedTo(s.client, s.err) // Counts once per client.
		return
	}
	s.lease.DoneError(balancer.Unserved, s.err)
}

// blameOrDefer ends the lease of the current attempt, which has failed with err. But if either the endpoint or the MQTT client may be to
// blame, it keeps the lease as a suspect until the search ends.
func (l *Login) blameOrDefer(err error, lasted time.Duration) {
	a := &l.current
	isMQTT := len(l.Connect) > 0
	if isMQTT && !l.authenticating && dial.IsClosedByPeer(err) {
		err = dial.Unanswered(err) // Tell the pool that the endpoint closed without any response, as EMQX does above max_conn_rate.
	}
	if !isMQTT || !mayBeClientOrEndpointFault(err) {
		a.lease.DoneError(outcomeOf(err), err)
		return
	}
	waited := lasted - a.connectTime - a.holdTime // holdTime was spent preparing a live move.
	l.suspects = append(l.suspects, suspect{lease: a.lease, client: l.clientKeyForPool(), err: err, waited: waited})
	a.lease = balancer.Lease{}
}

// clientKeyForPool identifies the client to the pool, which counts repeated failures of one client only once. Before CONNECT is sent, as
// in a failed WebSocket upgrade, it uses the IP address instead of the client id: a browser invents a new id for each attempt.
func (l *Login) clientKeyForPool() balancer.Key {
	if l.ClientKey != 0 && l.current.connectSent {
		return l.ClientKey
	}
	return balancer.KeyOfAddr(l.From.Addr())
}

// mayBeClientOrEndpointFault reports whether the endpoint accepted the connection and then did not serve the client, for an unknown cause.
func mayBeClientOrEndpointFault(err error) bool {
	if dial.IsLocal(err) {
		return false
	}
	if d, ok := errors.AsType[*Declined](err); ok {
		return !isClientOrQuotaRefusal(d)
	}
	noValidResponse := errors.Is(err, errNoUpgrade) || errors.Is(err, errNoConnack) || errors.Is(err, mqtt.ErrNotConnack)
	return noValidResponse || hasAnswered(err)
}

// isClientOrQuotaRefusal reports whether a refusal is not the endpoint's fault. EMQX answers Server Busy to clients that reconnect faster
// than it can clean up, and Quota Exceeded when the quota of a tenant or of the licence is used up. Only MQTT 5 has these codes.
func isClientOrQuotaRefusal(d *Declined) bool {
	if d.Level != mqtt.Level5 {
		return false
	}
	return d.Code == mqtt.ServerBusy || d.Code == mqtt.QuotaExceeded
}

// isClientGone reports whether the client has closed its connection or has stopped answering.
func isClientGone(err error) bool { return err == ErrClientLeft || err == ErrClientSilent }

// hasAnswered reports whether the attempt failed because of the endpoint's response, such as a refusal, and not for the lack of one.
func hasAnswered(err error) bool {
	_, refused := errors.AsType[*Declined](err)
	_, notUpgraded := errors.AsType[*ws.StatusError](err)
	return refused || notUpgraded || err == errNoSession // The last is a CONNACK without Session Present.
}

// outcomeOf returns the outcome of a failed attempt whose endpoint does not become a suspect.
func outcomeOf(err error) balancer.Outcome {
	if err == errEjected || hasAnswered(err) { // errEjected: the pool already knows of the endpoint's problem.
		return noBlame
	}
	return dial.Outcome(err)
}
