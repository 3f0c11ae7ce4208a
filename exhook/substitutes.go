package exhook

import (
	"log/slog"
	"slices"

	"github.com/mqedge/mqedge/exhook/hook"
)

// An EMQX node may speak ExHook v3 while a provider (hook server) speaks only v2, or the reverse. mqedge can convert calls between these
// versions (versions.go). A provider that needs this conversion is a "substitute", and the others are "native". A substitute gets a call
// only if no native provider can take it. Its hooks are stored under the node's version, not its own.

func (p *provider) speaksNatively(v hook.Version) bool {
	return p.hasRegisteredHooks(v) && !p.versions.needsConversion(v)
}

// onStandby reports whether p is a substitute that must not get a call, because a native provider can take it.
func (s *providerSet) onStandby(p *provider, need *requirements) bool {
	v := need.version
	if !p.versions.needsConversion(v) || !s.hooks.versions[v].hasNativeProvider {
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
	state := p.loadStateIgnoringResend(n) // The state of the node's OnProviderLoaded at p.
	resuming := (p.ready || p.redialsAfterGoAway) && !state.hasResult() && p.mayBeReadySoon(shortWait)
	return (state == loadSucceeded || resuming) && s.pool.InUse(p.id)
}

// versionInUse returns the version in which providers get the calls of a node. If both versions are in use, it returns the native one.
func (s *providerSet) versionInUse(n *node) hook.Version {
	v := s.rules.preferredVersion(n.version) // exhook.call_as, or else the node's version.
	hasSubstitute := slices.ContainsFunc(s.all, func(p *provider) bool { return p.versions.needsConversion(v) })
	if !hasSubstitute || slices.ContainsFunc(s.all, func(p *provider) bool { return p.speaksNatively(v) && s.inServiceFor(p, n) }) {
		return v
	}
	return v.Compatible() // v2 for v3, or the reverse.
}

// versionMismatchReason explains, for the status, why a substitute gets few calls or none. It is "" for other providers.
func (s *providerSet) versionMismatchReason(p *provider, nodes []*node) string {
	for _, n := range nodes {
		substituteForNative := p.versions.needsConversion(n.version) && s.hooks.versions[n.version].hasNativeProvider
		if p.ready && substituteForNative && s.versionInUse(n) == n.version {
			return "it does not serve " + n.version.String() + ", so servers that do are preferred; see exhook.call_as"
		}
	}
	return ""
}

// hooksFor returns the hooks that p contributes to the list for nodes of version v. A substitute contributes too, because it may be the
// only provider that checks passwords.
func (p *provider) hooksFor(v hook.Version) []hook.Spec {
	if !p.versions.needsConversion(v) {
		return p.hookSpecs[v]
	}
	specs, _ := hook.Merge(p.versions.negotiatedFor(v), []hook.Answer{{Specs: p.hookSpecs[v]}}) // Drops the hooks that p's own version lacks.
	return specs
}

// logSubstituteOnlyHooks warns once about each hook that only substitutes have registered in a pool with both versions. Those providers may
// be meant for another cluster, and yet they get every call of that hook.
func (t *hookTable) logSubstituteOnlyHooks(v hook.Version, providers []*provider) {
	reg := &t.versions[v]
	if !reg.hasNativeProvider {
		return
	}
	var natives, substitutes []hook.Answer
	for _, p := range providers {
		if p.versions.needsConversion(v) {
			substitutes = append(substitutes, hook.Answer{Specs: p.hooksFor(v)})
		} else {
			natives = append(natives, hook.Answer{Specs: p.hooksFor(v)})
		}
	}
	if len(substitutes) == 0 {
		reg.loggedSubstituteOnly = nil
		return
	}
	nativeHooks, _ := hook.Merge(v, natives)
	substituteHooks, _ := hook.Merge(v, substitutes)
	subtract := func(a, b []hook.Spec) []hook.Spec { return hook.Compare(b, a).Unknown } // The hooks in a but not in b.
	substituteOnly := subtract(substituteHooks, nativeHooks)
	for _, name := range describeHooks(subtract(substituteOnly, reg.loggedSubstituteOnly)) {
		t.log.add(slog.LevelWarn, "EMQX nodes get a hook that only hook servers of another protocol version have registered",
			"hook", name, "protocol", v.String(), "called_as", v.Compatible().String(),
			"advice", "if those servers are for another cluster, give each cluster its own upstream")
	}
	reg.loggedSubstituteOnly = substituteOnly
}
