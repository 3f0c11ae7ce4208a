package demo

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/standin/hooks"
)

// display shows a table after every scene and at intervals, until the returned function is called. The given interval applies to output
// that is not a terminal, where each table is printed anew.
func (d *demo) display(table func(view) []string, every time.Duration) (stop func()) {
	if d.screen.terminal {
		every = 500 * time.Millisecond
	}
	ctx, cancel := context.WithCancel(context.Background())
	var showing sync.WaitGroup
	showing.Go(func() {
		for tick := time.Second; ; tick = every { // show it early if the start is slow
			select {
			case <-ctx.Done():
				return
			case <-d.changed:
			case <-time.After(tick):
			}
			if v := d.view(ctx); ctx.Err() == nil {
				d.screen.show(table(v))
			}
		}
	})
	return func() {
		cancel()
		showing.Wait()
		d.screen.removeTable()
	}
}

func (d *demo) view(ctx context.Context) view {
	v := view{devices: d.fleet.snapshot(), log: d.front.log.String(), dashboardURL: d.front.dashboard()}
	if s, err := d.front.admin.Status(ctx); err == nil {
		brokers := d.cluster.addresses()
		v.endpoints, v.providers = findEndpoints(s, upstreamName, brokers[:]...), findEndpoints(s, hooksName, d.providers.addrs[:]...)
		v.endpoints = append(v.endpoints, findEndpoints(s, newClusterName, brokers[addedBroker])...)
		v.answered, v.members = true, s.Members
	}
	now := time.Now()
	var received [2]hooks.Received
	for i := range v.hookLoad {
		received[i], v.hookLoad[i].calls = d.providers.received(i)
		v.hookLoad[i].perSecond = d.callRates[i].perSecond(now, v.hookLoad[i].calls)
	}
	for i := range v.hookLoad {
		v.hookLoad[i].clients = len(clientsHandledBy(received[i], received[1-i]))
	}
	v.calls, v.callP50, v.callP99 = d.hookCalls.total()
	v.messages, v.p50, v.p99 = d.fleet.messages(now)
	v.perSecond = d.rate.perSecond(now, v.messages.delivered)
	clients := d.cluster.clients()
	shown := make(map[int]bool) // The table shows one client of each broker.
	for _, s := range v.devices {
		if c, ok := clients[s.id]; ok && !shown[c.broker] {
			shown[c.broker] = true
			v.clientAddrs = append(v.clientAddrs, c.Addr.String())
		}
	}
	slices.Sort(v.clientAddrs)
	return v
}
