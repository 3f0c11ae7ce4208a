package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// withholdB makes the node b unload its hooks, and waits until the edge has acted on the report.
func (s *guardSite) withholdB() {
	s.t.Helper()
	s.b.unloadHooks()
	s.edge.awaitWithheld("emqx", s.b.tcp, unloadedReason)
}

// connectDevices connects four devices until the end of the test.
func (s *guardSite) connectDevices() (devices []*device) {
	s.t.Helper()
	for range 4 {
		devices = append(devices, mustConnect(s.t, s.edge.addr("mqtt"), nil, uniqueName("device")))
	}
	return devices
}

func TestANodeWithoutHooksGetsNoNewClientsAcrossAReloadAndAnUpgrade(t *testing.T) {
	t.Parallel()
	s := startGuardSite(t, guardSetup{health: "on_down: close, active: {type: tcp, fall: 100}"})
	s.awaitDevicesAt(s.a, s.b)
	connected := s.connectDevices()
	s.withholdB()
	s.wantDevicesAt(s.a)

	s.edge.reload(s.config())
	s.wantDevicesAt(s.a)
	for _, d := range connected {
		must.Succeed(t, d.ping())
	}
	s.edge.upgrade()
	s.edge.awaitMetric(missingNodes, 1)
	s.wantDevicesAt(s.a)

	s.b.loadHooks(s.relay)
	s.awaitDevicesAt(s.a, s.b)
}

func TestANodeWithoutHooksStaysExcludedAfterARestartAndIsReportedUntilItStops(t *testing.T) {
	t.Parallel()
	s := startGuardSite(t, guardSetup{})
	s.withholdB()
	s.edge.edge = s.edge.restart(mqedge)
	s.a.restartIn(s.brokers) // Otherwise it would refuse devices until it has connected to its relay again.
	s.wantDevicesAt(s.a)
	s.edge.awaitMetric(missingNodes, 1)
	s.b.Close()
	s.edge.awaitMetric(missingNodes, 0)
}

func TestAnExclusionEndsWhenASidecarStopsServingHooks(t *testing.T) {
	t.Parallel()
	sidecarStopsServingHooks(t, mqedge)
}

func TestCompatAnExclusionEndsOnThePreviousReleaseWhenASidecarStopsServingHooks(t *testing.T) {
	t.Parallel()
	sidecarStopsServingHooks(t, previousProgram(t))
}

func sidecarStopsServingHooks(t *testing.T, programOfEdge string) {
	s := newGuardSite(t, guardSetup{sidecar: true, named: true})
	s.edge = s.member(programOfEdge, s.config())
	sidecar := s.startSidecar(mqedge)
	s.b.loadHooks(sidecar.edge)
	if programOfEdge == mqedge {
		s.edge.awaitIdentified(s.b)
	}
	s.withholdB()
	plainGRPC := strings.Replace(string(mustRead(t, sidecar.path("mqedge.yaml"))), "exhook: {}", "hash_metadata: client", 1)
	sidecar.reload(plainGRPC)
	s.awaitDevicesAt(s.a, s.b)
}

func TestANodeThatRegainedItsHooksUnnoticedReturnsWithoutClients(t *testing.T) {
	t.Parallel()
	s := startGuardSite(t, guardSetup{})
	s.withholdB()
	s.b.loadHooksUnnoticed(s.relay)
	s.edge.awaitAllInService()
}

func TestADrainEvictsNoClientsTowardsANodeWithoutHooks(t *testing.T) {
	t.Parallel()
	s := startGuardSite(t, guardSetup{})
	s.withholdB()
	clients := s.connectDevices()
	s.edge.command("drain", "emqx", s.a.tcp, "--over", "1s")
	s.edge.awaitPause("no endpoint of emqx can take the clients")
	must.Succeed(t, clients[0].ping())
	s.b.loadHooks(s.relay)
	for _, d := range clients {
		awaitClosed(t, d.Conn)
	}
}

func TestWithoutAnyHooksClientsAreRefusedUnlessTheNodesAreOnlyToBeAvoided(t *testing.T) {
	t.Parallel()
	s := startGuardSite(t, guardSetup{})
	for _, n := range s.nodes {
		n.unloadHooks()
		s.edge.awaitWithheld("emqx", n.tcp, unloadedReason)
	}
	if _, err := connect(s.edge.addr("mqtt"), nil, "refused"); err == nil {
		t.Error("a client was accepted")
	}
	s.health = "without_hooks: avoid"
	s.edge.reload(s.config())
	s.wantDevicesAt(s.a, s.b)
}

func TestCompatASidecarTellsTheEdgesWhichNodeLacksItsHooksBesideThePreviousRelease(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	s := newGuardSite(t, guardSetup{})
	s.member(previous, s.section("")+hooking("exhook: {}", s.server)) // The others join through it.
	s.gossip = s.section("")
	s.start()
	sidecar := s.startSidecar(mqedge)
	loadHooksAt(sidecar.edge, s.nodes...)
	s.edge.awaitIdentified(s.nodes...)
	s.withholdB()
	s.wantDevicesAt(s.a)

	s.b.loadHooksUnnoticed(s.edge.edge) // The node calls another member than the one that saw it unload its hooks.
	s.awaitDevicesAt(s.a, s.b)
	sidecar.awaitMetric(missingNodes, 0)
}

func TestNodesOnOneHostAreToldApartWithoutTheirNames(t *testing.T) {
	t.Parallel()
	s := newGuardSite(t, guardSetup{})
	s.a = startStandInNode(t, s.brokers, "a", s.b.host)
	s.nodes[0] = s.a
	s.start()
	loadHooksAt(s.relay, s.nodes...)
	s.edge.awaitIdentified(s.nodes...)
	s.withholdB()
	s.wantDevicesAt(s.a)
}

func TestStatusAndDoctorNameANodeThatMatchesNoEndpoint(t *testing.T) {
	t.Parallel()
	s := newGuardSite(t, guardSetup{})
	s.b.ownPasswords.Store(true)
	s.start()
	loadHooksAt(s.relay, s.nodes...)
	s.b.unloadHooks()
	s.edge.awaitStatus(s.b.emqxName, "cannot be matched")
	config := fmt.Sprintf("admin: {bind: %q}", s.edge.admin) + s.config()
	if out, _ := doctorOf(t, config, "--json", "--root", fitHost(t, nil)); !strings.Contains(out, "cannot be matched") {
		t.Errorf("doctor does not report what the edge knows:\n%s", out)
	}
}

func TestLongUnusedHooksAreAProblemUntilANodeLoadsThemAtTheEdgeOrAtASidecar(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"edge", "sidecar"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			s := newGuardSite(t, guardSetup{})
			s.gossip = s.section("")
			s.start()
			relays := map[string]*edge{"edge": s.relay, "sidecar": s.startSidecar(mqedge).edge}
			s.wantDevicesAt(s.a, s.b) // Hooks that EMQX does not use yet guard nothing.
			s.edge.awaitProblem("hooks_unused", "upstream hooks")
			loadHooksAt(relays[place], s.nodes...)
			s.edge.awaitNoProblems()
		})
	}
}
