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
}

// remaining returns the time that the lane still has.
func (l *lane) remaining() time.Duration {
	return max(l.wait+time.Duration(len(l.queue))*l.interval, 0)
}

// spread spaces the closes evenly over a time.
func (l *lane) spread(over time.Duration) {
	l.wait = min(max(l.wait, 0), over)
	l.interval = (over - l.wait) / time.Duration(len(l.queue))
}

func (l *lane) pop() served.Conn {
	c := l.queue[0]
	l.queue[0], l.queue = nil, l.queue[1:] // An eviction may take hours, and must not keep closed connections in memory.
	return c
}
