package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/probe"
)

// A live move reconnects a client to another node, which takes its session over. Some brokers end a clean session in such a takeover. The
// grace (live_move.grace) prevents that with a minimum session expiry and will delay. This file tests whether the nodes need a grace.

// graceSeconds is the grace with which the nodes are tested.
const graceSeconds = 1

// sessionKind is how nodes treat sessions, as far as that decides on live_move.
type sessionKind int

const (
	keepsCleanSessions sessionKind = iota // EMQX 4 and 5 keep a clean session in a takeover.
	endsCleanSessions                     // EMQX 6 needs a grace for that. Other brokers, such as Mosquitto, give the same result.
	durableSessions                       // In EMQX 5 with durable sessions, a delayed will waits for the next session garbage collection.
)

// testSessions finds the sessionKind of the nodes with test takeovers. The result is meaningless after an error.
func (c cluster) testSessions(ctx context.Context) (sessionKind, error) {
	needsGrace, err := trueForAnyNode(ctx, c.nodes, (*Port).needsGrace)
	if err != nil {
		return 0, fmt.Errorf("cannot test a takeover: %w", err)
	}
	if !needsGrace {
		return keepsCleanSessions, nil
	}
	// EMQX 6 and EMQX 5 with durable sessions both end a clean session in a takeover. The latter also refuses the shared subscriptions of
	// a session that a grace has made durable.
	durable, err := trueForAnyNode(ctx, c.nodes, func(p *Port, ctx context.Context) (bool, error) {
		return p.graceBreaksSharedSubscriptions(ctx, cmp.Or(c.topic, configs.DeliveryTopic))
	})
	switch {
	case err != nil:
		return 0, fmt.Errorf("cannot test a shared subscription, which reveals durable sessions: %w", err)
	case durable:
		return durableSessions, nil
	}
	return endsCleanSessions, nil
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
func (p *Port) graceBreaksSharedSubscriptions(ctx context.Context, topic string) (bool, error) {
	filter := "$share/mqedge/" + topic + "/trial"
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
