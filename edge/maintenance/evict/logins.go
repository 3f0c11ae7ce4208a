package evict

import (
	"maps"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// breakerKey identifies one of an upstream's two circuit breakers. The login breaker opens if the upstream refuses clients that reconnect,
// and the move breaker if live moves fail. Each opens after several failures in a row, or if most recent clients were refused. All
// evictions to the upstream share these breakers. An open one can pause them, except for an occasional client as a trial.
type breakerKey struct {
	fault    fault
	upstream string
}

func (t *Tracker) breakerOf(f fault, upstream string) *breaker {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.breakerOfLocked(f, upstream)
}

// breakerOfLocked creates the breaker if necessary. t.mu is held.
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

// forgetBreakersUnless drops the breakers for f that are no longer needed, so that old failures cannot pause a later eviction.
func (t *Tracker) forgetBreakersUnless(f fault, needed func(upstream string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.breakers, func(key breakerKey, _ *breaker) bool { return key.fault == f && !needed(key.upstream) })
}

// markMoveRejected notes that a client reconnects because the nodes have rejected its live move. excused means that the client itself was
// the cause, so the login breaker ignores it if its reconnect is refused too.
func (t *Tracker) markMoveRejected(key uint64, excused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if client, known := t.clients[key]; known {
		client.moveRejected, client.excused = true, excused
		t.clients[key] = client
	}
}

// recordMoveSuccess records a successful live move. For the login breaker, it ends a run of refusals, but counts among the recent clients
// only while that breaker is open. Otherwise many live moves would hide that most reconnects are refused.
func (t *Tracker) recordMoveSuccess(a *attempt, now time.Time) {
	success := outcome{client: a.id.hash(), began: a.began}
	t.breakerOf(failedMovesFault, a.from.Upstream).record(success, now)
	loginBreaker := t.breakerOf(refusedLoginsFault, a.from.Upstream)
	loginBreaker.recordAuthWorks(now)
	if loginBreaker.isOpen(now) {
		loginBreaker.record(success, now)
	}
}

// recordAccepted notes that an upstream has accepted an evicted client. t.mu is held.
func (t *Tracker) recordAccepted(client evictedClient, upstream string, success outcome) {
	t.breakerOfLocked(refusedLoginsFault, upstream).record(success, success.began)
	if client.moveRejected {
		// The client has probably renewed expired credentials. Pausing would not help such clients, so this closes the move breaker.
		t.breakerOfLocked(failedMovesFault, upstream).recordRenewal(success.began)
	} else if moveBreaker := t.breakers[breakerKey{failedMovesFault, upstream}]; moveBreaker != nil {
		moveBreaker.recordAuthWorks(success.began) // This ends a run of refusals, which a new breaker would not have.
	}
}

// recordRefused notes that an upstream has refused an evicted client. t.mu is held.
func (t *Tracker) recordRefused(client evictedClient, arrival served.Arrival) {
	loginBreaker := t.breakerOfLocked(refusedLoginsFault, arrival.Upstream)
	switch {
	case client.excused: // The client itself is the cause.
	case client.refused: // Each client counts once, so this only postpones the next trial.
		const refusedAgain = true
		loginBreaker.rescheduleTrial(refusedAgain, arrival.At)
	default:
		loginBreaker.record(outcome{client: arrival.Key, began: arrival.At, reason: served.Refused}, arrival.At)
	}
	client.refused = true
	if !client.waitEnded { // The client is still trying to reconnect, so it is tracked for longer.
		client.lastSeen = arrival.At.UnixNano()
	}
	t.clients[arrival.Key] = client
}
