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
	// maxRounds ends a manual rebalance. One round is enough with least_conn and hash. With other policies, some clients return to an endpoint that has too many.
	maxRounds = 10
	// maxIdle ends a manual rebalance in which no client can be evicted. It also limits the backoff between two scans.
	maxIdle = time.Minute
)

// These are the values for applyThreshold in [DataPath].Surplus. The threshold is the configured tolerance above an endpoint's fair share.
const (
	withThreshold    = true
	withoutThreshold = false
)

// rounds is the progress of a rebalance. Each round scans for the connections that endpoints have above their fair share (the surplus),
// queues them, and evicts them at an even pace.
type rounds struct {
	Count    int           `json:"count,omitempty"`
	Interval time.Duration `json:"interval,omitempty"` // The time between two evicted clients.
	Idle     time.Duration `json:"idle,omitempty"`     // The unpaused time since the latest round ended.
	Open     bool          `json:"open,omitempty"`     // A round has begun and has connections left.
}

// planRebalance updates a rebalance from the surplus of its endpoints. It returns how many connections a scan is to select at each of them, or nil if no scan is
// needed. A new round begins once the previous one has no connections left and its pause is over, if an endpoint then exceeds the threshold.
func (e *eviction) planRebalance(path DataPath, now time.Time) (quota map[string]int) {
	upstream := e.goal.Rebalance.Upstream
	surplus, waitsFor := path.Surplus(upstream, withoutThreshold)
	e.surplus = surplus
	if e.paused != "" {
		return nil
	}
	if waitsFor != "" {
		e.pause(waitsFor)
		return nil
	}

	// A round goes on after a reload or an upgrade, even if the surplus is below the threshold by now.
	roundInterrupted := e.Rounds.Open && e.queuesOutdated
	if roundInterrupted && len(surplus) > 0 {
		return surplus
	}
	e.Rounds.Open = len(e.queues) > 0
	if e.Rounds.Open || !e.isRoundDue(now) {
		return nil
	}
	e.done = e.hasRebalancedEnough()
	if e.done {
		return nil
	}
	quota, _ = path.Surplus(upstream, withThreshold)
	if len(quota) == 0 {
		return nil
	}
	return quota
}

// isAutomatic reports whether a rebalance comes from the configuration, and not from an operator's command.
func (e *eviction) isAutomatic() bool { return e.goal.Rebalance.Rate > 0 }

// isRoundDue reports whether the next round of a rebalance may begin. The first round of a manual one begins at once.
func (e *eviction) isRoundDue(now time.Time) bool {
	isFirstRound := e.lastScan.IsZero() && e.Rounds.Count == 0
	if isFirstRound && !e.isAutomatic() {
		return true
	}
	clientsHaveSettled := e.Rounds.Idle >= roundPause
	backoffIsOver := now.Sub(e.lastScan) >= e.scanBackoff
	return clientsHaveSettled && backoffIsOver
}

// hasRebalancedEnough reports whether a manual rebalance has had all its rounds, or has long found no client to evict. An automatic one never ends.
func (e *eviction) hasRebalancedEnough() bool {
	if e.isAutomatic() {
		return false
	}
	// A forced rebalance evicts even clients that cannot return. Further rounds would then find a surplus until nobody is left.
	if e.goal.Forced && e.Rounds.Count > 0 {
		return true
	}
	return e.Rounds.Count >= maxRounds || e.Rounds.Idle >= maxIdle
}

// pause pauses the eviction and its queues.
func (e *eviction) pause(why string) {
	e.paused = why
	for _, q := range e.queues {
		q.paused = why
	}
}

// candidate is a connection that a rebalance may close.
type candidate struct {
	conn      served.Conn
	endpoint  string
	rank      int   // See rankOf.
	since     int64 // Nanoseconds since the epoch.
	scanOrder int   // Its position in the scan, which decides between equal ones.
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

// beginRound queues the candidates that are to leave. If there are none, it backs off before the next scan.
func (e *eviction) beginRound(candidates []candidate, quota map[string]int, now time.Time) {
	limit := len(candidates)
	if e.isAutomatic() {
		limit = e.goal.Rebalance.Rate * int(roundPause/time.Second)
	}
	leavers := chooseLeavers(candidates, quota, limit)
	e.queuesOutdated = false
	e.lastScan = now
	if len(leavers) == 0 {
		e.queues = nil
		e.Rounds.Open = false
		e.extendBackoff(roundPause, maxIdle)
		return
	}
	if continuesRound := e.Rounds.Open; !continuesRound {
		e.Rounds.Count++
	}
	e.Rounds.Open = true
	e.Rounds.Idle = 0
	e.Rounds.Interval = e.roundInterval(len(leavers))
	e.scanBackoff = 0
	e.queues = []*queue{{destination: e.goal.Rebalance.Upstream, pending: leavers, interval: e.Rounds.Interval}}
}

// chooseLeavers returns at most limit connections, and of each endpoint at most its quota. It chooses by rank, and of each rank the newest.
func chooseLeavers(candidates []candidate, quota map[string]int, limit int) (leavers []served.Conn) {
	slices.SortFunc(candidates, func(a, b candidate) int { // A stable sort of a million would take seconds.
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.since, a.since), cmp.Compare(a.scanOrder, b.scanOrder))
	})
	quota = maps.Clone(quota)
	for _, c := range candidates {
		if quota[c.endpoint] > 0 && len(leavers) < limit {
			quota[c.endpoint]--
			leavers = append(leavers, c.conn)
		}
	}
	return leavers
}

// roundInterval returns the time between two evicted clients. An automatic rebalance has a rate. A manual one spreads its first round over
// the time that the operator has given, and keeps that pace in later rounds.
func (e *eviction) roundInterval(queued int) time.Duration {
	interval := e.Rounds.Interval
	if e.isAutomatic() {
		interval = time.Second / time.Duration(e.goal.Rebalance.Rate)
	}
	if interval != 0 {
		return interval
	}
	return max(e.Over, time.Second) / time.Duration(queued)
}
