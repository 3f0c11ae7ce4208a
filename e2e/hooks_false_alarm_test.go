package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestLongHealthyNodesGetDevicesAlthoughTheirChallengesAreNotSighted(t *testing.T) {
	t.Parallel()
	const settled = 4 // After so many challenges without a sighting, the edge has stopped waiting for gossip.
	for name, prepare := range map[string]func(t *testing.T) *guardSite{
		"lost gossip": func(t *testing.T) *guardSite {
			s := startGuardSite(t, guardSetup{sidecar: true})
			mustWrite(t, s.edge.path("keys"), []byte(gossipKey()))
			beforeA, beforeB := s.a.challenges.Load(), s.b.challenges.Load()
			s.edge.edge = s.edge.restart(mqedge)
			s.a.awaitChallenges(beforeA + settled)
			s.b.awaitChallenges(beforeB + settled)
			return s
		},
		"sidecar without gossip": func(t *testing.T) *guardSite {
			s := newGuardSite(t, guardSetup{health: quickCheck})
			s.start()
			s.b.loadHooks(start(t, hooking("exhook: {}", s.server)))
			s.a.loadHooks(s.relay)
			s.edge.awaitIdentified(s.a)
			s.restartAndAwaitChallenges(s.b, settled)
			return s
		},
		"own passwords instead of hooks": func(t *testing.T) *guardSite {
			s := newGuardSite(t, guardSetup{health: quickCheck})
			giveOwnPasswords(s.b)
			s.start()
			s.a.loadHooks(s.relay)
			s.edge.awaitIdentified(s.a)
			s.restartAndAwaitChallenges(s.b, settled)
			return s
		},
		"new earlier authenticator": func(t *testing.T) *guardSite {
			s := startGuardSite(t, guardSetup{health: quickCheck})
			giveOwnPasswords(s.nodes...)
			s.restartAndAwaitChallenges(s.b, settled)
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := prepare(t)
			s.awaitDevicesAt(s.a, s.b)
		})
	}
}

func TestAHookServerThatAdmitsGuestsMakesNoNodeSuspect(t *testing.T) {
	t.Parallel()
	s := newGuardSite(t, guardSetup{guests: true, single: true})
	s.start()
	s.a.loadHooks(s.relay)
	s.edge.awaitIdentified(s.a)
	must.Succeed(t, s.edge.logInWith("mqtt", "guest"))
	s.edge.upgradeTo(mqedge)
	s.awaitDevicesAt(s.a)
	s.edge.wantNoneWasWithheld()
	for _, call := range s.server.received() {
		if strings.Contains(call, "-challenge-") {
			t.Errorf("the hook server got the call %q, want the relay to deny challenges itself", call)
		}
	}
}

func TestLongASecondUpstreamWithoutPasswordsIsServedAlsoAfterARestart(t *testing.T) {
	t.Parallel()
	s := startGuardSite(t, guardSetup{sidecar: true, single: true})
	s.edge.reload(s.gossip + s.configWith(
		`open: {bind: "127.0.0.2:0", upstream: open}`, fmt.Sprintf("open: {send_proxy: v2, endpoints: %s}", endpoints(s.b.tcp))))
	wantServed := func(challenges int64) {
		s.b.awaitChallenges(challenges)
		must.Succeed(t, s.edge.logInWith("open", "any"))
		s.edge.wantNoneWasWithheld()
	}
	wantServed(2)
	before := s.b.challenges.Load()
	s.edge.edge = s.edge.restart(mqedge)
	wantServed(before + 2)
}

// The steps are those of "Removing hooks" in docs/reference/hooks.md.
func TestLongNodesGetDevicesAfterTheirHooksAreRemovedAsTheManualSays(t *testing.T) {
	t.Parallel()
	withEitherRelay(t, guardSetup{}, func(t *testing.T, s *guardSite) {
		s.health = "without_hooks: use, " + quickCheck
		s.edge.reload(s.config())
		for _, n := range s.nodes {
			n.unloadHooks()
			s.stopNode(n)
			n.restartIn(s.brokers)
			s.awaitDevicesAt(s.a, s.b)
		}
		if s.sidecar {
			config := string(mustRead(t, s.relay.path("mqedge.yaml")))
			s.relay.reload(strings.Replace(config, "exhook: {}", "hash_metadata: client", 1)) // It now balances plain gRPC.
		}
		s.edge.reload(s.gossip + s.configWith("", ""))
		s.health = quickCheck
		s.edge.reload(s.gossip + s.configWith("", ""))
		s.awaitDevicesAt(s.a, s.b)
		s.edge.awaitNoProblems()

		s.edge.edge = s.edge.restart(mqedge)
		s.wantDevicesAt(s.a, s.b)
	})
}

// Each node has its own sidecar. While the versions are mixed, one node's challenges are denied by its relay, and the other node's are
// admitted by the hook server.
func TestCompatAnUpgradeOfEdgeAndSidecarsWithholdsNoHealthyNode(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	for _, order := range []string{"a b edge", "edge a b"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			s := newGuardSite(t, guardSetup{sidecar: true, guests: true, health: quickCheck})
			s.edge = s.member(previous, s.config())
			processes := map[string]*upgradable{"edge": s.edge}
			for _, n := range s.nodes {
				processes[n.name] = s.startSidecar(previous)
				n.loadHooks(processes[n.name].edge)
			}
			s.a.awaitChallenges(1)
			s.b.awaitChallenges(1)
			for name := range strings.FieldsSeq(order) {
				processes[name].upgradeTo(mqedge)
				s.awaitDevicesAt(s.a, s.b)
				for _, n := range s.nodes {
					s.restartAndAwaitChallenges(n, 1)
					s.awaitDevicesAt(s.a, s.b)
				}
			}
			s.edge.awaitIdentified(s.nodes...)
			s.awaitDevicesAt(s.a, s.b)
			s.edge.wantNoneWasWithheld()
		})
	}
}

// Without an active check, only failed connections show that a node is down. A node that awaits its challenge gets none from devices.
func TestAKilledNodeIsFoundDownWithoutAnActiveCheck(t *testing.T) {
	t.Parallel()
	s := startGuardSite(t, guardSetup{})
	s.relay.awaitLastingConnection(s.b)
	s.b.Close()
	eventually(t, func() string {
		if got := s.edge.endpoint("emqx", s.b.tcp); got.Up && !got.Draining {
			return fmt.Sprintf("endpoint = %+v, want the edge to notice the end of its hook connection", got)
		}
		return ""
	})
	eventually(t, func() string {
		must.Succeed(t, s.edge.logInWith("mqtt", journeyPassword))
		if got := s.edge.endpoint("emqx", s.b.tcp); got.Up {
			return fmt.Sprintf("endpoint = %+v, want it down", got)
		}
		return ""
	})
}
