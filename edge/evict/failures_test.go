package evict

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/served"
)

// failsAs returns the result of a move after which the client stays.
func failsAs(reason string) func(*conn) served.MoveResult {
	return func(*conn) served.MoveResult { return served.MoveResult{Reason: reason} }
}

func eachCause(t *testing.T, test func(t *testing.T, cause string)) {
	for _, cause := range []string{served.Unreachable, served.NoEndpoint, served.LocalLimit, served.MidPacket, served.SlowClient, "unknown"} {
		t.Run(cause, func(t *testing.T) { test(t, cause) })
	}
}

func (r *rig) wantPaused(why string) {
	r.t.Helper()
	if got := r.Evictions()[0].Paused; !strings.Contains(got, why) {
		r.t.Errorf("after %v it is paused for %q, want %q", r.now.Sub(r.began), got, why)
	}
}

func TestIfNobodyCanMoveADrainPausesUntilSomebodyCan(t *testing.T) {
	eachCause(t, func(t *testing.T, cause string) {
		r := newLiveRig(t, 10*time.Second, failsAs(cause))
		r.connect("a:1", 100)
		r.run(20 * time.Minute)
		r.wantOpen("a:1", 100)
		r.wantPaused(explain(cause))
		r.onMove = accepted
		r.run(lastRetry + 15*time.Second)
		r.wantNoDisconnect(100)
	})
}

func TestAClientThatFailsForMinutesWhileOthersMoveReconnects(t *testing.T) {
	eachCause(t, func(t *testing.T, cause string) {
		r := newLiveRig(t, 10*time.Second, nil)
		r.connect("a:1", 100)
		r.onMove = func(c *conn) served.MoveResult {
			failsForEver, failsTwice := c.info.Key%10 == 0, c.info.Key%10 == 1 && c.attempts <= 2
			if failsForEver || failsTwice {
				return failsAs(cause)(c)
			}
			return accepted(c)
		}
		r.run(maxFailing - time.Second)
		r.wantOpen("a:1", 10)
		if got := r.Evictions()[0].WaitsFor; !strings.Contains(got, "10 clients, because "+explain(cause)) {
			t.Errorf("it waits for %q", got)
		}
		r.run(lastRetry + 15*time.Second)
		r.wantResults(90, map[string]int{cause: 10})
	})
}

func TestAClientThatAllNodesRefuseReconnectsAfterASecondAttempt(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, refused)
	c := r.connect("a:1", 1)[0]
	r.run(firstRetry + time.Second)
	if r.wantResults(0, map[string]int{served.Refused: 1}); c.attempts != 2 || c.closedAt < firstRetry {
		t.Errorf("after %d attempts the client was closed at %v", c.attempts, c.closedAt)
	}
}

func TestAShortOutageOfAuthenticationDisconnectsNobody(t *testing.T) {
	r := newLiveRig(t, 20*time.Second, accepted)
	r.connect("a:1", 200)
	r.run(5 * time.Second)
	r.onMove = refused
	r.run(4 * time.Second)
	r.onMove = accepted
	r.run(20 * time.Second)
	r.wantNoDisconnect(200)
}

func TestALongOutageOfAuthenticationCostsOneTestClient(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, refused)
	r.connect("a:1", 200)
	for range 60 {
		r.run(10 * time.Second)
		r.arrive("")
	}
	r.wantOpen("a:1", 199)
	r.wantPaused("refuse the login")
	for _, c := range r.conns {
		if c.attempts > 14 {
			t.Fatalf("%s was tried %d times in 10 minutes", c.info.ClientID, c.attempts)
		}
	}
	r.onMove = accepted
	r.run(lastRetry + 15*time.Second)
	r.wantResults(199, map[string]int{served.Refused: 1})
}

func TestAFleetWhoseTokensHaveExpiredReconnects(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, refused)
	r.connect("a:1", 200)
	for range 30 {
		r.run(time.Second)
		r.arrive("b:1") // with a new token
	}
	r.wantResults(0, map[string]int{served.Refused: 200})
}

func TestALiveMoveEndsThePauseForRefusedClientsThatHaveGivenUp(t *testing.T) {
	r := newLiveRig(t, 100*time.Second, accepted)
	r.moveLive = false
	r.connect("a:1", 100)
	r.run(10 * time.Second)
	r.arrive("")
	r.run(time.Second)
	r.wantPaused("refuses most")
	r.moveLive = true
	r.run(trialInterval + 100*time.Second)
	r.wantOpen("a:1", 0)
}

func TestNobodyIsClosedBetweenAnEjectionAndTheGuardsNextLook(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, accepted)
	r.connect("a:1", 100)
	r.run(time.Second)
	r.broken["emqx"] = true
	r.Advance(r.now.Add(time.Second))
	r.broken["emqx"] = false
	r.run(15 * time.Second)
	r.wantNoDisconnect(100)
}

func TestAConnectionThatItsNodeHasClosedIsNeitherMovedNorAwaited(t *testing.T) {
	r := newLiveRig(t, 0, accepted)
	c := r.connect("a:1", 1)[0]
	c.info.Persistent, c.info.Orphaned = true, true
	r.run(time.Second)
	if r.wantOpen("a:1", 0); c.attempts > 0 || away(r.tracker) > 0 {
		t.Errorf("after %d attempts, %d clients are awaited", c.attempts, away(r.tracker))
	}
}
