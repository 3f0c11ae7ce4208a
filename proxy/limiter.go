package proxy

import (
	"net/netip"
	"sync/atomic"
)

// limitSet is a set of a listener's limits on concurrent connections.
type limitSet byte

const (
	listenerLimit limitSet = 1 << iota // MaxConnections applies until the connection ends.
	perIPLimit                         // MaxConnectionsPerIP applies from when the client's address is known until the connection ends.
	halfOpenLimit                      // MaxHalfOpen applies until the connection is served or refused.
)

// slotSet is the slots that a connection holds, or the one slot that it needs. A limit of n connections has n slots. If none is free, the
// [reclaimer] may close a slow client that holds the needed one.
type slotSet struct {
	limits  limitSet
	address netip.Addr // Each address has its own slots in perIPLimit. Without that limit, the address is zero.
}

// noParticularSlot is the need for memory or a file descriptor. Every slotSet contains it, because closing any connection frees those.
var noParticularSlot slotSet

func slotsOf(c *client, limits limitSet) slotSet {
	if limits&perIPLimit == 0 {
		return slotSet{limits: limits}
	}
	return slotSet{limits, c.realAddr().Addr()}
}

// contains reports whether s has the needed slot. needed names at most one limit.
func (s slotSet) contains(needed slotSet) bool {
	sameAddress := needed.limits != perIPLimit || s.address == needed.address
	return s.limits&needed.limits == needed.limits && sameAddress
}

// limiter counts the slots that are in use in each of a listener's limits. Whoever acquires a slot must remember it, and release it once.
// Each counter synchronises itself, so the limiter has no lock.
type limiter struct {
	total    connectionLimit
	perIP    addressCounts
	halfOpen atomic.Int64
}

// tryAcquire acquires the needed slot, which names exactly one limit. It returns false if none is free.
func (l *limiter) tryAcquire(needed slotSet, s *Settings) bool {
	switch needed.limits {
	case listenerLimit:
		return l.total.tryAcquire()
	case perIPLimit:
		return l.perIP.tryAcquire(needed.address, s.MaxConnectionsPerIP)
	default:
		return incrementBelow(&l.halfOpen, s.MaxHalfOpen)
	}
}

// forceAcquire is like tryAcquire, but exceeds the limit if no slot is free.
func (l *limiter) forceAcquire(needed slotSet) {
	switch needed.limits {
	case listenerLimit:
		l.total.forceAcquire()
	case perIPLimit:
		l.perIP.forceAcquire(needed.address)
	default:
		l.halfOpen.Add(1)
	}
}

func (l *limiter) release(held slotSet) {
	if held.limits&halfOpenLimit != 0 {
		l.halfOpen.Add(-1)
	}
	if held.limits&listenerLimit != 0 {
		l.total.release()
	}
	if held.limits&perIPLimit != 0 {
		l.perIP.release(held.address)
	}
}
