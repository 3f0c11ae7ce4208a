package fitness

import (
	"fmt"

	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// Restart watches a node restart. A command such as reboot returns before the node stops, so that the node is fit proves nothing. The
// evidence is that the delivery check has had to renew its connection.
type Restart struct {
	node    string
	before  maintenance.Fitness
	first   map[string]uint64 // The first connection that was seen in each series.
	renewed bool              // Some edge has renewed its connection.
}

// WatchRestart begins with the report from just before the command that restarts the target.
func WatchRestart(node string, before maintenance.Fitness) *Restart {
	r := &Restart{node: node, before: before, first: make(map[string]uint64)}
	for _, e := range before.Edges {
		c := deliveryOf(e).Connection
		r.first[c.Series] = c.Number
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

// observe notes a connection. The first one of a new process is evidence only if that process has found the node down before.
func (r *Restart) observe(state delivery.NodeState) {
	c := state.Connection
	switch first, known := r.first[c.Series]; {
	case c.Number == 0 && state.Verdict != delivery.Down:
	case !known:
		r.first[c.Series] = c.Number
	case c.Number != first:
		r.renewed = true
	}
}

// stillConnected objects while an edge has its connection from before the command. A renewal elsewhere was then a fault of the network.
func (r *Restart) stillConnected(e edge) []string {
	c := deliveryOf(e).Connection
	if c.Number != 0 && c == deliveryOf(edgeNamed(r.before, e.Edge)).Connection {
		return []string{r.node + " has not restarted: the delivery check still has its old connection"}
	}
	return nil
}

func (r *Restart) missingEndpoints(e edge) []string {
	hasItsName := func(one endpoint) bool { return !one.Gone && NameOf(one) == r.node }
	had := slicesx.Count(Targeted(edgeNamed(r.before, e.Edge)), hasItsName)
	has := slicesx.Count(Targeted(e), hasItsName)
	if has < had {
		return []string{fmt.Sprintf("%s has returned with %d of its %d endpoints", r.node, has, had)}
	}
	return nil
}

// deliveryOf returns what an edge's delivery check knows about the target. It is zero if there is no such check.
func deliveryOf(e edge) delivery.NodeState {
	for _, one := range Targeted(e) {
		if one.Delivery != nil {
			return *one.Delivery
		}
	}
	return delivery.NodeState{}
}
