package evict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// A fast eviction could lose all sessions before its first client is back to show the loss. So it has a slow start: firstSessions may be
	// pending at once, plus sessionsPerReturn for each resumed session. The slow start ends after slowStartTime, because clients
	// may return slowly, or where this edge cannot see them.
	firstSessions     = 5
	sessionsPerReturn = 3
	slowStartTime     = 5 * time.Second
)

// sessionMonitor checks that the clients of one eviction find their sessions again. It limits the eviction's slow start, and its circuit
// breaker pauses the eviction if sessions get lost. A repeated command is another eviction, and so begins afresh. Tracker.mu protects the
// monitor. Its JSON is part of the handover state.
type sessionMonitor struct {
	Began   time.Time    `json:"began,omitzero"`    // When the first client left, or the first after a pause.
	From    intent.Place `json:"from,omitzero"`     // The endpoint that the latest client left.
	Pending int          `json:"pending,omitempty"` // The sessions whose clients have left, but not yet logged in again.
	Back    int          `json:"back,omitempty"`    // The sessions that were resumed on a new node.

	breaker *breaker
}

// addPending counts a client with a session that is about to leave. s may be nil.
func (s *sessionMonitor) addPending(info *served.Info, now time.Time) {
	if s == nil {
		return
	}
	if s.Began.IsZero() {
		s.Began = now
	}
	s.From = placeOf(info)
	s.Pending++
}

// removePending counts a session that is no longer pending. s may be nil.
func (s *sessionMonitor) removePending() {
	if s != nil {
		s.Pending = max(s.Pending-1, 0)
	}
}

// holdsBack reports whether further clients have to wait. They wait while the slow start has too many pending sessions. They also wait
// as soon as the breaker opens, because the eviction is not paused until the next [Reconciler.Reconcile].
func (s *sessionMonitor) holdsBack(now time.Time) bool {
	limit := firstSessions
	if len(s.breaker.consecutiveFailures()) == 0 {
		limit += sessionsPerReturn * s.Back
	}
	justBegun := now.Sub(s.Began) < slowStartTime
	return justBegun && s.Pending >= limit || s.breaker.isOpen(now)
}

func (s *sessionMonitor) restartSlowStart() {
	s.Began = time.Time{}
	s.Back = 0
}

// monitorOf returns the monitor of the eviction with this [Goal].ID, and creates it if necessary.
func (t *Tracker) monitorOf(goalID string) *sessionMonitor {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.monitors[goalID] == nil {
		if t.monitors == nil {
			t.monitors = make(map[string]*sessionMonitor)
		}
		t.monitors[goalID] = &sessionMonitor{breaker: &breaker{fault: missingSessionsFault}}
	}
	return t.monitors[goalID]
}

func (t *Tracker) forgetMonitorsUnless(needed func(goal string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.monitors, func(goal string, _ *sessionMonitor) bool { return !needed(goal) })
}

// withLock calls f with the lock that protects the monitors.
func (t *Tracker) withLock(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

// checkSessionLoss returns why an eviction has to pause to save sessions, or "". It pauses while an endpoint in service has lacked
// minHarmfulFailures sessions in a row, unless the endpoint that the clients leave keeps no sessions anyway.
func (r *Reconciler) checkSessionLoss(e *eviction) string {
	s := e.sessionMonitor
	if s == nil {
		return ""
	}
	upstream := e.goal.Cluster
	names := make(map[string]string)
	s.breaker.dropFailures(func(miss outcome) bool {
		name, inService := r.dataPath.Offers(intent.Place{Upstream: upstream, Address: miss.endpoint})
		names[miss.endpoint] = name
		return !inService // Such an endpoint gets no more clients, and may be repaired by the time it does.
	})
	var lacking []string
	for _, endpoint := range s.breaker.failingEndpoints() {
		lacking = append(lacking, cmp.Or(names[endpoint], endpoint))
	}
	if len(lacking) == 0 {
		return ""
	}
	if keeps, _ := r.dataPath.KeepsSessions(s.From); !keeps { // Only the reconciler changes From.
		s.breaker.reset()
		return ""
	}
	r.tracker.withLock(s.restartSlowStart)
	return explainMisses(lacking, upstream)
}

// explainMisses tells an operator which nodes of an upstream lack sessions, and what to do about it. It sorts lacking.
func explainMisses(lacking []string, upstream string) string {
	slices.Sort(lacking)
	remedy := "drain that node if it is outside its cluster"
	if len(lacking) > 1 { // It is likelier that the old node is isolated than that several new ones are.
		remedy = "turn on health.delivery if the node that they leave may be outside its cluster"
	}
	return fmt.Sprintf("the sessions of moved clients are missing on %s; %s, or set upstreams.%s.shared_sessions to false if the brokers share no sessions",
		strings.Join(lacking, ", "), remedy, upstream)
}

// throttleUntilSessionsResume reports whether the monitor holds a queue back. If so, it also spreads the queued clients over the
// remaining time again, so that the wait does not prolong the eviction.
func (r *Reconciler) throttleUntilSessionsResume(e *eviction, q *queue, now time.Time) (waits bool) {
	s := e.monitorFor(q.destination)
	if s == nil {
		return false
	}
	r.tracker.withLock(func() { waits = s.holdsBack(now) })
	if waits {
		q.spreadOver(q.timeLeft())
	}
	return waits
}
