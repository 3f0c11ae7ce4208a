package demo

import (
	"context"
	"net"
	"time"
)

// shutDown is the last scene. It checks the promise that a graceful shutdown disconnects the simulated devices (the fleet) gradually, and
// closes the port. It is played after Ctrl-C too.
func (d *demo) shutDown() {
	d.fleet.publishingPaused.Store(true)
	d.cluster.disableHooks()
	d.fleet.reconnectsDisabled.Store(true)
	addr, connected := d.front.addr().String(), countConnected(d.fleet.snapshot())
	d.screen.logf("The edge drains, as on SIGTERM: it stops accepting clients, and disconnects the %d devices evenly over %v.",
		connected, d.plan.drainOver)
	began := time.Now()
	d.front.drain()
	took := time.Since(began)
	var remaining int
	allClosed := pollUntil(context.Background(), timeout, func() bool {
		remaining = countConnected(d.fleet.snapshot()) + len(d.cluster.clients())
		return remaining == 0
	})
	var disconnects []time.Duration
	for _, s := range d.fleet.snapshot() {
		if !s.connected && s.disconnectedAt.After(began) {
			disconnects = append(disconnects, s.disconnectedAt.Sub(began))
		}
	}
	pace := newPace(disconnects, d.plan.drainOver)
	d.screen.logf("The drain took %s and closed %d connections (%v); %d are left.", brief(took), len(disconnects), pace, remaining)
	fleetWasStarting := d.promises.tls.outcome == promiseNotReached // The first scene checks TLS once the fleet has connected.
	if connected == 0 || fleetWasStarting {
		return // The first few devices cannot show whether a drain is gradual.
	}
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err == nil {
		_ = c.Close()
	}
	portClosed := err != nil
	d.recordPromise(&d.promises.drain, allClosed && portClosed && pace.isGradual(),
		"%d closed in %s (%v); %d left; the port is %s",
		len(disconnects), brief(took), pace, remaining, map[bool]string{true: "closed", false: "still open"}[portClosed])
}
