package survey

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

// Settings are the recommended keys of an upstream.
type Settings struct {
	ActiveCheck string // The type of health.active; "" if the upstream has a check. It never has a login.

	// Delivery has a user name but no password file if the login is that of the upstream's present check.
	Delivery starter.DeliveryCheck

	FastFailover bool // Both health.on_down and health.delivery.on_split are to be close.

	LiveMove        *configs.LiveMove // It comes with move: live, and is nil without live moves.
	LiveMoveComment string
	DurableSessions bool // Every key of live_move would delay wills by minutes, so LiveMove is empty.

	Nodes      map[string]string // The node of each address whose node is known, and may be written.
	OnlyNodes  bool              // The upstream has ports of these nodes, but none was seen to speak MQTT, so nothing else is recommended.
	EMQXNames  map[string]string // What EMQX calls the nodes at these addresses. The file may have other names for them.
	OneCluster bool              // The brokers were seen to deliver each other's messages.

	retry *Login // The login for another survey, once the operator has removed what prevents the delivery check; or nil.
}

// DeliveryComment returns the comment for health.delivery.
func (s Settings) DeliveryComment() string {
	if !s.Delivery.On {
		return "These keys are recommended if the brokers are a cluster, this one for up to 30 nodes."
	}
	return "avoids a node outside its cluster; let rules and subscribers ignore " + cmp.Or(s.Delivery.Topic, configs.DeliveryTopic) + "/#"
}

// MoveComment returns the comment for move: live.
func (s Settings) MoveComment() string {
	if s.DurableSessions {
		return starter.DurableComment
	}
	return "devices stay connected while their node is drained"
}

// translates reports whether the settings have live_move.translate.
func (s Settings) translates() bool { return s.LiveMove != nil && s.LiveMove.Translate }

// applyTo adds all but the delivery check to an imported upstream. The comments are by path, as for [configs.Config.Short].
func (s Settings) applyTo(name string, u *configs.Upstream, comments map[string]string) {
	u.Health.Active.Type = cmp.Or(s.ActiveCheck, u.Health.Active.Type)
	if s.LiveMove != nil {
		u.Move, u.LiveMove = "live", *s.LiveMove
		comments["upstreams."+name+".move"] = s.MoveComment()
	}
	if s.translates() {
		comments["upstreams."+name+".live_move"] = convert.TranslateComment + "; " + s.LiveMoveComment
	}
	// Upstreams that come from one block of the original share their list.
	u.Endpoints = slices.Clone(u.Endpoints)
	for i, e := range u.Endpoints {
		u.Endpoints[i].Node = cmp.Or(s.Nodes[e.Address], e.Node)
	}
}
