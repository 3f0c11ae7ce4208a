package e2e

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// awaitAcceptingBesideDevices waits until the edge withholds a node that accepts wrong passwords. Devices log in meanwhile, because the
// release 021041bf withholds no node before another node has admitted a device.
func (s *guardSite) awaitAcceptingBesideDevices(n *standInNode) {
	s.t.Helper()
	eventually(s.t, func() string {
		must.Succeed(s.t, s.edge.logInWith("mqtt", journeyPassword))
		if got := s.edge.endpoint("emqx", n.tcp); !got.Draining || !strings.Contains(got.Reason, wrongPasswordReason) {
			return fmt.Sprintf("endpoint = %+v, want it withheld because it %s", got, wrongPasswordReason)
		}
		return ""
	})
}

func TestCompatANodeThatAcceptsAWrongPasswordIsWithheldAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		s := newGuardSite(t, guardSetup{})
		s.edge = s.member(first, s.config())
		s.a.loadHooks(s.edge.edge)
		s.awaitAcceptingBesideDevices(s.b)

		s.edge.upgradeTo(second)
		if isRollback := second != mqedge; isRollback { // The release 021041bf needs a new proof.
			s.awaitAcceptingBesideDevices(s.b)
		}
		s.edge.wantWrongPasswordsRefused("mqtt")

		s.b.loadHooks(s.edge.edge)
		s.awaitDevicesAt(s.a, s.b)
	})
}

func TestCompatEnableWaitChallengesANodeThroughAnEdgeOfTheOtherVersion(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, programOfEdge, programOfCommand string) {
		s := newRollingSite(t)
		giveOwnPasswords(s.n2, s.n3)
		l := startUpgradableWith(t, programOfEdge, s.config())
		l.ownCommand("drain", "n1")
		j := startJob(t, exec.Command(programOfCommand, "enable", "n1", "--wait", "--admin", l.admin))
		j.awaitLine("n1", wrongPasswordReason)
		giveOwnPasswords(s.n1)
		j.wantExit(0)
	})
}

func TestCompatAnEdgeOfThePreviousReleaseUsesTheReportsOfACurrentSidecar(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	s := newGuardSite(t, guardSetup{sidecar: true, named: true})
	s.edge = s.member(previous, s.config())
	gossip, authorizer := s.section(""), startProvider(t, "127.0.0.1:0", "client.authorize")
	sidecar := s.member(mqedge, gossip+hooking("exhook: {}", authorizer))

	// The changes of the status show that the edge has acted on the sidecar's reports.
	s.b.loadHooks(sidecar.edge)
	s.withholdB()
	s.b.loadHooks(sidecar.edge)
	s.edge.awaitAllInService()
	if got := s.a.challenges.Load() + s.b.challenges.Load(); got > 0 {
		t.Errorf("challenges with only an authorization hook = %d, want none", got)
	}

	sidecar.reload(gossip + hooking("exhook: {}", authorizer, s.server))
	eventually(t, func() string { // The sidecar leaves out a hook server to which it is still connecting.
		if loaded := s.b.loadHooks(sidecar.edge); !strings.Contains(loaded, "client.authenticate") {
			return fmt.Sprintf("the node got the hooks %q, want client.authenticate among them", loaded)
		}
		return ""
	})
	s.awaitAcceptingBesideDevices(s.a)
	s.edge.wantWrongPasswordsRefused("mqtt")
}
