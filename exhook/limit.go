package exhook

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// limit finds out how many hook calls a provider can have in flight before they queue there.
//
// Slow responses alone do not show a queue, because some calls need more work than others. But a queue delays every call. So the limit
// looks at a round of calls, and takes the smallest delay among them for the time in the queue. That time is proportional to the load,
// which gives the load at which the queue would be short. The queue is not meant to be empty, because workers would then be idle.
//
// A provider can also become slower without a queue. Its delay then does not depend on the load, and becomes part of its base time.
type limit struct {
	size int
	// enforced is set while the provider is known to be overloaded. Otherwise size is only the capacity that it has shown so far, which
	// restricts the work that can wait without harm: hedges and acknowledged notifications.
	enforced   bool
	congested  bool      // The latest round has found a queue.
	neededAt   time.Time // When calls last waited.
	relievedAt time.Time // When the delay last fell under an enforced limit.
	reducedAt  time.Time // When an enforced limit was last reduced.
	goodLoad   float64   // The load of the latest round without a queue.

	base      [hookSlots]time.Duration // The shortest time for each hook. It is 0 until the first response.
	fastest   time.Duration            // The shortest time of any hook.
	spread    time.Duration            // A moving average, because the calls of one round may be alike by chance.
	round     round
	reference measurement // The first congested round with the present delay, or zero.
}

const (
	firstLimit = 24 // A single thread that needs a second for each notification responds within deliveryTimeout.
	minLimit   = 2
	// minGrowth is the factor by which the limit stays ahead of a load that causes no queue.
	minGrowth = 1.25
	// enforcedFor is how long a limit that holds back no calls stays in force.
	enforcedFor = 5 * time.Second
	// significantLoad is so high that halving it would have shortened a queue, even one that is shared with other processes.
	significantLoad = 24
	// reliefMemory is how long a delay that has fallen shows that the provider has a queue.
	reliefMemory = 10 * time.Second
)

// sample is a call that a provider has answered, or that has expired there.
type sample struct {
	hook    hook.Hook
	load    int // The hook calls in flight when it was sent, including itself.
	took    time.Duration
	allowed time.Duration // The time that such a call has in all.
	expired bool
}

// add records a call, and adjusts the limit if that completes a round.
func (l *limit) add(now time.Time, s sample) {
	base := &l.base[s.hook]
	if !s.expired {
		l.fastest = min(cmp.Or(l.fastest, s.took), s.took)
		// The first call of a hook may have stood in a queue, so the hook counts as fast until acceptDelay finds otherwise.
		*base = min(cmp.Or(*base, l.fastest), s.took)
	}
	if l.enforced && s.took > now.Sub(l.reducedAt) { // Only later calls show the effect of the reduction.
		return
	}
	l.round.add(now, s, s.took-*base)
	l.endRound(now)
}

func (l *limit) endRound(now time.Time) {
	if l.round.complete(now, l.enforced) {
		l.adjust(now, l.round.measure())
		l.round = round{}
	}
}

func (l *limit) adjust(now time.Time, m measurement) {
	l.spread += (m.spread - l.spread) / 4
	m.spread = max(m.spread, l.spread)
	l.congested = m.delay > m.tolerance()
	change := m.trendSince(l.reference)
	if l.enforced && change == falling && m.load < l.reference.load {
		l.relievedAt = now
	}
	switch {
	case !l.congested:
		l.grow(m)
		if change != steady || !l.enforced {
			l.reference = measurement{}
		}
	case l.loadIsInnocent(now, m, change):
		l.acceptDelay(m)
	default:
		l.reduce(now, m, change)
	}
}

// loadIsInnocent reports whether the delay has stayed at a very different load, or at the lowest one. That also happens by chance if
// several processes share the provider, so it counts only if no reduction has helped lately.
func (l *limit) loadIsInnocent(now time.Time, m measurement, change trend) bool {
	if m.expired || change != steady || now.Sub(l.relievedAt) < reliefMemory {
		return false
	}
	return m.loadDiffersFrom(l.reference) || l.size == minLimit
}

// reduce follows a round with a queue.
func (l *limit) reduce(now time.Time, m measurement, change trend) {
	l.size = max(int(m.loadFor(m.relievedTime()))+1, minLimit)
	// After a pause, the delay is long but falls. Such a provider catches up without help.
	queueGrows := change == rising && m.load > l.reference.load
	beyondChance := m.delay > 3*m.spread
	if queueGrows && beyondChance || m.expired {
		l.enforced, l.neededAt = true, now
	}
	if change != steady {
		l.reference = m
	}
	if l.enforced {
		l.reducedAt = now
		l.reference.delay = max(l.reference.delay, m.delay) // The provider may be slowing down gradually.
	}
}

// grow follows a round without a queue. After a disturbance, it returns to the previous load in one step.
func (l *limit) grow(m measurement) {
	possible := max(m.loadFor(m.workTime()+m.tolerance()), m.load*minGrowth, l.goodLoad)
	l.size = max(l.size, int(possible)+1)
	l.goodLoad = m.load
}

// acceptDelay follows a round whose delay is not caused by the calls of this process, so that holding them back would only harm them.
func (l *limit) acceptDelay(m measurement) {
	l.base[l.round.quickest] += m.delay
	if l.reference.load >= significantLoad {
		l.enforced = false
	}
	l.size = max(l.size, int(2*max(m.load, l.reference.load)))
	l.congested, l.reference = false, measurement{}
}

// refused records that a call which was sent at this load got RESOURCE_EXHAUSTED. It reports whether the load may explain that.
func (l *limit) refused(load int) bool {
	if load <= minLimit {
		return false
	}
	l.size = min(l.size, load-1)
	return true
}

// tick ends a round that has enough calls, and lifts a limit that is no longer needed.
func (l *limit) tick(now time.Time, callsWait bool) {
	l.endRound(now)
	if callsWait {
		l.neededAt = now
	}
	if now.Sub(l.neededAt) > enforcedFor {
		l.enforced = false
	}
}
