package evict

import (
	"encoding/json"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// drainSessions closes three clients with sessions and one without at a watched endpoint.
func drainSessions(t *testing.T) *rig {
	r := newRig(t)
	for _, c := range r.connect("a:1", 4)[:3] {
		c.info.Persistent = true
	}
	r.tracker.Watch([]Watched{{Upstream: "emqx", Address: "a:1"}}, r.now)
	r.goals = []Goal{drainOf("a:1", 0)}
	r.run(time.Second)
	return r
}

func wantAway(t *testing.T, tracker *Tracker, want int) {
	t.Helper()
	got := 0
	for _, c := range tracker.Counts() {
		got += c.Away
	}
	if got != want {
		t.Errorf("%d clients are away, want %d", got, want)
	}
}

func TestAClientWithASessionIsAwayUntilAnotherEndpointAcceptsIt(t *testing.T) {
	r := drainSessions(t)
	wantAway(t, r.tracker, 3)
	r.arrive("")
	r.arrive("a:1")
	r.tracker.ArrivedElsewhere(served.Arrival{Key: 1, At: r.conns[0].info.Since.Add(-time.Second)}, r.now)
	r.tracker.ArrivedElsewhere(served.Arrival{Key: 99, At: r.now}, r.now)
	wantAway(t, r.tracker, 3)
	for range 2 {
		r.tracker.ArrivedElsewhere(served.Arrival{Key: 1, At: r.now}, r.now)
	}
	wantAway(t, r.tracker, 2)
	r.arrive("b:1")
	wantAway(t, r.tracker, 0)
}

func TestClientsMayArriveDuringALongSweep(t *testing.T) {
	const clients = 8 * sweepBatch
	var tracker Tracker
	now := time.Now()
	kept, dropped := Watched{Address: "a:1"}, Watched{Address: "b:1"}
	tracker.Watch([]Watched{kept, dropped}, now)
	for key := range uint64(clients) {
		tracker.trackClose(&served.Info{Key: key, Endpoint: []string{"a:1", "b:1"}[key%2], Persistent: true, Since: now}, nil, now)
	}
	var arrivals sync.WaitGroup
	arrivals.Go(func() {
		for key := range uint64(clients / 2) {
			tracker.Arrived(served.Arrival{Key: key, At: now.Add(time.Second), Endpoint: "c:1"})
		}
	})
	tracker.Watch([]Watched{kept}, now.Add(clientRetention))
	arrivals.Wait()
	wantAway(t, &tracker, clients/4)
	tracker.Watch([]Watched{kept}, now.Add(2*clientRetention))
	if tracker.watchedClients != clients/4 || len(tracker.clients) != clients/4 {
		t.Errorf("%d sessions of %d clients are followed, want %d", tracker.watchedClients, len(tracker.clients), clients/4)
	}
}

func TestTheNextProcessKnowsWhichClientsAreAway(t *testing.T) {
	r := drainSessions(t)
	next := handOver(t, r.tracker, r.now)
	wantAway(t, next, 3)
	next.Arrived(served.Arrival{Key: 2, At: r.now, Upstream: "emqx", Endpoint: "b:1"})
	wantAway(t, next, 2)
}

func TestClientsAreForgottenSoonAfterTheirEndpointIsNoLongerWatched(t *testing.T) {
	r := drainSessions(t)
	r.tracker.Watch(nil, r.now.Add(time.Minute))
	wantAway(t, r.tracker, 3)
	r.tracker.Watch(nil, r.now.Add(time.Hour))
	wantAway(t, r.tracker, 0)
	if len(r.tracker.clients) != 0 || r.tracker.watchedClients != 0 {
		t.Errorf("%d clients and %d sessions are still followed", len(r.tracker.clients), r.tracker.watchedClients)
	}
}

func TestALaterDrainDoesNotInheritTheClosedConnections(t *testing.T) {
	r := drainSessions(t)
	if closed := r.tracker.Counts()[0].Closed; closed == 0 {
		t.Fatal("the drain has closed no connection")
	}
	r.tracker.Watch(nil, r.now.Add(time.Minute))
	if closed := r.tracker.Counts()[0].Closed; closed != 0 {
		t.Errorf("after the drain has ended, %d closed connections are still counted", closed)
	}
}

func TestTheNextProcessKeepsTheCountsOfADrain(t *testing.T) {
	var before Tracker
	now, from := time.Now(), Watched{Upstream: "emqx", Address: "a:1", Name: "node1"}
	before.Watch([]Watched{from}, now)
	before.trackClose(&served.Info{Key: 1, Upstream: "emqx", Endpoint: "a:1", Persistent: true}, nil, now)
	before.trackClose(&served.Info{Key: 2, Upstream: "emqx", Endpoint: "a:1", Opaque: true}, nil, now)
	before.watchedClients = maxWatchedClients // The next client is counted, but not followed.
	before.trackClose(&served.Info{Key: 3, Upstream: "emqx", Endpoint: "a:1", Persistent: true}, nil, now)
	before.countEndpointResult(from.Place, served.MoveResult{Outcome: served.Moved, Pause: time.Millisecond})
	before.countEndpointResult(from.Place, served.MoveResult{Reason: "suspended"})

	results := LiveStats{Moved: 1, Fallbacks: map[string]int{"suspended": 1}, Pauses: [pauseBuckets]int{1}, PauseSum: time.Millisecond, PauseMax: time.Millisecond}
	want := []Count{{Watched: from, Away: 2, Opaque: 1, Closed: 3, Results: &results}}
	if got := handOver(t, &before, now).Counts(); !reflect.DeepEqual(got, want) {
		t.Errorf("the counts are %+v, want %+v", got, want)
	}
}

// handOver returns the tracker of the next process.
func handOver(t *testing.T, before *Tracker, now time.Time) *Tracker {
	t.Helper()
	data, err := json.Marshal(before.Save())
	var saved SavedTracker
	if err != nil || json.Unmarshal(data, &saved) != nil {
		t.Fatalf("%s: %v", data, err)
	}
	var next Tracker
	next.Restore(saved, now)
	return &next
}
