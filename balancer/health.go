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

// fail counts a failure and ejects the node if it reached the threshold.
func (n *node) fail(f failure, o Outcome, err error) {
	n.failures.Add(1)
	n.failedAt.Store(max(int64(n.pool.now()), 1))
	n.pool.signalFailure()
	n.beginBackoff(o)
	if reason, ejected := n.judge(f, o, cause(o, err)); ejected {
		n.pool.notify([]Change{n.change(false, reason)})
	}
}

// judge reports whether this failure ejected the node, and why.
func (n *node) judge(f failure, o Outcome, cause string) (reason string, ejected bool) {
	n.pool.ejecting.Lock()
	defer n.pool.ejecting.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.pool.current.Load() // read under the lock: what publish has just restored must not be ejected by older options
	if s.MaxFails == 0 || !n.present.Load() {
		return "", false
	}
	n.why, n.cause = o, cause
	if n.retryAt.Load() != 0 {
		return "", false
	}
	now := n.pool.now()
	f.at = now
	n.add(f, s)
	if !f.decisive && len(n.recent) < n.threshold(s.MaxFails) || s.single || o != ConnectFailed && s.atMaxEjected() {
		return "", false
	}
	if f.decisive {
		n.recent = nil // the reason would show a count below the threshold
	}
	n.eject(now, s.FailTimeout)
	return n.reason(s, now), true
}

// eject takes the node out of use until Verify or a connection finds that it works. n.mu is held.
func (n *node) eject(now, failTimeout time.Duration) {
	n.probe = ""
	n.trialDue.Store(false)
	n.check.rises = 0 // only later probes can restore it sooner
	n.slowUntil.Store(0)
	n.backoff.Store(0)
	n.ejections.Add(1)
	n.retryAt.Store(int64(now + failTimeout))
	n.noteDown()
	n.pool.requestProbes()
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
func (n *node) restore(ejection uint32, p proof, why string) {
	allWereOut := n.pool.current.Load().allUnhealthy()
	if !n.endEjection(ejection, p) {
		return
	}
	if allWereOut {
		n.pool.probeEjectedNow() // the others may work again too
	}
	if !n.unhealthy() {
		n.pool.notify([]Change{n.change(true, why)})
	}
}

func (n *node) endEjection(ejection uint32, p proof) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.retryAt.Load() == 0 || n.ejections.Load() != ejection || p == connects && n.why != ConnectFailed {
		return false
	}
	n.startSlowly() // first, so that no pick comes between
	n.retryAt.Store(0)
	n.noteDown()
	n.failedProbes = 0
	if p != probes || n.why == ConnectFailed {
		n.recent = nil
		return true
	}
	n.recent = n.recent[min(1, len(n.recent)):] // so that the next failure ejects it again
	for i := range n.recent {
		n.recent[i].at = n.pool.now()
	}
	return true
}

// reinstate restores an ejected node without proof and reports whether it was ejected.
func (n *node) reinstate() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.backoff.Store(0)
	wasEjected := n.retryAt.Load() != 0
	if wasEjected {
		n.retryAt.Store(0)
		n.noteDown()
		n.recent, n.failedProbes = nil, 0
	}
	return wasEjected
}

// forget resets the health of an endpoint that leaves the pool: it may be different when the endpoint returns.
func (n *node) forget() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.retryAt.Store(0)
	n.verdict.Store(uint32(passing))
	n.slowUntil.Store(0)
	n.backoff.Store(0)
	n.silentUntil.Store(0)
	n.suspected.Store(false)
	n.refusals.forget()
	n.answer.Store(0)
	n.workedAt.Store(0)
	n.failedAt.Store(0)
	n.workedBefore.Store(false)
	n.failedBefore.Store(false)
	n.passive, n.check, n.downAt = passive{}, check{}, 0
}

// atMaxEjected reports whether MaxEjected forbids taking one more endpoint out of use.
func (s *snapshot) atMaxEjected() bool {
	out, all := 1, 0
	for _, t := range s.tiers {
		for _, c := range t.candidates {
			all++
			if c.node.unhealthy() {
				out++
			}
		}
	}
	return out*100 > s.MaxEjected*all
}
