package evict

import (
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/served"
)

// endingOnA is a cluster in which only a:1 is EMQX 6.
func endingOnA(c *conn) served.MoveResult {
	if c.transient && c.info.Endpoint == "a:1" {
		return served.MoveResult{Outcome: served.Ended, Reason: served.SessionEnded}
	}
	return accepted(c)
}

func (r *rig) connectTransient(address string, n int) {
	for _, c := range r.connect(address, n) {
		c.transient = true
	}
}

func TestOneAttemptShowsThatANodeEndsTransientSessions(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.goals = append(r.goals, drainOf("c:1", 0))
	r.conditions.Endpoints = append(r.conditions.Endpoints, intent.EndpointState{Place: r.goals[1].Place})
	r.connectTransient("a:1", 200)
	r.connect("a:1", 10)
	r.connectTransient("c:1", 100)
	r.runWithLogins(3*time.Second, 200*time.Millisecond, endingOnA)
	r.wantResults(110, map[string]int{served.SessionEnded: 200})
	if n, nodes := r.attempts(), r.NewEndingNodes(); n != 111 || !slices.Equal(nodes, []string{"a:1"}) || r.NewEndingNodes() != nil {
		t.Errorf("%d attempts have found %v", n, nodes)
	}
}

func TestANodeThatEndsSessionsIsRememberedUntilItMayHaveRestarted(t *testing.T) {
	first := newLiveRig(t, 0, endingOnA)
	first.conditions.Endpoints[0].Node = "node1"
	first.connectTransient("a:1", 1)
	first.run(time.Second)

	r := newLiveRig(t, 0, accepted) // The next process drains another endpoint of that node.
	r.RestoreEndingNodes(first.EndingNodes())
	r.goals[0] = drainOf("a:2", 0)
	node := &r.conditions.Endpoints[0]
	node.Place, node.Node = r.goals[0].Place, "node1"
	r.connectTransient("a:2", 5)
	r.run(time.Second)
	r.wantResults(0, map[string]int{served.SessionEnded: 5})

	node.Failing = true
	r.run(time.Second)
	node.Failing = false
	if _, ends := r.Origin(node.Place, r.now); !ends {
		t.Error("a dry run would promise live moves before an attempt has succeeded")
	}
	r.connectTransient("a:2", 5)
	r.run(time.Second)
	if r.wantResults(5, map[string]int{served.SessionEnded: 5}); len(r.EndingNodes()) > 0 {
		t.Error("the node is still thought to end sessions")
	}
}

func TestEachDrainFindsOutAnewWhetherItsNodeHandsOverTransientSessions(t *testing.T) {
	r := newLiveRig(t, 0, accepted)
	r.connectTransient("a:1", 1)
	r.run(time.Second)
	r.onMove = nil
	r.connectTransient("a:1", 100)
	if r.runWithLogins(time.Second, 0, endingOnA); r.attempts() != 2 {
		t.Errorf("%d attempts were made", r.attempts())
	}
}

func TestAStuckFirstAttemptDoesNotHoldUpTheOthers(t *testing.T) {
	r := newLiveRig(t, 0, nil)
	r.connectTransient("a:1", 100)
	r.run(100 * time.Millisecond)
	r.onMove = accepted
	r.run(2 * time.Second)
	r.wantResults(99, nil)
}

func TestClientsOfAHungNodeReconnectAfterTheFirstAttempts(t *testing.T) {
	r := newLiveRig(t, 5*time.Second, func(*conn) served.MoveResult {
		return served.MoveResult{Outcome: served.Ended, Reason: served.OldNodeSilent}
	})
	r.connect("a:1", 40)
	r.run(6 * time.Second)
	if r.wantOpen("a:1", 0); r.attempts() != minHarmfulFailures {
		t.Errorf("%d attempts were made", r.attempts())
	}
	r.run(hungFor)
	r.onMove = accepted
	r.connect("a:1", 1)
	r.run(time.Second)
	r.wantOpen("b:1", 1)
}
