package challenge_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
)

func withBackup(addr string) func(*site) { return func(s *site) { s.backup = addr } }

func withGossipDelay(d time.Duration) func(*site) { return func(s *site) { s.gossipDelay = d } }

func TestOnlyASightingGuardsAnUpstream(t *testing.T) {
	for name, test := range map[string]struct {
		nodes           []behaviour
		used, withFault string
	}{
		"a node without hooks":              {[]behaviour{healthy, open, healthy}, "a c", "b"},
		"a site that admits everybody":      {[]behaviour{open, open}, "a b", ""},
		"a refusal without a sighting":      {[]behaviour{refuses, open}, "a b", ""},
		"a node with its own passwords":     {[]behaviour{healthy, refuses}, "a b", ""},
		"a node that cannot be challenged":  {[]behaviour{healthy, bansTheEdge}, "a b", ""},
		"a node that gives no response yet": {[]behaviour{healthy, booting}, "a", ""},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, test.nodes, func(_ *testing.T, s *site) {
				s.wantClientsAt(test.used)
				s.wantFailures(test.withFault)
			})
		})
	}
}

func TestAKilledNodeGetsNoClientsUntilItCallsItsHooksAgain(t *testing.T) {
	for name, afterBoot := range map[string]behaviour{"fails open": open, "fails closed": refuses} {
		t.Run(name, func(t *testing.T) {
			withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
				s.set(booting, "b")
				s.hangUp("b")
				s.wantClientsAt("a")
				for _, phase := range []behaviour{booting, open, afterBoot} {
					s.set(phase, "b")
					for range 100 {
						synctest.Sleep(100 * time.Millisecond)
						s.wantClientsAt("a")
					}
				}
				s.wantFailures("b")
				s.load("b")
				s.wantClientsAt("a b")
				s.wantFailures("")
			})
		})
	}
}

func TestANodeThatAdmitsEverybodyOnlyWhileItBootsIsNoProblem(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.set(open, "b")
		s.hangUp("b")
		synctest.Sleep(2 * time.Second)
		s.wantClientsAt("a")
		s.wantFailures("")
	})
}

func TestANodeThatAdmitsEverybodyOnlyWhileItStopsIsNoProblem(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.set(open, "b")
		s.hangUp("b")
		s.set(booting, "b")
		synctest.Sleep(time.Minute)
		s.wantClientsAt("a")
		s.wantFailures("")
	})
}

func TestANewOrReturnedEndpointGetsNoClientBeforeItsChallenge(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(t *testing.T, s *site) {
		s.set(open, "c")
		s.hasEndpoints("a", "b", "c")
		s.wantClientsAt("a b")

		s.set(refuses, "b") // Its container is withdrawn, and returns without hooks.
		s.hasEndpoints("a")
		synctest.Sleep(10 * time.Minute)
		s.hasEndpoints("a", "b")
		s.wantClientsAt("a")
		synctest.Sleep(time.Minute)
		s.wantClientsAt("a")

		s.hasEndpoints("a") // Much later, a node with its own passwords gets the address.
		synctest.Sleep(2 * time.Hour)
		s.hasEndpoints("a", "b")
		synctest.Sleep(time.Second)
		s.wantClientsAt("a b")
	})
}

func TestAnEndpointThatWasDownIsChallengedBeforeItGetsClients(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(t *testing.T, s *site) {
		s.set(booting, "b")
		s.goDown("b")
		if reason := s.pool.Status().Endpoints[1].Reason; strings.Contains(reason, "hooks") {
			t.Errorf("reason while the endpoint is down = %q, want only its failure", reason)
		}
		s.set(open, "b")
		go s.pool.Verify(t.Context(), answering{})
		for range 300 {
			synctest.Sleep(100 * time.Millisecond)
			s.wantClientsAt("a")
		}
		s.wantFailures("b")
	})
}

func TestAnEndpointThatReturnsWithoutHooksGetsNoClientsWhileAllCountAsDown(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.set(booting, "a", "b")
		s.goDown("a")
		s.goDown("b")
		synctest.Sleep(time.Minute)
		s.wantClientsAt("a b") // The pool tries them for want of a better endpoint.
		s.set(open, "a")
		synctest.Sleep(2 * time.Second)
		s.wantClientsAt("b")
	})
}

// answering is a probe that always passes.
type answering struct{}

func (answering) Probe(context.Context, string) error { return nil }

func TestTheOnlyNodeGetsNoClientsAfterAPowerCutUnlessThePolicyIsAvoid(t *testing.T) {
	for holds, want := range map[balancer.Firmness]string{balancer.Always: "", balancer.WhileOthersAreUp: "a"} {
		withSite(t, []behaviour{healthy}, func(_ *testing.T, s *site) {
			s.stop()
			synctest.Sleep(100 * 24 * time.Hour)
			s.set(open, "a")
			s.holds, s.hooks = holds, challenge.Hooks{} // The reports have expired.
			s.restartEdge()
			s.FirstRound()
			s.wantClientsAt(want)
			synctest.Sleep(5 * time.Second)
			s.wantFailures("a")
		})
	}
}

func TestANodeThatWaitsForTheStartingRelayIsNotWithheld(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.set(hangs, "b")
		s.restartEdge()
		s.FirstRound()
		s.wantClientsAt("a b")
		s.takeSent()
		s.set(healthy, "b")
		synctest.Sleep(time.Minute)
		s.wantSent(map[string]int{"b": 1})
	})
}

func TestARestartOrARenamedUpstreamChangesNoVerdict(t *testing.T) {
	withSite(t, []behaviour{healthy, open, healthy}, func(_ *testing.T, s *site) {
		s.restartEdge()
		s.wantClientsAt("a c")
		s.name = "brokers"
		s.newPool()
		s.wantClientsAt("a c")
	})
}

// Only 021041bf needs this test.
func TestAnEndpointThatThePreviousReleaseWithholdsStaysWithheld(t *testing.T) {
	withSite(t, []behaviour{refuses, open}, func(_ *testing.T, s *site) {
		s.stop()
		s.start(challenge.FormerState{"emqx": {"a": {}, "b": {Withheld: true}}})
		s.wantClientsAt("a")
	})
}

func TestSlowGossipWithholdsNoNodeThatIsInService(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.hangUp("b")
		for range 100 {
			synctest.Sleep(100 * time.Millisecond)
			s.wantClientsAt("a b")
			s.wantFailures("")
		}
	}, withGossipDelay(3*time.Second))
}

func TestLostGossipSendsClientsNeitherToOneNodeNorToTheBackup(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy, open}, func(t *testing.T, s *site) {
		s.set(refuses, "a", "b")
		s.hangUp("b")
		synctest.Sleep(10 * time.Second)
		s.wantClientsAt("a b")
		s.wantFailures("a b")
		if !s.pool.Takes() {
			t.Error("the pool takes no clients of a drain")
		}
		s.set(healthy, "a", "b")
		synctest.Sleep(time.Minute)
		s.wantFailures("")
	}, withBackup("c"))
}

func TestAnOldSightingDoesNotOutweighANodeWhoseGossipIsLost(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.set(refuses, "b")
		s.hangUp("b")
		synctest.Sleep(5 * time.Minute)
		s.wantClientsAt("a")
		s.set(refuses, "a") // Its sidecar has crashed.
		synctest.Sleep(time.Minute)
		s.wantClientsAt("a b")
	})
}

func TestTheFirstNodeWithHooksGuardsItsUpstreamOnlyOnceItIsEnabled(t *testing.T) {
	withSite(t, []behaviour{open, open}, func(_ *testing.T, s *site) {
		s.pool.SetDrains(func(addr, _, _ string) (string, bool) { return "drained", addr == "a" })
		s.load("a")
		synctest.Sleep(time.Minute)
		s.wantClientsAt("b")
		s.pool.SetDrains(nil)
		synctest.Sleep(time.Second)
		s.wantClientsAt("a")
	})
}

func TestAGuardReturnsIfTheHooksOnlySeemedToBeRemoved(t *testing.T) {
	withSite(t, []behaviour{healthy, open}, func(_ *testing.T, s *site) {
		s.Observe(challenge.Hooks{Authorize: true, Removed: true}) // The latest report is from the relay of a second exhook entry.
		synctest.Sleep(time.Minute)
		s.Observe(s.hooks)
		synctest.Sleep(time.Second)
		s.wantClientsAt("a")
	})
}

func TestBackupsAreGuardedSeparately(t *testing.T) {
	withSite(t, []behaviour{healthy, open}, func(_ *testing.T, s *site) {
		s.set(open, "a")
		s.hangUp("a")
		s.wantClientsAt("b")
	}, withBackup("b"))
	withSite(t, []behaviour{open, healthy}, func(_ *testing.T, s *site) {
		s.wantClientsAt("a")
		s.set(open, "b")
		s.hangUp("b")
		synctest.Sleep(time.Minute)
		s.wantFailures("b")
	}, withBackup("b"))
}

func TestExemptingAnUpstreamOrRemovingTheHooksEndsTheGuard(t *testing.T) {
	for name, end := range map[string]func(*site){
		"without_hooks: use": func(s *site) {
			s.Configure(challenge.Config{Exempt: []*balancer.Pool{s.pool}})
			s.configure()
		},
		"hooks removed": func(s *site) { s.Observe(challenge.Hooks{Removed: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, []behaviour{healthy, open}, func(_ *testing.T, s *site) {
				s.set(open, "a")
				end(s)
				synctest.Sleep(time.Second)
				s.wantClientsAt("a b")
				s.restartEdge()
				synctest.Sleep(time.Minute)
				s.wantClientsAt("a b")
			})
		})
	}
}

// Only 021041bf needs this test.
func TestANodeWithAnOldRelayMayAcceptTheChallengeUntilThatRelayIsUpgraded(t *testing.T) {
	reports := map[challenge.Node]challenge.Report{nodeAt("b"): {}}
	oldRelay := func(s *site) {
		s.hooks.Reports, s.hooks.OldRelays = reports, map[challenge.Node]bool{nodeAt("b"): true}
	}
	withSite(t, []behaviour{healthy, open, open}, func(_ *testing.T, s *site) { // The hook server admits guests, and c has no hooks.
		s.wantClientsAt("a b c")
		s.set(healthy, "b")
		s.Observe(challenge.Hooks{Authenticate: true, Reports: reports})
		synctest.Wait()
		s.wantClientsAt("a b")
	}, oldRelay, withGossipDelay(time.Second))
}

func TestAnAuthorizationHookNamesTheNodeButGuardsNothing(t *testing.T) {
	withSite(t, []behaviour{authorizes, open}, func(t *testing.T, s *site) {
		s.wantClientsAt("a b")
		if got := s.records.NodeAt("a", time.Now()); got != nodeAt("a") {
			t.Errorf("node at a = %v, want %v", got, nodeAt("a"))
		}
	}, func(s *site) { s.hooks = challenge.Hooks{Authorize: true, Removed: true} })
}

func TestAFailedChallengeCastsDoubtOnTheNode(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(t *testing.T, s *site) {
		s.set(open, "b")
		s.restartEdge()
		synctest.Sleep(time.Second)
		if a, b := s.records.DoubtedAt(nodeAt("a"), time.Now()), s.records.DoubtedAt(nodeAt("b"), time.Now()); !a.IsZero() || b.IsZero() {
			t.Errorf("a was doubted at %v and b at %v, want only b", a, b)
		}
	})
}
