package hookgate

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// place is an endpoint of an upstream. Its node is "" if the endpoint is its own node.
type place struct{ upstream, address, node string }

// matchAll returns the certain matches of all nodes, and records where there is none.
func (g *Gate) matchAll() map[subject][]place {
	g.unmatched = make(map[string][]Unmatched)
	if len(g.reports) == 0 || len(g.config.Upstreams) == 0 {
		g.places = nil
		return nil
	}
	places, doubts := g.findNodes()
	for name, u := range g.config.Upstreams {
		if u.Policy != Use {
			g.unmatched[name] = g.unmatchedIn(name, places, doubts)
		}
	}
	g.remember(places)
	return places
}

// findNodes returns the certain endpoints of each node that has some, and by upstream why its other endpoints are not certain.
func (g *Gate) findNodes() (places map[subject][]place, doubts map[subject]map[string]string) {
	places = make(map[subject][]place)
	doubts = make(map[subject]map[string]string)
	indexes, m := g.indexes()
	for s, r := range g.reports {
		if r.ended() {
			continue
		}
		found, doubted := m.locate(r, indexes)
		if len(found) > 0 {
			places[s] = found
		}
		doubts[s] = doubted
	}
	return places, doubts
}

// unmatchedIn returns the nodes that an upstream could not exclude if they lost their hooks, ordered by name. It must run before remember.
func (g *Gate) unmatchedIn(upstream string, places map[subject][]place, doubts map[subject]map[string]string) []Unmatched {
	var unmatched []Unmatched
	allEndpointsMatched := g.allEndpointsMatched(upstream, places)
	for s, r := range g.reports {
		needsHooks := s.Checks && !r.Stopped && !r.ended()
		if !needsHooks {
			continue
		}
		if doubt := doubts[s][upstream]; doubt != "" {
			unmatched = append(unmatched, Unmatched{Node: s.Node, Reason: doubt})
			continue
		}
		foundInSomeUpstream := len(places[s]) > 0 || len(doubts[s]) > 0
		if foundInSomeUpstream {
			continue
		}
		// A node has been taken out of service if its endpoint has left the pool, or if all endpoints belong to other nodes.
		hadEndpoint := len(g.places[s]) > 0
		outOfService := hadEndpoint || allEndpointsMatched
		if !outOfService {
			unmatched = append(unmatched, Unmatched{Node: s.Node, Reason: "no endpoint matches the node's name or address"})
		}
	}
	slices.SortFunc(unmatched, func(a, b Unmatched) int { return cmp.Compare(a.Node, b.Node) })
	return unmatched
}

// allEndpointsMatched reports whether every endpoint of an upstream belongs to a known node.
func (g *Gate) allEndpointsMatched(upstream string, places map[subject][]place) bool {
	matched := make(map[string]bool)
	for _, ofNode := range places {
		for _, p := range ofNode {
			if p.upstream == upstream {
				matched[p.address] = true
			}
		}
	}
	for _, endpoint := range g.config.Upstreams[upstream].Pool.Members() {
		if !matched[endpoint.Addr] {
			return false
		}
	}
	return true
}

// remember replaces the endpoints to probe. It keeps those that have left their pools, because discovery removes the endpoint of a node
// that stops, and only a probe shows that the node is gone.
func (g *Gate) remember(places map[subject][]place) {
	before := g.places
	g.places = maps.Clone(places)
	for s, last := range before {
		if _, known := g.reports[s]; known && places[s] == nil && !slices.ContainsFunc(last, g.isInPool) {
			g.places[s] = last
		}
	}
}

func (g *Gate) isInPool(p place) bool {
	u, found := g.config.Upstreams[p.upstream]
	return found && slices.ContainsFunc(u.Pool.Members(), func(m balancer.Member) bool { return m.Addr == p.address })
}

// indexes returns the endpoints of each upstream, and a matcher for the current reports.
func (g *Gate) indexes() (map[string]index, matcher) {
	var hosts []string
	for s := range g.reports {
		hosts = append(hosts, s.host())
	}
	m, indexes := newMatcher(g.reports, g.resolved, g.own), make(map[string]index)
	for name, u := range g.config.Upstreams {
		endpoints := u.Pool.Status().Endpoints
		indexes[name] = m.index(endpoints)
		for _, e := range endpoints {
			hosts = append(hosts, hostOf(e.Address))
		}
	}
	g.needNames(hosts)
	return indexes, m
}
