package evict

import (
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// A goal can be unmet although its queues are empty, because connections were still being set up or are slow to close. The scan for
	// them is repeated with a backoff from minRescan to maxRescan.
	minRescan = time.Second
	maxRescan = 16 * time.Second
	// pausedRescan is how often the queue of a paused eviction is renewed, because its clients may leave by themselves.
	pausedRescan = time.Minute
)

// Progress is how far an eviction is. Its JSON is part of the handover state.
type Progress struct {
	Began     time.Time     `json:"began"`
	Over      time.Duration `json:"over"`               // The planned duration: Goal.Time when the eviction began.
	Remaining time.Duration `json:"remaining"`          // What is left of Over. It stands still during a pause.
	Overtime  time.Duration `json:"overtime,omitempty"` // The unpaused time since Remaining reached 0. Goal.Overtime is its limit.
	Closed    int           `json:"closed"`
	Results   LiveStats     `json:"live,omitzero"`   // The results of its live moves.
	Rounds    rounds        `json:"rounds,omitzero"` // A rebalance evicts in rounds, with pauses between them.
}

// Status describes an eviction.
type Status struct {
	Goal
	Progress
	Queued   int      // Connections that wait for their turn.
	Assigned int      // Closed connections with a broker-assigned client id. They may evade a ban of that id.
	Paused   string   // Why it is paused, or "".
	Waiting  []string // The upstreams for which it is paused.
	WaitsFor string   // Why it takes longer than its time although it is not paused, or "".
	Losing   bool     // It is paused because sessions are being lost.
	Done     bool     // A reroute or a rebalance has finished. Other evictions run until the caller drops their goal.
}

// eviction is the work on one [Goal]. A scan finds the connections that have to leave, and puts them in one paced queue for each
// destination upstream. At its turn, a connection is closed, or moved live: switched to another node while its client stays connected.
// [Reconciler.guard] pauses a queue while its clients would have nowhere to go.
type eviction struct {
	goal Goal
	Progress
	queues            []*queue
	sessionMonitor    *sessionMonitor // Nil if lost sessions cannot pause the eviction.
	sessionLossReason string          // Why lost sessions pause it, or "".
	paused            string          // Why the whole eviction is paused, or "".
	assigned          int
	done              bool

	moveTimes [4]time.Duration // How long its latest live moves have taken, the newest first.

	queuesOutdated bool          // The queues may lack connections.
	lastScan       time.Time     // Zero before the first scan.
	connsAtScan    int           // The goal's number of connections at that time.
	awaitsSetup    bool          // That scan missed connections that are older than the goal: they had no endpoint, or were in the previous process.
	scanBackoff    time.Duration // The time until the next scan for missed connections.

	surplus map[string]int // During a rebalance, by how many connections each endpoint exceeds its fair share.
}

func (e *eviction) queued() (n int) {
	for _, q := range e.queues {
		n += q.size()
	}
	return n
}

// queueTo returns the queue to an upstream, or nil if no connection is queued for it.
func (e *eviction) queueTo(destination string) *queue {
	if i := slices.IndexFunc(e.queues, func(q *queue) bool { return q.destination == destination }); i >= 0 {
		return e.queues[i]
	}
	return nil
}

// hasTimeToMove reports whether a live move that begins after a delay should end before the deadline. It assumes the fastest recent
// time, because a single slow move must not end all attempts.
func (e *eviction) hasTimeToMove(delay time.Duration) bool {
	if !e.goal.hasDeadline() {
		return true
	}
	overtimeAllowed, overtimeUsed := e.goal.Overtime, e.Overtime
	untilDeadline := e.Remaining + overtimeAllowed - overtimeUsed
	fastest := slices.Min(e.moveTimes[:]) // 0 until moveTimes is full.
	needed := max(fastest, minMoveTime)
	return untilDeadline-delay > needed
}

func (e *eviction) recordMoveTime(took time.Duration) {
	copy(e.moveTimes[1:], e.moveTimes[:])
	e.moveTimes[0] = took
}

// isPastDeadline reports whether an eviction has used up its overtime. Only an eviction from a node that is about to stop has a deadline.
func (e *eviction) isPastDeadline() bool {
	return e.goal.hasDeadline() && e.Overtime >= e.goal.Overtime
}

// monitorFor returns the session monitor for the clients that go to an upstream, or nil. Goal.Cluster names the only upstream in which
// they are expected to find their sessions.
func (e *eviction) monitorFor(destination string) *sessionMonitor {
	if destination != e.goal.Cluster {
		return nil
	}
	return e.sessionMonitor
}

// elapse advances the schedule of everything that is not paused by d. An eviction with queues has as much time left as its slowest queue.
func (e *eviction) elapse(d time.Duration) {
	if e.goal.hasDeadline() && !e.isFullyPaused() {
		e.Overtime += max(d-e.Remaining, 0)
	}
	if len(e.queues) > 0 {
		e.elapseQueues(d)
		return
	}
	if e.paused == "" {
		e.Remaining = max(e.Remaining-d, 0)
		e.Rounds.Idle += d
	}
}

func (e *eviction) elapseQueues(d time.Duration) {
	e.Remaining = 0
	for _, q := range e.queues {
		// Stop the queue's clock while clients wait for other live moves to finish. Otherwise overdue turns would follow in a burst.
		blockedByMoves := len(q.waiting) > 0 && !e.goal.hasDeadline()
		if q.paused == "" && !blockedByMoves {
			q.untilNextTurn -= d
		}
		e.Remaining = max(e.Remaining, q.timeLeft())
	}
}

// isFullyPaused reports whether all queues of an eviction are paused or, if it has none, whether the eviction itself is.
func (e *eviction) isFullyPaused() bool {
	if len(e.queues) == 0 {
		return e.paused != ""
	}
	return !e.running()
}

// running reports whether a queue is closing connections.
func (e *eviction) running() bool {
	return slices.ContainsFunc(e.queues, func(q *queue) bool { return q.paused == "" })
}

// mayScanDuringUpgrade reports whether to scan while an upgrade splits the connections between two processes. Most evictions are paused
// then, and need no rescan.
func (e *eviction) mayScanDuringUpgrade() bool {
	isFirstScan := e.lastScan.IsZero()
	neverPauses := e.goal.unconditional() // For example, a kick or a shutdown.
	isManualDrain := e.goal.ByHand        // It does not pause if the operator has drained all endpoints.
	return isFirstScan || neverPauses || isManualDrain
}

// needsScan reports whether a scan is due. It does not apply to rebalances.
func (e *eviction) needsScan(now time.Time) bool {
	if e.queuesOutdated {
		return true
	}
	sinceScan := now.Sub(e.lastScan)
	hasQueue := len(e.queues) > 0
	gotNewClients := e.goal.Connections > e.connsAtScan // A failing endpoint gets new clients while there is no other.
	switch {
	case hasQueue && !e.running():
		return sinceScan >= pausedRescan
	case gotNewClients:
		return sinceScan >= minRescan
	case hasQueue:
		return e.hasOnlyRetries() && sinceScan >= pausedRescan
	}
	mayHaveMissedSome := e.goal.Connections > 0 || e.awaitsSetup
	return mayHaveMissedSome && sinceScan >= e.scanBackoff
}

// hasOnlyRetries reports whether all queued connections wait to retry a failed or postponed live move.
func (e *eviction) hasOnlyRetries() bool {
	return !slices.ContainsFunc(e.queues, func(q *queue) bool { return q.size() > len(q.retries) })
}

// hasNothingLeft reports whether nothing is queued, and the latest scan is known to have missed no connection.
func (e *eviction) hasNothingLeft() bool {
	scanIsComplete := !e.awaitsSetup && !e.queuesOutdated
	return len(e.queues) == 0 && scanIsComplete
}

// refill replaces the queues by the connections that a scan has found, by destination. Each queue keeps the time that it has left.
func (e *eviction) refill(found map[string][]served.Conn, now time.Time) {
	var queues []*queue
	for destination, conns := range found {
		q := &queue{destination: destination, pending: conns}
		remaining := e.Remaining
		if before := e.queueTo(destination); before != nil {
			q.untilNextTurn = before.untilNextTurn
			remaining = before.timeLeft()
		}
		q.spreadOver(remaining)
		queues = append(queues, q)
	}
	slices.SortFunc(queues, func(a, b *queue) int { return strings.Compare(a.destination, b.destination) })
	e.queues = queues
	if len(found) > 0 {
		e.scanBackoff = minRescan
	} else {
		e.extendBackoff(minRescan, maxRescan)
	}
	e.queuesOutdated = false
	e.lastScan = now
	e.connsAtScan = e.goal.Connections
}

func (e *eviction) extendBackoff(shortest, longest time.Duration) {
	e.scanBackoff = min(max(2*e.scanBackoff, shortest), longest)
}

// waitsForSetup reports whether a reroute has to wait for a connection that is still being set up. A connection accepted before the
// route's share changed may end up in the old upstream, and no counter of a pool would show that.
func (e *eviction) waitsForSetup(info *served.Info) bool {
	if e.goal.Reason != reason.Rerouted || info.State != served.Connecting {
		return false
	}
	acceptedAfterChange := info.Since.After(e.Began)
	return e.goal.Reroute.Concerns(info.Listener) && !acceptedAfterChange
}

func (e *eviction) status() Status {
	s := Status{Goal: e.goal, Progress: e.Progress, Queued: e.queued(), Assigned: e.assigned, Paused: e.paused, Done: e.done}
	for _, q := range e.queues {
		if q.paused == "" {
			continue
		}
		s.Paused = q.paused
		s.Waiting = append(s.Waiting, q.destination)
		if q.paused == e.sessionLossReason {
			s.Losing = true
		}
	}
	return s
}
