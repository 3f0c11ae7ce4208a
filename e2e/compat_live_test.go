package e2e

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// handoversUnderTraffic limits how many tests are in moveAfterEachHandover at once. Each sends thousands of messages a second.
// Together they would starve their own brokers, so that live moves time out.
var handoversUnderTraffic = make(chan struct{}, 2)

// moveAfterEachHandover upgrades to the second program and back to the first, and moves the devices from node a to b and back meanwhile.
func (r *liveRig) moveAfterEachHandover(devices []*liveDevice, a, b liveNode, first, second string) {
	handoversUnderTraffic <- struct{}{}
	defer func() { <-handoversUnderTraffic }()
	underTraffic(devices, func() {
		r.upgradeTo(second)
		r.drainTo(b, a, "--wait")
		r.awaitOn(b, len(devices))
		r.upgradeTo(first) // These connections have moved live before.
		r.drainTo(a, b, "--wait")
		r.awaitOn(a, len(devices))
	})
}

func TestCompatClientsMoveLiveAfterAnUpgradeAndARollback(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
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

func TestCompatTranslatedClientsStayConnectedAndMoveLiveAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		a, b := liveNodes(t)
		r := newLiveRig(t, a, b)
		r.configure(r.config(translating))
		r.install(first)
		devices := r.start().changedDevices()
		r.moveAfterEachHandover(devices, a, b, first, second)
		for _, d := range devices {
			d.awaitWills(0)
			d.stream.Close()
		}
		for _, d := range devices { // The saved CONNECT still had the will.
			if d.kind.will {
				d.awaitWills(1)
			}
		}
	})
}

func TestCompatATranslatedClientIsHandedOverInTheMiddleOfAPacket(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		a, b := liveNodes(t)
		r := newLiveRig(t, a, b)
		r.configure(r.config(translating))
		r.install(first)
		d := mustConnect(t, r.start().addr("tcp"), nil, "device")
		packetID := []byte{0, 1}
		publish := testmqtt.Packet(packetPublishQ1, testmqtt.String("topic"), packetID, bytes.Repeat([]byte("x"), 100))
		half := len(publish) / 2

		// The response to the ping shows that the first process has read the write that also has the first half.
		must.Succeed(t, d.exchange(append([]byte{packetPingreq, 0}, publish[:half]...), packetPingresp))
		r.upgradeTo(second)
		must.Succeed(t, d.exchange(publish[half:], packetPuback))
		must.Succeed(t, d.ping())
	})
}
