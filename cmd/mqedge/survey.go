package main

import (
	"cmp"
	"context"
	"slices"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/starter"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/doctor"
)

// This file has the tests that init and import both run on the nodes.

// sayFunc prints a line for the user.
type sayFunc func(format string, args ...any)

// deliveryTrial is the result of trying the delivery check without a login.
type deliveryTrial struct {
	topic   string   // The topic that the nodes allow, or "" if they allow none.
	failing []string // A line for each node that does not pass.
	apart   bool     // Some nodes do not get each other's messages.
}

func (t deliveryTrial) works() bool { return t.topic != "" && len(t.failing) == 0 }

// tryDelivery tries the delivery check. With hooks, it prefers the topic that EMQX does not pass to them.
func tryDelivery(ctx context.Context, say sayFunc, nodes []doctor.NodeSurvey, hasHooks bool) deliveryTrial {
	if allNeedLogin(nodes) {
		say("the delivery check does not work: %s", admin.Printable(nodes[0].LoginFailure))
		return deliveryTrial{}
	}
	topics := []string{configs.DeliveryTopic}
	if hasHooks {
		topics = []string{starter.HookSafeTopic, configs.DeliveryTopic}
	}
	var result *delivery.Result
	for _, topic := range topics {
		say("publishing test messages below %s", topic)
		result = doctor.SurveyDelivery(ctx, nodes, topic)
		if len(nodesWith(result, delivery.Passes, delivery.Outside, delivery.Split)) == 0 {
			continue
		}
		trial := deliveryTrial{
			topic:   topic,
			failing: nodesWith(result, delivery.Outside, delivery.Split, delivery.Unchecked, delivery.Down, delivery.Waiting),
			apart:   len(nodesWith(result, delivery.Outside, delivery.Split)) > 0,
		}
		if trial.works() {
			say("the nodes deliver each other's messages")
		}
		return trial
	}
	say("the delivery check does not work: %s", admin.Printable(cmp.Or(result.Nodes[0].Reason, "it has no result")))
	return deliveryTrial{}
}

// tryGrace reports that live moves need a grace only if a node is seen to need it, because it has side effects while nothing moves.
func tryGrace(ctx context.Context, say sayFunc, nodes []doctor.NodeSurvey) (needed, tested bool) {
	needed, err := doctor.SurveyGrace(ctx, nodes)
	switch {
	case err != nil:
		say("cannot test a takeover: %s", admin.Printable(err.Error()))
	case needed:
		say("a test takeover has ended a clean session, as in EMQX 6, so live moves need grace: 1s")
	default:
		say("a test takeover has kept a clean session, so live moves need no grace")
	}
	return needed, err == nil
}

func allNeedLogin(nodes []doctor.NodeSurvey) bool {
	return !slices.ContainsFunc(nodes, func(n doctor.NodeSurvey) bool { return !n.NeedsLogin })
}

// nodesWith returns a line for each node with one of the verdicts.
func nodesWith(r *delivery.Result, verdicts ...delivery.Verdict) (lines []string) {
	for _, n := range r.Nodes {
		if slices.Contains(verdicts, n.Verdict) {
			lines = append(lines, "  "+n.Label+": "+admin.Printable(cmp.Or(n.Reason, string(n.Verdict))))
		}
	}
	return lines
}
