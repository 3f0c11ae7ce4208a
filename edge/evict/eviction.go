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
	// pausedRescan is how often the queue of a paused move is renewed, because its clients may leave by themselves.
	pausedRescan = time.Minute
)

// Progress is how far a move is. Its JSON is part of the handover state.
type Progress struct {
	Began     time.Time     `json:"began"`
	Over      time.Duration `json:"over"`
	Remaining time.Duration `json:"remaining"` // It stands still during a pause.
	Closed    int           `json:"closed"`
	Results   LiveStats     `json:"live,omitzero"` // Of its live moves.
	Rounds    rounds        `json:"rounds,omitzero"`
}

// Status describes a move.
type Status struct {
	Goal
	Progress
	Queued   int      // Connections that wait for their turn.
	Assigned int      // Closed connections whose client id came from their endpoint.
	Paused   string   // Why it is paused, or "".
	Waiting  []string // The upstreams for which it is paused.
	Done     bool     // A share or a rebalance needs nothing more. The other goals end when the state does not have them any more.
}

// move is the work on one goal.
type move struct {
	goal Goal
	Progress
	lanes    []*lane
	paused   string // Why the whole move is paused, or "".
	assigned int
	done     bool

	stale     bool      // The queues may lack connections.
	scanned   time.Time // Zero before the first scan.
	seen      int       // The goal's number of connections at that time.
	unsettled bool      // That scan met connections that were older than the goal and had no endpoint yet.
	backoff   time.Duration

	surplus map[string]int // During a rebalance, by endpoint.
}

func (m *move) queued() (n int) {
	for _, l := range m.lanes {
		n += len(l.queue)
	}
	return n
}

// elapse lets time pass for everything that is not paused.
func (m *move) elapse(d time.Duration) {
	if len(m.lanes) == 0 {
		if m.paused == "" {
			m.Remaining = max(m.Remaining-d, 0)
			m.Rounds.Idle += d
		}
		return
	}
	m.Remaining = 0
	for _, l := range m.lanes {
		if l.paused == "" {
			l.wait -= d
		}
		m.Remaining = max(m.Remaining, l.remaining())
	}
}

// running reports whether a lane is closing connections.
func (m *move) running() bool {
	return slices.ContainsFunc(m.lanes, func(l *lane) bool { return l.paused == "" })
}

// needsScan reports whether the connections of a goal other than a rebalance have to be searched for now.
func (m *move) needsScan(now time.Time) bool {
	since := now.Sub(m.scanned)
	switch {
	case m.stale:
		return true
	case len(m.lanes) > 0 && !m.running():
		return since >= pausedRescan
	case m.goal.Connections > m.seen: // A failing endpoint gets new clients while there is no other.
		return since >= minRescan
	case len(m.lanes) > 0:
		return false
	}
	return (m.goal.Connections > 0 || m.unsettled) && since >= m.backoff
}

// refill replaces the queues by the connections that a scan has found, by destination. Each lane keeps the time that it has left.
func (m *move) refill(found map[string][]served.Conn, now time.Time) {
	before := m.lanes
	m.lanes = nil
	for destination, queue := range found {
		l, remaining := &lane{destination: destination, queue: queue}, m.Remaining
		if i := slices.IndexFunc(before, func(l *lane) bool { return l.destination == destination }); i >= 0 {
			l.wait, remaining = before[i].wait, before[i].remaining()
		}
		l.spread(remaining)
		m.lanes = append(m.lanes, l)
	}
	slices.SortFunc(m.lanes, func(a, b *lane) int { return strings.Compare(a.destination, b.destination) })
	m.backoff = min(max(2*m.backoff, minRescan), maxRescan)
	if len(found) > 0 {
		m.backoff = minRescan
	}
	m.stale, m.scanned, m.seen = false, now, m.goal.Connections
}

// waitsForSetup reports whether a connection may still end up where the goal does not want it, although no counter of a pool would show that.
func (m *move) waitsForSetup(i *served.Info) bool {
	return m.goal.Reason == reason.Rerouted && i.State == served.Connecting && m.goal.Reroute.Concerns(i.Listener) && !i.Since.After(m.Began)
}

func (m *move) status() Status {
	s := Status{Goal: m.goal, Progress: m.Progress, Queued: m.queued(), Assigned: m.assigned, Paused: m.paused, Done: m.done}
	for _, l := range m.lanes {
		if l.paused != "" {
			s.Paused, s.Waiting = l.paused, append(s.Waiting, l.destination)
		}
	}
	return s
}
