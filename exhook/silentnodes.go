package exhook

import (
	"log/slog"
	"slices"
	"time"
)

// mqedge does not always learn that an EMQX node is gone. A node that crashes sends no OnProviderUnloaded, and a node that stops may send
// it to another mqedge process. This file therefore forgets nodes that have made no hook call for a long time. If such a node still runs,
// its next call adds it again, but its list of hooks is then unknown.

const (
	// maxSilence is how long a node is remembered without a call.
	maxSilence = 7 * 24 * time.Hour
	// saveCallsEvery is how often the time of a busy node's last call is written to the state file.
	saveCallsEvery = time.Hour
)

// silentSince returns when the node last loaded or called its hooks, which is hookStateSeenAt. A stored state file may lack that time.
func (n *node) silentSince() time.Time {
	if n.hookStateSeenAt.IsZero() {
		return n.addedAt
	}
	return n.hookStateSeenAt
}

// saveLastCalls keeps the state file current enough that a busy node does not seem silent after a restart.
func (r *nodeRegistry) saveLastCalls() {
	outdated := slices.ContainsFunc(r.all, func(n *node) bool { return n.hookStateSeenAt.Sub(n.savedSeenAt) > saveCallsEvery })
	if !outdated {
		return
	}
	for _, n := range r.all {
		n.savedSeenAt = n.hookStateSeenAt
	}
	r.stateChanged()
}

// forgetSilent drops the nodes that have made no call for maxSilence. A node with no hooks loaded is silent even while it runs, so it is
// kept. So is the most recently active node, because mqedge replays its OnProviderLoaded to ask hook servers for their hooks.
func (r *nodeRegistry) forgetSilent(now time.Time) {
	withHooks := slices.DeleteFunc(slices.Clone(r.all), func(n *node) bool { return n.hookState == HooksMissing })
	if len(withHooks) == 0 {
		return
	}
	last := slices.MaxFunc(withHooks, func(a, b *node) int { return a.silentSince().Compare(b.silentSince()) })
	for _, n := range withHooks {
		isSilent := n.loadInProgress == nil && now.Sub(n.silentSince()) > maxSilence
		if isSilent && n != last {
			r.log.add(slog.LevelInfo, "forgetting an EMQX node that has made no call for a week", "node", n.broker.Node)
			r.drop(n)
		}
	}
}
