package maintenance

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// handoverError is an upper bound for how much a connection's recorded time of accept shifts when the connection passes to another process.
const handoverError = 100 * time.Millisecond

// Handover is the progress of the evictions, for the next process. The intents are part of the snapshot of the store.
type Handover struct {
	Evictions map[string]evict.Progress  `json:"moves,omitempty"`
	Tracker   evict.SavedTracker         `json:"tracker"`
	Run       uint32                     `json:"run"`
	Live      map[string]evict.LiveStats `json:"live,omitempty"` // By upstream.
	Ending    map[string]time.Time       `json:"ending_nodes,omitempty"`
}

// HandOver returns the state for the next process, and the intents in the form for released versions. From then on commands fail and evictions pause, until
// [Coordinator.Resume] is called.
func (c *Coordinator) HandOver(now time.Time) (Handover, intent.Handover) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frozen = true
	c.step(now)
	return Handover{c.reconciler.Save(), c.tracker.Save(), c.reporter.run, c.reconciler.LiveTotals(), c.reconciler.EndingNodes()}, c.book(now).Handover()
}

// MissingSessions returns the latest clients that have found no session, for the next process. Their connections do not say so, and may
// have ended since.
func (c *Coordinator) MissingSessions() []served.Arrival { return c.arrivals.missing() }

// RestoreMissingSessions takes the result of [Coordinator.MissingSessions] from the previous process. It may be called again with a later one.
func (c *Coordinator) RestoreMissingSessions(missing []served.Arrival, now time.Time) {
	for _, a := range missing {
		c.arrivals.add(a)
		a.At = a.At.Add(-handoverError) // The arrival of an evicted connection must not pass for the return of its client.
		c.tracker.ArrivedElsewhere(a, now)
	}
}

// EmptySessions returns the sessions that failed live moves have left empty, for the next process.
func (c *Coordinator) EmptySessions(now time.Time) map[uint64]evict.EmptySession {
	c.Step(now) // It takes the results of the latest moves.
	return c.tracker.EmptySessions()
}

// RestoreEmptySessions takes the result of [Coordinator.EmptySessions] from the previous process. Call it before
// [Coordinator.RestoreMissingSessions].
func (c *Coordinator) RestoreEmptySessions(sessions map[uint64]evict.EmptySession) {
	c.tracker.AddEmptySessions(sessions)
}

// MoveResults returns the latest counts of live moves, for the next process.
func (c *Coordinator) MoveResults(now time.Time) evict.Results {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step(now) // It takes the results of the latest moves.
	return c.reconciler.Results()
}

// RestoreMoveResults takes the result of [Coordinator.MoveResults] from the previous process. It may be called again with a later one.
func (c *Coordinator) RestoreMoveResults(results evict.Results) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reconciler.RestoreResults(results)
}

// Resume is called when the upgrade has failed and this process continues.
func (c *Coordinator) Resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frozen = false
	c.Wake()
}

// Restore continues the evictions of the previous process. Call it before [Coordinator.Configure].
func (c *Coordinator) Restore(h Handover, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inherited = true
	c.reporter.run = cmp.Or(h.Run, c.reporter.run)
	c.reconciler.Restore(h.Evictions)
	c.reconciler.RestoreLiveTotals(h.Live)
	c.reconciler.RestoreEndingNodes(h.Ending)
	c.tracker.Restore(h.Tracker, now)
}
