package balancer

import (
	"fmt"
	"math"
)

// Surplus returns by how many connections each endpoint exceeds its fair share, if that is more than threshold percent. The fair share is
// the part of the connections that its weight gives it. A backup has no share while there are primary endpoints. With [Hash], the key of a
// connection decides where it belongs; see [Lease.Misplaced]. With [Options].Strict there are no shares, and every connection counts as
// surplus: a rebalance that stopped at a share would leave some connections of a key behind.
//
// Endpoints that have failed and never worked are ignored. With all, every other endpoint has to be in use. Without it, those that are
// drained, excluded, impaired or unhealthy are ignored too, with their connections.
//
// There is no surplus while an endpoint that counts could not take its share: because it is not in use, starts slowly, is on probation,
// or is full. Then waitsFor is a sentence that names this endpoint.
func (p *Pool) Surplus(threshold int, all bool) (surplus map[string]int, waitsFor string) {
	s := p.current.Load()
	counted, waitsFor := p.balanced(s, all)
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
			return nil, m.sentence("is full")
		}
		excess := float64(connections) - math.Ceil(share)
		tolerated := share * float64(threshold) / 100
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

// shareOf returns the connections that an endpoint's weight gives it. A backup gets none while there are primary endpoints.
func (t totals) shareOf(m *member) float64 {
	switch {
	case !m.Backup:
		return t.connections * float64(m.Weight) / t.primaryWeights
	case t.primaryWeights == 0:
		return t.connections * float64(m.Weight) / t.backupWeights
	}
	return 0
}

// balanced returns the endpoints over which Surplus spreads the connections, or the one for which it has to wait.
func (p *Pool) balanced(s *snapshot, all bool) (counted []*member, waitsFor string) {
	counted = make([]*member, 0, len(s.members))
	q := query{pool: p, snapshot: s}
	for i := range s.members {
		m := &s.members[i]
		if m.state.neverWorked() {
			continue
		}
		if !m.hasShare() && !all {
			continue
		}
		switch {
		case m.excluded != "":
			return nil, m.sentence("is withheld: " + m.excluded)
		case m.Impaired != "":
			return nil, m.sentence("is only a last resort: " + m.Impaired)
		case m.outOnPurpose(m.state.checkResult()):
			return nil, m.sentence("is drained")
		case m.state.unhealthy():
			return nil, m.sentence("is down")
		case q.slow(m.state):
			return nil, m.sentence("is in slow start")
		case s.holdsBack(m.state, q.now()):
			return nil, m.sentence("is on probation after repeated failures; drain and enable it if it is repaired")
		default:
			counted = append(counted, m)
		}
	}
	return counted, ""
}

func (m *member) sentence(predicate string) string {
	if m.Node != "" {
		return fmt.Sprintf("%s (%s) %s", m.Node, m.Addr, predicate)
	}
	if m.Name == "" {
		return fmt.Sprintf("endpoint %s %s", m.Addr, predicate)
	}
	return fmt.Sprintf("endpoint %s (%s) %s", m.Name, m.Addr, predicate)
}

// Misplaced reports whether the key belongs to another endpoint than that of l, and that one has capacity. Without a key, and for policies that
// have no order, all endpoints are equal, and it returns true.
func (l *Lease) Misplaced(key Key) bool {
	if l.endpoint == nil {
		return true
	}
	p := l.endpoint.pool
	s := p.current.Load()
	if !s.ranks(key) || len(s.tiers) == 0 {
		return true
	}
	q := query{PickInfo: PickInfo{Key: key}, pool: p, snapshot: s, own: l.endpoint}
	for _, t := range s.tiers[:s.unimpaired] {
		r, ok := t.picker.(ranking)
		if !ok {
			break
		}
		// The search ignores load, since the client's own endpoint may be overloaded by its surplus.
		home := r.first(&q, false)
		if home == nil {
			continue
		}
		if home == l.endpoint {
			return false
		}
		// If its home is overloaded, a pick would not send the client there.
		wouldPick := r.first(&q, !s.Strict)
		return wouldPick == home
	}
	return false
}
