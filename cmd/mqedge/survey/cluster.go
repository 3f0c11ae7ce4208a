package survey

import (
	"cmp"
	"context"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
)

// cluster is the brokers of one upstream, which may turn out to be independent. It tests whether to recommend two features that need a
// real cluster: the delivery check, which sends test messages between the nodes, and live moves of connected clients to another node.
type cluster struct {
	options Options
	probed  bool   // The nodes were contacted.
	ports   []Port // All that were contacted.
	nodes   []Port // One port of each node that responds.
	size    int    // The number of known nodes, including those that do not respond.

	discovered bool   // Nodes may appear that are not known yet.
	announced  bool   // The running edge has named some of the nodes.
	hasGrace   bool   // The operator has written a live_move.grace other than "off".
	topic      string // The topic of the upstream's existing delivery check, or "".

	// The upstream has hash_strict or balance: first, as independent brokers need. An import sets these keys if "the original", the nginx or
	// HAProxy configuration, keeps clients on one broker.
	keepsClientsTogether bool
}

func (c cluster) say(format string, args ...any) { c.options.Say(format, args...) }

func (c cluster) isSingleNode() bool { return c.size == 1 && !c.discovered }

func (c cluster) hasCheck() bool { return c.topic != "" }

// settings returns the recommended settings that work with these brokers, and prints how to get the others.
func (c cluster) settings(ctx context.Context) Settings {
	if i := slices.IndexFunc(c.nodes, func(n Port) bool { return n.NeedsLogin }); i >= 0 && !c.options.Login.IsAnonymous() {
		c.sayRefusedLogin(c.nodes[i])
	}
	check, trial := c.deliveryCheck(ctx)
	s := Settings{Delivery: check, OneCluster: trial.works(), retryLogin: c.loginForRetry(trial, check)}
	s.FastFailover = c.options.FastFailover && c.suitsFastFailover(check)
	if c.options.LiveMoves && !trial.notOneCluster {
		c.addLiveMoves(ctx, &s, trial)
	}
	return s
}

func (c cluster) sayRefusedLogin(at Port) {
	login := c.options.Login
	c.say("the user %s cannot log in: %s", admin.Printable(login.Username), admin.Printable(at.LoginFailure))
	if configs.EndsInBlank(login.password) {
		c.say("  The password ends in a blank. Remove it unless that is intended.")
	}
}

// deliveryCheck returns the check to write, either enabled or commented out, and the result of trying it. The check is enabled if the
// trial succeeds. If the nodes were not probed, enabling it requires a login or an existing check, because a new anonymous check might
// fail to log in for ever.
func (c cluster) deliveryCheck(ctx context.Context) (starter.DeliveryCheck, deliveryTrial) {
	login := c.options.Login
	check := login.commentedOutCheck()
	switch {
	case c.isSingleNode():
	case c.size > starter.MaxCheckedNodes:
		c.say("the delivery check is off, because it puts too much load on more than %d nodes", starter.MaxCheckedNodes)
	case len(c.nodes) > 1:
		trial := tryDelivery(ctx, c.say, c.nodes, c.topics())
		trial.tried = true
		return c.checkAfter(trial), trial
	case c.probed && !c.acceptsLoginAtAnnouncedNode():
		c.say("the delivery check cannot be tried with one node; if the upstream is a cluster, remove the # before delivery")
	case c.keepsClientsTogether:
		c.say("the delivery check was not tried, and the brokers may be independent; if they are a cluster, remove the # before delivery")
	case login.IsAnonymous() && !c.hasCheck():
		c.say("the delivery check was not tried, and has no login; if EMQX needs none, write delivery: {} under health")
		check = c.suggestLogin()
	default:
		check = login.enabledCheck(c.topic)
	}
	return check, deliveryTrial{}
}

// acceptsLoginAtAnnouncedNode reports whether the only node that is announced so far accepts the operator's login. It must not then prevent
// the check that an upstream gets before any node is announced.
func (c cluster) acceptsLoginAtAnnouncedNode() bool {
	return c.announced && !c.options.Login.IsAnonymous() && !AllNeedLogin(c.nodes)
}

// topics returns the topics to try. With hooks, it prefers a $SYS topic, whose messages EMQX does not pass to hook servers.
func (c cluster) topics() []string {
	topic := cmp.Or(c.topic, configs.DeliveryTopic)
	if c.options.Hooks && topic == configs.DeliveryTopic {
		return []string{starter.HookSafeTopic, topic}
	}
	return []string{topic}
}

// checkAfter turns the check on only if all responding nodes have passed the trial, because a node that fails the check gets no clients.
func (c cluster) checkAfter(trial deliveryTrial) starter.DeliveryCheck {
	login := c.options.Login
	switch {
	case trial.works():
		if c.options.Hooks && trial.topic == configs.DeliveryTopic {
			c.say("  A message.publish hook gets these messages. To prevent that, let EMQX's ACL allow the check")
			c.say("  %[1]s/#, and set topic: %[1]s under delivery.", starter.HookSafeTopic)
		}
		return login.enabledCheck(trial.topic)
	case trial.notOneCluster:
		c.say("the brokers do not form one cluster, so they get neither the delivery check nor live moves")
		c.say("  If they should, check `emqx ctl cluster status`. If they are not one cluster, set shared_sessions: false.")
	case login.IsAnonymous():
		return c.suggestLogin()
	default: // The check stays commented out.
		c.say("  No check uses this login. Correct the login or EMQX's ACL.")
	}
	return login.commentedOutCheck()
}

// suggestLogin tells the operator to create a login for the delivery check, so that mqedge can avoid a node that has left its cluster.
func (c cluster) suggestLogin() starter.DeliveryCheck {
	user, file := suggestedLogin.Username, suggestedLogin.PasswordFile
	c.say("  To avoid a node outside its cluster, create a user %s in EMQX, and put its password into the file %s.", user, file)
	return suggestedLogin.commentedOutCheck()
}

// loginForRetry returns the login with which to probe the brokers again, or nil if the operator has nothing to correct.
func (c cluster) loginForRetry(trial deliveryTrial, check starter.DeliveryCheck) *Login {
	wasToldToCreateLogin := c.options.Login.IsAnonymous() && check.Username == suggestedLogin.Username
	switch {
	case wasToldToCreateLogin:
		return &suggestedLogin
	case trial.tried && !trial.works():
		return &c.options.Login
	}
	return nil
}

// suitsFastFailover reports whether the upstream will have the delivery check that fast failover needs. An existing check counts unless it
// has failed its trial.
func (c cluster) suitsFastFailover(check starter.DeliveryCheck) bool {
	hasUntriedCheck := c.hasCheck() && len(c.nodes) < 2
	if !check.On && !hasUntriedCheck {
		return false
	}
	if c.size == 2 && !c.discovered {
		c.say("with two nodes, fast failover does not help in a partition, because neither is a majority")
	}
	return true
}
