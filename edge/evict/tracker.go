package evict

import (
	"cmp"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/edge/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxSessions limits the evicted clients with a session that are away at one time, to about 60 MB. More of them count as never having come back.
	maxSessions = 1 << 20
	// maxOthers limits the other evicted clients. They are followed only to notice refusals, for which a sample is enough.
	maxOthers = 1 << 14
	// otherMemory is how long those are followed after their latest attempt to connect.
	otherMemory = 2 * time.Minute
	// sweepInterval is how often they are forgotten.
	sweepInterval = 30 * time.Second
	// sweepBatch is how many clients a sweep visits with the lock held. Event loops need the lock for every client that connects.
	sweepBatch = 1024
)

// Tracker follows evicted clients until they are back. It is safe for concurrent use, and its zero value is ready.
//
// EMQX keeps a persistent session on its node until the client has connected to another one. So the clients with such a session are counted for each endpoint
// that is watched, which is one that is about to be switched off.
type Tracker struct {
	following atomic.Bool // It keeps the lock off the path of connections while no client is away.

	mu        sync.Mutex
	away      map[uint64]absence // By the key of the client.
	sessions  int                // How many of those belong to a watched endpoint.
	watched   map[intent.Place]*tally
	refusals  map[string]*refusals // By upstream.
	nextSweep time.Time
}

// absence is an evicted client that is not back yet.
type absence struct {
	from     *tally // Nil unless it has left a session on a watched endpoint.
	accepted int64  // When its closed connection had been accepted, in nanoseconds since the epoch.
	seen     int64  // When it was evicted, or last refused.
	live     bool   // It is in a live move, so it may still have that connection.
}

// Watched is an endpoint whose sessions are counted.
type Watched struct {
	intent.Place
	Name string `json:"name,omitempty"` // The pool forgets it with the last connection.
}

// Count is what has become of the clients that were evicted from an endpoint.
type Count struct {
	Watched
	// Away is the number of clients with a persistent session that have not been seen at another endpoint.
	Away int `json:"away,omitempty"`
	// Opaque is the number of closed connections of which it is unknown whether they had a session.
	Opaque int `json:"opaque,omitempty"`
	// Results are those of the live moves from the endpoint. It is nil if none was considered.
	Results *LiveStats `json:"live,omitempty"`
}

type tally struct {
	Count
	wanted  time.Time // When it was last among the endpoints to watch.
	dropped bool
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
	sweep := now.After(t.nextSweep)
	for p, counts := range before {
		switch {
		case t.watched[p] != nil:
		case counts.Away > 0 && now.Sub(counts.wanted) < otherMemory:
			t.watch(counts.Watched, counts).Results = nil // A later drain reports only its own.
		default:
			counts.dropped, sweep = true, true
		}
	}
	if sweep {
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

// sweep forgets the clients that nobody waits for. t.mu is held, but released in between.
func (t *Tracker) sweep(now time.Time) {
	t.nextSweep = now.Add(sweepInterval)
	oldest := now.Add(-otherMemory).UnixNano()
	visited := 0
	for key, a := range t.away {
		switch {
		case a.from != nil && a.from.dropped:
			t.sessions--
			delete(t.away, key)
		case a.from == nil && a.seen < oldest:
			delete(t.away, key)
		}
		if visited++; visited%sweepBatch == 0 { // A map may change during its iteration.
			t.mu.Unlock()
			runtime.Gosched()
			t.mu.Lock()
		}
	}
	if len(t.away) == 0 {
		t.away = nil // A map does not shrink.
		t.following.Store(false)
	}
}

// Counts returns the counts of the watched endpoints that have any, in no particular order.
func (t *Tracker) Counts() (counts []Count) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.watched {
		if c.Away+c.Opaque > 0 || c.Results != nil {
			counts = append(counts, c.Count)
		}
	}
	return counts
}

// evicted is called before a client's connection is closed.
func (t *Tracker) evicted(i *served.Info, now time.Time) { t.follow(i, false, now) }

// count adds the result of a live move to its endpoint, if that is watched.
func (t *Tracker) count(from intent.Place, result served.MoveResult) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if counts := t.watched[from]; counts != nil {
		counts.Results = new(cmp.Or(counts.Results, &LiveStats{}).with(result))
	}
}

// movingLive is called before a live move. The client counts as away until [Tracker.settled] is called.
func (t *Tracker) movingLive(i *served.Info, now time.Time) { t.follow(i, true, now) }

// settled is called after a live move. A client that has lost its connection stays away until it is back.
func (t *Tracker) settled(id connID, connected bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch a := t.away[id.key]; {
	case !a.live || a.accepted != id.accepted:
	case connected:
		t.remove(id.key, a)
	default:
		a.live = false
		t.away[id.key] = a
	}
}

func (t *Tracker) follow(i *served.Info, live bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from := t.watched[intent.Place{Upstream: i.Upstream, Address: i.Endpoint}]
	if from != nil && i.Opaque {
		from.Opaque++
	}
	if !i.Persistent {
		from = nil
	}
	t.add(i.Key, absence{from, i.Since.UnixNano(), now.UnixNano(), live})
}

// add begins to follow a client. t.mu is held.
func (t *Tracker) add(key uint64, a absence) {
	before, known := t.away[key]
	switch {
	case a.from == nil && (before.from != nil || !known && len(t.away)-t.sessions >= maxOthers):
		return
	case a.from == nil:
	case before.from != nil: // It has returned to a watched endpoint, and its session with it.
		before.from.Away--
		a.from.Away++
	case t.sessions >= maxSessions:
		a.from.Away++
		return
	default:
		a.from.Away++
		t.sessions++
	}
	if t.away == nil {
		t.away = make(map[uint64]absence)
	}
	t.away[key] = a
	t.following.Store(true)
}

// Arrived takes note of a client that an upstream of this edge has accepted or refused.
func (t *Tracker) Arrived(arrival served.Arrival) {
	if !t.following.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	a, known := t.away[arrival.Key]
	// The previous process may have passed on a connection that was in a live move. Wherever it is now, the pool of that endpoint counts it.
	if a.live && arrival.Endpoint != "" {
		t.remove(arrival.Key, a)
		return
	}
	if !known || arrival.At.UnixNano() <= a.accepted {
		return
	}
	t.refusalsOf(arrival.Upstream).add(arrival)
	switch {
	case arrival.Endpoint == "":
		a.seen = arrival.At.UnixNano()
		t.away[arrival.Key] = a
	case a.from == nil || a.from.Address != arrival.Endpoint:
		t.remove(arrival.Key, a)
	}
}

// ArrivedElsewhere takes note of a client that another edge has connected at a time or later.
func (t *Tracker) ArrivedElsewhere(key uint64, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// An arrival before the closed connection says nothing, because that connection has taken the session over since.
	if a, known := t.away[key]; known && at.UnixNano() > a.accepted {
		t.remove(key, a)
	}
}

// remove ends the absence of a client. t.mu is held.
func (t *Tracker) remove(key uint64, a absence) {
	delete(t.away, key)
	if a.from != nil {
		a.from.Away--
		t.sessions--
	}
}
