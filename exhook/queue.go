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

// sendWaiting tries the calls that wait, by the order of classes, and then the notifications. Calls that must wait on go to the end,
// so that those for a busy provider do not hold up the others. A queue for which no provider has capacity is left alone, unless all
// is true, as it is at every tick.
func (d *dispatcher) sendWaiting(all bool) {
	d.providers.woken = false
	for c := range d.waiting {
		q := &d.waiting[c]
		misses := 0
		for n := q.length; n > 0 && q.first != nil && misses < maxMisses && (all || d.providers.hasCapacity(&requirements{class: class(c)})); n-- {
			c := q.first
			if d.resume(q, c) {
				misses = 0
				continue
			}
			misses++
			q.remove(c)
			q.push(c)
		}
	}
	d.notifications.send(all)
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
		q.remove(c)
		if !d.forward(c, p, lease) {
			d.send(c)
		}
	default:
		q.remove(c)
		d.send(c) // answers it
	}
	return true
}
