package evict

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// runWithLogins runs while each live move takes the given time. One whose connection has been closed ends at once.
func (r *rig) runWithLogins(d, login time.Duration, result func(*conn) served.MoveResult) {
	for end := r.now.Add(d); r.now.Before(end); r.run(100 * time.Millisecond) {
		for _, c := range r.conns {
			switch {
			case c.done == nil:
			case c.info.State == served.Closing:
				c.finish(served.MoveResult{Outcome: served.Ended, Reason: "closing"})
			case r.now.Sub(c.began) >= login:
				c.finish(result(c))
			}
		}
	}
}

func withdrawalOf(place intent.Place, over time.Duration) Goal {
	return Goals(&intent.State{Endpoints: []intent.EndpointState{{Place: place, Connections: 1, Withdrawn: true}}}, over)[0]
}

func TestADrainWithoutTimeMovesAllClientsOfAHealthyClusterLive(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	for _, c := range r.connect("a:1", 100*minWindow) {
		c.transient = true
	}
	r.runWithLogins(11*time.Second, 0, accepted)
	r.wantResults(100*minWindow, nil)
}

func TestNoLiveMoveBeginsThatWouldOutlastAPod(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.goals[0] = withdrawalOf(r.goals[0].Place, 30*time.Second)
	r.connect("a:1", 60)
	r.runWithLogins(37*time.Second, 12*time.Second, accepted)
	r.wantOpen("a:1", 0)
	if n := r.attempts(); n < 40 || n != r.open("b:1") {
		t.Errorf("%d of %d live moves have succeeded", r.open("b:1"), n)
	}
}

func TestWaitingClientsStayDuringAPause(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.connect("a:1", 2*minWindow)
	r.run(time.Second)
	r.conditions.Shortage = "memory is short"
	r.runWithLogins(time.Minute, 50*time.Second, accepted)
	r.wantOpen("a:1", minWindow)
	r.conditions.Shortage = ""
	r.runWithLogins(time.Second, 0, accepted)
	if got := r.open("a:1"); got != 0 {
		t.Errorf("%d clients are left after the pause", got)
	}
}

func TestAPodsClientsKeepThePaceHoweverSlowTheirLoginsAre(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.goals[0] = withdrawalOf(r.goals[0].Place, 20*time.Second)
	r.connect("a:1", 2000)
	r.runWithLogins(24*time.Second, 2500*time.Millisecond, accepted)
	r.wantNoDisconnect(2000)
}

func TestOnlyANodeThatIsAboutToStopEndsItsLiveMoves(t *testing.T) {
	r := newLiveRig(t, time.Second, nil)
	stuck := r.connect("a:1", 1)[0]
	stuck.info.Persistent = true
	r.runWithLogins(10*time.Minute, time.Hour, accepted)
	r.wantOpen("a:1", 1)

	r.goals = append(r.goals, withdrawalOf(r.goals[0].Place, time.Second))
	r.runWithLogins(time.Minute, time.Hour, accepted)
	want := 10*time.Minute + time.Second + withdrawalOvertime
	if r.wantResults(0, map[string]int{OutOfTime: 1}); (stuck.closedAt-want).Abs() > time.Second || away(r.tracker) != 1 {
		t.Errorf("it was closed after %v, want %v; %d are away", stuck.closedAt, want, away(r.tracker))
	}
}

func TestAPodsClientsAreTriedAgainWhileThereIsTimeAndThenReconnect(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.goals[0] = withdrawalOf(r.goals[0].Place, 30*time.Second)
	r.connect("a:1", 300)
	r.onMove = failsAs(served.Unreachable)
	r.run(10 * time.Second)
	r.onMove = accepted
	r.run(15 * time.Second)
	r.onMove = failsAs(served.Unreachable)
	r.run(9 * time.Second)
	r.wantResults(250, map[string]int{served.Unreachable: 50})
}
