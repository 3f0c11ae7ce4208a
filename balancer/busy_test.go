package balancer_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// failInEveryWay lets clients, probes, checks and the report of another edge fail at B for a minute. B accepts one client in each second
// of the first accepting ones. It returns when B was first seen out of use, or 0.
func failInEveryWay(t *testing.T, p *balancer.Pool, asked *prober, err error, accepting time.Duration) time.Duration {
	ctx, cancel := context.WithCancel(t.Context())
	var checking sync.WaitGroup
	defer checking.Wait()
	defer cancel()
	asked.answer("B", err)
	checking.Go(func() { p.Check(ctx, balancer.CheckOptions{Prober: asked, Interval: time.Second}) })
	for passed := time.Second; passed <= time.Minute; passed += time.Second {
		if passed <= accepting {
			l := takeAt(t, p, "B")
			l.LoginAccepted(0)
			l.Done(balancer.Served)
		}
		leases := make([]balancer.Lease, 7)
		for i := range leases {
			leases[i] = takeAt(t, p, "B")
		}
		leases[0].DoneError(balancer.Unserved, err)
		leases[1].DoneError(balancer.ConnectFailed, err)
		for client := 2; client < len(leases); client++ {
			leases[client].RefusedTo(balancer.Key(client), err)
		}
		p.Corroborate("B", err)
		synctest.Sleep(time.Second)
		if !status(t, p, "B").Up {
			return passed
		}
	}
	return 0
}

func TestAnEndpointThatClosesSomeConnectionsAndAcceptsOthersIsOnlyBusy(t *testing.T) {
	for situation, c := range map[string]struct {
		err                error
		accepting, wantOut time.Duration
	}{
		"it limits its rate":          {balancer.ErrUnanswered, time.Hour, 0},
		"it stops accepting":          {balancer.ErrUnanswered, 20 * time.Second, 21*time.Second + failTimeout},
		"it has never accepted":       {balancer.ErrUnanswered, 0, time.Second},
		"it fails in a different way": {errProbe, time.Hour, time.Second},
	} {
		t.Run(situation, func(t *testing.T) {
			verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
				if out := failInEveryWay(t, p, asked, c.err, c.accepting); out != c.wantOut {
					t.Errorf("it is out of use after %v, want %v", out, c.wantOut)
				}
			})
		})
	}
}

// A connection that stayed in the count would make least_conn avoid the endpoint for good, and would use up its max_connections.
func TestAConnectionThatABusyEndpointHasClosedIsNoLongerCounted(t *testing.T) {
	inBubble(t, func(t *testing.T, p *balancer.Pool) {
		time.Sleep(time.Second)
		accepted := takeAt(t, p, "B")
		accepted.LoginAccepted(0) // From now on, a close without a response means that B is busy.
		defer accepted.Done(balancer.Served)

		for _, outcome := range []balancer.Outcome{balancer.Unserved, balancer.ConnectFailed, balancer.Refused} {
			closed := takeAt(t, p, "B")
			closed.DoneError(outcome, balancer.ErrUnanswered)
			if e := status(t, p, "B"); e.Connections != 1 || !e.Up {
				t.Errorf("after the outcome %v, B has %d connections and is up: %v; want 1 and true", outcome, e.Connections, e.Up)
			}
		}
	})
}

func TestASlowLoginEndsOnlyAnEjectionForUnansweredCloses(t *testing.T) {
	for situation, c := range map[string]struct {
		err          error
		otherPort    bool
		staysEjected bool
	}{
		"it limits its rate":            {err: balancer.ErrUnanswered},
		"it has stopped":                {err: errProbe, staysEjected: true},
		"only its WebSocket port works": {err: balancer.ErrUnanswered, otherPort: true, staysEjected: true},
	} {
		t.Run(situation, func(t *testing.T) {
			inBubble(t, func(t *testing.T, p *balancer.Pool) {
				slow := takeAt(t, p, "B")
				if c.otherPort {
					slow.UseOtherPort()
				}
				failAt(t, p, "B", 3, c.err)
				mustBeEjected(t, p, "B", true)
				slow.LoginAccepted(0)
				slow.Done(balancer.Served)
				mustBeEjected(t, p, "B", c.staysEjected)
			})
		})
	}
}

func TestALongFailTimeoutDoesNotLetADeadEndpointPassAsBusy(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		p.Configure(balancer.Options{MaxFails: 3, FailTimeout: time.Hour})
		if out := failInEveryWay(t, p, asked, balancer.ErrUnanswered, 2*time.Second); out != 13*time.Second {
			t.Errorf("it is out of use after %v", out)
		}
	})
}

func TestSimulatedClosesAreShownOnlyIfTheyAreManyLastingAndTheEndpointsFault(t *testing.T) {
	for situation, c := range map[string]struct {
		percent, seconds int
		outcome          balancer.Outcome
		shown            bool
	}{
		"a broken node":                  {90, 60, balancer.Refused, true},
		"a short storm":                  {90, 20, balancer.Refused, false},
		"rare closes":                    {2, 60, balancer.Refused, false},
		"clients that every node closes": {50, 60, balancer.Unserved, false},
	} {
		t.Run(situation, func(t *testing.T) {
			eachSeed(t, func(t *testing.T, random *rand.Rand) {
				p := newPool(balancer.Options{MaxFails: 3}, endpoints(1, 1))
				shown := false
				for i := range 900 {
					time.Sleep(100 * time.Millisecond)
					l := takeAt(t, p, "B")
					faulty := i > 0 && i < 10*c.seconds
					if faulty && random.IntN(100) < c.percent {
						l.DoneError(c.outcome, balancer.ErrUnanswered)
					} else {
						l.LoginAccepted(0)
					}
					shown = shown || status(t, p, "B").BusyFor >= 30*time.Second
				}
				if e := status(t, p, "B"); shown != c.shown || e.BusyFor != 0 || !e.Up {
					t.Errorf("shown: %v, want %v; in the end it is %+v", shown, c.shown, e)
				}
			})
		})
	}
}

func TestTheProbeThatRestoresAnEndpointExcusesClosesForAMoment(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, _ *prober) {
		closeClients := func() {
			for range 3 {
				l := takeAt(t, p, "B")
				l.DoneError(balancer.Refused, balancer.ErrUnanswered)
			}
		}
		closeClients()
		mustBeEjected(t, p, "B", true)
		synctest.Sleep(failTimeout)
		closeClients()
		mustBeEjected(t, p, "B", false)
		time.Sleep(2 * time.Second)
		closeClients()
		mustBeEjected(t, p, "B", true)
	})
}
