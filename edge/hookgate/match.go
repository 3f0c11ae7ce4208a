package hookgate

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// A [report] says whether an EMQX node has its hooks. This file matches the report's node (subject) to endpoints, in two ways:
//
//   - by name: the operator has given the endpoints the node's name, or their container has it in its environment
//   - by host: the endpoints are the only ones on the node's host, and no other node is known there
//
// A wrong match would withhold a healthy node, so a node stays unmatched in any other case.

type endpoint struct {
	balancer.EndpointStatus
	upstream string
	hosts    []string
}

func (e *endpoint) ref() endpointRef {
	return endpointRef{Upstream: e.upstream, Address: e.Address, Node: e.Node}
}

// names returns the endpoint's own name, mqedge's name for its node, and EMQX's name for that node. Some may be empty.
func (e *endpoint) names() []string { return []string{e.Name, e.Node, e.EMQXName} }

// namesAnotherNode reports whether the endpoint has a name such as emqx2@host, while the node of s is emqx1@host. Hosts are not
// compared, because operators write them in several ways.
func (e *endpoint) namesAnotherNode(s subject) bool {
	return slices.ContainsFunc(e.names(), func(name string) bool {
		beforeAt, _, hasAt := strings.Cut(name, "@")
		isContainerName := beforeAt == e.Name // CONTAINER@HOST only looks like an EMQX name.
		return hasAt && !isContainerName && beforeAt != s.shortName()
	})
}

// candidate is an EMQX node with the endpoints that may be its own.
type candidate struct {
	report
	named  []*endpoint // The endpoints that have its name.
	onHost []*endpoint // The endpoints on its host.
	rank   int         // 0 if that host is the best guess (usually from the node's name), 1 if it is the fallback.
	// mayBeGone means that the node has stopped or may have crashed since its report, so another node may have got its address.
	mayBeGone bool
}

// matchAll finds the endpoints of each node, and the nodes that have none although they lack their hooks.
func (g *Gate) matchAll(now time.Time) {
	g.matched, g.formerEndpoints, g.unmatched = make(map[subject][]endpointRef), nil, nil
	if len(g.reports) == 0 || len(g.config.Upstreams) == 0 {
		return
	}
	endpoints := g.endpoints()
	byName := indexBy(endpoints, (*endpoint).names)
	byHost := indexBy(endpoints, func(e *endpoint) []string { return e.hosts })
	var candidates []candidate
	for _, r := range g.reports {
		if !r.hasEnded() {
			c := g.candidateOf(r, byName, byHost)
			c.mayBeGone = r.wasEverFoundStopped() || g.lastMatchOf(r.subject, now).mayHaveCrashed(r)
			candidates = append(candidates, c)
		}
	}
	for _, c := range candidates {
		g.matched[c.subject] = refsWithSiblings(dropAmbiguous(c.ownEndpoints(candidates)), byName)
	}
	g.rememberMatches(endpoints, now)
	g.unmatched = g.findUnmatched(candidates, endpoints)
}

func (g *Gate) candidateOf(r report, byName, byHost map[string][]*endpoint) candidate {
	c := candidate{report: r}
	for rank, hosts := range g.hostsOfNode(r) {
		var there []*endpoint
		for _, host := range hosts {
			there = append(there, byHost[host]...)
		}
		if len(c.onHost) == 0 {
			c.onHost, c.rank = there, rank
		}
		// Several hosts can have a node of one name, such as emqx@127.0.0.1, so the endpoints on the node's own host come first.
		c.named = append(c.named, withName(there, r.Node)...)
	}
	if len(c.named) == 0 && !g.matchesOnlyOnItsHost(r) { // Try the name on any host.
		c.named = byName[r.Node]
	}
	if len(c.named) == 0 { // A container's environment may have only the part before the @.
		lacksFullName := func(e *endpoint) bool { return !strings.Contains(e.EMQXName, "@") }
		c.named = slicesx.Filter(withName(c.onHost, r.shortName()), lacksFullName)
	}
	return c
}

// ownEndpoints returns the endpoints that have the node's name. In an upstream without any, it returns the endpoints on the node's host,
// unless another node may be there.
func (c candidate) ownEndpoints(all []candidate) []*endpoint {
	if len(c.named)+len(c.onHost) == 0 {
		return nil
	}
	byHostOnly := slicesx.Filter(c.onHost, func(e *endpoint) bool {
		return !slices.ContainsFunc(c.named, func(named *endpoint) bool { return named.upstream == e.upstream })
	})
	hasRival := slices.ContainsFunc(byHostOnly, func(e *endpoint) bool { return e.namesAnotherNode(c.subject) })
	for _, other := range all {
		switch {
		case other.id() == c.id():
		case overlap(other.named, c.named): // As after renaming emqx2@10.0.0.2 to emqx2@host2. Only a node that may be gone yields.
			if c.mayBeGone && !c.outranks(other) {
				return nil
			}
		case overlap(other.named, byHostOnly): // A name beats a host.
			hasRival = true
		case overlap(other.onHost, byHostOnly): // The better claim wins; in a tie, neither does.
			hasRival = hasRival || !c.outranks(other)
		}
	}
	if hasRival {
		return c.named
	}
	return slices.Concat(c.named, byHostOnly)
}

// outranks reports whether c has a better claim than other to endpoints that both could match. A node that may be gone loses to one that
// is not, because the latter may have taken over its address.
func (c candidate) outranks(other candidate) bool {
	switch {
	case other.mayBeGone:
		return !c.mayBeGone || c.At.After(other.At)
	case c.mayBeGone:
		return false
	}
	return c.rank < other.rank
}

// dropAmbiguous groups the endpoints by upstream, and drops each group that spans several nodes.
func dropAmbiguous(endpoints []*endpoint) []*endpoint {
	return slicesx.Filter(endpoints, func(e *endpoint) bool {
		return !slices.ContainsFunc(endpoints, func(other *endpoint) bool {
			sameNode := other == e || e.Node != "" && other.Node == e.Node
			return other.upstream == e.upstream && !sameNode
		})
	})
}

// refsWithSiblings returns references to the endpoints, and to the other endpoints of their nodes in any upstream.
func refsWithSiblings(endpoints []*endpoint, byName map[string][]*endpoint) (refs []endpointRef) {
	for _, e := range endpoints {
		refs = append(refs, e.ref())
		for _, other := range byName[e.Node] {
			if other.Node == e.Node && !isLoopbackName(e.Node) {
				refs = append(refs, other.ref())
			}
		}
	}
	slices.SortFunc(refs, func(a, b endpointRef) int {
		return cmp.Or(cmp.Compare(a.Upstream, b.Upstream), cmp.Compare(a.Address, b.Address))
	})
	return slices.Compact(refs)
}

func overlap(a, b []*endpoint) bool {
	return slices.ContainsFunc(a, func(e *endpoint) bool { return slices.Contains(b, e) })
}

func withName(endpoints []*endpoint, name string) []*endpoint {
	return slicesx.Filter(endpoints, func(e *endpoint) bool { return name != "" && slices.Contains(e.names(), name) })
}

func indexBy(endpoints []*endpoint, keys func(*endpoint) []string) map[string][]*endpoint {
	index := make(map[string][]*endpoint)
	for _, e := range endpoints {
		for _, key := range keys(e) {
			if key != "" {
				index[key] = append(index[key], e)
			}
		}
	}
	return index
}
