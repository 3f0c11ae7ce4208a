package fitness

import (
	"fmt"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Restart detects that a node has restarted. A command such as reboot returns before the node stops, so a healthy node may not have
// restarted yet. Instead, Restart watches the connection that each edge's delivery check keeps to the node, because a restart ends it.
//
// A connection has a number, which is unique within a series. An edge begins a new series when it reconnects for its own reasons, as after
// an upgrade, so only a change within one series is evidence of a restart.
type Restart struct {
	node            string
	before          maintenance.Fitness
	firstConnection map[string]uint64 // The first connection number seen, by series. 0 means not connected.
	renewed         bool              // Some edge's connection has changed within a series.
}

// WatchRestart begins with the report from just before the command that restarts the target.
func WatchRestart(node string, before maintenance.Fitness) *Restart {
	r := &Restart{node: node, before: before, firstConnection: make(map[string]uint64)}
	for _, e := range before.Edges {
		c := deliveryOf(e).Connection
		r.firstConnection[c.Series] = c.Number
	}
	return r
}

// Pending says why the node has not restarted and returned yet. Call it with each later report.
func (r *Restart) Pending(f maintenance.Fitness) Findings {
	for _, e := range f.Edges {
		r.observe(deliveryOf(e))
	}
	if found := onEachEdge(f, r.stillConnected); len(found) > 0 {
		return found
	}
	if found := Unfit(f); len(found) > 0 {
		return found
	}
	if found := onEachEdge(f, r.missingEndpoints); len(found) > 0 {
		return found
	}
	if !r.renewed {
		return Findings{"no edge has seen " + r.node + " restart, because the edges were restarted, upgraded or reconfigured meanwhile"}
	}
	return nil
}

// observe looks for evidence of the restart in one edge's state. In a new series, the first number seen is the baseline. If the node
// is down at that moment, the baseline is 0, so its next connection counts as a change.
func (r *Restart) observe(state delivery.NodeState) {
	c := state.Connection
	isConnected := c.Number != 0
	switch first, known := r.firstConnection[c.Series]; {
	case !isConnected && state.Verdict != delivery.Down: // This proves nothing.
	case !known:
		r.firstConnection[c.Series] = c.Number
	case c.Number != first:
		r.renewed = true
	}
}

// stillConnected returns a finding while an edge has its connection from before the command. The node then cannot have restarted, even if
// a network fault has made another edge reconnect.
func (r *Restart) stillConnected(e edge) []string {
	c := deliveryOf(e).Connection
	if c.Number != 0 && c == deliveryOf(edgeNamed(r.before, e.Edge)).Connection {
		return []string{r.node + " has not restarted: the delivery check still has its old connection"}
	}
	return nil
}

func (r *Restart) missingEndpoints(e edge) []string {
	hasItsName := func(ep endpoint) bool { return !ep.Gone && NameOf(ep) == r.node }
	had := slicesx.Count(Targeted(edgeNamed(r.before, e.Edge)), hasItsName)
	has := slicesx.Count(Targeted(e), hasItsName)
	if has < had {
		return []string{fmt.Sprintf("%s has returned with %d of its %d endpoints", r.node, has, had)}
	}
	return nil
}

// deliveryOf returns what an edge's delivery check knows about the target. It is zero if there is no such check.
func deliveryOf(e edge) delivery.NodeState {
	for _, ep := range Targeted(e) {
		if ep.Delivery != nil {
			return *ep.Delivery
		}
	}
	return delivery.NodeState{}
}
