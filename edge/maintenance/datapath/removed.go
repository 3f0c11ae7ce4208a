package datapath

import (
	"slices"

	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
)

// removedUpstreams describes the upstreams that are not in the configuration any more. They have no health checks or discovery, so the
// state of their endpoints comes from their successors among the current upstreams.
func (p *Path) removedUpstreams(current []intent.Upstream, newNames intent.Successors) (removed []intent.Upstream) {
	for _, pool := range p.removedPools {
		successors := successorsAmong(current, newNames[pool.Name()])
		u := intent.Upstream{Name: pool.Name(), Removed: true, OtherService: p.otherServices[pool.Name()]}
		for _, e := range Connected(pool) {
			u.Endpoints = append(u.Endpoints, intent.Endpoint{
				Address: e.Address, Name: e.Name, Node: e.Node, Connections: int(e.Connections), Absent: true,
				Down: isDownInAny(successors, e.Address), Discovery: p.mergedPresence(successors, e.Address),
			})
		}
		removed = append(removed, u)
	}
	return removed
}

// successorsAmong returns the upstreams that may stand in for a removed one. For a renamed upstream these are its new names, so that the
// rename itself evicts nobody. For a deleted one they are all current upstreams.
func successorsAmong(current []intent.Upstream, newNames []string) (successors []intent.Upstream) {
	if len(newNames) == 0 {
		return current
	}
	for _, u := range current {
		if slices.Contains(newNames, u.Name) {
			successors = append(successors, u)
		}
	}
	return successors
}

// isDownInAny reports whether any of the upstreams marks an address Down, which means that its clients must leave.
func isDownInAny(upstreams []intent.Upstream, address string) bool {
	return slices.ContainsFunc(upstreams, func(u intent.Upstream) bool {
		return slices.ContainsFunc(u.Endpoints, func(e intent.Endpoint) bool { return e.Down && e.Address == address })
	})
}

// mergedPresence merges what the discovery of several upstreams says about an address. Announced overrides Withdrawn. An address that a
// pool has from the configuration file or DNS counts as announced.
func (p *Path) mergedPresence(upstreams []intent.Upstream, address string) (found discovery.Presence) {
	isInPool := func(e intent.Endpoint) bool {
		return e.Address == address && !e.Absent && e.Discovery != discovery.Withdrawn
	}
	for _, u := range upstreams {
		presence := p.config.Upstreams[u.Name].Inventory.Status(address).Presence
		if presence == discovery.Announced || slices.ContainsFunc(u.Endpoints, isInPool) {
			return discovery.Announced
		}
		if presence == discovery.Withdrawn {
			found = discovery.Withdrawn
		}
	}
	return found
}
