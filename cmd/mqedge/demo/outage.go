package demo

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
	"github.com/mqedge/mqedge/internal/standin/hooks"
)

// The scenes in which one of the two hook servers ("providers") is killed and returns. The edge hashes each device's hook calls to one of
// them. The killed server's devices must fail over to the other server, and later return.

// Indices of the hook servers. Messages number them from 1.
const (
	survivingProvider = 0
	killedProvider    = 1
)

// outage lists the devices that each hook server handled before the kill. killProvider saves it for reviveProvider.
type outage struct {
	onKilled   []string
	onSurvivor []string
}

// logProvidersLoaded prints what each hook server has received. OnProviderLoaded is the first call that a broker makes.
func (d *demo) logProvidersLoaded(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	first, _ := d.providers.received(0)
	second, _ := d.providers.received(1)
	d.screen.logf("The brokers send the ExHook calls of EMQX to the edge. Hook server 1 got OnProviderLoaded from %d brokers and handles the calls "+
		"for %d devices. Hook server 2 got it from %d brokers and handles %d devices.", len(first.Nodes), len(first.Clients), len(second.Nodes), len(second.Clients))
}

// awaitCalls waits for a new hook call for each device, to learn which hook server handles that device. Older calls may mislead: the calls
// of a broker that has just started go to whichever hook server got its OnProviderLoaded first.
func (d *demo) awaitCalls(ctx context.Context) {
	began := time.Now()
	pollUntil(ctx, timeout, func() bool {
		first, _ := d.providers.received(0)
		second, _ := d.providers.received(1)
		onFirst := countCalledSince(first, clientsHandledBy(first, second), began)
		onSecond := countCalledSince(second, clientsHandledBy(second, first), began)
		return onFirst+onSecond >= len(d.fleet.devices)
	})
}

func (d *demo) killProvider(ctx context.Context) {
	d.awaitCalls(ctx)
	if ctx.Err() != nil {
		return
	}
	d.hookCalls.startWindow()
	killed := time.Now()
	survivor, _ := d.providers.received(survivingProvider) // Read this first, because the calls fail over at once.
	victim := d.providers.kill(killedProvider)
	d.outage = outage{onKilled: clientsHandledBy(victim, survivor), onSurvivor: clientsHandledBy(survivor, victim)}
	devices := d.outage.onKilled
	d.screen.logf("Hook server %d (%s) is killed while it handles the calls for %d devices.",
		killedProvider+1, d.providers.addrs[killedProvider], len(devices))

	moved := 0
	pollUntil(ctx, timeout, func() bool {
		survivor, _ = d.providers.received(survivingProvider)
		moved = countCalledSince(survivor, devices, killed)
		return moved == len(devices)
	})
	if ctx.Err() != nil {
		return
	}
	took := time.Since(killed)
	d.screen.logf("Hook server %d handles the calls for %d of these devices after %s: %v.",
		survivingProvider+1, moved, brief(took), d.hookCalls.windowStats())
	d.recordPromise(&d.promises.failover, len(devices) > 0 && moved == len(devices), "%d of %d after %s", moved, len(devices), brief(took))
}

func (d *demo) reviveProvider(ctx context.Context) {
	devices := d.outage.onKilled
	err := retryStart(ctx, func() error { return d.providers.revive(killedProvider) })
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.recordPromise(&d.promises.rejoined, false, "it did not start: %v", err)
		d.screen.logf("Hook server %d did not start again: %v", killedProvider+1, err)
		return
	}
	began := time.Now()
	d.screen.logf("Hook server %d is back.", killedProvider+1)
	var received hooks.Received
	returned := 0
	pollUntil(ctx, maxTrialWait+timeout, func() bool {
		received, _ = d.providers.received(killedProvider)
		returned = countCalledSince(received, devices, began)
		return returned == len(devices) && countProviderLoaded(received) == initialBrokers
	})
	if ctx.Err() != nil {
		return
	}
	took := time.Since(began)
	fromSurvivor := slicesx.Count(d.outage.onSurvivor, func(id string) bool {
		_, ok := received.Clients[id]
		return ok
	})
	nodes := countProviderLoaded(received)
	loadedBeforeCalls := nodes == initialBrokers && received.Early == 0
	d.recordPromise(&d.promises.rejoined, loadedBeforeCalls && returned == len(devices),
		"OnProviderLoaded from %d brokers, %d calls before it; %d of %d devices after %s, %d of the %d others",
		nodes, received.Early, returned, len(devices), brief(took), fromSurvivor, len(d.outage.onSurvivor))
	d.screen.logf("It got OnProviderLoaded from %d brokers, and %d hook calls before that. It handles %d of its %d devices again after %s, "+
		"and %d of the %d other devices.", nodes, received.Early, returned, len(devices), brief(took), fromSurvivor, len(d.outage.onSurvivor))

	stats := d.hookCalls.windowStats()
	d.recordPromise(&d.promises.outage, stats.lost == 0, "%v", stats)
	d.screen.logf("From the kill until now: %v.", stats)
}

// countProviderLoaded counts the initial brokers whose OnProviderLoaded a hook server received.
func countProviderLoaded(h hooks.Received) int {
	n := 0
	for i := range initialBrokers {
		if h.Nodes[nodeName(i)] > 0 {
			n++
		}
	}
	return n
}
