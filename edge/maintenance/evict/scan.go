package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// search collects the connections of one eviction during a scan.
type search struct {
	*eviction
	found map[string][]served.Conn // By destination.

	quota      map[string]int // Of a rebalance, by endpoint.
	live       bool           // Its upstream moves clients live.
	candidates []candidate
}

// scan visits all connections once, for all evictions that need it.
func (r *Reconciler) scan(searches []*search, now time.Time) {
	// The drain of a host has a goal for each of its endpoints. A connection is compared only with that of its own.
	byEndpoint := make(map[string][]*search)
	var others []*search
	for _, s := range searches {
		s.unsettled = false
		if address := s.goal.Place.Address; address != "" {
			byEndpoint[address] = append(byEndpoint[address], s)
		} else {
			others = append(others, s)
		}
	}
	var info served.Info
	for c := range r.path.Conns() {
		info = c.Info()
		for _, s := range byEndpoint[info.Endpoint] {
			s.consider(c, &info)
		}
		for _, s := range others {
			s.consider(c, &info)
		}
	}
	for _, s := range searches {
		if s.goal.Rebalance != nil {
			s.beginRound(s.candidates, s.quota, now)
			continue
		}
		s.refill(s.found, now)
		for _, l := range s.lanes { // Connections are listed by age, and neighbours often belong to one site or application.
			r.random.Shuffle(len(l.queue), func(i, j int) { l.queue[i], l.queue[j] = l.queue[j], l.queue[i] })
		}
	}
}

func (s *search) consider(c served.Conn, info *served.Info) {
	if s.goal.Rebalance != nil && s.quota[info.Endpoint] == 0 {
		return
	}
	destination, selected := s.goal.selects(c, info)
	switch {
	case !selected:
		s.unsettled = s.unsettled || s.waitsForSetup(info)
	case s.goal.Rebalance != nil:
		rank := rankOf(s.live && ownObstacle(c) == "", info.Persistent)
		s.candidates = append(s.candidates, candidate{c, info.Endpoint, rank, info.Since.UnixNano(), len(s.candidates)})
	default:
		if s.found == nil {
			s.found = make(map[string][]served.Conn)
		}
		s.found[destination] = append(s.found[destination], c)
	}
}
