package evict

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// visit reports the login of a device that no eviction has moved.
func (r *rig) visit() {
	r.tracker.Arrived(served.Arrival{Key: 1 << 40, HasID: true, At: r.now, Upstream: "emqx", Endpoint: "b:1"})
}

// runWithUsers runs while the destination knows only some users. Closed clients try every second, and another device logs in at an interval.
func (r *rig) runWithUsers(d, visits time.Duration, knows func(*conn) bool) {
	r.onMove = func(c *conn) served.MoveResult {
		if knows(c) {
			return accepted(c)
		}
		return refused(c)
	}
	for passed := time.Second; passed <= d; passed += time.Second {
		r.run(time.Second)
		for _, c := range r.conns {
			if c.info.State != served.Closing || c.info.Endpoint != "a:1" {
				continue
			}
			arrival := served.Arrival{Key: c.info.Key, At: r.now, Upstream: "emqx"}
			if knows(c) {
				arrival.Endpoint, c.info.Endpoint = "b:1", "b:1"
			}
			r.tracker.Arrived(arrival)
		}
		if passed%visits == 0 {
			r.visit()
		}
	}
}

func nobody(*conn) bool { return false }

func liveOrNot(t *testing.T, over time.Duration, test func(*testing.T, *rig)) {
	for name, live := range map[string]bool{"live": true, "reconnect": false} {
		t.Run(name, func(t *testing.T) {
			r := newLiveRig(t, over, nil)
			r.moveLive = live
			test(t, r)
		})
	}
}

func TestTheLoginsOfOtherClientsDoNotEndAPause(t *testing.T) {
	for _, visits := range []time.Duration{time.Second, 10 * time.Second, time.Minute} {
		liveOrNot(t, 30*time.Second, func(t *testing.T, r *rig) {
			r.connect("a:1", 30)
			r.runWithUsers(10*time.Minute, visits, nobody)
			r.wantPaused("refuse")
			if cut := 30 - r.open("a:1"); cut > minFailures+1 {
				t.Errorf("with a login every %v, %d clients are locked out", visits, cut)
			}
		})
	}
}

func TestAMovedClientThatKeepsLoggingInIsEvidenceOnlyOnce(t *testing.T) {
	r := sessionRig(t, 60, time.Minute)
	var monitor *conn
	r.runWithUsers(3*time.Second, time.Hour, func(*conn) bool { return true })
	for _, c := range r.conns {
		if c.reason != "" {
			monitor = c
		}
	}
	before := r.open("a:1")
	for range 60 {
		r.runWithUsers(time.Second, time.Hour, nobody)
		r.tracker.Arrived(served.Arrival{Key: monitor.info.Key, HasID: true, At: r.now, Upstream: "emqx", Endpoint: "b:1"})
	}
	if cut := before - r.open("a:1"); cut > 2*minFailures {
		t.Errorf("%d clients are locked out", cut)
	}
}

func TestTrialsBecomeRareIfTheirClientsNeverTryAgain(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, refused)
	r.connect("a:1", 100)
	r.run(10 * time.Minute)
	r.wantOpen("a:1", 95)
}

func TestAForcedRebalanceDisconnectsOnlyTheSurplusAtItsStart(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 60)
	r.goals = []Goal{rebalanceOf(intent.Rebalance{Force: true})}
	for range 10 {
		r.share = r.open("a:1") / 2 // Nobody returns.
		r.run(roundPause)
	}
	r.wantOpen("a:1", 30)
}

func TestAMovePausesIfTheDestinationKnowsOnlySomeUsers(t *testing.T) {
	knows := func(c *conn) bool { return c.info.Key%5 == 0 }
	liveOrNot(t, time.Minute, func(t *testing.T, r *rig) {
		r.connect("a:1", 300)
		r.runWithUsers(8*time.Minute, time.Second, knows)
		lockedOut := 0
		for _, c := range r.conns {
			if c.reason != "" && !knows(c) {
				lockedOut++
			}
		}
		if lockedOut > 48 {
			t.Fatalf("%d clients are locked out", lockedOut)
		}
		r.wantPaused("refuse")
		r.runWithUsers(2*time.Minute, time.Second, func(*conn) bool { return true })
		r.wantOpen("a:1", 0)
	})
}

func TestARefusedMinorityOfAnySizeDoesNotPauseAMove(t *testing.T) {
	liveOrNot(t, time.Minute, func(_ *testing.T, r *rig) {
		r.connect("a:1", 2000)
		r.runWithUsers(80*time.Second, time.Hour, func(c *conn) bool { return c.info.Key%10 != 0 })
		r.wantOpen("a:1", 0)
	})
}

func TestALargeFleetWithExpiredTokensReconnectsAtNearlyItsPace(t *testing.T) {
	r := newLiveRig(t, time.Minute, refused)
	r.connect("a:1", 2000)
	r.runReturning(2*time.Minute, "b:1", served.Untold)
	r.wantOpen("a:1", 0)
}

func TestMovesThatBeginTogetherExcuseEachOther(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.connect("a:1", 20)
	r.runWithUsers(20*time.Second, time.Hour, func(c *conn) bool { return c.info.Key > 8 })
	r.wantResults(12, map[string]int{served.Refused: 8})
}

func TestClientsThatHaveLeftDoNotKeepAMovePaused(t *testing.T) {
	r := newLiveRig(t, 0, failsAs(served.SlowClient))
	vanished := r.connect("a:1", 10)[:8]
	r.run(30 * time.Second)
	r.wantPaused("a long transfer")
	for _, c := range vanished {
		c.info.State = served.Closing
	}
	r.runWithUsers(4*time.Minute, time.Hour, nobody)
	r.wantOpen("a:1", 0)
}

func TestOnlyFoundSessionsSpeedUpTheStartOfAMove(t *testing.T) {
	r := newLiveRig(t, 2*time.Second, failsAs(served.MidPacket))
	r.connect("a:1", 200)
	for _, c := range r.connect("a:1", 50) {
		c.info.Persistent, c.obstacle = true, "topic_aliases"
	}
	r.run(slowStartTime - time.Second)
	wantAway(t, r.tracker, firstSessions)
}

func TestClientsMoveLiveFromANodeThatFailsItsCheckButResponds(t *testing.T) {
	r := newLiveRig(t, time.Second, endingOnA)
	r.conditions.Endpoints[0].Failing = true
	r.connect("a:1", 20)
	r.connectTransient("a:1", 20)
	r.run(2 * time.Second)
	r.wantResults(20, map[string]int{served.SessionEnded: 20})
	if n := r.attempts(); n != 21 {
		t.Errorf("%d attempts were made, want only one with a transient session", n)
	}
}

func TestPausesKeepTheirFormatInTheHandoverState(t *testing.T) {
	const at = `"2027-01-15T08:00:00Z"` // The start of a rig.
	outcomes := `{"key":100,"at":"2027-01-15T07:59:00Z"}`
	for key := range 5 {
		outcomes += fmt.Sprintf(`,{"key":%d,"at":%s,"refused":true}`, 101+key, at)
	}
	for why, state := range map[string]string{
		"refuses most": `{"refusals":{"emqx":{"outcomes":[` + outcomes + `],"trial":` + at + `}}}`,
		"missing on b:1": `{"samples":[{"began":` + at + `,"pending":2,"back":1,"misses":{"b:1":3},` +
			`"next_trial":"2027-01-15T08:02:00Z","on_trial":true,"failed_trials":2,"goal":"drain a:1"}]}`,
	} {
		var saved SavedTracker
		if err := json.Unmarshal([]byte(state), &saved); err != nil {
			t.Fatal(err)
		}
		r := sessionRig(t, 20, 0)
		r.tracker = &Tracker{}
		r.tracker.Restore(saved, r.now)
		if again, _ := json.Marshal(r.tracker.Save()); string(again) != state {
			t.Errorf("the state\n%s is saved as\n%s", state, again)
		}
		r.run(20 * time.Second)
		r.wantOpen("a:1", 20)
		r.wantPaused(why)
	}
}
