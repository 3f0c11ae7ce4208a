package survey

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
)

// testLaterCommand adds live_move to a file whose name is not known, such as the output of an import.
const testLaterCommand = "mqedge init --from FILE --live-moves"

// Settings are the configuration keys that the survey recommends for an upstream.
type Settings struct {
	ActiveCheck string // The type of health.active to add, without a login; "" if the upstream already has a check.

	// Delivery is health.delivery. Its PasswordFile is "" if the login comes from the upstream's existing check.
	Delivery starter.DeliveryCheck

	FastFailover bool // Set health.on_down to "close".

	LiveMove   *configs.LiveMove // If it is not nil, the upstream gets move: live, and this section unless it is empty.
	NeedsGrace bool              // Without a grace, devices with a clean session reconnect in a drain.
	Untested   bool              // LiveMove is empty, because not all nodes could be tested.
	TestLogin  Login             // The login with which to test them later.
	// DurableSessions means that the nodes behave as EMQX 5 with durable sessions, which publishes delayed wills only every 10 minutes.
	// A live_move section gives wills a delay, so that a move does not publish them. So the upstream gets move: live without that section:
	// LiveMove is empty, but not nil.
	DurableSessions bool

	Nodes      map[string]string // The node names to write into the file, by endpoint address.
	OnlyNodes  bool              // Only Nodes is recommended, because no endpoint was seen to speak MQTT.
	EMQXNames  map[string]string // What EMQX calls the nodes at these addresses. The file may have other names for them.
	OneCluster bool              // The brokers were seen to deliver each other's messages.

	// retryLogin is set if something that the operator can fix, such as a missing login, has prevented the delivery check.
	// [Options.AdviseRetry] suggests another survey with it.
	retryLogin *Login
}

// DeliveryComment returns the YAML comment for health.delivery. Without Delivery.On, an import writes that key commented out, beside other
// suggestions such as health.active, and this comment explains them all. In it, "this one" means delivery.
func (s Settings) DeliveryComment() string {
	if !s.Delivery.On {
		return "These keys are recommended if the brokers are a cluster, this one for up to 30 nodes."
	}
	return "avoids a node outside its cluster; let rules and subscribers ignore " + cmp.Or(s.Delivery.Topic, configs.DeliveryTopic) + "/#"
}

// MoveComment returns the comment for move: live.
func (s Settings) MoveComment() string {
	switch {
	case s.DurableSessions:
		return starter.DurableComment
	case s.Untested:
		return "more devices stay connected in a drain after: " + testLaterCommand
	}
	return "devices stay connected while their node is drained"
}

// HasLiveMoveSection reports whether the upstream gets the section live_move.
func (s Settings) HasLiveMoveSection() bool {
	return s.LiveMove != nil && *s.LiveMove != configs.LiveMove{}
}

// GraceComment returns the comment for live_move.grace.
func (s Settings) GraceComment() string {
	return starter.GraceComment(s.LiveMove.Grace != configs.Off, s.NeedsGrace)
}

// translatesMQTT3 reports whether the settings have live_move.translate, with which EMQX sees MQTT 3 devices as MQTT 5 clients.
func (s Settings) translatesMQTT3() bool { return s.LiveMove != nil && s.LiveMove.Translate }

// applyTo adds the active check, live moves and node names to an imported upstream. comments is by path, as for [configs.Config.Short].
func (s Settings) applyTo(name string, u *configs.Upstream, comments map[string]string) {
	u.Health.Active.Type = cmp.Or(s.ActiveCheck, u.Health.Active.Type)
	if s.LiveMove != nil {
		u.Move, u.LiveMove = "live", *s.LiveMove
		comments["upstreams."+name+".move"] = s.MoveComment()
	}
	if s.HasLiveMoveSection() {
		comment := s.GraceComment()
		if !s.LiveMove.Translate {
			comment = starter.NoTranslateComment + "; " + comment
		}
		comments["upstreams."+name+".live_move"] = comment
	}
	// Upstreams that were imported from the same nginx or HAProxy block share this slice.
	u.Endpoints = slices.Clone(u.Endpoints)
	for i, e := range u.Endpoints {
		u.Endpoints[i].Node = cmp.Or(s.Nodes[e.Address], e.Node)
	}
}
