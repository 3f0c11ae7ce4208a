package exhook

import (
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// callQueue has the calls of one priority that wait for a provider, oldest first.
type callQueue struct {
	first, last *call
	length      int
	// old is set from the first call that has waited too long until the queue is empty. The newest call then goes first, because the oldest
	// would expire at the provider. Doing so earlier would sacrifice calls while the providers are catching up after a pause.
	old bool
}

func (q *callQueue) markOld() { q.old = q.length > 0 }

// head returns the call whose turn it is.
func (q *callQueue) head() *call {
	if q.old {
		return q.last
	}
	return q.first
}

// after returns the call whose turn follows that of c.
func (q *callQueue) after(c *call) *call {
	if q.old {
		return c.prev
	}
	return c.next
}

func (q *callQueue) push(c *call) {
	c.queued, c.waited, c.prev = true, true, q.last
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
	q.old = q.old && q.length > 0
}

// maxMisses is how many calls in a row are tried in vain in one turn.
const maxMisses = 256

// sendWaiting tries the calls and notifications that wait, by priority. A queue for which no provider has capacity is left alone, unless
// all is true, as it is at every tick.
func (d *dispatcher) sendWaiting(all bool) {
	d.providers.woken = false
	d.sendShares()
	for _, p := range order(d.longLogins) {
		switch {
		case p == priorityAcknowledged:
			d.notifications.send(all)
		case d.waiting[p].length > 0:
			d.sendQueue(p, all)
		}
	}
}

// sendQueue passes over the calls that must wait on, so that those for a busy provider do not hold up the others.
func (d *dispatcher) sendQueue(p priority, all bool) {
	q := &d.waiting[p]
	misses := 0
	c := q.head()
	for range q.length {
		worthTrying := all || misses < maxMisses && d.providers.hasCapacity(p)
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

// resume sends or answers a call that waits. It returns false if the call must wait on.
func (d *dispatcher) resume(q *callQueue, c *call) bool {
	if c.rechecking {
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
		d.send(c) // answers it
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

// ranOutOfTime reports whether its deadline has ended a call that is not a hook. The relay, the provider and the client each have a timer
// for it. The client's is usually first, and cancels the call.
func (c *call) ranOutOfTime(e grpcrelay.End) bool {
	left, hasDeadline := c.rpc.TimeLeft()
	nearDeadline := hasDeadline && left < e.Took/10
	return e.Code == codes.DeadlineExceeded || e.Cancelled && nearDeadline
}

// hooksWait reports whether EMQX waits for a call that is queued.
func (d *dispatcher) hooksWait() bool {
	return slices.ContainsFunc(d.waiting[:priorityGeneral], func(q callQueue) bool { return q.length > 0 })
}

// expireForHandover ends the calls that newer ones have passed, if their connection is about to be handed over. They would only wait for
// their deadline, and a connection that always has such a call could never move.
func (d *dispatcher) expireForHandover() {
	for p := range d.waiting {
		q := &d.waiting[p]
		for c := q.first; q.old && c != nil; {
			next := c.next
			if c.queued && c.rpc.Client().AwaitsHandover() && c.rpc.Took() > d.allowedTime(c)/5 {
				d.expire(c, "the servers are overloaded")
			}
			c = next
		}
	}
}
