package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// The section live_move changes how EMQX treats devices all the time, and does harm with some of EMQX's settings. So it is recommended
// only if every node has been tested. move: live alone suits every cluster.

var errNotAsked = errors.New("they were not asked")

// liveMoveFindings is what decides on the section live_move.
type liveMoveFindings struct {
	sessions     sessionKind
	ignoresLoops bool // A node has mqtt.ignore_loop_deliver, which does not apply to a translated client.
}

// addLiveMoves sets s.LiveMove, unless the brokers may be independent. It prints what it has found.
func (c cluster) addLiveMoves(ctx context.Context, s *Settings, trial deliveryTrial) {
	shared, err := c.testSharing(ctx)
	switch {
	case err == nil && !shared:
		c.say("the brokers do not take over each other's sessions, so they get no live moves; set shared_sessions: false")
		return
	case err != nil && c.keepsClientsTogether:
		c.say("cannot test whether the brokers share their sessions, and the original keeps clients on one of them, " +
			"so they get no live moves")
		c.say("  If they are a cluster, remove the # before move.")
		return
	}
	var found liveMoveFindings
	if err == nil {
		found, err = c.testForLiveMoves(ctx, trial)
	}
	s.LiveMove = &configs.LiveMove{}
	switch {
	case err != nil:
		c.leaveUntested(s, err)
	case found.sessions == durableSessions:
		s.DurableSessions = true
		c.sayDurable()
	default:
		c.fillLiveMove(s, found)
	}
}

// testSharing reports whether the nodes take over each other's sessions. A single node needs no test.
func (c cluster) testSharing(ctx context.Context) (bool, error) {
	switch {
	case len(c.nodes) == 0:
		return false, errNotAsked
	case AllNeedLogin(c.nodes):
		return false, errors.New(c.nodes[0].LoginFailure)
	case len(c.nodes) == 1 && c.keepsClientsTogether:
		return false, errors.New("only one node responds")
	}
	return testSharedSessions(ctx, c.nodes)
}

// testForLiveMoves fails unless it has a result that holds for all nodes.
func (c cluster) testForLiveMoves(ctx context.Context, trial deliveryTrial) (found liveMoveFindings, err error) {
	for _, p := range c.ports {
		if p.Failure != "" || p.NeedsLogin {
			return found, fmt.Errorf("%s: %s", p.Address, cmp.Or(p.Failure, p.LoginFailure))
		}
	}
	if found.sessions, err = c.testSessions(ctx); err != nil || found.sessions == durableSessions {
		return found, err
	}
	// Subscribers of # and hook servers get no $SYS messages, so that topic comes first. A refused topic is not tried again.
	topics := []string{starter.HookSafeTopic}
	if !trial.tried || trial.works() {
		topics = slices.Compact(append(topics, cmp.Or(trial.topic, c.topic, configs.DeliveryTopic)))
	}
	found.ignoresLoops, err = anyIgnoresLoops(ctx, c.ports, topics)
	return found, err
}

// anyIgnoresLoops tests mqtt.ignore_loop_deliver at each port, because EMQX's listeners can be in zones with different settings. It goes on
// to the next topic if one does not work.
func anyIgnoresLoops(ctx context.Context, ports []Port, topics []string) (bool, error) {
	for _, p := range ports {
		ignores, err := p.ignoresLoops(ctx, topics[0])
		for err != nil && len(topics) > 1 {
			topics = topics[1:]
			ignores, err = p.ignoresLoops(ctx, topics[0])
		}
		if err != nil {
			return false, fmt.Errorf("cannot test mqtt.ignore_loop_deliver below %s: %s: %w", topics[0], p.Address, err)
		}
		if ignores {
			return true, nil
		}
	}
	return false, nil
}

// ignoresLoops uses topics with as many levels as those of the delivery check, so that the same ACL rules allow them.
func (p *Port) ignoresLoops(ctx context.Context, topic string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*AskTimeout) // It has two logins.
	defer cancel()
	login := p.newLogin()
	return login.IgnoresOwnMessages(ctx, p.Address, topic+"/trial/"+login.ClientID)
}

// leaveUntested says why the upstream gets only move: live, and chooses the login for the next attempt.
func (c cluster) leaveUntested(s *Settings, cause error) {
	c.say("live moves get only move: live, because the nodes are not tested: %s", admin.Printable(cause.Error()))
	s.Untested, s.TestLogin = true, c.options.Login
	allRespond := c.probed && len(responding(c.ports)) == len(c.ports)
	mayLackLogin := c.options.Login.IsAnonymous() && (allRespond || slices.ContainsFunc(c.nodes, func(n Port) bool { return n.NeedsLogin }))
	if !mayLackLogin {
		return
	}
	s.TestLogin = suggestedLogin
	if s.Delivery.Username != suggestedLogin.Username { // Otherwise the advice on the delivery check has said so.
		c.say("  If EMQX needs a login for that, create a user %s, and put its password into the file %s.",
			suggestedLogin.Username, suggestedLogin.PasswordFile)
	}
}

func (c cluster) sayDurable() {
	c.say("the nodes behave as EMQX 5 with durable sessions, where live_move delays wills by up to 10 minutes, so they get only move: live")
	c.say("  Devices reconnect in a drain if they have a clean session or a will without a delay, or use MQTT 3.1.")
	if c.options.SessionExpiry != "" || c.options.Grace != "" {
		c.say("  --session-expiry and --grace have no effect without live_move.")
	}
}

// fillLiveMove chooses the keys of live_move. It sets a grace only on request, even if the nodes need one, because a grace also prolongs
// sessions after ordinary disconnects, and can then lose messages.
func (c cluster) fillLiveMove(s *Settings, found liveMoveFindings) {
	o := c.options // Its durations were checked with the other flags.
	s.NeedsGrace = found.sessions == endsCleanSessions
	s.LiveMove.Translate, s.LiveMove.Grace = !found.ignoresLoops, configs.Off
	if o.Grace != "" {
		s.LiveMove.Grace, _ = configs.ParseDuration(o.Grace)
	}
	switch {
	case !s.NeedsGrace:
		c.say("a test takeover has kept a clean session, so live moves need no grace")
	case o.Grace == "" && !c.hasGrace:
		c.say(`a test takeover has ended a clean session, so with grace: "off", devices with a clean session reconnect in a drain`)
		c.say("  To move them live, write grace: 1s, or give init --grace 1s.")
		c.say("  Shared subscriptions can then lose messages when a worker stops.")
	}
	if found.ignoresLoops {
		c.say("the nodes have mqtt.ignore_loop_deliver, so they get no translate, which would send MQTT 3 devices their own messages")
		c.say("  MQTT 3 devices reconnect in a drain, unless they use 3.1.1 with a persistent session and no will.")
	}
	switch {
	case o.SessionExpiry != "" && found.ignoresLoops:
		c.say("  --session-expiry has no effect without translate.")
	case o.SessionExpiry != "":
		s.LiveMove.SessionExpiry, _ = configs.ParseDuration(o.SessionExpiry)
	}
}
