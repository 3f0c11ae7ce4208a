package hookgate_test

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

var seeds = flag.Uint64("seeds", 0, "the number of simulated sites, instead of the default")

// settleSeconds suffices for a probe, and for gossip to carry a report there and back.
const settleSeconds = 25

// TestSimulatedNodesComeAndGo runs random starts, crashes, renames, reused addresses, unloads and upgrades, and compares what every
// member believes with the truth after each of them. No outage is too short to be noticed, so the evidence can always decide.
func TestSimulatedNodesComeAndGo(t *testing.T) {
	count := uint64(1)
	if testneed.Long() {
		count = 20
	}
	for seed := range cmp.Or(*seeds, count) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				for range 50 {
					w.event()
					w.settleAndCheck()
				}
			})
		})
	}
}

func (w *world) settleAndCheck() {
	w.pass(settleSeconds)
	synctest.Wait()
	w.checkEndpoints()
	w.checkProblems()
}

// checkEndpoints fails unless each edge withholds exactly the running nodes that lack their hooks, as far as its policy allows.
func (w *world) checkEndpoints() {
	anotherWorks := slices.ContainsFunc(w.slots, func(s *slot) bool { return s.hasHooks })
	for _, edge := range w.edges {
		for _, e := range edge.pool.Status().Endpoints {
			s := w.slotAt(e.Address)
			mustWithhold := s.runsWithoutHooks() && (anotherWorks || edge.policy == hookgate.Refuse)
			if mustWithhold && !e.Excluded {
				w.fail(edge, "sends clients to %s at %s, which lacks its hooks", s.node, e.Address)
			}
			if s.hasHooks && e.Excluded {
				w.fail(edge, "withholds %s at %s, which has its hooks: %s", s.node, e.Address, e.Reason)
			}
		}
	}
}

func (s *slot) runsWithoutHooks() bool { return s.listens.Load() && !s.hasHooks }

// checkProblems fails unless hooks_missing is raised for exactly the running nodes that lack their hooks, and node_unmatched for none.
func (w *world) checkProblems() {
	reported := make(map[*slot]bool)
	for _, p := range w.processes {
		if unmatched := p.gate.Unmatched("emqx"); len(unmatched) > 0 {
			w.fail(p, "cannot match %v", unmatched)
		}
		for _, n := range p.gate.Withheld()["emqx"] {
			if !slices.ContainsFunc(w.slots, func(s *slot) bool { return s.node == n.Node && s.runsWithoutHooks() }) {
				w.fail(p, "wrongly reports of a running node: %s", n.Reason)
			}
		}
		for _, n := range p.hooks.Status().Nodes {
			if n.Hooks != exhook.HooksMissing {
				continue
			}
			i := slices.IndexFunc(w.slots, func(s *slot) bool {
				callsProcess := s.local == p || s.local == nil && p.pool != nil
				return callsProcess && s.node == n.Node && s.runsWithoutHooks()
			})
			if i < 0 {
				w.fail(p, "wrongly reports that %s runs without its hooks: %s", n.Node, n.Reason)
			}
			reported[w.slots[i]] = true
		}
	}
	for _, s := range w.slots {
		if s.runsWithoutHooks() && !reported[s] {
			w.fail(cmp.Or(s.local, w.edges[0]), "does not report that %s runs without its hooks, nor does another member", s.node)
		}
	}
}

// fail ends the test, and shows the records of the process that is wrong.
func (w *world) fail(p *process, format string, args ...any) {
	all, _ := p.store.Since(0, time.Now())
	for _, r := range all {
		w.t.Logf("record %q: %s", r.Key, r.Value)
	}
	w.t.Fatalf(p.name+" "+format, args...)
}
