package survey

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/starter"
)

// upstreamAdvice adds the recommended keys that work to the upstreams of an import, and says how to get the others.
type upstreamAdvice struct {
	say      SayFunc
	options  Options
	config   *configs.Config
	comments map[string]string // By path, as for [configs.Config.Short].
}

func (a upstreamAdvice) apply(ctx context.Context, u brokerUpstream) {
	nodes := onePerNode(responding(u.ports))
	a.say("upstream %s: %d of %d endpoints respond", u.name, len(responding(u.ports)), len(u.ports))
	a.addHealthCheck(u)
	var trial DeliveryTrial
	if isSingleNode := len(onePerNode(u.ports)) == 1 && u.config.DNS == nil; isSingleNode {
		a.say("it has only one node, so it gets neither the delivery check nor live moves")
	} else {
		trial = a.addDeliveryCheck(ctx, u, nodes)
		if a.options.LiveMoves && !trial.apart && a.suitsLiveMoves(ctx, u, nodes) {
			a.addLiveMoves(ctx, u, nodes)
		}
	}
	// A strict hash ranks the names in place of the addresses, so names could separate clients that meet through different upstreams.
	if u.config.HashStrict && !trial.works() {
		a.say("it gets no node names, because they would change which broker its hash chooses")
		return
	}
	// Upstreams that come from one block of the original share their list.
	u.config.Endpoints = slices.Clone(u.config.Endpoints)
	for i := range u.config.Endpoints {
		u.config.Endpoints[i].Node = u.ports[i].Node
	}
}

// addHealthCheck keeps a check that the original has.
func (a upstreamAdvice) addHealthCheck(u brokerUpstream) {
	active := &u.config.Health.Active
	switch {
	case active.Type != "none":
	case u.webSocket:
		active.Type = "tcp" // The check mqtt does not speak WebSocket.
	default:
		active.Type = "mqtt"
	}
}

// addDeliveryCheck adds the check only if all responding nodes pass it, because it would keep clients away from the others.
func (a upstreamAdvice) addDeliveryCheck(ctx context.Context, u brokerUpstream, nodes []Port) DeliveryTrial {
	switch {
	case len(onePerNode(u.ports)) > starter.MaxCheckedNodes:
		a.say("the delivery check is off, because it puts too much load on more than %d nodes", starter.MaxCheckedNodes)
		return DeliveryTrial{}
	case len(nodes) < 2:
		a.say("the delivery check cannot be tried with one node; if the upstream is a cluster, remove the # before delivery")
		return DeliveryTrial{}
	}
	trial := TryDelivery(ctx, a.say, nodes, len(a.hookSections()) > 0)
	if len(trial.Failing) > 0 {
		a.say("%s", strings.Join(trial.Failing, "\n"))
	}
	switch {
	case trial.works():
		check := configs.DefaultDelivery()
		check.Topic = trial.Topic
		u.config.Health.Delivery = &check
		a.comment(u, "health.delivery", "avoids a node outside its cluster; let rules and subscribers ignore "+trial.Topic+"/#")
	case trial.apart:
		a.say("the brokers are not one cluster, so they get neither the delivery check nor live moves")
		a.say("  If they should be one, check `emqx ctl cluster status`, and import again. Otherwise set shared_sessions: false.")
	default:
		a.say("  If the brokers are a cluster, create a user mqedge that may publish and subscribe to %s/#, and add under health:", configs.DeliveryTopic)
		a.say(`  delivery: {username: mqedge, password: "${file:mqedge.password}"}`)
	}
	return trial
}

// suitsLiveMoves tests whether the nodes share their sessions. If that cannot be tested, the flag counts as the operator's word for it, as in
// init, unless the original keeps clients on one broker, as it must for independent ones.
func (a upstreamAdvice) suitsLiveMoves(ctx context.Context, u brokerUpstream, nodes []Port) bool {
	if len(nodes) > 1 && !AllNeedLogin(nodes) {
		shared, err := askSessions(ctx, nodes)
		switch {
		case shared:
			return true
		case err == nil:
			a.say("the brokers do not take over each other's sessions, so they get no live moves; set shared_sessions: false")
			return false
		}
	}
	const untested = "cannot test whether the brokers share their sessions"
	if keepsClientsTogether := u.config.HashStrict || u.config.Balance == "first"; keepsClientsTogether {
		a.say("%s, and the original keeps clients on one of them, so they get no live moves", untested)
		a.say("  If they are a cluster, remove the # before move and live_move.")
		return false
	}
	a.say("%s; if they are no cluster, remove move and live_move", untested)
	return true
}

func (a upstreamAdvice) addLiveMoves(ctx context.Context, u brokerUpstream, nodes []Port) {
	live := configs.LiveMove{Translate: true, Grace: configs.Off}
	remark := "change grace to 1s before you use EMQX 6"
	switch needed, tested := TryGrace(ctx, a.say, nodes); {
	case needed:
		live.Grace = time.Second
		remark = "these nodes need the grace; wills and the end of clean sessions come a second later"
	case !tested:
		a.say("  If the nodes run EMQX 6, change grace: off to grace: 1s.")
	}
	if a.options.SessionExpiry != "" {
		live.SessionExpiry, _ = configs.ParseDuration(a.options.SessionExpiry) // It was checked with the other flags.
	}
	u.config.Move, u.config.LiveMove = "live", live
	a.comment(u, "move", "devices stay connected while their node is drained")
	a.comment(u, "live_move", remark)
}

// concludeLiveMoves adapts the hooks to live moves, and says what these need from the operator.
func (a upstreamAdvice) concludeLiveMoves() {
	if !slices.ContainsFunc(slices.Collect(maps.Values(a.config.Upstreams)), (*configs.Upstream).MovesLive) {
		a.say("--live-moves has no effect: no upstream has got them")
		return
	}
	for _, hooks := range a.hookSections() {
		hooks.HideTakeovers = true
		a.say("With hide_takeovers, hook servers do not get the disconnect of a live move, which would make the device look offline.")
	}
	a.say("With live moves, EMQX's mqtt.server_keepalive must be off, and whatever tracks presence must ignore the reason takenover.")
	if a.options.SessionExpiry == "" {
		a.say("Some persistent sessions of MQTT 3 reconnect in a drain, unless you add --session-expiry.")
	}
}

func (a upstreamAdvice) hookSections() (sections []*configs.ExHook) {
	for _, u := range a.config.Upstreams {
		if u.ExHook != nil {
			sections = append(sections, u.ExHook)
		}
	}
	return sections
}

func (a upstreamAdvice) comment(u brokerUpstream, key, text string) {
	a.comments["upstreams."+u.name+"."+key] = text
}
