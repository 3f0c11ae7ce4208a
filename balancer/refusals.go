package balancer

import (
	"sync/atomic"
	"time"
)

const (
	// maxDoublings limits what one refusal costs to 32 turns. An endpoint that refuses everybody still gets some clients, which is how its
	// recovery is noticed.
	maxDoublings = 5
	// maxTurnsLost limits what the logins that were in flight together can cost.
	maxTurnsLost = 256
)

// refusals make an endpoint lose turns for the logins that it has refused or kept waiting since it last accepted one or was away.
//
// They are counted in turns and not in time, because a device may try again after a second or after some minutes. They are not added to the
// connections, because a restarted node can be 100,000 connections behind the others.
type refusals struct {
	doublings atomic.Uint32
	accepted  atomic.Uint64 // The logins that the pool had accepted at the latest refusal.
	turnsLost atomic.Int32
	keys      atomic.Uint64 // One bit for each refused Key, so that hashing keeps the other clients where they belong.
}

// LoginRefused reports that the endpoint has refused a client for a reason that may be the client's, such as its password. That does not
// affect the endpoint's health. key is that of the pick.
func (l *Lease) LoginRefused(key Key) {
	if l.endpoint != nil {
		l.endpoint.loseTurns(key)
	}
}

// loseTurns charges the endpoint for a login that is refused or overdue.
func (e *endpointState) loseTurns(key Key) {
	r := &e.refusals
	turns := int32(1)
	// While all endpoints refuse, none is worse than another. The first to recover would otherwise get the whole fleet.
	accepted := e.pool.accepted.Load()
	acceptedAtLastRefusal := r.accepted.Swap(accepted)
	if anotherAccepted := accepted != acceptedAtLastRefusal; anotherAccepted {
		doublings := r.doublings.Add(1) - 1
		turns <<= min(doublings, maxDoublings)
	}
	r.keys.Or(key.bit())
	r.turnsLost.Store(min(r.turnsLost.Load()+turns, maxTurnsLost))
}

// LoginAccepted reports that the endpoint has accepted a client, so the clients that it refused were probably at fault. took is
// how long the endpoint needed for its CONNACK.
func (l *Lease) LoginAccepted(took time.Duration) {
	if l.endpoint == nil {
		return
	}
	l.endpoint.pool.accepted.Add(1)
	l.endpoint.refusals.forget()
	if !l.otherPort {
		l.endpoint.admittedAt.Store(timestamp(l.endpoint.pool.now() - took))
		l.endpoint.noteLogin()
	}
}

// forgetFailedLogins clears the lost turns and the overdue logins of an endpoint that may have been restarted. An outage does so at its
// end, because the logins that still wait keep costing turns. e.mu is held.
func (e *endpointState) forgetFailedLogins() {
	e.refusals.forget()
	e.overdue = overdueLogins{}
	e.loginOverdueAt.Store(0)
}

func (r *refusals) forget() {
	if r.keys.Load() != 0 {
		r.doublings.Store(0)
		r.turnsLost.Store(0)
		r.keys.Store(0)
	}
}

func (k Key) bit() uint64 { return 1 << (k % 64) }

// losesTurn reports whether refusals keep a client with this key from the endpoint.
func (r *refusals) losesTurn(key Key) bool {
	if r.turnsLost.Load() <= 0 {
		return false
	}
	return key == 0 || r.keys.Load()&key.bit() != 0
}

// pick applies the policy, and passes over an endpoint that loses its turn. It stays within the tier, because wrong passwords must not send
// anybody to a backup.
func (t *tier) pick(q query) *endpointState {
	first := t.choose(q)
	if first == nil {
		return nil
	}
	ignoresRefusals := q.snapshot.hasFixedOrder() || q.Harmless
	if ignoresRefusals || !first.refusals.losesTurn(q.Key) {
		return first
	}
	other := t.pickInstead(q, first)
	if other == nil {
		return first
	}
	first.release()
	return other
}

// pickInstead picks among the endpoints that lose no turn. If all do, it picks at random, or returns nil if the policy's first choice is
// only slow. Each endpoint that had a turn to lose has one fewer afterwards.
//
// It ignores probations. Endpoints that refuse everybody would otherwise pass their turns to each other, and never to one that works.
func (t *tier) pickInstead(q query, first *endpointState) *endpointState {
	notRefusing := q
	notRefusing.avoidRefusing = true
	e := t.picker.pick(notRefusing)
	for _, c := range t.candidates {
		if c.endpoint.refusals.losesTurn(q.Key) {
			c.endpoint.refusals.turnsLost.Add(-1)
		}
	}
	if e == nil && !first.isOnlySlow(q.now()) {
		return q.takeAny(t.candidates)
	}
	return e
}
