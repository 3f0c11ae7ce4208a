package maintenance_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

// The simulation runs three edges with the real store, intents, reconciler and coordinator. Their data paths, the network, the brokers and the clients are
// models. There are no goroutines and no real time, so a seed decides everything. sim_invariants_test.go says what has to hold.

var (
	onlySeed  = flag.Uint64("seed", 0, "run only this seed of the simulation, and print its trace")
	seedCount = flag.Uint64("seeds", 0, "how many seeds of the simulation to run; 0 means 40, or 400 with MQEDGE_TEST_LONG")
)

func TestSimulatedEdgesKeepTheirPromises(t *testing.T) {
	seen := runSeeds(t, seeds(), chaos)
	// A model that no longer gets to these would pass without checking anything.
	for _, what := range []string{reason.EndpointDrained, reason.EndpointDown, reason.Rerouted, reason.Rebalanced, reason.Kicked, reason.Shutdown, "done", "ended", "unreported", "not back",
		"session lost", string(alone), string(notDelivering), string(full), string(slow), string(hung)} {
		if seen[what] == 0 && *onlySeed == 0 {
			t.Errorf("no seed has led to %q", what)
		}
	}
}

func TestSimulatedEdgesKeepTheirPromisesWithLiveMoves(t *testing.T) {
	seen := runSeeds(t, seeds()/4, func(seed uint64, tracing bool) *world {
		w := newWorld(seed, tracing)
		w.moveLive = true
		for _, b := range w.brokers {
			b.endsSessions = w.chance(50)
		}
		return w.chaos()
	})
	for _, what := range []string{"live " + reason.EndpointDrained, "live " + reason.Rebalanced, "moved", "stayed", "lost", reason.EndpointDrained, "done",
		served.MidPacket, served.SessionEnded} {
		if seen[what] == 0 && *onlySeed == 0 {
			t.Errorf("no seed has led to %q", what)
		}
	}
}

func TestSimulatedSlowLiveMovesHaveADeadlineOnlyIfTheirNodeStops(t *testing.T) {
	if seen := runSeeds(t, seeds()/4, slowDrain); seen["live "+reason.EndpointDrained] == 0 && *onlySeed == 0 {
		t.Error("no seed has led to a live move")
	}
}

func TestSimulatedReloadsAndUpgradesChangeNoOutcome(t *testing.T) {
	runSeeds(t, seeds()/4, func(seed uint64, tracing bool) *world {
		plain, disturbed := oneEviction(seed, tracing, false), oneEviction(seed, tracing, true)
		if plain.violation != "" {
			return plain
		}
		if want, got := plain.outcome(), disturbed.outcome(); got != want {
			disturbed.violate(sameOutcome, "the outcome is\n%s\nbut without the disturbance it is\n%s", got, want)
		}
		// The time of an eviction stands still during an upgrade. It neither begins again nor runs out.
		if delay := disturbed.lastEviction.Sub(plain.lastEviction); delay < -3*tickLength || delay > disturbed.upgradeTime+3*tickLength {
			disturbed.violate(sameOutcome, "the eviction has ended %v later, although the upgrade took %v", delay, disturbed.upgradeTime)
		}
		return disturbed
	})
}

func TestSimulatedEvictionsPauseWhileTheirClientsAreRefused(t *testing.T) {
	if seen := runSeeds(t, max(seeds()/20, 50), refusedEviction); seen["paused"] == 0 && *onlySeed == 0 {
		t.Error("no seed has led to a pause")
	}
}

func TestSimulatedWaitsFailIfANodeIsAlone(t *testing.T) {
	if seen := runSeeds(t, max(seeds()/2, 100), drainToLoneNode); seen["session lost"] == 0 && *onlySeed == 0 {
		t.Error("no seed has led to a lost session")
	}
}

func TestASeedDecidesTheWholeSimulation(t *testing.T) {
	for seed := range min(seeds()/20, 20) {
		if !slices.Equal(chaos(seed+1, true).trace, chaos(seed+1, true).trace) {
			t.Errorf("two runs of seed %d differ; the order of a map may have leaked into a decision", seed+1)
		}
	}
}

func chaos(seed uint64, tracing bool) *world { return newWorld(seed, tracing).chaos() }

// chaos mixes all events, and then lets the edges finish their work.
func (w *world) chaos() *world {
	w.chaotic, w.network.lossy = true, w.chance(50)
	events := slices.Concat(operatorEvents(), harmlessEvents(), faultEvents())
	for range 20 {
		for range w.random.IntN(3) {
			w.happen(events)
		}
		w.tick()
	}
	w.heal()
	w.settle()
	if w.chance(10) {
		w.restoreBrokers()
		w.settle()
		w.age()
		w.enable(w.edges[0])
		w.settle()
	}
	return w
}

// oneEviction has some events and lets the edges settle. Then it has one more, whose eviction may be disturbed by reloads and upgrades.
func oneEviction(seed uint64, tracing, disturb bool) *world {
	w := newWorld(seed, tracing)
	for range 3 {
		w.happen(operatorEvents())
		w.meet()
	}
	w.settle()
	for w.now.Sub(w.lastClose) <= maxDelay+2*tickLength {
		w.tick()
	}
	w.happen([]event{(*world).drain, (*world).setShare, (*world).rebalance, oneOf(w, operatorEvents()...)})
	for range oneOf(w, 0, 1, 1, 2, 5) {
		w.tick()
	}
	if disturb {
		for _, e := range w.edges {
			oneOf(w, harmlessEvents()...)(w, e)
		}
	}
	w.settle()
	return w
}

// refusedEviction sends all clients to a cluster that refuses them for a while.
func refusedEviction(seed uint64, tracing bool) *world {
	const enough = 5 // So many refused clients pause an eviction.
	w := newWorld(seed, tracing)
	e := w.edges[0]
	w.refusing[green] = true
	w.route(e, intent.AllClients, true)
	for range 15 {
		if w.chance(30) {
			w.happen(harmlessEvents())
		}
		refused := 0
		for _, c := range w.clients {
			if c.evictions > 0 && c.refusedBy[e.index] {
				refused++
			}
		}
		before := w.lastClose
		if w.tick(); refused >= enough && w.lastClose.After(before) {
			w.violate(closesAreGuarded, "the eviction goes on after %d clients were refused", refused)
		} else if refused >= enough && w.unmetGoal() != "" {
			w.seen["paused"]++
		}
	}
	w.heal()
	w.settle()
	return w
}

// drainToLoneNode drains a broker while another is outside the cluster. Some clients that get there connect again at once, and find their new session.
func drainToLoneNode(seed uint64, tracing bool) *world {
	w := newWorld(seed, tracing)
	w.chaotic, w.network.lossy, w.moveLive = true, w.chance(50), w.chance(50)
	lone := w.brokers[1]
	w.setFault(lone, alone)
	w.drain(w.edges[0])
	for range 30 {
		if w.chance(15) {
			w.happen(harmlessEvents())
		}
		w.tick()
		for _, c := range w.clients {
			if c.conn != nil && c.conn.broker == lone && c.conn.found == served.Missing && c.evictions > 0 {
				w.disconnect(c)
				c.edge = oneOf(w, w.edges...)
				w.connect(c)
			}
		}
	}
	w.heal()
	w.settle()
	return w
}

// outcome describes what is in force on each edge, how the waits have ended, and how often each client was evicted. A rebalance is free to choose its clients, so
// only its result counts, which settle has checked.
func (w *world) outcome() string {
	var text strings.Builder
	for _, e := range w.edges {
		fmt.Fprintf(&text, "%s: drained %v, share %d, %d bans; ", e.host, e.process.drained, e.process.share, len(e.process.coordinator.Bans(e.now())))
	}
	fmt.Fprintf(&text, "waits: %q; evictions by client:", w.verdicts)
	for _, c := range w.clients {
		fmt.Fprint(&text, " ", c.evictions)
	}
	return text.String()
}

// seeds returns how many seeds to run.
func seeds() uint64 {
	switch {
	case *seedCount != 0:
		return *seedCount
	case !testneed.Long():
		return 40 // These still lead to everything that the tests require to have happened.
	}
	return 400
}

// runSeeds runs a scenario with the seeds from 1 to count, and returns what has happened in them.
func runSeeds(t *testing.T, count uint64, scenario func(seed uint64, tracing bool) *world) map[string]int {
	if *onlySeed != 0 {
		w := scenario(*onlySeed, true)
		t.Log("\n" + strings.Join(w.trace, "\n"))
		if w.violation != "" {
			t.Fatal(w.violation)
		}
		return w.seen
	}
	const perSubtest = 50
	var mu sync.Mutex
	seen, name := make(map[string]int), t.Name()
	t.Run("seeds", func(t *testing.T) {
		for first := uint64(1); first <= count; first += perSubtest {
			last := min(first+perSubtest-1, count)
			t.Run(fmt.Sprint(first, "-", last), func(t *testing.T) {
				t.Parallel()
				for seed := first; seed <= last; seed++ {
					w := scenario(seed, false)
					if w.violation != "" {
						t.Fatalf("seed %d: %s\nrepeat it with: go test ./edge/maintenance -run %s -seed %d\n%s",
							seed, w.violation, name, seed, strings.Join(scenario(seed, true).trace, "\n"))
					}
					mu.Lock()
					for what, n := range w.seen {
						seen[what] += n
					}
					mu.Unlock()
				}
			})
		}
	})
	t.Log(seen)
	return seen
}
