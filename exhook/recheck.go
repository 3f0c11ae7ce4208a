package exhook

import (
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// A proxy in front of a provider keeps its connection while the provider is away, and answers UNAVAILABLE. A provider that runs can
// answer the same, so the status alone does not show an outage. Before a call fails or waits after it, its providers therefore get
// OnProviderLoaded again. One that fails that too is away: calls wait for it as for one that has lost its connection.

// recheckEvery limits how often a provider that runs, but answers UNAVAILABLE, gets OnProviderLoaded again.
const recheckEvery = time.Second

// giveUp fails a call that has no attempt left, unless it has met an outage that it can wait for.
func (u *Upstream) giveUp(c *call) {
	c.exhausted = true
	if c.rechecking = u.recheckTried(c); !c.rechecking || !u.enqueue(c) {
		u.fail(c, c.code, c.text)
	}
}

// recheckTried rechecks the providers that have failed a call, and reports whether the call should wait for the result.
func (u *Upstream) recheckTried(c *call) bool {
	if c.code != codes.Unavailable || c.hook.Class() != hook.Deciding || u.rules.Retries == 0 {
		return false
	}
	for _, id := range c.tried {
		if p := u.byID[id]; p != nil {
			u.recheck(p) // even if this call cannot be repeated, so that the next ones wait
		}
	}
	_, ifAway := retry(c.sends, setback{cause: causeOutage, providers: len(u.providers)})
	return ifAway.again && u.triedIs(c, asked, failed)
}

// recheck repeats the OnProviderLoaded of every node, because the provider behind a proxy may also have lost what it knew of them.
func (u *Upstream) recheck(p *provider) {
	if !p.ready || time.Since(p.recheckedAt) < recheckEvery {
		return
	}
	for _, n := range u.nodes.all {
		if n.unloadedAt.IsZero() && p.loads[n.slot] == (load{state: answered}) && p.repeating != n {
			p.recheckedAt = time.Now()
			u.load(p, n)
		}
	}
}

// resumeRechecked sends or fails a call that waits for a recheck. It returns false if the result is not known yet.
func (u *Upstream) resumeRechecked(q *callQueue, c *call) bool {
	away := u.triedIs(c, failed)
	if !away && u.triedIs(c, asked) {
		return false
	}
	q.remove(c)
	c.rechecking = false
	if away {
		c.sends, _ = retry(c.sends, setback{cause: causeOutage}) // recheckTried has asked for the verdict
		c.tried, c.exhausted = c.tried[:0], false
	}
	if c.exhausted {
		u.fail(c, c.code, c.text)
	} else {
		u.send(c)
	}
	return true
}

// triedIs reports whether the OnProviderLoaded of the calling node is in one of the states at a provider that has failed the call.
func (u *Upstream) triedIs(c *call, states ...loadState) bool {
	return slices.ContainsFunc(u.providers, func(p *provider) bool {
		return p.ready && slices.Contains(c.tried, p.id) && slices.Contains(states, p.lastLoadState(c.node))
	})
}

// lastLoadState is like loadState, but a failed OnProviderLoaded stays failed while it is repeated.
func (p *provider) lastLoadState(n *node) loadState {
	if n != nil && n.slot >= 0 && p.loads[n.slot].attempts > 0 {
		return failed
	}
	return p.loadState(n)
}
