package e2e

import (
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testneed"
)

// outageLength is above one minute, which is a common timeout for unacknowledged data and unanswered keepalive probes.
const outageLength = 70 * time.Second

var badSituations = []badSituation{
	{name: "tunnel", happen: driveThroughTunnel},
	{name: "broker-outage", happen: loseNetworkToBroker},
	{name: "cluster-outage", happen: loseNetworkToCluster, twoBrokers: true},
	{name: "vanished-host", happen: loseOneHost, twoBrokers: true},
	{name: "slow-link", happen: connectOverSlowLink, roundTrip: 5 * time.Second},
	{name: "upgrade", happen: upgradeDuringHandshakes},
	{name: "broker-restart", happen: restartOnlyBroker, quick: true},
}

// The same devices run behind mqedge and behind nginx, both with default settings. A device is kept if it gets its messages, has needed
// no other connection, and the broker has not seen it leave.
func TestLongOnSimulatedBadNetworksNoDeviceIsLostThatNginxKeeps(t *testing.T) {
	t.Parallel()
	// The situations wait nearly all the time. With t.Parallel they would queue behind other tests for the places of -parallel.
	var running sync.WaitGroup
	for _, s := range badSituations {
		if s.quick || testneed.Long() {
			running.Go(func() { t.Run(s.name, s.run) })
		}
	}
	running.Wait()
}

func (s badSituation) run(t *testing.T) {
	n := startBadNetwork(t, s)
	s.happen(n)
	n.sendToAll("afterwards")
	n.awaitVerdicts()
	n.compare()
}

// driveThroughTunnel cuts the devices off while a message waits for each of them.
func driveThroughTunnel(n *badNetwork) {
	n.addDevices(anyModel)
	n.awaitSubscribed()

	n.deviceLink.setRule(loseEverything)
	n.sendToAll("in the tunnel")
	time.Sleep(outageLength)
	n.requireHeldUp(n.devices()...)
	n.requireLostData()
	n.deviceLink.setRule(loseNothing)
}

// loseNetworkToBroker cuts the broker off. Keepalive probes meet the outage for the idle devices, and data does for those that publish.
func loseNetworkToBroker(n *badNetwork) {
	n.addDevices(anyModel)
	plain := n.addTwins(deviceModel{name: "publisher"})
	secure := n.addTwins(deviceModel{name: "publisher-tls", tls: true})
	publishers := []*fieldDevice{plain.behindMqedge, plain.behindNginx, secure.behindMqedge, secure.behindNginx}
	n.awaitSubscribed()

	n.brokerLink.setRule(loseEverything)
	for _, d := range publishers {
		d.publish("during the outage")
	}
	time.Sleep(outageLength)
	n.requireHeldUp(publishers...)
	n.brokerLink.setRule(loseNothing)
}

// loseNetworkToCluster cuts both brokers off, while a device tries to log in. So mqedge finds the first one down.
func loseNetworkToCluster(n *badNetwork) {
	n.addDevices(anyModel)
	n.awaitSubscribed()

	n.brokerLink.setRule(loseEverything)
	n.startDevice(deviceModel{name: "latecomer"}, "mqedge", mqedgePlainPort, netip.MustParseAddr(badNetLatecomer))
	time.Sleep(outageLength)
	if n.mqedge.stderr.Count("endpoint is down") == 0 {
		n.t.Fatal("the situation had no effect: mqedge has found no endpoint down")
	}
	n.brokerLink.setRule(loseNothing)
}

// loseOneHost lets the host of all devices vanish for good, while a backup works. Behind nginx they hang until their keepalive, so this
// situation asks more of mqedge. The devices that come later are compared as usual.
func loseOneHost(n *badNetwork) {
	n.reconnects = true
	n.addDevices(usesLibmosquitto)
	publisher := n.addTwins(deviceModel{name: "publisher"}).behindMqedge
	n.awaitSubscribed()

	n.brokerLink.setRule(func(s tcpSegment, _ linkHistory) bool { return s.server.String() == badNetBrokerIP })
	n.broker.Close() // The proxies do not see that.
	n.broker = n.backup
	publisher.publish("to the vanished host")
	latecomers := n.addTwins(deviceModel{name: "latecomer", mosquitto: "mqttv5"})
	n.sendToAll("from the backup")
	within(n.t, 2*recoveryLimit, func() string {
		for _, twins := range n.twins {
			if d := twins.behindMqedge; d != publisher && n.verdict(d) != deviceKept {
				return d.id + " has not reached the backup: " + n.verdict(d)
			}
		}
		if !publisher.hasGivenUp() { // It does not connect again, but it must learn that its connection has ended.
			return "the device with outstanding data hangs on the vanished host"
		}
		if len(latecomers.behindNginx.missing()) > 0 {
			return "nginx has not tried the backup"
		}
		return ""
	})
	n.twins = []deviceTwins{latecomers}
}

// connectOverSlowLink loses each device's ClientHello and its first retransmission. At a round trip of 5 s, Linux sends it
// again after about 10 and 25 s. The rule uses a time between those, so that it does not depend on the number of segments.
func connectOverSlowLink(n *badNetwork) {
	const fade = 18 * time.Second
	n.deviceLink.setRule(func(s tcpSegment, h linkHistory) bool {
		isDeviceData := s.fromClient && s.hasData
		return isDeviceData && time.Since(h.firstData) < fade
	})
	began := time.Now()
	n.addDevices(usesTLS) // Without TLS, nginx connects to the broker at once, and the broker does not wait that long for CONNECT.
	n.sendToAll("welcome")
	n.awaitVerdicts()

	n.requireLostData()
	for _, d := range n.devices() {
		loggedIn := n.broker.history(d.id).loggedIn
		if !loggedIn.IsZero() && loggedIn.Sub(began) < fade {
			n.t.Fatalf("the situation had no effect: %s has logged in after %v", d.id, loggedIn.Sub(began))
		}
	}
}

// upgradeDuringHandshakes replaces the processes of both proxies while they wait for the second half of each TLS handshake.
func upgradeDuringHandshakes(n *badNetwork) {
	const stall = 10 * time.Second // This is two round trips of a slow link.
	n.deviceLink.setRule(func(s tcpSegment, h linkHistory) bool {
		isDeviceData := s.fromClient && s.hasData
		return isDeviceData && h.answered
	})
	n.addDevices(usesTLS)
	n.sendToAll("welcome")
	n.awaitEach("has not got halfway through its handshake", func(d *fieldDevice) bool {
		return n.deviceLink.history(d.address).lost > 0
	})

	n.reloadNginx()
	n.beginUpgrade()
	time.Sleep(stall)
	n.requireHeldUp(n.devices()...)
	n.deviceLink.setRule(loseNothing)
	n.awaitVerdicts()

	n.awaitUpgrade() // A device that the previous process still serves could be lost when that process ends.
}

// restartOnlyBroker keeps the broker away until each device has seen how its proxy turns it down. libmosquitto tries again every second
// after a closed connection, but not after every kind of refusal.
func restartOnlyBroker(n *badNetwork) {
	n.reconnects = true
	n.addDevices(usesLibmosquitto)
	n.awaitSubscribed()

	n.broker.Close()
	n.awaitEach("has not been turned down while the broker was away", func(d *fieldDevice) bool {
		// The first connection ended with the broker, and a third one shows that the second has failed.
		connections := len(n.deviceLink.history(d.address).ports)
		return connections >= 3 || d.hasGivenUp()
	})
	n.startBroker()
}
