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
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

var seeds = flag.Uint64("seeds", 0, "the number of simulated sites, instead of the default")

// settleSeconds suffices for a probe, and for gossip to carry a report there and back.
const settleSeconds = 25

// TestSimulatedNodesComeAndGo runs random starts, crashes, renames, reused addresses, unloads, overloads and upgrades, and compares
// what every member believes with the truth after each of them. No outage is too short to be noticed, so the evidence can always decide.
// Of four seeds, one has hooks that admit everybody, and one has nodes that fail closed.
func TestSimulatedNodesComeAndGo(t *testing.T) {
	count := uint64(2)
	if testneed.Long() {
		count = 4
	}
	for seed := range cmp.Or(*seeds, count) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, seed)
				for range 50 {
					w.event()
					w.settleAndCheck()
				}
				w.recoverAndCheckSilence()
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

// checkEndpoints fails if an edge withholds a node that has its hooks, or uses a node that a report or the challenge can show to lack them.
func (w *world) checkEndpoints() {
	anotherWorks := slices.ContainsFunc(w.slots, func(s *slot) bool { return s.hasHooks })
	anotherChecks := w.checksPasswords && slices.ContainsFunc(w.slots, func(s *slot) bool { return s.hasHooks && w.admitsDevices(s) })
	for _, edge := range w.edges {
		for _, e := range edge.pool.Status().Endpoints {
			s := w.slotAt(e.Address)
			isReported := s.named && !s.silent && (anotherWorks || edge.policy == hookgate.Refuse)
			failsChallenge := anotherChecks && !w.failsClosed
			if s.runsWithoutHooks() && (isReported || failsChallenge) && !e.Excluded {
				w.fail(edge, "sends clients to %s at %s, which lacks its hooks", s.node, e.Address)
			}
			if s.hasHooks && e.Excluded {
				w.fail(edge, "withholds %s at %s, which has its hooks: %s", s.node, e.Address, e.Reason)
			}
		}
	}
}

// recoverAndCheckSilence makes all nodes healthy, and fails if the edges then keep challenging them.
func (w *world) recoverAndCheckSilence() {
	for _, s := range w.slots {
		s.trouble = noTrouble
		if !s.listens.Load() {
			w.startNode(s)
		}
		w.call(s, hook.ProviderLoaded)
	}
	w.settleAndCheck()
	time.Sleep(10 * time.Minute) // A round may still be owed after a long pause.
	before := w.challenges.Load()
	time.Sleep(10 * time.Minute)
	if sent := w.challenges.Load() - before; sent > 0 {
		w.t.Errorf("a healthy site got %d challenges in ten minutes, want none", sent)
	}
}

func (s *slot) runsWithoutHooks() bool { return s.listens.Load() && !s.hasHooks }

// checkProblems fails unless hooks_missing is raised for exactly the running nodes that have reported missing hooks, and node_unmatched
// for no other node. There are two exceptions. No probe can show that a node has stopped if it cannot be matched, and a node that has
// reported nothing looks like the previous node at its address.
func (w *world) checkProblems() {
	reported := make(map[*slot]bool)
	mayBeMistaken := func(node string) bool {
		return slices.ContainsFunc(w.slots, func(s *slot) bool { return (s.shared || s.silent) && slices.Contains(s.names, node) })
	}
	lacksHooks := func(node string) bool {
		return slices.ContainsFunc(w.slots, func(s *slot) bool { return s.node == node && s.runsWithoutHooks() })
	}
	for _, p := range w.processes {
		for _, n := range p.gate.Unmatched("emqx") {
			if !lacksHooks(n.Node) && !mayBeMistaken(n.Node) {
				w.fail(p, "wrongly reports %s as unmatched: %s", n.Node, n.Reason)
			}
		}
		for _, n := range p.gate.Withheld()["emqx"] {
			if !lacksHooks(n.Node) && !mayBeMistaken(n.Node) {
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
			if i >= 0 {
				reported[w.slots[i]] = true
			} else if !mayBeMistaken(n.Node) {
				w.fail(p, "wrongly reports that %s runs without its hooks: %s", n.Node, n.Reason)
			}
		}
	}
	for _, s := range w.slots {
		if s.runsWithoutHooks() && !s.silent && !s.shared && !reported[s] {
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
