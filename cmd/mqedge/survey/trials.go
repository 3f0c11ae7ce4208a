package survey

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/delivery"
)

// deliveryTrial is the result of trying the delivery check.
type deliveryTrial struct {
	tried         bool   // Set by [cluster.deliveryCheck]. False if there was no trial, as when only one node responds.
	topic         string // The topic with which all nodes pass, or "".
	notOneCluster bool   // Some nodes do not get each other's messages.
}

func (t deliveryTrial) works() bool { return t.topic != "" }

// tryDelivery tries the delivery check with one topic after the other, until all nodes pass it or are seen not to be one cluster.
func tryDelivery(ctx context.Context, say SayFunc, nodes []Port, topics []string) deliveryTrial {
	if AllNeedLogin(nodes) {
		say("the delivery check does not work: %s", admin.Printable(nodes[0].LoginFailure))
		return deliveryTrial{}
	}
	accepting := nodes[slices.IndexFunc(nodes, func(n Port) bool { return !n.NeedsLogin })]
	for _, topic := range topics {
		// Try one node first, to avoid a refused subscription at every node.
		if err := accepting.tryTopic(ctx, topic); err != nil {
			say("the delivery check does not work below %s: %s", topic, admin.Printable(accepting.Address+": "+err.Error()))
			continue
		}
		say("publishing test messages below %s", topic)
		result := runDeliveryCheck(ctx, nodes, topic)
		failing := nodesWith(result, delivery.Outside, delivery.Split, delivery.Unchecked, delivery.Down, delivery.Waiting)
		if len(failing) == 0 {
			say("the nodes deliver each other's messages")
			return deliveryTrial{topic: topic}
		}
		say("the delivery check does not work:\n%s", strings.Join(failing, "\n"))
		if len(nodesWith(result, delivery.Outside, delivery.Split)) > 0 {
			return deliveryTrial{notOneCluster: true}
		}
	}
	return deliveryTrial{}
}

// tryTopic subscribes to a topic with the same levels as those of the delivery check.
func (p *Port) tryTopic(ctx context.Context, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	return p.newLogin().TrySubscription(ctx, p.Address, prefix+"/trial/0/all", 0)
}

// AllNeedLogin reports whether none of the nodes is known to accept the login of the survey.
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
