package exhook

import (
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// This file compares the speed of providers (hook servers). It lets calls avoid a provider that is much slower than the others. It also
// tells an overloaded provider from a broken one, because only the broken one should be ejected (taken out of use).

// responseTime is the recent response time of a provider for one hook. Providers are compared hook by hook, because each provider may get a
// different mix of hooks.
type responseTime struct {
	average    time.Duration // A moving average, which includes timeouts. 0 before the first call.
	answeredAt time.Time
}

const (
	// A provider is much slower than another if it takes slowFactor times as long, and slowMargin more.
	slowFactor = 4
	slowMargin = 200 * time.Millisecond
	// A response or a stall counts as recent for recentWindow.
	recentWindow = 2 * time.Second
)

func movingAverage(average, took time.Duration) time.Duration {
	if average == 0 {
		return max(took, 1)
	}
	return average + (took-average)/16
}

// recordDuration updates the provider's response time and concurrency limit. It uses successes, and timeouts for which the provider had at
// least half of the call's time. Other failures do not show its speed.
func (p *provider) recordDuration(now time.Time, timing sample, res result) {
	timing.expiredAtProvider = res.code == codes.DeadlineExceeded && timing.took >= timing.timeout/2
	if res.kind != resultOK && !timing.expiredAtProvider {
		return
	}
	recent := &p.responseTimes[timing.hook]
	p.limit.add(now, timing)
	recent.average = movingAverage(recent.average, timing.took)
	if res.kind == resultOK {
		recent.answeredAt = now
		p.answeredCallSentAt = now.Add(-timing.took)
	}
}

func (p *provider) answeredWithin(h hook.Hook, d time.Duration) bool {
	return time.Since(p.responseTimes[h].answeredAt) < d
}

// responsive reports whether the provider has answered any hook call that was sent within recentWindow. A responsive provider is not
// ejected for failures that no client notices, such as a failed notification.
func (p *provider) responsive() bool { return time.Since(p.answeredCallSentAt) < recentWindow }

// outpaced reports whether a provider that is much faster than p can take the call. It returns false while p has no call in flight, because
// p needs some calls to show that it has recovered.
func (s *providerSet) outpaced(p *provider, need *requirements) bool {
	average := p.responseTimes[need.hook].average
	if average <= slowMargin || p.hookCallsInFlight == 0 {
		return false
	}
	for _, other := range s.all {
		muchFaster := slowFactor*other.responseTimes[need.hook].average+slowMargin < average
		onTrial := other.trial.active // It is being tested after an ejection.
		if !muchFaster || onTrial || !other.answeredWithin(need.hook, recentWindow) {
			continue
		}
		if other.hasSpareCapacity() && s.availability(other, need) == available {
			return true
		}
	}
	return false
}

func (p *provider) hasSpareCapacity() bool {
	return !p.limit.showsQueueing() && p.hookCallsInFlight < p.limit.size
}

// merelyBusy reports whether overload explains why a provider has failed a call. An ejection would then overload the other providers.
func (s *providerSet) merelyBusy(p *provider, h hook.Hook, code codes.Code, took time.Duration) bool {
	switch code {
	case codes.ResourceExhausted:
		isHook := h != hook.None
		return isHook && p.answeredWithin(h, recentWindow)
	case codes.DeadlineExceeded:
		if s.othersStalled(p, h, took) {
			s.stalledAt = time.Now() // The stall is remembered, because providers do not all recover at the same moment.
		}
		stillAnswers := p.answeredWithin(h, max(took, s.busyGracePeriod(p))) // During this call, or within the grace period.
		return stillAnswers || time.Since(s.stalledAt) < recentWindow
	default:
		return false
	}
}

// busyGracePeriod returns for how long after its latest response p's timeouts are put down to overload.
func (s *providerSet) busyGracePeriod(p *provider) time.Duration {
	othersOverloaded := slices.ContainsFunc(s.all, func(other *provider) bool {
		return other != p && (other.limit.enforced || other.limit.showsQueueing()) // Only overload enforces a limit.
	})
	if othersOverloaded { // Other mqedge processes may have overloaded p too, and need a while to reduce their limits.
		return 15 * time.Second
	}
	return 4500 * time.Millisecond // Just below EMQX's default timeout of 5 s, so that a hung provider's first timeouts already count.
}

// othersStalled reports whether other providers have similar calls in flight, and none has answered the hook within the given time. All
// providers are then probably waiting for a shared database, and all will be needed when the database is back.
func (s *providerSet) othersStalled(p *provider, h hook.Hook, within time.Duration) bool {
	stalled := false
	for _, other := range s.all {
		if other == p {
			continue
		}
		if other.answeredWithin(h, max(within, recentWindow)) {
			return false
		}
		stalled = stalled || other.inFlightByShare[priorityOf(h).shareGroup()] > 0
	}
	return stalled
}
