package proxy

import (
	"cmp"
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reach"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
	"github.com/mqedge/mqedge/proxy/relay"
)

const (
	// maxRefusing limits how many connections are kept open only to be told why they are refused. Further connections are just closed.
	maxRefusing = 64
	// refuseTimeout limits each step of reading such a connection: the PROXY header, the TLS handshake and the first message.
	refuseTimeout = 3 * time.Second
)

// readBeforeRefusing reads the client's first message, such as CONNECT, if err says that the client is over a connection limit. The client
// can then be refused with a proper response instead of a close.
func (s *setup) readBeforeRefusing(err error) {
	if r, ok := errors.AsType[*refusal](err); !ok || !r.tellClient || !s.client.protocol().canReportLimit {
		return
	}
	defer s.listener.numRefusing.Add(-1)
	if s.listener.numRefusing.Add(1) > maxRefusing {
		return
	}
	s.shortenTimeouts(refuseTimeout)
	if s.readProxyHeader() == nil && s.handshake() == nil {
		s.handler.read(s) // An error is ignored: the client is refused because of the limit anyway.
	}
}

// shortenTimeouts caps the timeout of each remaining step, and marks the connection as one that is read only to be refused.
func (s *setup) shortenTimeouts(timeout time.Duration) {
	short := *s.settings
	short.HandshakeTimeout, short.ConnectTimeout = min(short.HandshakeTimeout, timeout), min(short.ConnectTimeout, timeout)
	short.ProxyTimeout = min(short.ProxyTimeout, timeout)
	s.settings, s.refusing = &short, true
}

// sendRefusal sends answer, which may be nil, to a refused client. Some HTTP clients read nothing until they have sent their whole body,
// so the body is read and discarded. Meanwhile the connection counts towards maxRefusing instead of the listener's limits.
func (s *setup) sendRefusal(answer []byte) {
	if answer == nil || !s.http.hasRequestBody() {
		s.stream.sendFinal(answer)
		return
	}
	defer s.listener.numRefusing.Add(-1)
	if s.listener.numRefusing.Add(1) > maxRefusing {
		s.stream.sendFinal(answer)
		return
	}
	s.releaseSlots(s.slotsHeld)
	if s.stream.send(answer) == nil {
		relay.Linger(s.stream.conn)
	}
}

// refuse closes, counts and logs a connection whose [setup] has failed with err. The client is told why, if its protocol can do that.
func (s *setup) refuse(err error) {
	s.releaseEndpoint()
	closeReason, aborted := s.pending.requestedClose() // By another goroutine; aborted means no response is possible.
	r := &refusal{reason: reason.ClientGone, status: 400, err: err}
	errors.As(err, &r)
	if errors.Is(r.err, budget.ErrUsedUp) { // Any step's read can fail with this error.
		r = &refusal{reason: reason.LocalLimit, status: 503, err: budget.ErrUsedUp}
	}
	if closeReason != "" { // mqedge has closed the connection, and err is only a consequence.
		r = &refusal{reason: closeReason, status: 503}
	}
	s.runCatchingPanic(func() {
		if !aborted {
			s.sendRefusal(s.handler.refusalResponse(s, r))
		}
		s.stream.closeWrite()
	})
	s.stream.tcp.Close()
	l := s.listener
	if s.stream.tcp.Admission() == budget.OnlyToAnswer { // Accepted despite exhausted memory or files.
		l.relay.Budget().Answered() // Lets the next such connection in.
	}
	s.releaseSlots(halfOpenLimit) // finishRefused releases the other slots.
	text := r.Error()
	switch r.reason {
	case reason.HealthCheck, reason.Challenge:
		l.closed.add(r.reason)
	case reason.ClientGone:
		l.refused.add(r.reason)
	default:
		l.refused.add(r.reason)
		l.lastRefusal.Store(&text)
		s.reportRefusedArrival(r.reason)
	}
	if d, ok := errors.AsType[*reach.Declined](r.err); ok {
		l.countDeclinedCode(d.Level, d.Code)
	}
	l.log.Debug("refused", "client", s.client.realAddr(), "peer", s.client.peer(), "reason", r.reason, "error", r.err)
	s.exposeConnState()
	record := accesslog.Record{Status: r.status, Reason: r.reason}
	if !s.runCatchingPanic(func() { record.Error = s.recordRefusal(r) }) { // After a panic, omit the explanation.
		s.runCatchingPanic(func() { l.refusedHistory.Add(s.client.refusedEntry(l.name, r.reason, refused.Explanation{What: text})) })
	}
	s.conn.finishRefused(record)
}

// reportRefusedArrival reports a refusal to [Settings].Arrived, which tracks whether clients closed by a drain come back. A client that
// has no route yet is attributed to the listener's default upstream, s.settings.Route.
func (s *setup) reportRefusedArrival(why string) {
	if why == reason.Blocked { // A blocked client is not expected to reconnect.
		return
	}
	upstream := cmp.Or(s.decision.Upstream(), &s.settings.Route)
	var noEndpoint balancer.Lease
	s.conn.reportArrival(upstream.Name, noEndpoint, sessionUnknown)
}

// recordRefusal adds the client to [Listener.Refused] and [Listener.Logins]. It returns the error text for the access log, or "" for a
// health check or an ACME challenge that was answered.
func (s *setup) recordRefusal(r *refusal) string {
	if r.reason == reason.HealthCheck || r.reason == reason.Challenge && r.err == nil {
		return ""
	}
	facts := s.facts(r)
	explanation := s.explain(r, facts)
	s.recordRefusedLogin(r, explanation, facts)
	entry := s.client.refusedEntry(s.listener.name, r.reason, explanation, s.endpoint.earlier()...)
	entry.CommonName = cmp.Or(r.commonName, entry.CommonName)
	if to := s.decision.Upstream(); to != nil {
		entry.Upstream = to.Name
	}
	s.listener.refusedHistory.Add(entry)
	return explanation.String()
}

func (s *setup) explain(r *refusal, f refused.Facts) refused.Explanation {
	if r.reason == reason.NoEndpoint {
		return explainNoEndpoint(s.decision.Upstream())
	}
	if errors.Is(r.err, access.ErrUnknownPath) {
		return refused.Explanation{What: r.err.Error(), Remedy: "check the client's path, or add a route that leads this path to a broker"}
	}
	if e, tried := errors.AsType[*reach.Error](r.err); tried && r.reason != reason.LocalLimit { // A LocalLimit error has its own remedy.
		return e.Explain()
	}
	return refused.Explain(r.reason, r.err, f)
}

// facts collects what package refused needs to explain a refusal to operators.
func (s *setup) facts(r *refusal) refused.Facts {
	f, t := s.settings.refusalFacts(s.client.realAddr().Addr()), s.client.tls()
	f.Progress = s.progress(r)
	if t != nil {
		f.TLSVersion = t.version
		clientMayRejectServerCert := !t.complete() || f.Progress == refused.AfterHandshake
		if store := s.settings.Certificates; store != nil && clientMayRejectServerCert { // Check the listener's own certificate.
			f.Invalid, f.LacksName = store.Invalid(t.serverName, time.Now()), store.LacksName(t.serverName)
		}
		if failed, ok := errors.AsType[*relay.HandshakeError](r.err); ok {
			f.Curve = certs.FindUnlistedCurve(failed.Hello, t.version, failed.Chain)
		}
	}
	return f
}

// progress returns how far the client had come when it was refused.
func (s *setup) progress(r *refusal) refused.Progress {
	t := s.client.tls()
	beganHandshake := s.settings.TLS != nil && t != nil
	switch {
	case errors.Is(r.err, reach.ErrClientLeft), errors.Is(r.err, reach.ErrClientSilent), errors.Is(r.err, errLeftQueue):
		return refused.Waiting
	case s.client.connect.level != 0:
		return refused.SentConnect
	case beganHandshake && !t.complete():
		return refused.InHandshake
	case s.stream.bytesIn > 0 && (s.settings.TLS == nil || t != nil): // Bytes after any required handshake.
		return refused.InFirstPacket
	case beganHandshake && !s.upgradedFromHTTP:
		return refused.AfterHandshake
	}
	return refused.SentNothing
}

// explainNoEndpoint names a remedy if the pool has one, as it does for a node without hooks.
func explainNoEndpoint(to *Route) refused.Explanation {
	what := "upstream " + to.Name + " has no endpoint that accepts new clients"
	if pool, isPool := to.Upstream.(*balancer.Pool); isPool {
		if addr, why, remedy := pool.Withheld(); addr != "" {
			return refused.Explanation{What: what + " (" + addr + " is withheld: " + why + ")", Remedy: remedy}
		}
	}
	return refused.Explanation{What: what, Remedy: refused.RemedyNoEndpoint}
}
