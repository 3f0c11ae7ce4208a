package evict

import (
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxInFlight limits the live moves at one time. Each holds back the packets of its client, and more of them would only lengthen the pauses.
	maxInFlight = 64
	// maxFailures is how many live moves to an upstream may fail one after the other before they are suspended.
	maxFailures = 8
	// probeInterval is the time between two attempts while they are suspended. One that succeeds ends the suspension.
	probeInterval = time.Second
	// failureMemory is the minimum time for which a connection is not tried again. EMQX counts each CONNECT of a client id, also a refused one, and by
	// default its flapping detection looks at one minute.
	failureMemory = time.Minute
)

// Reasons for fallbacks that the reconciler finds by itself.
const (
	Suspended     = "suspended"      // Too many live moves have failed in a row.
	OtherUpstream = "other_upstream" // The client's route now leads to another upstream, or to none.
)

// connID identifies a connection, also after a live move.
type connID struct {
	key      uint64
	accepted int64
}

func idOf(i *served.Info) connID { return connID{i.Key, i.Since.UnixNano()} }

// attempt is a live move of one connection.
type attempt struct {
	conn     served.Conn
	id       connID
	from     intent.Place
	eviction *eviction
	sample   *sample // Nil unless the eviction pauses for lost sessions.
	began    time.Time
	result   served.MoveResult
}

// streak counts the latest live moves to an upstream that have failed.
type streak struct {
	failures int
	counted  time.Time // When the latest of them ended.
	probed   time.Time
}

// liveMoves is what the reconciler knows about its live moves.
type liveMoves struct {
	inFlight map[connID]intent.Place
	finished chan attempt         // It has capacity for all that are in flight, so a connection never waits.
	failed   map[connID]time.Time // The connections that stayed where they were.
	streaks  map[string]streak    // By upstream.
	totals   map[string]LiveStats // By upstream.
}

func newLiveMoves() liveMoves {
	return liveMoves{
		inFlight: make(map[connID]intent.Place), finished: make(chan attempt, maxInFlight), failed: make(map[connID]time.Time),
		streaks: make(map[string]streak), totals: make(map[string]LiveStats),
	}
}

// InFlight returns the number of unfinished live moves from each endpoint.
func (r *Reconciler) InFlight() map[intent.Place]int {
	counts := make(map[intent.Place]int)
	for _, from := range r.live.inFlight {
		counts[from]++
	}
	return counts
}

// LiveTotals returns the results of all live moves so far, by upstream.
func (r *Reconciler) LiveTotals() map[string]LiveStats { return maps.Clone(r.live.totals) }

// RestoreLiveTotals continues the totals of the previous process.
func (r *Reconciler) RestoreLiveTotals(totals map[string]LiveStats) { maps.Copy(r.live.totals, totals) }

// IsSuspended reports whether live moves to an upstream are suspended.
func (r *Reconciler) IsSuspended(upstream string) bool {
	return r.live.streaks[upstream].failures >= maxFailures
}

// saturated reports whether a lane has to wait for live moves to finish.
func (r *Reconciler) saturated(e *eviction, l *lane) bool {
	return len(r.live.inFlight) >= maxInFlight && e.goal.Live && r.path.MovesLive(l.destination)
}

// moveLive begins the live move of a connection whose turn has come. It returns false if the connection has to be closed instead.
func (r *Reconciler) moveLive(e *eviction, c served.Conn, i *served.Info, destination string, now time.Time) bool {
	id := idOf(i)
	if _, moving := r.live.inFlight[id]; moving {
		return e.goal.Live // Two goals have selected it, or a later scan has found it again.
	}
	if _, failed := r.live.failed[id]; failed || !e.goal.Live || !r.path.MovesLive(i.Upstream) {
		delete(r.live.failed, id)
		return false
	}
	from := intent.Place{Upstream: i.Upstream, Address: i.Endpoint}
	if obstacle := r.obstacle(c, i, destination, now); obstacle != "" {
		r.count(e, from, served.MoveResult{Reason: obstacle})
		return false
	}
	a := attempt{conn: c, id: id, from: from, eviction: e, sample: e.sampleFor(destination), began: now}
	r.live.inFlight[id] = a.from
	r.tracker.movingLive(i, a.sample, now) // This comes first, because the live move may cost the client its connection, and the client may be back at once.
	c.Move(e.goal.Reason, func(result served.MoveResult) {
		a.result = result
		r.live.finished <- a
	})
	return true
}

// obstacle returns why no live move is to be tried for a connection now, or "".
func (r *Reconciler) obstacle(c served.Conn, i *served.Info, destination string, now time.Time) string {
	switch obstacle := Obstacle(c, i, destination); {
	case obstacle != "":
		return obstacle
	case !r.path.Takes(destination):
		return served.NoEndpoint
	case !r.IsSuspended(destination):
		return ""
	}
	s := r.live.streaks[destination]
	if now.Sub(s.probed) < probeInterval {
		return Suspended
	}
	s.probed = now
	r.live.streaks[destination] = s
	return ""
}

// Obstacle returns why a client that would now reach destination cannot move live, or "" if it can. It disregards whether its upstream has `move: live`.
func Obstacle(c served.Conn, i *served.Info, destination string) string {
	obstacle := c.Obstacle()
	if obstacle == "" && destination != i.Upstream {
		return OtherUpstream
	}
	return obstacle
}

// collect takes the results of the live moves that have finished.
func (r *Reconciler) collect(now time.Time) {
	for len(r.live.finished) > 0 {
		a := <-r.live.finished
		upstream := a.from.Upstream
		delete(r.live.inFlight, a.id)
		r.count(a.eviction, a.from, a.result)
		r.tracker.settled(a.id, a.sample, a.result, now)
		if a.result.Outcome == served.Moved {
			delete(r.live.streaks, upstream)
			continue
		}
		// Attempts that overlap count once. They fail together if one node dies, which says nothing about the other nodes.
		if s := r.live.streaks[upstream]; !a.began.Before(s.counted) {
			r.live.streaks[upstream] = streak{failures: s.failures + 1, counted: now, probed: now}
		}
		if a.result.Outcome == served.Ended {
			a.eviction.Closed++
			continue
		}
		r.live.failed[a.id] = now
		r.requeue(a.eviction, a.conn, upstream)
	}
}

func (r *Reconciler) count(e *eviction, from intent.Place, result served.MoveResult) {
	e.Results, r.live.totals[from.Upstream] = e.Results.with(result), r.live.totals[from.Upstream].with(result)
	r.tracker.count(from, result)
}

// requeue gives a connection that could not move live the last turn of its lane. The eviction does not take longer for it, except in a rebalance, which has a rate.
func (r *Reconciler) requeue(e *eviction, c served.Conn, destination string) {
	at := slices.IndexFunc(e.lanes, func(l *lane) bool { return l.destination == destination })
	if at < 0 {
		at = len(e.lanes)
		e.lanes = append(e.lanes, &lane{destination: destination, wait: e.Remaining, paused: r.guardLane(e, destination)})
	}
	l := e.lanes[at]
	remaining := l.remaining()
	if l.queue = append(l.queue, c); e.goal.Rebalance != nil {
		l.interval = e.Rounds.Interval
		return
	}
	l.spread(remaining)
}

// forgetFailures forgets old failures once no connection waits for its turn, so that a later eviction begins afresh.
func (r *Reconciler) forgetFailures(now time.Time) {
	if len(r.live.inFlight) > 0 || slices.ContainsFunc(r.evictions, func(e *eviction) bool { return len(e.lanes) > 0 }) {
		return
	}
	maps.DeleteFunc(r.live.failed, func(_ connID, at time.Time) bool { return now.Sub(at) >= failureMemory })
	clear(r.live.streaks)
}
