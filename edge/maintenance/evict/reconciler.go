package evict

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// inheritedFor is how long the progress of the previous process is kept for a goal that has not come back yet. An endpoint counts as down only after this process
// has probed it.
const inheritedFor = time.Minute

// Reconciler closes the connections of its goals. It is not safe for concurrent use.
type Reconciler struct {
	path    DataPath
	tracker *Tracker
	random  *rand.Rand

	evictions  []*eviction // In the order of their goals.
	ended      []Status    // The evictions whose goals the latest call of Reconcile did not have any more.
	live       liveMoves
	origins    origins
	conditions Conditions
	clock      time.Time // The time up to which the evictions have advanced.

	inherited      map[string]Progress
	inheritedUntil time.Time
}

// New returns a reconciler without goals. It tells the tracker of each client that it evicts.
func New(path DataPath, tracker *Tracker, random *rand.Rand) *Reconciler {
	return &Reconciler{path: path, tracker: tracker, random: random, live: newLiveMoves(), origins: origins{nodes: make(map[string]*origin)}}
}

// Reconcile replaces the goals, and closes the connections that are due. Call it after every change, and at least once a second.
func (r *Reconciler) Reconcile(goals []Goal, c Conditions, now time.Time) {
	r.elapse(now)
	r.collect(now)
	r.origins.update(c.Endpoints, now)
	r.adopt(goals, c, now)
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
		r.applyGuard(s.eviction) // The scan has replaced its lanes.
	}
	if !c.Upgrading {
		r.tracker.forgetBreakers(refusesLogins, r.hasLaneTo)
		r.tracker.forgetSamples(r.hasGoal)
		r.forgetMoves(now)
	}
	r.Advance(now)
}

// Advance closes the connections that are due. It is cheap, and is to be called often while [Reconciler.Busy] is true.
func (r *Reconciler) Advance(now time.Time) {
	r.elapse(now)
	r.collect(now)
	for _, e := range r.evictions {
		r.endOverdue(e)
		for _, l := range e.lanes {
			r.advanceLane(e, l, now)
		}
		e.lanes = slices.DeleteFunc(e.lanes, func(l *lane) bool { return l.size() == 0 })
		if e.goal.Reroute != nil {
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

// adopt replaces the goals and the conditions. It keeps the evictions whose goal still exists, begins one for each new goal, and ends the others.
func (r *Reconciler) adopt(goals []Goal, c Conditions, now time.Time) {
	routesChanged := c.Routes != r.conditions.Routes
	upgradeEnded := r.conditions.Upgrading && !c.Upgrading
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
			e = r.begin(g, now)
		}
		if routesChanged || upgradeEnded {
			e.stale = true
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

// expireInherited drops the unused progress of the previous process, inheritedFor after the first call or after the end of the upgrade.
func (r *Reconciler) expireInherited(now time.Time) {
	isFirstCall := r.inheritedUntil.IsZero()
	if isFirstCall || r.conditions.Upgrading {
		r.inheritedUntil = now.Add(inheritedFor)
		return
	}
	if now.After(r.inheritedUntil) {
		r.inherited = nil
	}
}

// updateGoal gives an eviction the current version of its goal. Other CRLs or a new ban call for another scan.
func (r *Reconciler) updateGoal(e *eviction, g Goal) {
	if !e.stale {
		crlsChanged := e.goal.crls != g.crls
		e.stale = crlsChanged || hasNewBan(&e.goal.bans, &g.bans)
	}
	g.began = e.Began
	e.goal = g

	e.sample = nil
	pauseCanSaveSessions := g.Live && g.Cluster != ""
	if pauseCanSaveSessions && r.path.SharesSessions(g.Cluster) {
		e.sample = r.tracker.sampleOf(g.ID)
	}
}

// begin returns the eviction for a new goal. It continues the progress that the previous process has made with that goal, if any.
func (r *Reconciler) begin(g Goal, now time.Time) *eviction {
	progress, inherited := r.inherited[g.ID]
	if !inherited {
		progress = Progress{Began: now, Over: g.Time, Remaining: g.Time}
	}
	delete(r.inherited, g.ID)
	return &eviction{goal: g, Progress: progress, stale: true}
}

// hasNewBan reports whether a ban has been added or renewed.
func hasNewBan(before, now *intent.Bans) bool {
	for filter, ban := range now.All() {
		if earlier, _ := before.Of(filter); earlier.Stamp != ban.Stamp {
			return true
		}
	}
	return false
}

// applyGuard pauses or resumes an eviction and each of its lanes.
func (r *Reconciler) applyGuard(e *eviction) {
	e.paused, _ = r.guard(&e.goal, "")
	e.losing = r.judgeSample(e)
	for _, l := range e.lanes {
		l.paused, l.cause = r.guardLane(e, l.destination)
	}
}

func (r *Reconciler) hasGoal(id string) bool {
	return slices.ContainsFunc(r.evictions, func(e *eviction) bool { return e.goal.ID == id })
}

func (r *Reconciler) hasLaneTo(upstream string) bool {
	return slices.ContainsFunc(r.evictions, func(e *eviction) bool {
		return slices.ContainsFunc(e.lanes, func(l *lane) bool { return l.destination == upstream })
	})
}
