package main

import (
	"context"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs/starter"
	"github.com/mqedge/mqedge/edge/doctor"
)

// surveyGrace gives the setup a grace only if a node is seen to need it, because it has side effects while nothing moves.
func (r *initReport) surveyGrace(ctx context.Context, s *starter.Setup, nodes []doctor.NodeSurvey) {
	needed, err := doctor.SurveyGrace(ctx, nodes)
	s.NeedsGrace, r.graceTested = needed, err == nil
	switch {
	case err != nil:
		r.say("cannot test a takeover: %s", admin.Printable(err.Error()))
	case needed:
		r.say("a test takeover has ended a clean session, as in EMQX 6, so live moves need grace: 1s")
	default:
		r.say("a test takeover has kept a clean session, so live moves need no grace")
	}
}

func (r *initReport) adviseLiveMoves(s starter.Setup) {
	r.advise("With live moves, EMQX sees devices of MQTT 3 as MQTT 5 clients, and its mqtt.server_keepalive must be off, as it is by",
		"default. The will of a persistent session comes a second later, and not at all if the device is back by then.",
		"Whatever tracks presence through $SYS, rules or webhooks must ignore disconnects with the reason takenover.")
	switch {
	case s.NeedsGrace:
		r.advise("With grace: 1s, all wills come a second later, even after the device is back with another client id. A clean session",
			"lasts a second longer, so a persistent login can find it, and a worker of a shared subscription can lose messages when it stops.")
	case !r.graceTested:
		r.advise(`If the nodes run EMQX 6, change grace: "off" to grace: 1s. Otherwise a drain there disconnects devices with clean sessions.`)
	}
	if s.SessionExpiry == "" {
		r.advise("Devices with a persistent session will reconnect in a drain if they use MQTT 3.1, or MQTT 3.1.1 with a will. To move them",
			"too, set live_move.session_expiry to EMQX's mqtt.session_expiry_interval, as --session-expiry does.")
	}
}
