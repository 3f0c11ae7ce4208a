package proxy

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reason"
)

// This file keeps a flood of clients that send nothing from filling a listener's limits and locking real devices out. A connection holds a
// slot in each limit that applies to it, such as MaxConnections (listenerLimit). A client is "awaited" while mqedge waits for its part of
// a handshake or login. It becomes "slow" after silentAfter if it has sent nothing, and otherwise after slowAfter.

const (
	// sweepInterval is the minimum time between two calls of [reclaimer.sweep].
	sweepInterval = 100 * time.Millisecond
	// While memory or open files are exhausted, a sweep closes up to 4 slow clients, plus one per 8 awaited clients. It does not close
	// them all at once, because the next sweep may find that this was enough.
	closeBase, closeOneIn = 4, 8
)

// reclaimer closes a listener's slow clients when other connections need their slots. While there is capacity, it leaves slow clients
// alone, because devices on mobile networks may need the whole timeout for a handshake or for CONNECT.
//
// A new connection that finds a limit full calls [reclaimer.reclaim]. For connections that already wait, a timer calls [reclaimer.sweep].
type reclaimer struct {
	maxAwaited atomic.Int64 // [Settings].SlowClients: with more awaited clients, slow ones are closed.
	connLimit  *connectionLimit
	budget     *budget.Budget

	mu      sync.Mutex
	awaited awaitedList
	ranking slowRanking // The order in which slow clients are closed.
	// timer calls sweep. It becomes nil when a sweep finds no awaited client. A sweep after the listener has stopped is harmless.
	timer *time.Timer
}

func (r *reclaimer) watch(c *awaitedClient, heldSlots slotSet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c.heldSlots = heldSlots
	r.awaited.push(c, time.Now())
	if r.timer == nil {
		r.timer = time.AfterFunc(silentAfter, r.sweep)
	}
}

func (r *reclaimer) unwatch(c *awaitedClient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaited.remove(c)
}

// reclaim closes the first slow client in the ranking that holds the needed slot, if there is one. It returns all slots of that client.
// They become free only when the client's setup has noticed the close.
func (r *reclaimer) reclaim(needed slotSet, now time.Time) (freed slotSet, ok bool) {
	r.mu.Lock()
	if now.Sub(r.ranking.made) >= rankingLifetime {
		r.ranking = rankSlowClients(r.awaited.oldest, now)
	}
	c := r.ranking.pop(needed, now)
	if c == nil {
		r.mu.Unlock()
		return slotSet{}, false
	}
	conn, freed := c.conn, c.heldSlots // Once the lock is released, c may be reused for another connection.
	r.awaited.remove(c)
	r.mu.Unlock()
	conn.closeNow(reason.MaxHalfOpen) // The reason is the same whichever limit was full.
	return freed, true
}

// sweep closes slow clients for the connections that cannot call reclaim: those in the queue of MaxConnections, and those that stay in the
// kernel's accept queue because memory or open files are short.
func (r *reclaimer) sweep() {
	now, awaited := time.Now(), r.countAwaited()
	r.reclaimUpTo(r.connLimit.queueLength(), slotSet{limits: listenerLimit}, now)
	r.reclaimUpTo(r.excessClients(awaited), noParticularSlot, now)
	r.scheduleSweep(now)
}

func (r *reclaimer) countAwaited() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.awaited.n
}

func (r *reclaimer) reclaimUpTo(n int64, needed slotSet, now time.Time) {
	for range n {
		if _, ok := r.reclaim(needed, now); !ok {
			return
		}
	}
}

// excessClients returns how many slow clients should be closed to save memory and open files. A result of 0 or less means none.
func (r *reclaimer) excessClients(awaited int64) int64 {
	switch limit := r.maxAwaited.Load(); {
	case limit == 0: // Turned off.
		return 0
	case r.budget.Exhausted():
		return closeBase + awaited/closeOneIn
	default:
		return awaited - limit
	}
}

// scheduleSweep sets the timer to the earliest time at which a client can be slow. Nearly all setups end before then, so the timer rarely
// wakes a thread.
func (r *reclaimer) scheduleSweep(lastSweepStart time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.awaited.oldest == nil {
		r.timer, r.ranking = nil, slowRanking{}
		return
	}
	untilSilent := silentAfter - time.Since(r.awaited.oldest.since)
	r.timer.Reset(max(untilSilent, sweepInterval-time.Since(lastSweepStart)))
}
