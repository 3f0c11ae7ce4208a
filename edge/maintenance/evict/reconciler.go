package evict

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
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
	r.noteReturns(now)
	r.collect(now)
	r.origins.update(c.Endpoints, now)
	r.adopt(goals, c, now)
	var searches []*search
	for _, e := range r.evictions {
		r.applyGuard(e)
		if e.goal.Rebalance != nil {
			if quota := e.planRebalance(r.path, now); quota != nil {
				searches = append(searches, &search{eviction: e, quota: quota, live: r.path.MovesLive(e.goal.Rebalance.Upstream)})
			}
		} else if (!c.Upgrading || e.scanned.IsZero() || e.goal.unconditional() || e.goal.ByHand) && e.needsScan(now) {
			searches = append(searches, &search{eviction: e})
		}
	}
	if len(searches) > 0 {
		r.scan(searches, now)
	}
	for _, s := range searches {
		r.applyGuard(s.eviction)
	}
	if !c.Upgrading {
		r.tracker.forgetRefusals(r.hasLaneTo)
		r.tracker.forgetSamples(r.hasGoal)
		r.forgetMoves(now)
	}
	r.Advance(now)
}

// Advance closes the connections that are due. It is cheap, and is to be called often while [Reconciler.Busy] is true.
func (r *Reconciler) Advance(now time.Time) {
	r.elapse(now)
	r.noteReturns(now)
	r.collect(now)
	for _, e := range r.evictions {
		r.endOverdue(e)
		for _, l := range e.lanes {
			r.advanceLane(e, l, now)
		}
		e.lanes = slices.DeleteFunc(e.lanes, func(l *lane) bool { return l.size() == 0 })
		if e.goal.Reroute != nil {
			e.done = len(e.lanes) == 0 && !e.unsettled && !e.stale && !r.conditions.Upgrading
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

func (r *Reconciler) elapse(now time.Time) {
	if d := now.Sub(r.clock); d > 0 {
		for _, e := range r.evictions {
			e.elapse(d)
		}
		r.clock = now
	}
}

// adopt keeps the evictions whose goal still exists, and begins the others.
func (r *Reconciler) adopt(goals []Goal, c Conditions, now time.Time) {
	changed := c.Routes != r.conditions.Routes || r.conditions.Upgrading && !c.Upgrading
	if c.Upgrading || r.inheritedUntil.IsZero() {
		r.inheritedUntil = now.Add(inheritedFor)
	} else if now.After(r.inheritedUntil) {
		r.inherited = nil
	}
	before := make(map[string]*eviction, len(r.evictions))
	for _, e := range r.evictions {
		before[e.goal.ID] = e
	}
	previous := r.evictions
	r.evictions, r.ended, r.conditions = nil, nil, c
	for _, g := range goals {
		e := before[g.ID]
		if e == nil {
			e = r.begin(g, now)
		}
		e.stale = e.stale || changed || e.goal.crls != g.crls || hasNewBan(&e.goal.bans, &g.bans)
		g.began = e.Began
		if e.goal, e.sample = g, nil; g.Live && g.Cluster != "" && r.path.SharesSessions(g.Cluster) {
			e.sample = r.tracker.sampleOf(g.ID)
		}
		r.evictions = append(r.evictions, e)
		delete(before, g.ID)
	}
	for _, e := range previous {
		if before[e.goal.ID] != nil {
			r.ended = append(r.ended, e.status())
		}
	}
}

func (r *Reconciler) begin(g Goal, now time.Time) *eviction {
	progress, inherited := r.inherited[g.ID]
	if !inherited {
		progress = Progress{Began: now, Over: g.Time, Remaining: g.Time}
	}
	delete(r.inherited, g.ID)
	return &eviction{goal: g, Progress: progress, stale: true}
}

func hasNewBan(before, now *intent.Bans) bool {
	for f, ban := range now.All() {
		if earlier, _ := before.Of(f); earlier.Stamp != ban.Stamp {
			return true
		}
	}
	return false
}

func (r *Reconciler) applyGuard(e *eviction) {
	e.paused = r.guard(&e.goal, "")
	e.losing = r.judgeSample(e)
	for _, l := range e.lanes {
		l.paused = r.guardLane(e, l.destination)
	}
}

// isOnlyRefusing reports whether a paused lane waits for nothing but the end of refusals.
func (r *Reconciler) isOnlyRefusing(e *eviction, l *lane) bool {
	return e.paused == "" && r.tracker.refusing(l.destination) && r.path.Takes(l.destination)
}

func (r *Reconciler) hasGoal(id string) bool {
	return slices.ContainsFunc(r.evictions, func(e *eviction) bool { return e.goal.ID == id })
}

func (r *Reconciler) hasLaneTo(upstream string) bool {
	return slices.ContainsFunc(r.evictions, func(e *eviction) bool {
		return slices.ContainsFunc(e.lanes, func(l *lane) bool { return l.destination == upstream })
	})
}

// advanceLane gives the connections of a lane the turns that are due.
func (r *Reconciler) advanceLane(e *eviction, l *lane, now time.Time) {
	if l.paused != "" {
		l.recall()
		r.tryPaused(e, l, now)
		return
	}
	l.wakeRetries(now)
	for len(l.waiting) > 0 && !r.awaitsSample(e, l, now) {
		if _, waits := r.takeTurn(e, l, l.waiting[0], now); waits {
			break
		}
		l.waiting[0], l.waiting = nil, l.waiting[1:]
	}
	for l.wait <= 0 && len(l.queue) > 0 && !r.awaitsSample(e, l, now) {
		l.wait += l.interval
		r.evict(e, l, now)
	}
}

// tryPaused evicts a client of a paused lane if that is due, and if nothing else would show that the cause has gone.
func (r *Reconciler) tryPaused(e *eviction, l *lane, now time.Time) {
	switch {
	case r.saturated(e, l):
	case r.isOnlyRefusing(e, l):
		if !r.tracker.takeTrial(l.destination, now) {
			return
		}
		for len(l.queue) > 0 && !r.evict(e, l, now) {
			continue // The trial needs a client that is still connected.
		}
	case l.paused == e.losing:
		r.trySession(e, l, now)
	case l.paused == r.whyStuck(e, l.destination):
		r.tryStuck(e, l, now)
	}
}

// evict takes the next connection of a lane, and reports whether that leaves now.
func (r *Reconciler) evict(e *eviction, l *lane, now time.Time) bool {
	c := l.pop()
	leaves, waits := r.takeTurn(e, l, c, now)
	if waits {
		l.waiting = append(l.waiting, c)
	}
	return leaves
}

// takeTurn closes a connection or moves it live if it still has to leave, unless it waits for other live moves or for its next attempt.
func (r *Reconciler) takeTurn(e *eviction, l *lane, c served.Conn, now time.Time) (leaves, waits bool) {
	info := c.Info()
	destination, selected := e.goal.selects(c, &info)
	switch {
	case !selected, e.goal.Rebalance != nil && e.surplus[info.Endpoint] == 0:
		return false, false
	case destination != l.destination: // A list file has changed its route, and the guard has not judged the new one.
		e.stale = true
		return false, false
	case info.Orphaned: // Its client may have its session on another node already, and then never returns.
		c.Close(e.goal.Reason, 0)
		return false, false
	}
	if next := r.moveLive(e, l, c, &info, now); next != closeNow {
		return next != retryLater, next == waitForMove
	}
	excused := r.live.isExcused(&info)
	delete(r.live.failed, idOf(&info))
	within := l.remaining()
	if !e.goal.keepsOut() && r.live.moving(idOf(&info)) { // Its login should not be abandoned.
		within = max(within, withdrawalOvertime)
	}
	if !e.goal.keepsOut() && info.State == served.Open {
		r.tracker.evicted(&info, e.sampleFor(destination), now) // This comes first, because the client may be back at once.
	}
	if excused {
		r.tracker.excuse(info.Key)
	}
	c.Close(e.goal.Reason, within)
	e.Closed++
	if info.Assigned {
		e.assigned++
	}
	return true, false
}
