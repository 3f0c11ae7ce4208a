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

// compare checks the endpoint that is tried next, before it gets the client.
func (s *suspect) compare(next *balancer.Lease) {
	if s.waited > probeAfter || s.err == errSilent {
		s.stalled = !next.AnsweredWithin(s.waited / 2)
	}
}

// settle counts a failure of the endpoint if another one accepted the client. Otherwise a probe decides.
func (s *suspect) settle(accepted bool) {
	if accepted && !s.stalled {
		s.lease.RefusedTo(s.client, s.err)
		return
	}
	s.lease.DoneError(balancer.Unserved, s.err)
}

// refusedClient identifies the client that the current endpoint has not served. An id counts only if the endpoint has seen it, because
// browsers make up a new one for each attempt.
func (l *Login) refusedClient() balancer.Key {
	if l.ClientKey != 0 && l.current.asked {
		return l.ClientKey
	}
	return balancer.KeyOfAddr(l.From.Addr())
}

// mayBeClientFault reports whether it is open who has caused an endpoint's failure, the endpoint or the client.
func mayBeClientFault(err error) bool {
	if dial.IsLocal(err) {
		return false
	}
	if d, ok := errors.AsType[*Declined](err); ok {
		return !isClientFault(d)
	}
	return errors.Is(err, errNoUpgrade) || errors.Is(err, errNoConnack) || errors.Is(err, mqtt.ErrNotConnack) || hasAnswered(err)
}

// isClientFault reports whether a refusal is due to the client's behaviour. EMQX answers 0x89 to clients that
// reconnect faster than it can clean up, and 0x97 when the quota of a tenant or of the licence is used up.
func isClientFault(d *Declined) bool {
	return d.Level == mqtt.Level5 && (d.Code == mqtt.ServerBusy || d.Code == mqtt.QuotaExceeded)
}

// hasAnswered reports whether an endpoint failed by an answer of its own, so that it is done with the client.
func hasAnswered(err error) bool {
	_, refused := errors.AsType[*Declined](err)
	_, notUpgraded := errors.AsType[*ws.StatusError](err)
	return refused || notUpgraded || err == errNoSession
}

// outcomeOf returns the outcome of an attempt that is not kept until the next endpoint has answered.
func outcomeOf(err error) balancer.Outcome {
	if err == errEjected || hasAnswered(err) {
		return balancer.Broken
	}
	return dial.Outcome(err)
}
