package balancer

import (
	"sync/atomic"
	"time"
)

const (
	// maxDoublings limits what one refusal costs to 32 turns. An endpoint that refuses everybody still gets some clients, which is how its
	// recovery is noticed.
	maxDoublings = 5
	// maxTurnsLost caps the total, because many logins that were in flight together may all be refused.
	maxTurnsLost = 256
)

// refusals is an endpoint's penalty for the logins that it has refused or kept waiting since it last accepted one or restarted. An endpoint
// that refuses everybody stays empty, so a policy that counts connections would otherwise send it all new clients.
//
// The penalty is a number of lost turns. When the policy chooses an endpoint that has lost a turn, another endpoint gets the client. The
// penalty is not a time, because a device may try again after a second or after some minutes. Nor is it added to the connection count,
// because a restarted node can be 100,000 connections behind the others.
type refusals struct {
	doublings atomic.Uint32 // How often the cost of a refusal has doubled. loseTurns caps it at maxDoublings.
	accepted  atomic.Uint64 // The pool's acceptedLogins at the latest refusal.
	turnsLost atomic.Int32
	keys      atomic.Uint64 // A Bloom filter of the refused keys, so that Hash still sends other keys to this endpoint.
}

// LoginRefused reports that the endpoint has refused a client for a reason that may be the client's, such as its password. That does not
// affect the endpoint's health. key is the [PickInfo].Key of the pick.
func (l *Lease) LoginRefused(key Key) {
	if l.endpoint != nil {
		l.endpoint.loseTurns(key)
	}
}

// loseTurns charges the endpoint for a login that is refused or overdue.
func (e *endpointState) loseTurns(key Key) {
	r := &e.refusals
	turns := int32(1)
	// The cost doubles only if another endpoint has accepted a login meanwhile. If all endpoints refuse, they must not pile up penalties,
	// or the first to recover would get all clients.
	accepted := e.pool.acceptedLogins.Load()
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
	l.endpoint.pool.acceptedLogins.Add(1)
	l.endpoint.refusals.forget()
	if !l.otherPort {
		l.endpoint.admittedAt.Store(timestamp(l.endpoint.pool.now() - took))
		l.endpoint.noteLogin()
	}
}

// forgetFailedLogins clears the lost turns and the overdue logins of an endpoint that may have been restarted. It is called at the end
// of an outage, because logins that still wait keep costing turns until then. e.mu is held.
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

// losesTurn reports whether the penalty makes a client with this key go to another endpoint.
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

// pickInstead picks a replacement for first among the endpoints without lost turns. Each endpoint that has lost turns then has one fewer.
// If there is no replacement, it picks at random. But if first is only slow (see isOnlySlow), it returns nil, so that first is kept.
//
// It ignores probations (see [outages]). Otherwise endpoints that refuse everybody could pass their clients to each other, and never to a
// working endpoint on probation.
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
