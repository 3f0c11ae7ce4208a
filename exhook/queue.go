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

// sendWaiting tries to send the queued calls and notifications, by priority. It leaves a queue when no provider has capacity, or after
// maxMisses. The periodic tick sets tryAll, which tries every call regardless; maxMisses then applies only to notifications.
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

// expireForHandover lets an upgrade proceed under overload. A connection cannot be handed to the next process while it has a queued call,
// and in a newestFirst queue the old calls just wait for their deadline. So such calls fail early if their connection awaits the handover.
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
