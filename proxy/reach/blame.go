package reach

import (
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// suspect is an endpoint that received CONNECT, or the request for a WebSocket, and did not serve the client. Its lease is kept until it is known
// whether another endpoint accepts the client.
type suspect struct {
	lease  balancer.Lease
	client balancer.Key
	err    error
	waited time.Duration // Until the response or the error.
	// stalled means that the next endpoint had not served anybody meanwhile either. A single hung node keeps a whole EMQX
	// cluster from accepting clients: the others refuse them after 15 s, or answer only when it runs again.
	stalled bool
}

// compare is called before the next endpoint gets the client. If the suspect was slow or silent, and the next endpoint has served nobody in
// the second half of that time either, the whole cluster has stalled.
func (s *suspect) compare(next *balancer.Lease) {
	wasSlow := s.waited > probeAfter || s.err == errSilent
	if wasSlow {
		s.stalled = !next.AnsweredWithin(s.waited / 2)
	}
}

// settle counts a failure of the endpoint if another one accepted the client and the cluster had not stalled. Otherwise a probe decides.
func (s *suspect) settle(accepted bool) {
	if accepted && !s.stalled {
		s.lease.RefusedTo(s.client, s.err)
		return
	}
	s.lease.DoneError(balancer.Unserved, s.err)
}

// blameOrDefer deals with the lease of the current attempt, which has failed after that time. If it is open whether the endpoint or the MQTT
// client is to blame, the endpoint becomes a suspect until the search ends. Otherwise the lease ends at once.
func (l *Login) blameOrDefer(err error, lasted time.Duration) {
	a := &l.current
	isMQTT := len(l.Connect) > 0
	if isMQTT && !l.authenticating && dial.IsClosedByPeer(err) {
		err = dial.Unanswered(err)
	}
	if !isMQTT || !isBlameOpen(err) {
		a.lease.DoneError(outcomeOf(err), err)
		return
	}
	l.suspects = append(l.suspects, suspect{lease: a.lease, client: l.refusedClient(), err: err, waited: lasted - a.took - a.held})
	a.lease = balancer.Lease{}
}

// refusedClient identifies the client that the current endpoint has not served. An id counts only if the endpoint has seen it, because
// browsers make up a new one for each attempt.
func (l *Login) refusedClient() balancer.Key {
	if l.ClientKey != 0 && l.current.asked {
		return l.ClientKey
	}
	return balancer.KeyOfAddr(l.From.Addr())
}

// isBlameOpen reports whether either the endpoint or the client may have caused a failure, so that it takes another endpoint or a probe to
// find out. That is so if the endpoint accepted the connection and then did not serve the client, unless the cause is known to be this host or
// the client.
func isBlameOpen(err error) bool {
	if dial.IsLocal(err) {
		return false
	}
	if d, ok := errors.AsType[*Declined](err); ok {
		return !isDueToClient(d)
	}
	noValidResponse := errors.Is(err, errNoUpgrade) || errors.Is(err, errNoConnack) || errors.Is(err, mqtt.ErrNotConnack)
	return noValidResponse || hasAnswered(err)
}

// isDueToClient reports whether a refusal is known to be due to the client's behaviour. EMQX answers 0x89 to clients that
// reconnect faster than it can clean up, and 0x97 when the quota of a tenant or of the licence is used up. Only MQTT 5 has these codes.
func isDueToClient(d *Declined) bool {
	if d.Level != mqtt.Level5 {
		return false
	}
	return d.Code == mqtt.ServerBusy || d.Code == mqtt.QuotaExceeded
}

// isClientGone reports whether the client has closed its connection or has stopped answering.
func isClientGone(err error) bool { return err == ErrClientLeft || err == ErrClientSilent }

// hasAnswered reports whether an endpoint failed by an answer of its own, so that it is done with the client.
func hasAnswered(err error) bool {
	_, refused := errors.AsType[*Declined](err)
	_, notUpgraded := errors.AsType[*ws.StatusError](err)
	return refused || notUpgraded || err == errNoSession
}

// outcomeOf returns the outcome of a failed attempt whose endpoint does not become a suspect. It does not count against an endpoint that
// has answered, or that is already ejected.
func outcomeOf(err error) balancer.Outcome {
	if err == errEjected || hasAnswered(err) {
		return balancer.Broken
	}
	return dial.Outcome(err)
}
