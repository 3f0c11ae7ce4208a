package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// lane is the queue of those connections of an eviction whose clients go to one upstream. Each lane has its own time, because the guard may pause only one.
type lane struct {
	destination string
	queue       []served.Conn
	interval    time.Duration // Between two closes.
	wait        time.Duration // Until the next close. It is negative if closes are overdue.
	paused      string        // Why, or "".

	waiting []waiter      // The connections that have had their turn, and wait for other live moves. The first has waited longest.
	stalled time.Duration // How long live moves have been slow.
}

type waiter struct {
	conn  served.Conn
	since time.Duration // The lane's stalled at its turn.
}

func (l *lane) size() int { return len(l.queue) + len(l.waiting) }

// recall puts the waiting connections back at the head of the queue, as overdue.
func (l *lane) recall() {
	if len(l.waiting) == 0 {
		return
	}
	queue := make([]served.Conn, 0, l.size())
	for _, w := range l.waiting {
		queue = append(queue, w.conn)
	}
	l.wait -= time.Duration(len(l.waiting)) * l.interval
	l.queue, l.waiting = append(queue, l.queue...), nil
}

// remaining returns the time that the lane still has.
func (l *lane) remaining() time.Duration {
	return max(l.wait+time.Duration(len(l.queue))*l.interval, 0)
}

// spread spaces the closes evenly over a time.
func (l *lane) spread(over time.Duration) {
	l.wait = min(max(l.wait, 0), over)
	l.interval = (over - l.wait) / time.Duration(max(len(l.queue), 1))
}

func (l *lane) pop() served.Conn {
	c := l.queue[0]
	l.queue[0], l.queue = nil, l.queue[1:] // An eviction may take hours, and must not keep closed connections in memory.
	return c
}
