package exhook

import (
	"log/slog"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Unless Hooks.CallAs is set, the version of the protocol is negotiated. A provider that answers a node's OnProviderLoaded with
// UNIMPLEMENTED gets it again in the compatible version. If it has that one, it is a substitute: it gets those of the node's calls that
// no provider of the node's own version can take. That is decided for each call, so there is no moment at which a pool switches.
//
// A substitute's hooks are kept under the node's version, and only the path of a call is converted. Each OnProviderLoaded negotiates
// again, so the result is neither saved nor handed over.

// alternative returns the version to try at a provider that lacks v, and false if there is none.
func (r *rules) alternative(v hook.Version) (hook.Version, bool) {
	other := v.Compatible()
	return other, r.callAs == 0 && other != v
}

// calledAs returns the version in which the provider gets the calls of version v.
func (p *provider) calledAs(v hook.Version) hook.Version {
	if p.substitutes[v] {
		return v.Compatible()
	}
	return v
}

// serves reports whether the provider has registered hooks for the calls of a version, on this connection or an earlier one.
func (p *provider) serves(v hook.Version) bool { return p.interests[v] != nil }

// implements reports whether the provider takes the calls of a version without conversion.
func (p *provider) implements(v hook.Version) bool { return p.serves(v) && !p.substitutes[v] }

// negotiate sends a provider a node's OnProviderLoaded in the offered version, and then in the alternative if it lacks the first.
func (l *loader) negotiate(p *provider, n *node, offered hook.Version) error {
	conn, wanted, callAs := p.conn, l.rules.loadedAs(n.version), l.rules.callAs
	return l.callIn(p, hook.Method{Version: offered, Hook: hook.ProviderLoaded}, n.request, func(r grpcrelay.Response) {
		if outdated := p.conn != conn || n.slot < 0 || callAs != l.rules.callAs; outdated {
			p.releaseUnload(n)
			return
		}
		if other, ok := l.rules.alternative(wanted); ok && offered == wanted && r.Code == codes.Unimplemented {
			err := l.negotiate(p, n, other)
			if err == nil {
				return
			}
			r.Code, r.Text = codes.Unavailable, err.Error()
		}
		p.releaseUnload(n)
		l.loadAnswered(p, n, offered, r)
	})
}

// agree records the version in which a provider has accepted an OnProviderLoaded of version v. Its hooks must be registered next.
func (l *loader) agree(p *provider, v, accepted hook.Version) {
	if p.calledAs(v) == accepted {
		return
	}
	p.substitutes[v], p.interests[v] = accepted != v, nil
	l.log.add(slog.LevelInfo, "negotiated the ExHook protocol version with a hook server",
		"endpoint", p.addr, "protocol", v.String(), "called_as", accepted.String())
}

// denies reports whether the provider has responded that it has no version for a node's calls.
func (p *provider) denies(n *node) bool { return n.slot >= 0 && p.loads[n.slot].denied }

// allDeny reports whether there are providers, and none has a version for a node's calls.
func (s *providerSet) allDeny(n *node) bool {
	return len(s.all) > 0 && !slices.ContainsFunc(s.all, func(p *provider) bool { return !p.denies(n) })
}

// standsBy reports whether a provider is a substitute that a call does not need.
func (s *providerSet) standsBy(p *provider, need *requirements) bool {
	v := need.version
	if !p.substitutes[v] || !s.hooks.versions[v].implemented {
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
	substituted := slices.ContainsFunc(s.all, func(p *provider) bool { return p.substitutes[v] })
	if !substituted || slices.ContainsFunc(s.all, func(p *provider) bool { return p.implements(v) && s.worksFor(p, n) }) {
		return v
	}
	return v.Compatible()
}

// standbyReason tells the status why a substitute gets few calls or none. It is "" for other providers.
func (s *providerSet) standbyReason(p *provider, nodes []*node) string {
	for _, n := range nodes {
		if p.ready && p.substitutes[n.version] && s.hooks.versions[n.version].implemented && s.versionInUse(n) == n.version {
			return "it does not serve " + n.version.String() + ", so servers that do are preferred; see exhook.call_as"
		}
	}
	return ""
}

// contribution returns the hooks that a provider adds to those of a version. A substitute adds its hooks like any other provider, because it
// may be the only one that checks passwords.
func (p *provider) contribution(v hook.Version) []hook.Spec {
	if !p.substitutes[v] {
		return p.specs[v]
	}
	specs, _ := hook.Merge(p.calledAs(v), []hook.Answer{{Specs: p.specs[v]}})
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
		if p.substitutes[v] {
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

// borrow takes the hooks of the alternative for a version of which none are known. Otherwise a node that is upgraded while the provider
// that checks passwords is away would accept every client.
func (t *hookTable) borrow(v hook.Version) {
	other, negotiable := t.rules.alternative(v)
	if m, from := &t.versions[v], &t.versions[other]; negotiable && from.known && !m.known {
		m.known = true
		m.merged, _ = hook.Merge(v, []hook.Answer{{Specs: from.merged}})
	}
}
