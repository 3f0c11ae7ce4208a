package exhook

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
)

// This file chooses the provider (gRPC server) for a gRPC call. It rules out the providers that cannot take the call, and lets the
// balancer's pool choose among the rest. If none is left, the result tells the caller whether to queue the call.

// requirements are the properties of a call that matter for choosing its provider.
type requirements struct {
	hook           hook.Hook    // None if the call is not handled as one of EMQX's hooks.
	version        hook.Version // The ExHook version in which to send the call. A provider may get a substitute version; see versions.go.
	class          class
	priority       priority
	key            balancer.Key
	topic          []byte
	node           *node                 // The calling EMQX node, or nil if it is unknown.
	tried          []balancer.EndpointID // The providers that have failed this call.
	competingCalls int                   // How many queued calls compete for capacity. Only pickForShare sets it.

	path        string // Only set if the call is not a hook.
	anyProvider bool   // no provider is known to implement path, so try any
}

// availability tells whether a provider can take a call. Higher is better.
type availability uint8

const (
	notWanted   availability = iota // it did not register the hook, or does not implement the method
	unavailable                     // it wants the call, but is drained, is not connected or has failed the call
	busy                            // it is at a limit, or about to be connected
	available
)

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
	s.unfit = s.unfit[:0]
	capacitySoon := false // a provider that works will have capacity soon
	for _, p := range s.all {
		state := s.availability(p, need)
		best = max(best, state)
		capacitySoon = capacitySoon || state == busy && (p.ready || p.renewing) && !p.trial.active && p.lastLoadState(need.node) != loadFailed
		if state != available {
			s.unfit = append(s.unfit, p.id)
		}
	}
	if best == notWanted && need.hook == hook.None && !need.anyProvider {
		need.anyProvider = true
		return s.pick(need, lastResort)
	}
	if best != available {
		return nil, balancer.Lease{}, best
	}
	// First try without the providers that are much slower than another, or on trial: they get only test calls after an ejection.
	unavailableCount := len(s.unfit)
	for _, p := range s.all {
		if !p.trialAdmits(need) || s.outpaced(p, need) {
			s.unfit = append(s.unfit, p.id)
		}
	}
	p, lease, state := s.pickFromPool(need)
	if state == unavailable && !capacitySoon && len(s.unfit) > unavailableCount {
		s.unfit = s.unfit[:unavailableCount] // A provider that is slow or on trial is better than none.
		p, lease, state = s.pickFromPool(need)
	}
	switch {
	case state != unavailable || !lastResort:
		return p, lease, state
	case capacitySoon || s.anyAtMaxConnections(need):
		return nil, balancer.Lease{}, busy
	}
	return s.takeAny()
}

// anyAtMaxConnections reports whether only MaxConnections keeps some provider from taking the call. It asks the pool, because
// provider.maxCalls lags behind a reload. The pool also still counts the old calls of an endpoint that was removed and added again.
func (s *providerSet) anyAtMaxConnections(need *requirements) bool {
	return slices.ContainsFunc(s.all, func(p *provider) bool { return s.pool.Full(p.id) && s.availability(p, need) == available })
}

// pickFromPool lets the pool choose among the providers that are not in s.unfit.
func (s *providerSet) pickFromPool(need *requirements) (*provider, balancer.Lease, availability) {
	state := unavailable
	for {
		lease, err := s.pool.Pick(balancer.PickInfo{Key: need.key, Avoid: need.tried, Unfit: s.unfit})
		if err != nil {
			return nil, balancer.Lease{}, state
		}
		if p := s.byID[lease.ID()]; p != nil {
			return p, lease, available
		}
		s.unfit = append(s.unfit, lease.ID())
		lease.Done(balancer.Broken)
		state = busy // the pool has a new endpoint, which the next tick adds
	}
}

// takeAny takes the available provider with the fewest calls, even if the pool considers it unhealthy. Its connection works, and it may be
// the only provider that has registered the hook.
func (s *providerSet) takeAny() (*provider, balancer.Lease, availability) {
	for {
		var chosen *provider
		for _, p := range s.all {
			if !slices.Contains(s.unfit, p.id) && (chosen == nil || p.inFlight() < chosen.inFlight()) {
				chosen = p
			}
		}
		if chosen == nil {
			return nil, balancer.Lease{}, unavailable // the others are drained manually, or at their limit
		}
		if lease, err := s.pool.Take(chosen.id); err == nil {
			return chosen, lease, available
		}
		s.unfit = append(s.unfit, chosen.id)
	}
}

func (s *providerSet) availability(p *provider, need *requirements) availability {
	isHook := need.hook != hook.None
	if isHook && !s.hooks.mayWant(p, need) || !isHook && p.unimplemented[need.path] && !need.anyProvider {
		return notWanted
	}
	switch {
	case len(need.tried) > 0 && slices.Contains(need.tried, p.id), s.onStandby(p, need):
		return unavailable
	case p.conn == nil || !p.ready: // Even if it is drained, because a drain usually ends as soon as the provider has restarted.
		return p.availabilityWhileUnready(need.maxWait())
	case p.drained:
		return unavailable
	case !isHook && !p.nodesLoaded:
		return busy
	case isHook && (p.loadState(need.node) != loadSucceeded || !p.serves(need.version)):
		if p.loadState(need.node) <= loadInFlight { // The provider has yet to answer this node's OnProviderLoaded.
			return busy
		}
		return p.availabilityWhileUnready(need.maxWait())
	case p.conn.FreeStreams() == 0 || s.full(p, need):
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

// maxWait returns how long such calls are queued in the hope that a lost provider returns.
func (need *requirements) maxWait() time.Duration {
	if need.hook.Class() == hook.Deciding {
		return outageWait
	}
	return shortWait
}

// inOutage reports whether a call waits because no provider is reachable, rather than because a provider is at its limit.
func (s *providerSet) inOutage(need *requirements) bool {
	return !slices.ContainsFunc(s.all, func(p *provider) bool {
		return p.ready && p.lastLoadState(need.node) != loadFailed && s.availability(p, need) >= busy
	})
}

// availabilityWhileUnready rates a provider that cannot take calls yet. If it has connected, disconnected, been rechecked or been enabled
// within maxWait, it may be ready soon, and counts as busy. Otherwise it is unavailable.
func (p *provider) availabilityWhileUnready(maxWait time.Duration) availability {
	if min(time.Since(p.readyChangedAt), time.Since(p.recheckedAt), time.Since(p.enabledAt)) < maxWait {
		return busy
	}
	return unavailable
}

// hasCapacity reports whether any provider takes calls of a priority.
func (s *providerSet) hasCapacity(prio priority) bool {
	need := &requirements{class: prio.class(), priority: prio}
	for _, p := range s.all {
		if p.ready && p.conn.FreeStreams() > 0 && !s.full(p, need) {
			return true
		}
	}
	return false
}

// atLimit reports whether the provider's adaptive concurrency [limit] holds back calls of a priority. A priority is not held back while
// it uses less than its guaranteed share of the limit.
func (p *provider) atLimit(prio priority) bool {
	applies := p.limit.enforced || prio == priorityAcknowledged
	return applies && p.hookCalls >= p.limit.size && p.byShareGroup[prio.shareGroup()] >= prio.share(p.limit.size)
}

// full reports whether a provider has reached any of its limits on such calls in flight.
func (s *providerSet) full(p *provider, need *requirements) bool {
	if p.maxCalls > 0 && p.inFlight() >= p.maxCalls {
		return true
	}
	c := need.class
	if c == general {
		return false
	}
	if p.byClass[c] >= s.rules.maxInFlight[c] || p.atLimit(need.priority) {
		return true
	}
	if c == deciding {
		return false
	}
	// A quarter of the streams is reserved for authenticate and authorize.
	streams := p.conn.InFlight() + p.conn.FreeStreams()
	return p.byClass[publish]+p.byClass[notifying] >= max(streams/4*3, 1)
}
