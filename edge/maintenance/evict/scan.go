package evict

import (
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// search collects the connections of one eviction during a scan. One scan over all connections serves several searches.
type search struct {
	*eviction
	found map[string][]served.Conn // By destination.

	// These are for a rebalance.
	quota      map[string]int // How many connections are to leave each endpoint.
	live       bool           // The upstream moves clients live.
	candidates []candidate
}

// planSearch returns the search that an eviction needs now, or nil. For a rebalance it also updates the progress.
func (r *Reconciler) planSearch(e *eviction, now time.Time) *search {
	if e.goal.Rebalance != nil {
		quota := e.planRebalance(r.dataPath, now)
		if quota == nil {
			return nil
		}
		return &search{eviction: e, quota: quota, live: r.dataPath.MovesLive(e.goal.Rebalance.Upstream)}
	}
	if r.conditions.Upgrading && !e.mayScanDuringUpgrade() {
		return nil
	}
	if !e.needsScan(now) {
		return nil
	}
	return &search{eviction: e}
}

// scan visits all connections once, for all evictions that need it.
func (r *Reconciler) scan(searches []*search, now time.Time) {
	// The drain of a host has a goal for each of its endpoints. A connection is compared only with the goals of its own endpoint.
	byEndpoint := make(map[string][]*search)
	var others []*search
	for _, s := range searches {
		s.awaitsSetup = s.goal.Reroute != nil && r.conditions.Arriving
		if address := s.goal.Place.Address; address != "" {
			byEndpoint[address] = append(byEndpoint[address], s)
		} else {
			others = append(others, s)
		}
	}
	var info served.Info
	for c := range r.dataPath.Conns() {
		info = c.Info()
		for _, s := range byEndpoint[info.Endpoint] {
			s.consider(c, &info)
		}
		for _, s := range others {
			s.consider(c, &info)
		}
	}
	for _, s := range searches {
		r.queueFound(s, now)
	}
}

// queueFound replaces the queues of an eviction by what its search has found.
func (r *Reconciler) queueFound(s *search, now time.Time) {
	if s.goal.Rebalance != nil {
		s.beginRound(s.candidates, s.quota, now)
		return
	}
	s.refill(s.found, now)
	for _, q := range s.queues { // Connections are listed by age, and neighbours often belong to one site or application.
		r.random.Shuffle(len(q.pending), func(i, j int) { q.pending[i], q.pending[j] = q.pending[j], q.pending[i] })
	}
}

// consider keeps a connection if the goal selects it. A rebalance looks only at the endpoints that have a quota.
func (s *search) consider(c served.Conn, info *served.Info) {
	isRebalance := s.goal.Rebalance != nil
	if isRebalance && s.quota[info.Endpoint] == 0 {
		return
	}
	destination, selected := s.goal.selects(c, info)
	if !selected {
		s.awaitsSetup = s.awaitsSetup || s.waitsForSetup(info)
		return
	}
	if isRebalance {
		s.addCandidate(c, info)
		return
	}
	if s.found == nil {
		s.found = make(map[string][]served.Conn)
	}
	s.found[destination] = append(s.found[destination], c)
}

func (s *search) addCandidate(c served.Conn, info *served.Info) {
	movable := s.live && lastingObstacle(c) == ""
	s.candidates = append(s.candidates, candidate{
		conn:      c,
		endpoint:  info.Endpoint,
		rank:      rankOf(movable, info.Persistent),
		since:     info.Since.UnixNano(),
		scanOrder: len(s.candidates),
	})
}
