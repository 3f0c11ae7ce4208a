package extend

import (
	"maps"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/starter"
	"github.com/mqedge/mqedge/edge/survey"
)

// AddSettings adds the node names, the login and the live moves that a survey recommends. Call it first, because the agents' files need
// the names, and the hooks depend on live moves.
func (s *Site) AddSettings(recommended map[string]survey.Settings) {
	for _, name := range slices.Sorted(maps.Keys(recommended)) {
		s.addNames(name, recommended[name])
		s.addLogin(name, recommended[name])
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

// addLogin leaves a present check alone unless the new login works.
func (s *Site) addLogin(upstream string, settings survey.Settings) {
	check := settings.Delivery
	switch isNewLogin := check.On && check.PasswordFile != ""; {
	case !isNewLogin:
	case s.Config().Upstreams[upstream].Health.Delivery == nil:
		s.edge.set(upstreamPath(upstream, "health", "delivery"), check.Value(), settings.DeliveryComment())
	default:
		s.edge.set(upstreamPath(upstream, "health", "delivery", "username"), starter.Value(check.Username), "")
		s.edge.set(upstreamPath(upstream, "health", "delivery", "password"), check.PasswordValue(), "")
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
		s.edge.set(upstreamPath(upstream, "move"), u.Move, survey.MoveComment)
	}
	if u.LiveMove == (configs.LiveMove{}) {
		grace := `"off"`
		if settings.LiveMove.Grace != configs.Off {
			grace = settings.LiveMove.Grace.String()
		}
		s.edge.set(upstreamPath(upstream, "live_move", "translate"), "true", "")
		s.edge.set(upstreamPath(upstream, "live_move", "grace"), grace, settings.LiveMoveComment)
	}
	if s.setup.SessionExpiry != "" {
		s.edge.set(upstreamPath(upstream, "live_move", "session_expiry"), s.setup.SessionExpiry, "must equal EMQX's mqtt.session_expiry_interval")
	}
}
