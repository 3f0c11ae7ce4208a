package hookgate

import (
	"cmp"
	"slices"
)

// Unmatched is an EMQX node that lacks its hooks, but cannot be withheld from clients because the gate cannot tell which endpoint it is.
type Unmatched struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
	Remedy string `json:"-"` // "" stands for the usual remedy, which is to set the endpoint's node.
}

// findUnmatched returns, by upstream and ordered by name, the running nodes that lack their authentication or authorization hooks and
// have no match in g.matched.
func (g *Gate) findUnmatched(candidates []candidate, endpoints []*endpoint) map[string][]Unmatched {
	matched := make(map[endpointRef]bool)
	for _, refs := range g.matched {
		for _, ref := range refs {
			matched[ref] = true
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.key(), b.key()) })
	unmatched := make(map[string][]Unmatched)
	for _, c := range candidates {
		isAboutAuthHooks := c.Checks
		if runsWithoutAuthHooks := isAboutAuthHooks && c.Missing && !c.Stopped; !runsWithoutAuthHooks {
			continue
		}
		for name, u := range g.config.Upstreams {
			isUnclaimed := func(e *endpoint) bool { return e.upstream == name && !matched[e.ref()] }
			isInUpstream := func(ref endpointRef) bool { return ref.Upstream == name }
			// The status identifies a problem by the node's name, so a name is listed once even if several hosts have it.
			isListed := slices.ContainsFunc(unmatched[name], func(other Unmatched) bool { return other.Node == c.Node })
			found := Unmatched{Node: c.Node}
			usesNodesWithoutHooks := u.Policy == Use
			switch {
			case usesNodesWithoutHooks, isListed, slices.ContainsFunc(g.matched[c.subject], isInUpstream):
				continue
			case slices.ContainsFunc(slices.Concat(c.named, c.onHost), isUnclaimed):
				// A free endpoint has the node's name or is on its host, so the match was rejected as ambiguous.
				found.Reason = "its host has several endpoints, or one that may belong to another node"
			case len(g.lastEndpoints(c.subject)) > 0: // The node is matched in another upstream, or was matched earlier.
				continue
			case !slices.ContainsFunc(endpoints, isUnclaimed): // All endpoints belong to other nodes, as when each host has its own edge and node.
				continue
			case g.matchesOnlyOnItsHost(c.report):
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
