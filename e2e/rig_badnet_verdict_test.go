package e2e

import (
	"fmt"
	"slices"
	"time"
)

// recoveryLimit is how long a device may take to get its messages after a situation. TCP doubles the pause between retransmissions, so
// the next one can be as far away as the outage was long.
const recoveryLimit = outageLength + 20*time.Second

const deviceKept = "kept"

// loss returns why a device is lost even if its messages should still arrive, or "" if nothing shows that.
func (n *badNetwork) loss(d *fieldDevice) string {
	atBroker := n.broker.history(d.id)
	connections := len(n.deviceLink.history(d.address).ports)
	switch {
	case atBroker.unclean != nil:
		return fmt.Sprintf("the broker saw an unclean end, and so sends the will: %v", atBroker.unclean)
	case atBroker.ended:
		return "the broker got a DISCONNECT that the device did not send"
	case d.hasGivenUp():
		return fmt.Sprintf("it gave up: %v", d.err)
	case connections > 1 && !n.reconnects:
		return "it had to connect again"
	}
	return ""
}

// verdict returns deviceKept, or what is wrong with a device now.
func (n *badNetwork) verdict(d *fieldDevice) string {
	if loss := n.loss(d); loss != "" {
		return loss
	}
	if missing := d.missing(); len(missing) > 0 {
		return fmt.Sprintf("it did not get %q", missing)
	}
	return deviceKept
}

// awaitVerdicts waits until each device has its messages or is lost. Running out of time is not a failure here, because it is the
// comparison that decides whether a missing message matters.
func (n *badNetwork) awaitVerdicts() {
	n.t.Helper()
	isUndecided := func(d *fieldDevice) bool { return n.loss(d) == "" && len(d.missing()) > 0 }
	deadline := time.Now().Add(recoveryLimit)
	within(n.t, recoveryLimit, func() string {
		if time.Now().Before(deadline) && slices.ContainsFunc(n.devices(), isUndecided) {
			return "a device is still waiting"
		}
		return ""
	})
}

// compare fails the test for each device that is lost only behind mqedge, and if nginx has kept no device with libmosquitto. That
// shows a fault of the test, which the minimal clients could hide.
func (n *badNetwork) compare() {
	n.t.Helper()
	var keptByNginx []deviceModel
	for _, twins := range n.twins {
		model := twins.behindMqedge.model
		behindMqedge := n.verdict(twins.behindMqedge)
		behindNginx := n.verdict(twins.behindNginx)
		if behindNginx != deviceKept {
			n.t.Logf("nginx lost %s, so it is not compared: %s; behind mqedge: %s", model.name, behindNginx, behindMqedge)
			continue
		}
		keptByNginx = append(keptByNginx, model)
		if behindMqedge != deviceKept {
			n.t.Errorf("mqedge lost %s, which nginx kept: %s", model.name, behindMqedge)
		}
	}
	n.t.Logf("nginx kept %d of %d devices", len(keptByNginx), len(n.twins))
	if !slices.ContainsFunc(keptByNginx, usesLibmosquitto) {
		n.t.Error("nginx kept no device with libmosquitto, so the situation shows too little")
	}
}

// requireHeldUp ends the test if a device has received its latest message, which the situation should have prevented so far.
func (n *badNetwork) requireHeldUp(devices ...*fieldDevice) {
	n.t.Helper()
	for _, d := range devices {
		if len(d.missing()) == 0 {
			n.t.Fatalf("the situation had no effect: %s has got all its messages", d.id)
		}
	}
}

// requireLostData ends the test unless the devices' link has lost data of every device.
func (n *badNetwork) requireLostData() {
	n.t.Helper()
	for _, d := range n.devices() {
		if n.deviceLink.history(d.address).lost == 0 {
			n.t.Fatalf("the situation had no effect: the link has lost no data of %s (%s)", d.id, n.verdict(d))
		}
	}
}
