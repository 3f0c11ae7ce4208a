package challenge

import (
	"context"
	"errors"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/probe"
)

// Upstream is an upstream whose endpoints can be challenged.
type Upstream struct {
	Pool *balancer.Pool
	// Send sends one challenge; see [probe.Challenge].
	Send func(ctx context.Context, addr string, login probe.ChallengeLogin) probe.ChallengeResult
	// Holds says whether an endpoint that accepts the challenge gets clients when no other endpoint is up.
	Holds balancer.Firmness
}

func (u Upstream) challenge(ctx context.Context, addr string, login probe.ChallengeLogin) probe.ChallengeResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return u.Send(ctx, addr, login)
}

// upstream is an [Upstream] with the state of its endpoints. The challenger's lock protects it.
type upstream struct {
	Upstream
	name    string
	records Records

	endpoints map[string]*endpoint // By address. It is nil while no node is expected to have hooks.
	// guarded says whether a sighting is expected of the primary endpoints (false) and of the backups (true).
	guarded map[bool]bool
}

func (u *upstream) isGuarded() bool { return u.guarded[false] || u.guarded[true] }

// update brings the endpoints and their verdicts up to date, and stores what must outlast the process.
func (u *upstream) update(hooks Hooks, now time.Time) error {
	var removal error
	if hooks.Removed {
		removal = u.unguard(now)
	}
	u.guarded = map[bool]bool{
		false: u.records.isGuarded(guardKey(u.name, false), now),
		true:  u.records.isGuarded(guardKey(u.name, true), now),
	}
	if expectsHooks := hooks.Authenticate || hooks.Authorize || u.isGuarded(); !expectsHooks {
		u.endpoints = nil
		return removal
	}
	departures := u.readPool(now)
	for _, e := range u.endpoints {
		u.readNews(e, now)
		if hooks.Removed && e.sighting.Authenticates {
			e.sighting.Authenticates, e.isSighted = false, false
		}
		// While hooks are turned on node by node, the first node is still drained, and the others must serve until it is enabled.
		if e.sighting.Authenticates && !e.status.Drained {
			u.guarded[e.status.Backup] = true
		}
	}
	for _, e := range u.endpoints {
		e.setExempt(!u.guarded[e.status.Backup] || hooks.mayHaveOldRelay(e.sighting))
		e.judge(now)
	}
	u.compareRefusals()
	return errors.Join(removal, departures, u.save(now))
}

// readPool adds, updates and removes endpoints.
func (u *upstream) readPool(now time.Time) error {
	before, isFirstTime := u.endpoints, u.endpoints == nil
	u.endpoints = make(map[string]*endpoint, len(before))
	for _, status := range u.Pool.Status().Endpoints {
		e, known := before[status.Address]
		if !known {
			e = newEndpoint(status, u.records.memoryOf(status.Address, now))
		}
		// The first endpoints keep their clients while they are challenged, or else an upgrade of mqedge would withhold healthy nodes.
		if !known && (!isFirstTime || !e.responds()) {
			e.distrust()
		}
		e.setStatus(status)
		u.endpoints[status.Address] = e
		delete(before, status.Address)
	}
	return u.rememberDeparted(before, now)
}

func (u *upstream) rememberDeparted(endpoints map[string]*endpoint, now time.Time) (err error) {
	for addr, e := range endpoints {
		err = errors.Join(err, u.records.writeMemory(addr, e.memory(), departedLifetime, now))
	}
	return err
}

// readNews passes on the sightings and doubts that concern an endpoint.
func (u *upstream) readNews(e *endpoint, now time.Time) {
	for _, clientID := range e.awaited {
		if s, stamp, found := u.records.sightingOf(clientID, now); found {
			e.recordSighting(s, stamp)
		}
	}
	if e.sighting.Name != "" {
		e.recordDoubt(u.records.doubtStamp(e.sighting.Node, now))
	}
}

// compareRefusals challenges the sighted endpoints again after each refusal of an endpoint that is withheld for its refusals. If gossip is
// lost, or an authenticator now refuses before the hook, they fail in the same way. Otherwise their old results would get them all clients.
func (u *upstream) compareRefusals() {
	hasNewRefusal := false
	for _, e := range u.endpoints {
		if e.keepsRefusing() && !e.isCompared {
			hasNewRefusal, e.isCompared = true, true
		}
	}
	for _, e := range u.endpoints {
		if hasNewRefusal && e.isSighted {
			e.schedule.trigger()
		}
	}
}

// save stores the guards and the endpoints. A new failure also becomes a doubt, which tells the node's relay and the other edges.
func (u *upstream) save(now time.Time) (err error) {
	for backups, guarded := range u.guarded {
		if guarded {
			err = errors.Join(err, u.records.keepGuarded(guardKey(u.name, backups), now))
		}
	}
	for addr, e := range u.endpoints {
		m := e.memory()
		if hasNewFailure := m.Failure.isFailure() && m.Failure != e.saved.Failure; hasNewFailure && m.Name != "" {
			err = errors.Join(err, u.records.Doubt(m.Node, now))
		}
		err = errors.Join(err, u.records.remember(addr, m, m != e.saved, now))
		e.saved = m
	}
	return err
}

// unguard forgets everything about a guarded upstream.
func (u *upstream) unguard(now time.Time) (err error) {
	for _, backups := range []bool{false, true} {
		if key := guardKey(u.name, backups); u.records.isGuarded(key, now) {
			err = errors.Join(err, u.records.remove(guardKind, key, now), forgetEndpoints(u.records, u.Pool, now))
			u.endpoints = nil
		}
	}
	return err
}

func forgetEndpoints(r Records, pool *balancer.Pool, now time.Time) (err error) {
	for _, m := range pool.Members() {
		err = errors.Join(err, r.remove(endpointKind, m.Addr, now))
	}
	return err
}
