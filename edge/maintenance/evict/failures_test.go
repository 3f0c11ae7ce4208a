package evict

import (
	"math/rand/v2"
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
	for _, cause := range []string{served.Unreachable, served.NoEndpoint, served.LocalLimit, served.MidPacket, served.SlowClient, served.OldNodeSilent, "unknown"} {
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
		r.run(maxRetryDelay + 15*time.Second)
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
		r.run(maxFailingTime - time.Second)
		r.wantOpen("a:1", 10)
		if got := r.Evictions()[0].WaitsFor; !strings.Contains(got, "10 clients, because "+explain(cause)) {
			t.Errorf("it waits for %q", got)
		}
		r.run(maxRetryDelay + 15*time.Second)
		r.wantResults(90, map[string]int{cause: 10})
	})
}

func TestAClientThatAllNodesRefuseReconnectsAfterThreeAttempts(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, refused)
	c := r.connect("a:1", 1)[0]
	r.run(3*minRetryDelay + time.Second)
	if r.wantResults(0, map[string]int{served.Refused: 1}); c.attempts != maxRejections {
		t.Errorf("after %d attempts the client was closed at %v", c.attempts, c.closedAt)
	}
}

func TestAShortOutageOfAuthenticationDisconnectsNobody(t *testing.T) {
	r := newLiveRig(t, 20*time.Second, accepted)
	r.connect("a:1", 200)
	r.run(5 * time.Second)
	r.onMove = refused
	r.run(reconnectTrialAfter - time.Second)
	r.onMove = accepted
	r.run(time.Minute)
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
	r.run(maxRetryDelay + 15*time.Second)
	r.wantResults(199, map[string]int{served.Refused: 1})
}

func TestAFleetWhoseTokensHaveExpiredReconnects(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, refused)
	r.connect("a:1", 200)
	for range 45 {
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

// stuckRig returns a drain of 200 clients that has been paused for longer than a single client may fail.
func stuckRig(t *testing.T) *rig {
	r := newLiveRig(t, 100*time.Second, failsAs(served.Unreachable))
	r.connect("a:1", 200)
	r.run(maxFailingTime + time.Minute)
	r.wantPaused("no other node can be reached")
	return r
}

func TestAPauseBecauseNobodyCanMoveKeepsTheRemainingTime(t *testing.T) {
	if got := stuckRig(t).Evictions()[0].Remaining; got < 90*time.Second {
		t.Errorf("%v are left", got)
	}
}

func TestRepeatingTheCommandDuringAnOutageDisconnectsNobody(t *testing.T) {
	r := stuckRig(t)
	r.goals[0].ID += " again"
	r.run(10 * time.Minute)
	r.wantOpen("a:1", 200)
}

func TestOneSuccessInAnOutageDoesNotBlameTheOthers(t *testing.T) {
	r := stuckRig(t)
	r.onMove = func(c *conn) served.MoveResult {
		r.onMove = failsAs(served.Unreachable)
		return accepted(c)
	}
	r.run(10 * time.Minute)
	r.wantOpen("a:1", 199)
	r.wantResults(1, nil)
}

func TestALoginFromBeforeAnOutageDoesNotBlameItsVictims(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, nil)
	all := r.connect("a:1", 200)
	r.run(100 * time.Millisecond)
	r.onMove = refused
	r.run(2 * time.Second)
	for _, c := range all {
		if c.done != nil {
			c.finish(accepted(c))
		}
	}
	r.run(20 * time.Second)
	r.wantResults(1, map[string]int{served.Refused: 1}) // the test client
}

func TestASlowDrainWaitsForOtherClientsBeforeItBlamesOne(t *testing.T) {
	r := newLiveRig(t, 10*time.Minute, refused)
	r.connect("a:1", 100)
	r.run(45 * time.Second)
	r.wantPaused("refuse the login")
	r.wantResults(0, map[string]int{served.Refused: 1}) // the test client
}

func TestClientsThatReturnToAnotherUpstreamProveNothing(t *testing.T) {
	r := newLiveRig(t, 10*time.Second, refused)
	r.goals = append(r.goals, drainOf("c:1", 20*time.Second))
	r.connect("a:1", 200)
	others := r.connect("c:1", 200)
	for _, c := range others {
		c.destination = "green"
	}
	for range 25 {
		r.run(time.Second)
		for _, c := range others {
			r.tracker.Arrived(served.Arrival{Key: c.info.Key, At: r.now, Upstream: "green", Endpoint: "d:1"})
		}
	}
	r.wantOpen("a:1", 199)
}

func TestTheLastMovesOfADrainAreWhatItWaitsFor(t *testing.T) {
	r := newLiveRig(t, time.Second, nil)
	r.connect("a:1", 20)
	r.run(time.Minute)
	if got := r.Evictions()[0].WaitsFor; got != "20 logins, the slowest for 59.9s" {
		t.Errorf("it waits for %q", got)
	}
}

func TestClientsWithExpiredTokensThatKeepTryingDoNotPauseTheOthers(t *testing.T) {
	r := newLiveRig(t, time.Minute, func(c *conn) served.MoveResult {
		if c.info.Key%25 == 0 {
			return refused(c)
		}
		return accepted(c)
	})
	r.connect("a:1", 1000)
	for range 40 {
		r.run(2 * time.Second)
		r.arrive("")
	}
	r.wantResults(960, map[string]int{served.Refused: 40})
}

func TestIntermittentRefusalsDisconnectNobody(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, refuses := range map[string]func(time.Duration) bool{
		"a third of all logins": func(time.Duration) bool { return random.IntN(3) == 0 },
		"3 s of every 7 s":      func(d time.Duration) bool { return d%(7*time.Second) < 3*time.Second },
		"a short recovery": func(d time.Duration) bool {
			recovered := d > 3*time.Second && d < 4500*time.Millisecond
			return d < 18*time.Second && !recovered
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLiveRig(t, 30*time.Second, nil)
			r.onMove = func(c *conn) served.MoveResult {
				if refuses(r.now.Sub(r.began)) && c.attempts <= 5 { // One that fails for minutes would reconnect.
					return refused(c)
				}
				return accepted(c)
			}
			r.connect("a:1", 200)
			r.run(maxFailingTime)
			r.wantNoDisconnect(200)
		})
	}
}

func TestAClientThatFailedWhileOthersMovedStaysDuringALaterOutage(t *testing.T) {
	r := newLiveRig(t, 40*time.Second, failsAs(served.Unreachable))
	r.connect("a:1", 40)
	r.run(2 * time.Second)
	r.onMove = accepted
	r.run(2 * time.Second)
	r.onMove = failsAs(served.Unreachable)
	r.run(10 * time.Minute)
	r.wantOpen("a:1", 38)
	r.onMove = accepted
	r.run(2 * maxRetryDelay)
	r.wantNoDisconnect(40)
}
