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
// drained, excluded or unhealthy are ignored too, with their connections.
//
// There is no surplus while an endpoint that counts could not take its share: because it is not in use, starts slowly, or is full. Then
// waitsFor is a sentence that names this endpoint.
func (p *Pool) Surplus(threshold int, all bool) (surplus map[string]int, waitsFor string) {
	s := p.current.Load()
	counted, waitsFor := p.balanced(s, all)
	if waitsFor != "" {
		return nil, waitsFor
	}
	var total, primaryWeights, backupWeights float64
	for _, m := range counted {
		total += float64(m.state.active.Load())
		if m.Backup {
			backupWeights += float64(m.Weight)
		} else {
			primaryWeights += float64(m.Weight)
		}
	}
	surplus = make(map[string]int)
	for _, m := range counted {
		connections := m.state.active.Load()
		active, share := float64(connections), 0.0
		switch {
		case s.Strict:
		case !m.Backup:
			share = total * float64(m.Weight) / primaryWeights
		case primaryWeights == 0:
			share = total * float64(m.Weight) / backupWeights
		}
		if m.state.full(connections) && active < math.Floor(share) {
			return nil, m.sentence("is full")
		}
		excess := active - math.Ceil(share)
		if excess >= 1 && excess > share*float64(threshold)/100 {
			surplus[m.Addr] = int(excess)
		}
	}
	return surplus, ""
}

// balanced returns the endpoints over which Surplus spreads the connections, or the one for which it has to wait.
func (p *Pool) balanced(s *snapshot, all bool) (counted []*member, waitsFor string) {
	counted = make([]*member, 0, len(s.members))
	q := query{pool: p, snapshot: s}
	for i := range s.members {
		switch m := &s.members[i]; {
		case m.state.neverWorked(), !all && (m.draining || m.Terminating || m.excluded != "" || m.state.unhealthy()):
		case m.excluded != "":
			return nil, m.sentence("is excluded: " + m.excluded)
		case m.draining, m.Terminating, checkStatus(m.state.checkStatus.Load()) == leaving:
			return nil, m.sentence("is drained")
		case m.state.unhealthy():
			return nil, m.sentence("is down")
		case q.slow(m.state):
			return nil, m.sentence("is in slow start")
		default:
			counted = append(counted, m)
		}
	}
	return counted, ""
}

func (m *member) sentence(predicate string) string {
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
	for _, t := range s.tiers {
		r, ok := t.picker.(ranking)
		if !ok {
			break
		}
		// Not bounded, since l's own endpoint may be overloaded by its surplus.
		if home := r.first(&q, false); home != nil {
			return home != l.endpoint && home == r.first(&q, !s.Strict)
		}
	}
	return false
}
