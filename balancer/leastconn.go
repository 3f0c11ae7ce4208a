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
		if e.active.CompareAndSwap(active, active+1) && q.keep(e) {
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
		best, bestActive = first, active
	}
	equals := uint32(1)
	for _, c := range l.candidates {
		active := c.endpoint.active.Load()
		if c.endpoint == first.endpoint || !q.available(c.endpoint, active) {
			continue
		}
		load, lowest := uint64(active+1)*uint64(best.weight), uint64(bestActive+1)*uint64(c.weight)
		switch {
		case best.endpoint == nil || load < lowest:
			best, bestActive, equals = c, active, 1
		case load == lowest && best.endpoint != first.endpoint:
			equals++
			if rand.Uint32N(equals) == 0 {
				best, bestActive = c, active
			}
		}
	}
	return best.endpoint, bestActive
}
