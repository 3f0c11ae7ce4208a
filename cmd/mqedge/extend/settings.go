package extend

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

// AddSettings adds the node names, the login, fast failover and the live moves that a survey recommends. Call it first, because the agents'
// files need the names, and the hooks depend on live moves.
func (s *Site) AddSettings(recommended map[string]survey.Settings) {
	for _, name := range slices.Sorted(maps.Keys(recommended)) {
		s.addNames(name, recommended[name])
		s.addDeliveryCheck(name, recommended[name])
		s.addFastFailover(name, recommended[name])
		s.addLiveMoves(name, recommended[name])
	}
	isRequested := s.setup.LiveMoves
	if s.IsEdge() { // The file of an agent does not show whether its edges move clients live.
		s.setup.LiveMoves = s.hasUpstream((*configs.Upstream).MovesLive)
	}
	if isRequested && s.setup.LiveMoves {
		for _, f := range s.files() {
			f.hideTakeovers()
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

// addDeliveryCheck adds a check for a new login or for fast failover. A present check keeps its login unless the new one works.
func (s *Site) addDeliveryCheck(upstream string, settings survey.Settings) {
	check := settings.Delivery
	isNewLogin := check.On && check.PasswordFile != ""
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

// addFastFailover also adds an active check if there is none, because on_down depends on it.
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
	if health.Delivery != nil && health.Delivery.OnSplit != "close" {
		s.edge.set(upstreamPath(upstream, "health", "delivery", "on_split"), "close", "")
	}
}

// addLiveMoves keeps a live_move section that the operator has written.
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
	if lacksGrace := u.LiveMove.Grace == configs.Off && settings.LiveMove.Grace != configs.Off; lacksGrace {
		s.say(`upstream %s has grace: "off", so its clean sessions would reconnect in a drain: change that to grace: %v`, upstream, settings.LiveMove.Grace)
	}
	if s.setup.SessionExpiry != "" {
		s.edge.set(upstreamPath(upstream, "live_move", "session_expiry"), s.setup.SessionExpiry, "must equal EMQX's mqtt.session_expiry_interval")
	}
}
