package e2e

import (
	"fmt"
	"testing"
)

// These tests cover the formats that the third release has added. Each format is written by either version and read by the other.

// inBothOrders runs a test in both orders with each release that has these formats.
func inBothOrders(t *testing.T, test func(t *testing.T, first, second string)) {
	withReleases(t, func(t *testing.T, r release) { r.inBothOrders(t, test) }, thirdRelease, fourthRelease, fifthRelease, sixthRelease)
}

// inBothOrders runs a test that begins with the release, and one that begins with the current version.
func (r release) inBothOrders(t *testing.T, test func(t *testing.T, first, second string)) {
	t.Run("upgrade", func(t *testing.T) {
		t.Parallel()
		test(t, r.program(t), mqedge)
	})
	t.Run("downgrade", func(t *testing.T) {
		t.Parallel()
		test(t, mqedge, r.program(t))
	})
}

func TestCompatBusyHookConnectionsAreHandedOverBetweenReleasedAndCurrentVersions(t *testing.T) {
	inBothOrders(t, func(t *testing.T, first, second string) { busyHookConnectionsSurvive(t, first, second, first) })
}

func TestCompatNotificationsStayInOrderBetweenReleasedAndCurrentVersions(t *testing.T) {
	inBothOrders(t, func(t *testing.T, first, second string) { notificationsStayInOrder(t, first, second, first) })
}

// moveAfterEachHandover upgrades to the second program and back to the first, and moves the devices from node a to b and back meanwhile.
func (r *liveRig) moveAfterEachHandover(devices []*liveDevice, a, b liveNode, first, second string) {
	underTraffic(devices, func() {
		r.upgradeTo(second)
		r.drainTo(b, a, "--wait")
		r.awaitOn(b, len(devices))
		r.upgradeTo(first) // These connections have moved live before.
		r.drainTo(a, b, "--wait")
		r.awaitOn(a, len(devices))
	})
}

func TestCompatClientsMoveLiveAfterAHandoverBetweenReleasedAndCurrentVersions(t *testing.T) {
	inBothOrders(t, func(t *testing.T, first, second string) {
		a, b := liveNodes(t)
		r := newLiveRig(t, a, b)
		r.install(first)
		devices := r.start().movableDevices()
		r.moveAfterEachHandover(devices, a, b, first, second)
		for _, upstream := range []string{"emqx", "emqx-ws"} { // Each has half of the devices, which moved twice.
			r.awaitMetric(fmt.Sprintf("mqedge_live_moves_total{upstream=%q}", upstream), float64(len(devices)))
		}
		for _, d := range devices { // The saved CONNECT still had the will.
			if d.kind.will {
				d.stream.Close()
			}
		}
		for _, d := range devices {
			if d.kind.will {
				d.awaitWills(1)
			}
		}
	})
}

func TestCompatTheStateFileWorksInReleasedAndCurrentVersions(t *testing.T) {
	inBothOrders(t, func(t *testing.T, first, second string) {
		const reason = "drained by hand"
		s := newSite(t, thirdRelease)
		e := newEdge(t, s.upstreamsAndListeners()+"state_file: records\n").withProgram(first) // Without gossip nothing else has the records.
		e.launch()
		e.awaitReady()
		e.ownCommand("drain", "emqx", s.plain)
		e.ownCommand("drain", "--host", siteHost)
		e.ownCommand("route", "mqtt", "next", "30%")
		e.ownCommand("kick", "first", "--for", "1h")

		e = e.restart(second)
		e.awaitDrain("emqx", s.plain, reason)
		s.awaitHost(e, reason)
		e.awaitShare("next", 30)
		e.awaitBlock("first", true)
		e.ownCommand("enable", "--host", siteHost)
		e.ownCommand("kick", "--undo", "first")
		e.ownCommand("kick", "second", "--for", "1h")

		e = e.restart(first)
		e.awaitDrain("emqx", s.plain, reason)
		s.awaitHost(e, "")
		e.awaitShare("next", 30)
		e.awaitBlock("first", false)
		e.awaitBlock("second", true)
	})
}
