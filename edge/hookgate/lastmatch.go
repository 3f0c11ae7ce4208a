package hookgate

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/records"
)

// lastMatchKind is that of the local records which carry a [lastMatch] across upgrades and restarts.
const lastMatchKind = "node_endpoints"

// lastMatch is what an edge remembers of the endpoints of a node. Later versions read it, so its format must stay compatible.
type lastMatch struct {
	Places []place   `json:"places"`        // Where the node was last matched with certainty, in order.
	Seen   time.Time `json:"seen,omitzero"` // The time of the node's latest report.
	// Interrupted means that all places have been down or absent since that report, so another node may be there now.
	Interrupted bool `json:"interrupted,omitempty"`
}

// nodeSummary combines the reports of a node, with the places that they are matched to now.
type nodeSummary struct {
	places           []place
	seen, until      time.Time
	missing, stopped bool
}

// updateLastMatches returns the last match of each node that has one, and stores the changes.
func (g *Gate) updateLastMatches(places map[subject][]place, indexes map[string]index, now time.Time) map[nodeID]lastMatch {
	matches := make(map[nodeID]lastMatch)
	for id, n := range g.summarize(places) {
		var before lastMatch
		record, found := g.o.Store.Get(lastMatchKind, id.key(), true, now)
		if !found || json.Unmarshal(record.Value, &before) != nil {
			before = lastMatch{}
		}
		after := before.next(n, indexes)
		matches[id] = after
		endsEarly := len(after.Places) > 0 && record.Until.Before(n.until)
		if endsEarly || !after.equal(before) {
			g.store(records.Record{Kind: lastMatchKind, Key: id.key(), Local: true, Until: n.until}, id.name, after, now)
		}
	}
	return matches
}

func (g *Gate) summarize(places map[subject][]place) map[nodeID]nodeSummary {
	nodes := make(map[nodeID]nodeSummary)
	for s, r := range g.reports {
		if r.ended() {
			continue
		}
		n := nodes[s.id()]
		n.places = append(n.places, places[s]...)
		slices.SortFunc(n.places, place.compare)
		n.places = slices.Compact(n.places)
		if r.At.After(n.seen) {
			n.seen = r.At
			n.stopped = r.hasStoppedSince()
		}
		if r.until.After(n.until) {
			n.until = r.until
		}
		n.missing = n.missing || r.Missing
		nodes[s.id()] = n
	}
	return nodes
}

// next returns the last match after a step.
func (l lastMatch) next(n nodeSummary, indexes map[string]index) lastMatch {
	isMatched, seenAgain := len(n.places) > 0, n.seen.After(l.Seen)
	if !isMatched && seenAgain && !l.hasLeft(indexes) {
		return lastMatch{} // The node still runs, and its endpoints have become uncertain.
	}
	wasInterrupted := l.Interrupted && !seenAgain
	l.Seen, l.Interrupted = n.seen, wasInterrupted || l.showsOutage(n, indexes)
	if isMatched {
		l.Places = n.places
	}
	return l
}

// showsOutage reports whether the node seems to be away from its places. Weak evidence suffices if it has its hooks, because its next call
// would correct a mistake. A node without hooks makes no calls.
func (l lastMatch) showsOutage(n nodeSummary, indexes map[string]index) bool {
	switch {
	case n.stopped:
		return true
	case n.missing:
		return l.hasLeft(indexes) && !l.awaitsDiscovery(indexes)
	}
	return l.hasLeft(indexes) || l.isDown(indexes)
}

// endpoints returns those of the places that are still in their pools, and have not been given to another node.
func (l lastMatch) endpoints(indexes map[string]index) (endpoints []balancer.EndpointStatus) {
	for _, p := range l.Places {
		for _, e := range indexes[p.Upstream].byAddress[p.Address] {
			if e.Node == p.Node {
				endpoints = append(endpoints, e)
			}
		}
	}
	return endpoints
}

func (l lastMatch) hasLeft(indexes map[string]index) bool {
	return len(l.Places) > 0 && len(l.endpoints(indexes)) == 0
}

func (l lastMatch) isDown(indexes map[string]index) bool {
	endpoints := l.endpoints(indexes)
	return len(endpoints) > 0 && !slices.ContainsFunc(endpoints, func(e balancer.EndpointStatus) bool { return e.Up || e.Refusing })
}

// awaitsDiscovery reports whether the pool of a place is empty, as it is after a start.
func (l lastMatch) awaitsDiscovery(indexes map[string]index) bool {
	return slices.ContainsFunc(l.Places, func(p place) bool { return len(indexes[p.Upstream].byAddress) == 0 })
}

// overlaps reports whether one of the places has the address of one of the others.
func (l lastMatch) overlaps(others []place) bool {
	return slices.ContainsFunc(others, func(p place) bool {
		_, found := slices.BinarySearchFunc(l.Places, p, place.compare)
		return found
	})
}

func (l lastMatch) equal(other lastMatch) bool {
	return l.Interrupted == other.Interrupted && l.Seen.Equal(other.Seen) && slices.Equal(l.Places, other.Places)
}
