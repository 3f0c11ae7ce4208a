package exhook

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// trial gradually returns a provider (hook server) to service after it was ejected for failing calls. A health check does not prove that
// the provider works again, because gRPC libraries answer it even if all handlers are stuck. So a trial has three steps:
//
//  1. It answers a copy of an EMQX node's OnProviderLoaded call. That runs a handler, but affects no client. The pool then restores it.
//  2. It answers idempotent hooks, one at a time. If it fails or is slow, another provider answers the client.
//  3. It answers any hooks, one at a time.
//
// In steps 2 and 3, which this struct tracks, the provider gets no retries of other providers' calls, and a single failure ejects it again.
// Calls that no other provider can take are not restricted.
type trial struct {
	active   bool
	began    time.Time
	answered int
}

const (
	idempotentTrialCalls = 3  // The calls of step 2.
	trialCalls           = 10 // The calls of steps 2 and 3 together.
	// maxIdempotentWait ends step 2 if too few idempotent hooks (authenticate and authorize) are called.
	maxIdempotentWait = 10 * time.Second
	// During a trial, an unanswered idempotent hook is also sent to a second provider after minTrialHedge plus twice the usual latency.
	// Hooks.HedgeAfter replaces that delay if it is set.
	minTrialHedge = 200 * time.Millisecond
)

func (t *trial) activate() { *t = trial{active: true, began: time.Now()} }

// activeForAtLeast reports, given the duration of a call that has just ended, whether the call was sent during the trial.
func (t *trial) activeForAtLeast(took time.Duration) bool {
	return t.active && took <= time.Since(t.began)
}

func (t *trial) callAnswered(took time.Duration) {
	if t.activeForAtLeast(took) {
		t.answered++
		t.active = t.answered < trialCalls
	}
}

// reason describes the trial for the status. It is "" if there is none.
func (t *trial) reason() string {
	if !t.active {
		return ""
	}
	return fmt.Sprintf("on trial after an ejection: %d of %d calls answered", t.answered, trialCalls)
}

// testEjectedIfDue runs step 1 if the pool says that a trial is due, which happens at most once per fail_timeout.
func (l *loader) testEjectedIfDue(p *provider) {
	step1InFlight := p.trialNode != nil
	hooksDisabled := l.rules.Hooks == nil
	if hooksDisabled || step1InFlight || p.streams().free == 0 {
		return
	}
	lease, due := l.providers.pool.TakeTrial(p.id)
	if !due {
		return
	}
	repeatable := func(n *node) bool { return !n.unloaded() && p.unloads[n.broker.Node] == nil }
	at := slices.IndexFunc(l.nodes.all, repeatable)
	if at < 0 { // No EMQX node has an OnProviderLoaded that could be repeated, so skip step 1.
		p.trial.activate()
		lease.Done(balancer.Served)
		return
	}
	n := l.nodes.all[at]
	p.trialNode = n
	err := l.call(p, n, hook.ProviderLoaded, n.request, func(r grpcrelay.Response) {
		p.trialNode = nil
		p.releaseUnload(n) // The node's OnProviderUnloaded may have waited for this call.
		p.trial.activate() // After a failure, the provider stays ejected, with steps 2 and 3 still ahead.
		if r.Code == codes.OK || r.Code == codes.Unimplemented {
			lease.Done(balancer.Served)
			return
		}
		lease.DoneError(balancer.Refused, fmt.Errorf("OnProviderLoaded: %w", failure{r.Code, r.Text}))
	})
	if err != nil {
		p.trialNode = nil
		lease.Done(healthUnchanged)
	}
}

// trialAdmits reports whether the provider's trial, if there is one, allows this call.
func (p *provider) trialAdmits(need *requirements) bool {
	t := &p.trial
	switch {
	case !t.active || !need.isHook():
		return true
	case p.hookCallsInFlight > 0 || len(need.tried) > 0:
		return false
	case idempotent(need.hook) || t.answered >= idempotentTrialCalls || time.Since(t.began) > maxIdempotentWait:
		return true
	}
	// A provider without idempotent hooks skips step 2.
	return !slices.ContainsFunc(p.hookSpecs[need.version], func(s hook.Spec) bool {
		h, _ := hook.Named(need.version, s.Name)
		return idempotent(h)
	})
}
