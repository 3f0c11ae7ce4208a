package hookgate

import "github.com/mqedge/mqedge/edge/challenge"

// hooksForChallenge returns what the password challenge needs to know: whether any authentication hook is in use, and what the nodes have
// reported. It needs no endpoints, so it includes the nodes that are not matched.
func (g *Gate) hooksForChallenge() challenge.Hooks {
	hooks := challenge.Hooks{Reports: make(map[string]challenge.Report)}
	for _, observer := range g.config.Observers {
		hooks.Authenticate = hooks.Authenticate || observer.Authenticates()
	}
	for s, r := range g.reports {
		if r.hasEnded() {
			continue
		}
		isAboutAuthentication := r.Checks && !r.OnlyAuthorizes
		hooks.Authenticate = hooks.Authenticate || isAboutAuthentication
		switch {
		case r.Stopped:
		case r.Missing:
			hooks.Reports[s.recordKey()] = challenge.Report{Missing: true, At: r.At}
		default:
			hooks.Reports[s.recordKey()] = challenge.Report{At: r.Load.At}
		}
	}
	return hooks
}
