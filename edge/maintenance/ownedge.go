package maintenance

import (
	"iter"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// ownEdge is all that an [Exchange] may learn from the [Coordinator] of its edge. Each method holds the coordinator's lock only until it
// returns. The exchange then visits the connections without that lock, so that no eviction has to wait for a count of a million clients.
type ownEdge interface {
	lastStep() *snapshot
	desired(now time.Time) desiredState
	countable() ReportState
	connections() (iter.Seq[served.Conn], ReportState)
	simulateDrain(t intent.Target, now time.Time) simulatedDrain
}

// desiredState is what the commands demand of this edge at one moment.
type desiredState struct {
	view     intent.View
	state    intent.State
	inCharge bool // The process has been configured, and has not handed its state to the next process.
}

// simulatedDrain is what a forecast needs to know about a drain that has not begun.
type simulatedDrain struct {
	conns    iter.Seq[served.Conn] // All connections of the process, also those that the drain does not concern.
	state    ReportState           // Whether the process has all connections of the edge.
	origins  map[intent.Place]origin
	doubtful []Endpoint // As in [Change].
}

// lastStep returns the result of the latest step. It takes no lock.
func (c *Coordinator) lastStep() *snapshot { return c.latest.Load() }

// desired computes the desired state from the records as they are now, without putting it in force.
func (c *Coordinator) desired(now time.Time) desiredState {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.book(now)
	return desiredState{view: b.View, state: b.Desired(), inCharge: c.isInCharge()}
}

// countable returns [Complete] if this process has all connections of the edge, and [Upgrading] otherwise.
func (c *Coordinator) countable() ReportState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.countState()
}

// connections returns the connections of this process, and whether they are all connections of the edge.
func (c *Coordinator) connections() (iter.Seq[served.Conn], ReportState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.o.Path.Conns(), c.countState()
}

// simulateDrain describes the drain of a target, and changes nothing.
func (c *Coordinator) simulateDrain(t intent.Target, now time.Time) simulatedDrain {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := c.book(now).Desired()
	return simulatedDrain{
		conns:    c.o.Path.Conns(),
		state:    c.countState(),
		origins:  c.originsOf(t, &state, now),
		doubtful: endpointsOf(state.Doubtful(t)),
	}
}

// originsOf describes the endpoints of a target as they would be during its drain. Of several obstacles, the first in the switch is reported, and that
// of the reconciler only if there is no other. c.mu is held.
func (c *Coordinator) originsOf(t intent.Target, state *intent.State, now time.Time) map[intent.Place]origin {
	origins := make(map[intent.Place]origin)
	emptied := state.EmptiedBy(t)
	for _, e := range state.Of(t) {
		obstacle, endsSessions := c.reconciler.Origin(e.Place, now)
		switch {
		case e.Outside:
			obstacle = reason.OutsideCluster
		case e.Down:
			obstacle = reason.EndpointDown
		case slices.Contains(emptied, e.Upstream):
			obstacle = served.NoEndpoint
		case !c.o.Path.MovesLive(e.Upstream):
			obstacle = served.NotEnabled
		}
		origins[e.Place] = origin{obstacle, endsSessions}
	}
	return origins
}

// countState says whether this process has all connections of the edge, and so can count them. c.mu is held.
func (c *Coordinator) countState() ReportState {
	if !c.isInCharge() || c.o.Process().mayLackConnections() {
		return Upgrading
	}
	return Complete
}

// isInCharge reports whether this process has been configured, and has not handed its state to the next process. c.mu is held.
func (c *Coordinator) isInCharge() bool { return c.configured && !c.frozen }
