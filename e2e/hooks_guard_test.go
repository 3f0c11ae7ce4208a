package e2e

import (
	"strings"
	"syscall"
	"testing"
)

// useRemedy is the setting with which an operator allows nodes without hooks.
const useRemedy = "health.without_hooks: use"

// withEitherRelay runs a test in parallel with the relay in the edge and in a sidecar.
func withEitherRelay(t *testing.T, setup guardSetup, test func(t *testing.T, s *guardSite)) {
	for place, sidecar := range map[string]bool{"edge": false, "sidecar": true} {
		setup := setup
		setup.sidecar = sidecar
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			test(t, startGuardSite(t, setup))
		})
	}
}

// No device logs in through the edge until the node is withheld, so the edge has only its own challenges to go by.
func TestLongANodeThatReturnsWithoutHooksToAQuietSiteGetsNoDevices(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		guardSetup
		failsClosed bool
		reason      string
	}{
		"seen down":               {guardSetup{health: quickCheck}, false, wrongPasswordReason},
		"seen down, fails closed": {guardSetup{health: quickCheck}, true, refusesReason},
		"unseen":                  {guardSetup{}, false, wrongPasswordReason},
		"unseen, fails closed":    {guardSetup{}, true, refusesReason},
		"unseen, WebSocket":       {guardSetup{protocol: "mqtt_ws"}, false, wrongPasswordReason},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withEitherRelay(t, c.guardSetup, func(t *testing.T, s *guardSite) {
				s.relay.awaitLastingConnection(s.b)
				s.b.failsClosed.Store(c.failsClosed)
				if s.health == quickCheck {
					s.stopNode(s.b)
				}
				s.b.restartWithoutHooks(s.brokers)
				s.edge.awaitWithheld("emqx", s.addressOf(s.b), c.reason)
				s.wantDevicesAt(s.a)
				s.edge.wantWrongPasswordsRefused("mqtt")
				s.edge.awaitProblem("hooks_missing", c.reason)
				s.relay.awaitNodeHooks(s.b, "unconfirmed")
				s.relay.awaitNodeHooks(s.a, "loaded")

				s.b.loadHooks(s.relay)
				s.awaitDevicesAt(s.a, s.b)
				s.relay.awaitNodeHooks(s.b, "loaded")
			})
		})
	}
}

func TestLongAFailedChallengeEndsTheStateLoadedAlthoughTheHookConnectionStaysOpen(t *testing.T) {
	t.Parallel()
	withEitherRelay(t, guardSetup{health: quickCheck}, func(t *testing.T, s *guardSite) {
		s.relay.awaitNodeHooks(s.b, "loaded")
		s.b.abandonConnection()
		s.stopNode(s.b)
		s.b.restartWithoutHooks(s.brokers)
		s.relay.awaitNodeHooks(s.b, "unconfirmed")
	})
}

func TestLongTheOnlyNodeGetsNoDevicesIfItStartsFirstAfterAPowerCut(t *testing.T) {
	t.Parallel()
	withEitherRelay(t, guardSetup{single: true}, func(t *testing.T, s *guardSite) {
		s.edge.signal(syscall.SIGKILL)
		if s.sidecar {
			s.relay.signal(syscall.SIGKILL)
		}
		s.edge.edge = s.edge.successor(mqedge)
		s.a.restartWithoutHooks(s.brokers)
		s.edge.launchWithoutEndpoints()
		if s.sidecar {
			s.relay = s.relay.successor(mqedge)
			s.relay.launch()
			s.relay.awaitReady()
		} else {
			s.relay = s.edge.edge
		}

		s.edge.awaitStatus("withheld", wrongPasswordReason)
		if err := s.edge.logInWith("mqtt", "wrong"); err == nil {
			t.Error("a wrong password got in")
		}
		if p := s.edge.awaitProblem("hooks_missing", wrongPasswordReason); p.Severity != "critical" || !strings.Contains(p.Remedy, useRemedy) {
			t.Errorf("problem = %+v, want it critical, and %q in its remedy", p, useRemedy)
		}
		if said := s.edge.awaitRefusal("no_endpoint"); !strings.Contains(said, useRemedy) {
			t.Errorf("mqedge refused prints %q, want %q in it", said, useRemedy)
		}

		s.a.loadHooks(s.relay)
		s.awaitDevicesAt(s.a)
		s.edge.wantWrongPasswordsRefused("mqtt")
	})
}

func TestLongBackupsAreGuardedApartFromThePrimaries(t *testing.T) {
	t.Parallel()
	s := newGuardSite(t, guardSetup{health: quickCheck})
	backup := startStandInNode(t, s.brokers, "backup", s.net+"103")
	backup.backup, s.nodes = true, append(s.nodes, backup)
	s.start()
	loadHooksAt(s.relay, s.a, s.b)
	s.edge.awaitIdentified(s.a, s.b)
	s.stopNode(s.b)
	s.b.restartWithoutHooks(s.brokers)
	s.edge.awaitWithheld("emqx", s.b.tcp, wrongPasswordReason)
	s.wantDevicesAt(s.a)

	s.stopNode(s.a)
	s.restartAndAwaitChallenges(backup, 2)
	s.wantDevicesAt(backup) // It has never checked passwords.

	backup.loadHooks(s.relay)
	s.edge.awaitIdentified(backup)
	s.stopNode(backup)
	backup.restartWithoutHooks(s.brokers)
	s.edge.awaitWithheld("emqx", backup.tcp, wrongPasswordReason)
	if err := s.edge.logInWith("mqtt", "wrong"); err == nil {
		t.Error("a wrong password got in")
	}
}

func TestLongAnUnloadOfANodeThatNoChallengeIdentifiesIsNeverUnnoticed(t *testing.T) {
	t.Parallel()
	t.Run("earlier authenticator", func(t *testing.T) {
		t.Parallel()
		unidentifiedNodeUnloads(t, guardSetup{sidecar: true}, true)
	})
	t.Run("protocol tcp", func(t *testing.T) {
		t.Parallel()
		unidentifiedNodeUnloads(t, guardSetup{protocol: "tcp"}, false)
	})
}

func TestCompatAnUnloadAtARelayOfThePreviousReleaseIsNeverUnnoticed(t *testing.T) {
	t.Parallel()
	unidentifiedNodeUnloads(t, guardSetup{sidecar: true, program: previousProgram(t)}, false)
}

// unidentifiedNodeUnloads lets the node a unload its hooks, in a setup in which no relay reports the challenges.
func unidentifiedNodeUnloads(t *testing.T, setup guardSetup, ownPasswords bool) {
	for name, c := range map[string]struct{ named, single, otherCalls, withheld bool }{
		"named":                             {named: true, otherCalls: true, withheld: true},
		"not named":                         {otherCalls: true},
		"only endpoint":                     {single: true, withheld: true},
		"only endpoint, another node calls": {single: true, otherCalls: true},
	} {
		setup := setup
		setup.named, setup.single = c.named, c.single
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newGuardSite(t, setup)
			s.a.ownPasswords.Store(ownPasswords)
			s.b.ownPasswords.Store(ownPasswords)
			s.start()
			if c.otherCalls {
				s.b.loadHooks(s.relay)
			}
			s.a.loadHooks(s.relay)
			s.a.unloadHooks()
			if p := s.edge.awaitProblem("hooks_missing", s.a.emqxName); p.Severity != "critical" {
				t.Errorf("problem = %+v, want it critical", p)
			}
			if c.withheld {
				s.edge.awaitWithheld("emqx", s.a.tcp, unloadedReason)
			} else {
				s.edge.awaitProblem("node_unmatched", s.a.emqxName)
				s.awaitDevicesAt(s.nodes...)
			}

			s.a.loadHooks(s.relay)
			s.awaitDevicesAt(s.nodes...)
		})
	}
}
