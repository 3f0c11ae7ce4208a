package exhook

import (
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// callQueue is a list of the gRPC calls of one priority that are waiting for a provider (gRPC server), oldest first.
type callQueue struct {
	first, last *call
	length      int
	// newestFirst makes the queue LIFO. Under overload, the oldest call has too little time left, and would expire at the provider. A long
	// queue alone is not overload, because providers may be catching up after a pause. So newestFirst is set only when a call that was
	// queued has expired. It is cleared when the queue is empty.
	newestFirst bool
}

func (q *callQueue) switchToNewestFirst() { q.newestFirst = q.length > 0 }

// head returns the call to send first.
func (q *callQueue) head() *call {
	if q.newestFirst {
		return q.last
	}
	return q.first
}

// after returns the call to send after c.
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

const evenIfProvidersFull, untilProvidersFull = true, false

// sendWaiting sends the queued calls, including notifications (calls that mqedge has already acknowledged). Each queue first gets its
// guaranteed share of the capacity, and the rest goes by priority.
func (d *dispatcher) sendWaiting(continueIfFull bool) {
	d.providers.shouldRetryQueues = false
	d.sendGuaranteedShares()
	for _, prio := range servingOrder(d.sessionQueueFirst) {
		switch {
		case prio == priorityNotification:
			d.notifications.send(continueIfFull)
		case d.waiting[prio].length > 0:
			d.sendQueue(prio, continueIfFull)
		}
	}
}

// sendQueue skips the calls that must keep waiting, so that calls for a busy provider do not hold up the others. Unless
// continueIfFull is set, it stops after maxMisses or when all providers are full.
func (d *dispatcher) sendQueue(prio priority, continueIfFull bool) {
	q := &d.waiting[prio]
	misses := 0
	c := q.head()
	for range q.length {
		worthTrying := continueIfFull || misses < maxMisses && d.providers.hasCapacity(prio)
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
	if c.awaitsRecheck { // The call has failed at a provider, which is now being tested.
		return d.resumeRechecked(q, c)
	}
	p, lease, state := d.providers.pick(&c.requirements, allowUnhealthy)
	switch {
	case state == busy:
		return false
	case state == available:
		d.forwardQueued(c, p, lease)
	default:
		q.remove(c)
		d.dispatch(c) // No provider will take the call, so dispatch answers it.
	}
	return true
}

func (d *dispatcher) forwardQueued(c *call, p *provider, lease balancer.Lease) {
	d.waiting[c.priority].remove(c)
	if !d.forward(c, p, lease) {
		d.dispatch(c)
	}
}

func (d *dispatcher) waitingCalls() (calls int) {
	for i := range d.waiting {
		calls += d.waiting[i].length
	}
	return calls
}

// ranOutOfTime reports whether a call that is not a hook has ended because of its deadline. The client's own timer usually fires first and
// cancels the call, so a cancellation in about the last tenth of the time counts too.
func (c *call) ranOutOfTime(e grpcrelay.End) bool {
	left, hasDeadline := c.rpc.TimeLeft()
	nearDeadline := hasDeadline && left < e.Took/10
	return e.Code == codes.DeadlineExceeded || e.Cancelled && nearDeadline
}

func (d *dispatcher) hasQueuedHooks() bool {
	hookQueues := d.waiting[:priorityNonHook]
	return slices.ContainsFunc(hookQueues, func(q callQueue) bool { return q.length > 0 })
}

// expireForHandover lets an upgrade proceed under overload. A connection cannot be handed to the next process while it has a queued call,
// and in a newestFirst queue the old calls just wait for their deadline. So on a connection that awaits the handover, they fail after a
// fifth of their timeout.
func (d *dispatcher) expireForHandover() {
	for prio := range d.waiting {
		q := &d.waiting[prio]
		for c := q.first; q.newestFirst && c != nil; {
			next := c.next
			if c.queued && c.rpc.Client().AwaitsHandover() && c.rpc.Took() > d.totalTimeout(c)/5 {
				d.expire(c, "the servers are overloaded")
			}
			c = next
		}
	}
}
