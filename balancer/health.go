package balancer

import (
	"errors"
	"slices"
	"time"
)

// passiveHealth is the health of an endpoint as seen by clients' connections and by the probes of [Pool.Verify]. Too many failures eject
// the endpoint, which then gets no new clients until it is restored. endpointState.mu guards it.
type passiveHealth struct {
	recentFailures    []failure // while the endpoint is ejected, the failures that ejected it
	lastOutcome       Outcome   // the kind of the latest failure
	cause             string    // the latest failure, in words
	lastWasUnanswered bool      // the latest failure was a close without a response
	failedProbes      int       // probes of Verify that failed in a row
	probeError        string    // why the latest probe during the ejection failed

	// Statistics about logins (CONNECT to CONNACK) and other responses.
	responseTimes    responseTimes
	overdueForStatus overdueLogins
	busy             busyPeriod
}

// failure is a failed connection that counts towards an endpoint's MaxFails.
type failure struct {
	at            time.Duration // see [Pool.now]
	refusedClient Key           // the client that the endpoint did not serve, or noClient
	decisive      bool          // this failure alone ejects the endpoint
}

// noClient marks a failure that no client can have caused.
const noClient Key = 0

// isRefusal reports whether the endpoint turned away a particular client, which may itself be the cause.
func (f failure) isRefusal() bool { return f.refusedClient != noClient }

// threshold is how many failures eject an endpoint. A refusal may be the client's fault, for example if the client reconnects faster than
// EMQX cleans up. So refusals must come from at least two clients, even if MaxFails is 1.
func (p *passiveHealth) threshold(maxFails int) int {
	latestIsRefusal := len(p.recentFailures) > 0 && p.recentFailures[len(p.recentFailures)-1].isRefusal()
	if latestIsRefusal {
		return max(maxFails, 2)
	}
	return maxFails
}

// wasUnreachable reports whether the latest failure was that no connection could be established. Otherwise the endpoint accepted a
// connection and did not serve it, or failed its probes.
func (p *passiveHealth) wasUnreachable() bool { return p.lastOutcome == ConnectFailed }

// ejectedForRefusals reports whether the endpoint was ejected because it refused real clients. If failed probes or [Lease.Eject]
// ejected it, recentFailures is empty.
func (p *passiveHealth) ejectedForRefusals() bool {
	return p.lastOutcome == Refused && len(p.recentFailures) > 0
}

// add appends a failure, and drops those that have expired or are about the same client.
func (p *passiveHealth) add(f failure, s *snapshot) {
	kept := p.recentFailures[:0]
	for _, earlier := range failuresWithin(p.recentFailures, f.at, s.FailTimeout) {
		sameClient := f.isRefusal() && earlier.refusedClient == f.refusedClient
		if !sameClient {
			kept = append(kept, earlier)
		}
	}
	p.recentFailures = append(kept, f)
	beyondThreshold := max(0, len(p.recentFailures)-p.threshold(s.MaxFails))
	p.recentFailures = p.recentFailures[beyondThreshold:]
}

// dropRefusalFailures is called when the endpoint serves a client: then the clients that it refused were probably at fault.
func (p *passiveHealth) dropRefusalFailures() {
	p.recentFailures = slices.DeleteFunc(p.recentFailures, failure.isRefusal)
}

// fail counts a failure and ejects the endpoint if it reached the threshold.
func (e *endpointState) fail(f failure, o Outcome, err error) {
	e.failures.Add(1)
	e.failedAt.Store(timestamp(e.pool.now()))
	e.pool.wakeFailureWatcher()
	e.beginBackoff(o)
	if o == ConnectFailed {
		e.noteConnectFailure(err)
	}
	if reason, ejected := e.countAndEject(f, o, err); ejected {
		e.notifyOutOfUse(reason)
	}
}

// countAndEject counts a failure, and ejects the endpoint if it has failed often enough and the pool can do without it. It reports whether
// this failure ejected the endpoint, and why.
func (e *endpointState) countAndEject(f failure, o Outcome, err error) (reason string, ejected bool) {
	e.pool.ejecting.Lock()
	defer e.pool.ejecting.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load() // Load under the lock: stale options could eject an endpoint that an update has just restored.
	if !s.passiveHealthAppliesTo(e) {
		return "", false
	}
	e.lastOutcome = o
	e.cause = describeOutcome(o, err)
	e.lastWasUnanswered = errors.Is(err, ErrUnanswered)
	if e.ejected() {
		return "", false
	}
	now := e.pool.now()
	f.at = now
	e.add(f, s)
	failedOftenEnough := f.decisive || len(e.recentFailures) >= e.threshold(s.MaxFails)
	if !failedOftenEnough || !s.mayEjectFor(o) {
		return "", false
	}
	if f.decisive {
		e.recentFailures = nil // Otherwise the reason text would show a misleading count, below the threshold.
	}
	e.eject(now, s.FailTimeout)
	return e.reason(s, now), true
}

// eject takes the endpoint out of use until Verify or a connection finds that it works. e.mu is held.
func (e *endpointState) eject(now, failTimeout time.Duration) {
	e.probeError = ""
	e.trialDue.Store(false)  // See [Pool.TakeTrial].
	e.check.passedInARow = 0 // Passes of the active check can make Verify probe early. Earlier passes must not count.
	e.slowStartUntil.Store(0)
	e.backoffUntil.Store(0)
	e.ejections.Add(1)
	e.nextProbeAt.Store(int64(now + failTimeout)) // This marks the endpoint as ejected.
	e.noteUpOrDown()
	e.pool.wakeVerify()
}

// proofOfHealth is a kind of success.
type proofOfHealth uint8

const (
	acceptedConnection proofOfHealth = iota
	passedProbe                      // A probe does not test all that a client does.
	servedClient
)

// restore ends an ejection if the proof is sufficient, and passes reason to OnChange if the endpoint is then in use. Ejections are
// numbered, so that an old connection or probe cannot end a newer ejection.
func (e *endpointState) restore(ejectionNumber uint32, p proofOfHealth, reason string) {
	allWereOut := e.pool.current.Load().allUnhealthy()
	if !e.endEjectionIfProven(ejectionNumber, p) {
		return
	}
	if allWereOut {
		e.pool.makeAllProbesDue() // the others may work again too
	}
	if !e.unhealthy() {
		e.pool.notify([]Change{e.restoredChange(reason)})
	}
}

// endEjectionIfProven is the part of restore that needs the lock, and reports whether the ejection has ended. An accepted connection is
// sufficient only if the endpoint was ejected as unreachable. If it had refused clients and has only passed a probe, its next failure
// ejects it again.
func (e *endpointState) endEjectionIfProven(ejectionNumber uint32, p proofOfHealth) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	sameEjection := e.ejected() && e.ejections.Load() == ejectionNumber
	if !sameEjection {
		return false
	}
	needsMoreThanConnect := !e.wasUnreachable()
	if needsMoreThanConnect && p == acceptedConnection {
		return false
	}
	// An endpoint that merely refused clients, and failed no probe, has probably kept running. Its failed logins then still count.
	mayHaveRestarted := !e.ejectedForRefusals() || e.probeError != ""
	if mayHaveRestarted {
		e.forgetFailedLogins()
	}
	e.startSlowly() // before nextProbeAt is cleared, so that no pick bypasses the slow start
	e.nextProbeAt.Store(notEjected)
	e.noteUpOrDown()
	e.failedProbes = 0
	if needsMoreThanConnect && p == passedProbe {
		e.keepAllButOneFailure()
		e.restoredAt.Store(timestamp(e.pool.now()))
	} else {
		e.recentFailures = nil
	}
	return true
}

// keepAllButOneFailure leaves a restored endpoint one failure short of another ejection. The kept failures count as new. e.mu is held.
func (e *endpointState) keepAllButOneFailure() {
	e.recentFailures = e.recentFailures[min(1, len(e.recentFailures)):]
	for i := range e.recentFailures {
		e.recentFailures[i].at = e.pool.now()
	}
}

// cancelEjection is called when the pool no longer allows ejections. It reports whether the endpoint was ejected.
func (e *endpointState) cancelEjection() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.backoffUntil.Store(0)
	wasEjected := e.ejected()
	if wasEjected {
		e.nextProbeAt.Store(notEjected)
		e.noteUpOrDown()
		e.recentFailures = nil
		e.failedProbes = 0
	}
	return wasEjected
}

// resetHealth forgets the health of an endpoint that leaves the pool, because it would be out of date if the endpoint returned.
func (e *endpointState) resetHealth() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.nextProbeAt.Store(notEjected)
	e.checkStatus.Store(uint32(passing))
	e.slowStartUntil.Store(0)
	e.backoffUntil.Store(0)
	e.silentUntil.Store(0)
	e.probeRequested.Store(false)
	e.forgetFailedLogins()
	e.medianResponse.Store(0)
	e.loginAcceptedAt.Store(0)
	e.restoredAt.Store(0)
	e.workedAt.Store(0)
	e.failedAt.Store(0)
	e.workedBeforeUpgrade.Store(false)
	e.failedBeforeUpgrade.Store(false)
	e.passiveHealth = passiveHealth{}
	e.check = CheckState{}
	e.downAt = 0
	e.connectFailures = connectFailures{}
	e.reached = false
}

// passiveHealthAppliesTo reports whether passive health is turned on, and the endpoint is in the pool.
func (s *snapshot) passiveHealthAppliesTo(e *endpointState) bool {
	return s.MaxFails > 0 && e.present.Load()
}

// mayEjectFor reports whether the pool can do without one more endpoint, which has failed in this way. It cannot do without its only
// endpoint. MaxEjected does not apply to an endpoint that cannot be reached.
func (s *snapshot) mayEjectFor(o Outcome) bool {
	if s.singleEndpoint {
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
