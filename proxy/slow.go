package proxy

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
)

const (
	// slowAfter is how long a client may take for its handshake, and again for its CONNECT, while too many are slow.
	slowAfter = 5 * time.Second
	// slowInterval is the interval of checks while too many are slow.
	slowInterval = 100 * time.Millisecond
)

// awaitedList has the connections that wait for their clients to continue a handshake or to send CONNECT, the oldest first.
// Slow devices need many seconds for that. But a flood of clients that send nothing must not use up the memory and the
// open files, so slow ones are closed early while there are more than the limit.
type awaitedList struct {
	limit   atomic.Int64    // [Settings].SlowClients
	serving *sync.WaitGroup // of the listener; it includes closeSlow

	mu             sync.Mutex
	oldest, latest *awaitedClient
	n              int64
	running        bool // closeSlow runs
}

// awaitedClient is an entry of the list. It is part of the setup, so that waiting allocates nothing.
type awaitedClient struct {
	list *awaitedList
	conn *conn

	// The lock of the list guards these.
	older, newer *awaitedClient
	since        time.Time // zero unless it is listed
}

// begin is called before the setup waits for its client.
func (c *awaitedClient) begin() {
	a := c.list
	a.mu.Lock()
	defer a.mu.Unlock()
	c.older, c.since = a.latest, time.Now()
	if a.latest == nil {
		a.oldest = c
	} else {
		a.latest.newer = c
	}
	a.latest = c
	a.n++
	if !a.running && a.isCrowded() {
		a.running = true
		a.serving.Go(a.closeSlow) // c still counts in serving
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
	a.n--
}

// isCrowded reports whether too many clients are awaited. a.mu is held.
func (a *awaitedList) isCrowded() bool {
	limit := a.limit.Load()
	return limit > 0 && a.n > limit
}

// closeSlow closes connections with slow clients until there are few enough.
func (a *awaitedList) closeSlow() {
	t := time.NewTicker(slowInterval)
	defer t.Stop()
	for now := range t.C {
		crowded, slow := a.takeSlow(now)
		for _, c := range slow {
			c.closeBefore(phaseServed, reason.MaxHalfOpen)
		}
		if !crowded {
			return
		}
	}
}

// takeSlow takes those off the list that are to be closed.
func (a *awaitedList) takeSlow(now time.Time) (crowded bool, slow []*conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.isCrowded() && now.Sub(a.oldest.since) >= slowAfter {
		slow = append(slow, a.oldest.conn)
		a.remove(a.oldest)
	}
	a.running = a.isCrowded()
	return a.running, slow
}
