package evict

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

func TestADrainClosesItsConnectionsEvenlyAndVisitsAllOnlyOnce(t *testing.T) {
	r := newRig(t)
	drained := r.connect("a:1", 100)
	r.connect("b:1", 10)
	r.goals = []Goal{drainOf("a:1", 100*time.Second)}
	r.run(2 * time.Minute)
	r.wantOpen("b:1", 10)
	var times []time.Duration
	for _, c := range drained {
		if times = append(times, c.closedAt); c.reason != reason.EndpointDrained {
			t.Fatalf("%s was closed as %q", c.info.ClientID, c.reason)
		}
	}
	if slices.IsSorted(times) {
		t.Error("the connections were closed in the order of their age")
	}
	slices.Sort(times)
	for i, at := range times {
		if at != time.Duration(i)*time.Second {
			t.Fatalf("close %d came after %v", i, at)
		}
	}
	if r.scans != 1 {
		t.Errorf("all connections were visited %d times", r.scans)
	}
}

func TestAGoalThatHasEndedClosesNothingMore(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 10)
	r.goals = []Goal{drainOf("a:1", 10*time.Second)}
	r.run(3 * time.Second)
	r.goals = nil
	r.run(time.Minute)
	r.wantOpen("a:1", 7)
}

func TestAConnectionThatWasStillBeingSetUpIsFoundWithFewScans(t *testing.T) {
	r := newRig(t)
	late := r.connect("a:1", 1)[0]
	late.info.State = served.Connecting
	r.goals = []Goal{drainOf("a:1", time.Second)}
	r.run(time.Minute)
	if r.scans > 8 {
		t.Errorf("all connections were visited %d times in a minute", r.scans)
	}
	late.info.State = served.Open
	r.run(maxRescan + time.Second)
	r.wantOpen("a:1", 0)
}

func TestAPausedEvictionSaysWhyAndKeepsItsRemainingTime(t *testing.T) {
	for want, pause := range map[string]func(*rig, bool){
		"an upgrade is running":                    func(r *rig, on bool) { r.conditions.Upgrading = on },
		"no endpoint of emqx can take the clients": func(r *rig, on bool) { r.broken["emqx"] = on },
		"memory is short": func(r *rig, on bool) {
			if r.conditions.Shortage = ""; on {
				r.conditions.Shortage = "memory is short"
			}
		},
	} {
		t.Run(want, func(t *testing.T) {
			r := newRig(t)
			r.connect("a:1", 10)
			r.goals = []Goal{drainOf("a:1", 10*time.Second)}
			r.run(3500 * time.Millisecond)
			pause(r, true)
			r.run(5 * time.Minute)
			r.wantOpen("a:1", 6)
			if got := r.Evictions()[0].Paused; got != want {
				t.Errorf("paused because %q", got)
			}
			pause(r, false)
			r.run(3 * time.Second)
			r.wantOpen("a:1", 3)
			r.run(3 * time.Second)
			r.wantOpen("a:1", 0)
		})
	}
}

func TestTheGuardDoesNotHoldBansAShutdownOrADrainOfAllEndpoints(t *testing.T) {
	second := time.Second
	var banned intent.State
	banned.Bans.Add(intent.Ban{ClientID: "dev-0", Stamp: 1, Until: time.Unix(1, 0)})
	for name, goals := range map[string][]Goal{
		"ban":      Goals(&banned, 0),
		"kick":     Goals(&intent.State{Kicks: []intent.Kick{{Filter: group.Filter{Endpoint: "a:1"}}}}, 0),
		"shutdown": Stopping(nil, &second),
		"drain":    {drainOf("a:1", time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.connect("a:1", 1)
			r.broken["emqx"], r.conditions = true, Conditions{Upgrading: true, Shortage: "memory is short", Emptied: []string{"emqx"}}
			r.goals = goals
			r.run(time.Second)
			r.wantOpen("a:1", 0)
		})
	}
}

func TestAProcessThatEndsEvictsNobodyWhoCouldNotComeBack(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 10)
	r.goals = Stopping([]Goal{rebalanceOf(intent.Rebalance{Rate: 10})}, nil)
	r.run(time.Minute)
	r.wantOpen("a:1", 10)
}

func TestAnEvictionPausesWhileMostEvictedClientsAreRefused(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 100)
	r.goals = []Goal{drainOf("a:1", 100*time.Second)}
	for range 120 {
		r.run(time.Second)
		r.arrive("")
	}
	r.wantOpen("a:1", 100-minFailures)
	r.run(trialInterval + time.Second) // The refused clients have given up.
	r.wantOpen("a:1", 100-minFailures-1)
	r.arrive("b:1")
	r.run(100 * time.Second)
	r.wantOpen("a:1", 0)
}

func TestOneClientThatIsRefusedAgainAndAgainPausesNothing(t *testing.T) {
	r := newRig(t)
	conns := r.connect("a:1", 20)
	r.goals = []Goal{drainOf("a:1", 20*time.Second)}
	r.run(time.Second)
	first := conns[slices.IndexFunc(conns, func(c *conn) bool { return c.reason != "" })]
	for range 20 {
		r.tracker.Arrived(served.Arrival{Key: first.info.Key, At: r.now, Upstream: "emqx"})
		r.run(time.Second)
	}
	r.wantOpen("a:1", 0)
}

func TestTheNextProcessContinuesWithTheRemainingTime(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 100)
	r.goals = []Goal{drainOf("a:1", 100*time.Second)}
	r.run(80 * time.Second)
	saved := r.Save()
	r.Reconciler = New(r, &Tracker{}, rand.New(rand.NewPCG(3, 4)))
	r.Restore(saved)
	r.run(9500 * time.Millisecond)
	r.wantOpen("a:1", 10)
	r.run(11 * time.Second)
	r.wantOpen("a:1", 0)
}

func TestARebalanceClosesTheSurplusAndSparesSessionsAndOldConnections(t *testing.T) {
	r := newRig(t)
	conns := r.connect("a:1", 10)
	r.connect("b:1", 2)
	conns[9].info.Persistent = true
	r.share, r.goals = 6, []Goal{rebalanceOf(intent.Rebalance{Over: 4 * time.Second, Stamp: 1})}
	r.run(2 * time.Second)
	r.wantOpen("a:1", 8)
	r.run(maxIdle + 5*time.Second)
	r.wantOpen("b:1", 2)
	for i, c := range conns {
		if want := i >= 5 && i <= 8; (c.reason == reason.Rebalanced) != want {
			t.Errorf("connection %d was closed as %q", i, c.reason)
		}
	}
	if !r.Evictions()[0].Done {
		t.Error("the rebalance has not ended")
	}
}

func TestARebalanceStopsWhenTheSurplusHasGone(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 20)
	r.share, r.goals = 10, []Goal{rebalanceOf(intent.Rebalance{Over: 10 * time.Second, Stamp: 1})}
	r.run(2 * time.Second)
	r.share = 20
	r.run(time.Minute)
	r.wantOpen("a:1", 18)
}

func TestAutomaticRebalancingKeepsItsRateAndNeverEnds(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 100)
	r.share, r.goals = 50, []Goal{rebalanceOf(intent.Rebalance{Rate: 2})}
	r.run(roundPause + 5*time.Second)
	r.wantOpen("a:1", 90)
	r.run(5 * time.Minute)
	r.wantOpen("a:1", 50)
	if r.Evictions()[0].Done {
		t.Error("automatic rebalancing has ended")
	}
}

func TestAKickSparesTheClientsThatConnectAfterIt(t *testing.T) {
	r := newRig(t)
	r.connect("a:1", 3)
	r.connect("b:1", 1)
	r.goals = Goals(&intent.State{Kicks: []intent.Kick{{Filter: group.Filter{Endpoint: "a:1"}}}}, 0)
	r.run(time.Second)
	r.wantOpen("a:1", 0)
	r.connect("a:1", 1)[0].info.Since = r.now
	r.conditions.Routes++ // This causes another scan.
	r.run(time.Second)
	r.wantOpen("a:1", 1)
	r.wantOpen("b:1", 1)
}
