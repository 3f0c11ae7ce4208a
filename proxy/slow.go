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
	// silentAfter is how long a client may take for its first byte while its place is needed. That byte follows the TCP handshake at once,
	// at any distance, so this only has to allow for a lost segment or two.
	silentAfter = 5 * time.Second
	// slowAfter is how long any other client may then take for its handshake, and again for its CONNECT: two round trips of 5 s.
	slowAfter = 10 * time.Second
	// slowInterval is the interval of checks while clients are awaited.
	slowInterval = 100 * time.Millisecond
	// One check closes minClosed clients and a part of the others, so that the budget can find out whether that was enough.
	minClosed, closedDivisor = 4, 8
)

// awaitedList has the connections that wait for their clients to continue a handshake or to send CONNECT, the oldest first.
// Devices on mobile networks may need the whole timeout for that. But a flood of clients that send nothing must not lock them
// out, so slow clients are closed early while their places are needed.
type awaitedList struct {
	limit   atomic.Int64 // [Settings].SlowClients
	budget  *budget.Budget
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
	tcp  *relay.Conn

	headerSize int // Bytes of the PROXY header, which a load balancer also sends for a silent client. It does not change while c is listed.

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
	if !a.running && a.limit.Load() > 0 {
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

// closeSlow closes connections with slow clients whenever their places are needed, until no client is awaited.
func (a *awaitedList) closeSlow() {
	t := time.NewTicker(slowInterval)
	defer t.Stop()
	for now := range t.C {
		slow, more := a.takeSlow(now, a.budget.Exhausted())
		for _, c := range slow {
			c.closeBefore(phaseServed, reason.MaxHalfOpen)
		}
		if !more {
			return
		}
	}
}

// takeSlow takes those off the list that are to be closed. more reports whether closeSlow has to go on.
func (a *awaitedList) takeSlow(now time.Time, exhausted bool) (slow []*conn, more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var needed int64
	switch limit := a.limit.Load(); {
	case limit == 0:
	case exhausted:
		needed = minClosed + a.n/closedDivisor
	default:
		needed = a.n - limit
	}
	for c := a.oldest; c != nil && int64(len(slow)) < needed; {
		next := c.newer
		if c.isSlow(now) {
			slow = append(slow, c.conn)
			a.remove(c)
		}
		c = next
	}
	a.running = a.n > 0
	return slow, a.running
}

// isSlow reports whether a listed client has taken longer than it may while its place is needed.
func (c *awaitedClient) isSlow(now time.Time) bool {
	if c.tcp.Received() <= c.headerSize {
		return now.Sub(c.since) >= silentAfter
	}
	return now.Sub(c.since) >= slowAfter
}
