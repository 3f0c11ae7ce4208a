package exhook

import (
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// limit finds out how many hook calls a provider can have in flight before they queue there.
//
// Slow responses alone do not show a queue, because some calls need more work than others. But a queue delays every call. So the limit
// looks at a round of calls, and takes the smallest delay among them for the time in the queue. That time is proportional to the load,
// which gives the load at which the queue would be short. The queue is not meant to be empty, because workers would then be idle.
//
// A provider can also become slower without a queue, and a queue can be harmless. So no call for which EMQX waits is held back until
// the delay has cost a login or left a message unfiltered. Until then, calls fare as they do behind a plain proxy.
type limit struct {
	size int
	// enforced is set while the provider is known to be overloaded. Otherwise size is only the capacity that it has shown so far, which
	// restricts the work that can wait without harm: hedges and acknowledged notifications.
	enforced  bool
	neededAt  time.Time // When it last held back calls.
	reducedAt time.Time // When an enforced limit was last reduced.

	base     baseline
	spread   time.Duration // A moving average, because the calls of one round may be alike by chance.
	round    round
	previous measurement // The round before.
	onset    measurement // The round with which the present congestion began, or zero if there is none.
}

const (
	firstLimit = 24 // A single thread that needs a second for each notification responds within deliveryTimeout.
	minLimit   = 2
	// minGrowth is the factor by which the limit stays ahead of a load that causes no queue.
	minGrowth = 1.25
	// enforcedFor is how long a limit that holds back no calls stays in force.
	enforcedFor = 5 * time.Second
	// fewerFactor is more than the rate of one process varies by chance while it shares a provider with others.
	fewerFactor = 4
	// harmlessAfter is how long a delay must have done no harm to count as the provider's normal time.
	harmlessAfter = 30 * time.Second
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
	delay := l.base.delayOf(s)
	if l.enforced && s.took > now.Sub(l.reducedAt) { // Only later calls show the effect of the reduction.
		return
	}
	l.round.add(now, s, delay)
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
	switch {
	case m.delay <= m.tolerance():
		l.grow(m)
	case !l.enforced && l.showsOverload(m):
		l.enforce(now, m)
	case l.loadIsInnocent(now, m):
		l.acceptDelay(m)
	default:
		l.reduce(now, m)
	}
	if m.harmful { // A delay that was accepted as harmless may have been the beginning of this queue.
		l.base.reset()
	}
	l.previous = m
}

// congested reports whether the latest round has found a queue.
func (l *limit) congested() bool { return l.onset.load > 0 }

// delayed reports whether the latest round or the latest call has lost time.
func (l *limit) delayed() bool { return l.congested() || l.base.latestDelay > queueTime }

// showsOverload reports whether a queue has done harm. Calls also expire in a pause, after which a provider catches up without help. So the
// delay must have grown before, or must also have affected calls that were sent after the first ones had expired.
func (l *limit) showsOverload(m measurement) bool {
	if !m.harmful || !l.congested() {
		return false
	}
	return !l.onset.harmful || m.began.Sub(l.onset.began) > m.took
}

// grow follows a round without a queue. After a disturbance, it returns to the previous rate in one step.
func (l *limit) grow(m measurement) {
	possible := max(m.loadFor(m.workTime()+m.tolerance()), m.load*minGrowth)
	if l.congested() {
		possible = max(possible, l.onset.loadFor(m.workTime()))
	}
	l.size = max(l.size, int(possible)+1)
	l.onset = measurement{}
}

// enforce follows the first round that shows overload.
func (l *limit) enforce(now time.Time, m measurement) {
	l.enforced, l.neededAt, l.onset = true, now, m
	l.reduce(now, m)
}

// reduce follows a round with a queue.
func (l *limit) reduce(now time.Time, m measurement) {
	l.size = max(int(m.loadFor(m.relievedTime()))+1, minLimit)
	l.reducedAt = now
	if !l.congested() {
		l.onset = m
	}
}

// loadIsInnocent reports whether a delay is the provider's own. That takes two rounds, because other processes that share the provider may
// still be reducing their load.
func (l *limit) loadIsInnocent(now time.Time, m measurement) bool {
	if m.harmful || !l.congested() {
		return false
	}
	delayStays := m.delay > l.previous.delay*3/4
	onlySlow := delayStays && l.completesFewer(l.previous) && l.completesFewer(m)
	return onlySlow || now.Sub(l.onset.began) > harmlessAfter
}

// completesFewer reports whether a lower load has cost throughput. A provider that has a queue completes as many calls as before.
func (l *limit) completesFewer(m measurement) bool {
	return !m.harmful && m.rate() < l.onset.rate()/fewerFactor
}

// acceptDelay follows a round whose delay is not caused by the calls of this process, so that holding them back would only harm them.
func (l *limit) acceptDelay(m measurement) {
	l.base.accept(m.delay)
	l.size = max(l.size, int(min(l.onset.loadFor(m.took), l.onset.load)*minGrowth)+1)
	l.onset = measurement{}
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
func (l *limit) tick(now time.Time, holdsBack bool) {
	l.endRound(now)
	if holdsBack {
		l.neededAt = now
	}
	if now.Sub(l.neededAt) > enforcedFor {
		l.enforced = false
	}
}
