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

// A live move logs a connected client in at another node, which takes its session over. [Reconciler.moveLive] begins one when the client's
// turn in an eviction's queue has come, and [Reconciler.collectMoveResults] later handles the result. A client that cannot move live
// reconnects instead, which is called a fallback. If many moves fail, a circuit breaker pauses the queue. An eviction has a deadline only
// if its node is about to stop, as a terminating pod is.

// minMoveTime is the time that must be left until an eviction's deadline for a live move to begin. If the deadline aborts a move, its
// CONNECT may still take the session from the client's next connection.
const minMoveTime = 3 * time.Second

const noGracePeriod time.Duration = 0

// Reasons for fallbacks that the reconciler finds by itself.
const (
	OutOfTime     = "out_of_time"    // The live move would not have ended before its node stops.
	OtherUpstream = "other_upstream" // The client's route now leads to another upstream, or to none.
	Forced        = "forced"         // The operator has forced the move.
)

// connID identifies a connection, also after a live move.
type connID struct {
	clientKey uint64 // A hash of the client id, or else of the IP address.
	accepted  int64
}

func idOf(info *served.Info) connID { return connID{info.Key, info.Since.UnixNano()} }

// hash identifies the connection in an [outcome]. clientKey alone is equal for clients without an id at one IP address.
func (id connID) hash() uint64 { return id.clientKey ^ uint64(id.accepted) }

func placeOf(info *served.Info) intent.Place {
	return intent.Place{Upstream: info.Upstream, Address: info.Endpoint}
}

// attempt is a live move of one connection.
type attempt struct {
	conn           served.Conn
	id             connID
	from           intent.Place
	eviction       *eviction
	sessionMonitor *sessionMonitor // Nil if lost sessions cannot pause the eviction.
	began          time.Time
	persistent     bool              // The session outlives the connection.
	transient      bool              // The session has expiry 0, so that a takeover may end it.
	aborted        bool              // Its connection was closed at a deadline.
	result         served.MoveResult // The connection sets it before it adds the attempt to finished.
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

// liveMoves is the state of all live moves.
type liveMoves struct {
	inFlight            map[connID]*attempt
	finished            *finishedAttempts
	window              window               // Limits the moves in flight, to protect the cluster's authentication.
	failed              map[uint64]failure   // By the hash of the connID.
	postponed           postponements        // The clients that have had to wait after a SUBSCRIBE.
	movedAfterRejection map[string]time.Time // When each upstream last accepted a client that it had rejected; see recordFailure.
	totals              map[string]LiveStats // By upstream.
}

func newLiveMoves() liveMoves {
	return liveMoves{
		inFlight:            make(map[connID]*attempt),
		finished:            new(finishedAttempts),
		failed:              make(map[uint64]failure),
		postponed:           make(postponements),
		movedAfterRejection: make(map[string]time.Time),
		totals:              make(map[string]LiveStats),
	}
}

func (m *liveMoves) isMoving(id connID) bool { return m.inFlight[id] != nil }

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

// hasTooManyMovesInFlight reports whether a queued client might have to wait because too many live moves are in flight.
func (r *Reconciler) hasTooManyMovesInFlight(e *eviction, q *queue) bool {
	windowIsFull := len(r.live.inFlight) >= r.live.window.limit()
	return windowIsFull && r.movesLive(e, q.destination)
}

// movesLive reports whether both the goal of an eviction and the configuration of an upstream allow live moves.
func (r *Reconciler) movesLive(e *eviction, upstream string) bool {
	return e.goal.Live && r.dataPath.MovesLive(upstream)
}

// moveLive begins the live move of a connection if it can. If it returns turnReconnect, the caller has to close the connection.
func (r *Reconciler) moveLive(e *eviction, q *queue, c served.Conn, info *served.Info, now time.Time) turnResult {
	id := idOf(info)
	from := placeOf(info)
	if e.goal.Live && r.live.isMoving(id) {
		return turnMoving // Two goals have selected it, or a later scan has found it again.
	}
	if !r.movesLive(e, info.Upstream) {
		if !r.live.isMoving(id) { // A move in flight is counted when it ends.
			r.countIfFallback(e, q, c, info)
		}
		return turnReconnect
	}
	prospect := c.Prospect()
	transient := prospect.Transient
	if why := r.whyReconnect(e, q, c, info, transient, now); why != "" {
		r.countResult(e, from, served.MoveResult{Reason: why})
		return turnReconnect
	}
	if due := r.live.failed[id.hash()].nextAttempt; now.Before(due) {
		q.retryAt(retry{conn: c, due: due})
		return turnRetryLater
	}
	if due, waits := r.live.postponed.postpone(e, id, prospect.Subscribed, now); waits {
		q.retryAt(retry{conn: c, due: due, postponed: true})
		return turnRetryLater
	}
	node := r.oldNodes.of(from)
	// Some nodes end a transient session at a takeover, so one such client goes first, as a trial.
	awaitsTransientTrial := transient && node.transient.awaitsTrial(e.Began, now)
	destinationUnavailable := !r.dataPath.Takes(q.destination) // The next Reconcile will pause the queue.
	if awaitsTransientTrial || destinationUnavailable || !r.mayBeginMove(e, q) {
		return turnWaiting
	}
	if transient {
		node.transient.beginTrial(now)
	}
	r.beginMove(&attempt{
		conn: c, id: id, from: from, eviction: e, sessionMonitor: e.monitorFor(q.destination), began: now, transient: transient,
	}, info)
	return turnMoving
}

// countIfFallback handles a client that reconnects without any attempt to move it live. That counts as a fallback in two cases:
//   - --force has replaced a live move.
//   - The client's upstream has no live moves, but that of any other drained endpoint has, as after an upstream was renamed. The drain's
//     report then lists live moves and fallbacks, so the client is counted for that report only.
func (r *Reconciler) countIfFallback(e *eviction, q *queue, c served.Conn, info *served.Info) {
	from := placeOf(info)
	if r.dataPath.MovesLive(info.Upstream) {
		if e.goal.Forced && e.goal.Reroute == nil { // A reroute never moves clients live.
			r.countResult(e, from, served.MoveResult{Reason: Forced})
		}
		return
	}
	drainsLive := func(other intent.EndpointState) bool {
		return other.Drain != nil && r.dataPath.MovesLive(other.Upstream)
	}
	if e.goal.ByHand && slices.ContainsFunc(r.conditions.Endpoints, drainsLive) {
		r.tracker.countEndpointResult(from, served.MoveResult{Reason: cmp.Or(Obstacle(c, info, q.destination), served.NotEnabled)})
	}
}

// beginMove asks a connection to move. It does not wait for the result.
func (r *Reconciler) beginMove(a *attempt, info *served.Info) {
	a.persistent = info.Persistent
	r.live.inFlight[a.id] = a
	// Tracking begins first, because the move may cost the client its connection, and the client may be back at once.
	r.tracker.trackMove(info, a.sessionMonitor, a.began)
	finished := r.live.finished
	a.conn.Move(a.eviction.goal.Reason, func(result served.MoveResult) {
		a.result = result
		finished.add(a)
	})
}

// whyReconnect returns why a client of an eviction with live moves has to reconnect, or "".
func (r *Reconciler) whyReconnect(e *eviction, q *queue, c served.Conn, info *served.Info, transient bool, now time.Time) string {
	from := placeOf(info)
	if obstacle := cmp.Or(Obstacle(c, info, q.destination), r.oldNodes.obstacle(from, now)); obstacle != "" {
		return obstacle
	}
	failed := r.live.failed[idOf(info).hash()]
	untilRetry := max(failed.nextAttempt.Sub(now), 0)
	wouldEndSession := transient && r.oldNodes.of(from).transient.endedLately(now)
	// The guard, which pauses unsafe evictions, allows one without a usable endpoint if the operator has knowingly drained them all.
	hasUsableEndpoint := r.dataPath.Takes(q.destination)
	allDrainedOnPurpose := !hasUsableEndpoint && r.guardAllows(&e.goal, q.destination)
	switch {
	case wouldEndSession:
		return served.SessionEnded
	case allDrainedOnPurpose:
		return served.NoEndpoint
	case failed.mustReconnect:
		return failed.reason
	case !e.hasTimeToMove(untilRetry):
		return cmp.Or(failed.reason, OutOfTime)
	}
	return ""
}

// mayBeginMove reports whether the limit on concurrent logins allows another live move. A paced eviction with a deadline is exempt: a
// client that was held back would have to reconnect at the deadline, and so log in anyway.
func (r *Reconciler) mayBeginMove(e *eviction, q *queue) bool {
	keepsPace := e.goal.hasDeadline() && q.interval > 0
	return keepsPace || r.live.window.admits(len(r.live.inFlight))
}

// abortOverdueMoves ends the live moves from an eviction's endpoint at its deadline, whichever eviction has begun them.
func (r *Reconciler) abortOverdueMoves(e *eviction) {
	if !e.isPastDeadline() || !r.guardAllows(&e.goal, e.goal.Place.Upstream) {
		return
	}
	// The order makes a simulation repeatable.
	byKey := func(a, b *attempt) int { return cmp.Compare(a.id.clientKey, b.id.clientKey) }
	for _, a := range slices.SortedFunc(maps.Values(r.live.inFlight), byKey) {
		if a.from != e.goal.Place || a.aborted {
			continue
		}
		if a.conn.Info().State == served.Open {
			a.aborted = true
			a.conn.Close(e.goal.Reason, noGracePeriod)
		}
	}
}

// Obstacle returns why a client cannot move live, or "" if it can. destination is the upstream that the client would reach if it
// reconnected. Obstacle disregards whether the client's upstream has `move: live`.
func Obstacle(c served.Conn, info *served.Info, destination string) string {
	if obstacle := lastingObstacle(c); obstacle != "" {
		return obstacle
	}
	if destination != info.Upstream {
		return OtherUpstream
	}
	return ""
}

// lastingObstacle returns why an open connection cannot move live, or "". It ignores [served.Busy], which ends with the current move.
func lastingObstacle(c served.Conn) string {
	if obstacle := c.Obstacle(); obstacle != served.Busy {
		return obstacle
	}
	return ""
}

func (r *Reconciler) collectMoveResults(now time.Time) {
	for _, a := range r.live.finished.take() {
		delete(r.live.inFlight, a.id)
		r.oldNodes.record(a, now)
		if a.aborted {
			a.result = served.MoveResult{Outcome: served.Ended, Reason: OutOfTime}
		}
		r.tracker.finishMove(a, now)
		if a.result.Outcome == served.Stayed {
			r.handleClientStayed(a, now)
		} else {
			r.handleClientLeft(a, now)
		}
	}
}

// handleClientLeft counts an attempt in which the client has moved live or has lost its connection.
func (r *Reconciler) handleClientLeft(a *attempt, now time.Time) {
	e := a.eviction
	took := now.Sub(a.began)
	r.countResult(e, a.from, a.result)
	r.live.window.observe(took)
	delete(r.live.postponed, a.id)
	if a.result.Outcome == served.Ended {
		e.Closed++
		return
	}
	e.recordMoveTime(took)
	if r.live.failed[a.id.hash()].rejections > 0 {
		r.live.movedAfterRejection[a.from.Upstream] = now
	}
	delete(r.live.failed, a.id.hash())
	r.tracker.recordMoveSuccess(a, now)
}

// handleClientStayed queues a client again after a failed attempt. Its next turn decides between a retry and a reconnect.
func (r *Reconciler) handleClientStayed(a *attempt, now time.Time) {
	e := a.eviction
	upstream := a.from.Upstream
	q := e.queueTo(upstream)
	if q == nil {
		plannedTimeLeft := e.Remaining
		q = &queue{destination: upstream, untilNextTurn: plannedTimeLeft}
		q.paused, q.openBreaker = r.guardQueue(e, upstream)
		e.queues = append(e.queues, q)
	}
	moveBreaker := r.tracker.breakerOf(failedMovesFault, upstream)
	otherQueuedClients := q.size()
	if hasFailed := a.result.Reason != served.JustSubscribed; hasFailed {
		r.live.recordFailure(a, moveBreaker, otherQueuedClients, now)
	}
	if q.paused != "" {
		q.pending = append(q.pending, a.conn) // It needs a newly scheduled turn.
	} else {
		q.waiting = append(q.waiting, a.conn) // It is handled as soon as possible.
	}
}

// countResult adds the result of a live move to the statistics of its eviction, its upstream and its endpoint.
func (r *Reconciler) countResult(e *eviction, from intent.Place, result served.MoveResult) {
	e.Results = e.Results.with(result)
	r.live.totals[from.Upstream] = r.live.totals[from.Upstream].with(result)
	r.tracker.countEndpointResult(from, result)
}

// resetMovesIfIdle forgets how live moves have fared once no connection waits for one, so that a later eviction begins afresh. A client
// that has just failed keeps its retry time, because EMQX's flapping detection still counts that attempt's CONNECT.
func (r *Reconciler) resetMovesIfIdle(now time.Time) {
	someAreQueued := slices.ContainsFunc(r.evictions, func(e *eviction) bool { return len(e.queues) > 0 })
	if someAreQueued || len(r.live.inFlight) > 0 {
		return
	}
	clear(r.live.postponed)
	maps.DeleteFunc(r.live.failed, func(_ uint64, f failure) bool { return now.After(f.nextAttempt) })
	for id, f := range r.live.failed {
		r.live.failed[id] = failure{outcome: f.outcome, nextAttempt: f.nextAttempt} // Everything else starts over.
	}
	// The window and the breakers are kept while an endpoint has clients left to evict, which the next scan may queue.
	endpointHasClients := func(e *eviction) bool { return e.goal.Connections > 0 }
	if !slices.ContainsFunc(r.evictions, endpointHasClients) {
		r.live.window = window{}
		clear(r.live.movedAfterRejection)
		r.tracker.forgetBreakersUnless(failedMovesFault, r.hasQueueTo)
	}
}
