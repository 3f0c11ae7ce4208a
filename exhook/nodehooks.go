package exhook

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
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
func (r *nodeRegistry) loadEnded(n *node, rpc *grpcrelay.Call, e grpcrelay.End, problem string) {
	if n.asking != rpc {
		return // the node has sent another one since
	}
	n.asking = nil
	switch {
	case e.Cancelled:
		r.hooksMissing(n, connectionLost)
	case e.Code != codes.OK:
		r.hooksMissing(n, cmp.Or(problem, answeredLate))
	case len(n.sent) == 0:
		r.hooksMissing(n, noHooks)
	default:
		r.hooksAre(n, HooksUnconfirmed, "")
		if n.broker.Node != "" { // otherwise its calls name another node
			n.client = rpc.Client()
		}
	}
}

// hookCalled records a call of a hook, which proves that the node has its hooks unless it has just unloaded them.
func (r *nodeRegistry) hookCalled(n *node, source netip.Addr) {
	n.calls.Add(1)
	n.lastCall, n.source = r.ticks, source
	if n.hooks != HooksLoaded && n.unloadedAt.IsZero() {
		r.hooksAre(n, HooksLoaded, "")
	}
}

// hooksUnloaded records an OnProviderUnloaded.
func (r *nodeRegistry) hooksUnloaded(n *node, source netip.Addr) {
	n.unloadedAt, n.source, n.asking = time.Now(), source, nil
	n.sent = nil // It may load other hooks through another process.
	r.hooksAre(n, HooksMissing, unloadedHooks)
}

func (r *nodeRegistry) hooksMissing(n *node, why string) {
	if n.hooks != HooksMissing || n.problem != why {
		r.log.add(slog.LevelError, "an EMQX node runs without its hooks and may accept every client", "node", n.broker.Node, "reason", why)
	}
	r.hooksAre(n, HooksMissing, why)
}

func (r *nodeRegistry) hooksAre(n *node, state NodeHooks, problem string) {
	if n.hooks == HooksMissing && state != HooksMissing {
		r.log.add(slog.LevelInfo, "an EMQX node has loaded its hooks", "node", n.broker.Node)
	}
	changed := problem != n.problem
	n.hooks, n.problem, n.since, n.client, n.stopped = state, problem, time.Now(), nil, false
	if changed {
		r.hooksChanged = true
		r.stateChanged()
	}
}

// tick checks the nodes whose hooks are uncertain, and forgets those that seem to be gone.
func (r *nodeRegistry) tick(now time.Time) {
	r.ticks++
	for _, n := range slices.Clone(r.all) {
		switch {
		case n.hooks == HooksLoaded && n.lastCall == r.ticks-1:
			// Another process may have got the node's OnProviderUnloaded, so the latest calls prove nothing.
			if proven := now.Add(-lateCalls); proven.After(n.since) {
				n.since = proven
			}
		case n.client != nil && now.Sub(n.since) > confirmTime:
			n.client = nil
		case n.client != nil && n.client.ClosedByPeer():
			r.hooksMissing(n, answerLost)
		case n.hooks == HooksMissing && now.Sub(n.since) > missingFor && now.Sub(n.ranAt) > missingFor && n.asking == nil:
			r.log.add(slog.LevelWarn, "forgetting an EMQX node that has no hooks and has made no call for a day", "node", n.broker.Node)
			r.drop(n)
		}
	}
	r.saveLastCalls()
	r.forgetSilent(now)
}

// restore applies what the state file or the previous process knew of a node, unless this process knows something newer. It returns
// the node if providers need its OnProviderLoaded.
func (r *nodeRegistry) restore(saved hook.Loaded) *node {
	n := r.byName[saved.Version][saved.Broker.Node]
	if n == nil && len(r.all) >= maxNodes || n != nil && (n.asking != nil || !saved.Since.After(n.since)) {
		return nil
	}
	if n != nil && n.problem == saved.Problem {
		n.since = saved.Since
		return nil
	}
	n = r.add(saved.Version, saved.Broker, saved.Request)
	switch {
	case saved.Unloaded:
		r.hooksUnloaded(n, saved.Source)
		n.unloadedAt, n.stopped = saved.Since, saved.Stopped
	case saved.Problem != "":
		r.hooksMissing(n, saved.Problem)
	default:
		r.hooksAre(n, HooksUnconfirmed, "")
	}
	if n.source = saved.Source; !saved.Since.IsZero() || saved.Problem == "" { // older versions did not save the time
		n.since = saved.Since
	}
	if saved.Unloaded {
		return nil
	}
	return n
}

// observed returns the node of an observation in each version.
func (r *nodeRegistry) observed(o Observation) (nodes []*node) {
	for _, byName := range r.byName {
		if n := byName[o.Node]; n != nil && n.broker.Cluster == o.Cluster {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// lacking returns the node of an observation in each version in which its hooks are still missing.
func (r *nodeRegistry) lacking(o Observation) []*node {
	return slices.DeleteFunc(r.observed(o), func(n *node) bool { return n.hooks != HooksMissing })
}

// gone implements [Upstream.NodeGone].
func (r *nodeRegistry) gone(o Observation, at time.Time) {
	for _, n := range r.observed(o) {
		if at.After(n.since) && n.asking == nil {
			r.log.add(slog.LevelInfo, "forgetting an EMQX node that has stopped or been replaced", "node", n.broker.Node)
			r.drop(n)
		}
	}
}

// loadedElsewhere implements [Upstream.NodeLoadedElsewhere].
func (r *nodeRegistry) loadedElsewhere(o Observation, at time.Time) {
	for _, n := range r.lacking(o) {
		if at.After(n.since) && n.asking == nil {
			r.log.add(slog.LevelInfo, "an EMQX node has loaded its hooks through another mqedge process", "node", n.broker.Node)
			r.missedLoad(n.version)
			r.drop(n)
		}
	}
}

// running implements [Upstream.NodeRuns].
func (r *nodeRegistry) running(o Observation, runs bool) {
	for _, n := range r.lacking(o) {
		if stopped := !runs && o.Unloaded; stopped != n.stopped {
			n.stopped = stopped
			r.stateChanged()
		}
		if runs {
			n.ranAt = time.Now()
		}
	}
}
