package exhook

import (
	"log/slog"
	"slices"

	"github.com/mqedge/mqedge/exhook/hook"
)

// A substitute is a provider (hook server) that lacks an EMQX node's version of ExHook, but has the compatible one (v2 for v3, or the
// reverse); see versions.go. It works like a backup server: it gets only the calls that no provider of the node's own version can take.
// That is decided for each call, so a pool never switches as a whole. A substitute's hooks are kept under the node's version, where calls
// look them up.

// implements reports whether the provider takes the calls of a version without conversion.
func (p *provider) implements(v hook.Version) bool { return p.serves(v) && !p.versions.isSubstitute(v) }

// onStandby reports whether p is a substitute that must not get a call, because a provider of the call's own version can take it.
func (s *providerSet) onStandby(p *provider, need *requirements) bool {
	v := need.version
	if !p.versions.isSubstitute(v) || !s.hooks.versions[v].implemented {
		return false
	}
	return slices.ContainsFunc(s.all, func(other *provider) bool {
		wantsCall := other.implements(v) && other.interests[v].Wants(need.hook, need.topic)
		return wantsCall && !slices.Contains(need.tried, other.id) && s.inServiceFor(other, need.node)
	})
}

// inServiceFor reports whether a provider takes the calls of a node, or is about to take them again. A short pause, as for a recheck or for
// a new connection after GOAWAY, is no reason to send calls to a substitute.
func (s *providerSet) inServiceFor(p *provider, n *node) bool {
	state := p.lastLoadState(n)
	resuming := (p.ready || p.renewing) && state <= loadInFlight && p.availabilityWhileUnready(shortWait) == busy
	return (state == loadSucceeded || resuming) && s.pool.InUse(p.id)
}

// versionInUse returns the version in which providers get the calls of a node. If both are in use, it is the node's own.
func (s *providerSet) versionInUse(n *node) hook.Version {
	v := s.rules.loadedAs(n.version)
	hasSubstitute := slices.ContainsFunc(s.all, func(p *provider) bool { return p.versions.isSubstitute(v) })
	if !hasSubstitute || slices.ContainsFunc(s.all, func(p *provider) bool { return p.implements(v) && s.inServiceFor(p, n) }) {
		return v
	}
	return v.Compatible()
}

// standbyReason explains, for the status, why a substitute gets few calls or none. It is "" for other providers.
func (s *providerSet) standbyReason(p *provider, nodes []*node) string {
	for _, n := range nodes {
		isBackup := p.versions.isSubstitute(n.version) && s.hooks.versions[n.version].implemented
		if p.ready && isBackup && s.versionInUse(n) == n.version {
			return "it does not serve " + n.version.String() + ", so servers that do are preferred; see exhook.call_as"
		}
	}
	return ""
}

// hooksFor returns the hooks that a provider adds to those of version v. A substitute adds its hooks like any other provider, because it
// may be the only one that checks passwords. Hooks that do not exist in the version in which it is called are skipped.
func (p *provider) hooksFor(v hook.Version) []hook.Spec {
	if !p.versions.isSubstitute(v) {
		return p.specs[v]
	}
	specs, _ := hook.Merge(p.versions.calledAs(v), []hook.Answer{{Specs: p.specs[v]}})
	return specs
}

// logSubstituteOnlyHooks warns once about each hook that only substitutes have registered in a pool with both versions. Those providers may
// be meant for another cluster, and yet they get every call of that hook.
func (t *hookTable) logSubstituteOnlyHooks(v hook.Version, providers []*provider) {
	reg := &t.versions[v]
	if !reg.implemented {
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
	substituteOnly := hook.Compare(ownHooks, substituteHooks).Unknown
	for _, name := range describeHooks(hook.Compare(reg.loggedSubstituteOnly, substituteOnly).Unknown) {
		t.log.add(slog.LevelWarn, "EMQX nodes get a hook that only hook servers of another protocol version have registered",
			"hook", name, "protocol", v.String(), "called_as", v.Compatible().String(),
			"advice", "if those servers are for another cluster, give each cluster its own upstream")
	}
	reg.loggedSubstituteOnly = substituteOnly
}
