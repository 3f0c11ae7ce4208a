package problems

import (
	"cmp"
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
	f.hooksOfNodes(u)
	if n := u.ExHook.Waiting; n > 0 {
		f.add(problem.ClientsWaiting, problem.UpstreamSubject(u.Name), "%d calls of upstream %s wait, because every hook server has as many as in_flight allows", n, u.Name)
		f.advise("add hook servers, or raise in_flight if they have spare capacity")
	}
	for _, h := range u.ExHook.Hooks {
		f.calls(u, &h)
	}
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
