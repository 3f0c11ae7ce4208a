package balancer

import (
	"math/rand/v2"
	"sync/atomic"
)

// leastConn takes the candidate whose (connections + 1) / weight is lowest.
type leastConn struct {
	candidates []candidate
	turns      *atomic.Uint64 // counts the picks, so that the candidates take turns at winning a tie
}

func (l *leastConn) pick(q query) *endpointState {
	preferred := l.candidates[l.turns.Add(1)%uint64(len(l.candidates))]
	for {
		e, active := l.lowest(&q, preferred)
		if e == nil {
			return nil
		}
		// If another pick changed the count in between, choose again, so that concurrent picks spread.
		if !e.active.CompareAndSwap(active, active+1) {
			continue
		}
		if q.confirmOrRelease(e) {
			return e
		}
	}
}

// lowest returns the least loaded available candidate and its number of connections, or nil. preferred wins a tie. Other ties are broken at
// random, so that the turns of an unavailable candidate do not all go to its neighbour.
func (l *leastConn) lowest(q *query, preferred candidate) (*endpointState, int64) {
	var best candidate
	var bestActive int64
	if active := preferred.endpoint.active.Load(); q.available(preferred.endpoint, active) {
		best = preferred
		bestActive = active
	}
	ties := uint32(1)
	for _, c := range l.candidates {
		active := c.endpoint.active.Load()
		if c.endpoint == preferred.endpoint || !q.available(c.endpoint, active) {
			continue
		}
		// Each load is multiplied by the other's weight, which saves dividing it by its own.
		load := uint64(active+1) * uint64(best.weight)
		bestLoad := uint64(bestActive+1) * uint64(c.weight)
		switch {
		case best.endpoint == nil || load < bestLoad:
			best = c
			bestActive = active
			ties = 1
		case load == bestLoad && best.endpoint != preferred.endpoint:
			ties++
			if rand.Uint32N(ties) == 0 {
				best = c
				bestActive = active
			}
		}
	}
	return best.endpoint, bestActive
}
