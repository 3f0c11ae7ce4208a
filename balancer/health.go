package balancer

import (
	"errors"
	"slices"
	"time"
)

// passive is the health of an endpoint as seen by connections and by the probes of Verify.
type passive struct {
	recent       []failure // the latest failures; of an ejected endpoint, those that ejected it
	why          Outcome   // the latest failure
	cause        string    // why the latest connection failed, in words
	unanswered   bool      // the latest failure was an ErrUnanswered
	failedProbes int       // probes of Verify that failed in a row
	probeError   string    // why the latest probe failed, if the endpoint is ejected
	answers      answers
	overdue      overdueLogins
	busy         busySpell
}

// failure is one that counts against an endpoint.
type failure struct {
	at       time.Duration
	client   Key  // the client that was refused; 0 if that does not matter
	decisive bool // it ejects the endpoint without any others
}

// threshold is how many failures eject an endpoint. A refusal may be the client's fault, for example if it reconnects faster than EMQX
// cleans up. So a single client never ejects an endpoint, not even with a MaxFails of 1.
func (p *passive) threshold(maxFails int) int {
	latestIsRefusal := len(p.recent) > 0 && p.recent[len(p.recent)-1].client != 0
	if latestIsRefusal {
		return max(maxFails, 2)
	}
	return maxFails
}

// wasUnreachable reports whether the latest failure was that no connection could be established. Otherwise the endpoint accepted a
// connection and did not serve it, or failed its probes.
func (p *passive) wasUnreachable() bool { return p.why == ConnectFailed }

// ejectedForRefusals reports whether an ejection is for clients that the endpoint did not serve. An ejection by probes or by a trial
// leaves no recent failures.
func (p *passive) ejectedForRefusals() bool { return p.why == Refused && len(p.recent) > 0 }

// add counts a failure. Only the latest one of each client counts.
func (p *passive) add(f failure, s *snapshot) {
	kept := p.recent[:0]
	for _, earlier := range within(p.recent, f.at, s.FailTimeout) {
		sameClient := f.client != 0 && earlier.client == f.client
		if !sameClient {
			kept = append(kept, earlier)
		}
	}
	p.recent = append(kept, f)
	beyondThreshold := max(0, len(p.recent)-p.threshold(s.MaxFails))
	p.recent = p.recent[beyondThreshold:]
}

// forgetRefusals is called when the endpoint serves a client: then the clients that it refused were probably at fault.
func (p *passive) forgetRefusals() {
	p.recent = slices.DeleteFunc(p.recent, func(f failure) bool { return f.client != 0 })
}

// fail counts a failure and ejects the endpoint if it reached the threshold.
func (e *endpointState) fail(f failure, o Outcome, err error) {
	e.failures.Add(1)
	e.failedAt.Store(timestamp(e.pool.now()))
	e.pool.signalFailure()
	e.beginBackoff(o)
	if o == ConnectFailed {
		e.noteConnectFailure(err)
	}
	if reason, ejected := e.judge(f, o, err); ejected {
		e.pool.notify([]Change{e.change(false, reason)})
	}
}

// judge adds a failure to those of the endpoint, and ejects the endpoint if it has failed often enough and the pool can do without it. It
// reports whether this failure ejected the endpoint, and why.
func (e *endpointState) judge(f failure, o Outcome, err error) (reason string, ejected bool) {
	e.pool.ejecting.Lock()
	defer e.pool.ejecting.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load() // read under the lock: what publish has just restored must not be ejected by older options
	if !s.countsFailuresOf(e) {
		return "", false
	}
	e.why = o
	e.cause = cause(o, err)
	e.unanswered = errors.Is(err, ErrUnanswered)
	if e.ejected() {
		return "", false
	}
	now := e.pool.now()
	f.at = now
	e.add(f, s)
	failedOftenEnough := f.decisive || len(e.recent) >= e.threshold(s.MaxFails)
	if !failedOftenEnough || !s.mayEjectFor(o) {
		return "", false
	}
	if f.decisive {
		e.recent = nil // the reason would show a count below the threshold
	}
	e.eject(now, s.FailTimeout)
	return e.reason(s, now), true
}

// eject takes the endpoint out of use until Verify or a connection finds that it works. e.mu is held.
func (e *endpointState) eject(now, failTimeout time.Duration) {
	e.probeError = ""
	e.trialDue.Store(false)
	e.check.rises = 0 // only later probes can restore it sooner
	e.slowUntil.Store(0)
	e.backoff.Store(0)
	e.ejections.Add(1)
	e.retryAt.Store(int64(now + failTimeout))
	e.noteUpOrDown()
	e.pool.requestProbes()
}

// proof is evidence that an endpoint works.
type proof uint8

const (
	connects proof = iota // it accepts a connection
	probes                // it passes a probe, which does not test all that a client does
	serves                // it serves a client
)

// restore ends an ejection as [endpointState.endEjection] allows, and reports the change if the endpoint is then in use.
func (e *endpointState) restore(ejection uint32, p proof, why string) {
	allWereOut := e.pool.current.Load().allUnhealthy()
	if !e.endEjection(ejection, p) {
		return
	}
	if allWereOut {
		e.pool.probeEjectedNow() // the others may work again too
	}
	if !e.unhealthy() {
		e.pool.notify([]Change{e.change(true, why)})
	}
}

// endEjection ends an ejection if it is still the same one and the proof is sufficient, and reports whether it did. An endpoint that was
// ejected for refusing clients has to do more than accept a connection. If it has only passed a probe, its next failure ejects it again.
func (e *endpointState) endEjection(ejection uint32, p proof) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	sameEjection := e.ejected() && e.ejections.Load() == ejection
	if !sameEjection {
		return false
	}
	refusedClients := !e.wasUnreachable()
	if refusedClients && p == connects {
		return false
	}
	// Probes can pass while logins hang. But if one has failed since the ejection, the endpoint was away as well.
	onlyLoginsFailed := e.ejectedForRefusals() && e.probeError == ""
	if !onlyLoginsFailed {
		e.forgetFailedLogins()
	}
	e.startSlowly() // first, so that no pick comes between
	e.retryAt.Store(0)
	e.noteUpOrDown()
	e.failedProbes = 0
	if refusedClients && p == probes {
		e.keepAllButOneFailure()
		e.restoredAt.Store(timestamp(e.pool.now()))
	} else {
		e.recent = nil
	}
	return true
}

// keepAllButOneFailure drops the oldest of the failures that ejected the endpoint, and counts the others as new. e.mu is held.
func (e *endpointState) keepAllButOneFailure() {
	e.recent = e.recent[min(1, len(e.recent)):]
	for i := range e.recent {
		e.recent[i].at = e.pool.now()
	}
}

// reinstate restores an ejected endpoint without proof and reports whether it was ejected.
func (e *endpointState) reinstate() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.backoff.Store(0)
	wasEjected := e.ejected()
	if wasEjected {
		e.retryAt.Store(0)
		e.noteUpOrDown()
		e.recent = nil
		e.failedProbes = 0
	}
	return wasEjected
}

// forget resets the health of an endpoint that leaves the pool: it may be different when the endpoint returns.
func (e *endpointState) forget() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.retryAt.Store(0)
	e.checkStatus.Store(uint32(passing))
	e.slowUntil.Store(0)
	e.backoff.Store(0)
	e.silentUntil.Store(0)
	e.suspected.Store(false)
	e.forgetFailedLogins()
	e.answer.Store(0)
	e.loggedInAt.Store(0)
	e.restoredAt.Store(0)
	e.workedAt.Store(0)
	e.failedAt.Store(0)
	e.workedBefore.Store(false)
	e.failedBefore.Store(false)
	e.passive = passive{}
	e.check = CheckState{}
	e.downAt = 0
	e.connectFailures = connectFailures{}
	e.reached = false
}

// countsFailuresOf reports whether passive health applies to the endpoint: it is turned on, and the endpoint is in the pool.
func (s *snapshot) countsFailuresOf(e *endpointState) bool {
	return s.MaxFails > 0 && e.present.Load()
}

// mayEjectFor reports whether the pool can do without one more endpoint, which has failed in this way. It cannot do without its only
// endpoint. MaxEjected does not protect an endpoint that cannot be reached.
func (s *snapshot) mayEjectFor(o Outcome) bool {
	if s.single {
		return false
	}
	return o == ConnectFailed || !s.atMaxEjected()
}

// atMaxEjected reports whether MaxEjected forbids taking one more endpoint out of use.
func (s *snapshot) atMaxEjected() bool {
	out := 1 // The endpoint in question.
	all := 0
	for _, t := range s.tiers {
		for _, c := range t.candidates {
			all++
			if c.endpoint.unhealthy() {
				out++
			}
		}
	}
	return out*100 > s.MaxEjected*all
}
