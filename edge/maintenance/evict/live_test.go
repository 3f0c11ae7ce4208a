package evict

import (
	"encoding/json"
	"maps"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

func accepted(*conn) served.MoveResult {
	return served.MoveResult{Outcome: served.Moved, Endpoint: "b:1", Pause: 8 * time.Millisecond}
}

func refused(*conn) served.MoveResult { return served.MoveResult{Reason: "refused"} }

// newLiveRig returns a rig that drains a:1, and whose upstream moves clients live.
func newLiveRig(t *testing.T, over time.Duration, onMove func(*conn) served.MoveResult) *rig {
	r := newRig(t)
	r.moveLive, r.onMove, r.goals = true, onMove, []Goal{drainOf("a:1", over)}
	r.conditions.Endpoints = []intent.EndpointState{{Place: r.goals[0].Place}}
	r.tracker.Watch([]Watched{{Place: r.goals[0].Place}}, r.now)
	return r
}

func (r *rig) attempts() (n int) {
	for _, c := range r.conns {
		if n += c.attempts; c.attempts > 1 {
			r.t.Errorf("%s was tried %d times", c.info.ClientID, c.attempts)
		}
	}
	return n
}

func (r *rig) wantResults(moved int, fallbacks map[string]int) {
	r.t.Helper()
	if got := r.LiveTotals()["emqx"]; got.Moved != moved || !maps.Equal(got.Fallbacks, fallbacks) {
		r.t.Errorf("%d clients have moved live, with the fallbacks %v; want %d and %v", got.Moved, got.Fallbacks, moved, fallbacks)
	}
}

func away(t *Tracker) (n int) {
	for _, c := range t.Counts() {
		n += c.Away
	}
	return n
}

func TestADrainMovesClientsLiveEvenlyAndClosesTheOthers(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, accepted)
	for i, c := range r.connect("a:1", 100) {
		if c.info.Persistent = true; i < 20 {
			c.obstacle = "topic_aliases"
		}
	}
	r.run(5 * time.Second)
	r.wantOpen("a:1", 50)
	r.run(6 * time.Second)
	r.wantOpen("b:1", 80)
	r.wantResults(80, map[string]int{"topic_aliases": 20})
	if n := away(r.tracker); n != 20 {
		t.Errorf("%d clients are away, want only the 20 that were closed", n)
	}
}

func TestSomeEvictionsAreNeverLive(t *testing.T) {
	down := intent.EndpointState{Upstream: "emqx", Address: "a:1", Connections: 1, Down: true, Drain: &intent.Drain{}}
	for name, prepare := range map[string]func(*rig, *conn){
		"without move: live":  func(r *rig, _ *conn) { r.moveLive = false },
		"from a dead node":    func(r *rig, _ *conn) { r.goals = Goals(&intent.State{Endpoints: []intent.EndpointState{down}}, 0) },
		"to another upstream": func(_ *rig, c *conn) { c.destination = "green" },
		"in a shutdown":       func(r *rig, _ *conn) { r.goals = Stopping(r.goals, nil) },
		"from the last node":  func(r *rig, _ *conn) { r.broken["emqx"], r.conditions.Emptied = true, []string{"emqx"} },
	} {
		t.Run(name, func(t *testing.T) {
			r := newLiveRig(t, 0, accepted)
			c := r.connect("a:1", 1)[0]
			prepare(r, c)
			if r.run(time.Second); c.attempts > 0 || c.reason == "" {
				t.Errorf("after %d attempts the client was closed as %q", c.attempts, c.reason)
			}
		})
	}
}

func TestFailuresDoNotKeepOtherClientsFromMovingLive(t *testing.T) {
	r := newLiveRig(t, 20*time.Second, func(c *conn) served.MoveResult {
		if c.info.Key%20 == 0 {
			return accepted(c)
		}
		return refused(c)
	})
	r.connect("a:1", 200)
	for range 60 {
		r.run(time.Second)
		r.arrive("b:1")
	}
	r.wantOpen("a:1", 0)
	r.wantResults(10, map[string]int{"refused": 190})
}

func TestLiveMovesAreBounded(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.connect("a:1", 3*minWindow)
	r.run(2 * time.Second)
	if n := r.attempts(); n != minWindow || r.InFlight()[r.goals[0].Place] != n {
		t.Fatalf("%d moves have begun, and %v are in flight", n, r.InFlight())
	}
	r.onMove = accepted
	for _, c := range r.conns {
		if c.done != nil {
			c.finish(served.MoveResult{Outcome: served.Ended, Reason: "new_node_closed"})
		}
	}
	r.run(time.Second)
	r.wantResults(2*minWindow, map[string]int{"new_node_closed": minWindow})
}

func TestARebalancePrefersClientsThatCanMoveLive(t *testing.T) {
	r := newLiveRig(t, 0, accepted)
	r.share, r.goals = 5, []Goal{rebalanceOf(intent.Rebalance{Over: time.Second})}
	for _, c := range r.connect("a:1", 10)[5:] { // A rebalance would take these newest ones first.
		c.obstacle = "clean_session"
	}
	r.run(2 * time.Second)
	r.wantResults(5, nil)
}

func TestAClientInALiveMoveIsBackWhenAnUpgradePassesItsConnectionOn(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	c := r.connect("a:1", 1)[0]
	c.info.Persistent = true
	r.run(time.Second)
	var saved SavedTracker
	if data, err := json.Marshal(r.tracker.Save()); err != nil || json.Unmarshal(data, &saved) != nil {
		t.Fatal("the state of the tracker does not survive JSON:", err)
	}
	var next Tracker
	if next.Restore(saved, r.now); away(&next) != 1 {
		t.Fatal("the next process does not wait for the client")
	}
	if next.Arrived(served.Arrival{Key: c.info.Key, At: c.info.Since.Add(-time.Microsecond), Upstream: "emqx", Endpoint: "b:1"}); away(&next) != 0 {
		t.Error("the client is still away")
	}
}

func TestPercentilesOfPausesAreRoundedUp(t *testing.T) {
	var s LiveStats
	for range 99 {
		s = s.with(accepted(nil))
	}
	s = s.with(served.MoveResult{Outcome: served.Moved, Pause: time.Minute})
	if p99, longest := s.PauseWithin(99), s.PauseWithin(100); p99 != 10*time.Millisecond || longest != time.Minute {
		t.Errorf("the 99th percentile is %v and the longest pause is %v", p99, longest)
	}
}
