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
	// A fast eviction would be over before its first client is back. So it begins with firstSessions of them under way, and allows sessionsPerReturn
	// more for each that is found. That ends after sampleTime, because clients may return slowly, or where this edge cannot see them.
	firstSessions     = 5
	sessionsPerReturn = 3
	sampleTime        = 5 * time.Second
)

// sample is what has become of the sessions that one eviction has moved. A repeated command is another eviction, and so begins afresh. The lock of
// the tracker guards it. Its JSON is part of the handover state.
type sample struct {
	Began   time.Time    `json:"began,omitzero"`    // When the first session was sent, or the first after a pause.
	From    intent.Place `json:"from,omitzero"`     // Where the latest session came from.
	Pending int          `json:"pending,omitempty"` // The sessions that are under way.
	Back    int          `json:"back,omitempty"`    // The sessions that were found.

	breaker *breaker
}

// sent counts a client with a session that is about to leave. s may be nil.
func (s *sample) sent(info *served.Info, now time.Time) {
	if s == nil {
		return
	}
	if s.Began.IsZero() {
		s.Began = now
	}
	s.From = placeOf(info)
	s.Pending++
}

// arrived counts a session that is no longer under way. s may be nil.
func (s *sample) arrived() {
	if s != nil {
		s.Pending = max(s.Pending-1, 0)
	}
}

// holdsBack reports whether further clients have to wait. They do during a fault that the guard has not seen yet. During the first
// sampleTime they also do while too many sessions are under way.
func (s *sample) holdsBack(now time.Time) bool {
	limit := firstSessions
	if len(s.breaker.consecutiveFailures()) == 0 {
		limit += sessionsPerReturn * s.Back
	}
	justBegun := now.Sub(s.Began) < sampleTime
	return justBegun && s.Pending >= limit || s.breaker.isOpen(now)
}

// slowDown makes the eviction begin with few sessions again.
func (s *sample) slowDown() {
	s.Began = time.Time{}
	s.Back = 0
}

// sampleOf returns the sample of a goal.
func (t *Tracker) sampleOf(goal string) *sample {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.samples[goal] == nil {
		if t.samples == nil {
			t.samples = make(map[string]*sample)
		}
		t.samples[goal] = &sample{breaker: &breaker{fault: lacksSessions}}
	}
	return t.samples[goal]
}

func (t *Tracker) forgetSamples(needed func(goal string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.samples, func(goal string, _ *sample) bool { return !needed(goal) })
}

// withLock calls f with the lock that guards the samples.
func (t *Tracker) withLock(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

// judgeSample returns why an eviction has to pause to save sessions, or "". It pauses while an endpoint in service has lacked minMisses sessions
// in a row, unless the endpoint that the clients leave keeps no sessions anyway.
func (r *Reconciler) judgeSample(e *eviction) string {
	s := e.sample
	if s == nil {
		return ""
	}
	names := make(map[string]string)
	s.breaker.dropFailures(func(miss outcome) bool {
		name, inService := r.path.Offers(intent.Place{Upstream: e.goal.Cluster, Address: miss.endpoint})
		names[miss.endpoint] = name
		return !inService // It does no more harm, and may have been repaired when it returns.
	})
	var lacking []string
	for _, endpoint := range s.breaker.failingEndpoints() {
		lacking = append(lacking, cmp.Or(names[endpoint], endpoint))
	}
	if len(lacking) == 0 {
		return ""
	}
	if keeps, _ := r.path.KeepsSessions(s.From); !keeps { // Only the reconciler changes From.
		s.breaker.reset()
		return ""
	}
	r.tracker.withLock(s.slowDown)
	return explainMisses(lacking, e.goal.Cluster)
}

// explainMisses tells an operator which nodes of an upstream lack sessions, and what to do about it. It sorts lacking.
func explainMisses(lacking []string, upstream string) string {
	slices.Sort(lacking)
	remedy := "drain that node if it is outside its cluster"
	if len(lacking) > 1 { // One lone node is likelier than several.
		remedy = "turn on health.delivery if the node that they leave may be outside its cluster"
	}
	return fmt.Sprintf("the sessions of moved clients are missing on %s; %s, or set upstreams.%s.shared_sessions to false if the brokers share no sessions",
		strings.Join(lacking, ", "), remedy, upstream)
}

// awaitsSample reports whether a lane has to wait for its first clients to return. Its time runs on, so the later clients follow each other faster.
func (r *Reconciler) awaitsSample(e *eviction, l *lane, now time.Time) (waits bool) {
	s := e.sampleFor(l.destination)
	if s == nil {
		return false
	}
	r.tracker.withLock(func() { waits = s.holdsBack(now) })
	if waits {
		l.spread(l.remaining())
	}
	return waits
}
