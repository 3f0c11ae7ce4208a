package exhook

import (
	"slices"

	"github.com/mqedge/mqedge/exhook/hook"
)

// unserved returns the hooks in Hooks.Configured whose response EMQX acts on, but that no provider registers. It returns nil until all
// providers have registered, because the last one may register any hook. Topics are not compared.
func (t *hookTable) unserved(nodes []*node) []hook.Hook {
	var registered, listed []hook.Hook
	for _, n := range nodes {
		m := &t.versions[t.rules.loadedAs(n.version)]
		if !m.complete {
			return nil
		}
		registered = append(registered, decidingHooks(n, m.merged)...)
		listed = append(listed, decidingHooks(n, t.rules.configuredHooks)...)
	}
	slices.Sort(listed)
	return slices.DeleteFunc(slices.Compact(listed), func(h hook.Hook) bool { return slices.Contains(registered, h) })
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
