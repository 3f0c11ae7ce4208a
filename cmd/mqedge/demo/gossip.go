package demo

import (
	"context"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// In these scenes, an agent (a second mqedge) tells the edge by gossip which brokers and hook servers exist. They check promises
// (claims about mqedge).

// startAgent starts the agent, which announces the initial brokers and the hook servers.
func (d *demo) startAgent() error {
	join, err := d.front.gossipAddr()
	if err != nil {
		return err
	}
	d.agent, err = startAgent(join, d.front.gossipKeyFile, d.options.Version, d.announcements(initialBrokers))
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

// awaitDiscovery waits until the edge knows everything that is announced.
func (d *demo) awaitDiscovery(ctx context.Context) {
	began := time.Now()
	brokers := d.cluster.addresses()
	var known, providers int
	all := pollUntil(ctx, timeout, func() bool {
		s, err := d.front.admin.Status(ctx)
		if err != nil {
			return false
		}
		known = countFromGossip(findEndpoints(s, upstreamName, brokers[:initialBrokers]...))
		providers = countFromGossip(findEndpoints(s, hooksName, d.providers.addrs[:]...))
		return known == initialBrokers && providers == len(d.providers.addrs)
	})
	if ctx.Err() != nil {
		return
	}
	took := brief(time.Since(began))
	d.recordPromise(&d.promises.found, all, "%d of %d brokers and %d of %d hook servers after %s, encrypted",
		known, initialBrokers, providers, len(d.providers.addrs), took)
	d.screen.logf("The edge's configuration names no broker and no hook server. An agent announces them by gossip, encrypted with a new key: "+
		"after %s the edge knows %d brokers and %d hook servers.", took, known, providers)
}

func countFromGossip(endpoints []admin.Endpoint) int {
	return slicesx.Count(endpoints, func(e admin.Endpoint) bool { return e.Source == "gossip" })
}

// addBroker starts another broker and announces it.
func (d *demo) addBroker(ctx context.Context) {
	err := retryStart(ctx, func() error { return d.cluster.revive(addedBroker) })
	if ctx.Err() != nil {
		return
	}
	began := time.Now()
	if err == nil {
		err = d.agent.announce(d.announcements(allBrokers))
	}
	if err != nil {
		d.recordPromise(&d.promises.added, false, "%v", err)
		d.screen.logf("Broker %d is not announced: %v", addedBroker+1, err)
		return
	}
	addr := d.cluster.addr(addedBroker)
	var e admin.Endpoint
	used := pollUntil(ctx, timeout, func() bool {
		e, err = d.front.endpoint(ctx, addr)
		return err == nil && e.Up && !e.Excluded // It is withheld until the edge has tested its hooks.
	})
	took := brief(time.Since(began))
	if ctx.Err() != nil {
		return
	}
	if !used {
		d.recordPromise(&d.promises.added, false, "not within %v", timeout)
		d.screen.logf("Broker %d (%s) is announced, and the edge does not use it.", addedBroker+1, addr)
		return
	}
	d.screen.logf("Broker %d (%s) is new. The agent announces it. The configuration of the edge stays the same, and after %s the edge uses the broker (source: %s). "+
		"Another third of the devices reconnects now.", addedBroker+1, addr, took, e.Source)
	const firstDevice = 1 // Devices 1, 4, 7 and so on. An earlier scene has reconnected devices 0, 3, 6.
	result := d.reconnectEveryThird(ctx, firstDevice, addedBroker)
	if ctx.Err() != nil {
		return
	}
	d.recordPromise(&d.promises.added, e.Source == "gossip" && result.onBroker > 0,
		"in use after %s (source: %s); it got %v", took, e.Source, result)
	d.screen.logf("%v went to broker %d. All devices: %s.", result, addedBroker+1, d.describeSpread(nil))
	d.compareAddresses(ctx)
}

// withdrawBroker stops announcing the added broker, and ends it once it has no clients.
func (d *demo) withdrawBroker(ctx context.Context) {
	before, leaving := d.fleet.snapshot(), d.cluster.clientsOf(addedBroker)
	began := time.Now()
	if err := d.agent.announce(d.announcements(initialBrokers)); err != nil {
		d.recordPromise(&d.promises.withdrawn, false, "%v", err)
		d.screen.logf("Broker %d is still announced: %v", addedBroker+1, err)
		return
	}
	d.screen.logf("The agent withdraws broker %d, with %d devices on it.", addedBroker+1, len(leaving))
	departures := d.awaitDepartures(ctx, addedBroker, leaving, began)
	if ctx.Err() != nil {
		return
	}
	took, now := time.Since(began), d.fleet.snapshot()
	moved, remaining := d.countElsewhere(addedBroker, leaving), len(d.cluster.clientsOf(addedBroker))
	others := fleetSize - len(leaving)
	kept := countUndisturbed(before, now, leaving) // Without the devices that had to leave.
	movedLive := countUndisturbed(before, now, nil) - kept
	pace := newPace(departures, d.plan.drainOver)
	// The edge lists the broker until the clients that the demo's user has connected have left too.
	isUnlisted := pollUntil(ctx, d.plan.drainOver+timeout, func() bool {
		s, err := d.front.admin.Status(ctx)
		return err == nil && len(findEndpoints(s, upstreamName, d.cluster.addr(addedBroker))) == 0
	})
	if ctx.Err() != nil {
		return
	}
	d.cluster.kill(addedBroker)
	allHaveMoved := moved > 0 && moved == len(leaving) && remaining == 0
	d.recordPromise(&d.promises.withdrawn, allHaveMoved && kept == others && isUnlisted && pace.isGradual(),
		"%d of %d within %s, %v; %d of the %d others kept their connection",
		moved, len(leaving), brief(took), pace, kept, others)
	d.screen.logf("%d of its %d devices are on other brokers after %s (%v), and %d of them have moved without a disconnect; "+
		"%d of the %d other devices kept their connection. Broker %d has %d clients left and stops.",
		moved, len(leaving), brief(took), pace, movedLive, kept, others, addedBroker+1, remaining)
}

// awaitDepartures waits until some devices have left a broker for the others, and returns how long after began each of them left. It asks
// the brokers, because a device notices nothing of a live move.
func (d *demo) awaitDepartures(ctx context.Context, from int, devices map[string]bool, began time.Time) (departures []time.Duration) {
	pollUntil(ctx, d.plan.drainOver+timeout, func() bool {
		left := len(d.cluster.clientsOf(from))
		for len(departures) < len(devices)-left {
			departures = append(departures, time.Since(began))
		}
		return left == 0 && d.countElsewhere(from, devices) == len(devices)
	})
	return departures
}

// countElsewhere returns how many of these devices are connected to another broker than the given one.
func (d *demo) countElsewhere(broker int, devices map[string]bool) int {
	clients := d.cluster.clients()
	return slicesx.Count(d.fleet.snapshot(), func(s deviceState) bool {
		c, hasBroker := clients[s.id]
		return devices[s.id] && s.connected && hasBroker && c.broker != broker
	})
}
