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
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxRefusing limits how many connections over a limit are read up to their first message, for at most refuseTimeout,
	// so that they can be told why. The others are closed.
	maxRefusing   = 64
	refuseTimeout = 3 * time.Second
)

// readBeforeRefusing reads the first message of a client that is over a limit, so that the refusal can answer it.
func (s *setup) readBeforeRefusing(err error) {
	if r, ok := errors.AsType[*refusal](err); !ok || !r.limit || !s.client.protocol().answers {
		return
	}
	defer s.listener.refusing.Add(-1)
	if s.listener.refusing.Add(1) > maxRefusing {
		return
	}
	s.hurry(refuseTimeout)
	if s.readProxyHeader() == nil && s.handshake() == nil {
		s.handler.read(s) // whatever happens here, the limit is the reason
	}
}

// hurry limits each further step of a connection that is read only to be refused.
func (s *setup) hurry(timeout time.Duration) {
	short := *s.settings
	short.HandshakeTimeout, short.ConnectTimeout = min(short.HandshakeTimeout, timeout), min(short.ConnectTimeout, timeout)
	short.ProxyTimeout = min(short.ProxyTimeout, timeout)
	s.settings, s.refusing = &short, true
}

// sendRefusal sends the last bytes, if there are any. A client may read them only after its upload, so that is discarded. Meanwhile the
// connection counts towards maxRefusing instead of the limits for clients.
func (s *setup) sendRefusal(answer []byte) {
	if answer == nil || !s.http.uploads() {
		s.stream.sendFinal(answer)
		return
	}
	defer s.listener.refusing.Add(-1)
	if s.listener.refusing.Add(1) > maxRefusing {
		s.stream.sendFinal(answer)
		return
	}
	s.releaseSlots(s.countedIn)
	if s.stream.send(answer) == nil {
		relay.Linger(s.stream.conn)
	}
}

// refuse closes a connection that is not served. The client is told why, if its protocol can do that.
func (s *setup) refuse(err error) {
	s.releaseEndpoint()
	closing, aborted := s.pending.state()
	r := &refusal{reason: reason.ClientGone, status: 400, err: err}
	errors.As(err, &r)
	if errors.Is(r.err, budget.ErrUsedUp) { // whichever step was reading
		r = &refusal{reason: reason.LocalLimit, status: 503, err: budget.ErrUsedUp}
	}
	if closing != "" { // the error is only a consequence
		r = &refusal{reason: closing, status: 503}
	}
	s.guarded(func() {
		if !aborted {
			s.sendRefusal(s.handler.answer(s, r))
		}
		s.stream.closeWrite()
	})
	s.stream.tcp.Close()
	l := s.listener
	if s.stream.tcp.Admission() == budget.OnlyToAnswer {
		l.relay.Budget().Answered()
	}
	s.releaseSlots(halfOpenLimit)
	text := r.Error()
	switch r.reason {
	case reason.HealthCheck, reason.Challenge:
		l.closed.add(r.reason)
	case reason.ClientGone:
		l.refused.add(r.reason)
	default:
		l.refused.add(r.reason)
		l.lastRefusal.Store(&text)
		s.reportRefusal(r.reason)
	}
	if d, ok := errors.AsType[*reach.Declined](r.err); ok {
		l.countCode(d.Level, d.Code)
	}
	l.log.Debug("refused", "client", s.client.from(), "peer", s.client.peer(), "reason", r.reason, "error", r.err)
	s.publish()
	record := accesslog.Record{Status: r.status, Reason: r.reason}
	if !s.guarded(func() { record.Error = s.remember(r) }) {
		s.guarded(func() { l.unserved.Add(s.client.refusedEntry(l.name, r.reason, refused.Explanation{What: text})) })
	}
	s.conn.refused(record)
}

// reportRefusal tells those who follow evicted clients that one may have been refused, for whatever reason. A limit may refuse a client before
// its route is known, and that counts for the listener's own upstream.
func (s *setup) reportRefusal(why string) {
	if why == reason.Blocked { // The operator does not expect it back.
		return
	}
	upstream := cmp.Or(s.decision.Upstream(), &s.settings.Route)
	s.conn.reportArrival(upstream.Name, balancer.Lease{}, served.Untold)
}

// remember keeps why a connection was refused, and returns it as text.
func (s *setup) remember(r *refusal) string {
	if r.reason == reason.HealthCheck || r.reason == reason.Challenge && r.err == nil {
		return ""
	}
	f := s.facts(r)
	x := s.explain(r, f)
	s.noteRefusal(r, x, f)
	e := s.client.refusedEntry(s.listener.name, r.reason, x, s.endpoint.earlier()...)
	e.CommonName = cmp.Or(r.commonName, e.CommonName)
	if to := s.decision.Upstream(); to != nil {
		e.Upstream = to.Name
	}
	s.listener.unserved.Add(e)
	return x.String()
}

// explain explains a refusal.
func (s *setup) explain(r *refusal, f refused.Facts) refused.Explanation {
	if r.reason == reason.NoEndpoint {
		return refused.Explanation{What: "upstream " + s.decision.Upstream().Name + " has no endpoint that accepts new clients", Remedy: refused.RemedyNoEndpoint}
	}
	if errors.Is(r.err, access.ErrUnknownPath) {
		return refused.Explanation{What: r.err.Error(), Remedy: "check the client's path, or add a route that leads this path to a broker"}
	}
	if e, tried := errors.AsType[*reach.Error](r.err); tried && r.reason != reason.LocalLimit { // whose error has a remedy
		return e.Explain()
	}
	return refused.Explain(r.reason, r.err, f)
}

// facts returns what is known of a client that is refused.
func (s *setup) facts(r *refusal) refused.Facts {
	f, t := s.settings.facts(s.client.from().Addr()), s.client.tls()
	f.Progress = s.progress(r)
	if t != nil {
		f.TLSVersion = t.version
		mayHaveRejected := !t.complete() || f.Progress == refused.AfterHandshake
		if store := s.settings.Certificates; store != nil && mayHaveRejected {
			f.Invalid, f.LacksName = store.Invalid(t.serverName, time.Now()), store.LacksName(t.serverName)
		}
		if failed, ok := errors.AsType[*relay.HandshakeError](r.err); ok {
			f.Curve = certs.FindUnlistedCurve(failed.Hello, t.version, failed.Chain)
		}
	}
	return f
}

// progress returns how far a client that is refused had come.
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
	case s.stream.received > 0 && (s.settings.TLS == nil || t != nil):
		return refused.InFirstPacket
	case beganHandshake && !s.resumed:
		return refused.AfterHandshake
	}
	return refused.SentNothing
}
