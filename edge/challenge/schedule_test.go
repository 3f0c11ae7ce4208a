package challenge_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/edge/challenge"
)

func TestAHealthySiteGetsOneChallengeForEachChange(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.wantSent(map[string]int{"a": 1, "b": 1})
		s.configure()
		synctest.Sleep(90 * time.Minute)
		s.wantSent(nil)
		for _, change := range []func(addr string){s.load, s.hangUp} {
			change("b")
			synctest.Sleep(time.Minute)
			s.wantSent(map[string]int{"b": 1})
		}
	}, withGossipDelay(200*time.Millisecond))
}

func TestAnEdgeThatKnowsOfNoHooksSendsNoChallenge(t *testing.T) {
	withSite(t, []behaviour{healthy, open}, func(_ *testing.T, s *site) {
		s.wantSent(nil)
	}, func(s *site) { s.hooks = challenge.Hooks{} })
}

func TestAnEndpointThatStaysInServiceWithoutASightingGetsFewChallenges(t *testing.T) {
	withSite(t, []behaviour{healthy, refuses, bansTheEdge}, func(t *testing.T, s *site) {
		synctest.Sleep(10 * time.Minute)
		// The beginning of the guard may cause one challenge more.
		if sent := s.takeSent(); sent["a"] != 1 || sent["b"] > 5 || sent["c"] > 5 {
			t.Errorf("challenges = %v, want 1 at a, and at most 5 at the others", sent)
		}
	})
}

func TestAWithheldEndpointIsChallengedUntilItRecoversUnannounced(t *testing.T) {
	for node, limit := range map[behaviour]int{open: 120, refuses: 20, booting: 600} {
		withSite(t, []behaviour{healthy, healthy}, func(t *testing.T, s *site) {
			s.set(node, "b")
			s.hangUp("b")
			synctest.Sleep(2 * time.Minute)
			s.takeSent()
			synctest.Sleep(10 * time.Minute)
			if sent := s.takeSent(); sent["a"] > 21 || sent["b"] > limit || sent["b"] < limit/2 {
				t.Errorf("challenges in 10 minutes with the result %q = %v, want about %d at b, and few at a", node.result, sent, limit)
			}
			s.set(healthy, "b")
			synctest.Sleep(31 * time.Second)
			s.wantClientsAt("a b")
		})
	}
}

func TestTheEndOfADrainCausesAChallenge(t *testing.T) {
	withSite(t, []behaviour{healthy, healthy}, func(_ *testing.T, s *site) {
		s.pool.SetDrains(func(addr, _, _ string) (string, bool) { return "drained", addr == "b" })
		synctest.Sleep(time.Second)
		s.set(open, "b")
		s.pool.SetDrains(nil)
		synctest.Sleep(time.Second)
		s.wantClientsAt("a")
	})
}
