package hookgate

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/beat"
)

const (
	probeEvery   = 5 * time.Second
	resolveEvery = 30 * time.Second
	queryTimeout = 2 * time.Second // For one probe or DNS query.
	maxQueries   = 16              // At a time.
)

// place is an endpoint of an upstream. Its node is "" if the endpoint is its own node.
type place struct{ upstream, address, node string }

// probeAll probes the endpoints of the nodes without hooks.
func (g *Gate) probeAll(ctx context.Context) {
	g.mu.Lock()
	upstreams, places := g.config.Upstreams, maps.Clone(g.places)
	var missing []report
	for s := range places {
		if r := g.reports[s]; r.Missing {
			missing = append(missing, r)
		}
	}
	g.mu.Unlock()
	forEach(missing, func(r report) {
		if runs, known := probeNode(ctx, places[r.subject], upstreams); known && ctx.Err() == nil {
			g.probed(r, runs, time.Now())
		}
	})
}

// probeNode reports whether one of a node's endpoints accepts connections. It does not matter what the endpoint answers.
func probeNode(ctx context.Context, places []place, upstreams map[string]Upstream) (runs, known bool) {
	for _, p := range places {
		u, found := upstreams[p.upstream]
		if !found {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, queryTimeout)
		err := u.Prober.Probe(ctx, p.address)
		cancel()
		_, inconclusive := errors.AsType[balancer.Inconclusive](err)
		switch op, failed := errors.AsType[*net.OpError](err); {
		case inconclusive:
		case failed && op.Op == "dial":
			known = true
		default:
			runs, known = true, true
		}
	}
	return runs, known
}

// probed stores the result of a probe, unless the node's report has been replaced meanwhile.
func (g *Gate) probed(before report, runs bool, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.read(now)[before.subject]
	if !r.Missing || !r.At.Equal(before.At) || r.Probed && r.Stopped == !runs && (!runs || !r.isOld(now)) {
		return
	}
	if r.Unloaded && r.Stopped && runs {
		r.Lapses = now.Add(awaitLoad) // It has started again.
	}
	r.Probed, r.Stopped = true, !runs
	g.write(r, now)
}

// resolveAll looks up this host, and the host names of nodes and endpoints. A name that cannot be resolved keeps its addresses.
func (g *Gate) resolveAll(ctx context.Context) {
	own := g.o.OwnAddresses()
	g.mu.Lock()
	g.own = own
	before := maps.Clone(g.resolved)
	g.mu.Unlock()
	forEach(slices.Collect(maps.Keys(before)), func(host string) {
		ctx, cancel := context.WithTimeout(ctx, queryTimeout)
		defer cancel()
		var known []netip.Addr
		for _, address := range before[host] {
			if ip, err := netip.ParseAddr(address); err == nil {
				known = append(known, ip)
			}
		}
		ips, err := g.o.Resolve(ctx, host, known)
		if err != nil {
			return
		}
		var addresses []string
		for _, ip := range ips {
			addresses = append(addresses, ip.Unmap().String())
		}
		slices.Sort(addresses)
		g.mu.Lock()
		defer g.mu.Unlock()
		g.resolved[host] = slices.Compact(addresses)
	})
	g.Wake()
}

// needNames makes g.resolved hold the names among the hosts, and has new ones looked up. g.mu is held.
func (g *Gate) needNames(hosts []string) {
	before := g.resolved
	g.resolved = make(map[string][]string)
	for _, host := range hosts {
		if _, err := netip.ParseAddr(host); err == nil || host == "" {
			continue
		}
		addresses, known := before[host]
		if g.resolved[host] = addresses; !known {
			beat.Wake(g.newNames)
		}
	}
}

// forEach calls f for all items concurrently, and waits for the results.
func forEach[T any](items []T, f func(T)) {
	var all sync.WaitGroup
	slots := make(chan struct{}, maxQueries)
	for _, item := range items {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			f(item)
		})
	}
	all.Wait()
}
