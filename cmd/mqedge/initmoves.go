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

func (r *initReport) adviseLiveMoves() {
	lines := []string{"Live moves affect wills and presence tracking: read the comments on them in " + initFile + "."}
	if !r.graceTested {
		lines = append(lines, `If the nodes run EMQX 6, change grace: "off" to grace: 1s there.`)
	}
	r.advise(lines...)
}
