package hookgate

import (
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
		hosts = append(hosts, s.hostInName())
	}
	m, indexes := newMatcher(g.reports, g.surroundings()), make(map[string]index)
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

func (g *Gate) surroundings() surroundings {
	s := surroundings{resolved: g.resolved, own: g.own, onlyByHost: make(map[subject]bool)}
	if member := g.member(); member.IsValid() { // Behind NAT, no interface has this address.
		s.own = append(slices.Clone(g.own), member.Addr())
	}
	for _, r := range g.reports {
		s.onlyByHost[r.subject] = g.isKnownOnlyByHost(r)
		if r.Host.IsValid() && s.announcers == nil && g.config.Announcers != nil {
			s.announcers = g.config.Announcers()
		}
	}
	return s
}
