package evict

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// endpointIs tells the tracker the state of the endpoint that drainSessions has drained.
func (r *rig) endpointIs(e intent.EndpointState) {
	r.now = r.now.Add(time.Second)
	e.Place = intent.Place{Upstream: "emqx", Address: "a:1"}
	r.tracker.NoteStops([]intent.EndpointState{e}, r.now)
}

func withoutSession(key uint64, at time.Time) served.Arrival {
	return served.Arrival{Key: key, At: at, Upstream: "emqx", Endpoint: "b:1", Session: served.Missing}
}

func wantLostAndLate(t *testing.T, tracker *Tracker, lost, late int) {
	t.Helper()
	if got := tracker.Counts()[0]; got.Lost["b:1"] != lost || got.Late["b:1"] != late {
		t.Errorf("lost clients = %v and late clients = %v, want %d and %d", got.Lost, got.Late, lost, late)
	}
}

func TestAClientWithoutItsSessionIsLateOnlyIfItsNodeHasStopped(t *testing.T) {
	for name, test := range map[string]struct {
		endpoint   intent.EndpointState
		lost, late int
	}{
		"failing":                  {endpoint: intent.EndpointState{Failing: true}, late: 1},
		"unreachable":              {endpoint: intent.EndpointState{Unreachable: true}, late: 1},
		"unready":                  {endpoint: intent.EndpointState{Absent: true}, late: 1},
		"gone":                     {endpoint: intent.EndpointState{Gone: true}, late: 1},
		"healthy":                  {lost: 1},
		"outside its cluster":      {endpoint: intent.EndpointState{Outside: true, Down: true}, lost: 1},
		"failing with connections": {endpoint: intent.EndpointState{Failing: true, Unreachable: true, Connections: 1}, lost: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := drainSessions(t)
			r.endpointIs(test.endpoint)
			r.endpointIs(intent.EndpointState{}) // The node is back before the client.
			r.tracker.Arrived(withoutSession(1, r.now))
			wantLostAndLate(t, r.tracker, test.lost, test.late)
			wantAway(t, r.tracker, 2)
		})
	}
}

func TestArrivalsAtOtherEdgesAreComparedWithTheFirstStop(t *testing.T) {
	r := drainSessions(t)
	beforeStop := r.now
	r.endpointIs(intent.EndpointState{Failing: true})
	afterStop := r.now
	r.endpointIs(intent.EndpointState{Failing: true})
	r.tracker.ArrivedElsewhere(withoutSession(1, beforeStop), r.now)
	wantLostAndLate(t, r.tracker, 1, 0)
	r.tracker.ArrivedElsewhere(withoutSession(2, afterStop), r.now)
	wantLostAndLate(t, r.tracker, 1, 1)
}

func TestAStopDoesNotExcuseTheSessionsOfLaterEvictions(t *testing.T) {
	r := drainSessions(t)
	r.endpointIs(intent.EndpointState{Unreachable: true})
	r.tracker.trackClose(&served.Info{Key: 9, Upstream: "emqx", Endpoint: "a:1", Persistent: true}, nil, r.now)
	r.tracker.Arrived(withoutSession(9, r.now))
	wantLostAndLate(t, r.tracker, 1, 0)
}

func TestLateClientsOutlastAnUpgradeButNotTheirDrain(t *testing.T) {
	r := drainSessions(t)
	r.endpointIs(intent.EndpointState{Failing: true})
	r.tracker.Arrived(withoutSession(1, r.now))
	next := handOver(t, r.tracker, r.now.Add(time.Second))
	next.Arrived(withoutSession(2, r.now.Add(time.Second)))
	wantLostAndLate(t, next, 0, 2)

	r.tracker.Watch(nil, r.now)
	wantLostAndLate(t, r.tracker, 0, 0)
}
