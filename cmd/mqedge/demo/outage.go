package demo

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
	"github.com/mqedge/mqedge/internal/standin/hooks"
)

// The scenes with a hook server that is killed and returns.

const killedProvider = 1 // The index of the hook server that is killed.

// outage is what the second of these scenes needs from the first.
type outage struct {
	its    []string // clients of the killed hook server
	others []string // of the other hook server
}

// load reports OnProviderLoaded, which the brokers sent before the devices connected.
func (d *demo) load(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	first, _ := d.providers.received(0)
	second, _ := d.providers.received(1)
	d.screen.logf("The brokers send the ExHook calls of EMQX to the edge. Hook server 1 got OnProviderLoaded from %d brokers and handles the calls "+
		"for %d devices. Hook server 2 got it from %d brokers and handles %d devices.", len(first.Nodes), len(first.Clients), len(second.Nodes), len(second.Clients))
}

// awaitCalls waits for a new call for each device, which shows whose it is. Calls of a broker that has just started go to whichever
// hook server got its OnProviderLoaded first.
func (d *demo) awaitCalls(ctx context.Context) {
	began := time.Now()
	until(ctx, timeout, func() bool {
		first, _ := d.providers.received(0)
		second, _ := d.providers.received(1)
		return after(first, clientsOf(first, second), began)+after(second, clientsOf(second, first), began) >= len(d.fleet.devices)
	})
}

func (d *demo) killProvider(ctx context.Context) {
	const v = killedProvider
	d.awaitCalls(ctx)
	if ctx.Err() != nil {
		return
	}
	d.calls.mark()
	killed := time.Now()
	other, _ := d.providers.received(1 - v) // before the kill, because the calls go there at once
	was := d.providers.kill(v)
	d.outage = outage{its: clientsOf(was, other), others: clientsOf(other, was)}
	its := d.outage.its
	d.screen.logf("Hook server %d (%s) is killed while it handles the calls for %d devices.", v+1, d.providers.addrs[v], len(its))

	moved := 0
	until(ctx, timeout, func() bool {
		other, _ = d.providers.received(1 - v)
		moved = after(other, its, killed)
		return moved == len(its)
	})
	if ctx.Err() != nil {
		return
	}
	last := time.Since(killed)
	d.screen.logf("Hook server %d handles the calls for %d of these devices after %s: %v.", 2-v, moved, brief(last), d.calls.sinceMark())
	d.judge(&d.promises.failover, len(its) > 0 && moved == len(its), "%d of %d after %s", moved, len(its), brief(last))
}

func (d *demo) reviveProvider(ctx context.Context) {
	v, its := killedProvider, d.outage.its
	err := retryStart(ctx, func() error { return d.providers.revive(v) })
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.judge(&d.promises.rejoined, false, "it did not start: %v", err)
		d.screen.logf("Hook server %d did not start again: %v", v+1, err)
		return
	}
	began := time.Now()
	d.screen.logf("Hook server %d is back.", v+1)
	var received hooks.Received
	back := 0
	until(ctx, maxTrialWait+timeout, func() bool {
		received, _ = d.providers.received(v)
		back = after(received, its, began)
		return back == len(its) && loadedBy(received) == initialBrokers
	})
	if ctx.Err() != nil {
		return
	}
	last := time.Since(began)
	strangers := slicesx.Count(d.outage.others, func(id string) bool {
		_, ok := received.Clients[id]
		return ok
	})
	nodes := loadedBy(received)
	first := nodes == initialBrokers && received.Early == 0
	d.judge(&d.promises.rejoined, first && back == len(its),
		"OnProviderLoaded from %d brokers, %d calls before it; %d of %d devices after %s, %d of the %d others",
		nodes, received.Early, back, len(its), brief(last), strangers, len(d.outage.others))
	d.screen.logf("It got OnProviderLoaded from %d brokers, and %d hook calls before that. It handles %d of its %d devices again after %s, "+
		"and %d of the %d other devices.", nodes, received.Early, back, len(its), brief(last), strangers, len(d.outage.others))

	a := d.calls.sinceMark()
	d.judge(&d.promises.outage, a.lost == 0, "%v", a)
	d.screen.logf("From the kill until now: %v.", a)
}

// loadedBy counts the initial brokers whose OnProviderLoaded a hook server received.
func loadedBy(h hooks.Received) int {
	n := 0
	for i := range initialBrokers {
		if h.Nodes[nodeName(i)] > 0 {
			n++
		}
	}
	return n
}
