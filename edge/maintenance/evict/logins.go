package evict

import (
	"maps"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// suspicion is a fault that an upstream may have. All evictions to that upstream share the evidence.
type suspicion struct {
	fault    fault
	upstream string
}

func (t *Tracker) evidenceOf(f fault, upstream string) *evidence {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.suspect(f, upstream)
}

// suspect is evidenceOf for callers that hold t.mu.
func (t *Tracker) suspect(f fault, upstream string) *evidence {
	s := suspicion{f, upstream}
	if t.evidence == nil {
		t.evidence = make(map[suspicion]*evidence)
	}
	if t.evidence[s] == nil {
		t.evidence[s] = &evidence{fault: f}
	}
	return t.evidence[s]
}

// forgetEvidence forgets a fault of the upstreams to which no client is to be sent any more. It must not pause a later eviction.
func (t *Tracker) forgetEvidence(f fault, needed func(upstream string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.evidence, func(s suspicion, _ *evidence) bool { return s.fault == f && !needed(s.upstream) })
}

// rejected notes that an evicted client reconnects because its live move was rejected.
func (t *Tracker) rejected(key uint64, excused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a, known := t.away[key]; known {
		a.rejected, a.excused = true, excused
		t.away[key] = a
	}
}

// movedLive notes a successful live move. It counts among the clients that reconnect only as a trial, because at other times live moves
// would hide that all of those are refused.
func (t *Tracker) movedLive(a *attempt, now time.Time) {
	success := outcome{client: a.id.hash(), began: a.began}
	t.evidenceOf(failsMoves, a.from.Upstream).add(success, now)
	logins := t.evidenceOf(refusesLogins, a.from.Upstream)
	logins.addLogin(now)
	if logins.verdict(now).isFault() {
		logins.add(success, now)
	}
}

// noteAccepted notes that an upstream has accepted an evicted client. t.mu is held.
func (t *Tracker) noteAccepted(a absence, upstream string, success outcome) {
	t.suspect(refusesLogins, upstream).add(success, success.began)
	if a.rejected {
		t.suspect(failsMoves, upstream).addRenewal(success.began)
	} else if moves := t.evidence[suspicion{failsMoves, upstream}]; moves != nil {
		moves.addLogin(success.began)
	}
}

// noteRefused notes that an upstream has refused an evicted client. t.mu is held.
func (t *Tracker) noteRefused(a absence, arrival served.Arrival) {
	logins := t.suspect(refusesLogins, arrival.Upstream)
	switch {
	case a.excused:
	case a.refused:
		logins.addInconclusive(true, arrival.At)
	default:
		logins.add(outcome{client: arrival.Key, began: arrival.At, reason: served.Refused}, arrival.At)
	}
	a.refused = true
	if !a.back { // The client keeps trying, so it is followed for longer.
		a.seen = arrival.At.UnixNano()
	}
	t.away[arrival.Key] = a
}
