package evict

import (
	"maps"
	"runtime"
	"time"
)

const (
	// sweepInterval is how often the tracker forgets obsolete clients.
	sweepInterval = 30 * time.Second
	// minSweepInterval is the minimum time between two sweeps while sessions expire.
	minSweepInterval = time.Second
	// sweepBatch is how many clients a sweep visits with the lock held. Event loops need the lock for every client that connects.
	sweepBatch = 1024
)

// isSweepDue reports whether sweepInterval has passed, or whether a session has expired and the previous sweep was not just now. t.mu is held.
func (t *Tracker) isSweepDue(now time.Time) bool {
	if now.After(t.nextSweep) {
		return true
	}
	sessionExpired := t.nextExpiry != 0 && t.nextExpiry <= now.UnixNano()
	return sessionExpired && now.Sub(t.lastSweep) >= minSweepInterval
}

// sweep is the tracker's garbage collection. A drain waits until the clients that it evicted from a watched endpoint have reconnected and
// taken their sessions along. sweep ends that wait for expired sessions, and forgets obsolete clients. t.mu is held, but released between
// batches.
func (t *Tracker) sweep(now time.Time) {
	t.lastSweep = now
	t.nextSweep = now.Add(sweepInterval)
	t.nextExpiry = 0
	maps.DeleteFunc(t.emptySessions, func(_ uint64, e EmptySession) bool { return now.Sub(e.At) > emptySessionTTL })
	cutoff := now.Add(-clientRetention).UnixNano()
	visited := 0
	for key, client := range t.clients {
		if client.isObsolete(cutoff) {
			t.remove(key, client)
		} else {
			t.checkExpiry(key, client, now)
		}
		visited++
		if visited%sweepBatch == 0 { // Unlocking is safe, because Go allows a map to change during a range loop.
			t.mu.Unlock()
			runtime.Gosched()
			t.mu.Lock()
		}
	}
	if len(t.clients) == 0 {
		t.clients = nil                             // A map does not shrink.
		t.checksArrivals.Store(len(t.breakers) > 0) // If false, Arrived skips the lock.
	}
}

// isObsolete reports whether a client's endpoint is no longer watched, or no drain waits for the client and it was last seen before cutoff.
func (c evictedClient) isObsolete(cutoff int64) bool {
	if c.watchedEndpoint != nil && c.watchedEndpoint.dropped {
		return true
	}
	return !c.isAwaited() && c.lastSeen < cutoff
}

// checkExpiry ends the wait for a client whose session has expired, or else plans the sweep that will. A session does not expire during a
// live move. t.mu is held.
func (t *Tracker) checkExpiry(key uint64, client evictedClient, now time.Time) {
	if !client.isAwaited() || client.inLiveMove {
		return
	}
	if client.hasExpired(now) {
		t.endWait(key, client, now)
		return
	}
	t.scheduleExpiry(client)
}

// scheduleExpiry makes a sweep due when the session of a client expires, if that is on a watched endpoint. t.mu is held.
func (t *Tracker) scheduleExpiry(client evictedClient) {
	if client.watchedEndpoint == nil || client.expires == 0 {
		return
	}
	expiresFirst := t.nextExpiry == 0 || client.expires < t.nextExpiry
	if expiresFirst {
		t.nextExpiry = client.expires
	}
}
