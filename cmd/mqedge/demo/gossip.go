package demo

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// The scenes about gossip.

// startAgent starts the agent, which announces the initial brokers and the hook servers.
func (d *demo) startAgent() error {
	join, err := d.front.gossip()
	if err != nil {
		return err
	}
	d.agent, err = startAgent(join, d.front.keys, d.options.Version, d.announcements(initialBrokers))
	return err
}

// announcements returns announcements of the hook servers and the first n brokers.
func (d *demo) announcements(n int) []configs.Announcement {
	var all []configs.Announcement
	for i := range n {
		a := announcement(emqxService, d.cluster.addr(i))
		a.Node = nodeName(i) // The edge can then match the calls of hooks to the broker.
		all = append(all, a)
	}
	for _, addr := range d.providers.addrs {
		all = append(all, announcement(hooksService, addr))
	}
	return all
}

// find waits until the edge knows everything that is announced.
func (d *demo) find(ctx context.Context) {
	began := time.Now()
	brokers := d.cluster.addresses()
	var known, providers int
	all := until(ctx, timeout, func() bool {
		s, err := d.front.admin.Status(ctx)
		if err != nil {
			return false
		}
		known = fromGossip(endpoints(s, upstreamName, brokers[:initialBrokers]...))
		providers = fromGossip(endpoints(s, hooksName, d.providers.addrs[:]...))
		return known == initialBrokers && providers == len(d.providers.addrs)
	})
	if ctx.Err() != nil {
		return
	}
	took := brief(time.Since(began))
	d.judge(&d.promises.found, all, "%d of %d brokers and %d of %d hook servers after %s, encrypted",
		known, initialBrokers, providers, len(d.providers.addrs), took)
	d.screen.logf("The edge's configuration names no broker and no hook server. An agent announces them by gossip, encrypted with a new key: "+
		"after %s the edge knows %d brokers and %d hook servers.", took, known, providers)
}

func fromGossip(endpoints []admin.Endpoint) int {
	return slicesx.Count(endpoints, func(e admin.Endpoint) bool { return e.Source == "gossip" })
}

// add starts another broker and announces it.
func (d *demo) add(ctx context.Context) {
	err := retryStart(ctx, func() error { return d.cluster.revive(addedBroker) })
	if ctx.Err() != nil {
		return
	}
	began := time.Now()
	if err == nil {
		err = d.agent.announce(d.announcements(allBrokers))
	}
	if err != nil {
		d.judge(&d.promises.added, false, "%v", err)
		d.screen.logf("Broker %d is not announced: %v", addedBroker+1, err)
		return
	}
	addr := d.cluster.addr(addedBroker)
	var e admin.Endpoint
	used := until(ctx, timeout, func() bool {
		e, err = d.front.endpoint(ctx, addr)
		return err == nil && e.Up
	})
	took := brief(time.Since(began))
	if ctx.Err() != nil {
		return
	}
	if !used {
		d.judge(&d.promises.added, false, "not within %v", timeout)
		d.screen.logf("Broker %d (%s) is announced, and the edge does not use it.", addedBroker+1, addr)
		return
	}
	d.screen.logf("Broker %d (%s) is new. The agent announces it. The configuration of the edge stays the same, and after %s the edge uses the broker (source: %s). "+
		"Another third of the devices reconnects now.", addedBroker+1, addr, took, e.Source)
	m := d.reconnectSome(ctx, 1, addedBroker)
	if ctx.Err() != nil {
		return
	}
	d.judge(&d.promises.added, e.Source == "gossip" && m.onIt > 0, "in use after %s (source: %s); it got %v", took, e.Source, m)
	d.screen.logf("%v went to broker %d. All devices: %s.", m, addedBroker+1, d.spread(nil))
	d.compareAddresses(ctx)
}

// withdraw stops announcing that broker, and ends it once it has no clients.
func (d *demo) withdraw(ctx context.Context) {
	before, its := d.fleet.snapshot(), d.cluster.clientsOf(addedBroker)
	began := time.Now()
	if err := d.agent.announce(d.announcements(initialBrokers)); err != nil {
		d.judge(&d.promises.withdrawn, false, "%v", err)
		d.screen.logf("Broker %d is still announced: %v", addedBroker+1, err)
		return
	}
	d.screen.logf("The agent withdraws broker %d, with %d devices on it.", addedBroker+1, len(its))
	back, left := 0, 0
	pause := longestPause(func() {
		until(ctx, d.plan.drainOver+timeout, func() bool {
			back, _ = returned(before, d.fleet.snapshot(), its, began)
			left = len(d.cluster.clientsOf(addedBroker))
			return back == len(its) && left == 0
		})
	})
	if ctx.Err() != nil {
		return
	}
	last, now := time.Since(began), d.fleet.snapshot()
	others := fleetSize - len(its)
	kept := undisturbed(before, now, its)
	pace := newPace(disconnectTimes(before, now, its, began), d.plan.drainOver, pause)
	isUnlisted := until(ctx, d.plan.drainOver+timeout, func() bool { // The edge lists it until a visitor's clients have left too.
		s, err := d.front.admin.Status(ctx)
		return err == nil && len(endpoints(s, upstreamName, d.cluster.addr(addedBroker))) == 0
	})
	if ctx.Err() != nil {
		return
	}
	d.cluster.kill(addedBroker)
	allHaveMoved := back > 0 && back == len(its) && left == 0
	d.judge(&d.promises.withdrawn, allHaveMoved && kept == others && isUnlisted && pace.isGradual(),
		"%d of %d within %s, %v; %d of the %d others kept their connection",
		back, len(its), brief(last), pace, kept, others)
	d.screen.logf("%d of its %d devices are on other brokers after %s (%v); %d of the %d other devices kept their connection. "+
		"Broker %d has %d clients left and stops.",
		back, len(its), brief(last), pace, kept, others, addedBroker+1, left)
}

// disconnectTimes returns how long after began the connections of these devices ended.
func disconnectTimes(before, now []state, whose map[string]bool, began time.Time) []time.Duration {
	var ends []time.Duration
	for i, s := range now {
		if whose[s.id] && s.until.After(before[i].since) {
			ends = append(ends, s.until.Sub(began))
		}
	}
	return ends
}
