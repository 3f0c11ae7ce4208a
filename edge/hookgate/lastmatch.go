package hookgate

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// lastMatchKind is that of the local records which carry a [lastMatch] across upgrades and restarts.
const lastMatchKind = "node_endpoints"

// lastMatch is where a node was last matched. Discovery removes the endpoints of a node that stops, often before the node unloads its
// hooks, and only a probe at its former address shows that it has stopped. Other versions read this value, so its format must stay compatible.
type lastMatch struct {
	Places []place `json:"places"`
	// DownAt is when one of the places went down while it was the node's. Older versions leave it out.
	DownAt time.Time `json:"down_at,omitzero"`

	until time.Time // When the record ends.
}

// mayHaveCrashed reports whether the node's endpoint has gone down since the node's latest report. A node that crashes does not unload
// its hooks, so that is the only sign that the node may have left its address to another.
func (m lastMatch) mayHaveCrashed(r report) bool { return m.DownAt.After(r.At) }

// place is an endpoint of an upstream.
type place struct {
	Upstream string `json:"upstream"`
	Address  string `json:"address"`
	Node     string `json:"node,omitempty"` // It is "" if the endpoint is its own node.
}

// rememberMatches stores the matches that have changed, and gives each node without a match its former places.
func (g *Gate) rememberMatches(endpoints []*endpoint, now time.Time) {
	g.former = make(map[subject][]place)
	down := slicesx.Filter(endpoints, func(e *endpoint) bool { return !e.Up && !e.Refusing })
	for s, places := range g.places {
		r, last := g.reports[s], g.lastMatchOf(s, now)
		current := lastMatch{Places: places, DownAt: downSince(down, places)}
		seemsToCrash := current.mayHaveCrashed(r) && !last.mayHaveCrashed(r)
		if !seemsToCrash {
			current.DownAt = last.DownAt
		}
		switch {
		case len(places) == 0:
			g.former[s] = last.Places
		case !s.Checks && len(g.places[subject{Node: s.Node, Host: s.Host, Checks: true}]) > 0: // The node's other report writes the record.
		case seemsToCrash, !slices.Equal(places, last.Places), last.until.Before(r.until):
			g.store(records.Record{Kind: lastMatchKind, Key: s.id().key(), Local: true, Until: r.until}, s.Node, current, now)
		}
	}
}

// lastMatchOf returns the stored match of a node, or zero.
func (g *Gate) lastMatchOf(s subject, now time.Time) (last lastMatch) {
	record, found := g.o.Store.Get(lastMatchKind, s.id().key(), true, now)
	if !found || json.Unmarshal(record.Value, &last) != nil {
		return lastMatch{}
	}
	last.until = record.Until
	return last
}

// downSince returns when the latest of the places went down, or zero if none is among the endpoints that are down.
func downSince(down []*endpoint, places []place) (latest time.Time) {
	for _, e := range down {
		if slices.Contains(places, e.place()) && e.DownSince.After(latest) {
			latest = e.DownSince
		}
	}
	return latest
}

// lastPlaces returns the endpoints of a node, or its former ones if it has none.
func (g *Gate) lastPlaces(s subject) []place { return slices.Concat(g.places[s], g.former[s]) }
