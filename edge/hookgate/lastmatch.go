package hookgate

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// lastMatchKind is that of the local records which carry a [lastMatch] across upgrades and restarts.
const lastMatchKind = "node_endpoints"

// lastMatch is where a node was last matched. Discovery removes the endpoints of a node that stops, often before the node unloads its
// hooks, and only a probe at its former address shows that it has stopped. Other versions read this value, so its format must stay compatible.
type lastMatch struct {
	Places []place `json:"places"`
}

// place is an endpoint of an upstream.
type place struct {
	Upstream string `json:"upstream"`
	Address  string `json:"address"`
	Node     string `json:"node,omitempty"` // It is "" if the endpoint is its own node.
}

// rememberMatches stores the matches that have changed, and gives each node without a match its former places.
func (g *Gate) rememberMatches(now time.Time) {
	g.former = make(map[subject][]place)
	for s, places := range g.places {
		var last lastMatch
		record, found := g.o.Store.Get(lastMatchKind, s.id().key(), true, now)
		if found && json.Unmarshal(record.Value, &last) != nil {
			last = lastMatch{}
		}
		until := g.reports[s].until
		switch {
		case len(places) == 0:
			g.former[s] = last.Places
		case !s.Checks && len(g.places[subject{Node: s.Node, Host: s.Host, Checks: true}]) > 0: // The node's other report writes the record.
		case !slices.Equal(places, last.Places), record.Until.Before(until):
			g.store(records.Record{Kind: lastMatchKind, Key: s.id().key(), Local: true, Until: until}, s.Node, lastMatch{places}, now)
		}
	}
}

// lastPlaces returns the endpoints of a node, or its former ones if it has none.
func (g *Gate) lastPlaces(s subject) []place { return slices.Concat(g.places[s], g.former[s]) }
