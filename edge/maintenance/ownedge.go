package maintenance

import (
	"iter"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// coordinatorReader gives an [Exchange], which answers questions such as a drain's dry run, read-only access to the [Coordinator].
// Each method holds the coordinator's lock only until it returns. The exchange then visits the connections without that lock, so that no
// eviction has to wait for a count of a million clients.
type coordinatorReader interface {
	latestSnapshot() *snapshot
	desired(now time.Time) desiredState
	completeness() ReportState
	connections() (iter.Seq[served.Conn], ReportState)
	simulateDrain(t intent.Target, now time.Time) simulatedDrain
}

// desiredState is what the commands demand of this edge at one moment.
type desiredState struct {
	view   intent.View
	state  intent.State
	active bool // The process has been configured, and has not handed its state to the next process.
}

// simulatedDrain is what a forecast needs to know about a drain that has not begun.
type simulatedDrain struct {
	conns    iter.Seq[served.Conn] // All connections of the process, also those that the drain does not concern.
	state    ReportState           // Whether the process has all connections of the edge.
	limits   map[intent.Place]moveLimits
	doubtful []Endpoint // Other endpoints that may lead to the drained node.
}

// latestSnapshot takes no lock.
func (c *Coordinator) latestSnapshot() *snapshot { return c.latest.Load() }

// desired computes the desired state from the records as they are now, without putting it in force.
func (c *Coordinator) desired(now time.Time) desiredState {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.intentBook(now)
	return desiredState{view: b.View, state: b.Desired(), active: c.isActive()}
}

// completeness returns [Complete] if this process has all connections of the edge, and [Upgrading] otherwise.
func (c *Coordinator) completeness() ReportState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.completeOrUpgradingLocked()
}

// connections returns the connections of this process, and whether they are all connections of the edge.
func (c *Coordinator) connections() (iter.Seq[served.Conn], ReportState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.o.Path.Conns(), c.completeOrUpgradingLocked()
}

// simulateDrain describes the drain of a target, and changes nothing.
func (c *Coordinator) simulateDrain(t intent.Target, now time.Time) simulatedDrain {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := c.intentBook(now).Desired()
	return simulatedDrain{
		conns:    c.o.Path.Conns(),
		state:    c.completeOrUpgradingLocked(),
		limits:   c.moveLimitsOf(t, &state, now),
		doubtful: endpointsOf(state.Doubtful(t)),
	}
}

// moveLimitsOf returns, for each endpoint of a target, what would prevent live moves from it during the drain. The first obstacle in the
// switch wins, and overrides the one that the reconciler reports. c.mu is held.
func (c *Coordinator) moveLimitsOf(t intent.Target, state *intent.State, now time.Time) map[intent.Place]moveLimits {
	limits := make(map[intent.Place]moveLimits)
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
		limits[e.Place] = moveLimits{obstacle: obstacle, endsSessions: endsSessions}
	}
	return limits
}

// completeOrUpgradingLocked is completeness for a caller that holds c.mu.
func (c *Coordinator) completeOrUpgradingLocked() ReportState {
	if !c.isActive() || c.o.Process().mayLackConnections() {
		return Upgrading
	}
	return Complete
}

// isActive reports whether this process has been configured, and has not handed its state to the next process. c.mu is held.
func (c *Coordinator) isActive() bool { return c.configured && !c.handedOver }
