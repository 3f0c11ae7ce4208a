package exhook

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
)

// This file chooses the provider (gRPC server) for a gRPC call. It rules out the providers that cannot take the call, and lets the
// balancer's pool choose among the rest. If none is left, the result tells the caller whether to queue the call.
//
// A provider gets an EMQX node's hook calls after it has answered that node's OnProviderLoaded, the "load".

// requirements are the properties of a call that matter for choosing its provider.
type requirements struct {
	hook           hook.Hook    // None if the call is not handled as one of EMQX's hooks.
	version        hook.Version // The ExHook version in which to send the call. A provider may get a substitute version; see versions.go.
	class          limitClass   // Selects the fixed maximum in [Limits].
	priority       priority     // Selects its queue, and its guaranteed share of a provider's capacity.
	key            balancer.Key
	topic          []byte
	node           *node                 // The calling EMQX node, or nil if it is unknown.
	tried          []balancer.EndpointID // The providers that have failed this call.
	competingCalls int                   // The number of queued calls, if this call is to use only its share. Otherwise 0.

	path        string // Only set if the call is not a hook.
	anyProvider bool   // no provider is known to implement path, so try any
}

func (need *requirements) isHook() bool { return need.hook != hook.None }

// availability tells whether a provider can take a call. Higher is better.
type availability uint8

const (
	notWanted   availability = iota // it did not register the hook, or does not implement the method
	unavailable                     // it wants the call, but is drained, is not connected or has failed the call
	busy                            // it is at a limit, or about to be connected
	available
)

const allowUnhealthy, healthyOnly = true, false // For pick's lastResort.

// pick chooses a provider and takes a lease of its endpoint from the balancer's pool. If none is available, it returns the best
// availability found. With lastResort it takes even an unhealthy provider, unless a healthy one is worth waiting for.
func (s *providerSet) pick(need *requirements, lastResort bool) (*provider, balancer.Lease, availability) {
	s.syncDrains()
	best := notWanted
	switch {
	case len(s.all) == 0 && time.Since(s.emptySince) < need.maxWait():
		best = busy
	case len(s.all) == 0:
		best = unavailable
	}
	s.providersToSkip = s.providersToSkip[:0]
	healthyButBusy := false
	for _, p := range s.all {
		state := s.availability(p, need)
		best = max(best, state)
		healthyButBusy = healthyButBusy || state == busy && p.isHealthyFor(need.node)
		if state != available {
			s.providersToSkip = append(s.providersToSkip, p.id)
		}
	}
	if best == notWanted && !need.isHook() && !need.anyProvider {
		need.anyProvider = true
		return s.pick(need, lastResort)
	}
	if best != available {
		return nil, balancer.Lease{}, best
	}
	// If possible, avoid providers that are much slower than another, or whose trial (a test after failures) does not admit this call.
	ruledOut := len(s.providersToSkip)
	for _, p := range s.all {
		if !p.trialAdmits(need) || s.outpaced(p, need) {
			s.providersToSkip = append(s.providersToSkip, p.id)
		}
	}
	p, lease, state := s.pickFromPool(need)
	if state == unavailable && !healthyButBusy && len(s.providersToSkip) > ruledOut {
		s.providersToSkip = s.providersToSkip[:ruledOut] // A provider that is slow or on trial is better than none.
		p, lease, state = s.pickFromPool(need)
	}
	switch {
	case state != unavailable || !lastResort:
		return p, lease, state
	case healthyButBusy || s.anyAtMaxConnections(need):
		return nil, balancer.Lease{}, busy
	}
	return s.takeAny()
}

// isHealthyFor reports whether p is connected or renewing its connection, is not on trial, and has not failed the node's OnProviderLoaded.
func (p *provider) isHealthyFor(n *node) bool {
	return (p.ready || p.redialsAfterGoAway) && !p.trial.active && p.loadStateIgnoringResend(n) != loadFailed
}

// anyAtMaxConnections reports whether only MaxConnections keeps some provider from taking the call. It asks the pool, because
// provider.maxCalls lags behind a reload. The pool also still counts the old calls of an endpoint that was removed and added again.
func (s *providerSet) anyAtMaxConnections(need *requirements) bool {
	return slices.ContainsFunc(s.all, func(p *provider) bool { return s.pool.Full(p.id) && s.availability(p, need) == available })
}

// pickFromPool lets the pool choose among the providers that are not in s.providersToSkip.
func (s *providerSet) pickFromPool(need *requirements) (*provider, balancer.Lease, availability) {
	state := unavailable
	for {
		lease, err := s.pool.Pick(balancer.PickInfo{Key: need.key, Avoid: need.tried, Unfit: s.providersToSkip})
		if err != nil {
			return nil, balancer.Lease{}, state
		}
		if p := s.byID[lease.ID()]; p != nil {
			return p, lease, available
		}
		s.providersToSkip = append(s.providersToSkip, lease.ID())
		lease.Done(healthUnchanged)
		state = busy // The endpoint is new, and syncEndpoints has yet to add it to s.byID.
	}
}

// takeAny takes the available provider with the fewest calls, even if the pool considers it unhealthy. Its connection works, and it may be
// the only provider that has registered the hook.
func (s *providerSet) takeAny() (*provider, balancer.Lease, availability) {
	for {
		var chosen *provider
		for _, p := range s.all {
			if !slices.Contains(s.providersToSkip, p.id) && (chosen == nil || p.inFlight() < chosen.inFlight()) {
				chosen = p
			}
		}
		if chosen == nil {
			return nil, balancer.Lease{}, unavailable // The pool has refused every candidate: drained, or at its limit.
		}
		if lease, err := s.pool.Take(chosen.id); err == nil {
			return chosen, lease, available
		}
		s.providersToSkip = append(s.providersToSkip, chosen.id)
	}
}

func (s *providerSet) availability(p *provider, need *requirements) availability {
	isHook := need.isHook()
	if isHook && !s.hooks.mayWant(p, need) || !isHook && p.unimplemented[need.path] && !need.anyProvider {
		return notWanted
	}
	switch {
	case len(need.tried) > 0 && slices.Contains(need.tried, p.id), s.onStandby(p, need):
		return unavailable
	case p.conn == nil || !p.ready: // Calls wait even if p is drained, because a drain usually ends once the provider has restarted.
		return p.availabilityWhileUnready(need.maxWait())
	case p.drained:
		return unavailable
	case !isHook && !p.hookLoadsDone: // The loads go first.
		return busy
	case isHook && (p.loadState(need.node) != loadSucceeded || !p.hasRegisteredHooks(need.version)):
		if !p.loadState(need.node).hasResult() {
			return busy
		}
		return p.availabilityWhileUnready(need.maxWait())
	case s.full(p, need) || s.requestStream(p, need.node) == nil:
		return busy
	case need.competingCalls > 0 && !s.belowShare(p, need.priority, need.competingCalls):
		return busy
	}
	return available
}

// markUnimplemented records that a provider does not implement a method. It reports whether another provider may implement it.
func (s *providerSet) markUnimplemented(p *provider, path string) bool {
	const maxNames = 256 // Clients can invent any number of paths.
	if len(p.unimplemented) >= maxNames {
		clear(p.unimplemented)
	}
	if p.unimplemented == nil {
		p.unimplemented = make(map[string]bool)
	}
	p.unimplemented[path] = true
	return slices.ContainsFunc(s.all, func(p *provider) bool { return !p.unimplemented[path] })
}

// maxWait returns for how long after the loss of a provider such calls are queued, in the hope that it returns.
func (need *requirements) maxWait() time.Duration {
	if need.hook.Class() == hook.Deciding { // EMQX acts on the response, so a failure does more harm.
		return outageWait
	}
	return shortWait
}

// inOutage reports whether a call waits because no provider is reachable, rather than because a provider is at its limit.
func (s *providerSet) inOutage(need *requirements) bool {
	return !slices.ContainsFunc(s.all, func(p *provider) bool {
		return p.ready && p.loadStateIgnoringResend(need.node) != loadFailed && s.availability(p, need) >= busy
	})
}

// mayBeReadySoon reports whether the provider is still worth waiting for, because its state has changed within maxWait.
func (p *provider) mayBeReadySoon(maxWait time.Duration) bool {
	return min(time.Since(p.readyChangedAt), time.Since(p.recheckedAt), time.Since(p.enabledAt)) < maxWait
}

func (p *provider) availabilityWhileUnready(maxWait time.Duration) availability {
	if p.mayBeReadySoon(maxWait) {
		return busy
	}
	return unavailable
}

// hasCapacity reports whether any provider takes calls of a priority.
func (s *providerSet) hasCapacity(prio priority) bool {
	need := &requirements{class: prio.class(), priority: prio}
	for _, p := range s.all {
		if p.ready && !s.full(p, need) && s.requestStream(p, need.node) != nil {
			return true
		}
	}
	return false
}

// atLimit reports whether the provider's adaptive concurrency [limit] holds back calls of a priority. A priority is not held back while
// it uses less than its guaranteed share of the limit.
func (p *provider) atLimit(prio priority) bool {
	applies := p.limit.enforced || prio == priorityNotification // Holding back a notification does not delay EMQX.
	return applies && p.hookCallsInFlight >= p.limit.size && p.inFlightByShare[prio.shareGroup()] >= prio.share(p.limit.size)
}

// full reports whether a provider has reached any of its limits that apply to the call.
func (s *providerSet) full(p *provider, need *requirements) bool {
	if p.maxCalls > 0 && p.inFlight() >= p.maxCalls {
		return true
	}
	c := need.class
	return c != nonHookClass && (p.inFlightByClass[c] >= s.rules.maxInFlight[c] || p.atLimit(need.priority))
}
