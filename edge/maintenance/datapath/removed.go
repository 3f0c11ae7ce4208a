package datapath

import (
	"slices"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// removedUpstreams describes the upstreams that are not in the configuration any more. They have no checks and no discovery, so they take those of
// their heirs.
func (p *Path) removedUpstreams(current []intent.Upstream, successors intent.Successors) (removed []intent.Upstream) {
	for _, pool := range p.removedPools {
		heirs := heirsAmong(current, successors[pool.Name()])
		u := intent.Upstream{Name: pool.Name(), Removed: true, OtherService: p.otherServices[pool.Name()]}
		for _, e := range Connected(pool) {
			u.Endpoints = append(u.Endpoints, intent.Endpoint{
				Address: e.Address, Name: e.Name, Node: e.Node, Connections: int(e.Connections), Absent: true,
				Down: isDown(heirs, e.Address), Discovery: p.anyAnnouncement(heirs, e.Address),
			})
		}
		removed = append(removed, u)
	}
	return removed
}

// heirsAmong returns the upstreams that the connections of a removed one may belong to. Those of a renamed upstream belong to its new names, so that
// a rename evicts nobody who would have stayed without it. Those of a deleted one may belong to any upstream.
func heirsAmong(current []intent.Upstream, newNames []string) (heirs []intent.Upstream) {
	if len(newNames) == 0 {
		return current
	}
	for _, u := range current {
		if slices.Contains(newNames, u.Name) {
			heirs = append(heirs, u)
		}
	}
	return heirs
}

// isDown reports whether any of the upstreams wants the clients of an address to leave.
func isDown(upstreams []intent.Upstream, address string) bool {
	return slices.ContainsFunc(upstreams, func(u intent.Upstream) bool {
		return slices.ContainsFunc(u.Endpoints, func(e intent.Endpoint) bool { return e.Down && e.Address == address })
	})
}

// anyAnnouncement returns what the discovery of several upstreams says of an address. It is announced if it is for any of them, or if one has it
// from the file or the DNS, even if it is withdrawn for another.
func (p *Path) anyAnnouncement(upstreams []intent.Upstream, address string) (found discovery.Presence) {
	isInPool := func(e intent.Endpoint) bool {
		return e.Address == address && !e.Absent && e.Discovery != discovery.Withdrawn
	}
	for _, u := range upstreams {
		announcement := p.config.Upstreams[u.Name].Inventory.Status(address).Presence
		if announcement == discovery.Announced || slices.ContainsFunc(u.Endpoints, isInPool) {
			return discovery.Announced
		}
		if announcement == discovery.Withdrawn {
			found = discovery.Withdrawn
		}
	}
	return found
}
