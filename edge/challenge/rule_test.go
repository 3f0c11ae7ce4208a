package challenge_test

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
	"github.com/mqedge/mqedge/proxy/probe"
)

type responses = []probe.ChallengeResult

// withOpenNode runs a test in which the witness a keeps b withheld.
func withOpenNode(t *testing.T, test func(t *testing.T, s *site)) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.admit("a")
		s.wantWithheld("b")
		s.takeSent()
		test(t, s)
	})
}

func TestAnEndpointIsWithheldOnlyOnceAnotherHasAdmittedADeviceBetweenTwoRefusals(t *testing.T) {
	withSite(t, responses{refuses, accepts, accepts}, func(t *testing.T, s *site) {
		s.admit("b")
		time.Sleep(time.Hour)
		s.wantWithheld()
		s.admit("a")
		s.wantWithheld("b", "c")
		const want = "it accepts a wrong password, which a refuses"
		if got := s.Withheld()[[2]string{"emqx", "b"}]; got != want {
			t.Errorf("reason = %q, want %q", got, want)
		}
	})
}

func TestABackupIsNoWitness(t *testing.T) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.pool.Update([]balancer.Endpoint{{Addr: "a", Backup: true}, {Addr: "b"}})
		s.admit("a")
		time.Sleep(time.Hour)
		s.wantWithheld()
	})
}

func TestAWitnessThatBecomesABackupReleasesTheOthers(t *testing.T) {
	withOpenNode(t, func(t *testing.T, s *site) {
		s.pool.Update([]balancer.Endpoint{{Addr: "a", Backup: true}, {Addr: "b"}})
		time.Sleep(time.Second)
		s.wantWithheld()
	})
}

func TestANodeThatRefusesEverybodyForAWhileIsNoWitness(t *testing.T) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.set("a", accepts) // It has finished booting, and its hooks admit everybody.
		s.admit("a")
		s.wantWithheld()
		s.set("a", refuses) // It has lost its hook server.
		s.report(true)
		time.Sleep(time.Hour)
		s.wantWithheld()
	})
}

func TestALoginThatBeganBeforeTheRefusalProvesNothing(t *testing.T) {
	withSite(t, responses{accepts, accepts}, func(t *testing.T, s *site) {
		time.Sleep(time.Minute)
		s.set("a", refuses)
		s.report(true)
		s.admitAfter("a", time.Second)
		s.wantWithheld()
	})
}

func TestARefusalFromAnOutageOfAllHookServersIsNotUsedLater(t *testing.T) {
	withSite(t, responses{refuses, refuses}, func(t *testing.T, s *site) {
		s.admit("a") // The hook servers are back, and admit everybody. Later, a loses its hook server while b restarts.
		time.Sleep(time.Hour)
		s.restart("b", accepts)
		time.Sleep(time.Hour)
		s.wantWithheld()
	})
}

func TestARefusalAfterTheHookHasTimedOutCompletesNoProof(t *testing.T) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.takeSent()
		s.slowDown("a", 5*time.Second) // Its hook server answers for the devices, but not in time for the challenge.
		for range 120 {
			s.admit("a")
		}
		s.wantWithheld()
		if sent := strings.Count(s.takeSent(), "a"); sent > 7 {
			t.Errorf("failed logins in two minutes = %d, want at most 7", sent)
		}
		s.slowDown("a", 3*time.Second)
		time.Sleep(time.Minute)
		s.admit("a")
		time.Sleep(3 * time.Second)
		s.wantWithheld("b")
	})
}

func TestAFullNodeIsNoWitness(t *testing.T) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.set("a", unanswered)
		s.admit("a")
		s.set("a", refuses)
		time.Sleep(time.Hour)
		s.wantWithheld()
	})
}

func TestAnOldAcceptanceWithholdsNothingWhileTheNewResultIsOnItsWay(t *testing.T) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.set("b", refuses)
		s.slowDown("b", 3*time.Second)
		s.admit("a")
		s.wantWithheld()
		time.Sleep(time.Minute)
		s.wantWithheld()
	})
}

func TestAWithheldEndpointReturns(t *testing.T) {
	for name, change := range map[string]func(*site){
		"when it refuses":             func(s *site) { s.set("b", refuses) },
		"when the witness accepts":    func(s *site) { s.set("a", accepts) },
		"when the witness is removed": func(s *site) { s.hasEndpoints("b", "c") },
		"when the hook is removed":    func(s *site) { s.Observe(challenge.Hooks{}) },
		"when the policy becomes use": func(s *site) { s.Configure(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			withOpenNode(t, func(t *testing.T, s *site) {
				change(s)
				time.Sleep(3 * time.Second)
				s.wantWithheld()
			})
		})
	}
}

func TestAWithheldEndpointStaysWithheldWhileEitherEndpointGivesNoClearResult(t *testing.T) {
	for _, addr := range []string{"a", "b"} {
		for _, response := range (responses{unanswered, unsuitable}) {
			withOpenNode(t, func(t *testing.T, s *site) {
				s.set(addr, response)
				time.Sleep(time.Hour)
				s.wantWithheld("b")
			})
		}
	}
}

func TestAWithheldEndpointIsTheLastResortUnlessThePolicyRefusesIt(t *testing.T) {
	withOpenNode(t, func(t *testing.T, s *site) {
		defer s.failHealthCheck("a")()
		s.wantWithheld()
		s.configure(balancer.Always)
		s.wantWithheld("b")
	})
}

func TestAnUpgradeKeepsAnEndpointWithheld(t *testing.T) {
	withOpenNode(t, func(t *testing.T, s *site) {
		s.upgrade()
		s.wantWithheld("b")
		s.set("b", refuses)
		time.Sleep(3 * time.Second)
		s.wantWithheld()
	})
}

func TestAProofBeginsAgainAfterAnUpgrade(t *testing.T) {
	withSite(t, responses{refuses, accepts}, func(t *testing.T, s *site) {
		s.upgrade()
		s.admit("a")
		s.wantWithheld("b")
	})
}

// configurationChanges are the changes of the file after which the endpoints a and b still lead to the same brokers.
func configurationChanges() map[string]func(*site) {
	return map[string]func(*site){
		"node keys": (*site).nameNodes,
		"a rename":  (*site).rename,
		"a rename with slow discovery": func(s *site) {
			s.name, s.pool = "brokers", balancer.New("brokers", balancer.Options{})
			s.configure(balancer.WhileOthersAreUp)
			time.Sleep(time.Second)
			s.hasEndpoints("a", "b")
		},
		"a rename in an upgrade": func(s *site) {
			s.name = "brokers"
			s.upgrade()
		},
	}
}

func TestAChangedFileKeepsAnEndpointWithheldUntilItRefuses(t *testing.T) {
	for name, change := range configurationChanges() {
		t.Run(name, func(t *testing.T) {
			withOpenNode(t, func(t *testing.T, s *site) {
				s.slowDown("b", 2*time.Second)
				change(s)
				s.wantWithheld("b")
				time.Sleep(time.Hour)
				s.wantWithheld("b")
				s.set("b", refuses)
				s.report(false)
				time.Sleep(10 * time.Second)
				s.wantWithheld()
			})
		})
	}
}

func TestAChangedFileChallengesTheEndpointsAgain(t *testing.T) {
	for name, change := range configurationChanges() {
		t.Run(name, func(t *testing.T) {
			withSite(t, responses{refuses, refuses}, func(t *testing.T, s *site) {
				s.takeSent()
				change(s)
				s.wantSent("ab")
			})
			withOpenNode(t, func(t *testing.T, s *site) {
				time.Sleep(time.Hour) // The repetitions have become rare.
				s.set("b", refuses)   // A healthy node has got the address.
				change(s)
				s.wantWithheld()
			})
		})
	}
}

// The findings of several upstreams can contradict each other, so an upstream may inherit a withheld endpoint without its witness.
func TestAnInheritedEndpointIsNotWithheldWithoutAWitness(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		s.stop()
		s.start(challenge.State{"former": {"b": {Accepts: true, Withheld: true}}})
		if got := s.Withheld(); len(got) > 0 {
			t.Errorf("withheld endpoints = %v, want none", got)
		}
	})
}
