package evict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// minMisses is how many sessions in a row an endpoint has to lack before an eviction pauses.
	minMisses = 3
	// A fast eviction would be over before its first client is back. So it begins with firstSessions of them under way, and allows sessionsPerReturn
	// more for each that is back. That ends after sampleTime, because clients may return slowly, or where this edge cannot see them.
	firstSessions     = 5
	sessionsPerReturn = 3
	sampleTime        = 5 * time.Second
	// maxDoublings limits how often the time between two trials doubles. Each trial that fails may cost a session.
	maxDoublings = 4
)

// sample is what has become of the sessions that one eviction has moved. A repeated command is another eviction, and so begins afresh. The lock of
// the tracker guards it. Its JSON is part of the handover state.
type sample struct {
	Began   time.Time      `json:"began,omitzero"`    // When the first session was sent, or the first after a pause.
	From    intent.Place   `json:"from,omitzero"`     // Where the latest session came from.
	Pending int            `json:"pending,omitempty"` // The sessions that are under way.
	Back    int            `json:"back,omitempty"`    // The clients that are back and are not known to have lost their session.
	Misses  map[string]int `json:"misses,omitempty"`  // How many sessions each endpoint has lacked since it last found one.

	NextTrial    time.Time `json:"next_trial,omitzero"`
	OnTrial      bool      `json:"on_trial,omitempty"` // The result of the latest trial is unknown.
	FailedTrials int       `json:"failed_trials,omitempty"`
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

// add counts a client that is no longer under way, with what an endpoint has told it about its session.
func (s *sample) add(endpoint string, found served.Session, now time.Time) {
	wasTrial := s.OnTrial
	s.OnTrial = false
	s.Pending = max(s.Pending-1, 0)
	if found == served.Missing {
		if s.Misses == nil {
			s.Misses = make(map[string]int)
		}
		s.Misses[endpoint]++
		if wasTrial {
			s.FailedTrials++
		}
		s.postponeTrial(now)
		return
	}
	s.Back++
	if found == served.Resumed {
		delete(s.Misses, endpoint)
	}
	if wasTrial { // The trial has cost nothing, but it may have tested another endpoint than the one that lacks sessions.
		s.NextTrial = now.Add(time.Second)
	}
}

// holdsBack reports whether further clients have to wait. They do while an endpoint lacks enough sessions for a pause, which the guard has not
// seen yet. During the first sampleTime they also do while too many sessions are under way.
func (s *sample) holdsBack(now time.Time) bool {
	for _, misses := range s.Misses {
		if misses >= minMisses {
			return true
		}
	}
	limit := firstSessions
	if len(s.Misses) == 0 {
		limit += sessionsPerReturn * s.Back
	}
	justBegun := now.Sub(s.Began) < sampleTime
	return justBegun && s.Pending >= limit
}

// slowDown makes the eviction begin with few sessions again.
func (s *sample) slowDown() {
	s.Began = time.Time{}
	s.Back = 0
}

// takeTrial reports whether a trial is due. If so, the trial counts as begun.
func (s *sample) takeTrial(now time.Time) bool {
	if now.Before(s.NextTrial) {
		return false
	}
	s.OnTrial = true
	s.postponeTrial(now)
	return true
}

// postponeTrial sets the time of the next trial. The interval doubles with each trial that has failed.
func (s *sample) postponeTrial(now time.Time) {
	s.NextTrial = now.Add(trialInterval << min(s.FailedTrials, maxDoublings))
}

// sampleOf returns the sample of a goal.
func (t *Tracker) sampleOf(goal string) *sample {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.samples[goal] == nil {
		if t.samples == nil {
			t.samples = make(map[string]*sample)
		}
		t.samples[goal] = &sample{}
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
	var misses map[string]int
	var from intent.Place
	r.tracker.withLock(func() {
		misses = maps.Clone(s.Misses)
		from = s.From
	})
	var lacking []string
	for endpoint, missed := range misses {
		name, inService := r.path.Offers(intent.Place{Upstream: e.goal.Cluster, Address: endpoint})
		if !inService { // It does no more harm, and may have been repaired when it returns.
			r.tracker.withLock(func() { delete(s.Misses, endpoint) })
			continue
		}
		if missed >= minMisses {
			lacking = append(lacking, name)
		}
	}
	if len(lacking) == 0 {
		return ""
	}
	if keeps, _ := r.path.KeepsSessions(from); !keeps {
		r.tracker.withLock(func() { clear(s.Misses) })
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

// trySession evicts one client with a session from a lane that its sample has paused, if a trial is due. Nothing else would show that a node has
// joined its cluster.
func (r *Reconciler) trySession(e *eviction, l *lane, now time.Time) {
	s := e.sample
	var due bool
	r.tracker.withLock(func() { due = s.takeTrial(now) })
	if !due {
		return
	}
	for {
		if !slices.ContainsFunc(l.queue, hasSession) { // No session is left to save.
			r.tracker.withLock(func() { clear(s.Misses) })
			return
		}
		at := r.live.pickTrial(l.queue, hasSession, now)
		if at < 0 {
			return
		}
		l.promote(at)
		if r.evict(e, l, now).leaves() {
			return
		}
	}
}

// hasSession reports whether a connection is open and has a persistent session.
func hasSession(c served.Conn) bool {
	info := c.Info()
	return info.Persistent && info.State == served.Open
}
