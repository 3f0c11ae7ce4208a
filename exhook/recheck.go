package exhook

import (
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// This file detects the outage of a provider (hook server) behind another proxy. That proxy keeps the connection open, and answers
// UNAVAILABLE. But a running provider can return the same status for a single call.
//
// To tell the two apart, mqedge rechecks the provider: it repeats OnProviderLoaded, EMQX's request for the list of hooks. If that fails
// too, it is an outage, and calls wait as they do after a lost connection. UNAVAILABLE triggers a recheck only for hooks whose response
// EMQX acts on.

// recheckEvery is the minimum time between two rechecks of a provider.
const recheckEvery = time.Second

// giveUp fails a call that has no retry left, or first queues it for a recheck if an outage may be the cause.
func (d *dispatcher) giveUp(c *call) {
	c.exhausted = true
	if c.awaitsRecheck = d.recheckTried(c); !c.awaitsRecheck || !d.enqueue(c) {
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
			d.loader.recheck(p) // Even if this call cannot be retried, so that later calls wait out the outage.
		}
	}
	_, ifOutage := retry(c.sends, failedSend{cause: causeOutage, providers: len(d.providers.all)})
	return ifOutage.again && d.anyTriedIn(c, loadInFlight, loadFailed)
}

// recheck repeats the OnProviderLoaded of every EMQX node, because the provider may have restarted and forgotten the nodes.
func (l *loader) recheck(p *provider) {
	if !p.ready || time.Since(p.recheckedAt) < recheckEvery {
		return
	}
	for _, n := range l.nodes.all {
		if n.unloadedAt.IsZero() && p.loads[n.slot].state == loadSucceeded && p.trialNode != n {
			p.recheckedAt = time.Now()
			l.sendLoad(p, n)
		}
	}
}

// resumeRechecked sends or fails a call that waits for a recheck. It returns false if the result is not known yet.
func (d *dispatcher) resumeRechecked(q *callQueue, c *call) bool {
	if c.versionCheck.pending() {
		return d.resumeAfterVersionCheck(q, c)
	}
	inOutage := d.anyTriedIn(c, loadFailed)
	if !inOutage && d.anyTriedIn(c, loadInFlight) {
		return false
	}
	q.remove(c)
	c.awaitsRecheck = false
	if inOutage {
		c.sends, _ = retry(c.sends, failedSend{cause: causeOutage}) // Count the retry; recheckTried has allowed it.
		c.tried, c.exhausted = c.tried[:0], false
	}
	if c.exhausted {
		d.fail(c, c.code, c.text)
	} else {
		d.send(c)
	}
	return true
}

// anyTriedIn reports whether the OnProviderLoaded of c's node has one of the states at any provider that has failed c.
func (d *dispatcher) anyTriedIn(c *call, states ...loadState) bool {
	return slices.ContainsFunc(d.providers.all, func(p *provider) bool {
		return p.ready && slices.Contains(c.tried, p.id) && slices.Contains(states, p.lastLoadState(c.node))
	})
}

// lastLoadState is like loadState, but a failed OnProviderLoaded still counts as failed while its retry is in flight.
func (p *provider) lastLoadState(n *node) loadState {
	if n != nil && n.slot >= 0 && p.loads[n.slot].attempts > 0 {
		return loadFailed
	}
	return p.loadState(n)
}
