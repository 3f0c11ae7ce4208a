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

// A live move reconnects a client to another node, which takes its session over. Some brokers end a clean session in such a takeover. The
// grace (live_move.grace) prevents that with a minimum session expiry and will delay. This file tests whether the nodes need a grace.

const (
	// graceSeconds is the recommended grace.
	graceSeconds = 1

	noGraceComment  = "change grace to 1s before you use EMQX 6"
	graceComment    = "these nodes need the grace; wills and the end of clean sessions come a second later"
	graceUntested   = `If the nodes run EMQX 6, change grace: "off" to grace: 1s.`
	durableUntested = "If the nodes run EMQX 5 with durable sessions, remove live_move, which delays wills there by up to 10 minutes."
)

// sessionKind is how nodes treat sessions, as far as that decides on live_move.
type sessionKind int

const (
	keepsCleanSessions sessionKind = iota // EMQX 4 and 5 keep a clean session in a takeover. Also assumed without a test.
	endsCleanSessions                     // EMQX 6 needs a grace for that. Other brokers, such as Mosquitto, give the same result.
	durableSessions                       // In EMQX 5 with durable sessions, a delayed will waits for the next session garbage collection.
)

// addLiveMoves sets s.LiveMove. It chooses a grace only if a node is seen to need one, because a grace also delays wills and the end of
// clean sessions after ordinary disconnects.
func (c cluster) addLiveMoves(ctx context.Context, s *Settings) {
	switch c.testSessions(ctx) {
	case durableSessions:
		s.LiveMove, s.DurableSessions = &configs.LiveMove{}, true
		return
	case endsCleanSessions:
		s.LiveMove, s.LiveMoveComment = &configs.LiveMove{Translate: true, Grace: graceSeconds * time.Second}, graceComment
	case keepsCleanSessions:
		s.LiveMove, s.LiveMoveComment = &configs.LiveMove{Translate: true, Grace: configs.Off}, noGraceComment
	}
	if c.options.SessionExpiry != "" {
		s.LiveMove.SessionExpiry, _ = configs.ParseDuration(c.options.SessionExpiry) // It was checked with the other flags.
	}
}

// testSessions finds the sessionKind of the nodes with test takeovers. It prints the result, or what the operator must decide instead.
func (c cluster) testSessions(ctx context.Context) sessionKind {
	if AllNeedLogin(c.nodes) { // Also true if c.nodes is empty, as when nothing was probed.
		c.say("No takeover was tested. %s", graceUntested)
		c.say("  %s", durableUntested)
		return keepsCleanSessions
	}
	needed, err := trueForAnyNode(ctx, c.nodes, (*Port).needsGrace)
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
	durable, err := trueForAnyNode(ctx, c.nodes, (*Port).graceBreaksSharedSubscriptions)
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

// trueForAnyNode reports whether a trial is true for one of the nodes. Otherwise the error says why a node could not be tested.
func trueForAnyNode(ctx context.Context, nodes []Port, trial func(*Port, context.Context) (bool, error)) (bool, error) {
	results, failures := make([]bool, len(nodes)), make([]error, len(nodes))
	probeEach(ctx, nodes, takeoverTimeout, func(ctx context.Context, i int) { results[i], failures[i] = trial(&nodes[i], ctx) })
	if slices.Contains(results, true) {
		return true, nil
	}
	return false, cmp.Or(failures...)
}

// graceBreaksSharedSubscriptions reports whether the node supports a shared subscription only without a grace. EMQX's ACL ignores the
// prefix $share/GROUP, so the ACL rule for the delivery check's topic also allows this filter.
func (p *Port) graceBreaksSharedSubscriptions(ctx context.Context) (bool, error) {
	const filter = "$share/mqedge/" + configs.DeliveryTopic + "/trial"
	if err := p.newLogin().TrySubscription(ctx, p.Address, filter, graceSeconds); !errors.Is(err, probe.ErrNoSharing) {
		return false, err
	}
	if err := p.newLogin().TrySubscription(ctx, p.Address, filter, 0); errors.Is(err, probe.ErrNoSharing) {
		return false, err // Shared subscriptions are off altogether, which says nothing about durable sessions.
	}
	return true, nil
}

// needsGrace reports whether a session survives a takeover only if it has an expiry. Both connections go to the same node, so that the
// state of the cluster does not matter.
func (p *Port) needsGrace(ctx context.Context) (bool, error) {
	for _, expiry := range []uint32{0, graceSeconds} {
		survives, err := p.newLogin().SurvivesTakeover(ctx, p.Address, p.Address, expiry)
		if err != nil {
			return false, fmt.Errorf("%s: %w", p.Address, err)
		}
		if survives {
			return expiry > 0, nil
		}
	}
	return false, fmt.Errorf("%s hands no session over", p.Address)
}
