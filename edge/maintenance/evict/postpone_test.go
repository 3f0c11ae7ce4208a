package evict

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// keepSubscribing runs the rig while these clients subscribe once a second.
func (r *rig) keepSubscribing(d time.Duration, conns []*conn) {
	for range d / time.Second {
		for _, c := range conns {
			c.subscribed = r.now
		}
		r.run(time.Second)
	}
}

func TestALiveMoveWaitsAfterASubscribeWhileOtherClientsGoFirst(t *testing.T) {
	r := newLiveRig(t, 0, accepted)
	conns := r.connect("a:1", 30)
	r.keepSubscribing(time.Second, conns[:20])
	r.run(served.RetainedTime - time.Second)
	r.wantResults(10, nil)
	if s := r.Evictions()[0]; s.Paused != "" || !strings.HasPrefix(s.WaitsFor, "20 clients to receive retained messages") {
		t.Errorf("the drain is paused for %q and waits for %q, want it to wait for 20 clients", s.Paused, s.WaitsFor)
	}
	r.run(time.Second)
	r.wantResults(30, nil)
}

func TestAClientThatKeepsSubscribingMovesLiveInTheEnd(t *testing.T) {
	r := newLiveRig(t, 0, accepted)
	conns := r.connect("a:1", 10)
	r.keepSubscribing(maxPostponement, conns)
	r.wantResults(0, nil)
	r.keepSubscribing(time.Second, conns)
	r.wantResults(10, nil)
}

func TestAPostponementCostsNoLiveMoveFromANodeThatIsAboutToStop(t *testing.T) {
	for _, over := range []time.Duration{0, 4 * time.Second, time.Minute} {
		r := newLiveRig(t, over, accepted)
		r.goals[0].Overtime = withdrawalOvertime
		r.keepSubscribing(over+withdrawalOvertime, r.connect("a:1", 10))
		r.wantResults(10, nil)
	}
}

func TestAMoveThatStopsForASubscribeIsNoFailure(t *testing.T) {
	r := newLiveRig(t, 0, func(c *conn) served.MoveResult {
		if c.attempts > 1 {
			return accepted(c)
		}
		c.subscribed = c.rig.now
		return served.MoveResult{Reason: served.JustSubscribed}
	})
	r.connect("a:1", 10)
	r.run(served.RetainedTime)
	r.wantResults(0, nil)
	if len(r.live.failed) > 0 {
		t.Errorf("%d clients count as failed, want none", len(r.live.failed))
	}
	r.run(time.Second)
	r.wantResults(10, nil)
}

func TestASubscribeDoesNotPostponeAReconnect(t *testing.T) {
	r := newLiveRig(t, 0, accepted)
	conns := r.connect("a:1", 1)
	conns[0].obstacle = "clean_session"
	r.keepSubscribing(time.Second, conns)
	r.wantOpen("a:1", 0)
}
