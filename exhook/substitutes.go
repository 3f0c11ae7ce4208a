package exhook

import (
	"log/slog"
	"slices"

	"github.com/mqedge/mqedge/exhook/hook"
)

// implements reports whether the provider takes the calls of a version without conversion.
func (p *provider) implements(v hook.Version) bool { return p.serves(v) && !p.versions.isSubstitute(v) }

// standsBy reports whether a provider is a substitute that a call does not need.
func (s *providerSet) standsBy(p *provider, need *requirements) bool {
	v := need.version
	if !p.versions.isSubstitute(v) || !s.hooks.versions[v].implemented {
		return false
	}
	return slices.ContainsFunc(s.all, func(other *provider) bool {
		suits := other.implements(v) && other.interests[v].Wants(need.hook, need.topic) && !slices.Contains(need.tried, other.id)
		return suits && s.worksFor(other, need.node)
	})
}

// worksFor reports whether a provider takes the calls of a node, or is about to take them again.
func (s *providerSet) worksFor(p *provider, n *node) bool {
	state := p.lastLoadState(n)
	resuming := (p.ready || p.renewing) && state <= asked && p.reconnecting(waitTime) == busy
	return (state == answered || resuming) && s.pool.InUse(p.id)
}

// versionInUse returns the version in which providers get the calls of a node. If both are in use, it is the node's own.
func (s *providerSet) versionInUse(n *node) hook.Version {
	v := s.rules.loadedAs(n.version)
	substituted := slices.ContainsFunc(s.all, func(p *provider) bool { return p.versions.isSubstitute(v) })
	if !substituted || slices.ContainsFunc(s.all, func(p *provider) bool { return p.implements(v) && s.worksFor(p, n) }) {
		return v
	}
	return v.Compatible()
}

// standbyReason tells the status why a substitute gets few calls or none. It is "" for other providers.
func (s *providerSet) standbyReason(p *provider, nodes []*node) string {
	for _, n := range nodes {
		if p.ready && p.versions.isSubstitute(n.version) && s.hooks.versions[n.version].implemented && s.versionInUse(n) == n.version {
			return "it does not serve " + n.version.String() + ", so servers that do are preferred; see exhook.call_as"
		}
	}
	return ""
}

// contribution returns the hooks that a provider adds to those of a version. A substitute adds its hooks like any other provider, because it
// may be the only one that checks passwords.
func (p *provider) contribution(v hook.Version) []hook.Spec {
	if !p.versions.isSubstitute(v) {
		return p.specs[v]
	}
	specs, _ := hook.Merge(p.versions.calledAs(v), []hook.Answer{{Specs: p.specs[v]}})
	return specs
}

// reportConverted logs each hook that only substitutes have registered in a pool with both versions. They may be meant for another cluster.
func (t *hookTable) reportConverted(v hook.Version, providers []*provider) {
	m := &t.versions[v]
	if !m.implemented {
		return
	}
	var own, other []hook.Answer
	for _, p := range providers {
		if p.versions.isSubstitute(v) {
			other = append(other, hook.Answer{Specs: p.contribution(v)})
		} else {
			own = append(own, hook.Answer{Specs: p.contribution(v)})
		}
	}
	if len(other) == 0 {
		m.loggedConverted = nil
		return
	}
	ownHooks, _ := hook.Merge(v, own)
	otherHooks, _ := hook.Merge(v, other)
	converted := hook.Compare(ownHooks, otherHooks).Unknown
	for _, name := range described(hook.Compare(m.loggedConverted, converted).Unknown) {
		t.log.add(slog.LevelWarn, "EMQX nodes get a hook that only hook servers of another protocol version have registered",
			"hook", name, "protocol", v.String(), "called_as", v.Compatible().String(),
			"advice", "if those servers are for another cluster, give each cluster its own upstream")
	}
	m.loggedConverted = converted
}
