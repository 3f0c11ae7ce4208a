package hookgate

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

// Withheld is an EMQX node that an upstream withholds, and that a probe has found running.
type Withheld struct {
	Node, Reason string
}

// Withheld returns these nodes by upstream, ordered by name.
func (g *Gate) Withheld() map[string][]Withheld {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make(map[string][]Withheld)
	for p, r := range g.excluded {
		if r.Probed && !r.Stopped {
			all[p.Upstream] = append(all[p.Upstream], Withheld{Node: r.Node, Reason: r.reason()})
		}
	}
	for upstream, nodes := range all {
		slices.SortFunc(nodes, func(a, b Withheld) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Reason, b.Reason)) })
		all[upstream] = slices.CompactFunc(nodes, func(a, b Withheld) bool { return a.Node == b.Node })
	}
	return all
}

// poolNode is the node of an endpoint. It has the endpoint's host only with a loopback name, which other hosts may use too.
type poolNode struct{ name, host string }

func poolNodeOf(node, address string) poolNode {
	if isLoopbackName(node) {
		return poolNode{name: node, host: hostOf(address)}
	}
	return poolNode{name: node}
}

// exclude gives each pool its exclusions, and logs the changes.
func (g *Gate) exclude(now time.Time) {
	before := g.excluded
	g.excluded = make(map[place]report)
	for name, u := range g.config.Upstreams {
		byAddress, byNode := make(map[string]string), make(map[poolNode]string)
		if u.Policy == Refuse || u.Policy == Avoid && !g.runsWithoutHooks(name, now) {
			for s, all := range g.places {
				for _, p := range all {
					if r := g.reports[s]; p.Upstream == name && r.excludes(now) {
						g.excluded[p] = r
						byAddress[p.Address] = r.reason()
						byNode[poolNodeOf(p.Node, p.Address)] = r.reason()
					}
				}
			}
		}
		delete(byNode, poolNode{})
		// By its node, an endpoint that discovery adds later is excluded before its first client.
		reason := func(e balancer.Endpoint) string { return cmp.Or(byAddress[e.Addr], byNode[poolNodeOf(e.Node, e.Addr)]) }
		u.Pool.Exclude(Kind, balancer.Exclusion{Reason: reason, Holds: u.Policy.Firmness()})
	}
	for p, r := range g.excluded {
		if _, wasExcluded := before[p]; !wasExcluded {
			g.o.Log.Warn("endpoint is withheld until its EMQX node has loaded its hooks", "upstream", p.Upstream, "endpoint", p.Address,
				"node", balancer.LogName(p.Node), "reason", r.reason())
		}
	}
	for p := range before {
		if _, isExcluded := g.excluded[p]; !isExcluded {
			g.o.Log.Info("endpoint is no longer withheld for missing hooks", "upstream", p.Upstream, "endpoint", p.Address, "node", balancer.LogName(p.Node))
		}
	}
}
