package proxy

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

const (
	// slowInterval is the interval of checks while a client has been awaited for long enough to lose its place.
	slowInterval = 100 * time.Millisecond
	// orderLifetime is how long a [yieldOrder] is used.
	orderLifetime = 250 * time.Millisecond
	// One check closes minClosed clients and a part of the others, so that the budget can find out whether that was enough.
	minClosed, closedDivisor = 4, 8
)

// awaitedList has the connections that wait for their clients to continue a handshake or to send CONNECT, the oldest first.
// Devices on mobile networks may need the whole timeout for that. But a flood of clients that send nothing must not lock them
// out, so slow clients are closed early when their places are needed, at whichever limit.
type awaitedList struct {
	limit  atomic.Int64  // [Settings].SlowClients
	queued *atomic.Int64 // The connections that wait for a place within MaxConnections.
	budget *budget.Budget

	mu             sync.Mutex
	oldest, latest *awaitedClient
	n              int64
	order          yieldOrder

	// check calls closeSlow, and is nil once that has found the list empty. That last call does nothing, so the listener need not wait for it.
	check *time.Timer
}

// awaitedClient is an entry of the list. It is part of the setup, so that waiting allocates nothing.
type awaitedClient struct {
	list  *awaitedList
	setup *setup // Only begin uses it.
	conn  *conn
	tcp   *relay.Conn

	// These do not change while it is listed.
	headerSize int // Bytes of the PROXY header, which a load balancer also sends for a silent client.
	holds      places

	// The lock of the list guards these.
	older, newer *awaitedClient
	since        time.Time  // zero unless it is listed
	candidate    *candidate // nil unless it has been in a yieldOrder
}

// begin is called before the setup waits for its client.
func (c *awaitedClient) begin() {
	a := c.list
	a.mu.Lock()
	defer a.mu.Unlock()
	c.older, c.since, c.holds = a.latest, time.Now(), c.setup.places()
	if a.latest == nil {
		a.oldest = c
	} else {
		a.latest.newer = c
	}
	a.latest = c
	a.n++
	if a.check == nil {
		a.check = time.AfterFunc(silentAfter, a.closeSlow)
	}
}

// end is called when the setup no longer waits for its client.
func (c *awaitedClient) end() {
	c.list.mu.Lock()
	defer c.list.mu.Unlock()
	c.list.remove(c)
}

// remove takes c off the list, if it is listed. a.mu is held.
func (a *awaitedList) remove(c *awaitedClient) {
	if c.since.IsZero() {
		return
	}
	if c.older == nil {
		a.oldest = c.newer
	} else {
		c.older.newer = c.newer
	}
	if c.newer == nil {
		a.latest = c.older
	} else {
		c.newer.older = c.older
	}
	c.older, c.newer, c.since = nil, nil, time.Time{}
	if c.candidate != nil {
		c.candidate.client = nil
		c.candidate = nil
	}
	a.n--
}

// displace closes the connection that is next to yield the needed place, if there is one. It returns all places of that connection, which
// become free in a moment.
func (a *awaitedList) displace(needed places, now time.Time) (freed places, ok bool) {
	a.mu.Lock()
	if now.Sub(a.order.made) >= orderLifetime {
		a.order = newYieldOrder(a.oldest, now)
	}
	c := a.order.next(needed, now)
	if c == nil {
		a.mu.Unlock()
		return places{}, false
	}
	conn, freed := c.conn, c.holds
	a.remove(c)
	a.mu.Unlock()
	conn.closeNow(reason.MaxHalfOpen)
	return freed, true
}

// closeSlow frees places for the connections that wait in the listener's queue or in the kernel's.
func (a *awaitedList) closeSlow() {
	now, awaited := time.Now(), a.length()
	a.free(places{limits: listenerLimit}, a.queued.Load(), now)
	a.free(places{}, a.beyondBudget(awaited), now)
	a.planCheck(now)
}

// planCheck lets closeSlow rest until a client can lose its place. Nearly all setups end before that, and must not wake a thread each.
func (a *awaitedList) planCheck(previous time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.oldest == nil {
		a.check, a.order = nil, yieldOrder{}
		return
	}
	untilSilent := silentAfter - time.Since(a.oldest.since)
	a.check.Reset(max(untilSilent, slowInterval-time.Since(previous)))
}

func (a *awaitedList) length() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.n
}

// beyondBudget returns how many of the awaited clients are too many for the memory and the open files.
func (a *awaitedList) beyondBudget(awaited int64) int64 {
	switch limit := a.limit.Load(); {
	case limit == 0:
		return 0
	case a.budget.Exhausted():
		return minClosed + awaited/closedDivisor
	default:
		return awaited - limit
	}
}

// free displaces up to n clients.
func (a *awaitedList) free(needed places, n int64, now time.Time) {
	for range n {
		if _, ok := a.displace(needed, now); !ok {
			return
		}
	}
}
