package exhook

import (
	"slices"

	"github.com/mqedge/mqedge/exhook/hook"
)

// UnservedHook is a deciding hook that no provider registers, although it is configured or a node still calls it.
type UnservedHook struct {
	Hook hook.Hook
	// Listed is true if the hook is in [Hooks].Configured, so that a node gets it whenever it loads its hooks.
	Listed bool
	// Nodes has the names of the nodes that have loaded it.
	Nodes []string
}

// unserved returns nothing until all providers have registered, because the last one may register any hook. Topics are not compared.
func (t *hookTable) unserved(nodes []*node) []UnservedHook {
	var registered, listed [hookSlots]bool
	var callers [hookSlots][]string
	for _, n := range nodes {
		m := &t.versions[t.rules.loadedAs(n.version)]
		if !m.complete {
			return nil
		}
		for _, h := range decidingHooks(n, m.merged) {
			registered[h] = true
		}
		for _, h := range decidingHooks(n, t.rules.specs) {
			listed[h] = true
		}
		for _, h := range decidingHooks(n, t.driftOf(n).Unserved) {
			callers[h] = append(callers[h], n.broker.Node)
		}
	}
	var all []UnservedHook
	for h := range hook.Hook(hookSlots) {
		if inUse := listed[h] || len(callers[h]) > 0; inUse && !registered[h] {
			slices.Sort(callers[h])
			all = append(all, UnservedHook{Hook: h, Listed: listed[h], Nodes: slices.Compact(callers[h])})
		}
	}
	return all
}

// decidingHooks returns those hooks of specs that the node knows, and on whose response it acts.
func decidingHooks(n *node, specs []hook.Spec) []hook.Hook {
	var hooks []hook.Hook
	for _, s := range n.broker.Known(specs) {
		if h, known := hook.NamedInAnyVersion(s.Name); known && h.Class() == hook.Deciding {
			hooks = append(hooks, h)
		}
	}
	return hooks
}
