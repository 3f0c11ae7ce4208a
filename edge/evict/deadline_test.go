package evict

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/intent"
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

func TestSlowLiveMovesDelayNeitherADrainNorTheClientsThatCannotMove(t *testing.T) {
	const over = 20 * time.Second
	r := newLiveRig(t, over, nil)
	r.connect("a:1", 2000)
	immovable := r.connect("a:1", 200)
	for _, c := range immovable {
		c.obstacle = "clean_session"
	}
	r.runWithLogins(over+7*time.Second, 2500*time.Millisecond, accepted)
	r.wantOpen("a:1", 0)
	for _, c := range immovable {
		if c.closedAt > over {
			t.Fatalf("a client that cannot move live was closed after %v", c.closedAt)
		}
	}
	closes := make(map[time.Duration]int)
	for _, c := range r.conns {
		if second := c.closedAt.Truncate(time.Second); c.reason != "" {
			if closes[second]++; closes[second] > 150 {
				t.Fatalf("the closes pile up after %v", second)
			}
		}
	}
	if got := r.LiveTotals()["emqx"]; got.Moved < 8*maxInFlight || got.Moved+got.Fallbacks[OutOfTime] != 2000 {
		t.Errorf("the results are %+v", got)
	}
}

func TestADrainWithoutTimeMovesAllClientsOfAHealthyClusterLive(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	for _, c := range r.connect("a:1", 100*maxInFlight) {
		c.transient = true
	}
	r.runWithLogins(11*time.Second, 0, accepted)
	r.wantResults(100*maxInFlight, nil)
}

func TestLiveMovesAreEndedOnlyAtTheDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		withdrawn bool
		want      time.Duration
	}{
		"of a drain":                      {want: time.Second + drainOvertime},
		"of a pod that is also withdrawn": {withdrawn: true, want: time.Second + withdrawalOvertime},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLiveRig(t, time.Second, nil)
			if c.withdrawn {
				r.goals = append(r.goals, withdrawalOf(r.goals[0].Place, time.Second))
			}
			stuck := r.connect("a:1", 1)[0]
			stuck.info.Persistent = true
			r.runWithLogins(time.Minute, time.Hour, accepted)
			if r.wantResults(0, map[string]int{OutOfTime: 1}); (stuck.closedAt-c.want).Abs() > time.Second || away(r.tracker) != 1 {
				t.Errorf("it was closed after %v, want %v; %d are away", stuck.closedAt, c.want, away(r.tracker))
			}
		})
	}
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
	r.connect("a:1", 2*maxInFlight)
	r.run(time.Second)
	r.conditions.Shortage = "memory is short"
	r.runWithLogins(time.Minute, 50*time.Second, accepted)
	r.wantOpen("a:1", maxInFlight)
	r.conditions.Shortage = ""
	r.runWithLogins(time.Second, 0, accepted)
	if got := r.open("a:1"); got != 0 {
		t.Errorf("%d clients are left after the pause", got)
	}
}

func TestAClientInALongUploadIsTriedAgainButDoesNotHoldUpTheDrain(t *testing.T) {
	r := newLiveRig(t, 20*time.Second, nil)
	all := r.connect("a:1", 20)
	endless := all[0]
	r.onMove = func(c *conn) served.MoveResult {
		if c == endless || c.attempts < 3 && c.info.Key%2 == 0 {
			return served.MoveResult{Reason: served.MidPacket}
		}
		return accepted(c)
	}
	r.run(33 * time.Second)
	r.wantOpen("a:1", 0)
	r.wantResults(19, map[string]int{served.MidPacket: 1})
}
