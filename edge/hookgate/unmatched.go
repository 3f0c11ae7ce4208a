package hookgate

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/balancer"
)

// Unmatched is an EMQX node that would get clients without its hooks, because its endpoint is not certain.
type Unmatched struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
	Remedy string `json:"-"` // It is "" if naming the endpoint helps.
}

// unmatchedIn returns the nodes that an upstream could not exclude if they lost their hooks, ordered by name.
func (g *Gate) unmatchedIn(upstream string, x index, doubts map[subject]map[string]string) []Unmatched {
	var unmatched []Unmatched
	unclaimed := g.unclaimedEndpoints(upstream, x)
	for s, r := range g.reports {
		needsHooks := s.Checks && !r.Stopped && !r.ended()
		if !needsHooks {
			continue
		}
		hasLeftPools := len(g.former[s]) > 0
		foundInSomeUpstream := len(g.places[s]) > 0 || len(doubts[s]) > 0
		var reason, remedy string
		switch {
		case hasLeftPools && len(unclaimed) == 0: // Any doubt is about the endpoints of other nodes on its host.
		case doubts[s][upstream] != "":
			reason = doubts[s][upstream]
		case foundInSomeUpstream, hasLeftPools:
		case g.isKnownOnlyByHost(r):
			// Where each host has its own edge and node, the other hosts' nodes need no endpoint here.
			isRemote := func(e balancer.EndpointStatus) bool { return !isLoopback(hostOf(e.Address)) }
			if slices.ContainsFunc(withName(unclaimed, r.Node), isRemote) {
				reason = "its name is valid only on " + r.Host.String() + ", but its endpoint has another address and is not announced from there"
				remedy = "add the endpoint to gossip.announce of the agent or sidecar on the node's host"
			}
		case len(unclaimed) > 0:
			reason = "no endpoint matches the node's name or address"
		}
		if reason != "" {
			unmatched = append(unmatched, Unmatched{Node: s.Node, Reason: reason, Remedy: remedy})
		}
	}
	slices.SortFunc(unmatched, func(a, b Unmatched) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Reason, b.Reason)) })
	// The name is the subject of a problem, so it is listed once even if several hosts have it.
	return slices.CompactFunc(unmatched, func(a, b Unmatched) bool { return a.Node == b.Node })
}

// unclaimedEndpoints returns the endpoints in an upstream that belong to no known node. Without any, a node that has no endpoint has been
// taken out of service.
func (g *Gate) unclaimedEndpoints(upstream string, x index) (unclaimed []balancer.EndpointStatus) {
	matched := make(map[string]bool)
	for _, ofNode := range g.places {
		for _, p := range ofNode {
			if p.Upstream == upstream {
				matched[p.Address] = true
			}
		}
	}
	for address, endpoints := range x.byAddress {
		if !matched[address] {
			unclaimed = append(unclaimed, endpoints...)
		}
	}
	return unclaimed
}
