package evict

import (
	"maps"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// breakerKey identifies the breaker for one fault of an upstream. All evictions to that upstream share the breaker.
type breakerKey struct {
	fault    fault
	upstream string
}

func (t *Tracker) breakerOf(f fault, upstream string) *breaker {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.breakerOfLocked(f, upstream)
}

// breakerOfLocked is breakerOf for callers that hold t.mu.
func (t *Tracker) breakerOfLocked(f fault, upstream string) *breaker {
	key := breakerKey{f, upstream}
	if t.breakers == nil {
		t.breakers = make(map[breakerKey]*breaker)
	}
	if t.breakers[key] == nil {
		t.breakers[key] = &breaker{fault: f}
	}
	return t.breakers[key]
}

// forgetBreakers forgets a fault of the upstreams to which no client is to be sent any more. It must not pause a later eviction.
func (t *Tracker) forgetBreakers(f fault, needed func(upstream string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.breakers, func(key breakerKey, _ *breaker) bool { return key.fault == f && !needed(key.upstream) })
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
	t.breakerOf(failsMoves, a.from.Upstream).record(success, now)
	logins := t.breakerOf(refusesLogins, a.from.Upstream)
	logins.recordOtherLogin(now)
	if logins.isOpen(now) {
		logins.record(success, now)
	}
}

// noteAccepted notes that an upstream has accepted an evicted client. t.mu is held.
func (t *Tracker) noteAccepted(a absence, upstream string, success outcome) {
	t.breakerOfLocked(refusesLogins, upstream).record(success, success.began)
	if a.rejected {
		t.breakerOfLocked(failsMoves, upstream).recordRenewal(success.began)
	} else if moves := t.breakers[breakerKey{failsMoves, upstream}]; moves != nil {
		moves.recordOtherLogin(success.began)
	}
}

// noteRefused notes that an upstream has refused an evicted client. t.mu is held.
func (t *Tracker) noteRefused(a absence, arrival served.Arrival) {
	logins := t.breakerOfLocked(refusesLogins, arrival.Upstream)
	switch {
	case a.excused:
	case a.refused:
		logins.recordInconclusive(true, arrival.At)
	default:
		logins.record(outcome{client: arrival.Key, began: arrival.At, reason: served.Refused}, arrival.At)
	}
	a.refused = true
	if !a.back { // The client keeps trying, so it is followed for longer.
		a.seen = arrival.At.UnixNano()
	}
	t.away[arrival.Key] = a
}
