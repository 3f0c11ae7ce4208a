package exhook

import (
	"slices"

	"github.com/mqedge/mqedge/exhook/hook"
)

// unserved returns the configured hooks that no provider (hook server) has registered. Only hooks whose response EMQX acts on count, and
// their topic filters are ignored. The result is nil until all providers have registered, because the last one may register any hook.
func (t *hookTable) unserved(nodes []*node) []hook.Hook {
	var registered, configured []hook.Hook
	for _, n := range nodes {
		reg := &t.versions[t.rules.preferredVersion(n.version)]
		if !reg.complete {
			return nil
		}
		registered = append(registered, decidingHooks(n, reg.merged)...)
		configured = append(configured, decidingHooks(n, t.rules.configuredHooks)...)
	}
	slices.Sort(configured)
	return slices.DeleteFunc(slices.Compact(configured), func(h hook.Hook) bool { return slices.Contains(registered, h) })
}

// decidingHooks returns the hooks in specs that the EMQX node supports and whose response it acts on, such as client.authenticate.
func decidingHooks(n *node, specs []hook.Spec) []hook.Hook {
	var hooks []hook.Hook
	for _, s := range n.broker.Known(specs) {
		if h, known := hook.NamedInAnyVersion(s.Name); known && h.Class() == hook.Deciding {
			hooks = append(hooks, h)
		}
	}
	return hooks
}
