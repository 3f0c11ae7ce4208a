package hookgate

import (
	"cmp"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/slicesx"
)

// Unmatched is an EMQX node that lacks its hooks, but cannot be withheld from clients because the gate cannot tell which endpoint it is.
type Unmatched struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
	Remedy string `json:"-"` // "" stands for the usual remedy, which is to set the endpoint's node.
}

// findUnmatched returns, by upstream, the running nodes without auth hooks that may be behind an endpoint which no node is matched to.
func (g *Gate) findUnmatched(endpoints []*endpoint, now time.Time) map[string][]Unmatched {
	claimed := make(map[endpointRef]bool)
	for _, refs := range g.matched {
		for _, ref := range refs {
			claimed[ref] = true
		}
	}
	isUnclaimed := func(e *endpoint) bool { return !claimed[e.ref()] && !e.isObserved() }
	unclaimed := indexBy(slicesx.Filter(endpoints, isUnclaimed), func(e *endpoint) []string { return []string{e.upstream} })
	if len(unclaimed) == 0 {
		return nil
	}
	for s, refs := range g.matched {
		if len(refs) == 0 {
			g.guessEndpoints(g.reports[s], endpoints, isUnclaimed, now)
		}
	}
	g.yieldGuesses()
	unmatched := make(map[string][]Unmatched)
	for _, r := range g.reports {
		if !r.lacksAuthHooks() || r.Stopped || r.mayBeStopping(now) {
			continue
		}
		for name, candidates := range unclaimed {
			if g.config.Upstreams[name].Policy != Use && g.mayBeAmong(r, name, candidates) {
				unmatched[name] = append(unmatched[name], g.describeUnmatched(r))
			}
		}
	}
	for name, nodes := range unmatched { // The status identifies a problem by the node's name, although several hosts may have that name.
		slices.SortFunc(nodes, func(a, b Unmatched) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Reason, b.Reason)) })
		unmatched[name] = slices.CompactFunc(nodes, func(a, b Unmatched) bool { return a.Node == b.Node })
	}
	return unmatched
}

// guessEndpoints notes the endpoints that are probably an unmatched node's, because each is its upstream's only endpoint on the node's
// host. They are only probed, never withheld. Without the probe, a node that has stopped would be reported as running without hooks.
func (g *Gate) guessEndpoints(r report, endpoints []*endpoint, isUnclaimed func(*endpoint) bool, now time.Time) {
	var likely []*endpoint
	for _, onHost := range indexBy(g.onHostOf(r, endpoints), func(e *endpoint) []string { return []string{e.upstream} }) {
		if len(onHost) == 1 && isUnclaimed(onHost[0]) {
			likely = append(likely, onHost[0])
		}
	}
	refs := refsWithSiblings(likely, nil)
	last := g.lastMatchOf(r.subject, now)
	isLikely := func(former endpointRef) bool { return slices.Contains(refs, former) }
	hasMovedAway := len(last.Places) > 0 && !slices.ContainsFunc(last.Places, isLikely)
	if len(refs) == 0 || hasMovedAway && r.Missing {
		return
	}
	g.likelyEndpoints[r.subject] = refs
	delete(g.formerEndpoints, r.subject)
	if !slices.Equal(refs, last.Places) || last.until.Before(r.until) {
		g.writeLastMatch(r, refs, now)
	}
}

// yieldGuesses turns the likely endpoints of a node without hooks into former ones if they are also those of a node with hooks. That node
// may have replaced it under another name, so a response there proves nothing.
func (g *Gate) yieldGuesses() {
	withHooks := make(map[endpointRef]nodeID)
	for s, refs := range g.likelyEndpoints {
		if s.isAboutAuthHooks() && !g.reports[s].Missing {
			withHooks[refs[0]] = s.id()
		}
	}
	for s, refs := range g.likelyEndpoints {
		if other, found := withHooks[refs[0]]; found && other != s.id() && g.reports[s].Missing {
			g.formerEndpoints[s] = refs
			delete(g.likelyEndpoints, s)
		}
	}
}

// mayBeAmong reports whether a node may be behind one of an upstream's unclaimed endpoints. If the node has or had endpoints elsewhere,
// only the endpoints on its host are possible.
func (g *Gate) mayBeAmong(r report, upstream string, unclaimed []*endpoint) bool {
	if slices.ContainsFunc(g.matched[r.subject], func(ref endpointRef) bool { return ref.Upstream == upstream }) {
		return false
	}
	known := g.lastEndpoints(r.subject)
	usedToBeOwn := func(e *endpoint) bool { return slices.Contains(known, e.ref()) }
	return len(known) == 0 || slices.ContainsFunc(unclaimed, usedToBeOwn) || len(g.onHostOf(r, unclaimed)) > 0
}

func (g *Gate) describeUnmatched(r report) Unmatched {
	if g.isLoopbackNodeOfOtherMember(r) && len(g.likelyEndpoints[r.subject]) == 0 {
		return Unmatched{
			Node: r.Node, Reason: "its name is valid only on " + r.Host.String() + ", and no endpoint there has that name",
			Remedy: "set its endpoint's node to " + r.Node + "; if that endpoint has another address, add it to gossip.announce on that host",
		}
	}
	return Unmatched{Node: r.Node, Reason: "no endpoint has its name, and no test login has reached its hooks"}
}
