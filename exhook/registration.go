package exhook

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// An EMQX node loads its hooks by calling OnProviderLoaded, and then calls only the hooks in the response. Each provider (hook server)
// registers its hooks in its own response, and mqedge sends the node the union. If the providers' hooks change later, the node's list is
// out of date. That difference is called drift.
//
// The providers' hooks are stored under the node's preferredVersion: exhook.call_as, or else its own ExHook version. What nodes were sent
// is stored under their own version.

// registration has the providers' hooks and the list that was last sent to EMQX, for one version of ExHook.
type registration struct {
	hasMerged         bool        // A provider has registered its hooks, perhaps before a restart.
	merged            []hook.Spec // The union of all providers' hooks.
	complete          bool        // every provider responded in this process
	hasNativeProvider bool        // Some provider speaks this version. A "substitute" speaks another, and gets converted calls.
	lastSent          []hook.Spec // The hooks in the latest response to any node.
	hasLastSent       bool
	restored          bool           // merged was restored from a saved state.
	assumed           *hook.Interest // The hooks assumed for a provider that has not responded yet.

	// What has been logged already, so that warnings are not repeated.
	loggedDrift          string
	loggedSubstituteOnly []hook.Spec
}

// hookTable merges the hooks that providers have registered, and finds drift. It belongs to the event loop.
type hookTable struct {
	rules        *rules
	log          *eventLog
	nodes        *nodeRegistry
	stateChanged func() // is called when the state file is out of date

	versions [hook.V3 + 1]registration
}

// merge recomputes the union of all providers' hooks. While any provider has not responded, the previous union stays included.
func (t *hookTable) merge(providers []*provider) {
	changed := false
	for v := hook.V1; v <= hook.V3; v++ {
		reg := &t.versions[v]
		reg.hasNativeProvider = slices.ContainsFunc(providers, func(p *provider) bool { return p.speaksNatively(v) })
		var answers []hook.Answer
		for _, p := range providers {
			if p.hasRegisteredHooks(v) {
				answers = append(answers, hook.Answer{Provider: p.addr, Specs: p.hooksFor(v)})
			}
		}
		reg.complete = len(providers) > 0 && len(answers) == len(providers)
		if len(answers) == 0 {
			continue
		}
		t.logSubstituteOnlyHooks(v, providers)
		wasKnown := reg.hasMerged
		if !reg.complete {
			t.borrowHooksOfOtherVersion(v)
			answers = append(answers, hook.Answer{Specs: reg.merged})
		}
		merged, _ := hook.Merge(v, answers)
		if !wasKnown || !slices.EqualFunc(merged, reg.merged, sameSpec) {
			reg.hasMerged, reg.merged, changed = true, merged, true
		}
	}
	if changed {
		t.updateAssumedHooks()
		t.stateChanged()
	}
	t.reportDrift()
}

// borrowHooksOfOtherVersion uses the hooks of the compatible version (v2 for v3, or the reverse) if none are known for v. A node may be
// upgraded to v while the provider that checks passwords is unreachable. Without these hooks, that node would accept every client.
func (t *hookTable) borrowHooksOfOtherVersion(v hook.Version) {
	other, negotiable := t.rules.compatibleVersion(v)
	if reg, from := &t.versions[v], &t.versions[other]; negotiable && from.hasMerged && !reg.hasMerged {
		reg.hasMerged = true
		reg.merged, _ = hook.Merge(v, []hook.Answer{{Specs: from.merged}})
	}
}

// updateAssumedHooks sets the hooks that are assumed for a provider until it responds: the known hooks if a saved state was restored, or
// else all hooks. Assuming none would let EMQX skip a provider's decision.
func (t *hookTable) updateAssumedHooks() {
	for v := hook.V1; v <= hook.V3; v++ {
		specs := allHooks(v)
		if t.versions[v].restored {
			specs, _ = t.hookListFor(v)
		}
		t.versions[v].assumed = hook.NewInterest(v, specs)
	}
}

// mayWant reports whether a provider may want a call. Until the provider has registered its hooks, the assumed hooks decide.
func (t *hookTable) mayWant(p *provider, need *requirements) bool {
	if i := p.wantedHooks[need.version]; i != nil {
		return i.Wants(need.hook, need.topic)
	}
	// A stored state file may lack the hooks of a provider that rejects the node's version, so the assumed hooks cannot rule it out.
	lacksVersion := need.node != nil && p.lacksVersionOf(need.node)
	return lacksVersion || t.versions[need.version].assumed.Wants(need.hook, need.topic)
}

func allHooks(v hook.Version) []hook.Spec {
	var specs []hook.Spec
	for h := hook.ClientConnect; h <= hook.MessageDropped; h++ {
		specs = append(specs, hook.Spec{Name: h.Name(v)})
	}
	return specs
}

// hookListFor returns the hooks for a response to OnProviderLoaded, and false if nothing is known.
func (t *hookTable) hookListFor(v hook.Version) ([]hook.Spec, bool) {
	reg := &t.versions[t.rules.preferredVersion(v)]
	configured := hook.Configured(v, t.rules.configuredHooks)
	specs, _ := hook.Merge(v, []hook.Answer{{Specs: reg.merged}, {Specs: configured}})
	return specs, reg.hasMerged || len(configured) > 0
}

// recordResponse records that a node is being sent specs, less the hooks that its EMQX release does not know.
func (t *hookTable) recordResponse(n *node, specs []hook.Spec, providers []*provider) {
	n.answeredAt = time.Now()
	n.sentHooks = n.broker.Known(specs)
	n.unregistered = t.unregisteredProviders(t.rules.preferredVersion(n.version), providers)
	if len(n.unregistered) > 0 {
		t.log.add(slog.LevelWarn, "an EMQX node is loading its hooks before all hook servers have registered theirs; it will not call the missing hooks",
			"node", n.broker.Node, "endpoints", addresses(n.unregistered))
	}
	t.setLastSent(n.version, specs)
}

// answeredElsewhere records that another mqedge process has sent a node its hooks, if their hash (response.List) matches the current list.
func (t *hookTable) answeredElsewhere(n *node, response Load) {
	specs, _ := t.hookListFor(n.version)
	current := n.broker.Known(specs)
	isLatest := n.hookState != HooksMissing && response.At.After(n.answeredAt)
	if isLatest && response.List == hook.IDOf(current) {
		n.sentHooks = current
		t.setLastSent(n.version, specs)
	}
}

func (t *hookTable) setLastSent(v hook.Version, specs []hook.Spec) {
	t.versions[v].hasLastSent, t.versions[v].lastSent = true, specs
	t.stateChanged()
	t.reportDrift()
}

// forgetLastSent clears lastSent, which driftOf would otherwise assume for every node whose list is unknown.
func (t *hookTable) forgetLastSent(v hook.Version) {
	t.versions[v].hasLastSent, t.versions[v].lastSent = false, nil
	t.stateChanged()
}

// unregisteredProviders returns the providers that have not registered their hooks, or nil if saved or configured hooks stand in for them.
func (t *hookTable) unregisteredProviders(v hook.Version, providers []*provider) []*provider {
	if t.versions[v].restored || len(t.rules.configuredHooks) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(providers), func(p *provider) bool { return p.hasRegisteredHooks(v) })
}

// hookStateOf returns the state of a node's hooks, with the reason, for the status.
func (t *hookTable) hookStateOf(n *node) (NodeHooks, string) {
	if n.hookState != HooksMissing && len(n.unregistered) > 0 {
		version := t.rules.preferredVersion(n.version)
		silent := slices.DeleteFunc(slices.Clone(n.unregistered), func(p *provider) bool { return p.removed || p.hasRegisteredHooks(version) })
		if len(silent) > 0 {
			return HooksPartial, "the node loaded its hooks before these hook servers had registered theirs: " + addresses(silent)
		}
	}
	if n.doubted {
		return n.hookState, "it may have stopped, or restarted without its hooks"
	}
	return n.hookState, n.problem
}

func addresses(providers []*provider) string {
	var all []string
	for _, p := range providers {
		all = append(all, p.addr)
	}
	return strings.Join(all, ", ")
}

// driftOf compares the hooks that a node has loaded with those registered now.
func (t *hookTable) driftOf(n *node) hook.Drift {
	// A node that is known only from the saved state may be gone for good, so its own list would show drift for ever.
	onlyRemembered := n.answeredAt.IsZero() && n.hookState != HooksLoaded
	sent, sentKnown := n.sentHooks, true
	if onlyRemembered || len(sent) == 0 {
		sent, sentKnown = t.versions[n.version].lastSent, t.versions[n.version].hasLastSent
	}
	reg := &t.versions[t.rules.preferredVersion(n.version)]
	if n.hookState == HooksMissing || !sentKnown || !reg.hasMerged {
		return hook.Drift{}
	}
	d := hook.Compare(n.broker.Known(sent), n.broker.Known(reg.merged))
	if !reg.complete {
		d.Unserved = nil // A provider that has not responded may still want the hooks that no other wants.
	}
	return d
}

// reportDrift logs the hooks that providers have registered but nodes have not loaded, when they change.
func (t *hookTable) reportDrift() {
	var texts [hook.V3 + 1]string
	for _, n := range t.nodes.shownInStatus() {
		notLoaded := t.driftOf(n).Unknown
		if text := hookNames(notLoaded); text != "" && !strings.Contains(texts[n.version], text) {
			texts[n.version] += text + " at " + n.broker.Node + "; "
		}
	}
	for v := range texts {
		reg := &t.versions[v]
		if texts[v] != reg.loggedDrift && texts[v] != "" {
			t.log.add(slog.LevelWarn, "providers registered hooks that EMQX does not know of: disable and enable the exhook there",
				"hooks", strings.TrimSuffix(texts[v], "; "), "caution", "while its exhook is disabled, a node is withheld or admits every client")
		}
		reg.loggedDrift = texts[v]
	}
}

func hookNames(specs []hook.Spec) string {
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

// clientChecks says whether the hooks of an upstream check clients, in any version of ExHook.
type clientChecks struct {
	known    bool // The upstream knows its hooks.
	included bool // They include client.authenticate or client.authorize.
}

// observations describes whether each named node has its hooks, and whether the hooks check clients.
func (t *hookTable) observations() (all []Observation, checks clientChecks) {
	for v := hook.V1; v <= hook.V3; v++ {
		specs, known := t.hookListFor(v)
		includes := func(wanted hook.Hook) bool {
			return slices.ContainsFunc(specs, func(s hook.Spec) bool {
				h, _ := hook.Named(v, s.Name)
				return h == wanted
			})
		}
		authenticates, authorizes := includes(hook.ClientAuthenticate), includes(hook.ClientAuthorize)
		checks.known = checks.known || known
		checks.included = checks.included || authenticates || authorizes
		for name, n := range t.nodes.byName[v] {
			if name == "" {
				continue
			}
			onlySuspected := n.problem == closedAfterAnswer // The node may have received its hooks after all.
			wallClock := n.answeredAt.Round(0)              // Load is compared with other processes' times.
			o := Observation{
				Node: name, Cluster: n.broker.Cluster, Source: n.source, At: n.hookStateSeenAt, HooksKnown: known,
				ChecksClients: authenticates || authorizes, OnlyAuthorizes: authorizes && !authenticates,
				Confirmed: n.hookState == HooksLoaded,
				Missing:   n.hookState == HooksMissing && !onlySuspected, Unloaded: n.problem == unloadedHooks, Stopped: n.stopped,
				Load: Load{At: wallClock, List: hook.IDOf(n.sentHooks)}, CurrentList: hook.IDOf(n.broker.Known(specs)),
			}
			if state, _ := t.hookStateOf(n); state != HooksPartial {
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
		if reg := &t.versions[v]; reg.hasMerged || reg.hasLastSent {
			s.Versions[v] = hook.Answers{Merged: reg.merged, Known: reg.lastSent} // Known means known to EMQX.
		}
	}
	for _, n := range t.nodes.all {
		saved := n.saved()
		if !slices.EqualFunc(n.sentHooks, t.versions[n.version].lastSent, sameSpec) {
			saved.Hooks = n.sentHooks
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
		reg := &t.versions[v]
		if !reg.hasMerged && len(a.Merged) > 0 {
			reg.hasMerged, reg.restored, reg.merged = true, true, a.Merged
		}
		if !reg.hasLastSent && len(a.Known) > 0 {
			reg.hasLastSent, reg.lastSent = true, a.Known
		}
	}
	t.updateAssumedHooks()
}

// restoreSent restores each node's own saved list, unless the node has loaded its hooks through this process. Otherwise driftOf would use
// lastSent for the node, and its drift would be hidden as soon as another node loaded the current hooks.
func (t *hookTable) restoreSent(s hook.State) {
	for _, saved := range s.Nodes.All() {
		n := t.nodes.byName[saved.Version][saved.Broker.Node]
		if n == nil || !n.answeredAt.IsZero() || n.hookState == HooksMissing {
			continue
		}
		n.sentHooks = saved.Hooks
		if len(n.sentHooks) == 0 {
			n.sentHooks = s.Versions[n.version].Known
		}
	}
}
