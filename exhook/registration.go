package exhook

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// registration has the hooks that providers registered in one version, and those that EMQX was told.
type registration struct {
	known       bool        // a provider registered its hooks, perhaps before a restart
	merged      []hook.Spec // of all providers
	complete    bool        // every provider responded in this process
	implemented bool        // a provider has the version itself, and is not a substitute
	sent        []hook.Spec // to EMQX, in the latest response
	answered    bool
	restored    bool           // from the state file
	assumed     *hook.Interest // for providers that have not responded yet

	loggedDrift          string
	loggedSubstituteOnly []hook.Spec
}

// hookTable merges the hooks that providers have registered, and compares them with those that EMQX was told. It belongs to the loop.
type hookTable struct {
	rules        *rules
	log          *eventLog
	nodes        *nodeRegistry
	stateChanged func() // is called when the state file is out of date

	versions [hook.V3 + 1]registration
}

// merge merges the hooks of all providers. While one has not responded, the previous result stays part of it.
func (t *hookTable) merge(providers []*provider) {
	changed := false
	for v := hook.V1; v <= hook.V3; v++ {
		m := &t.versions[v]
		m.implemented = slices.ContainsFunc(providers, func(p *provider) bool { return p.implements(v) })
		var answers []hook.Answer
		for _, p := range providers {
			if p.serves(v) {
				answers = append(answers, hook.Answer{Provider: p.addr, Specs: p.hooksFor(v)})
			}
		}
		m.complete = len(providers) > 0 && len(answers) == len(providers)
		if len(answers) == 0 {
			continue
		}
		t.logSubstituteOnlyHooks(v, providers)
		wasKnown := m.known
		if !m.complete {
			t.assumeCompatibleHooks(v)
			answers = append(answers, hook.Answer{Specs: m.merged})
		}
		merged, _ := hook.Merge(v, answers)
		if !wasKnown || !slices.EqualFunc(merged, m.merged, sameSpec) {
			m.known, m.merged, changed = true, merged, true
		}
	}
	if changed {
		t.assumeInterests()
		t.stateChanged()
	}
	t.reportDrift()
}

// assumeCompatibleHooks uses the hooks of the compatible version if none are known for version v. Otherwise a node that is upgraded while
// the provider that checks passwords is away would accept every client.
func (t *hookTable) assumeCompatibleHooks(v hook.Version) {
	other, negotiable := t.rules.alternative(v)
	if m, from := &t.versions[v], &t.versions[other]; negotiable && from.known && !m.known {
		m.known = true
		m.merged, _ = hook.Merge(v, []hook.Answer{{Specs: from.merged}})
	}
}

// assumeInterests prepares what a provider is assumed to want before it responds: the remembered hooks, or else all.
// Assuming none would let EMQX skip a provider's decision.
func (t *hookTable) assumeInterests() {
	for v := hook.V1; v <= hook.V3; v++ {
		specs := everything(v)
		if t.versions[v].restored {
			specs, _ = t.loadedResponse(v)
		}
		t.versions[v].assumed = hook.NewInterest(v, specs)
	}
}

// mayWant reports whether a provider has registered the hook of a call. If it has not registered any yet, that is assumed from the other
// information. One that denies the node's version may want any hook, because released versions have saved the hooks without its own.
func (t *hookTable) mayWant(p *provider, need *requirements) bool {
	if i := p.interests[need.version]; i != nil {
		return i.Wants(need.hook, need.topic)
	}
	deniesVersion := need.node != nil && p.denies(need.node)
	return deniesVersion || t.versions[need.version].assumed.Wants(need.hook, need.topic)
}

func everything(v hook.Version) []hook.Spec {
	var specs []hook.Spec
	for h := hook.ClientConnect; h <= hook.MessageDropped; h++ {
		specs = append(specs, hook.Spec{Name: h.Name(v)})
	}
	return specs
}

// loadedResponse returns the hooks for a response to OnProviderLoaded, and false if nothing is known.
func (t *hookTable) loadedResponse(v hook.Version) ([]hook.Spec, bool) {
	m := &t.versions[t.rules.loadedAs(v)]
	configured := hook.Configured(v, t.rules.specs)
	specs, _ := hook.Merge(v, []hook.Answer{{Specs: m.merged}, {Specs: configured}})
	return specs, m.known || len(configured) > 0
}

// nodeAnswered records the hooks for a response to EMQX. The node gets those of them that it knows.
func (t *hookTable) nodeAnswered(n *node, specs []hook.Spec, providers []*provider) {
	n.answeredAt, n.sent, n.unregistered = time.Now(), n.broker.Known(specs), t.unregistered(t.rules.loadedAs(n.version), providers)
	if len(n.unregistered) > 0 {
		t.log.add(slog.LevelWarn, "an EMQX node is loading its hooks before all hook servers have registered theirs; it will not call the missing hooks",
			"node", n.broker.Node, "endpoints", addresses(n.unregistered))
	}
	t.setLatestResponse(n.version, specs)
}

// answeredElsewhere implements [Upstream.NodeGotList].
func (t *hookTable) answeredElsewhere(n *node, l Load) {
	specs, _ := t.loadedResponse(n.version)
	current := n.broker.Known(specs)
	isLatest := n.hooks != HooksMissing && l.At.After(n.answeredAt)
	if isLatest && l.List == hook.IDOf(current) {
		n.sent = current
		t.setLatestResponse(n.version, specs)
	}
}

func (t *hookTable) setLatestResponse(v hook.Version, specs []hook.Spec) {
	t.versions[v].answered, t.versions[v].sent = true, specs
	t.stateChanged()
	t.reportDrift()
}

// forgetLatestResponse stops assuming that the nodes whose hooks are unknown have those that this process sent last.
func (t *hookTable) forgetLatestResponse(v hook.Version) {
	t.versions[v].answered, t.versions[v].sent = false, nil
	t.stateChanged()
}

// unregistered returns the providers whose hooks are unknown: from themselves, the state file and the configuration.
func (t *hookTable) unregistered(v hook.Version, providers []*provider) []*provider {
	if t.versions[v].restored || len(t.rules.specs) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(providers), func(p *provider) bool { return p.serves(v) })
}

// hooksOf returns the state of a node's hooks, with the reason, for the status.
func (t *hookTable) hooksOf(n *node) (NodeHooks, string) {
	if n.hooks != HooksMissing && len(n.unregistered) > 0 {
		as := t.rules.loadedAs(n.version)
		silent := slices.DeleteFunc(slices.Clone(n.unregistered), func(p *provider) bool { return p.removed || p.serves(as) })
		if len(silent) > 0 {
			return HooksPartial, "the node loaded its hooks before these hook servers had registered theirs: " + addresses(silent)
		}
	}
	return n.hooks, n.problem
}

func addresses(providers []*provider) string {
	var all []string
	for _, p := range providers {
		all = append(all, p.addr)
	}
	return strings.Join(all, ", ")
}

// driftOf compares the hooks that a node was told with those registered now.
func (t *hookTable) driftOf(n *node) hook.Drift {
	// A node that is only remembered may be gone for good, and would then never load the current hooks.
	onlyRemembered := n.answeredAt.IsZero() && n.hooks != HooksLoaded
	sent, answered := n.sent, true
	if onlyRemembered || len(sent) == 0 {
		sent, answered = t.versions[n.version].sent, t.versions[n.version].answered
	}
	m := &t.versions[t.rules.loadedAs(n.version)]
	if n.hooks == HooksMissing || !answered || !m.known {
		return hook.Drift{}
	}
	d := hook.Compare(n.broker.Known(sent), n.broker.Known(m.merged))
	if !m.complete {
		d.Unserved = nil // perhaps by a provider that has not responded
	}
	return d
}

// reportDrift logs the registered hooks that EMQX does not know, when they change.
func (t *hookTable) reportDrift() {
	var texts [hook.V3 + 1]string
	for _, n := range t.nodes.shown() {
		if text := names(t.driftOf(n).Unknown); text != "" && !strings.Contains(texts[n.version], text) {
			texts[n.version] += text + " at " + n.broker.Node + "; "
		}
	}
	for v := range texts {
		m := &t.versions[v]
		if texts[v] != m.loggedDrift && texts[v] != "" {
			t.log.add(slog.LevelWarn, "providers registered hooks that EMQX does not know of: disable and enable the exhook there",
				"hooks", strings.TrimSuffix(texts[v], "; "), "caution", "a node admits every client while its exhook is disabled")
		}
		m.loggedDrift = texts[v]
	}
}

func names(specs []hook.Spec) string {
	var all []string
	for _, s := range specs {
		text := s.Name
		if len(s.Topics) > 0 {
			text = fmt.Sprintf("%s with %d topic filters", s.Name, len(s.Topics))
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

// clientChecks says how the hooks of an upstream check clients, in any version of ExHook.
type clientChecks struct {
	known         bool // The upstream knows its hooks. Otherwise the other fields are false.
	authenticates bool // They include client.authenticate.
	authorizes    bool // They include client.authorize.
}

// observations returns what [Upstream.Observations] shows, and how the hooks check clients.
func (t *hookTable) observations() (all []Observation, checks clientChecks) {
	for v := hook.V1; v <= hook.V3; v++ {
		specs, known := t.loadedResponse(v)
		includes := func(wanted hook.Hook) bool {
			return slices.ContainsFunc(specs, func(s hook.Spec) bool {
				h, _ := hook.Named(v, s.Name)
				return h == wanted
			})
		}
		authenticates, authorizes := includes(hook.ClientAuthenticate), includes(hook.ClientAuthorize)
		checks.known = checks.known || known
		checks.authenticates = checks.authenticates || authenticates
		checks.authorizes = checks.authorizes || authorizes
		for name, n := range t.nodes.byName[v] {
			if name == "" {
				continue
			}
			o := Observation{
				Node: name, Cluster: n.broker.Cluster, Source: n.source, At: n.since, HooksKnown: known,
				ChecksClients: authenticates || authorizes, OnlyAuthorizes: authorizes && !authenticates,
				Missing: n.hooks == HooksMissing && n.problem != answerLost, Unloaded: n.problem == unloadedHooks, Stopped: n.stopped,
				Load: Load{At: n.answeredAt.Round(0), List: hook.IDOf(n.sent)}, CurrentList: hook.IDOf(n.broker.Known(specs)),
			}
			if state, _ := t.hooksOf(n); state != HooksPartial {
				o.LoadedAt = n.answeredAt
			}
			all = append(all, o)
		}
	}
	return all, checks
}

// state returns the content of the state file.
func (t *hookTable) state() hook.State {
	s := hook.State{Versions: make(map[hook.Version]hook.Answers)}
	for v := hook.V1; v <= hook.V3; v++ {
		if m := &t.versions[v]; m.known || m.answered {
			s.Versions[v] = hook.Answers{Merged: m.merged, Known: m.sent}
		}
	}
	for _, n := range t.nodes.all {
		saved := n.saved()
		if !slices.EqualFunc(n.sent, t.versions[n.version].sent, sameSpec) {
			saved.Hooks = n.sent
		}
		s.Nodes.Put(saved)
	}
	return s
}

// restore uses saved hooks where nothing newer is known.
func (t *hookTable) restore(versions map[hook.Version]hook.Answers) {
	for v, a := range versions {
		if v < hook.V1 || v > hook.V3 {
			continue
		}
		m := &t.versions[v]
		if !m.known && len(a.Merged) > 0 {
			m.known, m.restored, m.merged = true, true, a.Merged
		}
		if !m.answered && len(a.Known) > 0 {
			m.answered, m.sent = true, a.Known
		}
	}
	t.assumeInterests()
}

// restoreSent uses the saved hooks of the nodes that have not loaded theirs in this process. A node that lacks a hook must stay reported
// when another one loads it.
func (t *hookTable) restoreSent(s hook.State) {
	for _, saved := range s.Nodes.All() {
		n := t.nodes.byName[saved.Version][saved.Broker.Node]
		if n == nil || !n.answeredAt.IsZero() || n.hooks == HooksMissing {
			continue
		}
		n.sent = saved.Hooks
		if len(n.sent) == 0 {
			n.sent = s.Versions[n.version].Known
		}
	}
}
