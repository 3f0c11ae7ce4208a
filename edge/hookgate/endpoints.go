package hookgate

import (
	"cmp"
	"slices"
	"time"
)

// place is an endpoint of an upstream. It is part of a [lastMatch], so its format must stay compatible.
type place struct {
	Upstream string `json:"upstream"`
	Address  string `json:"address"`
	Node     string `json:"node,omitempty"` // It is "" if the endpoint is its own node.
}

func (p place) compare(other place) int {
	return cmp.Or(cmp.Compare(p.Upstream, other.Upstream), cmp.Compare(p.Address, other.Address))
}

// matchAll matches the nodes to their endpoints, ends the reports of those that others have replaced, and records where there is no match.
func (g *Gate) matchAll(now time.Time) {
	g.places, g.former, g.unmatched = nil, nil, make(map[string][]Unmatched)
	if len(g.reports) == 0 || len(g.config.Upstreams) == 0 {
		return
	}
	around := g.surroundings()
	indexes := g.indexes(around)
	places, doubts := findNodes(g.reports, around, indexes)
	lastMatches := g.updateLastMatches(places, indexes, now)
	if g.endReplaced(lastMatches, around, indexes, now) {
		places, doubts = findNodes(g.reports, around, indexes)
	}
	g.places, g.former = places, make(map[subject][]place)
	for s, r := range g.reports {
		if last := lastMatches[s.id()]; !r.ended() && len(places[s]) == 0 && last.hasLeft(indexes) {
			g.former[s] = last.Places
		}
	}
	for name, u := range g.config.Upstreams {
		if u.Policy != Use {
			g.unmatched[name] = g.unmatchedIn(name, indexes[name], doubts)
		}
	}
}

// findNodes returns the certain endpoints of each node that has some, and by upstream why its other endpoints are not certain.
func findNodes(reports map[subject]report, around surroundings, indexes map[string]index) (map[subject][]place, map[subject]map[string]string) {
	places := make(map[subject][]place)
	doubts := make(map[subject]map[string]string)
	m := newMatcher(reports, around)
	for _, r := range m.known {
		found, doubted := m.locate(r, indexes)
		if len(found) > 0 {
			places[r.subject] = found
		}
		doubts[r.subject] = doubted
	}
	return places, doubts
}

// indexes returns the endpoints of each upstream, and has the host names of nodes and endpoints resolved.
func (g *Gate) indexes(around surroundings) map[string]index {
	var hosts []string
	for s := range g.reports {
		hosts = append(hosts, s.hostInName())
	}
	indexes := make(map[string]index)
	for name, u := range g.config.Upstreams {
		endpoints := u.Pool.Status().Endpoints
		indexes[name] = around.index(endpoints)
		for _, e := range endpoints {
			hosts = append(hosts, hostOf(e.Address))
		}
	}
	g.needNames(hosts)
	return indexes
}

// lastPlaces returns the endpoints of a node, even if they have left their pools.
func (g *Gate) lastPlaces(s subject) []place { return slices.Concat(g.places[s], g.former[s]) }
