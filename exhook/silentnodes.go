package exhook

import (
	"log/slog"
	"slices"
	"time"
)

// An EMQX node sends no OnProviderUnloaded when it crashes, and may send it to another process when it stops. So nodes that make no calls
// are eventually forgotten. If such a node still runs, its next call adds it again, but its list of hooks is then unknown.

const (
	// maxSilence is how long a node is remembered without a call.
	maxSilence = 7 * 24 * time.Hour
	// saveCallsEvery bounds how much older than a node's last call the time in the state file can be.
	saveCallsEvery = time.Hour
)

// silentSince returns when the node last loaded or called its hooks. Older state files lack that time, so addedAt stands in.
func (n *node) silentSince() time.Time {
	if n.observedAt.IsZero() {
		return n.addedAt
	}
	return n.observedAt
}

// saveLastCalls keeps the state file current enough that a busy node does not seem silent after a restart.
func (r *nodeRegistry) saveLastCalls() {
	outdated := slices.ContainsFunc(r.all, func(n *node) bool { return n.observedAt.Sub(n.savedObservedAt) > saveCallsEvery })
	if !outdated {
		return
	}
	for _, n := range r.all {
		n.savedObservedAt = n.observedAt
	}
	r.stateChanged()
}

// forgetSilent drops the nodes that have made no call for maxSilence. A node that lacks its hooks stays, because it cannot call them. So
// does the most recently active node with hooks, because hook servers register their hooks only in response to a node's OnProviderLoaded.
func (r *nodeRegistry) forgetSilent(now time.Time) {
	withHooks := slices.DeleteFunc(slices.Clone(r.all), func(n *node) bool { return n.hooks == HooksMissing })
	if len(withHooks) == 0 {
		return
	}
	last := slices.MaxFunc(withHooks, func(a, b *node) int { return a.silentSince().Compare(b.silentSince()) })
	for _, n := range withHooks {
		isSilent := n.loadCall == nil && now.Sub(n.silentSince()) > maxSilence
		if isSilent && n != last {
			r.log.add(slog.LevelInfo, "forgetting an EMQX node that has made no call for a week", "node", n.broker.Node)
			r.drop(n)
		}
	}
}
