package evict

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/intent"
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

	moves      []*move  // In the order of their goals.
	ended      []Status // The moves whose goals the latest call of Reconcile did not have any more.
	live       liveMoves
	conditions Conditions
	clock      time.Time // The time up to which the moves have advanced.

	inherited      map[string]Progress
	inheritedUntil time.Time
}

// New returns a reconciler without goals. It tells the tracker of each client that it moves.
func New(path DataPath, tracker *Tracker, random *rand.Rand) *Reconciler {
	return &Reconciler{path: path, tracker: tracker, random: random, live: newLiveMoves()}
}

// Reconcile replaces the goals, and closes the connections that are due. Call it after every change, and at least once a second.
func (r *Reconciler) Reconcile(goals []Goal, c Conditions, now time.Time) {
	r.elapse(now)
	r.collect(now)
	r.adopt(goals, c, now)
	var searches []*search
	for _, m := range r.moves {
		r.applyGuard(m)
		if m.goal.Rebalance != nil {
			if quota := m.planRebalance(r.path, now); quota != nil {
				searches = append(searches, &search{move: m, quota: quota, live: r.path.MovesLive(m.goal.Rebalance.Upstream)})
			}
		} else if (!c.Upgrading || m.scanned.IsZero() || m.goal.unconditional() || m.goal.ByHand) && m.needsScan(now) {
			searches = append(searches, &search{move: m})
		}
	}
	if len(searches) > 0 {
		r.scan(searches, now)
	}
	for _, s := range searches {
		r.applyGuard(s.move)
	}
	if !c.Upgrading {
		r.tracker.forgetRefusals(r.hasLaneTo)
		r.forgetFailures(now)
	}
	r.Advance(now)
}

// Advance closes the connections that are due. It is cheap, and is to be called often while [Reconciler.Busy] is true.
func (r *Reconciler) Advance(now time.Time) {
	r.elapse(now)
	r.collect(now)
	for _, m := range r.moves {
		for _, l := range m.lanes {
			for l.paused == "" && l.wait <= 0 && len(l.queue) > 0 && !r.saturated(m, l) {
				l.wait += l.interval
				r.close(m, l, now)
			}
			if l.paused != "" && r.isOnlyRefusing(m, l) && !r.saturated(m, l) && r.tracker.takeTrial(l.destination, now) {
				for len(l.queue) > 0 && !r.close(m, l, now) {
					continue // The trial needs a client that is still connected.
				}
			}
		}
		m.lanes = slices.DeleteFunc(m.lanes, func(l *lane) bool { return len(l.queue) == 0 })
		if m.goal.Reroute != nil {
			m.done = len(m.lanes) == 0 && !m.unsettled && !m.stale && !r.conditions.Upgrading
		}
	}
}

// Busy reports whether connections are being closed or moved.
func (r *Reconciler) Busy() bool {
	return len(r.live.inFlight) > 0 || slices.ContainsFunc(r.moves, (*move).running)
}

// Moves describes the moves, in the order of their goals.
func (r *Reconciler) Moves() []Status {
	all := make([]Status, len(r.moves))
	for i, m := range r.moves {
		all[i] = m.status()
	}
	return all
}

// Ended describes the moves that the latest call of [Reconciler.Reconcile] has dropped.
func (r *Reconciler) Ended() []Status { return r.ended }

// Save returns the progress of the moves by the IDs of their goals, for the next process.
func (r *Reconciler) Save() map[string]Progress {
	saved := make(map[string]Progress)
	maps.Copy(saved, r.inherited)
	for _, m := range r.moves {
		saved[m.goal.ID] = m.Progress
	}
	return saved
}

// Restore lets the goals of the previous process continue with the time that they had left.
func (r *Reconciler) Restore(saved map[string]Progress) { r.inherited = saved }

func (r *Reconciler) elapse(now time.Time) {
	if d := now.Sub(r.clock); d > 0 {
		for _, m := range r.moves {
			m.elapse(d)
		}
		r.clock = now
	}
}

// adopt keeps the moves whose goal still exists, and begins the others.
func (r *Reconciler) adopt(goals []Goal, c Conditions, now time.Time) {
	changed := c.Routes != r.conditions.Routes || r.conditions.Upgrading && !c.Upgrading
	if c.Upgrading || r.inheritedUntil.IsZero() {
		r.inheritedUntil = now.Add(inheritedFor)
	} else if now.After(r.inheritedUntil) {
		r.inherited = nil
	}
	before := make(map[string]*move, len(r.moves))
	for _, m := range r.moves {
		before[m.goal.ID] = m
	}
	previous := r.moves
	r.moves, r.ended, r.conditions = nil, nil, c
	for _, g := range goals {
		m := before[g.ID]
		if m == nil {
			m = r.begin(g, now)
		}
		m.stale = m.stale || changed || m.goal.crls != g.crls || hasNewBan(m.goal.bans, g.bans)
		m.goal = g
		r.moves = append(r.moves, m)
		delete(before, g.ID)
	}
	for _, m := range previous {
		if before[m.goal.ID] != nil {
			r.ended = append(r.ended, m.status())
		}
	}
}

func (r *Reconciler) begin(g Goal, now time.Time) *move {
	progress, inherited := r.inherited[g.ID]
	if !inherited {
		progress = Progress{Began: now, Over: g.Time, Remaining: g.Time}
	}
	delete(r.inherited, g.ID)
	return &move{goal: g, Progress: progress, stale: true}
}

func hasNewBan(before, now map[string]intent.Ban) bool {
	for id, ban := range now {
		if before[id].Stamp != ban.Stamp {
			return true
		}
	}
	return false
}

func (r *Reconciler) applyGuard(m *move) {
	m.paused = r.guard(&m.goal, "")
	for _, l := range m.lanes {
		l.paused = r.guard(&m.goal, l.destination)
	}
}

// isOnlyRefusing reports whether a paused lane waits for nothing but the end of refusals.
func (r *Reconciler) isOnlyRefusing(m *move, l *lane) bool {
	return m.paused == "" && r.tracker.refusing(l.destination) && r.path.Takes(l.destination)
}

func (r *Reconciler) hasLaneTo(upstream string) bool {
	return slices.ContainsFunc(r.moves, func(m *move) bool {
		return slices.ContainsFunc(m.lanes, func(l *lane) bool { return l.destination == upstream })
	})
}

// close takes the next connection of a lane, and moves or ends it if it still has to leave. It reports whether it did.
func (r *Reconciler) close(m *move, l *lane, now time.Time) bool {
	c := l.pop()
	i := c.Info()
	destination, selected := m.goal.selects(c, &i)
	switch {
	case !selected, m.goal.Rebalance != nil && m.surplus[i.Endpoint] == 0:
		return false
	case destination != l.destination: // A list file has changed its route, and the guard has not judged the new one.
		m.stale = true
		return false
	case r.moveLive(m, c, &i, destination, now):
		return true
	}
	if !m.goal.keepsOut() && i.State == served.Open {
		r.tracker.moved(&i, now) // This comes first, because the client may be back at once.
	}
	c.Close(m.goal.Reason, l.remaining())
	m.Closed++
	if i.Assigned {
		m.assigned++
	}
	return true
}
