package maintenance_test

import (
	"fmt"
	"slices"
	"strings"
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

func TestSimulatedDrainsPauseWhileOnlyAMonitorCanLogIn(t *testing.T) {
	runSeeds(t, seeds()/4, drainDuringOutage)
}

// drainWithStragglers drains a broker with some devices that have vanished, and some whose accounts were deleted. In half of the seeds the
// drain is interrupted, so that the stragglers may be all that it ever sees. That looks like an outage, and needs the operator.
func drainWithStragglers(seed uint64, tracing bool) *world {
	const limit = 6 * time.Minute // A client may fail for three minutes, and is tried once a minute.
	w := newWorld(seed, tracing)
	w.moveLive = w.chance(75)
	e, b := w.edges[0], w.brokers[0]
	visitor := w.gather(e, b)
	for _, c := range w.clients {
		switch {
		case c == visitor:
		case w.chance(15):
			c.rejected = true
		case w.chance(30):
			c.vanished = w.now
		}
	}
	w.drainBroker(e, b, intent.How{})
	interrupted := w.chance(50)
	if interrupted {
		w.interruptDrain(e, b)
	}
	w.runWithVisits(visitor, limit)
	if interrupted && namesForce(e) {
		w.seen["forced"]++
		w.drainBroker(e, b, intent.How{Force: true})
		w.runWithVisits(visitor, limit)
	}
	if unmet := w.unmetGoal(); unmet != "" {
		w.violate(drainsEnd, "after %v, %s", limit, unmet)
	}
	return w
}

// interruptDrain lets the cluster refuse everybody for a while, repeats the command, and upgrades the edge.
func (w *world) interruptDrain(e *modelEdge, b *broker) {
	for range 1 + w.random.IntN(3) {
		w.refusing[b.side] = w.chance(30)
		for range w.random.IntN(20) {
			w.tick()
		}
		if !e.upgrading() {
			w.drainBroker(e, b, intent.How{})
			oneOf(w, harmlessEvents()...)(w, e)
		}
	}
	w.heal()
}

// drainDuringOutage drains a broker while no device can log in. A monitor with an account of its own can, and often does.
func drainDuringOutage(seed uint64, tracing bool) *world {
	const maxLockedOut = clientCount / 3
	w := newWorld(seed, tracing)
	w.moveLive = w.chance(50)
	e, b := w.edges[0], w.brokers[0]
	monitor := w.gather(e, b)
	for _, c := range w.clients {
		c.rejected = c != monitor
		c.delay = min(c.delay, tickLength) // A device that stays away tells the edge nothing.
	}
	w.drainBroker(e, b, intent.How{Over: new(time.Minute)})
	w.runWithVisits(monitor, 2*time.Minute)
	if w.chance(50) {
		e.upgrade()
	}
	w.runWithVisits(monitor, 3*time.Minute)
	lockedOut := 0
	for _, c := range w.clients {
		if c.rejected && c.conn == nil {
			lockedOut++
		}
	}
	if lockedOut > maxLockedOut || !namesForce(e) {
		w.violate(fewAreLockedOut, "%d are locked out, and the edge has the moves %+v", lockedOut, e.process.coordinator.Drains(e.now()).Evictions)
	}
	return w
}

func (w *world) drainBroker(e *modelEdge, b *broker, how intent.How) {
	w.give(&command{verb: drainVerb, edge: e, subjects: 1 << b.index}, func(co *maintenance.Coordinator, now time.Time) error {
		_, err := co.Drain(intent.Target{Endpoint: b.name}, how, now)
		return err
	})
}

// runWithVisits runs until all goals are met, or for limit. The visitor logs in again and again.
func (w *world) runWithVisits(visitor *client, limit time.Duration) {
	e := visitor.edge
	for began := w.now; w.violation == "" && w.unmetGoal() != "" && w.now.Sub(began) < limit; w.tick() {
		if visitor.conn != nil && w.chance(10) {
			w.disconnect(visitor)
			visitor.edge = e
		}
		for _, c := range w.clients {
			if c.rejected {
				c.edge = e // An edge cannot see the refusals of another.
			}
		}
	}
}

// namesForce reports whether an edge shows a paused move, and tells the operator how to force it.
func namesForce(e *modelEdge) bool {
	return slices.ContainsFunc(e.process.coordinator.Drains(e.now()).Evictions, func(move maintenance.Eviction) bool {
		return move.Paused != "" && strings.HasSuffix(move.Force, "--force")
	})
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
