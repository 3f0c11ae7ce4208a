package balancer

import (
	"slices"
	"time"
)

// passive is the health of an endpoint as seen by connections and by the probes of Verify.
type passive struct {
	recent       []failure // the latest failures; of an ejected endpoint, those that ejected it
	why          Outcome   // the latest failure
	cause        string    // why the latest connection failed, in words
	failedProbes int       // probes of Verify that failed in a row
	probe        string    // why the latest probe failed, if the endpoint is ejected
	answers      answers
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
	if len(p.recent) > 0 && p.recent[len(p.recent)-1].client != 0 {
		return max(maxFails, 2)
	}
	return maxFails
}

// add counts a failure. Only the latest one of each client counts.
func (p *passive) add(f failure, s *snapshot) {
	kept := p.recent[:0]
	for _, r := range within(p.recent, f.at, s.FailTimeout) {
		if f.client == 0 || r.client != f.client {
			kept = append(kept, r)
		}
	}
	p.recent = append(kept, f)
	p.recent = p.recent[max(0, len(p.recent)-p.threshold(s.MaxFails)):]
}

// forgetRefusals is called when the endpoint serves a client: then the clients that it refused were probably at fault.
func (p *passive) forgetRefusals() {
	p.recent = slices.DeleteFunc(p.recent, func(f failure) bool { return f.client != 0 })
}

// fail counts a failure and ejects the endpoint if it reached the threshold.
func (e *endpointState) fail(f failure, o Outcome, err error) {
	e.failures.Add(1)
	e.failedAt.Store(max(int64(e.pool.now()), 1))
	e.pool.signalFailure()
	e.beginBackoff(o)
	if reason, ejected := e.judge(f, o, cause(o, err)); ejected {
		e.pool.notify([]Change{e.change(false, reason)})
	}
}

// judge reports whether this failure ejected the endpoint, and why.
func (e *endpointState) judge(f failure, o Outcome, cause string) (reason string, ejected bool) {
	e.pool.ejecting.Lock()
	defer e.pool.ejecting.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.pool.current.Load() // read under the lock: what publish has just restored must not be ejected by older options
	if s.MaxFails == 0 || !e.present.Load() {
		return "", false
	}
	e.why, e.cause = o, cause
	if e.retryAt.Load() != 0 {
		return "", false
	}
	now := e.pool.now()
	f.at = now
	e.add(f, s)
	if !f.decisive && len(e.recent) < e.threshold(s.MaxFails) || s.single || o != ConnectFailed && s.atMaxEjected() {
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
	e.probe = ""
	e.trialDue.Store(false)
	e.check.rises = 0 // only later probes can restore it sooner
	e.slowUntil.Store(0)
	e.backoff.Store(0)
	e.ejections.Add(1)
	e.retryAt.Store(int64(now + failTimeout))
	e.noteDown()
	e.pool.requestProbes()
}

// proof is evidence that an endpoint works.
type proof uint8

const (
	connects proof = iota // it accepts a connection
	probes                // it passes a probe, which does not test all that a client does
	serves                // it serves a client
)

// restore ends an ejection if it is still the same one and the proof is sufficient: an endpoint that was ejected for refusing clients has to
// do more than accept a connection.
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

func (e *endpointState) endEjection(ejection uint32, p proof) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.retryAt.Load() == 0 || e.ejections.Load() != ejection || p == connects && e.why != ConnectFailed {
		return false
	}
	e.startSlowly() // first, so that no pick comes between
	e.retryAt.Store(0)
	e.noteDown()
	e.failedProbes = 0
	if p != probes || e.why == ConnectFailed {
		e.recent = nil
		return true
	}
	e.recent = e.recent[min(1, len(e.recent)):] // so that the next failure ejects it again
	for i := range e.recent {
		e.recent[i].at = e.pool.now()
	}
	return true
}

// reinstate restores an ejected endpoint without proof and reports whether it was ejected.
func (e *endpointState) reinstate() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.backoff.Store(0)
	wasEjected := e.retryAt.Load() != 0
	if wasEjected {
		e.retryAt.Store(0)
		e.noteDown()
		e.recent, e.failedProbes = nil, 0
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
	e.refusals.forget()
	e.answer.Store(0)
	e.workedAt.Store(0)
	e.failedAt.Store(0)
	e.workedBefore.Store(false)
	e.failedBefore.Store(false)
	e.passive, e.check, e.downAt = passive{}, check{}, 0
}

// atMaxEjected reports whether MaxEjected forbids taking one more endpoint out of use.
func (s *snapshot) atMaxEjected() bool {
	out, all := 1, 0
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
