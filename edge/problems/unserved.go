package problems

import (
	"strings"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
)

// checkUnservedHooks reports the hooks in the setting exhook.hooks that no hook server registers, if EMQX acts on their response.
func (f *finder) checkUnservedHooks(u *admin.Upstream) {
	for _, h := range u.ExHook.Unserved {
		f.add(problem.HooksUnserved, problem.UpstreamSubject(u.Name)+" "+h.String(),
			"exhook.hooks lists %s, which no hook server of upstream %s registers: %s", h, u.Name, harmOfUnserved(h))
	}
}

// harmOfUnserved says how such a hook affects clients. Its calls get IGNORE, or fail while a server that may register it has not responded.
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

// checkUnknownHooks reports the hook servers that register a name which ExHook does not have. EMQX would refuse the whole list and show the
// server as not connected. mqedge skips the name to keep the other hooks, so EMQX shows nothing wrong.
func (f *finder) checkUnknownHooks(u *admin.Upstream) {
	const maxListed = 5
	for _, e := range u.Endpoints {
		if e.Provider == nil || len(e.Provider.UnknownHooks) == 0 {
			continue
		}
		names := strings.Join(numtext.FirstOf(e.Provider.UnknownHooks, maxListed), ", ")
		f.add(problem.HooksUnknown, subjectOf(u, &e), "%s registers hooks that EMQX will never call: %s", nameOf(u, &e), names)
		f.groupByCause(e.Label(), "registering hooks in upstream "+u.Name+" that EMQX will never call: "+names)
	}
}
