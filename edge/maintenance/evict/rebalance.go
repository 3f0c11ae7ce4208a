package evict

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// roundPause is the time between two rounds. It lets the evicted clients connect again and be counted at their new endpoint.
	roundPause = 5 * time.Second
	// maxRounds ends a rebalance by hand. One round is enough with least_conn and hash. With other policies, some clients return to an endpoint that has too many.
	maxRounds = 10
	// maxIdle ends a rebalance by hand in which no client can be evicted. For automatic rebalancing it is the longest interval between two searches.
	maxIdle = time.Minute
)

// rounds is the progress of a rebalance, which evicts the surplus of the endpoints, waits, and looks again.
type rounds struct {
	Count    int           `json:"count,omitempty"`
	Interval time.Duration `json:"interval,omitempty"` // Between two closes, as in the first round.
	Idle     time.Duration `json:"idle,omitempty"`     // Since the latest close, without pauses.
	Open     bool          `json:"open,omitempty"`     // A round has begun and has connections left.
}

// planRebalance updates a rebalance from the surplus of its endpoints. It returns how many connections a scan is to select at each of them, or nil if no scan is
// needed.
func (e *eviction) planRebalance(path DataPath, now time.Time) (quota map[string]int) {
	upstream, automatic := e.goal.Rebalance.Upstream, e.goal.Rebalance.Rate > 0
	var waitsFor string
	if e.surplus, waitsFor = path.Surplus(upstream, false); e.paused != "" {
		return nil
	}
	if waitsFor != "" {
		e.pause(waitsFor)
		return nil
	}
	if e.Rounds.Open && e.stale && len(e.surplus) > 0 {
		return e.surplus // The round goes on after a reload or an upgrade, even if the surplus is below the threshold by now.
	}
	if e.Rounds.Open = len(e.lanes) > 0; e.Rounds.Open {
		return nil
	}
	first := !automatic && e.scanned.IsZero() && e.Rounds.Count == 0
	if !first && (e.Rounds.Idle < roundPause || now.Sub(e.scanned) < e.backoff) {
		return nil
	}
	if e.done = !automatic && (e.Rounds.Count >= maxRounds || e.Rounds.Idle >= maxIdle); e.done {
		return nil
	}
	if quota, _ = path.Surplus(upstream, true); len(quota) == 0 {
		return nil
	}
	return quota
}

// pause pauses all lanes.
func (e *eviction) pause(why string) {
	e.paused = why
	for _, l := range e.lanes {
		l.paused = why
	}
}

// candidate is a connection that a rebalance may close.
type candidate struct {
	conn     served.Conn
	endpoint string
	rank     int   // See rankOf.
	since    int64 // Nanoseconds since the epoch.
	found    int   // Its position in the scan, which decides between equal ones.
}

// rankOf says which clients leave first: those that can move live, and of each kind those without a session to lose.
func rankOf(movable, persistent bool) (rank int) {
	if !movable {
		rank += 2
	}
	if persistent {
		rank++
	}
	return rank
}

// beginRound queues at most the quota of each endpoint, by rank, and of each rank the newest.
func (e *eviction) beginRound(candidates []candidate, quota map[string]int, now time.Time) {
	slices.SortFunc(candidates, func(a, b candidate) int { // A stable sort of a million would take seconds.
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.since, a.since), cmp.Compare(a.found, b.found))
	})
	rate, limit := e.goal.Rebalance.Rate, len(candidates)
	if rate > 0 {
		limit = rate * int(roundPause/time.Second)
	}
	var queue []served.Conn
	quota = maps.Clone(quota)
	for _, c := range candidates {
		if quota[c.endpoint] > 0 && len(queue) < limit {
			quota[c.endpoint]--
			queue = append(queue, c.conn)
		}
	}
	e.lanes, e.stale, e.scanned = nil, false, now
	if len(queue) == 0 {
		e.Rounds.Open, e.backoff = false, min(max(2*e.backoff, roundPause), maxIdle)
		return
	}
	if rate > 0 {
		e.Rounds.Interval = time.Second / time.Duration(rate)
	}
	if !e.Rounds.Open {
		e.Rounds.Count++
	}
	e.Rounds.Interval = cmp.Or(e.Rounds.Interval, max(e.Over, time.Second)/time.Duration(len(queue)))
	e.Rounds.Open, e.Rounds.Idle, e.backoff = true, 0, 0
	e.lanes = []*lane{{destination: e.goal.Rebalance.Upstream, queue: queue, interval: e.Rounds.Interval}}
}
