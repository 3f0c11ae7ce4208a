package exhook

import "github.com/mqedge/mqedge/balancer"

// gRPC calls that no provider (hook server) can take yet wait in queues, one for each [priority]. This file keeps the higher priorities
// from starving the lower ones. Each priority is guaranteed a share of a provider's calls in flight, except for MQTT logins in which a
// call has timed out; see [priority.share]. Connect, authenticate and session form a group with one share. Every other priority is a
// group by itself. A group is identified by one of its priorities.
//
// A provider has two bounds: an adaptive [limit], and a fixed capacity that HTTP/2 streams, MaxConnections and [Limits] set. A call within
// its share may exceed the adaptive limit, but never the capacity. If the highest priority took all free capacity, no share could be
// honoured. So when capacity is scarce, the priorities that are below their share are served first.

// capacity is how many calls a provider can have in flight, and how many more it can take.
type capacity struct{ total, free int }

func (c capacity) cappedBy(bound, used int) capacity {
	return capacity{total: min(c.total, bound), free: min(c.free, bound-used)}
}

// capacity returns the fixed capacity of a ready provider for the calls that share one maximum in [Limits].
func (s *providerSet) capacity(p *provider, c limitClass) capacity {
	fixed := p.streams()
	if p.maxCalls > 0 {
		fixed = fixed.cappedBy(p.maxCalls, p.inFlight())
	}
	if c != nonHookClass {
		fixed = fixed.cappedBy(s.rules.maxInFlight[c], p.inFlightByClass[c])
	}
	return fixed
}

// belowShare reports whether a priority has less than its share at a provider whose capacity is scarce. Scarce means that some capacity is
// free, but no more than the number of waiting calls.
func (s *providerSet) belowShare(p *provider, prio priority, waiting int) bool {
	if !p.ready {
		return false
	}
	usable := s.capacity(p, prio.class())
	if p.limit.enforced {
		usable.total = min(usable.total, p.limit.size)
	}
	scarce := usable.free > 0 && usable.free <= waiting
	return scarce && p.inFlightByShare[prio.shareGroup()] < prio.share(usable.total)
}

// sendGuaranteedShares sends queued calls of the priorities that are below their share. It serves the groups round-robin, because a
// provider with little capacity cannot hold all shares at once.
func (d *dispatcher) sendGuaranteedShares() {
	for misses := 0; misses < int(numPriorities) && d.waitingCalls() > 0; {
		d.lastGroupTried = (d.lastGroupTried + 1) % numPriorities
		if d.sendForGroup(d.lastGroupTried) {
			misses = 0
		} else {
			misses++
		}
	}
}

// sendForGroup sends one call from the queues of a group, and reports whether it has done so.
func (d *dispatcher) sendForGroup(group priority) bool {
	for _, prio := range servingOrder(d.sessionQueueFirst) {
		if prio.shareGroup() == group && d.sendForShare(prio) {
			return true
		}
	}
	return false
}

// sendForShare sends the next call of a priority to a provider at which that priority is below its share. It reports success.
func (d *dispatcher) sendForShare(prio priority) bool {
	if prio == priorityNotification {
		return d.notifications.sendForShare(d.waitingCalls())
	}
	q := &d.waiting[prio]
	c := q.head()
	if c == nil || c.awaitsRecheck { // It waits for the test of a provider.
		return false
	}
	p, lease, state := d.providers.pickForShare(&c.requirements, d.waitingCalls())
	if state != available {
		return false
	}
	d.forwardQueued(c, p, lease)
	return true
}

// sendForShare is like [dispatcher.sendForShare], for the next notification, which is a call that mqedge has already acknowledged.
func (ns *notificationSender) sendForShare(waiting int) bool {
	q := ns.ready.first // Each MQTT client has its own queue.
	if q == nil || ns.upgradeHold.applies(q.key) {
		return false
	}
	p, lease, state := ns.providers.pickForShare(&q.first.requirements, waiting)
	if state != available {
		return false
	}
	ns.ready.first, q.next = q.next, nil
	sent := ns.sendTo(q, p, lease)
	if !sent {
		ns.ready.push(q)
	}
	return sent
}

// pickForShare is like pick, but a provider counts as busy unless belowShare is true for it.
func (s *providerSet) pickForShare(need *requirements, waiting int) (*provider, balancer.Lease, availability) {
	stricter := *need
	stricter.competingCalls = waiting // This makes pick check belowShare.
	return s.pick(&stricter, allowUnhealthy)
}
