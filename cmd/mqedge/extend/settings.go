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
// Call it before [Site.AddDiscovery], which copies the node names, and [Site.AddHooks], which reads setup.LiveMoves.
// s.edge.set only plans an edit, so values that later steps read are also assigned in s.Config().
func (s *Site) AddSettings(recommended map[string]survey.Settings) {
	for _, name := range slices.Sorted(maps.Keys(recommended)) {
		s.addNames(name, recommended[name])
		s.addDeliveryCheck(name, recommended[name])
		s.addFastFailover(name, recommended[name])
		s.addLiveMoves(name, recommended[name])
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

// addLiveMoves sets move: live, and adds a live_move section unless the operator has written one or EMQX has durable sessions.
func (s *Site) addLiveMoves(upstream string, settings survey.Settings) {
	if settings.LiveMove == nil {
		return
	}
	u := s.Config().Upstreams[upstream]
	if !u.MovesLive() {
		u.Move = "live"
		s.edge.set(upstreamPath(upstream, "move"), u.Move, settings.MoveComment())
	}
	hasSection := u.LiveMove != configs.LiveMove{}
	if settings.DurableSessions {
		if hasSection {
			s.say("warning: upstream %s has live_move, which delays wills by up to 10 minutes with durable sessions: remove that section", upstream)
		}
		return
	}
	if !hasSection {
		grace := `"off"`
		if settings.LiveMove.Grace != configs.Off {
			grace = settings.LiveMove.Grace.String()
		}
		s.edge.set(upstreamPath(upstream, "live_move", "translate"), "true", starter.TranslateComment)
		s.edge.set(upstreamPath(upstream, "live_move", "grace"), grace, settings.LiveMoveComment)
	}
	operatorDisabledGrace := u.LiveMove.Grace == configs.Off // Off is not the zero value.
	if operatorDisabledGrace && settings.LiveMove.Grace != configs.Off {
		s.say(`upstream %s has grace: "off", so its clean sessions would reconnect in a drain: change that to grace: %v`, upstream, settings.LiveMove.Grace)
	}
	if s.setup.SessionExpiry != "" {
		s.edge.set(upstreamPath(upstream, "live_move", "session_expiry"), s.setup.SessionExpiry, "must equal EMQX's mqtt.session_expiry_interval")
	}
}
