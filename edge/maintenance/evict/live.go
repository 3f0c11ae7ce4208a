package evict

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// minMoveTime is the time that must be left until the deadline for a live move to begin. A move that is ended there may still take the session
// from the client's next connection.
const minMoveTime = 3 * time.Second

// Reasons for fallbacks that the reconciler finds by itself.
const (
	OutOfTime     = "out_of_time"    // The live move would not have ended before its node stops.
	OtherUpstream = "other_upstream" // The client's route now leads to another upstream, or to none.
	Forced        = "forced"         // The operator has forced the move.
)

// connID identifies a connection, also after a live move.
type connID struct {
	key      uint64
	accepted int64
}

func idOf(info *served.Info) connID { return connID{info.Key, info.Since.UnixNano()} }

// hash identifies the connection in an [outcome]. The key would not, because clients without an id may share one.
func (id connID) hash() uint64 { return id.key ^ uint64(id.accepted) }

func placeOf(info *served.Info) intent.Place {
	return intent.Place{Upstream: info.Upstream, Address: info.Endpoint}
}

// attempt is a live move of one connection.
type attempt struct {
	conn       served.Conn
	id         connID
	from       intent.Place
	eviction   *eviction
	sample     *sample // Nil unless the eviction pauses for lost sessions.
	began      time.Time
	persistent bool              // As in [served.Info].
	transient  bool              // The session has expiry 0, so that a takeover may end it.
	overdue    bool              // It was closed at a deadline.
	result     served.MoveResult // The connection sets it before it adds the attempt to finished.
}

func (a *attempt) outcome() outcome {
	return outcome{client: a.id.hash(), began: a.began, reason: a.result.Reason}
}

// finishedAttempts passes attempts from their connections to the reconciler. It is safe for concurrent use.
type finishedAttempts struct {
	mu   sync.Mutex
	list []*attempt
}

func (f *finishedAttempts) add(a *attempt) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.list = append(f.list, a)
}

func (f *finishedAttempts) take() []*attempt {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := f.list
	f.list = nil
	return list
}

// liveMoves is what the reconciler knows about its live moves.
type liveMoves struct {
	inFlight map[connID]*attempt
	finished *finishedAttempts
	window   window
	failed   map[uint64]failure   // By the hash of the connID.
	relented map[string]time.Time // When each upstream has last taken a live move that it had rejected before.
	totals   map[string]LiveStats // By upstream.
}

func newLiveMoves() liveMoves {
	return liveMoves{
		inFlight: make(map[connID]*attempt),
		finished: new(finishedAttempts),
		failed:   make(map[uint64]failure),
		relented: make(map[string]time.Time),
		totals:   make(map[string]LiveStats),
	}
}

func (m *liveMoves) moving(id connID) bool { return m.inFlight[id] != nil }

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
	windowIsFull := len(r.live.inFlight) >= r.live.window.limit()
	return windowIsFull && r.movesLive(e, l.destination)
}

// movesLive reports whether both the goal of an eviction and the configuration of an upstream allow live moves.
func (r *Reconciler) movesLive(e *eviction, upstream string) bool {
	return e.goal.Live && r.path.MovesLive(upstream)
}

// moveLive begins the live move of a connection if it can. If the result is reconnects, the caller has to close the connection.
func (r *Reconciler) moveLive(e *eviction, l *lane, c served.Conn, info *served.Info, now time.Time) turnResult {
	id := idOf(info)
	from := placeOf(info)
	if e.goal.Live && r.live.moving(id) {
		return moving // Two goals have selected it, or a later scan has found it again.
	}
	if !r.movesLive(e, info.Upstream) {
		if !r.live.moving(id) { // A move in flight is counted when it ends.
			r.countReconnect(e, l, c, info)
		}
		return reconnects
	}
	transient := c.Prospect().Transient
	if why := r.whyReconnect(e, l, c, info, transient, now); why != "" {
		r.count(e, from, served.MoveResult{Reason: why})
		return reconnects
	}
	if due := r.live.failed[id.hash()].retry; now.Before(due) {
		l.retryAt(c, due)
		return retriesLater
	}
	node := r.origins.of(from)
	awaitsTrial := transient && node.transient.awaitsTrial(e.Began, now)
	awaitsGuard := !r.path.Takes(l.destination) // The guard is about to pause the lane.
	if awaitsTrial || awaitsGuard || !r.admits(e, l) {
		return waitsToMove
	}
	if transient {
		node.transient.beginTrial(now)
	}
	r.beginMove(&attempt{conn: c, id: id, from: from, eviction: e, sample: e.sampleFor(l.destination), began: now, transient: transient}, info)
	return moving
}

// countReconnect counts a client for which no live move is considered. A drain that reports live moves must also report the clients that it
// disconnects in other upstreams, such as one that has been renamed since they connected.
func (r *Reconciler) countReconnect(e *eviction, l *lane, c served.Conn, info *served.Info) {
	from := placeOf(info)
	if r.path.MovesLive(info.Upstream) {
		if e.goal.Forced && e.goal.Reroute == nil {
			r.count(e, from, served.MoveResult{Reason: Forced})
		}
		return
	}
	drainsLive := func(other intent.EndpointState) bool { return other.Drain != nil && r.path.MovesLive(other.Upstream) }
	if e.goal.ByHand && slices.ContainsFunc(r.conditions.Endpoints, drainsLive) {
		r.tracker.count(from, served.MoveResult{Reason: cmp.Or(Obstacle(c, info, l.destination), served.NotEnabled)})
	}
}

// beginMove asks a connection to move. [Reconciler.collect] takes the result.
func (r *Reconciler) beginMove(a *attempt, info *served.Info) {
	a.persistent = info.Persistent
	r.live.inFlight[a.id] = a
	r.tracker.movingLive(info, a.sample, a.began) // This comes first, because the live move may cost the client its connection, and the client may be back at once.
	finished := r.live.finished
	a.conn.Move(a.eviction.goal.Reason, func(result served.MoveResult) {
		a.result = result
		finished.add(a)
	})
}

// whyReconnect returns why a client of an eviction with live moves has to reconnect, or "".
func (r *Reconciler) whyReconnect(e *eviction, l *lane, c served.Conn, info *served.Info, transient bool, now time.Time) string {
	from := placeOf(info)
	if obstacle := cmp.Or(Obstacle(c, info, l.destination), r.origins.obstacle(from, now)); obstacle != "" {
		return obstacle
	}
	failed := r.live.failed[idOf(info).hash()]
	untilRetry := max(failed.retry.Sub(now), 0)
	wouldEndSession := transient && r.origins.of(from).transient.endedLately(now)
	// The guard lets an eviction go on without a usable endpoint only if the operator has knowingly drained them all.
	drainsLastEndpoint := !r.path.Takes(l.destination) && r.permits(&e.goal, l.destination)
	switch {
	case wouldEndSession:
		return served.SessionEnded
	case drainsLastEndpoint:
		return served.NoEndpoint
	case failed.mustReconnect:
		return failed.reason
	case !e.hasTimeToMove(untilRetry):
		return cmp.Or(failed.reason, OutOfTime)
	}
	return ""
}

// admits reports whether another live move of a lane may begin. Before a deadline only the pace limits them, because a client that has to wait
// would reconnect, and so log in all the same.
func (r *Reconciler) admits(e *eviction, l *lane) bool {
	keepsPace := e.goal.hasDeadline() && l.interval > 0
	return keepsPace || r.live.window.admits(len(r.live.inFlight))
}

// endOverdue ends the live moves from the endpoint of an eviction that has reached its deadline, whichever eviction has begun them.
func (r *Reconciler) endOverdue(e *eviction) {
	if !e.isPastDeadline() || !r.permits(&e.goal, e.goal.Place.Upstream) {
		return
	}
	// The order makes a simulation repeatable.
	byKey := func(a, b *attempt) int { return cmp.Compare(a.id.key, b.id.key) }
	for _, a := range slices.SortedFunc(maps.Values(r.live.inFlight), byKey) {
		if a.from != e.goal.Place || a.overdue {
			continue
		}
		if a.conn.Info().State == served.Open {
			a.overdue = true
			a.conn.Close(e.goal.Reason, 0)
		}
	}
}

// Obstacle returns why a client that would now reach destination cannot move live, or "" if it can. It disregards whether its upstream has `move: live`.
func Obstacle(c served.Conn, info *served.Info, destination string) string {
	if obstacle := ownObstacle(c); obstacle != "" {
		return obstacle
	}
	if destination != info.Upstream {
		return OtherUpstream
	}
	return ""
}

// ownObstacle returns the lasting obstacle of an open connection, or "". One that is busy with a live move can have another afterwards.
func ownObstacle(c served.Conn) string {
	if obstacle := c.Obstacle(); obstacle != served.Busy {
		return obstacle
	}
	return ""
}

// collect takes the results of the live moves that have finished.
func (r *Reconciler) collect(now time.Time) {
	for _, a := range r.live.finished.take() {
		delete(r.live.inFlight, a.id)
		r.origins.record(a, now)
		if a.overdue {
			a.result = served.MoveResult{Outcome: served.Ended, Reason: OutOfTime}
		}
		r.tracker.settled(a, now)
		if a.result.Outcome == served.Stayed {
			r.stayed(a, now)
		} else {
			r.left(a, now)
		}
	}
}

// left counts an attempt after which the client is no longer at its old endpoint: it has moved live, or has lost its connection.
func (r *Reconciler) left(a *attempt, now time.Time) {
	e := a.eviction
	took := now.Sub(a.began)
	r.count(e, a.from, a.result)
	r.live.window.observe(took)
	if a.result.Outcome == served.Ended {
		e.Closed++
		return
	}
	e.noteMoveTime(took)
	if r.live.failed[a.id.hash()].rejections > 0 {
		r.live.relented[a.from.Upstream] = now
	}
	delete(r.live.failed, a.id.hash())
	r.tracker.movedLive(a, now)
}

// stayed gives a client whose attempt has failed another turn, which decides what becomes of it.
func (r *Reconciler) stayed(a *attempt, now time.Time) {
	e := a.eviction
	upstream := a.from.Upstream
	l := e.laneTo(upstream)
	if l == nil {
		l = &lane{destination: upstream, wait: e.Remaining}
		l.paused, l.cause = r.guardLane(e, upstream)
		e.lanes = append(e.lanes, l)
	}
	r.live.noteFailure(a, r.tracker.breakerOf(failsMoves, upstream), l.size(), now)
	if l.paused != "" {
		l.queue = append(l.queue, a.conn)
	} else {
		l.waiting = append(l.waiting, a.conn)
	}
}

// count adds the result of a live move to the statistics of its eviction, its upstream and its endpoint.
func (r *Reconciler) count(e *eviction, from intent.Place, result served.MoveResult) {
	e.Results = e.Results.with(result)
	r.live.totals[from.Upstream] = r.live.totals[from.Upstream].with(result)
	r.tracker.count(from, result)
}

// forgetMoves forgets how live moves have fared once no connection waits for one, so that a later eviction begins afresh. Of a recent failure
// the time of the next attempt is kept, because flapping detection remembers its CONNECT too.
func (r *Reconciler) forgetMoves(now time.Time) {
	someAreQueued := slices.ContainsFunc(r.evictions, func(e *eviction) bool { return len(e.lanes) > 0 })
	if someAreQueued || len(r.live.inFlight) > 0 {
		return
	}
	maps.DeleteFunc(r.live.failed, func(_ uint64, f failure) bool { return now.After(f.retry) })
	for id, f := range r.live.failed {
		r.live.failed[id] = failure{outcome: f.outcome, retry: f.retry}
	}
	stillEmptying := slices.ContainsFunc(r.evictions, func(e *eviction) bool { return e.goal.Connections > 0 })
	if !stillEmptying {
		r.live.window = window{}
		clear(r.live.relented)
		r.tracker.forgetBreakers(failsMoves, r.hasLaneTo)
	}
}
