package evict

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// sessionRig has clients with sessions on a:1, and drains that endpoint.
func sessionRig(t *testing.T, clients int, over time.Duration) *rig {
	r := newRig(t)
	for _, c := range r.connect("a:1", clients) {
		c.info.Persistent = true
	}
	r.goals = []Goal{drainOf("a:1", over)}
	r.watch()
	return r
}

func (r *rig) watch() { r.tracker.Watch([]Watched{{Place: drainOf("a:1", 0).Place}}, r.now) }

// runReturning lets each closed client return to an endpoint within half a second.
func (r *rig) runReturning(d time.Duration, address string, found served.Session) {
	for end := r.now.Add(d); r.now.Before(end); {
		r.run(500 * time.Millisecond)
		for _, c := range r.conns {
			if c.info.State == served.Closing && c.info.Endpoint == "a:1" {
				c.info.Endpoint = address
				r.tracker.Arrived(served.Arrival{Key: c.info.Key, At: r.now, Upstream: c.destination, Endpoint: address, Session: found})
			}
		}
	}
}

func wantLost(t *testing.T, tracker *Tracker, want map[string]int) {
	t.Helper()
	if counts := tracker.Counts(); len(counts) != 1 || !maps.Equal(counts[0].Lost, want) {
		t.Errorf("the counts are %+v, want these sessions lost: %v", counts, want)
	}
}

func TestADrainOfAnySpeedPausesWhenSessionsAreLost(t *testing.T) {
	for over, lost := range map[time.Duration]int{0: firstSessions, time.Second: firstSessions, 100 * time.Second: minHarmfulFailures} {
		r := sessionRig(t, 100, over)
		r.runReturning(20*time.Second, "b:1", served.Missing)
		r.wantOpen("a:1", 100-lost)
		wantLost(t, r.tracker, map[string]int{"b:1": lost})
		if s := r.Evictions()[0]; !s.Losing || !strings.Contains(s.Paused, "b:1") || !strings.Contains(s.Paused, "upstreams.emqx.shared_sessions") {
			t.Errorf("over %v: %+v", over, s)
		}
	}
}

func TestWaitingForTheFirstSessionsDoesNotProlongADrain(t *testing.T) {
	silent, returning := sessionRig(t, 1000, 10*time.Second), sessionRig(t, 50, 0)
	silent.run(10*time.Second + 200*time.Millisecond)
	silent.wantOpen("a:1", 0)
	returning.runReturning(2*time.Second, "b:1", served.Resumed)
	returning.wantOpen("a:1", 0)
}

func TestLostSessionsDoNotPauseAnEvictionThatCannotSaveThem(t *testing.T) {
	goalOf := func(e intent.EndpointState) []Goal {
		e.Place, e.Connections = drainOf("a:1", 0).Place, 20
		return Goals(&intent.State{Endpoints: []intent.EndpointState{e}}, 0)
	}
	for name, change := range map[string]func(*rig){
		"separate brokers": func(r *rig) { r.separate = true },
		"down":             func(r *rig) { r.goals = goalOf(intent.EndpointState{Down: true}) },
		"terminating":      func(r *rig) { r.goals = goalOf(intent.EndpointState{Withdrawn: true}) },
		"other upstream": func(r *rig) {
			for _, c := range r.conns {
				c.destination = "other"
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := sessionRig(t, 20, 0)
			change(r)
			r.runReturning(time.Second, "b:1", served.Missing)
			wantLost(t, r.tracker, map[string]int{"b:1": 20})
		})
	}
}

func TestAPauseForLostSessionsEnds(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*rig)
		to     string
		within time.Duration
	}{
		"the node has joined":     {func(*rig) {}, "b:1", trialInterval},
		"the node is drained":     {func(r *rig) { r.broken["b:1"] = true }, "c:1", 2 * time.Second},
		"the command is repeated": {func(r *rig) { r.goals[0].ID += " again" }, "b:1", 2 * time.Second},
		"no sessions are kept":    {func(r *rig) { r.stateless = true }, "b:1", 2 * time.Second},
		"the key is set":          {func(r *rig) { r.separate = true }, "b:1", time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			r := sessionRig(t, 20, 0)
			r.runReturning(10*time.Second, "b:1", served.Missing)
			c.change(r)
			r.runReturning(c.within, c.to, served.Resumed)
			r.wantOpen("a:1", 0)
			wantLost(t, r.tracker, map[string]int{"b:1": firstSessions})
		})
	}
}

func TestADrainPausesAgainIfTheNextNodeLacksTheSessionsToo(t *testing.T) {
	r := sessionRig(t, 20, 0)
	r.runReturning(10*time.Second, "b:1", served.Missing)
	r.broken["b:1"] = true
	r.runReturning(10*time.Second, "c:1", served.Missing)
	wantLost(t, r.tracker, map[string]int{"b:1": firstSessions, "c:1": firstSessions})
}

func TestAPauseForLostSessionsSurvivesARenameAndAnUpgradeAndMakesFewTrials(t *testing.T) {
	r := sessionRig(t, 20, 0)
	r.runReturning(time.Second, "b:1", served.Missing)
	for _, c := range r.conns {
		c.destination = "renamed"
	}
	r.goals[0].Cluster = clusterOf(
		&intent.State{Endpoints: []intent.EndpointState{{Upstream: "renamed", Address: "a:1"}}},
		intent.EndpointState{Place: r.goals[0].Place, Removed: true})
	r.Reconciler = New(r, handOver(t, r.tracker, r.now), r.random)
	r.runReturning(5*time.Minute, "b:1", served.Missing)
	wantLost(t, r.tracker, map[string]int{"b:1": firstSessions + 3}) // After 30, 90 and 210 seconds.
}

func TestASessionStaysLostWhenItsClientFindsTheNewOne(t *testing.T) {
	r := sessionRig(t, 3, 0)
	r.run(time.Second)
	at := func(key uint64, after time.Duration, found served.Session) served.Arrival {
		return served.Arrival{Key: key, At: r.now.Add(after), Endpoint: "b:1", Name: "node2", Session: found}
	}
	r.tracker.Arrived(at(1, 0, served.Missing))
	r.tracker.Arrived(at(1, time.Second, served.Resumed))
	r.tracker.Arrived(at(2, time.Second, served.Resumed))
	r.tracker.Arrived(at(3, 0, served.Resumed))
	r.tracker.Arrived(at(3, time.Second, served.Missing)) // Its session had left the drained node.
	next := handOver(t, r.tracker, r.now.Add(2*time.Second))
	for key := range uint64(2) {
		next.ArrivedElsewhere(at(key+1, 0, served.Missing), r.now.Add(3*time.Second))
	}
	wantLost(t, next, map[string]int{"node2": 2})
	wantAway(t, next, 0)
}

func TestAnExpiredSessionIsNeitherAwaitedNorLost(t *testing.T) {
	r := sessionRig(t, 4, 0)
	for _, c := range r.conns[:3] {
		c.info.Expiry = 2 * time.Second
	}
	r.run(time.Second)
	r.tracker = handOver(t, r.tracker, r.now)
	r.watch()
	wantAway(t, r.tracker, 4)
	r.tracker.Arrived(served.Arrival{Key: 1, At: r.now, Endpoint: "b:1", Session: served.Missing})
	r.now = r.now.Add(time.Second)
	r.tracker.Arrived(served.Arrival{Key: 2, At: r.now, Endpoint: "b:1", Session: served.Missing})
	r.watch()
	wantAway(t, r.tracker, 1)
	wantLost(t, r.tracker, map[string]int{"b:1": 1})
}

func TestTheEmptySessionOfAFailedLiveMoveDoesNotCountAsFound(t *testing.T) {
	r := sessionRig(t, 2, 0)
	r.moveLive, r.onMove = true, func(*conn) served.MoveResult {
		return served.MoveResult{Reason: served.SessionMissing, Endpoint: "b:1", LeftEmpty: true}
	}
	r.run(time.Second)
	r.moveLive = false // They reconnect at their next turn.
	r.run(minRetryDelay)
	r.wantOpen("a:1", 0)
	next := handOver(t, r.tracker, r.now)
	next.Arrived(served.Arrival{Key: 1, At: r.now, Endpoint: "b:1", Session: served.Resumed})
	next.Arrived(served.Arrival{Key: 2, At: r.now, Endpoint: "c:1", Session: served.Resumed})
	wantLost(t, next, map[string]int{"b:1": 1})
}

func TestLiveMovesThatFindNoSessionPauseADrainBeforeAnyIsLost(t *testing.T) {
	r := sessionRig(t, 20, 0)
	r.moveLive, r.onMove = true, func(*conn) served.MoveResult {
		return served.MoveResult{Reason: served.SessionMissing, Endpoint: "b:1"}
	}
	r.run(time.Minute)
	r.wantOpen("a:1", 20)
}

func TestRefusalsCountAfterTheSessionsHaveExpired(t *testing.T) {
	r := sessionRig(t, 100, 100*time.Second)
	for _, c := range r.conns {
		c.info.Expiry = time.Second
	}
	r.run(10 * time.Second)
	r.watch()
	r.arrive("")
	r.run(10 * time.Second)
	r.wantOpen("a:1", 90)
}
