package evict

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

const (
	// maxInFlight limits the live moves at one time. Each holds back the packets of its client, and more of them would only lengthen the pauses.
	maxInFlight = 64
	// maxWait is how long after its turn a client may wait for one of them to finish. Then it is closed, so the closes stay spread evenly.
	maxWait = 3 * time.Second
	// quickMove is the time in which a healthy cluster completes a live move. The wait for such moves does not count, so that a drain without any time
	// still moves its clients live.
	quickMove = 100 * time.Millisecond
	// minMoveTime is the time that must be left until the deadline for a live move to begin. A move that is ended there may still take the session
	// from the client's next connection.
	minMoveTime = 3 * time.Second
	// failureMemory is the minimum time for which a connection is not tried again. EMQX counts each CONNECT of a client id, also a refused one, and by
	// default its flapping detection looks at one minute.
	failureMemory = time.Minute
)

// Reasons for fallbacks that the reconciler finds by itself.
const (
	OutOfTime     = "out_of_time"    // The live move would not have ended within the time of the eviction.
	OtherUpstream = "other_upstream" // The client's route now leads to another upstream, or to none.
)

// connID identifies a connection, also after a live move.
type connID struct {
	key      uint64
	accepted int64
}

func idOf(i *served.Info) connID { return connID{i.Key, i.Since.UnixNano()} }

func placeOf(i *served.Info) intent.Place {
	return intent.Place{Upstream: i.Upstream, Address: i.Endpoint}
}

// attempt is a live move of one connection.
type attempt struct {
	conn      served.Conn
	id        connID
	from      intent.Place
	eviction  *eviction
	sample    *sample // Nil unless the eviction pauses for lost sessions.
	began     time.Time
	transient bool
	overdue   bool              // It was closed at a deadline.
	result    served.MoveResult // The connection sets it before it sends the attempt to finished.
}

// liveMoves is what the reconciler knows about its live moves.
type liveMoves struct {
	inFlight []*attempt           // The oldest comes first.
	finished chan *attempt        // It has capacity for all that are in flight, so a connection never waits.
	failed   map[connID]time.Time // The connections that stayed where they were.
	totals   map[string]LiveStats // By upstream.
}

func newLiveMoves() liveMoves {
	return liveMoves{finished: make(chan *attempt, maxInFlight), failed: make(map[connID]time.Time), totals: make(map[string]LiveStats)}
}

func (m *liveMoves) moving(id connID) bool {
	return slices.ContainsFunc(m.inFlight, func(a *attempt) bool { return a.id == id })
}

// slow reports whether most live moves in flight take longer than on a healthy cluster.
func (m *liveMoves) slow(now time.Time) bool {
	return len(m.inFlight) > 0 && now.Sub(m.inFlight[len(m.inFlight)/2].began) > quickMove
}

// InFlight returns the number of unfinished live moves from each endpoint.
func (r *Reconciler) InFlight() map[intent.Place]int {
	counts := make(map[intent.Place]int)
	for _, a := range r.live.inFlight {
		counts[a.from]++
	}
	return counts
}

// LiveTotals returns the results of all live moves so far, by upstream.
func (r *Reconciler) LiveTotals() map[string]LiveStats { return maps.Clone(r.live.totals) }

// RestoreLiveTotals continues the totals of the previous process.
func (r *Reconciler) RestoreLiveTotals(totals map[string]LiveStats) { maps.Copy(r.live.totals, totals) }

// saturated reports whether a client of a lane might have to wait for live moves to finish.
func (r *Reconciler) saturated(e *eviction, l *lane) bool {
	return len(r.live.inFlight) >= maxInFlight && e.goal.Live && r.path.MovesLive(l.destination)
}

// course is what happens to a connection whose turn has come.
type course int

const (
	closeNow course = iota
	moving
	waitForMove
)

// moveLive begins the live move of a connection if it can. If that has to wait for other moves and the connection is late, it is to be closed.
func (r *Reconciler) moveLive(e *eviction, c served.Conn, i *served.Info, destination string, late bool, now time.Time) course {
	id, from := idOf(i), placeOf(i)
	if e.goal.Live && r.live.moving(id) {
		return moving // Two goals have selected it, or a later scan has found it again.
	}
	if _, failed := r.live.failed[id]; failed || !e.goal.Live || !r.path.MovesLive(i.Upstream) {
		delete(r.live.failed, id)
		return closeNow
	}
	node, transient := r.origins.of(from), c.Prospect().Transient
	obstacle := cmp.Or(Obstacle(c, i, destination), r.origins.obstacle(from, now))
	switch {
	case obstacle != "":
	case transient && now.Sub(node.ended) < endingLifetime:
		obstacle = served.SessionEnded
	case !r.path.Takes(destination):
		obstacle = served.NoEndpoint
	case !e.hasTimeToMove():
		obstacle = OutOfTime
	case len(r.live.inFlight) >= maxInFlight, transient && node.awaitsProbe(e.Began, now):
		if !late {
			return waitForMove
		}
		obstacle = OutOfTime
	}
	if obstacle != "" {
		r.count(e, from, served.MoveResult{Reason: obstacle})
		return closeNow
	}
	if transient {
		node.probed = now
	}
	a := &attempt{conn: c, id: id, from: from, eviction: e, sample: e.sampleFor(destination), began: now, transient: transient}
	r.live.inFlight = append(r.live.inFlight, a)
	r.tracker.movingLive(i, a.sample, now) // This comes first, because the live move may cost the client its connection, and the client may be back at once.
	c.Move(e.goal.Reason, func(result served.MoveResult) {
		a.result = result
		r.live.finished <- a
	})
	return moving
}

// endOverdue ends the live moves from the endpoint of an eviction that has reached its deadline, whichever eviction has begun them.
func (r *Reconciler) endOverdue(e *eviction) {
	if !e.goal.hasDeadline() || e.Overtime < e.goal.Overtime || r.guard(&e.goal, e.goal.Place.Upstream) != "" {
		return
	}
	for _, a := range r.live.inFlight {
		if a.from == e.goal.Place && !a.overdue && a.conn.Info().State == served.Open {
			a.overdue = true
			a.conn.Close(e.goal.Reason, 0)
		}
	}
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
		r.live.inFlight = slices.DeleteFunc(r.live.inFlight, func(other *attempt) bool { return other == a })
		r.origins.learn(a, now)
		if a.overdue {
			a.result = served.MoveResult{Outcome: served.Ended, Reason: OutOfTime}
		}
		r.tracker.settled(a.id, a.sample, a.result, now)
		e := a.eviction
		if a.result.Outcome == served.Stayed && a.result.Reason == served.MidPacket && e.hasTimeToRetry() {
			r.retry(e, a.conn, a.from.Upstream)
			continue
		}
		switch r.count(e, a.from, a.result); a.result.Outcome {
		case served.Moved:
			e.moveTimes = [...]time.Duration{now.Sub(a.began), e.moveTimes[0], e.moveTimes[1], e.moveTimes[2]}
		case served.Ended:
			e.Closed++
		case served.Stayed:
			r.live.failed[a.id] = now
			r.requeue(e, a.conn, a.from.Upstream)
		}
	}
}

func (r *Reconciler) count(e *eviction, from intent.Place, result served.MoveResult) {
	e.Results, r.live.totals[from.Upstream] = e.Results.with(result), r.live.totals[from.Upstream].with(result)
	r.tracker.count(from, result)
}

// retry gives a connection another turn after half of the time that is left. If no other is queued, the next scan finds it.
func (r *Reconciler) retry(e *eviction, c served.Conn, destination string) {
	if l := e.laneTo(destination); l != nil && len(l.queue) > 0 && e.goal.hasDeadline() {
		r.requeue(e, c, destination)
		middle, last := len(l.queue)/2, len(l.queue)-1
		l.queue[middle], l.queue[last] = c, l.queue[middle]
	}
}

// requeue gives a connection that could not move live the last turn of its lane. The eviction does not take longer for it, except in a rebalance, which has a rate.
func (r *Reconciler) requeue(e *eviction, c served.Conn, destination string) {
	l := e.laneTo(destination)
	if l == nil {
		l = &lane{destination: destination, wait: e.Remaining, paused: r.guardLane(e, destination)}
		e.lanes = append(e.lanes, l)
	}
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
}
