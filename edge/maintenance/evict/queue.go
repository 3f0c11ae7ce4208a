package evict

import (
	"slices"
	"sort"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// queue paces the connections of an eviction whose clients go to one upstream. Once per interval, the next connection has its turn: it is
// closed or moved live. Each queue has its own schedule, so that one can pause while the others continue.
type queue struct {
	destination   string
	pending       []served.Conn // These connections have not had their turn yet.
	interval      time.Duration
	untilNextTurn time.Duration // It is negative if turns are overdue.
	paused        string        // Why the queue is paused, or "".
	openBreaker   *breaker      // The circuit breaker that has paused the queue, or nil.

	// These connections have had their turn, but have not left yet.
	waiting []served.Conn // They wait for other live moves to finish. The first has waited longest.
	retries []retry       // They wait for their next attempt. The first is due first.
}

// retry is a connection whose live move has failed, or was postponed.
type retry struct {
	conn      served.Conn
	due       time.Time
	postponed bool // Its client has just subscribed.
}

func (q *queue) size() int { return len(q.pending) + len(q.waiting) + len(q.retries) }

// retryAt keeps a connection until its next attempt is due.
func (q *queue) retryAt(r retry) {
	at := sort.Search(len(q.retries), func(i int) bool { return q.retries[i].due.After(r.due) })
	q.retries = slices.Insert(q.retries, at, r)
}

// wakeRetries moves the connections whose next attempt is due to the waiting ones.
func (q *queue) wakeRetries(now time.Time) {
	for len(q.retries) > 0 && !now.Before(q.retries[0].due) {
		q.waiting = append(q.waiting, q.retries[0].conn)
		q.retries[0] = retry{}
		q.retries = q.retries[1:]
	}
}

// requeueAll makes all connections pending again, for a pause. Waiting ones come first and are overdue. Retries come last.
func (q *queue) requeueAll() {
	if len(q.waiting) > 0 {
		q.untilNextTurn -= time.Duration(len(q.waiting)) * q.interval
		q.pending = slices.Concat(q.waiting, q.pending)
	}
	if len(q.retries) > 0 {
		remaining := q.timeLeft()
		for _, failed := range q.retries {
			q.pending = append(q.pending, failed.conn)
		}
		q.spreadOver(remaining)
	}
	q.waiting = nil
	q.retries = nil
}

// timeLeft returns the time left in the queue's schedule.
func (q *queue) timeLeft() time.Duration {
	return max(q.untilNextTurn+time.Duration(len(q.pending))*q.interval, 0)
}

// spreadOver spaces the turns evenly over a time.
func (q *queue) spreadOver(over time.Duration) {
	q.untilNextTurn = min(max(q.untilNextTurn, 0), over)
	q.interval = (over - q.untilNextTurn) / time.Duration(max(len(q.pending), 1))
}

// moveToFront gives a pending connection the next turn.
func (q *queue) moveToFront(at int) { q.pending[0], q.pending[at] = q.pending[at], q.pending[0] }

func (q *queue) pop() served.Conn {
	c := q.pending[0]
	q.pending[0] = nil // An eviction may take hours, and must not keep closed connections in memory.
	q.pending = q.pending[1:]
	return c
}

// dropFirstWaiting removes the connection that has waited longest.
func (q *queue) dropFirstWaiting() {
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
}

// isDue reports whether the turn of the first pending connection has come.
func (q *queue) isDue() bool { return q.untilNextTurn <= 0 && len(q.pending) > 0 }
