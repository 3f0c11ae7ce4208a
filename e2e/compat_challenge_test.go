package e2e

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

func TestCompatANodeThatAcceptsAWrongPasswordStaysWithheldAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		s := newRollingSite(t)
		checkPasswordsAt(s.n1, s.n2)
		l := startUpgradableWith(t, first, strings.NewReplacer(roundRobin()...).Replace(s.config()))
		l.awaitVerdicts("emqx", "passes", 3)
		s.n1.loadHooks(l.edge)
		l.awaitWithheld("tcp", "emqx", s.n3.tcp)
		l.awaitWithheld("ws", "ws", s.n3.ws)

		// The new process could withhold n3 by itself only after a device has logged in, so it has only the inherited findings.
		l.upgradeTo(second)
		for upstream, address := range map[string]string{"emqx": s.n3.tcp, "ws": s.n3.ws} {
			if got := l.endpoint(upstream, address); !got.Draining || !strings.Contains(got.Reason, wrongPasswordReason) {
				t.Errorf("endpoint after the handover = %+v, want it withheld because it %s", got, wrongPasswordReason)
			}
		}
		l.wantWrongPasswordsRefused("tcp")
		l.wantWrongPasswordsRefused("ws")

		checkPasswordsAt(s.n3)
		s.n3.loadHooks(l.edge)
		s.awaitAllInService(l.edge)
	})
}

func TestCompatEnableWaitChallengesANodeThroughAnEdgeOfTheOtherVersion(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, programOfEdge, programOfCommand string) {
		s := newRollingSite(t)
		checkPasswordsAt(s.n2, s.n3)
		l := startUpgradableWith(t, programOfEdge, s.config())
		l.ownCommand("drain", "n1")
		j := startJob(t, exec.Command(programOfCommand, "enable", "n1", "--wait", "--admin", l.admin))
		j.awaitLine("n1", wrongPasswordReason)
		checkPasswordsAt(s.n1)
		j.wantExit(0)
	})
}

func TestCompatOnlyAnAuthenticationHookAtASidecarOfTheOtherVersionStartsChallenges(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, programOfSidecar, programOfEdge string) {
		s := newRollingSite(t)
		checkPasswordsAt(s.n1, s.n2)
		gossip, authorizer := s.section(""), startProvider(t, "127.0.0.1:0", "client.authorize")
		sidecar := s.prepare(gossip + hooking("exhook: {}", authorizer)).withProgram(programOfSidecar)
		e := newUpgradable(t, s.member(roundRobin()...))
		mustWrite(t, e.path("keys"), []byte(s.keys))
		e.withProgram(programOfEdge)
		formCluster(sidecar, e.edge)

		// The changes of the status show that the edge has acted on the sidecar's reports.
		hooks := s.n2.loadHooks(sidecar)
		hooks.unloadHooks()
		e.awaitStatus("withheld", "has unloaded its hooks")
		hooks.awaitLoad()
		s.awaitAllInService(e.edge)
		if failed := s.n1.failedLogins.Load() + s.n2.failedLogins.Load(); failed > 0 {
			t.Errorf("failed logins with only an authorization hook = %d, want none", failed)
		}

		sidecar.reload(gossip + hooking("exhook: {}", authorizer, s.hookServers[0]))
		eventually(t, func() string { // The sidecar leaves out a hook server to which it is still connecting.
			if loaded, err := hooks.load(); !strings.Contains(loaded, "client.authenticate") {
				return fmt.Sprintf("the node got the hooks %q, %v; want client.authenticate among them", loaded, err)
			}
			return ""
		})
		e.awaitWithheld("tcp", "emqx", s.n3.tcp)
	})
}
