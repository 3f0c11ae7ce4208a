package evict

import (
	"slices"
	"sort"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// lane is the queue of those connections of an eviction whose clients go to one upstream. Each lane has its own time, because the guard may pause only one.
type lane struct {
	destination string
	queue       []served.Conn
	interval    time.Duration // Between two turns.
	wait        time.Duration // Until the next turn. It is negative if turns are overdue.
	paused      string        // Why the lane is paused, or "".
	cause       *breaker      // It is set if a fault has paused the lane.

	// These connections have had their turn, but have not left yet.
	waiting []served.Conn // They wait for other live moves to finish. The first has waited longest.
	retries []retry       // They wait for their next attempt. The first is due first.
}

// retry is a connection whose live move has failed.
type retry struct {
	conn served.Conn
	due  time.Time
}

func (l *lane) size() int { return len(l.queue) + len(l.waiting) + len(l.retries) }

// retryAt keeps a connection until its next attempt is due.
func (l *lane) retryAt(c served.Conn, due time.Time) {
	at := sort.Search(len(l.retries), func(i int) bool { return l.retries[i].due.After(due) })
	l.retries = slices.Insert(l.retries, at, retry{c, due})
}

// wakeRetries moves the connections whose next attempt is due to the waiting ones.
func (l *lane) wakeRetries(now time.Time) {
	for len(l.retries) > 0 && !now.Before(l.retries[0].due) {
		l.waiting = append(l.waiting, l.retries[0].conn)
		l.retries[0] = retry{}
		l.retries = l.retries[1:]
	}
}

// recall puts all connections back into the queue, for a pause. Those that have waited are overdue, and those that have failed come last.
func (l *lane) recall() {
	if len(l.waiting) > 0 {
		l.wait -= time.Duration(len(l.waiting)) * l.interval
		l.queue = slices.Concat(l.waiting, l.queue)
	}
	if len(l.retries) > 0 {
		remaining := l.remaining()
		for _, failed := range l.retries {
			l.queue = append(l.queue, failed.conn)
		}
		l.spread(remaining)
	}
	l.waiting = nil
	l.retries = nil
}

// remaining returns the time that the lane still has.
func (l *lane) remaining() time.Duration {
	return max(l.wait+time.Duration(len(l.queue))*l.interval, 0)
}

// spread spaces the turns evenly over a time.
func (l *lane) spread(over time.Duration) {
	l.wait = min(max(l.wait, 0), over)
	l.interval = (over - l.wait) / time.Duration(max(len(l.queue), 1))
}

// promote gives a connection of the queue the next turn.
func (l *lane) promote(at int) { l.queue[0], l.queue[at] = l.queue[at], l.queue[0] }

func (l *lane) pop() served.Conn {
	c := l.queue[0]
	l.queue[0] = nil // An eviction may take hours, and must not keep closed connections in memory.
	l.queue = l.queue[1:]
	return c
}

// dropFirstWaiting removes the connection that has waited longest.
func (l *lane) dropFirstWaiting() {
	l.waiting[0] = nil
	l.waiting = l.waiting[1:]
}

// isDue reports whether the turn of the first connection in the queue has come.
func (l *lane) isDue() bool { return l.wait <= 0 && len(l.queue) > 0 }
