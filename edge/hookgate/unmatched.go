package hookgate

import (
	"cmp"
	"slices"
)

// Unmatched is an EMQX node that lacks its hooks, and whose report withholds nothing because its endpoint is not known.
type Unmatched struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
	Remedy string `json:"-"` // It is "" if setting the endpoint's node helps.
}

// findUnmatched returns these nodes by upstream, ordered by name.
func (g *Gate) findUnmatched(candidates []candidate, endpoints []*endpoint) map[string][]Unmatched {
	matched := make(map[place]bool)
	for _, places := range g.places {
		for _, p := range places {
			matched[p] = true
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.key(), b.key()) })
	unmatched := make(map[string][]Unmatched)
	for _, c := range candidates {
		if runsWithoutHooks := c.Checks && c.Missing && !c.Stopped; !runsWithoutHooks {
			continue
		}
		for name, u := range g.config.Upstreams {
			// A node is not in an upstream whose endpoints all belong to other nodes, as when each host has its own edge and node.
			isFree := func(e *endpoint) bool { return e.upstream == name && !matched[e.place()] }
			isInUpstream := func(p place) bool { return p.Upstream == name }
			// The name is the subject of a problem, so it is listed once even if several hosts have it.
			isListed := slices.ContainsFunc(unmatched[name], func(other Unmatched) bool { return other.Node == c.Node })
			found := Unmatched{Node: c.Node}
			switch {
			case u.Policy == Use, isListed, slices.ContainsFunc(g.places[c.subject], isInUpstream):
				continue
			case slices.ContainsFunc(slices.Concat(c.named, c.onHost), isFree):
				found.Reason = "its host has several endpoints, or one that may belong to another node"
			case len(g.lastPlaces(c.subject)) > 0, !slices.ContainsFunc(endpoints, isFree):
				continue
			case g.isBoundToHost(c.report):
				found.Reason = "its name is valid only on " + c.Host.String() + ", and no endpoint is on that host or announced from there"
				found.Remedy = "add its endpoint to gossip.announce of the agent or sidecar on that host, and set its node to " + c.Node
			default:
				found.Reason = "no endpoint has its name, or is on its host"
			}
			unmatched[name] = append(unmatched[name], found)
		}
	}
	return unmatched
}
