package extend

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/cmd/mqedge/yamledit"
	"github.com/mqedge/mqedge/configs"
)

// AddSettings plans the settings that the survey, init's probing of the EMQX nodes, recommends for each upstream: node names, the delivery
// check (test messages between the nodes), fast failover, and live moves (changing a client's node without disconnecting it).
//
// testCommand is for the comment beside move: live if the nodes were not tested.
//
// Call it before [Site.AddDiscovery], which copies the node names, and [Site.AddHooks], which reads setup.LiveMoves.
// s.edge.set only plans an edit, so values that later steps read are also assigned in s.Config().
func (s *Site) AddSettings(recommended map[string]survey.Settings, testCommand string) {
	for _, name := range slices.Sorted(maps.Keys(recommended)) {
		s.addNames(name, recommended[name])
		s.addDeliveryCheck(name, recommended[name])
		s.addFastFailover(name, recommended[name])
		s.addLiveMoves(name, recommended[name], testCommand)
	}
	hasLiveMovesFlag := s.setup.LiveMoves
	resultMovesLive := hasLiveMovesFlag // An agent's file does not show whether its edges move clients live, so trust the flag.
	if s.IsEdge() {
		resultMovesLive = s.hasUpstream((*configs.Upstream).MovesLive)
	}
	s.setup.LiveMoves = resultMovesLive
	if hasLiveMovesFlag && resultMovesLive {
		for _, f := range s.files() {
			f.enableHideTakeovers() // Hook servers then see no disconnect in a live move.
		}
	}
}

// DeliveryTopics returns the topic of each delivery check, including the checks that [Site.AddSettings] has added.
func (s *Site) DeliveryTopics() []string {
	topics := slices.Clone(s.addedTopics)
	for _, u := range s.Config().Upstreams {
		if check := u.Health.Delivery; check != nil {
			topics = append(topics, check.Topic)
		}
	}
	return topics
}

// addDeliveryCheck adds a delivery check if the operator has given an MQTT login for it, or if fast failover needs one. An existing check
// only gets the new login.
func (s *Site) addDeliveryCheck(upstream string, settings survey.Settings) {
	check := settings.Delivery
	isNewLogin := check.On && check.PasswordFile != "" // On is false if the survey has tried the check without success.
	lacksCheck := s.Config().Upstreams[upstream].Health.Delivery == nil
	switch {
	case lacksCheck && (isNewLogin || settings.FastFailover):
		s.edge.set(upstreamPath(upstream, "health", "delivery"), check.Value(), settings.DeliveryComment())
		s.addedTopics = append(s.addedTopics, cmp.Or(check.Topic, configs.DeliveryTopic))
	case isNewLogin:
		s.edge.set(upstreamPath(upstream, "health", "delivery", "username"), starter.Value(check.Username), "")
		s.edge.set(upstreamPath(upstream, "health", "delivery", "password"), check.PasswordValue(), "")
	}
}

// addFastFailover makes the edge disconnect the clients of a node that is down. It also adds an active health check if there is none,
// because on_down depends on it. It leaves on_split alone: disconnecting at once loses messages that a short split only delays.
func (s *Site) addFastFailover(upstream string, settings survey.Settings) {
	if !settings.FastFailover {
		return
	}
	health := s.Config().Upstreams[upstream].Health
	if settings.ActiveCheck != "" {
		s.edge.set(upstreamPath(upstream, "health", "active", "type"), settings.ActiveCheck, "")
	}
	if cmp.Or(settings.ActiveCheck, health.Active.Type) == "tcp" {
		s.say("upstream %s keeps the clients of a frozen node, which passes a tcp check: set health.active.type to emqx", upstream)
	}
	if health.OnDown != "close" {
		s.edge.set(upstreamPath(upstream, "health", "on_down"), "close", starter.OnDownComment)
	}
	onSplit, _ := yamledit.Scalar(s.edge.text, upstreamPath(upstream, "health", "delivery", "on_split")...)
	if onSplit == "avoid" || onSplit == "report" {
		s.say("upstream %s keeps the clients of a node outside its cluster, because it has on_split: %s: remove that key", upstream, onSplit)
	}
}

// addLiveMoves sets move: live, and the keys of live_move if the nodes were tested.
func (s *Site) addLiveMoves(upstream string, settings survey.Settings, testCommand string) {
	if settings.LiveMove == nil {
		return
	}
	u := s.Config().Upstreams[upstream]
	if !u.MovesLive() {
		u.Move = "live"
		comment := settings.MoveComment()
		if settings.Untested {
			comment = "more devices stay connected in a drain after: " + testCommand
		}
		s.edge.set(upstreamPath(upstream, "move"), u.Move, comment)
	}
	if settings.DurableSessions && u.LiveMove != (configs.LiveMove{}) {
		s.say("warning: upstream %s has live_move, which delays wills by up to 10 minutes with durable sessions: remove that section", upstream)
	}
	if settings.HasLiveMoveSection() {
		s.addLiveMoveKeys(upstream, u.LiveMove, settings)
	}
}

// addLiveMoveKeys adds the section live_move. In a present section, it changes only what the flags ask for and what does harm.
func (s *Site) addLiveMoveKeys(upstream string, present configs.LiveMove, settings survey.Settings) {
	set := func(key, value, comment string) { s.edge.set(upstreamPath(upstream, "live_move", key), value, comment) }
	isNew, canTranslate := present == configs.LiveMove{}, settings.LiveMove.Translate
	switch {
	case isNew && canTranslate:
		set("translate", "true", starter.TranslateComment)
	case isNew || present.Translate && !canTranslate:
		set("translate", "false", starter.NoTranslateComment)
	}
	if present.SessionExpiry != 0 && !canTranslate {
		set("session_expiry", "0s", "") // Otherwise `mqedge check` would advise turning translate on again.
	}
	hasUnwrittenGrace := present.Translate && present.Grace == 0 // It means 1s.
	if isNew || hasUnwrittenGrace || s.setup.Grace != "" {
		set("grace", s.setup.GraceValue(), settings.GraceComment())
	}
	if s.setup.SessionExpiry != "" && canTranslate {
		set("session_expiry", s.setup.SessionExpiry, "must equal EMQX's mqtt.session_expiry_interval")
	}
}
