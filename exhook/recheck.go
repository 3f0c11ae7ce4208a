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
func (d *dispatcher) giveUp(c *call) {
	c.exhausted = true
	if c.rechecking = d.recheckTried(c); !c.rechecking || !d.enqueue(c) {
		d.fail(c, c.code, c.text)
	}
}

// recheckTried rechecks the providers that have failed a call, and reports whether the call should wait for the result.
func (d *dispatcher) recheckTried(c *call) bool {
	if c.code != codes.Unavailable || c.hook.Class() != hook.Deciding || d.rules.Retries == 0 {
		return false
	}
	for _, id := range c.tried {
		if p := d.providers.byID[id]; p != nil {
			d.loader.recheck(p) // even if this call cannot be repeated, so that the next ones wait
		}
	}
	_, ifAway := retry(c.sends, failedSend{cause: causeOutage, providers: len(d.providers.all)})
	return ifAway.again && d.triedIs(c, asked, failed)
}

// recheck repeats the OnProviderLoaded of every node, because the provider behind a proxy may also have lost what it knew of them.
func (l *loader) recheck(p *provider) {
	if !p.ready || time.Since(p.recheckedAt) < recheckEvery {
		return
	}
	for _, n := range l.nodes.all {
		if n.unloadedAt.IsZero() && p.loads[n.slot].state == answered && p.repeating != n {
			p.recheckedAt = time.Now()
			l.load(p, n)
		}
	}
}

// resumeRechecked sends or fails a call that waits for a recheck. It returns false if the result is not known yet.
func (d *dispatcher) resumeRechecked(q *callQueue, c *call) bool {
	if c.versionCheck.pending() {
		return d.resumeAfterVersionCheck(q, c)
	}
	away := d.triedIs(c, failed)
	if !away && d.triedIs(c, asked) {
		return false
	}
	q.remove(c)
	c.rechecking = false
	if away {
		c.sends, _ = retry(c.sends, failedSend{cause: causeOutage}) // recheckTried has asked for the decision
		c.tried, c.exhausted = c.tried[:0], false
	}
	if c.exhausted {
		d.fail(c, c.code, c.text)
	} else {
		d.send(c)
	}
	return true
}

// triedIs reports whether the OnProviderLoaded of the calling node is in one of the states at a provider that has failed the call.
func (d *dispatcher) triedIs(c *call, states ...loadState) bool {
	return slices.ContainsFunc(d.providers.all, func(p *provider) bool {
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
