package challenge_test

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
)

func TestAHealthySiteGetsOneChallengeForEachEndpointThatIsNewOrHasReturned(t *testing.T) {
	withSite(t, responses{refuses, refuses}, func(t *testing.T, s *site) {
		s.wantSent("ab")
		s.admit("a")
		s.report(false)
		s.configure(balancer.Always)
		s.upgrade()
		time.Sleep(24 * time.Hour)
		s.wantSent("")

		s.restart("b", refuses)
		s.wantSent("b")
		s.set("c", refuses)
		s.hasEndpoints("a", "b", "c")
		s.wantSent("c")
		s.pool.SetDrains(func(addr, _, _ string) (string, bool) { return "drained", addr == "a" })
		time.Sleep(time.Second)
		s.pool.SetDrains(nil)
		time.Sleep(time.Hour)
		s.wantSent("a")
	})
}

func TestNothingIsChallengedWithoutAnAuthenticationHookOrWithoutVisibleLogins(t *testing.T) {
	for name, change := range map[string]func(*site){
		"no hook": func(s *site) { s.Observe(challenge.Hooks{}) },
		"protocol tcp": func(s *site) {
			s.Configure(map[string]challenge.Upstream{"emqx": {Pool: s.pool, Send: s.send, OnlyOnDemand: true}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, responses{refuses, refuses}, func(t *testing.T, s *site) {
				s.takeSent()
				change(s)
				s.restart("b", accepts)
				time.Sleep(time.Hour)
				s.wantSent("")
				if got := s.Send(t.Context(), "emqx", "b"); got != accepts {
					t.Errorf("result for a command = %q, want %q", got, accepts)
				}
			})
		})
	}
}

func TestAReportOfMissingHooksChallengesEveryEndpointOnce(t *testing.T) {
	withSite(t, responses{refuses, refuses}, func(t *testing.T, s *site) {
		s.takeSent()
		s.report(true)
		s.wantSent("ab")
		time.Sleep(24 * time.Hour)
		s.wantSent("")
	})
}

func TestLoadsThatKeepFailingAreFollowedByChallengesWithABackoff(t *testing.T) {
	withSite(t, responses{refuses, refuses}, func(t *testing.T, s *site) {
		s.takeSent()
		for range 25 { // The node fails closed, and has auto_reconnect = 2s.
			s.report(true)
			time.Sleep(2 * time.Second)
		}
		s.wantSent("aaaaabbbbb") // They come after 0, 2, 6, 14 and 30 s.
	})
}

func TestTheRepetitionsForAWithheldEndpointBecomeRareUntilANodeLoadsItsHooks(t *testing.T) {
	withOpenNode(t, func(t *testing.T, s *site) {
		time.Sleep(time.Hour)
		s.takeSent()
		time.Sleep(time.Hour)
		sent := s.takeSent()
		if a, b := strings.Count(sent, "a"), strings.Count(sent, "b"); a != b || a < 11 || a > 12 {
			t.Errorf("challenges in an hour = %d and %d, want one every five minutes for both endpoints", a, b)
		}
		s.report(false)
		s.set("b", refuses) // EMQX installs the hooks only after it has loaded them.
		time.Sleep(3 * time.Second)
		s.wantWithheld()
	})
}

func TestTheFirstNodeThatLoadsItsHooksBecomesAWitness(t *testing.T) {
	withSite(t, responses{accepts, accepts}, func(t *testing.T, s *site) {
		time.Sleep(time.Minute)
		s.report(false)
		s.set("a", refuses)
		time.Sleep(3 * time.Second)
		s.admit("a")
		s.wantWithheld("b")
	})
}

func TestOnlyAChallengeWithoutAnAnswerIsSentAgain(t *testing.T) {
	withSite(t, responses{refuses, unanswered, unsuitable}, func(t *testing.T, s *site) {
		s.wantSent("abc")
		time.Sleep(20 * time.Second)
		s.wantSent("bbb") // They come after 2, 6 and 14 s.
		s.set("b", refuses)
		time.Sleep(time.Hour)
		s.wantSent("b")
	})
}

func TestAnOldAcceptanceDoesNotHideANodeThatReturnsWithoutHooks(t *testing.T) {
	withSite(t, responses{accepts, accepts}, func(t *testing.T, s *site) {
		s.set("a", refuses) // The hook servers begin to check passwords, which no node reports.
		s.restart("b", accepts)
		s.admit("a")
		s.wantWithheld("b")
	})
}

func TestAWithheldEndpointThatIsShutDownCausesNoFurtherChallenges(t *testing.T) {
	withOpenNode(t, func(t *testing.T, s *site) {
		defer s.failHealthCheck("b")()
		s.takeSent()
		time.Sleep(time.Hour)
		s.wantSent("")
	})
}

func TestALateResultOfAReplacedEndpointIsIgnored(t *testing.T) {
	withSite(t, responses{refuses, refuses}, func(t *testing.T, s *site) {
		s.wantSent("ab")
		s.slowDown("b", 6*time.Second)
		s.restart("b", accepts)
		s.wantSent("b")

		// Another node takes the address, and refuses its own challenge, while the first node's acceptance is still on its way.
		s.hasEndpoints("a")
		s.set("b", refuses)
		s.slowDown("b", 0)
		s.hasEndpoints("a", "b")
		s.wantSent("b")

		time.Sleep(time.Minute)
		s.wantSent("") // An acceptance that counted would have begun a round.
	})
}
