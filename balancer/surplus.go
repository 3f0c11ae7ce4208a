package balancer

import (
	"fmt"
	"math"
)

// Surplus tells a rebalance how many connections to move away from each endpoint, by address. Each endpoint has a fair share of all
// connections, in proportion to its weight. A backup has no share while there are primary endpoints. If an endpoint exceeds its share by
// more than thresholdPercent, its connections above the share are surplus.
//
// With [Hash], [Lease.Misplaced] says which connections to move. With [Options].Strict, all connections with the same hash key belong on
// one endpoint, whatever its share. Every connection then counts as surplus, and Misplaced alone decides.
//
// Endpoints that have only ever failed are ignored. Other endpoints that are out of use, for example drained or unhealthy, are ignored too,
// with their connections. With requireAll, they postpone the rebalance instead.
//
// An endpoint also postpones the rebalance if it is in slow start, is on probation after repeated failures, or has reached MaxConnections
// with less than its share. surplus is then nil, and waitsFor names the endpoint and the reason.
func (p *Pool) Surplus(thresholdPercent int, requireAll bool) (surplus map[string]int, waitsFor string) {
	s := p.current.Load()
	counted, waitsFor := p.countedMembers(s, requireAll)
	if waitsFor != "" {
		return nil, waitsFor
	}
	sums := totalsOf(counted)
	surplus = make(map[string]int)
	for _, m := range counted {
		connections := m.state.active.Load()
		share := 0.0
		if !s.Strict {
			share = sums.shareOf(m)
		}
		belowShare := float64(connections) < math.Floor(share)
		if belowShare && m.state.full(connections) {
			return nil, m.describe("is full")
		}
		excess := float64(connections) - math.Ceil(share)
		tolerated := share * float64(thresholdPercent) / 100
		if excess >= 1 && excess > tolerated {
			surplus[m.Addr] = int(excess)
		}
	}
	return surplus, ""
}

// totals are the sums over the endpoints that share the connections.
type totals struct {
	connections, primaryWeights, backupWeights float64
}

func totalsOf(members []*member) totals {
	var t totals
	for _, m := range members {
		t.connections += float64(m.state.active.Load())
		if m.Backup {
			t.backupWeights += float64(m.Weight)
		} else {
			t.primaryWeights += float64(m.Weight)
		}
	}
	return t
}

func (t totals) shareOf(m *member) float64 {
	switch {
	case !m.Backup:
		return t.connections * float64(m.Weight) / t.primaryWeights
	case t.primaryWeights == 0:
		return t.connections * float64(m.Weight) / t.backupWeights
	}
	return 0
}

// countedMembers returns the endpoints over which Surplus spreads the connections. If one cannot take its share, waitsFor says why.
func (p *Pool) countedMembers(s *snapshot, requireAll bool) (counted []*member, waitsFor string) {
	counted = make([]*member, 0, len(s.members))
	q := query{pool: p, snapshot: s}
	for i := range s.members {
		m := &s.members[i]
		if m.state.neverWorked() {
			continue
		}
		if !m.eligible() && !requireAll {
			continue
		}
		switch {
		case m.exclusion.reason != "":
			return nil, m.describe("is withheld: " + m.exclusion.reason)
		case m.Impaired != "":
			return nil, m.describe("is only a last resort: " + m.Impaired)
		case m.drainedOrLeaving(m.state.checkResult()): // A node can announce a drain through its health check.
			return nil, m.describe("is drained")
		case m.state.unhealthy():
			return nil, m.describe("is down")
		case q.inSlowStart(m.state):
			return nil, m.describe("is in slow start")
		case s.avoidsForProbation(m.state, q.now()):
			return nil, m.describe("is on probation after repeated failures; drain and enable it if it is repaired")
		default:
			counted = append(counted, m)
		}
	}
	return counted, ""
}

func (m *member) describe(predicate string) string {
	if m.Node != "" {
		return fmt.Sprintf("%s (%s) %s", m.Node, m.Addr, predicate)
	}
	if m.Name == "" {
		return fmt.Sprintf("endpoint %s %s", m.Addr, predicate)
	}
	return fmt.Sprintf("endpoint %s (%s) %s", m.Name, m.Addr, predicate)
}

// Misplaced reports whether a rebalance may move the connection of l. key is the client's hash key, or 0. If the policy prefers no
// particular endpoint, any connection may move. [First], and [Hash] with a key, do prefer one. The connection may then move only if the
// preferred endpoint is another one and has capacity.
func (l *Lease) Misplaced(key Key) bool {
	if l.endpoint == nil { // The zero Lease.
		return true
	}
	p := l.endpoint.pool
	s := p.current.Load()
	if !s.ranksEndpointsFor(key) || len(s.tiers) == 0 {
		return true
	}
	q := query{Key: key, pool: p, snapshot: s, clientEndpoint: l.endpoint}
	for _, t := range s.tiers[:s.unimpairedTiers] { // The primary endpoints, and then the backups.
		r, ok := t.picker.(ranking)
		if !ok {
			break
		}
		// Ignore load at first, or a client would look misplaced only because its own endpoint has a surplus.
		preferred := r.first(&q, dontSkipOverloaded)
		if preferred == nil {
			continue
		}
		if preferred == l.endpoint {
			return false
		}
		// If the preferred endpoint is overloaded, a pick would not send the client there.
		skipOverloaded := !s.Strict
		wouldPick := r.first(&q, skipOverloaded)
		return wouldPick == preferred
	}
	return false
}
