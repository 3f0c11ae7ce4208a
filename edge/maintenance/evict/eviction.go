package evict

import (
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// A goal that is not met although its queue is empty has connections that were still being set up, or that are slow to close. They are searched for at
	// intervals between these two.
	minRescan = time.Second
	maxRescan = 16 * time.Second
	// pausedRescan is how often the queue of a paused eviction is renewed, because its clients may leave by themselves.
	pausedRescan = time.Minute
)

// Progress is how far an eviction is. Its JSON is part of the handover state.
type Progress struct {
	Began     time.Time     `json:"began"`
	Over      time.Duration `json:"over"`
	Remaining time.Duration `json:"remaining"`          // It stands still during a pause.
	Overtime  time.Duration `json:"overtime,omitempty"` // Since Remaining has reached 0, without pauses.
	Closed    int           `json:"closed"`
	Results   LiveStats     `json:"live,omitzero"` // The results of its live moves.
	Rounds    rounds        `json:"rounds,omitzero"`
}

// Status describes an eviction.
type Status struct {
	Goal
	Progress
	Queued   int      // Connections that wait for their turn.
	Assigned int      // Closed connections whose client id came from their endpoint.
	Paused   string   // Why it is paused, or "".
	Waiting  []string // The upstreams for which it is paused.
	WaitsFor string   // Why it takes longer than its time although it is not paused, or "".
	Losing   bool     // It is paused because sessions are being lost.
	Done     bool     // A share or a rebalance needs nothing more. The other goals end when the state does not have them any more.
}

// eviction is the work on one goal.
type eviction struct {
	goal Goal
	Progress
	lanes    []*lane
	sample   *sample // Nil unless it pauses for lost sessions.
	losing   string  // Why the sample pauses it, or "".
	paused   string  // Why the whole eviction is paused, or "".
	assigned int
	done     bool

	moveTimes [4]time.Duration // How long its latest live moves have taken, the newest first.

	stale     bool          // The queues may lack connections.
	scanned   time.Time     // Zero before the first scan.
	seen      int           // The goal's number of connections at that time.
	unsettled bool          // That scan met connections that were older than the goal and had no endpoint yet.
	backoff   time.Duration // The time until the next scan for connections that the previous one has not found.

	surplus map[string]int // During a rebalance, by how many connections each endpoint exceeds its fair share.
}

func (e *eviction) queued() (n int) {
	for _, l := range e.lanes {
		n += l.size()
	}
	return n
}

// laneTo returns the lane to an upstream, or nil if no connection is queued for it.
func (e *eviction) laneTo(destination string) *lane {
	if i := slices.IndexFunc(e.lanes, func(l *lane) bool { return l.destination == destination }); i >= 0 {
		return e.lanes[i]
	}
	return nil
}

// hasTimeToMove reports whether a live move that begins after a delay can be expected to end before the deadline. It judges by the fastest of the latest
// moves, because a single slow one must not end all attempts.
func (e *eviction) hasTimeToMove(delay time.Duration) bool {
	if !e.goal.hasDeadline() {
		return true
	}
	untilDeadline := e.Remaining + e.goal.Overtime - e.Overtime
	needed := max(slices.Min(e.moveTimes[:]), minMoveTime)
	return untilDeadline-delay > needed
}

// noteMoveTime remembers how long a live move has taken, and forgets the oldest time.
func (e *eviction) noteMoveTime(took time.Duration) {
	copy(e.moveTimes[1:], e.moveTimes[:])
	e.moveTimes[0] = took
}

// isPastDeadline reports whether an eviction has used up both its time and its overtime.
func (e *eviction) isPastDeadline() bool {
	return e.goal.hasDeadline() && e.Overtime >= e.goal.Overtime
}

// sampleFor returns the sample to which the clients that go to an upstream belong, or nil.
func (e *eviction) sampleFor(destination string) *sample {
	if destination != e.goal.Cluster {
		return nil
	}
	return e.sample
}

// elapse lets time pass for everything that is not paused. An eviction with lanes has as much time left as its slowest lane.
func (e *eviction) elapse(d time.Duration) {
	if e.goal.hasDeadline() && !e.standsStill() {
		e.Overtime += max(d-e.Remaining, 0)
	}
	if len(e.lanes) > 0 {
		e.elapseLanes(d)
		return
	}
	if e.paused == "" {
		e.Remaining = max(e.Remaining-d, 0)
		e.Rounds.Idle += d
	}
}

func (e *eviction) elapseLanes(d time.Duration) {
	e.Remaining = 0
	for _, l := range e.lanes {
		// A lane that has had to wait for its live moves does not catch up, which would be faster than the operator has asked for.
		delayed := len(l.waiting) > 0 && !e.goal.hasDeadline()
		if l.paused == "" && !delayed {
			l.wait -= d
		}
		e.Remaining = max(e.Remaining, l.remaining())
	}
}

// standsStill reports whether all lanes of an eviction are paused or, if it has none, whether the eviction itself is.
func (e *eviction) standsStill() bool {
	if len(e.lanes) == 0 {
		return e.paused != ""
	}
	return !e.running()
}

// running reports whether a lane is closing connections.
func (e *eviction) running() bool {
	return slices.ContainsFunc(e.lanes, func(l *lane) bool { return l.paused == "" })
}

// mayScanDuringUpgrade reports whether the connections of a goal are searched for although this process sees only some of them. That is so for
// the first scan, and for the goals that the guard may let go on.
func (e *eviction) mayScanDuringUpgrade() bool {
	isFirstScan := e.scanned.IsZero()
	return isFirstScan || e.goal.unconditional() || e.goal.ByHand
}

// needsScan reports whether the connections of a goal other than a rebalance have to be searched for now.
func (e *eviction) needsScan(now time.Time) bool {
	if e.stale {
		return true
	}
	sinceScan := now.Sub(e.scanned)
	hasQueue := len(e.lanes) > 0
	gotNewClients := e.goal.Connections > e.seen // A failing endpoint gets new clients while there is no other.
	switch {
	case hasQueue && !e.running():
		return sinceScan >= pausedRescan
	case gotNewClients:
		return sinceScan >= minRescan
	case hasQueue:
		return e.hasOnlyRetries() && sinceScan >= pausedRescan
	}
	mayHaveMissedSome := e.goal.Connections > 0 || e.unsettled
	return mayHaveMissedSome && sinceScan >= e.backoff
}

// hasOnlyRetries reports whether all queued connections wait for the next attempt after a failed live move.
func (e *eviction) hasOnlyRetries() bool {
	return !slices.ContainsFunc(e.lanes, func(l *lane) bool { return l.size() > len(l.retries) })
}

// hasNothingLeft reports whether nothing is queued, and the latest scan is known to have missed no connection.
func (e *eviction) hasNothingLeft() bool {
	scanIsComplete := !e.unsettled && !e.stale
	return len(e.lanes) == 0 && scanIsComplete
}

// refill replaces the queues by the connections that a scan has found, by destination. Each lane keeps the time that it has left.
func (e *eviction) refill(found map[string][]served.Conn, now time.Time) {
	var lanes []*lane
	for destination, queue := range found {
		l := &lane{destination: destination, queue: queue}
		remaining := e.Remaining
		if before := e.laneTo(destination); before != nil {
			l.wait = before.wait
			remaining = before.remaining()
		}
		l.spread(remaining)
		lanes = append(lanes, l)
	}
	slices.SortFunc(lanes, func(a, b *lane) int { return strings.Compare(a.destination, b.destination) })
	e.lanes = lanes
	if len(found) > 0 {
		e.backoff = minRescan
	} else {
		e.extendBackoff(minRescan, maxRescan)
	}
	e.stale = false
	e.scanned = now
	e.seen = e.goal.Connections
}

// extendBackoff doubles the time until the next scan, within bounds.
func (e *eviction) extendBackoff(shortest, longest time.Duration) {
	e.backoff = min(max(2*e.backoff, shortest), longest)
}

// waitsForSetup reports whether a reroute has to wait for a connection that is still being set up. One that was accepted before the share
// changed may end up in the old upstream, and no counter of a pool would show that.
func (e *eviction) waitsForSetup(info *served.Info) bool {
	if e.goal.Reason != reason.Rerouted || info.State != served.Connecting {
		return false
	}
	acceptedAfterChange := info.Since.After(e.Began)
	return e.goal.Reroute.Concerns(info.Listener) && !acceptedAfterChange
}

func (e *eviction) status() Status {
	s := Status{Goal: e.goal, Progress: e.Progress, Queued: e.queued(), Assigned: e.assigned, Paused: e.paused, Done: e.done}
	for _, l := range e.lanes {
		if l.paused == "" {
			continue
		}
		s.Paused = l.paused
		s.Waiting = append(s.Waiting, l.destination)
		if l.paused == e.losing {
			s.Losing = true
		}
	}
	return s
}
