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
	// maxWatchedClients limits the tracked clients with a session on a watched endpoint, to about 90 MB. Further ones never count as back.
	maxWatchedClients = 1 << 20
	// maxSampledClients limits the other evicted clients. They are tracked only for the breakers, which need no more than a sample.
	maxSampledClients = 1 << 14
	// maxEmptySessions limits the remembered sessions that failed live moves have created by accident; see [EmptySession].
	maxEmptySessions = maxSampledClients
	// clientRetention is how long after lastSeen a client is remembered if no drain waits for it.
	clientRetention = 2 * time.Minute
	// watchRetention is how long [Tracker.Watch] keeps an endpoint that it is no longer given, if clients are still away.
	watchRetention = clientRetention
)

// Tracker follows evicted clients until they have reconnected. It is safe for concurrent use, and its zero value is ready.
//
// EMQX keeps a persistent session on its node until the client has connected to another one. So the Tracker counts the sessions that remain
// on each watched endpoint, which is one whose clients have to leave. It also reports refused logins to circuit breakers, and lost sessions
// to session monitors. Both can pause an eviction.
type Tracker struct {
	checksArrivals atomic.Bool // While it is false, no client is tracked, and Arrived skips the lock.

	mu             sync.Mutex
	clients        map[uint64]evictedClient // By the key of the client.
	watchedClients int                      // How many of those belong to a watched endpoint.
	watched        map[intent.Place]*endpointCounts
	breakers       map[breakerKey]*breaker
	monitors       map[string]*sessionMonitor // By the eviction's [Goal].ID.
	emptySessions  map[uint64]EmptySession    // By the key of the client.
	nextSweep      time.Time
	lastSweep      time.Time
	nextExpiry     int64 // When the first session on a watched endpoint expires, or 0.
}

// evictedClient is a tracked client. Its times are in nanoseconds since the epoch.
type evictedClient struct {
	watchedEndpoint *endpointCounts // Nil unless it has left a session on a watched endpoint.
	sessionMonitor  *sessionMonitor // Nil unless losing its session can pause its eviction.
	acceptedAt      int64           // When its evicted connection was accepted.
	lastSeen        int64           // When it was evicted, last refused, or known to be back.
	expires         int64           // When its session expires, or 0.
	inLiveMove      bool            // Its live move is in flight, so it may still be connected.
	// waitEnded is set if it has returned or its session has expired. It stays tracked, because Session Present can mislead: the client may
	// first have logged in through another edge, got a new, empty session, and then resumed that one here. That edge reports it later.
	waitEnded bool
	// excused is set only if its live moves were rejected while other clients moved. The breaker then ignores its refused logins.
	excused      bool
	refused      bool // Its refusal has been counted. A few clients that keep trying must not fill the breaker's history.
	moveRejected bool // It was closed after a rejected live move, so a successful reconnect suggests renewed credentials.
}

// isNewConnection reports whether an arrival (a login) is newer than the evicted connection.
func (c evictedClient) isNewConnection(arrival served.Arrival) bool {
	return c.acceptedAt < arrival.At.UnixNano()
}

func (c evictedClient) hasExpired(at time.Time) bool {
	return c.expires != 0 && c.expires <= at.UnixNano()
}

// hasNodeStoppedBy reports whether the node with the client's session has stopped by a time.
func (c evictedClient) hasNodeStoppedBy(at time.Time) bool {
	return c.watchedEndpoint != nil && !c.watchedEndpoint.Stopped.IsZero() && !at.Before(c.watchedEndpoint.Stopped)
}

// isAwaited reports whether the client's session is still on a watched endpoint, whose drain waits for it.
func (c evictedClient) isAwaited() bool { return c.watchedEndpoint != nil && !c.waitEnded }

// Watched is an endpoint whose sessions are counted.
type Watched struct {
	intent.Place
	Name string `json:"name,omitempty"` // A copy, because the pool may forget it with the endpoint's last connection.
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
	// Returned is the latest time at which a client became known to be back, or its session to have expired. The other edges' logins up to
	// then must be fetched, because they may reveal lost sessions.
	Returned time.Time `json:"returned,omitzero"`
	// Opaque is the number of closed connections that mqedge did not parse, so it is unknown whether they had a session.
	Opaque int `json:"opaque,omitempty"`
	// Closed is the number of connections that evictions have closed, with or without a persistent session. It tells a command whether Away
	// is a small or a large share of the endpoint's clients.
	Closed int `json:"closed,omitempty"`
	// Results are the results of the live moves from the endpoint. It is nil if none was considered.
	Results *LiveStats `json:"live,omitempty"`
}

// endpointCounts is the count of a watched endpoint. Tracker.mu protects it.
type endpointCounts struct {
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
		t.addWatched(p, before[p.Place]).wanted = now
	}
	droppedSome := false
	for place, counts := range before {
		if t.watched[place] != nil {
			continue
		}
		wantedLately := now.Sub(counts.wanted) < watchRetention
		if counts.Away > 0 && wantedLately {
			t.addWatched(counts.Watched, counts)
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

// addWatched adds an endpoint with its counts, which it creates if they are nil. t.mu is held.
func (t *Tracker) addWatched(p Watched, counts *endpointCounts) *endpointCounts {
	if counts == nil {
		counts = &endpointCounts{Watched: p}
	}
	if t.watched == nil {
		t.watched = make(map[intent.Place]*endpointCounts)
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

// Expects reports whether a client is away whose session matters, to a watched endpoint or to a session monitor.
func (t *Tracker) Expects() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	tracksClients := len(t.clients) > 0
	for _, monitor := range t.monitors {
		// Pending counts an eviction's absent clients, even those that the tracker has forgotten.
		if monitor.Pending > 0 && tracksClients {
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

func (c *endpointCounts) isEmpty() bool {
	hasClients := c.Away+c.Opaque+c.Closed+len(c.Lost)+len(c.Late) > 0
	hasReturns := !c.Returned.IsZero()
	return !hasClients && !hasReturns && c.Results == nil
}

// countEviction counts a client that is about to leave the endpoint.
func (c *endpointCounts) countEviction(info *served.Info, live bool) {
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
func (c *endpointCounts) snapshot() Count {
	count := c.Count
	count.Lost = maps.Clone(c.Lost)
	count.Late = maps.Clone(c.Late)
	return count
}

// trackClose is called before a client's connection is closed. monitor may be nil.
func (t *Tracker) trackClose(info *served.Info, monitor *sessionMonitor, now time.Time) {
	t.track(info, monitor, false, now)
}

// countEndpointResult adds the result of a live move to its endpoint, if that is watched.
func (t *Tracker) countEndpointResult(from intent.Place, result served.MoveResult) {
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

// trackMove is called before a live move. The client counts as away until [Tracker.finishMove] is called.
func (t *Tracker) trackMove(info *served.Info, monitor *sessionMonitor, now time.Time) {
	t.track(info, monitor, true, now)
}

func (t *Tracker) finishMove(a *attempt, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	stillConnected := a.result.Outcome != served.Ended // It has moved or stayed, so no reconnect will follow.
	if a.persistent && stillConnected {
		a.sessionMonitor.removePending()
	}
	t.recordSessionOfMove(a.id.clientKey, a.sessionMonitor, a.result, now)
	t.updateClientAfterMove(a.id, a.result.Outcome, now)
}

// recordSessionOfMove notes what a live move has shown about the client's session. A move succeeds only if the session is found,
// even a non-persistent one. t.mu is held.
func (t *Tracker) recordSessionOfMove(key uint64, monitor *sessionMonitor, result served.MoveResult, now time.Time) {
	switch {
	case result.Outcome == served.Moved:
		delete(t.emptySessions, key)
		t.recordSession(monitor, result.Endpoint, served.Resumed, now)
	case result.Reason == served.SessionMissing:
		if result.LeftEmpty {
			t.addEmptySession(key, result.Endpoint, now)
		}
		t.recordSession(monitor, result.Endpoint, served.Missing, now)
	case result.Outcome == served.Stayed:
		t.recordSession(monitor, "", served.Untold, now) // Untold means unknown.
	}
}

// updateClientAfterMove stops tracking a client that is still connected after its live move. A client that has lost its connection stays
// away until it is back. t.mu is held.
func (t *Tracker) updateClientAfterMove(id connID, outcome served.MoveOutcome, now time.Time) {
	client := t.clients[id.clientKey]
	tracksThisMove := client.inLiveMove && client.acceptedAt == id.accepted
	if !tracksThisMove {
		return
	}
	if outcome != served.Ended {
		t.remove(id.clientKey, client)
		return
	}
	client.inLiveMove = false
	if client.expires != 0 {
		client.expires += now.UnixNano() - client.lastSeen // The connection has only just ended.
	}
	t.clients[id.clientKey] = client
	t.scheduleExpiry(client)
}

// track notes that a client is about to leave. It counts as away for its endpoint and the monitor only if it has a persistent session.
func (t *Tracker) track(info *served.Info, monitor *sessionMonitor, live bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from := t.watched[placeOf(info)]
	if from != nil {
		from.countEviction(info, live)
	}
	client := evictedClient{acceptedAt: info.Since.UnixNano(), lastSeen: now.UnixNano(), inLiveMove: live}
	if info.Persistent {
		client.watchedEndpoint = from
		client.sessionMonitor = monitor
		monitor.addPending(info, now) // This is safe for a nil monitor.
		if info.Expiry > 0 {
			client.expires = now.Add(info.Expiry).UnixNano()
		}
	}
	t.add(info.Key, client)
}

// add begins to track a client, within maxWatchedClients and maxSampledClients. t.mu is held.
func (t *Tracker) add(key uint64, client evictedClient) {
	before, known := t.clients[key]
	if client.watchedEndpoint == nil {
		if before.isAwaited() { // A mere sample must not replace an entry that a drain waits for.
			return
		}
		othersAreFull := len(t.clients)-t.watchedClients >= maxSampledClients
		if !known && othersAreFull {
			return
		}
	}
	t.remove(key, before) // A client has one session, so it counts as away only at its latest watched endpoint.
	if client.watchedEndpoint != nil {
		if !client.waitEnded {
			client.watchedEndpoint.Away++
		}
		if t.watchedClients >= maxWatchedClients { // The client is counted but not tracked, so it never counts as back.
			return
		}
		t.watchedClients++
	}
	if t.clients == nil {
		t.clients = make(map[uint64]evictedClient)
	}
	t.clients[key] = client
	t.scheduleExpiry(client)
	t.checksArrivals.Store(true)
}

// remove stops tracking a client. t.mu is held.
func (t *Tracker) remove(key uint64, client evictedClient) {
	delete(t.clients, key)
	if client.watchedEndpoint == nil {
		return
	}
	t.watchedClients--
	if !client.waitEnded {
		client.watchedEndpoint.Away--
	}
}
