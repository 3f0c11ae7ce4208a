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
	Results   LiveStats     `json:"live,omitzero"` // Of its live moves.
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

	moveTimes [4]time.Duration // Of its latest live moves.
	nextTrial time.Time        // While nobody can move live.

	stale     bool      // The queues may lack connections.
	scanned   time.Time // Zero before the first scan.
	seen      int       // The goal's number of connections at that time.
	unsettled bool      // That scan met connections that were older than the goal and had no endpoint yet.
	backoff   time.Duration

	surplus map[string]int // During a rebalance, by endpoint.
}

func (e *eviction) queued() (n int) {
	for _, l := range e.lanes {
		n += l.size()
	}
	return n
}

// laneTo returns nil if no connection is queued for an upstream.
func (e *eviction) laneTo(destination string) *lane {
	if i := slices.IndexFunc(e.lanes, func(l *lane) bool { return l.destination == destination }); i >= 0 {
		return e.lanes[i]
	}
	return nil
}

// hasTimeToMove reports whether a live move that begins after a delay can be expected to end before the deadline. It judges by the fastest of the latest
// moves, because a single slow one must not end all attempts.
func (e *eviction) hasTimeToMove(delay time.Duration) bool {
	left := e.Remaining + e.goal.Overtime - e.Overtime
	return !e.goal.hasDeadline() || left-delay > max(slices.Min(e.moveTimes[:]), minMoveTime)
}

// sampleFor returns the sample to which the clients that go to an upstream belong, or nil.
func (e *eviction) sampleFor(destination string) *sample {
	if destination != e.goal.Cluster {
		return nil
	}
	return e.sample
}

// elapse lets time pass for everything that is not paused.
func (e *eviction) elapse(d time.Duration) {
	if e.goal.hasDeadline() && (e.running() || len(e.lanes) == 0 && e.paused == "") {
		e.Overtime += max(d-e.Remaining, 0)
	}
	if len(e.lanes) == 0 {
		if e.paused == "" {
			e.Remaining = max(e.Remaining-d, 0)
			e.Rounds.Idle += d
		}
		return
	}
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

// running reports whether a lane is closing connections.
func (e *eviction) running() bool {
	return slices.ContainsFunc(e.lanes, func(l *lane) bool { return l.paused == "" })
}

// needsScan reports whether the connections of a goal other than a rebalance have to be searched for now.
func (e *eviction) needsScan(now time.Time) bool {
	since := now.Sub(e.scanned)
	switch {
	case e.stale:
		return true
	case len(e.lanes) > 0 && !e.running():
		return since >= pausedRescan
	case e.goal.Connections > e.seen: // A failing endpoint gets new clients while there is no other.
		return since >= minRescan
	case len(e.lanes) > 0:
		onlyRetries := !slices.ContainsFunc(e.lanes, func(l *lane) bool { return l.size() > len(l.retries) })
		return onlyRetries && since >= pausedRescan
	}
	return (e.goal.Connections > 0 || e.unsettled) && since >= e.backoff
}

// refill replaces the queues by the connections that a scan has found, by destination. Each lane keeps the time that it has left.
func (e *eviction) refill(found map[string][]served.Conn, now time.Time) {
	var lanes []*lane
	for destination, queue := range found {
		l, remaining := &lane{destination: destination, queue: queue}, e.Remaining
		if before := e.laneTo(destination); before != nil {
			l.wait, remaining = before.wait, before.remaining()
		}
		l.spread(remaining)
		lanes = append(lanes, l)
	}
	slices.SortFunc(lanes, func(a, b *lane) int { return strings.Compare(a.destination, b.destination) })
	e.lanes = lanes
	e.backoff = min(max(2*e.backoff, minRescan), maxRescan)
	if len(found) > 0 {
		e.backoff = minRescan
	}
	e.stale, e.scanned, e.seen = false, now, e.goal.Connections
}

// waitsForSetup reports whether a connection may still end up where the goal does not want it, although no counter of a pool would show that.
func (e *eviction) waitsForSetup(info *served.Info) bool {
	return e.goal.Reason == reason.Rerouted && info.State == served.Connecting && e.goal.Reroute.Concerns(info.Listener) && !info.Since.After(e.Began)
}

func (e *eviction) status() Status {
	s := Status{Goal: e.goal, Progress: e.Progress, Queued: e.queued(), Assigned: e.assigned, Paused: e.paused, Done: e.done}
	for _, l := range e.lanes {
		if l.paused != "" {
			s.Paused, s.Waiting = l.paused, append(s.Waiting, l.destination)
			s.Losing = s.Losing || l.paused == e.losing
		}
	}
	return s
}
