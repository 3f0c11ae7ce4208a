package maintenance_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// maxSilence is how long a device must have been silent until a live move gives it up: 1.5 keepalives of a minute.
const maxSilence = 90 * time.Second

func TestSimulatedDrainsEndDespiteDeadAndRejectedDevices(t *testing.T) {
	seen := runSeeds(t, seeds()/4, drainWithStragglers)
	for _, what := range []string{served.Refused, served.SlowClient, "moved"} {
		if seen[what] == 0 && *onlySeed == 0 {
			t.Errorf("no seed has led to %q", what)
		}
	}
}

// drainWithStragglers drains a broker with some devices that have vanished, and some whose accounts were deleted. At first the cluster may
// refuse everybody, the command is repeated, and the edge is upgraded, so that the stragglers may be all that a drain ever sees.
func drainWithStragglers(seed uint64, tracing bool) *world {
	const limit = 6 * time.Minute // A client may fail for three minutes, and is tried once a minute.
	w := newWorld(seed, tracing)
	w.moveLive = w.chance(75)
	e, b := w.edges[0], w.brokers[0]
	visitor := w.gather(e, b)
	for _, c := range w.clients {
		switch {
		case c == visitor:
		case w.chance(35):
			c.rejected = true
		case w.chance(40):
			c.vanished = w.now
		}
	}
	for range 1 + w.random.IntN(3) {
		w.refusing[b.side] = w.chance(30)
		if !e.upgrading() {
			w.give(&command{verb: drainVerb, edge: e, subjects: 1 << b.index}, func(co *maintenance.Coordinator, now time.Time) error {
				_, err := co.Drain(intent.Target{Endpoint: b.name}, intent.How{}, now)
				return err
			})
		}
		for range w.random.IntN(20) {
			w.tick()
		}
		if !e.upgrading() {
			oneOf(w, harmlessEvents()...)(w, e)
		}
	}
	w.heal()
	for began := w.now; w.violation == "" && w.unmetGoal() != ""; w.tick() {
		if visitor.conn != nil && w.chance(10) {
			w.disconnect(visitor)
			visitor.edge = e
		}
		if w.now.Sub(began) > limit {
			w.violate(drainsEnd, "after %v, %s", limit, w.unmetGoal())
		}
	}
	return w
}

// gather connects all clients through one edge to a broker of blue. It adds and returns one more, which connects later and so is never moved.
func (w *world) gather(e *modelEdge, b *broker) (visitor *client) {
	others := slices.DeleteFunc(slices.Clone(w.brokers), func(other *broker) bool { return other == b })
	for _, other := range others {
		other.unready = true
	}
	for _, c := range w.clients {
		w.disconnect(c)
		c.edge, c.position = e, intent.AllClients
		w.connect(c)
	}
	for _, other := range others {
		other.unready = false
	}
	visitor = &client{id: fmt.Sprint("client", clientCount), key: clientCount + 1, position: intent.AllClients, edge: e}
	w.clients = append(w.clients, visitor)
	return visitor
}
