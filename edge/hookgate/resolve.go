package hookgate

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/mqedge/mqedge/internal/beat"
)

// resolveAll looks up this host, and the host names of nodes and endpoints. A name that cannot be resolved keeps its addresses.
func (g *Gate) resolveAll(ctx context.Context) {
	networks := g.o.OwnNetworks()
	g.mu.Lock()
	g.ownNetworks = networks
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

// setNamesToResolve makes the hosts that are not IP addresses the keys of g.resolved, and triggers a lookup of new ones. g.mu is held.
func (g *Gate) setNamesToResolve(hosts []string) {
	before := g.resolved
	g.resolved = make(map[string][]string)
	for _, host := range hosts {
		if _, err := netip.ParseAddr(host); err == nil || host == "" {
			continue
		}
		addresses, known := before[host]
		if g.resolved[host] = addresses; !known {
			beat.Wake(g.resolveNow)
		}
	}
}
