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

func (d *demo) connect(ctx context.Context) {
	all := until(ctx, timeout, func() bool { return connected(d.fleet.snapshot()) == fleetSize })
	took := time.Since(d.screen.started)
	if ctx.Err() != nil {
		return
	}
	states := d.fleet.snapshot()
	n := connected(states)
	clients := d.cluster.clients()
	secure := slicesx.Count(states, func(s state) bool { return s.connected && s.tls >= tls.VersionTLS12 && clients[s.id].TLVs.SSL })
	d.judge(&d.promises.tls, all && secure == fleetSize, "%d of %d, the last %s after the start: %s", secure, fleetSize, brief(took), kinds(states))
	d.screen.logf("%d of %d devices are connected through TLS, %s.", n, fleetSize, d.spread(nil))
	d.compareAddresses(ctx)
	if c, ok := d.cluster.clients()[states[0].id]; ok && ctx.Err() == nil {
		d.screen.logf("The brokers see the devices, not the edge: PROXY v%d says that %s is at %s and uses %s.",
			c.ProxyVersion, c.ID, c.Addr, c.TLVs.SSLVersion)
	}
	d.load(ctx)
}

// compareAddresses compares the client addresses that brokers got through PROXY with the sockets of the devices.
func (d *demo) compareAddresses(ctx context.Context) {
	equal := 0
	same := until(ctx, timeout, func() bool {
		clients := d.cluster.clients()
		equal = slicesx.Count(d.fleet.snapshot(), func(s state) bool {
			c := clients[s.id]
			return s.connected && c.ProxyVersion == 2 && c.ProxySource == s.addr
		})
		return equal == fleetSize
	})
	if ctx.Err() == nil {
		d.compared += fleetSize
		d.judge(&d.promises.addresses, same, "%d of %d in the last check, %d comparisons in total", equal, fleetSize, d.compared)
	}
}

func (d *demo) reload(ctx context.Context) {
	const limit = 10_000 // It leaves space for a visitor's clients.
	before := d.fleet.snapshot()
	// The edge's count of refusals includes a visitor's clients, so the demo tries its own.
	logins := make(chan error, 1)
	go func() {
		_, disconnect, err := connectDevices(ctx, d.front.addr(), d.front.roots)
		disconnect()
		logins <- err
	}()
	err := d.front.reload(ctx, limit)
	if err = errors.Join(err, <-logins); err != nil {
		if ctx.Err() == nil {
			d.judge(&d.promises.reload, false, "%v", err)
			d.screen.logf("The reload, or a login during it, failed: %v", err)
		}
		return
	}
	d.screen.logf("The configuration is reloaded while messages flow, with max_connections now %d.", limit)
	if !beat.Sleep(ctx, time.Second) {
		return
	}
	kept := undisturbed(before, d.fleet.snapshot(), nil)
	d.judge(&d.promises.reload, kept == fleetSize, "%d of %d kept, and %d new ones accepted", kept, fleetSize, clusterDevices)
	d.screen.logf("%d of %d connections are the same as before, and %d new ones were accepted.", kept, fleetSize, clusterDevices)
}

func (d *demo) kill(ctx context.Context) {
	const v = killedBroker
	before, its := d.fleet.snapshot(), d.cluster.clientsOf(v)
	victims := len(its)
	d.screen.logf("Broker %d (%s) is killed, with %d devices on it.", v+1, d.cluster.addr(v), victims)
	met := -d.attempts(ctx, v)
	killed := time.Now()
	d.cluster.kill(v)

	var back int
	var lastBack, outAfter time.Duration
	var why string
	until(ctx, timeout, func() bool {
		back, lastBack = returned(before, d.fleet.snapshot(), its, killed)
		if outAfter == 0 {
			if e, err := d.front.endpoint(ctx, d.cluster.addr(v)); err == nil && !e.Up {
				outAfter, why = time.Since(killed), e.Reason
			}
		}
		return back == victims && outAfter > 0
	})
	if ctx.Err() != nil {
		return
	}
	others := fleetSize - victims
	kept := undisturbed(before, d.fleet.snapshot(), its)
	d.judge(&d.promises.kill, victims > 0 && back == victims && kept == others,
		"%d of %d after %s; %d of the %d others kept their connection", back, victims, brief(lastBack), kept, others)
	d.screen.logf("%d of its %d devices have reconnected after %s, %s; %d of the %d other devices kept their connection.",
		back, victims, brief(lastBack), d.spread(its), kept, others)
	if outAfter == 0 {
		d.judge(&d.promises.ejection, false, "not within %v", timeout)
		d.screen.logf("The edge does not show broker %d as down.", v+1)
		return
	}
	why, _, _ = strings.Cut(why, ", next try")
	d.judge(&d.promises.ejection, true, "after %s (%s)", brief(outAfter), why)
	met += d.attempts(ctx, v)
	d.screen.logf("The edge found broker %d down after %s: %s. Until then %d connection attempts had failed there.",
		v+1, brief(outAfter), why, met)
	d.compareAddresses(ctx)
}

func (d *demo) revive(ctx context.Context) {
	const v = killedBroker
	err := retryStart(ctx, func() error { return d.cluster.revive(v) })
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		d.judge(&d.promises.comeback, false, "it did not start: %v", err)
		d.screen.logf("Broker %d did not start again: %v", v+1, err)
		return
	}
	up := until(ctx, timeout, func() bool { // the edge probes it once per fail_timeout
		e, err := d.front.endpoint(ctx, d.cluster.addr(v))
		return err == nil && e.Up
	})
	d.screen.logf("Broker %d is back. Existing connections stay where they are. Every third device reconnects now.", v+1)
	m := d.reconnectSome(ctx, 0, v)
	if ctx.Err() != nil {
		return
	}
	d.judge(&d.promises.comeback, up && m.onIt > 0, "%v", m)
	verdict := "uses it again"
	if !up {
		verdict = "does not use it yet"
	}
	d.screen.logf("%v went to broker %d, so the edge %s. All devices: %s.", m, v+1, verdict, d.spread(nil))
	d.compareAddresses(ctx)
}

// movement says where devices reconnected.
type movement struct {
	onIt, all int // devices that reconnected: to the given broker, and in total
	last      time.Duration
}

func (m movement) String() string {
	return fmt.Sprintf("%d of the %d devices that reconnected within %s", m.onIt, m.all, brief(m.last))
}

// reconnectSome makes every third device, from first on, reconnect, and counts those that reach broker v.
func (d *demo) reconnectSome(ctx context.Context, first, v int) (m movement) {
	before, asked := d.fleet.snapshot(), time.Now()
	who := make(map[string]bool)
	for _, i := range d.fleet.reconnect(first, 3) {
		who[before[i].id] = true
	}
	m.all = len(who)
	until(ctx, timeout, func() bool {
		var back int
		back, m.last = returned(before, d.fleet.snapshot(), who, asked)
		return back == m.all
	})
	for id := range d.cluster.clientsOf(v) {
		if who[id] {
			m.onIt++
		}
	}
	return m
}

// attempts returns how often the edge has tried to connect to broker i.
func (d *demo) attempts(ctx context.Context, i int) int {
	e, err := d.front.endpoint(ctx, d.cluster.addr(i))
	if err != nil {
		return 0
	}
	return int(e.ConnectsTotal)
}

// spread describes how many of these devices, or of all, each broker has.
func (d *demo) spread(of map[string]bool) string {
	var on [allBrokers]int
	for id, c := range d.cluster.clients() {
		if of == nil || of[id] {
			on[c.broker]++
		}
	}
	var parts []string
	for i, n := range on {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d on broker %d", n, i+1))
		}
	}
	return strings.Join(parts, ", ")
}

// returned counts the named devices that have a new connection, and returns how long after since the last of them got
// it.
func returned(before, now []state, who map[string]bool, since time.Time) (n int, last time.Duration) {
	for i, s := range now {
		if who[s.id] && s.connected && s.connections > before[i].connections {
			n++
			last = max(last, s.since.Sub(since))
		}
	}
	return n, last
}

// undisturbed counts the devices that still have their connection, except for those in but.
func undisturbed(before, now []state, but map[string]bool) int {
	n := 0
	for i, s := range now {
		if !but[s.id] && s.connected && s.connections == before[i].connections {
			n++
		}
	}
	return n
}
