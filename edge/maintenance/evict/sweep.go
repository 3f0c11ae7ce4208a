package evict

import (
	"maps"
	"runtime"
	"time"
)

const (
	// sweepInterval is how often the clients that nobody waits for are forgotten.
	sweepInterval = 30 * time.Second
	// expiryInterval is the minimum time between two sweeps while sessions expire.
	expiryInterval = time.Second
	// sweepBatch is how many clients a sweep visits with the lock held. Event loops need the lock for every client that connects.
	sweepBatch = 1024
)

// isSweepDue reports whether sweepInterval has passed, or whether a session has expired and the previous sweep was not just now. t.mu is held.
func (t *Tracker) isSweepDue(now time.Time) bool {
	if now.After(t.nextSweep) {
		return true
	}
	sessionExpired := t.nextExpiry != 0 && t.nextExpiry <= now.UnixNano()
	return sessionExpired && now.Sub(t.swept) >= expiryInterval
}

// sweep forgets the clients that nobody waits for, and ends the wait for those whose sessions have expired. t.mu is held, but released in between.
func (t *Tracker) sweep(now time.Time) {
	t.swept = now
	t.nextSweep = now.Add(sweepInterval)
	t.nextExpiry = 0
	maps.DeleteFunc(t.empty, func(_ uint64, e EmptySession) bool { return now.Sub(e.At) > emptyMemory })
	oldest := now.Add(-otherMemory).UnixNano()
	visited := 0
	for key, a := range t.away {
		if a.isObsolete(oldest) {
			t.remove(key, a)
		} else {
			t.checkExpiry(key, a, now)
		}
		visited++
		if visited%sweepBatch == 0 { // A map may change during its iteration.
			t.mu.Unlock()
			runtime.Gosched()
			t.mu.Lock()
		}
	}
	if len(t.away) == 0 {
		t.away = nil // A map does not shrink.
		t.following.Store(len(t.breakers) > 0)
	}
}

// isObsolete reports whether a client can be forgotten: its endpoint is no longer watched, or no drain waits for it and it was last seen before oldest.
func (a absence) isObsolete(oldest int64) bool {
	if a.from != nil && a.from.dropped {
		return true
	}
	return !a.isAwaited() && a.seen < oldest
}

// checkExpiry ends the wait for a client whose session has expired, or else plans the sweep that will. A session does not expire during a
// live move. t.mu is held.
func (t *Tracker) checkExpiry(key uint64, a absence, now time.Time) {
	if !a.isAwaited() || a.live {
		return
	}
	if a.hasExpired(now) {
		t.markBack(key, a, now)
		return
	}
	t.expectExpiry(a)
}

// expectExpiry makes a sweep due when the session of a client expires, if that is on a watched endpoint. t.mu is held.
func (t *Tracker) expectExpiry(a absence) {
	if a.from == nil || a.expires == 0 {
		return
	}
	expiresFirst := t.nextExpiry == 0 || a.expires < t.nextExpiry
	if expiresFirst {
		t.nextExpiry = a.expires
	}
}
