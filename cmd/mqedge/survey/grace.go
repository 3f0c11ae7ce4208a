package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/proxy/probe"
)

const (
	// graceSeconds is the recommended grace, and so the expiry that it gives to a clean session.
	graceSeconds = 1

	withoutGrace    = "change grace to 1s before you use EMQX 6"
	withGrace       = "these nodes need the grace; wills and the end of clean sessions come a second later"
	graceUntested   = `If the nodes run EMQX 6, change grace: "off" to grace: 1s.`
	durableUntested = "If the nodes run EMQX 5 with durable sessions, remove live_move, which delays wills there by up to 10 minutes."
)

// sessionKind is how nodes treat sessions, as far as that decides on live_move.
type sessionKind int

const (
	keepsCleanSessions sessionKind = iota // EMQX 4 and 5 hand a clean session over. This is also assumed if nothing could be tested.
	endsCleanSessions                     // EMQX 6 needs a grace for that. Other brokers, such as Mosquitto, give the same result.
	durableSessions                       // EMQX 5 with durable sessions publishes a will with any delay only at its next garbage collection.
)

// addLiveMoves chooses a grace only if a node is seen to need it, because it has side effects while nothing moves.
func (c cluster) addLiveMoves(ctx context.Context, s *Settings) {
	switch c.testSessions(ctx) {
	case durableSessions:
		s.LiveMove, s.DurableSessions = &configs.LiveMove{}, true
		return
	case endsCleanSessions:
		s.LiveMove, s.LiveMoveComment = &configs.LiveMove{Translate: true, Grace: graceSeconds * time.Second}, withGrace
	case keepsCleanSessions:
		s.LiveMove, s.LiveMoveComment = &configs.LiveMove{Translate: true, Grace: configs.Off}, withoutGrace
	}
	if c.options.SessionExpiry != "" {
		s.LiveMove.SessionExpiry, _ = configs.ParseDuration(c.options.SessionExpiry) // It was checked with the other flags.
	}
}

// testSessions also says what it has found, or what the operator must decide instead.
func (c cluster) testSessions(ctx context.Context) sessionKind {
	if AllNeedLogin(c.nodes) { // This includes nodes that were not asked.
		c.say("No takeover was tested. %s", graceUntested)
		c.say("  %s", durableUntested)
		return keepsCleanSessions
	}
	needed, err := askAny(ctx, c.nodes, (*Port).needsGrace)
	switch {
	case needed:
		return c.testDurability(ctx)
	case err != nil:
		c.say("cannot test a takeover: %s", admin.Printable(err.Error()))
		c.say("  %s", graceUntested)
		c.say("  %s", durableUntested)
	default:
		c.say("a test takeover has kept a clean session, so live moves need no grace")
	}
	return keepsCleanSessions
}

// testDurability tells EMQX 6 from EMQX 5 with durable sessions. Both end a clean session in a takeover, but the latter refuses the
// shared subscriptions of a session that a grace has made durable.
func (c cluster) testDurability(ctx context.Context) sessionKind {
	durable, err := askAny(ctx, c.nodes, (*Port).graceBreaksSharing)
	if durable {
		c.say("the nodes behave as EMQX 5 with durable sessions, where live_move delays wills by up to 10 minutes, so they get only move: live")
		c.say("  Devices reconnect in a drain if they have a clean session or a will without a delay, or use MQTT 3.1.")
		if c.options.SessionExpiry != "" {
			c.say("  --session-expiry has no effect without live_move.")
		}
		return durableSessions
	}
	c.say("a test takeover has ended a clean session, so live moves need grace: 1s")
	if err != nil {
		c.say("cannot test a shared subscription: %s", admin.Printable(err.Error()))
		c.say("  %s", durableUntested)
	}
	return endsCleanSessions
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
	if err := n.login().TrySubscription(ctx, n.Address, filter, 0); errors.Is(err, probe.ErrNoSharing) {
		return false, err // Sharing is switched off, so the trial says nothing about durable sessions.
	}
	return true, nil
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
