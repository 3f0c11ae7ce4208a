package evict

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// wantNoDisconnect checks that n clients have moved live, and nobody was closed.
func (r *rig) wantNoDisconnect(n int) {
	r.t.Helper()
	r.wantOpen("b:1", n)
	r.wantResults(n, nil)
}

func TestALargeDrainKeepsItsPaceWithSlowButHealthyLogins(t *testing.T) {
	r := newLiveRig(t, 30*time.Second, nil)
	r.connect("a:1", 12_000)
	r.runWithLogins(20*time.Second, 400*time.Millisecond, accepted)
	if moved := r.open("b:1"); moved > 8000 {
		t.Errorf("%d clients have moved after two thirds of the time", moved)
	}
	r.runWithLogins(14*time.Second, 400*time.Millisecond, accepted)
	r.wantNoDisconnect(12_000)
}

func TestADrainAndARebalanceTakeAsLongAsTheirMovesNeed(t *testing.T) {
	for name, goal := range map[string]Goal{"drain": drainOf("a:1", time.Second), "rebalance": rebalanceOf(intent.Rebalance{Over: time.Second})} {
		t.Run(name, func(t *testing.T) {
			r := newLiveRig(t, 0, nil)
			r.goals, r.share = []Goal{goal}, 0
			r.connect("a:1", 200)
			r.runWithLogins(10*time.Second, 20*time.Second, accepted)
			if got := r.Evictions()[0]; got.Paused != "" || !strings.Contains(got.WaitsFor, "32 logins") {
				t.Errorf("it is paused for %q, and waits for %q", got.Paused, got.WaitsFor)
			}
			for r.open("b:1") < 200 && r.now.Sub(r.began) < 2*time.Minute {
				r.runWithLogins(100*time.Millisecond, 20*time.Second, accepted)
			}
			r.wantNoDisconnect(200)
		})
	}
}

// The cluster authenticates 50 clients a second, each in 400 ms if it need not wait. The pace asks for 400.
func TestADrainDoesNotOverloadAuthentication(t *testing.T) {
	const workers, login = 20, 400 * time.Millisecond
	r := newLiveRig(t, 10*time.Second, nil)
	r.connect("a:1", 4000)
	most := 0
	for r.open("a:1") > 0 && r.now.Sub(r.began) < 3*time.Minute {
		inFlight := len(r.live.inFlight)
		most = max(most, inFlight)
		r.runWithLogins(100*time.Millisecond, login*time.Duration(max(inFlight, workers))/workers, accepted)
	}
	r.wantNoDisconnect(4000)
	if most > 4*minWindow {
		t.Errorf("%d logins were in progress at once", most)
	}
}

func TestADrainSlowsDownWithItsLoginsAndDoesNotCatchUp(t *testing.T) {
	const pace = 200
	r := newLiveRig(t, 100*time.Second, nil)
	r.connect("a:1", 100*pace)
	r.runWithLogins(10*time.Second, 400*time.Millisecond, accepted)
	r.runWithLogins(30*time.Second, 4*time.Second, accepted)
	if n := len(r.live.inFlight); n > minWindow {
		t.Errorf("%d slow logins are in progress", n)
	}
	before := r.open("b:1")
	r.runWithLogins(20*time.Second, 400*time.Millisecond, accepted)
	if n := r.open("b:1") - before; n > 21*pace || n < 15*pace {
		t.Errorf("%d clients have moved in 20 s after the logins have recovered", n)
	}
}

func TestTheBudgetLimitsLiveMovesWithoutFailingAnyClient(t *testing.T) {
	const capacity = 5
	r := newLiveRig(t, 0, nil)
	r.connect("a:1", 200)
	for range 200 {
		r.runWithLogins(100*time.Millisecond, 200*time.Millisecond, accepted)
		running := 0
		for _, c := range r.conns {
			if c.done != nil {
				running++
			}
			if c.done != nil && running > capacity {
				c.finish(served.MoveResult{Reason: served.LocalLimit})
			}
		}
	}
	r.wantNoDisconnect(200)
}

func TestTheWindowGrowsOnlyAfterARoundInWhichAMoveHadToWait(t *testing.T) {
	var w window
	w.admits(minWindow)
	for range 10 * minWindow {
		w.observe(time.Millisecond)
	}
	if got := w.limit(); got != 2*minWindow {
		t.Errorf("the window is %d, want %d", got, 2*minWindow)
	}
}
