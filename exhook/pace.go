package exhook

import (
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
)

// pace is how a provider has recently handled one hook. Providers are compared hook by hook, because each may get another mix.
type pace struct {
	average    time.Duration // A moving average, which includes the calls that have expired.
	answeredAt time.Time
}

const (
	// A provider is much slower than another if it takes slowFactor times as long, and slowMargin more.
	slowFactor = 4
	slowMargin = 200 * time.Millisecond
	// recentAnswer is how long a response shows that a provider works.
	recentAnswer = 2 * time.Second
)

func movingAverage(average, took time.Duration) time.Duration {
	if average == 0 {
		return max(took, 1)
	}
	return average + (took-average)/16
}

// measure learns from the end of an attempt how fast the provider is. Errors say nothing about that, and neither does a call that has
// expired because it was sent late.
func (p *provider) measure(now time.Time, s sample, res result) {
	s.expired = res.code == codes.DeadlineExceeded && s.took >= s.allowed/2
	if res.kind != resultOK && !s.expired {
		return
	}
	pace := &p.paces[s.hook]
	p.limit.add(now, s)
	pace.average = movingAverage(pace.average, s.took)
	if res.kind == resultOK {
		pace.answeredAt = now
		p.progress = now.Add(-s.took)
	}
}

func (p *provider) answeredWithin(h hook.Hook, d time.Duration) bool {
	return time.Since(p.paces[h].answeredAt) < d
}

// responsive reports whether the provider has just answered any hook in good time. A failure that has harmed no client is then no reason to
// take it from the hooks that work.
func (p *provider) responsive() bool { return time.Since(p.progress) < recentAnswer }

// outpaced reports whether a much faster provider can take the call. The slow one still gets one call at a time, which shows its recovery.
func (s *providerSet) outpaced(p *provider, need *requirements) bool {
	own := p.paces[need.hook].average
	if own <= slowMargin || p.hookCalls == 0 {
		return false
	}
	for _, other := range s.all {
		muchFaster := slowFactor*other.paces[need.hook].average+slowMargin < own
		works := muchFaster && !other.trial.active && other.answeredWithin(need.hook, recentAnswer)
		if works && other.hasSpareCapacity() && s.availability(other, need) == available {
			return true
		}
	}
	return false
}

// hasSpareCapacity reports whether the provider can take calls in addition to its own without a queue, as far as it has shown.
func (p *provider) hasSpareCapacity() bool {
	return !p.limit.delayed() && p.hookCalls < p.limit.size
}

// merelyBusy reports whether load explains why a provider has failed a call after this time. An ejection would then overload the others.
func (s *providerSet) merelyBusy(p *provider, h hook.Hook, code codes.Code, took time.Duration) bool {
	switch code {
	case codes.ResourceExhausted:
		return h != hook.None && p.answeredWithin(h, recentAnswer)
	case codes.DeadlineExceeded:
		if s.othersStalled(p, h, took) {
			s.stalledAt = time.Now() // They do not all recover at the same moment.
		}
		return p.answeredWithin(h, max(took, s.busyMemory(p))) || time.Since(s.stalledAt) < recentAnswer
	default:
		return false
	}
}

// busyMemory returns how long a response of p excuses calls that were too slow.
func (s *providerSet) busyMemory(p *provider) time.Duration {
	othersOverloaded := slices.ContainsFunc(s.all, func(other *provider) bool {
		return other != p && (other.limit.enforced || other.limit.delayed())
	})
	if othersOverloaded { // Other processes may have filled p, and need a while to reduce their limits.
		return 15 * time.Second
	}
	return 4500 * time.Millisecond // With EMQX's default timeout, the first calls that expire at a provider that hangs already count.
}

// othersStalled reports whether the other providers have calls too, and none has answered the hook in this time. They probably wait for a
// common database, and all of them will be needed when it is back.
func (s *providerSet) othersStalled(p *provider, h hook.Hook, d time.Duration) bool {
	stalled := false
	for _, other := range s.all {
		if other == p {
			continue
		}
		if other.answeredWithin(h, max(d, recentAnswer)) {
			return false
		}
		stalled = stalled || other.byAccount[priorityOf(h).account()] > 0
	}
	return stalled
}
