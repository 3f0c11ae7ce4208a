package exhook

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
)

// NodeHooks tells whether an EMQX node has loaded its hooks. Without them EMQX accepts every client, whatever its
// failed_action is, and reports nothing.
type NodeHooks string

const (
	HooksLoaded      NodeHooks = "loaded"      // it calls them
	HooksUnconfirmed NodeHooks = "unconfirmed" // it got the response, and has not called a hook since
	HooksPartial     NodeHooks = "partial"     // some providers' hooks were unknown when it got the response
	HooksMissing     NodeHooks = "missing"     // it may accept every client
)

const (
	// A node that received the response too late closes its connections. After this time there are other reasons.
	confirmTime = 30 * time.Second
	// EMQX does not announce its end if its hooks are missing, so a node that is not known to run may be gone for good.
	missingFor = 24 * time.Hour
)

const (
	noAnswer       = "no hook server answered OnProviderLoaded, and no hooks are remembered or configured: start a hook server, or list the hooks under exhook.hooks"
	answeredLate   = "OnProviderLoaded was not answered in time"
	connectionLost = "the connection was lost, or EMQX gave up, before OnProviderLoaded was answered"
	answerLost     = "EMQX closed the connection right after the answer to OnProviderLoaded, and has called no hook since"
	unloadedHooks  = "it has unloaded its hooks: its exhook is disabled, or it has stopped"
	noHooks        = "no hook server registers a hook that EMQX knows, and no hooks are configured: list them under exhook.hooks"
)

// loadEnded records the end of an OnProviderLoaded of EMQX. Only this tells whether EMQX can have received the response.
func (u *Upstream) loadEnded(c *call, e grpcrelay.End) {
	n := c.loading.node
	if n.asking != c {
		return // the node has sent another one since
	}
	n.asking = nil
	switch {
	case e.Cancelled:
		u.hooksMissing(n, connectionLost)
	case e.Code != codes.OK:
		u.hooksMissing(n, cmp.Or(c.text, answeredLate))
	case len(n.sent) == 0:
		u.hooksMissing(n, noHooks)
	default:
		u.hooksAre(n, HooksUnconfirmed, "")
		if n.broker.Node != "" { // otherwise its calls name another node
			n.client = c.rpc.Client()
		}
	}
}

// hookCalled records a call of a hook, which proves that the node has its hooks unless it has just unloaded them.
func (u *Upstream) hookCalled(n *node, source netip.Addr) {
	n.calls.Add(1)
	n.lastCall, n.source = u.ticks, source
	if n.hooks != HooksLoaded && n.unloadedAt.IsZero() {
		u.hooksAre(n, HooksLoaded, "")
	}
}

// hooksUnloaded records an OnProviderUnloaded.
func (u *Upstream) hooksUnloaded(n *node, source netip.Addr) {
	n.unloadedAt, n.source, n.asking = time.Now(), source, nil
	u.hooksAre(n, HooksMissing, unloadedHooks)
}

func (u *Upstream) hooksMissing(n *node, why string) {
	if n.hooks != HooksMissing || n.problem != why {
		u.logEvent(slog.LevelError, "an EMQX node runs without its hooks and may accept every client", "node", n.broker.Node, "reason", why)
	}
	u.hooksAre(n, HooksMissing, why)
}

func (u *Upstream) hooksAre(n *node, state NodeHooks, problem string) {
	if n.hooks == HooksMissing && state != HooksMissing {
		u.logEvent(slog.LevelInfo, "an EMQX node has loaded its hooks", "node", n.broker.Node)
	}
	changed := problem != n.problem
	n.hooks, n.problem, n.since, n.client, n.stopped = state, problem, time.Now(), nil, false
	if changed {
		u.stateChanged, u.hooksChanged = true, true
	}
}

// confirmHooks checks the nodes whose hooks are uncertain.
func (u *Upstream) confirmHooks(now time.Time) {
	for _, n := range slices.Clone(u.nodes.all) {
		switch {
		case u.stopping:
		case n.hooks == HooksLoaded && n.lastCall == u.ticks-1:
			// Another process may have got the node's OnProviderUnloaded, so the latest calls prove nothing.
			if proven := now.Add(-lateCalls); proven.After(n.since) {
				n.since = proven
			}
		case n.client != nil && now.Sub(n.since) > confirmTime:
			n.client = nil
		case n.client != nil && n.client.ClosedByPeer():
			u.hooksMissing(n, answerLost)
		case n.hooks == HooksMissing && now.Sub(n.since) > missingFor && now.Sub(n.ranAt) > missingFor && n.asking == nil:
			u.logEvent(slog.LevelWarn, "forgetting an EMQX node that has no hooks and has made no call for a day", "node", n.broker.Node)
			u.dropNode(n)
			u.stateChanged = true
		}
	}
}

// restoreNode applies what the state file or the previous process knew of a node, unless this process knows something newer.
func (u *Upstream) restoreNode(saved hook.Loaded) {
	n := u.nodes.byName[saved.Version][saved.Broker.Node]
	if n == nil && len(u.nodes.all) >= maxNodes || n != nil && (n.asking != nil || !saved.Since.After(n.since)) {
		return
	}
	if n != nil && n.problem == saved.Problem {
		n.since = saved.Since
		return
	}
	n = u.addNode(saved.Version, saved.Broker, saved.Request)
	switch {
	case saved.Unloaded:
		u.hooksUnloaded(n, saved.Source)
		n.unloadedAt = saved.Since
	case saved.Problem != "":
		u.hooksMissing(n, saved.Problem)
	default:
		u.hooksAre(n, HooksUnconfirmed, "")
	}
	if n.source = saved.Source; !saved.Since.IsZero() || saved.Problem == "" { // older versions did not save the time
		n.since = saved.Since
	}
	if !saved.Unloaded {
		u.loadNode(n)
	}
}

func addresses(providers []*provider) string {
	var all []string
	for _, p := range providers {
		all = append(all, p.addr)
	}
	return strings.Join(all, ", ")
}

// hooksOf returns the state of a node's hooks, with the reason, for the status.
func (u *Upstream) hooksOf(n *node) (NodeHooks, string) {
	if n.hooks != HooksMissing && len(n.unregistered) > 0 {
		as := u.loadedAs(n.version)
		silent := slices.DeleteFunc(slices.Clone(n.unregistered), func(p *provider) bool { return p.removed || p.interests[as] != nil })
		if len(silent) > 0 {
			return HooksPartial, "the node loaded its hooks before these hook servers had registered theirs: " + addresses(silent)
		}
	}
	return n.hooks, n.problem
}
