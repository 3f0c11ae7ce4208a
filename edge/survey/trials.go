package survey

import (
	"cmp"
	"context"
	"slices"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/configs/starter"
	"github.com/mqedge/mqedge/edge/delivery"
)

// This file has the tests that init and import both run on the nodes.

// SayFunc prints a line for the user.
type SayFunc func(format string, args ...any)

// DeliveryTrial is the result of trying the delivery check without a login.
type DeliveryTrial struct {
	Topic   string   // The topic that the nodes allow, or "" if they allow none.
	Failing []string // A line for each node that does not pass.
	apart   bool     // Some nodes do not get each other's messages.
}

func (t DeliveryTrial) works() bool { return t.Topic != "" && len(t.Failing) == 0 }

// TryDelivery tries the delivery check. With hooks, it prefers the topic that EMQX does not pass to them.
func TryDelivery(ctx context.Context, say SayFunc, nodes []Port, hasHooks bool) DeliveryTrial {
	if AllNeedLogin(nodes) {
		say("the delivery check does not work: %s", admin.Printable(nodes[0].LoginFailure))
		return DeliveryTrial{}
	}
	topics := []string{configs.DeliveryTopic}
	if hasHooks {
		topics = []string{starter.HookSafeTopic, configs.DeliveryTopic}
	}
	var result *delivery.Result
	for _, topic := range topics {
		say("publishing test messages below %s", topic)
		result = askDelivery(ctx, nodes, topic)
		if len(nodesWith(result, delivery.Passes, delivery.Outside, delivery.Split)) == 0 {
			continue
		}
		trial := DeliveryTrial{
			Topic:   topic,
			Failing: nodesWith(result, delivery.Outside, delivery.Split, delivery.Unchecked, delivery.Down, delivery.Waiting),
			apart:   len(nodesWith(result, delivery.Outside, delivery.Split)) > 0,
		}
		if trial.works() {
			say("the nodes deliver each other's messages")
		}
		return trial
	}
	say("the delivery check does not work: %s", admin.Printable(cmp.Or(result.Nodes[0].Reason, "it has no result")))
	return DeliveryTrial{}
}

// TryGrace reports that live moves need a grace only if a node is seen to need it, because it has side effects while nothing moves.
func TryGrace(ctx context.Context, say SayFunc, nodes []Port) (needed, tested bool) {
	needed, err := askGrace(ctx, nodes)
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

func AllNeedLogin(nodes []Port) bool {
	return !slices.ContainsFunc(nodes, func(n Port) bool { return !n.NeedsLogin })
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
