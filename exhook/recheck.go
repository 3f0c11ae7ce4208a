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
// To tell the two apart, mqedge rechecks the provider: it repeats the "load" (OnProviderLoaded), EMQX's request for the list of hooks. If
// that fails too, it is an outage, and calls wait as they do after a lost connection. UNAVAILABLE triggers a recheck only for hooks whose
// response EMQX acts on.

// recheckEvery is the minimum time between two rechecks of a provider.
const recheckEvery = time.Second

// failOrCheckForOutage fails a call that has no retry left, or first queues it for a recheck if an outage may be the cause.
func (d *dispatcher) failOrCheckForOutage(c *call) {
	c.outOfRetries = true
	c.awaitsRecheck = d.recheckTriedProviders(c)
	queued := c.awaitsRecheck && d.enqueue(c)
	if !queued {
		d.failOrFallBack(c, c.code, c.text)
	}
}

// recheckTriedProviders rechecks the providers that have failed a call.
func (d *dispatcher) recheckTriedProviders(c *call) (shouldWait bool) {
	if c.code != codes.Unavailable || c.hook.Class() != hook.Deciding || d.rules.Retries == 0 {
		return false
	}
	for _, id := range c.tried {
		if p := d.providers.byID[id]; p != nil {
			d.loader.recheck(p) // Even if this call cannot be retried, so that later calls wait out the outage.
		}
	}
	// A dry run: may the call be retried if this is an outage?
	_, decision := decideRetry(c.sends, failedSend{cause: causeOutage, providers: len(d.providers.all)})
	return decision.again && d.anyTriedProviderHas(c, loadInFlight, loadFailed)
}

// recheck repeats each EMQX node's successful OnProviderLoaded, because the provider may have restarted and forgotten the nodes.
func (l *loader) recheck(p *provider) {
	if !p.ready || time.Since(p.recheckedAt) < recheckEvery {
		return
	}
	for _, n := range l.nodes.all {
		alreadyRepeating := p.trialNode == n // A [trial] repeats loads too.
		if !n.unloaded() && p.hookLoads[n.slot].state == loadSucceeded && !alreadyRepeating {
			p.recheckedAt = time.Now()
			l.sendLoad(p, n)
		}
	}
}

// resumeRechecked sends or fails a call that waits for a recheck. It returns false if the result is not known yet.
func (d *dispatcher) resumeRechecked(q *callQueue, c *call) bool {
	if c.versionCheck.pending() { // This recheck follows UNIMPLEMENTED; see renegotiate.go.
		return d.resumeAfterVersionCheck(q, c)
	}
	inOutage := d.anyTriedProviderHas(c, loadFailed)
	if !inOutage && d.anyTriedProviderHas(c, loadInFlight) {
		return false
	}
	q.remove(c)
	c.awaitsRecheck = false
	if inOutage {
		c.sends, _ = decideRetry(c.sends, failedSend{cause: causeOutage}) // Counts the retry that the dry run has allowed.
		c.tried, c.outOfRetries = c.tried[:0], false
	}
	if c.outOfRetries {
		d.failOrFallBack(c, c.code, c.text)
	} else {
		d.dispatch(c)
	}
	return true
}

// anyTriedProviderHas reports whether the OnProviderLoaded of c's node has one of the states at any provider that has failed c.
func (d *dispatcher) anyTriedProviderHas(c *call, states ...loadState) bool {
	return slices.ContainsFunc(d.providers.all, func(p *provider) bool {
		return p.ready && slices.Contains(c.tried, p.id) && slices.Contains(states, p.loadStateIgnoringResend(c.node))
	})
}

// loadStateIgnoringResend is like loadState, but a failed load still counts as failed while it is being sent again.
func (p *provider) loadStateIgnoringResend(n *node) loadState {
	if n != nil && !n.dropped() && p.hookLoads[n.slot].failures > 0 {
		return loadFailed
	}
	return p.loadState(n)
}
