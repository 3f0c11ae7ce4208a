package evict

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// roundPause is the time between two rounds. It lets the moved clients connect again and be counted at their new endpoint.
	roundPause = 5 * time.Second
	// maxRounds ends a rebalance by hand. One round is enough with least_conn and hash. With other policies, some clients return to an endpoint that has too many.
	maxRounds = 10
	// maxIdle ends a rebalance by hand in which no client can move. For automatic rebalancing it is the longest interval between two searches.
	maxIdle = time.Minute
)

// rounds is the progress of a rebalance, which moves the surplus of the endpoints, waits, and looks again.
type rounds struct {
	Count    int           `json:"count,omitempty"`
	Interval time.Duration `json:"interval,omitempty"` // Between two closes, as in the first round.
	Idle     time.Duration `json:"idle,omitempty"`     // Since the latest close, without pauses.
	Open     bool          `json:"open,omitempty"`     // A round has begun and has connections left.
}

// planRebalance updates a rebalance from the surplus of its endpoints. It returns how many connections a scan is to select at each of them, or nil if no scan is
// needed.
func (m *move) planRebalance(path DataPath, now time.Time) (quota map[string]int) {
	upstream, automatic := m.goal.Rebalance.Upstream, m.goal.Rebalance.Rate > 0
	var waitsFor string
	if m.surplus, waitsFor = path.Surplus(upstream, false); m.paused != "" {
		return nil
	}
	if waitsFor != "" {
		m.pause(waitsFor)
		return nil
	}
	if m.Rounds.Open && m.stale && len(m.surplus) > 0 {
		return m.surplus // The round goes on after a reload or an upgrade, even if the surplus is below the threshold by now.
	}
	if m.Rounds.Open = len(m.lanes) > 0; m.Rounds.Open {
		return nil
	}
	first := !automatic && m.scanned.IsZero() && m.Rounds.Count == 0
	if !first && (m.Rounds.Idle < roundPause || now.Sub(m.scanned) < m.backoff) {
		return nil
	}
	if m.done = !automatic && (m.Rounds.Count >= maxRounds || m.Rounds.Idle >= maxIdle); m.done {
		return nil
	}
	if quota, _ = path.Surplus(upstream, true); len(quota) == 0 {
		return nil
	}
	return quota
}

// pause pauses all lanes.
func (m *move) pause(why string) {
	m.paused = why
	for _, l := range m.lanes {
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
func (m *move) beginRound(candidates []candidate, quota map[string]int, now time.Time) {
	slices.SortFunc(candidates, func(a, b candidate) int { // A stable sort of a million would take seconds.
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.since, a.since), cmp.Compare(a.found, b.found))
	})
	rate, limit := m.goal.Rebalance.Rate, len(candidates)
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
	m.lanes, m.stale, m.scanned = nil, false, now
	if len(queue) == 0 {
		m.Rounds.Open, m.backoff = false, min(max(2*m.backoff, roundPause), maxIdle)
		return
	}
	if rate > 0 {
		m.Rounds.Interval = time.Second / time.Duration(rate)
	}
	if !m.Rounds.Open {
		m.Rounds.Count++
	}
	m.Rounds.Interval = cmp.Or(m.Rounds.Interval, max(m.Over, time.Second)/time.Duration(len(queue)))
	m.Rounds.Open, m.Rounds.Idle, m.backoff = true, 0, 0
	m.lanes = []*lane{{destination: m.goal.Rebalance.Upstream, queue: queue, interval: m.Rounds.Interval}}
}
