package exhook

import (
	"log/slog"
	"slices"

	"github.com/mqedge/mqedge/exhook/hook"
)

// An EMQX node may speak ExHook v3 while a provider (hook server) speaks only v2, or the reverse. mqedge can convert calls between these
// versions (versions.go), and such a provider is then a "substitute". It works like a backup server: it gets a call only if no provider of
// the node's own version can take that call. The hooks that a substitute registers are stored under the node's version, not its own.

func (p *provider) speaksNatively(v hook.Version) bool {
	return p.hasRegistered(v) && !p.versions.isSubstitute(v)
}

// onStandby reports whether p is a substitute that must not get a call, because a provider of the call's own version can take it.
func (s *providerSet) onStandby(p *provider, need *requirements) bool {
	v := need.version
	if !p.versions.isSubstitute(v) || !s.hooks.versions[v].hasNativeProvider {
		return false
	}
	return slices.ContainsFunc(s.all, func(other *provider) bool {
		wantsCall := other.speaksNatively(v) && other.wantedHooks[v].Wants(need.hook, need.topic)
		return wantsCall && !slices.Contains(need.tried, other.id) && s.inServiceFor(other, need.node)
	})
}

// inServiceFor reports whether a provider takes the calls of a node, or will again in a moment. A short pause is no reason to use a
// substitute. For example, the provider may be reconnecting after GOAWAY, or answering a repeated OnProviderLoaded.
func (s *providerSet) inServiceFor(p *provider, n *node) bool {
	state := p.loadStateBeforeRetry(n)
	resuming := (p.ready || p.renewing) && !state.hasResult() && p.mayBeReadySoon(shortWait)
	return (state == loadSucceeded || resuming) && s.pool.InUse(p.id)
}

// versionInUse returns the version in which providers get the calls of a node. If some get v2 and others v3, it returns the node's version.
func (s *providerSet) versionInUse(n *node) hook.Version {
	v := s.rules.preferredVersion(n.version)
	hasSubstitute := slices.ContainsFunc(s.all, func(p *provider) bool { return p.versions.isSubstitute(v) })
	if !hasSubstitute || slices.ContainsFunc(s.all, func(p *provider) bool { return p.speaksNatively(v) && s.inServiceFor(p, n) }) {
		return v
	}
	return v.Compatible() // v2 for v3, or the reverse.
}

// standbyReason explains, for the status, why a substitute gets few calls or none. It is "" for other providers.
func (s *providerSet) standbyReason(p *provider, nodes []*node) string {
	for _, n := range nodes {
		isBackup := p.versions.isSubstitute(n.version) && s.hooks.versions[n.version].hasNativeProvider
		if p.ready && isBackup && s.versionInUse(n) == n.version {
			return "it does not serve " + n.version.String() + ", so servers that do are preferred; see exhook.call_as"
		}
	}
	return ""
}

// hooksFor returns the hooks that p contributes to the list for nodes of version v. A substitute contributes too, because it may be the
// only provider that checks passwords.
func (p *provider) hooksFor(v hook.Version) []hook.Spec {
	if !p.versions.isSubstitute(v) {
		return p.specs[v]
	}
	specs, _ := hook.Merge(p.versions.negotiatedFor(v), []hook.Answer{{Specs: p.specs[v]}}) // Drops the hooks that this version lacks.
	return specs
}

// logSubstituteOnlyHooks warns once about each hook that only substitutes have registered in a pool with both versions. Those providers may
// be meant for another cluster, and yet they get every call of that hook.
func (t *hookTable) logSubstituteOnlyHooks(v hook.Version, providers []*provider) {
	reg := &t.versions[v]
	if !reg.hasNativeProvider {
		return
	}
	var own, substitutes []hook.Answer
	for _, p := range providers {
		if p.versions.isSubstitute(v) {
			substitutes = append(substitutes, hook.Answer{Specs: p.hooksFor(v)})
		} else {
			own = append(own, hook.Answer{Specs: p.hooksFor(v)})
		}
	}
	if len(substitutes) == 0 {
		reg.loggedSubstituteOnly = nil
		return
	}
	ownHooks, _ := hook.Merge(v, own)
	substituteHooks, _ := hook.Merge(v, substitutes)
	subtract := func(a, b []hook.Spec) []hook.Spec { return hook.Compare(b, a).Unknown }
	substituteOnly := subtract(substituteHooks, ownHooks)
	for _, name := range describeHooks(subtract(substituteOnly, reg.loggedSubstituteOnly)) {
		t.log.add(slog.LevelWarn, "EMQX nodes get a hook that only hook servers of another protocol version have registered",
			"hook", name, "protocol", v.String(), "called_as", v.Compatible().String(),
			"advice", "if those servers are for another cluster, give each cluster its own upstream")
	}
	reg.loggedSubstituteOnly = substituteOnly
}
