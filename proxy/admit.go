package proxy

import (
	"math"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/reason"
)

// admit applies what can be decided before TLS: the limits, and allow and deny unless requests will name the client.
func (s *setup) admit() error {
	if s.resumed {
		return s.takeHalfOpen()
	}
	if err := s.takePlace(); err != nil {
		return err
	}
	if err := s.readProxyHeader(); err != nil {
		return err
	}
	if s.forwards = s.isForwarder(); !s.forwards {
		if err := s.admitClient(nil); err != nil {
			return err
		}
	}
	if err := s.takeHalfOpen(); err != nil {
		return err
	}
	if err := s.refuseProxyHeader(); err != nil || s.forwards {
		return err
	}
	return s.waitTurn()
}

// admitForwarded catches up on what admit has left out for a load balancer, once the fields of its request have come.
func (s *setup) admitForwarded(fields *forwarded.Fields) error {
	if !s.forwards {
		return nil
	}
	if err := s.admitClient(fields); err != nil {
		return err
	}
	return s.waitTurn()
}

// isForwarder reports whether the peer, or the client in its PROXY header, is a load balancer whose requests name the client.
func (s *setup) isForwarder() bool {
	return s.client.protocol().forwardable && s.settings.Forwards(&s.peer)
}

// takePlace counts the connection towards MaxConnections. If no place is free or can be inherited, it waits for one.
func (s *setup) takePlace() error {
	limit := &s.listener.connLimit
	if limit.take() {
		s.countedIn |= listenerLimit
		return nil
	}
	if isNext := limit.waiting.Load() == 0; isNext && s.inherit(places{limits: listenerLimit}) {
		limit.taken.Add(1)
		s.countedIn |= listenerLimit
		return nil
	}
	if s.settings.MaxWaiting > 0 && !s.settings.SendsHeader(s.client.peer().Addr()) && !s.isForwarder() {
		if err := s.identify(nil); err != nil { // it would only keep others from waiting
			return err
		}
	}
	if err := limit.await(s.stream.tcp, s.settings.MaxWaiting, s.settings.MaxWait, s.mayHalfClose()); err != nil {
		r := notPassed(err, reason.MaxConnections)
		r.limit = err == errTooMany
		return r
	}
	s.countedIn |= listenerLimit
	s.renewSettings()
	return nil
}

// admitClient identifies the client, and counts the connection towards the limit for its address.
func (s *setup) admitClient(fields *forwarded.Fields) error {
	if err := s.identify(fields); err != nil {
		return err
	}
	limit, client := s.settings.MaxConnectionsPerIP, s.client.from().Addr()
	if limit == 0 || !s.settings.Limits(client) || s.countedIn&perIPLimit != 0 {
		return nil
	}
	if !s.listener.perIP.take(client, limit) {
		if !s.inherit(places{perIPLimit, client}) {
			return &refusal{reason: reason.MaxPerIP, status: 503, limit: true}
		}
		s.listener.perIP.take(client, math.MaxInt)
	}
	s.countedIn |= perIPLimit
	return nil
}

// takeHalfOpen counts the connection towards MaxHalfOpen.
func (s *setup) takeHalfOpen() error {
	if !take(&s.listener.halfOpen, s.settings.MaxHalfOpen) {
		if !s.inherit(places{limits: halfOpenLimit}) {
			return &refusal{reason: reason.MaxHalfOpen, status: 503}
		}
		s.listener.halfOpen.Add(1)
	}
	s.halfOpen = true
	return nil
}

// inherit reports whether a stalled setup yields its place in a full limit. The caller then exceeds the limit until that setup has ended, so
// that nobody else takes the place. One setup is enough for all limits that it counts towards.
func (s *setup) inherit(needed places) (ok bool) {
	if s.inherited.include(needed) {
		return true
	}
	s.inherited, ok = s.listener.awaited.displace(needed, time.Now())
	return ok
}

// places returns the places that the connection holds.
func (s *setup) places() places {
	held := places{limits: s.countedIn}
	if s.halfOpen {
		held.limits |= halfOpenLimit
	}
	if s.countedIn&perIPLimit != 0 {
		held.address = s.client.from().Addr()
	}
	return held
}

// releaseHalfOpen stops counting the connection as half open.
func (s *setup) releaseHalfOpen() {
	if s.halfOpen {
		s.halfOpen = false
		s.listener.halfOpen.Add(-1)
	}
}

// waitTurn waits until connect_rate admits the connection.
func (s *setup) waitTurn() error {
	if s.settings.ConnectRate.PerSecond == 0 || !s.settings.Limits(s.client.from().Addr()) {
		return nil
	}
	if err := s.listener.connectPacer.pass(s.stream.tcp, s.client.from().Addr(), s.mayHalfClose()); err != nil {
		r := notPassed(err, reason.ConnectRate)
		r.limit = err == errTooMany && s.settings.TLS == nil // the limit protects against handshakes, so do not make one only to say so
		return r
	}
	s.renewSettings()
	return nil
}

// mayHalfClose reports whether the client may have closed its side after its request, before anything was read.
func (s *setup) mayHalfClose() bool { return s.client.protocol().opaque && s.settings.TLS == nil }

// checkReserve refuses a client that was accepted from the reserve for hooks and has turned out not to make calls.
func (s *setup) checkReserve() error {
	b := s.listener.relay.Budget()
	if s.stream.tcp.Admission() != budget.OnlyIfHook || s.client.protocol().calls || !b.Full() {
		return nil
	}
	b.CountRefusal(budget.Connection)
	return budget.ErrUsedUp
}
