package exhook

// callQueue has the calls of one class that wait for a provider, oldest first.
type callQueue struct {
	first, last *call
	length      int
}

func (q *callQueue) push(c *call) {
	c.queued, c.prev = true, q.last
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
}

// maxMisses is how many calls in a row are tried in vain in one turn.
const maxMisses = 256

// sendCalls tries the calls that wait, by the order of classes. Calls that must wait on go to the end, so that those for
// a busy provider do not hold up the others.
func (u *Upstream) sendCalls() {
	for c := range u.waiting {
		q := &u.waiting[c]
		misses := 0
		for n := q.length; n > 0 && q.first != nil && misses < maxMisses && u.hasCapacity(&requirements{class: class(c)}); n-- {
			c := q.first
			if u.resume(q, c) {
				misses = 0
				continue
			}
			misses++
			q.remove(c)
			q.push(c)
		}
	}
}

// hasCapacity reports whether any provider takes such calls. If none does, the queue is left alone until the next tick.
func (u *Upstream) hasCapacity(need *requirements) bool {
	if u.tryAll {
		return true
	}
	for _, p := range u.providers {
		if p.ready && p.conn.FreeStreams() > 0 && !u.full(p, need) {
			return true
		}
	}
	return false
}

// resume sends or answers a call that waits. It returns false if the call must wait on.
func (u *Upstream) resume(q *callQueue, c *call) bool {
	if c.rechecking {
		return u.resumeRechecked(q, c)
	}
	p, lease, state := u.pick(&c.requirements, true)
	switch {
	case state == busy:
		return false
	case state == available:
		q.remove(c)
		if !u.forward(c, p, lease) {
			u.send(c)
		}
	default:
		q.remove(c)
		u.send(c) // answers it
	}
	return true
}
