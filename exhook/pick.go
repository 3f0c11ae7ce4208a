package exhook

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/hook"
)

// requirements are what a provider must meet to get a call.
type requirements struct {
	hook     hook.Hook    // None: not a hook
	version  hook.Version // in which the provider is called, unless it is a substitute
	class    class
	priority priority
	key      balancer.Key
	topic    []byte
	node     *node                 // the caller; nil: unknown
	tried    []balancer.EndpointID // have failed this call
	rivals   int                   // The number of waiting calls while this one claims its share, or else 0. See pickOwing.

	path        string // of a call that is not a hook
	anyProvider bool   // no provider is known to implement path, so try any
}

// availability tells whether a provider can take a call. Higher is better.
type availability uint8

const (
	notWanted   availability = iota // it did not register the hook, or does not implement the method
	unavailable                     // it did, but is drained, is not connected or has failed the call
	busy                            // it is at a limit, or about to be connected
	available
)

// pick chooses a provider and takes a lease of its endpoint. If none is available, it returns the best availability
// found. With lastResort it also takes a provider that the pool would not pick, if there is no other.
func (s *providerSet) pick(need *requirements, lastResort bool) (*provider, balancer.Lease, availability) {
	s.syncDrains()
	best := notWanted
	switch {
	case len(s.all) == 0 && time.Since(s.emptySince) < need.patience():
		best = busy
	case len(s.all) == 0:
		best = unavailable
	}
	s.unfit = s.unfit[:0]
	soon := false // a provider that works will have capacity soon
	for _, p := range s.all {
		state := s.availability(p, need)
		best = max(best, state)
		soon = soon || state == busy && (p.ready || p.renewing) && !p.trial.active && p.lastLoadState(need.node) != failed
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
	unfit := len(s.unfit)
	for _, p := range s.all {
		if !p.trialAdmits(need) || s.outpaced(p, need) {
			s.unfit = append(s.unfit, p.id)
		}
	}
	p, lease, state := s.pickFromPool(need)
	if state == unavailable && !soon && len(s.unfit) > unfit {
		s.unfit = s.unfit[:unfit] // A provider that is slow or on trial is better than none.
		p, lease, state = s.pickFromPool(need)
	}
	switch {
	case state != unavailable || !lastResort:
		return p, lease, state
	case soon || s.anyAtMaxConnections(need):
		return nil, balancer.Lease{}, busy
	}
	return s.takeAny()
}

// anyAtMaxConnections reports whether a provider could take the call as soon as one of its calls ends. The pool knows that before
// the provider does after a reload, and it also counts the calls from before an endpoint left and returned.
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

// takeAny takes the available provider with the fewest calls, whatever its health: its connection works, and no other
// may have registered the hook.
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

// availability of one provider for a call.
func (s *providerSet) availability(p *provider, need *requirements) availability {
	if need.hook != hook.None && !s.hooks.mayWant(p, need) || need.hook == hook.None && p.unimplemented[need.path] && !need.anyProvider {
		return notWanted
	}
	switch {
	case len(need.tried) > 0 && slices.Contains(need.tried, p.id), s.onStandby(p, need):
		return unavailable
	case p.conn == nil || !p.ready: // Even a drained one is awaited, because it is usually enabled as soon as it has restarted.
		return p.reconnecting(need.patience())
	case p.drained:
		return unavailable
	case need.hook == hook.None && !p.nodesLoaded:
		return busy
	case need.hook != hook.None && (p.loadState(need.node) != answered || !p.serves(need.version)):
		if p.loadState(need.node) <= asked {
			return busy
		}
		return p.reconnecting(need.patience())
	case p.conn.FreeStreams() == 0 || s.full(p, need):
		return busy
	case need.rivals > 0 && !s.owesShare(p, need.priority, need.rivals):
		return busy
	}
	return available
}

// markUnimplemented records that a provider does not implement a method. It returns false if no provider does.
func (s *providerSet) markUnimplemented(p *provider, path string) bool {
	const maxNames = 256 // bounds what callers can make up
	if len(p.unimplemented) >= maxNames {
		clear(p.unimplemented)
	}
	if p.unimplemented == nil {
		p.unimplemented = make(map[string]bool)
	}
	p.unimplemented[path] = true
	return slices.ContainsFunc(s.all, func(p *provider) bool { return !p.unimplemented[path] })
}

// patience returns for how long after the loss of a provider such calls wait for its return.
func (need *requirements) patience() time.Duration {
	if need.hook.Class() == hook.Deciding {
		return outageTime
	}
	return waitTime
}

// inOutage reports whether a call waits for providers that are away, rather than for one that is at its limit.
func (s *providerSet) inOutage(need *requirements) bool {
	return !slices.ContainsFunc(s.all, func(p *provider) bool {
		return p.ready && p.lastLoadState(need.node) != failed && s.availability(p, need) >= busy
	})
}

// reconnecting tells whether a provider that is not ready is worth waiting for.
func (p *provider) reconnecting(patience time.Duration) availability {
	if min(time.Since(p.since), time.Since(p.recheckedAt), time.Since(p.enabledAt)) < patience {
		return busy
	}
	return unavailable
}

// hasCapacity reports whether any provider takes calls of a priority.
func (s *providerSet) hasCapacity(of priority) bool {
	need := &requirements{class: of.class(), priority: of}
	for _, p := range s.all {
		if p.ready && p.conn.FreeStreams() > 0 && !s.full(p, need) {
			return true
		}
	}
	return false
}

// atLimit reports whether the provider's limit holds back calls of a priority.
func (p *provider) atLimit(of priority) bool {
	applies := p.limit.enforced || of == priorityAcknowledged
	return applies && p.hookCalls >= p.limit.size && p.byAccount[of.account()] >= of.share(p.limit.size)
}

// full reports whether a provider is at its limit for such calls.
func (s *providerSet) full(p *provider, need *requirements) bool {
	if p.maxCalls > 0 && p.inFlight() >= p.maxCalls {
		return true
	}
	c := need.class
	if c == general {
		return false
	}
	if p.calls[c] >= s.rules.limits[c] || p.atLimit(need.priority) {
		return true
	}
	if c == deciding {
		return false
	}
	all := p.conn.InFlight() + p.conn.FreeStreams()
	return p.calls[publish]+p.calls[notifying] >= max(all/4*3, 1)
}
