package balancer

import (
	"math/rand/v2"
	"sync/atomic"
)

// leastConn takes the candidate whose (connections + 1) / weight is lowest.
type leastConn struct {
	candidates []candidate
	turns      *atomic.Uint64
}

func (l *leastConn) pick(q query) *endpointState {
	first := l.candidates[l.turns.Add(1)%uint64(len(l.candidates))]
	for {
		e, active := l.lowest(&q, first)
		if e == nil {
			return nil
		}
		// If another pick changed the count in between, choose again, so that concurrent picks spread.
		if !e.active.CompareAndSwap(active, active+1) {
			continue
		}
		if q.keep(e) {
			return e
		}
	}
}

// lowest returns the candidate to take and its number of connections. Among equals, first wins, so that they take turns. If first is not
// among them, the choice is random, so that the turns of an unavailable candidate do not all go to its neighbour.
func (l *leastConn) lowest(q *query, first candidate) (*endpointState, int64) {
	var best candidate
	var bestActive int64
	if active := first.endpoint.active.Load(); q.available(first.endpoint, active) {
		best = first
		bestActive = active
	}
	equals := uint32(1)
	for _, c := range l.candidates {
		active := c.endpoint.active.Load()
		if c.endpoint == first.endpoint || !q.available(c.endpoint, active) {
			continue
		}
		// Each load is multiplied by the other's weight, which saves dividing it by its own.
		load := uint64(active+1) * uint64(best.weight)
		bestLoad := uint64(bestActive+1) * uint64(c.weight)
		switch {
		case best.endpoint == nil || load < bestLoad:
			best = c
			bestActive = active
			equals = 1
		case load == bestLoad && best.endpoint != first.endpoint:
			equals++
			if rand.Uint32N(equals) == 0 {
				best = c
				bestActive = active
			}
		}
	}
	return best.endpoint, bestActive
}
