package exhook

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/exhook/hook"
)

// registration has the hooks that providers registered in one version, and those that EMQX was told.
type registration struct {
	known       bool        // a provider registered its hooks, perhaps before a restart
	merged      []hook.Spec // of all providers
	complete    bool        // every provider responded in this process
	unserved    bool        // every provider responded that it does not implement the version
	sent        []hook.Spec // to EMQX, in the latest response
	answered    bool
	restored    bool           // from the state file
	assumed     *hook.Interest // for providers that have not responded yet
	loggedDrift string
}

// mergeRegistrations merges the hooks of all providers. While one has not responded, the previous result stays part of it.
func (u *Upstream) mergeRegistrations() {
	changed := false
	for v := hook.V1; v <= hook.V3; v++ {
		m := &u.registrations[v]
		var answers []hook.Answer
		served := false
		complete := len(u.providers) > 0
		for _, p := range u.providers {
			complete = complete && p.interests[v] != nil
			if p.serves[v] {
				served = true
				answers = append(answers, hook.Answer{Provider: p.addr, Specs: p.specs[v]})
			}
		}
		m.complete, m.unserved = complete, complete && !served
		if !served {
			continue
		}
		if !complete && m.known {
			answers = append(answers, hook.Answer{Specs: m.merged})
		}
		merged, _ := hook.Merge(v, answers)
		if !m.known || !slices.EqualFunc(merged, m.merged, sameSpec) {
			m.known, m.merged, changed = true, merged, true
		}
	}
	if changed {
		u.assumeInterests()
		u.stateChanged = true
	}
	u.reportDrift()
}

// assumeInterests prepares what a provider is assumed to want before it responds: the remembered hooks, or else all.
// Assuming none would let EMQX skip a provider's decision.
func (u *Upstream) assumeInterests() {
	for v := hook.V1; v <= hook.V3; v++ {
		specs := everything(v)
		if u.registrations[v].restored {
			specs, _ = u.loadedResponse(v)
		}
		u.registrations[v].assumed = hook.NewInterest(v, specs)
	}
}

func everything(v hook.Version) []hook.Spec {
	var specs []hook.Spec
	for h := hook.ClientConnect; h <= hook.MessageDropped; h++ {
		specs = append(specs, hook.Spec{Name: h.Name(v)})
	}
	return specs
}

// loadedResponse returns the hooks for a response to OnProviderLoaded, and false if nothing is known.
func (u *Upstream) loadedResponse(v hook.Version) ([]hook.Spec, bool) {
	m := &u.registrations[u.loadedAs(v)]
	configured := hook.Configured(v, u.rules.specs)
	specs, _ := hook.Merge(v, []hook.Answer{{Specs: m.merged}, {Specs: configured}})
	return specs, m.known || len(configured) > 0
}

// nodeAnswered records the hooks for a response to EMQX. The node gets those of them that it knows.
func (u *Upstream) nodeAnswered(n *node, specs []hook.Spec) {
	n.answered, n.sent, n.unregistered = true, n.broker.Known(specs), u.unregistered(u.loadedAs(n.version))
	if len(n.unregistered) > 0 {
		u.logEvent(slog.LevelWarn, "an EMQX node is loading its hooks before all hook servers have registered theirs; it will not call the missing hooks",
			"node", n.broker.Node, "endpoints", addresses(n.unregistered))
	}
	m := &u.registrations[n.version]
	if !m.answered || !slices.EqualFunc(m.sent, specs, sameSpec) {
		m.answered, m.sent = true, specs
	}
	u.stateChanged = true
	u.reportDrift()
}

// unregistered returns the providers whose hooks are unknown: from themselves, the state file and the configuration.
func (u *Upstream) unregistered(v hook.Version) []*provider {
	if u.registrations[v].restored || len(u.rules.specs) > 0 {
		return nil
	}
	var all []*provider
	for _, p := range u.providers {
		if p.interests[v] == nil {
			all = append(all, p)
		}
	}
	return all
}

// driftOf compares the hooks that a node was told with those registered now.
func (u *Upstream) driftOf(n *node) hook.Drift {
	sent, answered := n.sent, n.answered
	if !answered {
		sent, answered = u.registrations[n.version].sent, u.registrations[n.version].answered
	}
	m := &u.registrations[u.loadedAs(n.version)]
	if n.hooks == HooksMissing || !answered || !m.known {
		return hook.Drift{}
	}
	d := hook.Compare(n.broker.Known(sent), n.broker.Known(m.merged))
	if !m.complete {
		d.Unserved = nil // perhaps by a provider that has not responded
	}
	return d
}

// reportDrift counts the registered hooks that EMQX does not know, and logs them when they change.
func (u *Upstream) reportDrift() {
	total := 0
	var texts [hook.V3 + 1]string
	for _, n := range u.shownNodes() {
		d := u.driftOf(n)
		total += len(d.Unknown)
		if text := names(d.Unknown); text != "" && !strings.Contains(texts[n.version], text) {
			texts[n.version] += text + " at " + n.broker.Node + "; "
		}
	}
	for v := range texts {
		m := &u.registrations[v]
		if texts[v] != m.loggedDrift && texts[v] != "" {
			u.logEvent(slog.LevelWarn, "providers registered hooks that EMQX does not know of: disable and enable the exhook there",
				"hooks", strings.TrimSuffix(texts[v], "; "), "caution", "a node admits every client while its exhook is disabled")
		}
		m.loggedDrift = texts[v]
	}
	u.stats.drift.Store(int64(total))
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

// saveState has the state file written if the state has changed.
func (u *Upstream) saveState() {
	if !u.stateChanged || u.rules.stateFile == "" {
		return
	}
	u.stateChanged = false
	u.unsavedState.Store(&unsavedState{file: u.rules.stateFile, state: u.state()})
	select {
	case u.save <- struct{}{}:
	default:
	}
}

func (u *Upstream) state() hook.State {
	s := hook.State{Versions: make(map[hook.Version]hook.Answers)}
	for v := hook.V1; v <= hook.V3; v++ {
		if m := &u.registrations[v]; m.known || m.answered {
			s.Versions[v] = hook.Answers{Merged: m.merged, Known: m.sent}
		}
	}
	for _, n := range u.nodes.all {
		s.Nodes.Put(n.saved())
	}
	return s
}

func (n *node) saved() hook.Loaded {
	return hook.Loaded{
		Version: n.version, Broker: n.broker, Request: n.request, Problem: n.problem,
		Since: n.since, Source: n.source, Unloaded: !n.unloadedAt.IsZero(),
	}
}

// State returns the content of the state file for the next process. It is nil if the upstream does not handle hooks, or
// if ctx ends first.
func (u *Upstream) State(ctx context.Context) []byte {
	if !u.hooksAware {
		return nil
	}
	content, _ := query(ctx, u, func() []byte {
		data, _ := u.state().Encode() // cannot fail: all of it is plain data
		return data
	})
	return content
}

// Restore adds what [Upstream.State] of the previous process returned after this one had started with an earlier state.
func (u *Upstream) Restore(state []byte) {
	if s, err := hook.ParseState(state); err == nil {
		u.do(func() { u.applyState(s) })
	}
}

// applyState uses a saved state where nothing newer is known.
func (u *Upstream) applyState(s hook.State) {
	for v, a := range s.Versions {
		if v < hook.V1 || v > hook.V3 {
			continue
		}
		m := &u.registrations[v]
		if !m.known && len(a.Merged) > 0 {
			m.known, m.restored, m.merged = true, true, a.Merged
		}
		if !m.answered && len(a.Known) > 0 {
			m.answered, m.sent = true, a.Known
		}
	}
	for _, n := range s.Nodes.All() {
		u.restoreNode(n)
	}
	u.assumeInterests()
	u.mergeRegistrations()
}
