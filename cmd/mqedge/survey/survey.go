package survey

import (
	"context"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// SayFunc prints a line for the user.
type SayFunc func(format string, args ...any)

// Options are the operator's choices.
type Options struct {
	Say           SayFunc
	Login         Login // Without one, an upstream is probed with the login of its delivery check, if it has one.
	FastFailover  bool
	LiveMoves     bool
	SessionExpiry string // EMQX's mqtt.session_expiry_interval as a valid duration; "" if it is not known.
	Grace         string // The live_move.grace that the operator asks for, as a valid duration; "" is off.
	Hooks         bool   // EMQX will call hooks, even if the configuration has none.
	Offline       bool   // [Recommend] contacts nothing.

	NodePorts [][]int // Groups of port numbers that are one node on each host, in case EMQX does not report its node names.

	// Announced has the endpoints that a running edge has discovered: by upstream, the name of the node at each address.
	Announced map[string]map[string]string

	// AdviseRetry tells the operator how to ask the brokers again, after a survey has found something that prevents the delivery check,
	// such as a missing login. The advice differs by command: import can be repeated, but init refuses to overwrite the files that it has
	// written. It is called at most once, after all other output. Its argument is the login to use next time: see [Login.Flags].
	AdviseRetry func(Login)
}

// Recommend probes the endpoints of c's MQTT upstreams, and returns the recommended settings by upstream name. It does not change c.
//
//   - An MQTT upstream that cannot be probed, offline or because its endpoints are discovered, gets untested settings. They add the
//     delivery check only if there is a login.
//   - An upstream at which no broker responds, or that has TLS passthrough, gets at most node names (see [Settings.OnlyNodes]).
//     The former also gets move: live on request.
func Recommend(ctx context.Context, c *configs.Config, o Options) map[string]Settings {
	var found Brokers
	if !o.Offline {
		found = probeUpstreams(ctx, o, mqttUpstreams(c, nil))
	}
	o.Hooks = o.Hooks || len(hookSections(c)) > 0
	all := found.recommend(ctx, o, c)
	for _, u := range mqttUpstreams(c, nil) {
		switch ports := found[surveyKey(u)]; {
		case len(ports) == 0:
			settings := u.settings(ctx, o)
			settings.Nodes = all[u.name].Nodes
			all[u.name] = settings
		case o.LiveMoves && !haveBroker(ports) && !haveOther(ports):
			settings := all[u.name]
			u.addUntestedLiveMoves(o, &settings)
			all[u.name] = settings
		}
	}
	sayFinalAdvice(o, all)
	return all
}

// Complete adds the recommended [Settings] that work with the probed brokers to an imported configuration. It implements
// [convert.Options.Complete].
func (s Brokers) Complete(ctx context.Context, o Options, c *configs.Config, comments map[string]string) convert.Findings {
	o.Hooks = len(hookSections(c)) > 0
	all := s.recommend(ctx, o, c)
	found := convert.Findings{DeliveryLines: make(map[string]string), OneCluster: s.stickyClusters(ctx, c, all)}
	for name, settings := range all {
		settings.applyTo(name, c.Upstreams[name], comments)
		if !settings.OnlyNodes {
			found.DeliveryLines[name] = settings.Delivery.Line() + " # " + settings.DeliveryComment()
		}
	}
	if haveLiveMoves(all) {
		for _, hooks := range hookSections(c) {
			hooks.HideTakeovers = true
			o.Say("With hide_takeovers, hook servers do not get the disconnect of a live move, which would make the device look offline.")
		}
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(all)), func(s Settings) bool { return s.Untested }) {
		o.Say("More devices can move live once the nodes are tested. To do that later, run: %s", testLaterCommand)
	}
	sayFinalAdvice(o, all)
	o.Say("")
	return found
}

// recommend returns the settings of the upstreams that were found to lead to brokers.
func (s Brokers) recommend(ctx context.Context, o Options, c *configs.Config) map[string]Settings {
	for _, u := range mqttUpstreams(c, nil) {
		if !u.webSocket && speakOtherProtocol(s[surveyKey(u)]) {
			o.Say("upstream %s does not speak MQTT, but its listener is set to read it, and would serve nobody: give it protocol: tcp", u.name)
		}
	}
	upstreams := s.upstreamsOf(c)
	plan := planNodes(ctx, o, c, upstreams)
	all := make(map[string]Settings)
	for _, u := range upstreams {
		o.Say("upstream %s: %d of %d endpoints respond", u.name, len(responding(u.ports)), len(u.ports))
		all[u.name] = u.settings(ctx, o)
	}
	addNames(o.Say, plan, upstreams, all)
	return all
}

// sayFinalAdvice prints what the settings need from the operator.
func sayFinalAdvice(o Options, all map[string]Settings) {
	switch {
	case haveLiveMoves(all):
		translates := slices.ContainsFunc(slices.Collect(maps.Values(all)), Settings.translatesMQTT3)
		o.Say("With live moves, whatever tracks presence must ignore the reason takenover.")
		if translates && o.SessionExpiry == "" {
			o.Say("Some persistent sessions of MQTT 3 reconnect in a drain, unless you add --session-expiry.")
		}
	case o.LiveMoves: // No upstream has qualified for live moves.
		o.Say("--live-moves has no effect: no upstream has got them")
	}
	var inOrder []Settings
	for _, name := range slices.Sorted(maps.Keys(all)) {
		inOrder = append(inOrder, all[name])
	}
	sayNextSteps(o, inOrder)
}

// sayNextSteps says what the delivery check needs from the operator. The ACL rules come first, because a retry would fail without them.
func sayNextSteps(o Options, all []Settings) {
	sayRules(o.Say, o.Login, all)
	if i := slices.IndexFunc(all, func(s Settings) bool { return s.retryLogin != nil }); i >= 0 {
		o.AdviseRetry(*all[i].retryLogin)
	}
}

func haveLiveMoves(all map[string]Settings) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(all)), func(s Settings) bool { return s.LiveMove != nil })
}

func hookSections(c *configs.Config) (sections []*configs.ExHook) {
	for _, u := range c.Upstreams {
		if u.ExHook != nil {
			sections = append(sections, u.ExHook)
		}
	}
	return sections
}
