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

// findUnmatched returns the running nodes without auth hooks that match no endpoint, by upstream. A candidate is a report about a node's
// hooks, with the endpoints that may be that node's.
func (g *Gate) findUnmatched(candidates []candidate, endpoints []*endpoint) map[string][]Unmatched {
	claimed := make(map[endpointRef]bool)
	for _, refs := range g.matched {
		for _, ref := range refs {
			claimed[ref] = true
		}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.recordKey(), b.recordKey()) })
	unmatched := make(map[string][]Unmatched)
	for _, c := range candidates {
		if !c.lacksAuthHooks() || c.Stopped {
			continue
		}
		for name, u := range g.config.Upstreams {
			isUnclaimed := func(e *endpoint) bool { return e.upstream == name && !claimed[e.ref()] }
			isInUpstream := func(ref endpointRef) bool { return ref.Upstream == name }
			// The status identifies a problem by the node's name, so a name is listed once even if several hosts have it.
			isListed := slices.ContainsFunc(unmatched[name], func(other Unmatched) bool { return other.Node == c.Node })
			found := Unmatched{Node: c.Node}
			usesNodesWithoutHooks := u.Policy == Use
			if usesNodesWithoutHooks || isListed || slices.ContainsFunc(g.matched[c.subject], isInUpstream) {
				continue
			}
			matchWasAmbiguous := slices.ContainsFunc(slices.Concat(c.named, c.onHost), isUnclaimed)
			switch {
			case matchWasAmbiguous:
				found.Reason = "its host has several endpoints, or one that may belong to another node"
			case len(g.lastEndpoints(c.subject)) > 0: // The node's endpoints are in another upstream, or have been removed.
				continue
			case !slices.ContainsFunc(endpoints, isUnclaimed): // All endpoints belong to other nodes, as when each host has its own edge and node.
				continue
			case g.matchesOnlyOnItsHost(c.report): // A name such as emqx@127.0.0.1.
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
