package problems

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/problem"
)

// minLost is how many calls must be lost. A hook server that stops normally may lose the one that it is handling.
const minLost = 3

// hooks has the rules for ExHook.
func (f *finder) hooks(u *admin.Upstream) {
	for _, n := range u.UnmatchedNodes {
		f.add(problem.NodeUnmatched, problem.NodeSubject(n.Node, u.Name),
			"EMQX node %s cannot be matched to an endpoint of upstream %s, so it would get clients even while its hooks are missing: %s", n.Node, u.Name, n.Reason)
	}
	if u.ExHook == nil {
		return
	}
	f.unusedHooks(u)
	f.hooksOfNodes(u)
	if n := u.ExHook.Waiting; n > 0 {
		f.add(problem.ClientsWaiting, problem.UpstreamSubject(u.Name), "%d calls of upstream %s wait, because every hook server has as many as in_flight allows", n, u.Name)
		f.advise("add hook servers, or raise in_flight if they have spare capacity")
	}
	for _, h := range u.ExHook.Hooks {
		f.calls(u, &h)
	}
}

// unusedHooks reports hooks that no node has ever reached. Nothing else shows a wrong URL, because such a node serves its clients normally.
func (f *finder) unusedHooks(u *admin.Upstream) {
	used := len(u.ExHook.Nodes) > 0 || f.HooksInUse[u.Name]
	if !used && slices.ContainsFunc(f.Upstreams, hasServedDevices) {
		f.add(problem.HooksUnused, problem.UpstreamSubject(u.Name),
			"devices are served, but no EMQX node is known to have loaded or called the hooks of upstream %s, so EMQX may accept every client", u.Name)
	}
}

func hasServedDevices(u admin.Upstream) bool {
	if u.Protocol == "grpc" || u.Protocol == "http" {
		return false
	}
	return slices.ContainsFunc(u.Endpoints, func(e admin.Endpoint) bool { return e.Connections > 0 || e.ConnectsTotal > 0 })
}

// hooksOfNodes reports the EMQX nodes that do not call all hooks that the hook servers want.
func (f *finder) hooksOfNodes(u *admin.Upstream) {
	for _, n := range u.ExHook.Nodes {
		name := cmp.Or(n.Node, "(unnamed)")
		subject := problem.NodeSubject(name, u.Name)
		switch n.Hooks {
		case exhook.HooksMissing:
			f.add(problem.HooksMissing, subject, "EMQX node %s runs without the hooks of upstream %s, and may accept every client: %s", name, u.Name, n.Reason)
		case exhook.HooksPartial:
			f.add(problem.HooksDiffer, subject, "EMQX node %s may not call all hooks of upstream %s: %s", name, u.Name, n.Reason)
		}
	}
	for _, d := range u.ExHook.Drift {
		if len(d.Unknown) > 0 { // The other drift, a hook that no server wants any more, only costs time.
			f.add(problem.HooksDiffer, problem.NodeSubject(d.Node, u.Name), "EMQX node %s does not call these hooks of upstream %s: %s", d.Node, u.Name, strings.Join(d.Unknown, ", "))
		}
	}
}

// calls reports a hook if most of its recent calls have failed, or else if a significant part of them was dropped or has failed.
func (f *finder) calls(u *admin.Upstream, h *exhook.HookStatus) {
	subject := problem.UpstreamSubject(u.Name) + " " + h.Name
	all := f.trends.increase(subject, "calls", h.Calls)
	// A fallback may also count as an error.
	failed := max(f.trends.increase(subject, "fallbacks", h.Fallbacks), f.trends.increase(subject, "errors", h.Errors))
	dropped := f.trends.increase(subject, "dropped", h.EarlyDropped)
	if h.Name == "other" { // These are not calls of EMQX.
		return
	}
	switch {
	case mostFail(failed, all):
		f.add(problem.HookCallsFailing, subject, "most %s calls of upstream %s fail: %d of the latest %d", h.Name, u.Name, failed, all)
	case significant(int(dropped), int(all), minLost):
		f.add(problem.HookCallsLost, subject, "%d %s notifications of upstream %s were acknowledged to EMQX, but never delivered", dropped, h.Name, u.Name)
	case significant(int(failed), int(all), minLost):
		f.add(problem.HookCallsLost, subject, "%d of the latest %d %s calls of upstream %s have failed", failed, all, h.Name, u.Name)
	}
}
