package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/problem"
)

// unservedHooks reports the deciding hooks that no hook server registers. Correcting the list does not end the harm, because a node keeps
// the hooks that it has loaded. So those nodes are reported next.
func (f *finder) unservedHooks(u *admin.Upstream) {
	byNode := make(map[string][]string)
	for _, h := range u.ExHook.Unserved {
		description := fmt.Sprintf("%s, which no hook server of upstream %s registers: %s", h.Hook, u.Name, harmOfUnserved(h.Hook))
		if h.Listed {
			f.add(problem.HooksUnserved, problem.UpstreamSubject(u.Name)+" "+h.Hook.String(), "exhook.hooks lists %s", description)
			continue
		}
		for _, node := range h.Nodes {
			byNode[node] = append(byNode[node], description)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		name, hooks := cmp.Or(node, "(unnamed)"), strings.Join(byNode[node], "; and ")
		f.add(problem.HooksUnserved, problem.NodeSubject(name, u.Name), "EMQX node %s still calls %s", name, hooks)
		f.share(name, "still calling "+hooks)
		f.advise(problem.ServeHookAdvice + "; otherwise " + problem.DropHookAdvice)
	}
}

// harmOfUnserved says what a hook does to clients. Its calls get IGNORE, or fail while a server that may register it has not responded.
func harmOfUnserved(h hook.Hook) string {
	const whileAway = "while one hook server is away, "
	switch h {
	case hook.ClientAuthenticate:
		return "EMQX 5.0 to 5.8 refuse every login that no other authenticator accepts, and " + whileAway + "logins can fail on any version"
	case hook.ClientAuthorize:
		return whileAway + "subscriptions and messages can be denied"
	default:
		return whileAway + "all messages can be delayed, and with on_failure: deny they are dropped"
	}
}
