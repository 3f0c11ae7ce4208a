package exhook

import (
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// callQueue has the calls of one priority that wait for a provider (gRPC server), oldest first.
type callQueue struct {
	first, last *call
	length      int
	// newestFirst switches from FIFO to LIFO, because under overload the oldest call would expire at the provider. It is set when a call
	// expires after queueing, until the queue is empty. Switching earlier would sacrifice calls while providers catch up after a pause.
	newestFirst bool
}

func (q *callQueue) switchToNewestFirst() { q.newestFirst = q.length > 0 }

// head returns the call whose turn it is.
func (q *callQueue) head() *call {
	if q.newestFirst {
		return q.last
	}
	return q.first
}

// after returns the call whose turn follows that of c.
func (q *callQueue) after(c *call) *call {
	if q.newestFirst {
		return c.prev
	}
	return c.next
}

func (q *callQueue) push(c *call) {
	c.queued, c.wasQueued, c.prev = true, true, q.last
	if q.last != nil {
		q.last.next = c
	} else {
		q.first = c
	}
	q.last = c
	q.length++
}

func (q *callQueue) remove(c *call) {
	if c.prev != nil {
		c.prev.next = c.next
	} else {
		q.first = c.next
	}
	if c.next != nil {
		c.next.prev = c.prev
	} else {
		q.last = c.prev
	}
	c.queued, c.next, c.prev = false, nil, nil
	q.length--
	q.newestFirst = q.newestFirst && q.length > 0
}

// maxMisses ends a pass over a queue when this many calls in a row have found no provider.
const maxMisses = 256

// sendWaiting tries to send the queued calls and notifications, by priority. It skips a queue for which no provider has capacity, and gives
// up after maxMisses. With tryAll, as at every tick, it skips no queue, and maxMisses applies only to notifications.
func (d *dispatcher) sendWaiting(tryAll bool) {
	d.providers.woken = false
	d.sendShares()
	for _, p := range order(d.longLogins) {
		switch {
		case p == priorityAcknowledged:
			d.notifications.send(tryAll)
		case d.waiting[p].length > 0:
			d.sendQueue(p, tryAll)
		}
	}
}

// sendQueue skips the calls that must keep waiting, so that calls for a busy provider do not hold up the others.
func (d *dispatcher) sendQueue(p priority, tryAll bool) {
	q := &d.waiting[p]
	misses := 0
	c := q.head()
	for range q.length {
		worthTrying := tryAll || misses < maxMisses && d.providers.hasCapacity(p)
		if c == nil || !c.queued || !worthTrying {
			return
		}
		next := q.after(c)
		if d.resume(q, c) {
			misses = 0
		} else {
			misses++
		}
		c = next
	}
}

// resume sends or answers a call that waits. It returns false if the call must keep waiting.
func (d *dispatcher) resume(q *callQueue, c *call) bool {
	if c.awaitsRecheck {
		return d.resumeRechecked(q, c)
	}
	p, lease, state := d.providers.pick(&c.requirements, true)
	switch {
	case state == busy:
		return false
	case state == available:
		d.forwardQueued(c, p, lease)
	default:
		q.remove(c)
		d.send(c) // No provider will take the call, so send answers it.
	}
	return true
}

// forwardQueued takes a call from its queue to a provider.
func (d *dispatcher) forwardQueued(c *call, p *provider, lease balancer.Lease) {
	d.waiting[c.priority].remove(c)
	if !d.forward(c, p, lease) {
		d.send(c)
	}
}

// waitingCalls returns the length of all queues.
func (d *dispatcher) waitingCalls() (calls int) {
	for i := range d.waiting {
		calls += d.waiting[i].length
	}
	return calls
}

// ranOutOfTime reports whether a call that is not a hook has ended because of its deadline. grpcrelay, the provider and the client each
// have a timer for it. The client's usually fires first and cancels the call, so a cancellation near the deadline counts too.
func (c *call) ranOutOfTime(e grpcrelay.End) bool {
	left, hasDeadline := c.rpc.TimeLeft()
	nearDeadline := hasDeadline && left < e.Took/10
	return e.Code == codes.DeadlineExceeded || e.Cancelled && nearDeadline
}

func (d *dispatcher) hasQueuedHooks() bool {
	return slices.ContainsFunc(d.waiting[:priorityGeneral], func(q callQueue) bool { return q.length > 0 })
}

// expireForHandover fails the old calls in newestFirst queues early, if their connection is about to be handed over in an upgrade. They
// would only wait for their deadline, and a connection that always has such a call could never be handed over.
func (d *dispatcher) expireForHandover() {
	for p := range d.waiting {
		q := &d.waiting[p]
		for c := q.first; q.newestFirst && c != nil; {
			next := c.next
			if c.queued && c.rpc.Client().AwaitsHandover() && c.rpc.Took() > d.allowedTime(c)/5 {
				d.expire(c, "the servers are overloaded")
			}
			c = next
		}
	}
}
