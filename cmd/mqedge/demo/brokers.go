package demo

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// The scenes in which the devices connect, the edge is reloaded, and a broker is killed and returns.

const killedBroker = 1 // The index of the broker that is killed.

// awaitFleet is the first scene. It waits until all simulated devices (the fleet) are connected.
func (d *demo) awaitFleet(ctx context.Context) {
	allConnected := pollUntil(ctx, timeout, func() bool { return countConnected(d.fleet.snapshot()) == fleetSize })
	took := time.Since(d.screen.started)
	if ctx.Err() != nil {
		return
	}
	states := d.fleet.snapshot()
	n := countConnected(states)
	clients := d.cluster.clients()
	secure := slicesx.Count(states, func(s deviceState) bool {
		return s.connected && s.tlsVersion >= tls.VersionTLS12 && clients[s.id].TLVs.SSL
	})
	d.recordPromise(&d.promises.tls, allConnected && secure == fleetSize,
		"%d of %d, the last %s after the start: %s", secure, fleetSize, brief(took), protocolCounts(states))
	d.screen.logf("%d of %d devices are connected through TLS, %s.", n, fleetSize, d.describeSpread(nil))
	d.compareAddresses(ctx)
	if c, ok := d.cluster.clients()[states[0].id]; ok && ctx.Err() == nil {
		d.screen.logf("The brokers see the devices, not the edge: PROXY v%d says that %s is at %s and uses %s.",
			c.ProxyVersion, c.ID, c.Addr, c.TLVs.SSLVersion)
	}
	d.logProvidersLoaded(ctx)
}

// compareAddresses compares the client addresses that brokers got through PROXY with the sockets of the devices.
func (d *demo) compareAddresses(ctx context.Context) {
	equal := 0
	same := pollUntil(ctx, timeout, func() bool {
		clients := d.cluster.clients()
		equal = slicesx.Count(d.fleet.snapshot(), func(s deviceState) bool {
			c := clients[s.id]
			return s.connected && c.ProxyVersion == 2 && c.ProxySource == s.addr
		})
		return equal == fleetSize
	})
	if ctx.Err() == nil {
		d.addressesCompared += fleetSize
		d.recordPromise(&d.promises.addresses, same, "%d of %d in the last check, %d comparisons in total", equal, fleetSize, d.addressesCompared)
	}
}

func (d *demo) reload(ctx context.Context) {
	const maxConnections = 10_000 // It leaves space for clients of the visitor, the person who runs the demo.
	before := d.fleet.snapshot()
	const extraDevices = clusterDevices // The number that connectDevices connects.
	// Extra devices connect during the reload, to show that it refuses nobody. The edge's count of refusals cannot show that, because it
	// includes the visitor's clients.
	logins := make(chan error, 1)
	go func() {
		_, disconnect, err := connectDevices(ctx, d.front.addr(), d.front.roots)
		disconnect()
		logins <- err
	}()
	err := d.front.reloadWithMaxConnections(ctx, maxConnections)
	if err = errors.Join(err, <-logins); err != nil {
		if ctx.Err() == nil {
			d.recordPromise(&d.promises.reload, false, "%v", err)
			d.screen.logf("The reload, or a login during it, failed: %v", err)
		}
		return
	}
	d.screen.logf("The configuration is reloaded while messages flow, with max_connections now %d.", maxConnections)
	if !beat.Sleep(ctx, time.Second) {
		return
	}
	kept := countUndisturbed(before, d.fleet.snapshot(), nil)
	d.recordPromise(&d.promises.reload, kept == fleetSize, "%d of %d kept, and %d new ones accepted", kept, fleetSize, extraDevices)
	d.screen.logf("%d of %d connections are the same as before, and %d new ones were accepted.", kept, fleetSize, extraDevices)
}

func (d *demo) killBroker(ctx context.Context) {
	const victim = killedBroker
	before, victimIDs := d.fleet.snapshot(), d.cluster.clientsOf(victim)
	victims := len(victimIDs)
	d.screen.logf("Broker %d (%s) is killed, with %d devices on it.", victim+1, d.cluster.addr(victim), victims)
	attemptsBeforeKill := d.connectAttempts(ctx, victim)
	killed := time.Now()
	d.cluster.kill(victim)

	var reconnected int
	var lastBack, downAfter time.Duration
	var reason string
	pollUntil(ctx, timeout, func() bool {
		reconnected, lastBack = countReconnected(before, d.fleet.snapshot(), victimIDs, killed)
		if downAfter == 0 {
			if e, err := d.front.endpoint(ctx, d.cluster.addr(victim)); err == nil && !e.Up {
				downAfter, reason = time.Since(killed), e.Reason
			}
		}
		return reconnected == victims && downAfter > 0
	})
	if ctx.Err() != nil {
		return
	}
	others := fleetSize - victims
	kept := countUndisturbed(before, d.fleet.snapshot(), victimIDs)
	d.recordPromise(&d.promises.kill, victims > 0 && reconnected == victims && kept == others,
		"%d of %d after %s; %d of the %d others kept their connection", reconnected, victims, brief(lastBack), kept, others)
	d.screen.logf("%d of its %d devices have reconnected after %s, %s; %d of the %d other devices kept their connection.",
		reconnected, victims, brief(lastBack), d.describeSpread(victimIDs), kept, others)
	if downAfter == 0 {
		d.recordPromise(&d.promises.ejection, false, "not within %v", timeout)
		d.screen.logf("The edge does not show broker %d as down.", victim+1)
		return
	}
	reason, _, _ = strings.Cut(reason, ", next try")
	d.recordPromise(&d.promises.ejection, true, "after %s (%s)", brief(downAfter), reason)
	failedAttempts := d.connectAttempts(ctx, victim) - attemptsBeforeKill
	d.screen.logf("The edge found broker %d down after %s: %s. Until then %d connection attempts had failed there.",
		victim+1, brief(downAfter), reason, failedAttempts)
	d.compareAddresses(ctx)
}

func (d *demo) reviveBroker(ctx context.Context) {
	const victim = killedBroker
	err := retryStart(ctx, func() error { return d.cluster.revive(victim) })
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.recordPromise(&d.promises.comeback, false, "it did not start: %v", err)
		d.screen.logf("Broker %d did not start again: %v", victim+1, err)
		return
	}
	up := pollUntil(ctx, timeout, func() bool { // The edge probes the broker once per fail_timeout.
		e, err := d.front.endpoint(ctx, d.cluster.addr(victim))
		return err == nil && e.Up && !e.Excluded // It is withheld until the edge has tested its hooks.
	})
	d.screen.logf("Broker %d is back. Existing connections stay where they are. Every third device reconnects now.", victim+1)
	result := d.reconnectEveryThird(ctx, 0, victim)
	if ctx.Err() != nil {
		return
	}
	d.recordPromise(&d.promises.comeback, up && result.onBroker > 0, "%v", result)
	verdict := "uses it again"
	if !up {
		verdict = "does not use it yet"
	}
	d.screen.logf("%v went to broker %d, so the edge %s. All devices: %s.", result, victim+1, verdict, d.describeSpread(nil))
	d.compareAddresses(ctx)
}

// reconnectResult is the result of reconnectEveryThird.
type reconnectResult struct {
	onBroker, total int
	took            time.Duration // Until the last device was back.
}

func (r reconnectResult) String() string {
	return fmt.Sprintf("%d of the %d devices that reconnected within %s", r.onBroker, r.total, brief(r.took))
}

// reconnectEveryThird makes every third device reconnect, beginning at firstDevice, and counts those that reach the given broker.
func (d *demo) reconnectEveryThird(ctx context.Context, firstDevice, broker int) (result reconnectResult) {
	before, began := d.fleet.snapshot(), time.Now()
	ids := make(map[string]bool)
	for _, i := range d.fleet.reconnect(firstDevice, 3) {
		ids[before[i].id] = true
	}
	result.total = len(ids)
	pollUntil(ctx, timeout, func() bool {
		var back int
		back, result.took = countReconnected(before, d.fleet.snapshot(), ids, began)
		return back == result.total
	})
	for id := range d.cluster.clientsOf(broker) {
		if ids[id] {
			result.onBroker++
		}
	}
	return result
}

// connectAttempts returns how often the edge has tried to connect to broker i.
func (d *demo) connectAttempts(ctx context.Context, i int) int {
	e, err := d.front.endpoint(ctx, d.cluster.addr(i))
	if err != nil {
		return 0
	}
	return int(e.ConnectsTotal)
}

// describeSpread says how many of the devices with these ids each broker has. Nil means all devices.
func (d *demo) describeSpread(ids map[string]bool) string {
	var perBroker [allBrokers]int
	for id, c := range d.cluster.clients() {
		if ids == nil || ids[id] {
			perBroker[c.broker]++
		}
	}
	var parts []string
	for i, n := range perBroker {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d on broker %d", n, i+1))
		}
	}
	return strings.Join(parts, ", ")
}

// countReconnected counts the devices in ids that have a new connection. The duration runs from start to the last reconnect.
func countReconnected(before, now []deviceState, ids map[string]bool, start time.Time) (n int, took time.Duration) {
	for i, s := range now {
		if ids[s.id] && s.connected && s.connections > before[i].connections {
			n++
			took = max(took, s.connectedAt.Sub(start))
		}
	}
	return n, took
}

// countUndisturbed counts the devices that have the same connection in both snapshots. It skips the excluded ids.
func countUndisturbed(before, now []deviceState, excluded map[string]bool) int {
	n := 0
	for i, s := range now {
		if !excluded[s.id] && s.connected && s.connections == before[i].connections {
			n++
		}
	}
	return n
}
