package exhook

import "github.com/mqedge/mqedge/balancer"

// A share may exceed the limit that mqedge has found. But it cannot exceed a provider's places, which its streams, its MaxConnections and
// Limits set. So the priorities that are below their share get the free places first, before the first queue has taken them all.

// places is how many calls a provider can have in flight, and how many more it can take.
type places struct{ all, free int }

func (p places) within(bound, used int) places {
	return places{all: min(p.all, bound), free: min(p.free, bound-used)}
}

// places returns those of a provider that is ready, for a class of calls.
func (s *providerSet) places(p *provider, c class) places {
	room := places{all: p.conn.InFlight() + p.conn.FreeStreams(), free: p.conn.FreeStreams()}
	if p.maxCalls > 0 {
		room = room.within(p.maxCalls, p.inFlight())
	}
	if c != general {
		room = room.within(s.rules.limits[c], p.calls[c])
	}
	return room
}

// owesShare reports whether a provider has fewer calls of a priority than their share, and free places that the waiting calls could use up.
func (s *providerSet) owesShare(p *provider, to priority, waiting int) bool {
	if !p.ready {
		return false
	}
	room := s.places(p, to.class())
	if p.limit.enforced {
		room.all = min(room.all, p.limit.size)
	}
	contested := room.free > 0 && room.free <= waiting
	return contested && p.byAccount[to.account()] < to.share(room.all)
}

// sendShares sends the calls that providers owe to their priorities. The accounts take turns, because a provider with few places cannot
// hold all shares at once.
func (d *dispatcher) sendShares() {
	for misses := 0; misses < int(priorities) && d.waitingCalls() > 0; {
		d.shareTurn = (d.shareTurn + 1) % priorities
		if d.sendShare(d.shareTurn) {
			misses = 0
		} else {
			misses++
		}
	}
}

// sendShare reports whether it has taken a call from one of the queues of an account.
func (d *dispatcher) sendShare(account priority) bool {
	for _, p := range order(d.longLogins) {
		if p.account() == account && d.sendOwed(p) {
			return true
		}
	}
	return false
}

// sendOwed offers the next call of a priority to the providers that owe it a share, and reports whether one of them has got it.
func (d *dispatcher) sendOwed(to priority) bool {
	if to == priorityAcknowledged {
		return d.notifications.sendOwed(d.waitingCalls())
	}
	q := &d.waiting[to]
	c := q.head()
	if c == nil || c.rechecking {
		return false
	}
	p, lease, state := d.providers.pickOwing(&c.requirements, d.waitingCalls())
	if state != available {
		return false
	}
	d.forwardQueued(c, p, lease)
	return true
}

// sendOwed is like [dispatcher.sendOwed], for the next acknowledged notification.
func (ns *notificationQueue) sendOwed(waiting int) bool {
	q := ns.ready.first
	if q == nil || ns.hold.applies(q.key) {
		return false
	}
	p, lease, state := ns.providers.pickOwing(&q.first.requirements, waiting)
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

// pickOwing is like pick, but providers that do not owe the call's share count as busy.
func (s *providerSet) pickOwing(need *requirements, waiting int) (*provider, balancer.Lease, availability) {
	claim := *need
	claim.rivals = waiting
	return s.pick(&claim, true)
}
