package evict

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxSessions limits the evicted clients with a session that are away at one time, to about 90 MB. More of them count as never having come back.
	maxSessions = 1 << 20
	// maxOthers limits the other evicted clients. They are followed only to notice refusals, for which a sample is enough.
	maxOthers = 1 << 14
	// otherMemory is how long those are followed after their latest attempt to connect, and how long a client that is back is remembered.
	otherMemory = 2 * time.Minute
)

// Tracker follows evicted clients until they are back. It is safe for concurrent use, and its zero value is ready.
//
// EMQX keeps a persistent session on its node until the client has connected to another one. So the clients with such a session are counted for each endpoint
// that is watched, which is one that is about to be switched off.
type Tracker struct {
	following atomic.Bool // It keeps the lock off the path of connections while no client is away.

	mu         sync.Mutex
	away       map[uint64]absence // By the key of the client.
	sessions   int                // How many of those belong to a watched endpoint.
	watched    map[intent.Place]*tally
	breakers   map[breakerKey]*breaker
	samples    map[string]*sample      // By the ID of the goal.
	empty      map[uint64]EmptySession // By the key of the client.
	nextSweep  time.Time
	swept      time.Time
	nextExpiry int64 // When the first session on a watched endpoint expires, or 0.
}

// absence is an evicted client. Its times are in nanoseconds since the epoch.
type absence struct {
	from     *tally  // Nil unless it has left a session on a watched endpoint.
	sample   *sample // Nil unless its eviction pauses for lost sessions.
	accepted int64   // When its closed connection had been accepted.
	seen     int64   // When it was evicted, last refused, or known to be back.
	expires  int64   // When its session expires, or 0.
	live     bool    // It is in a live move, so it may still have that connection.
	// back is set if it has returned or its session has expired. It is remembered, because another edge may yet report an earlier return without
	// the session. That return has created an empty session, which every later one finds.
	back bool
	// excused is set if its refusals are known to be its own, so that they do not count for the guard.
	excused  bool
	refused  bool // Its refusal has been counted. A few clients that keep trying must not displace all others from the history.
	rejected bool // It was closed because its live move was rejected.
}

// precedes reports whether the evicted connection was accepted before an arrival, so that the arrival is that of a new connection.
func (a absence) precedes(arrival served.Arrival) bool { return a.accepted < arrival.At.UnixNano() }

// hasExpired reports whether the client's session has expired by a time.
func (a absence) hasExpired(at time.Time) bool { return a.expires != 0 && a.expires <= at.UnixNano() }

// hasNodeStoppedBy reports whether the node with the client's session has stopped by a time.
func (a absence) hasNodeStoppedBy(at time.Time) bool {
	return a.from != nil && !a.from.Stopped.IsZero() && !at.Before(a.from.Stopped)
}

// isAwaited reports whether the client's session is still on a watched endpoint, whose drain waits for it.
func (a absence) isAwaited() bool { return a.from != nil && !a.back }

// Watched is an endpoint whose sessions are counted.
type Watched struct {
	intent.Place
	Name string `json:"name,omitempty"` // The pool forgets it with the last connection.
	Node string `json:"node,omitempty"`
}

// Subject returns what identifies the endpoint.
func (w Watched) Subject() intent.Subject {
	return intent.Subject{Place: w.Place, Name: w.Name, Node: w.Node}
}

// Count is what has become of the clients that were evicted from an endpoint.
type Count struct {
	Watched
	// Away is the number of clients with a persistent session that have not been seen at another endpoint.
	Away int `json:"away,omitempty"`
	// Lost is the number of clients that have returned without their session, by the endpoint that lacked it. They are not part of Away.
	Lost map[string]int `json:"lost,omitempty"`
	// Late is like Lost, for the clients that have returned after Stopped. Their sessions have probably ended with the node, which says
	// nothing against the cluster.
	Late map[string]int `json:"late,omitempty"`
	// Stopped is when the endpoint first seemed to have stopped after its latest eviction, or zero.
	Stopped time.Time `json:"stopped,omitzero"`
	// Returned is when the latest client became known to be back. Other edges have to be asked about the time until then.
	Returned time.Time `json:"returned,omitzero"`
	// Opaque is the number of closed connections of which it is unknown whether they had a session.
	Opaque int `json:"opaque,omitempty"`
	// Closed is the number of connections that evictions have closed, with or without a persistent session. It tells a command whether Away
	// is a small or a large share of the endpoint's clients.
	Closed int `json:"closed,omitempty"`
	// Results are the results of the live moves from the endpoint. It is nil if none was considered.
	Results *LiveStats `json:"live,omitempty"`
}

// tally is the count of a watched endpoint. The lock of the tracker guards it.
type tally struct {
	Count
	wanted  time.Time // When it was last among the endpoints to watch.
	dropped bool      // It is no longer watched, so the next sweep forgets its clients.
}

// Watch sets the endpoints whose sessions are counted. The counts of others are forgotten, but not at once while clients are away: an endpoint
// that has just been enabled, or has failed, may be drained next.
func (t *Tracker) Watch(places []Watched, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.watched
	t.watched = nil
	for _, p := range places {
		t.watch(p, before[p.Place]).wanted = now
	}
	droppedSome := false
	for place, counts := range before {
		if t.watched[place] != nil {
			continue
		}
		wantedLately := now.Sub(counts.wanted) < otherMemory
		if counts.Away > 0 && wantedLately {
			t.watch(counts.Watched, counts)
			// A later drain reports only its own results and losses. If it inherited Closed, its absent clients would seem a smaller share.
			counts.Closed = 0
			counts.Results = nil
			counts.Lost = nil
			counts.Late = nil
			continue
		}
		counts.dropped = true
		droppedSome = true
	}
	if droppedSome || t.isSweepDue(now) {
		t.sweep(now)
	}
}

// watch adds an endpoint, with its counts if it has any. t.mu is held.
func (t *Tracker) watch(p Watched, counts *tally) *tally {
	if counts == nil {
		counts = &tally{Count: Count{Watched: p}}
	}
	if t.watched == nil {
		t.watched = make(map[intent.Place]*tally)
	}
	t.watched[p.Place] = counts
	return counts
}

// NoteStops sets [Count].Stopped for the watched endpoints that seem to have stopped.
func (t *Tracker) NoteStops(endpoints []intent.EndpointState, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range endpoints {
		if counts := t.watched[e.Place]; counts != nil && counts.Stopped.IsZero() && e.SeemsStopped() {
			counts.Stopped = now
		}
	}
}

// Expects reports whether a client is away whose session matters, to a watched endpoint or to the guard.
func (t *Tracker) Expects() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.samples {
		if s.Pending > 0 && len(t.away) > 0 {
			return true
		}
	}
	for _, c := range t.watched {
		if c.Away > 0 {
			return true
		}
	}
	return false
}

// Counts returns the counts of the watched endpoints that have any, in no particular order.
func (t *Tracker) Counts() (counts []Count) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.watched {
		if !c.isEmpty() {
			counts = append(counts, c.snapshot())
		}
	}
	return counts
}

// isEmpty reports whether nothing has been counted for an endpoint.
func (c *tally) isEmpty() bool {
	hasClients := c.Away+c.Opaque+c.Closed+len(c.Lost)+len(c.Late) > 0
	hasReturns := !c.Returned.IsZero()
	return !hasClients && !hasReturns && c.Results == nil
}

// countEviction counts a client that is about to leave the endpoint.
func (c *tally) countEviction(info *served.Info, live bool) {
	c.Stopped = time.Time{} // The node has a client, so it has started again, or has never stopped.
	if info.Opaque {
		c.Opaque++
	}
	if !live {
		c.Closed++
	}
}

// withOneMore counts a client whose session was missing on an endpoint. Like append, it takes nil and returns the result.
func withOneMore(missing map[string]int, endpoint string) map[string]int {
	if missing == nil {
		missing = make(map[string]int)
	}
	missing[endpoint]++
	return missing
}

// snapshot returns a copy that shares nothing which may change. The lock of the tracker is held.
func (c *tally) snapshot() Count {
	count := c.Count
	count.Lost = maps.Clone(c.Lost)
	count.Late = maps.Clone(c.Late)
	return count
}

// evicted is called before a client's connection is closed. The sample may be nil.
func (t *Tracker) evicted(info *served.Info, s *sample, now time.Time) { t.follow(info, s, false, now) }

// count adds the result of a live move to its endpoint, if that is watched.
func (t *Tracker) count(from intent.Place, result served.MoveResult) {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := t.watched[from]
	if counts == nil {
		return
	}
	var results LiveStats
	if counts.Results != nil {
		results = *counts.Results
	}
	counts.Results = new(results.with(result)) // Snapshots share the old value, so it must not change.
}

// movingLive is called before a live move. The client counts as away until [Tracker.settled] is called.
func (t *Tracker) movingLive(info *served.Info, s *sample, now time.Time) {
	t.follow(info, s, true, now)
}

// settled is called after a live move.
func (t *Tracker) settled(a *attempt, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a.persistent && a.result.Outcome != served.Ended {
		a.sample.arrived()
	}
	t.observeMove(a.id.key, a.sample, a.result, now)
	t.endMove(a.id, a.result.Outcome, now)
}

// observeMove notes what a live move has shown about the client's session. A move succeeds only if the session is found, even if that is
// not persistent. t.mu is held.
func (t *Tracker) observeMove(key uint64, s *sample, result served.MoveResult, now time.Time) {
	switch {
	case result.Outcome == served.Moved:
		delete(t.empty, key)
		t.observe(s, result.Endpoint, served.Resumed, now)
	case result.Reason == served.SessionMissing:
		if result.LeftEmpty {
			t.leftEmpty(key, result.Endpoint, now)
		}
		t.observe(s, result.Endpoint, served.Missing, now)
	case result.Outcome == served.Stayed:
		t.observe(s, "", served.Untold, now)
	}
}

// endMove stops following a client that is still connected after its live move. One that has lost its connection stays away until it is back.
// t.mu is held.
func (t *Tracker) endMove(id connID, outcome served.MoveOutcome, now time.Time) {
	a := t.away[id.key]
	followsThisMove := a.live && a.accepted == id.accepted
	if !followsThisMove {
		return
	}
	if outcome != served.Ended {
		t.remove(id.key, a)
		return
	}
	a.live = false
	if a.expires != 0 {
		a.expires += now.UnixNano() - a.seen // The connection has only just ended.
	}
	t.away[id.key] = a
	t.expectExpiry(a)
}

// follow notes that a client is about to leave. It counts for its endpoint and for the sample only if it has a persistent session.
func (t *Tracker) follow(info *served.Info, s *sample, live bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from := t.watched[placeOf(info)]
	if from != nil {
		from.countEviction(info, live)
	}
	a := absence{accepted: info.Since.UnixNano(), seen: now.UnixNano(), live: live}
	if info.Persistent {
		a.from = from
		a.sample = s
		s.sent(info, now)
		if info.Expiry > 0 {
			a.expires = now.Add(info.Expiry).UnixNano()
		}
	}
	t.add(info.Key, a)
}

// add begins to follow a client, as far as maxSessions and maxOthers allow. It replaces an earlier absence of the client, unless only the
// earlier one has a session on a watched endpoint. t.mu is held.
func (t *Tracker) add(key uint64, a absence) {
	before, known := t.away[key]
	if a.from == nil {
		if before.isAwaited() {
			return
		}
		othersAreFull := len(t.away)-t.sessions >= maxOthers
		if !known && othersAreFull {
			return
		}
	}
	t.remove(key, before) // If it was away, it has returned to a watched endpoint, and its session with it.
	if a.from != nil {
		if !a.back {
			a.from.Away++
		}
		if t.sessions >= maxSessions { // The client is counted but not followed, so it never counts as back.
			return
		}
		t.sessions++
	}
	if t.away == nil {
		t.away = make(map[uint64]absence)
	}
	t.away[key] = a
	t.expectExpiry(a)
	t.following.Store(true)
}

// remove stops following a client. t.mu is held.
func (t *Tracker) remove(key uint64, a absence) {
	delete(t.away, key)
	if a.from == nil {
		return
	}
	t.sessions--
	if !a.back {
		a.from.Away--
	}
}
