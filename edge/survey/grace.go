package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// graceSeconds is the recommended grace, and so the expiry that it gives to a clean session.
	graceSeconds = 1

	withoutGrace  = "change grace to 1s before you use EMQX 6"
	withGrace     = "these nodes need the grace; wills and the end of clean sessions come a second later"
	graceUntested = `If the nodes run EMQX 6, change grace: "off" to grace: 1s.`
)

// grace returns a grace only if a node is seen to need it, because it has side effects while nothing moves.
func (c cluster) grace(ctx context.Context) (grace time.Duration, comment string) {
	if AllNeedLogin(c.nodes) { // This includes nodes that were not asked.
		c.say("No takeover was tested. %s", graceUntested)
		return configs.Off, withoutGrace
	}
	needed, err := askAny(ctx, c.nodes, (*Port).needsGrace)
	switch {
	case needed:
		return c.graceUnlessHarmful(ctx)
	case err != nil:
		c.say("cannot test a takeover: %s", admin.Printable(err.Error()))
		c.say("  %s", graceUntested)
	default:
		c.say("a test takeover has kept a clean session, so live moves need no grace")
	}
	return configs.Off, withoutGrace
}

// graceUnlessHarmful tells EMQX 6 from EMQX 5 with durable sessions. Both end a clean session in a takeover, but the latter refuses the
// shared subscriptions of a session that a grace has made durable.
func (c cluster) graceUnlessHarmful(ctx context.Context) (grace time.Duration, comment string) {
	harmful, err := askAny(ctx, c.nodes, (*Port).graceBreaksSharing)
	if harmful {
		c.say("a grace would break shared subscriptions, as in EMQX 5 with durable sessions, so live moves get none")
		c.say("  Devices with a clean session reconnect in a drain.")
		return configs.Off, "with durable sessions, a grace breaks shared subscriptions before EMQX 6"
	}
	c.say("a test takeover has ended a clean session, as in EMQX 6, so live moves need grace: 1s")
	if err != nil {
		c.say("cannot test a shared subscription: %s", admin.Printable(err.Error()))
		c.say(`  If the nodes run EMQX 5 with durable sessions, change it to grace: "off".`)
	}
	return graceSeconds * time.Second, withGrace
}

// askAny reports whether a trial is true for one of the nodes. Otherwise the error says why a node could not be tested.
func askAny(ctx context.Context, nodes []Port, trial func(*Port, context.Context) (bool, error)) (bool, error) {
	results, failures := make([]bool, len(nodes)), make([]error, len(nodes))
	askEach(ctx, nodes, takeoverTimeout, func(ctx context.Context, i int) { results[i], failures[i] = trial(&nodes[i], ctx) })
	if slices.Contains(results, true) {
		return true, nil
	}
	return false, cmp.Or(failures...)
}

// graceBreaksSharing reports whether the node supports a shared subscription only without a grace. EMQX's ACL ignores the group, so the rule
// for the delivery check allows the trial.
func (n *Port) graceBreaksSharing(ctx context.Context) (bool, error) {
	const filter = "$share/mqedge/" + configs.DeliveryTopic + "/trial"
	if err := n.login().TrySubscription(ctx, n.Address, filter, graceSeconds); !errors.Is(err, probe.ErrNoSharing) {
		return false, err
	}
	neverShares := errors.Is(n.login().TrySubscription(ctx, n.Address, filter, 0), probe.ErrNoSharing)
	return !neverShares, nil
}

// needsGrace takes sessions over within one node, so that the state of the cluster does not matter.
func (n *Port) needsGrace(ctx context.Context) (bool, error) {
	for _, expiry := range []uint32{0, graceSeconds} {
		survives, err := n.login().SurvivesTakeover(ctx, n.Address, n.Address, expiry)
		if err != nil {
			return false, fmt.Errorf("%s: %w", n.Address, err)
		}
		if survives {
			return expiry > 0, nil
		}
	}
	return false, fmt.Errorf("%s hands no session over", n.Address)
}
