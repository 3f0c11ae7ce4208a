package evict

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// inheritedTTL is how long after an upgrade the progress of the previous process's evictions is kept for this process to resume them. For
// example, the eviction from an endpoint that is down resumes only once this process has probed the endpoint.
const inheritedTTL = time.Minute

// Reconciler evicts the connections that its goals select. For each [Goal] it runs an eviction, which scans for those connections, queues
// them by destination upstream, and closes or moves them at an even pace. The guard pauses a queue while its clients would have nowhere to
// go, for example because a circuit breaker shows that their logins are refused. A Reconciler is not safe for concurrent use.
type Reconciler struct {
	dataPath DataPath
	tracker  *Tracker
	random   *rand.Rand

	evictions  []*eviction // In the order of their goals.
	ended      []Status    // The evictions that the latest Reconcile has dropped.
	live       liveMoves
	oldNodes   origins // What is known about the nodes that clients leave.
	conditions Conditions
	clock      time.Time // The time up to which the evictions have advanced.

	inherited      map[string]Progress
	inheritedUntil time.Time
}

// New returns a reconciler without goals. It tells the tracker of each client that it evicts.
func New(path DataPath, tracker *Tracker, random *rand.Rand) *Reconciler {
	return &Reconciler{
		dataPath: path, tracker: tracker, random: random, live: newLiveMoves(), oldNodes: origins{nodes: make(map[string]*origin)},
	}
}

// Reconcile replaces the goals, and closes the connections that are due. Call it after every change, and at least once a second.
func (r *Reconciler) Reconcile(goals []Goal, c Conditions, now time.Time) {
	r.elapse(now)
	r.collectMoveResults(now)
	r.oldNodes.update(c.Endpoints, now)
	r.setGoals(goals, c, now)
	var searches []*search
	for _, e := range r.evictions {
		r.applyGuard(e)
		if s := r.planSearch(e, now); s != nil {
			searches = append(searches, s)
		}
	}
	if len(searches) > 0 {
		r.scan(searches, now)
	}
	for _, s := range searches {
		r.applyGuard(s.eviction) // The scan has replaced its queues.
	}
	if !c.Upgrading { // Goals and queues may be missing until this process has all connections.
		r.tracker.forgetBreakersUnless(refusedLoginsFault, r.hasQueueTo)
		r.tracker.forgetMonitorsUnless(r.hasGoal)
		r.resetMovesIfIdle(now) // This forgets the breakers for failed live moves.
	}
	r.Advance(now)
}

// Advance closes the connections that are due. It is cheap, and is to be called often while [Reconciler.Busy] is true.
func (r *Reconciler) Advance(now time.Time) {
	r.elapse(now)
	r.collectMoveResults(now)
	for _, e := range r.evictions {
		r.abortOverdueMoves(e)
		for _, q := range e.queues {
			r.advanceQueue(e, q, now)
		}
		e.queues = slices.DeleteFunc(e.queues, func(q *queue) bool { return q.size() == 0 })
		if e.goal.Reroute != nil { // planRebalance finishes rebalances. Other evictions run until their goal is dropped.
			e.done = e.hasNothingLeft() && !r.conditions.Upgrading
		}
	}
}

// Busy reports whether connections are being closed or moved live.
func (r *Reconciler) Busy() bool {
	return len(r.live.inFlight) > 0 || slices.ContainsFunc(r.evictions, (*eviction).running)
}

// Evictions describes the evictions, in the order of their goals.
func (r *Reconciler) Evictions() []Status {
	all := make([]Status, len(r.evictions))
	for i, e := range r.evictions {
		all[i] = e.status()
		all[i].WaitsFor = r.waitsFor(e)
	}
	return all
}

// Ended describes the evictions that the latest call of [Reconciler.Reconcile] has dropped.
func (r *Reconciler) Ended() []Status { return r.ended }

// Save returns the progress of the evictions by the IDs of their goals, for the next process.
func (r *Reconciler) Save() map[string]Progress {
	saved := make(map[string]Progress)
	maps.Copy(saved, r.inherited)
	for _, e := range r.evictions {
		saved[e.goal.ID] = e.Progress
	}
	return saved
}

// Restore lets the goals of the previous process continue with the time that they had left.
func (r *Reconciler) Restore(saved map[string]Progress) { r.inherited = saved }

// elapse lets the time since the previous call pass for all evictions. It ignores a clock that has gone back.
func (r *Reconciler) elapse(now time.Time) {
	passed := now.Sub(r.clock)
	if passed <= 0 {
		return
	}
	for _, e := range r.evictions {
		e.elapse(passed)
	}
	r.clock = now
}

// setGoals replaces the goals and the conditions. It begins an eviction for each new goal, and ends the evictions whose goal has gone.
func (r *Reconciler) setGoals(goals []Goal, c Conditions, now time.Time) {
	routesChanged := c.Routes != r.conditions.Routes
	upgradeEnded := r.conditions.Upgrading && !c.Upgrading
	arrivalsEnded := r.conditions.Arriving && !c.Arriving
	r.conditions = c
	r.expireInherited(now)

	previous := r.evictions
	withoutGoal := make(map[string]*eviction, len(previous))
	for _, e := range previous {
		withoutGoal[e.goal.ID] = e
	}
	r.evictions = nil
	for _, g := range goals {
		e := withoutGoal[g.ID]
		delete(withoutGoal, g.ID)
		if e == nil {
			e = r.beginEviction(g, now)
		}
		if routesChanged || upgradeEnded || arrivalsEnded {
			e.queuesOutdated = true
		}
		r.updateGoal(e, g)
		r.evictions = append(r.evictions, e)
	}
	r.ended = nil
	for _, e := range previous {
		if withoutGoal[e.goal.ID] != nil {
			r.ended = append(r.ended, e.status())
		}
	}
}

// expireInherited drops the previous process's unused progress, inheritedTTL after the first call or the end of the upgrade.
func (r *Reconciler) expireInherited(now time.Time) {
	isFirstCall := r.inheritedUntil.IsZero()
	if isFirstCall || r.conditions.Upgrading {
		r.inheritedUntil = now.Add(inheritedTTL)
		return
	}
	if now.After(r.inheritedUntil) {
		r.inherited = nil
	}
}

// updateGoal gives an eviction the current version of its goal. Changed CRLs or a new ban require another scan.
func (r *Reconciler) updateGoal(e *eviction, g Goal) {
	if !e.queuesOutdated {
		crlsChanged := e.goal.crlVersion != g.crlVersion
		e.queuesOutdated = crlsChanged || hasNewBan(&e.goal.bans, &g.bans)
	}
	g.began = e.Began
	e.goal = g

	// The session monitor pauses the eviction if clients do not find their sessions in the upstream g.Cluster. A pause saves sessions only
	// while the old node works. g.Live is false if that node is down.
	e.sessionMonitor = nil
	pauseCanSaveSessions := g.Live && g.Cluster != ""
	if pauseCanSaveSessions && r.dataPath.SharesSessions(g.Cluster) {
		e.sessionMonitor = r.tracker.monitorOf(g.ID)
	}
}

// beginEviction returns the eviction for a new goal. It continues the previous process's progress with that goal, if any.
func (r *Reconciler) beginEviction(g Goal, now time.Time) *eviction {
	progress, inherited := r.inherited[g.ID]
	if !inherited {
		progress = Progress{Began: now, Over: g.Time, Remaining: g.Time}
	}
	delete(r.inherited, g.ID)
	return &eviction{goal: g, Progress: progress, queuesOutdated: true}
}

// hasNewBan reports whether a ban has been added or renewed.
func hasNewBan(before, after *intent.Bans) bool {
	for filter, ban := range after.All() {
		if earlier, _ := before.Of(filter); earlier.Stamp != ban.Stamp {
			return true
		}
	}
	return false
}

// applyGuard pauses or resumes an eviction and each of its queues.
func (r *Reconciler) applyGuard(e *eviction) {
	const noDestination = "" // Check only this process, not an upstream.
	e.paused, _ = r.guard(&e.goal, noDestination)
	e.sessionLossReason = r.checkSessionLoss(e)
	for _, q := range e.queues {
		q.paused, q.openBreaker = r.guardQueue(e, q.destination)
	}
}

func (r *Reconciler) hasGoal(id string) bool {
	return slices.ContainsFunc(r.evictions, func(e *eviction) bool { return e.goal.ID == id })
}

func (r *Reconciler) hasQueueTo(upstream string) bool {
	return slices.ContainsFunc(r.evictions, func(e *eviction) bool {
		return slices.ContainsFunc(e.queues, func(q *queue) bool { return q.destination == upstream })
	})
}
