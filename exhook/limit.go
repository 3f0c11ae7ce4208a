package exhook

import (
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

// limit is the adaptive concurrency limit of one provider (hook server). If a provider gets too many calls at once, they queue there until
// they expire. Logins then fail, or messages pass unfiltered. The limit estimates the load (hook calls in flight) that avoids this.
//
// Finished calls are measured in batches, called rounds. A call's delay is its time beyond the [baseline], the provider's normal response
// time. One slow call proves nothing, but a queue delays every call. So the smallest delay in a [round] counts as the queueing time.
//
// A round with too much queueing time, normally over 250 ms, is congested. The limit then aims for a short queue, because an empty one
// would leave workers idle. loadFor converts the desired response time to a load, by Little's law: load = throughput × response time.
//
// A delay can be harmless, so the limit is enforced only once calls expire. Until then, no call for which EMQX waits is held back.
type limit struct {
	size int // The maximum load.
	// enforced is set while the provider is known to be overloaded. Otherwise size is only the capacity that it has shown so far, which
	// restricts only work that can wait: second copies of slow calls (hedges), and calls that mqedge has already acknowledged to EMQX.
	enforced  bool
	neededAt  time.Time // When the limit last held back calls.
	reducedAt time.Time // When an enforced limit was last reduced.

	base     baseline
	spread   time.Duration // How much response times vary. It is averaged over rounds, because one round's calls may be alike by chance.
	round    round
	previous measurement // The round before.
	onset    measurement // The round with which the present congestion began, or zero if there is none.
}

const (
	// initialLimit lets a single-threaded provider that takes 1 s per call answer acknowledged calls before they time out (30 s).
	initialLimit = 24
	minLimit     = 2
	// minGrowth is the factor by which the limit stays ahead of a load that causes no queue.
	minGrowth = 1.25
	// liftAfter is how long a limit stays enforced without holding back any call.
	liftAfter = 5 * time.Second
	// A fall in throughput by throughputDropFactor exceeds random variation, even if others use the provider too.
	throughputDropFactor = 4
	// harmlessAfter is how long a delay must have done no harm to count as the provider's normal time.
	harmlessAfter = 30 * time.Second
)

// sample is a call that a provider has answered, or that has expired there.
type sample struct {
	hook              hook.Hook
	load              int // The hook calls in flight when it was sent, including itself.
	took              time.Duration
	timeout           time.Duration // The call's total time from arrival to expiry.
	expiredAtProvider bool
}

// add records a call, and adjusts the limit if that completes a round.
func (l *limit) add(now time.Time, s sample) {
	delay := l.base.delayOf(s)
	if l.enforced && s.took > now.Sub(l.reducedAt) { // The call was sent before the reduction, and cannot show its effect.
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
	case l.delayIsInherent(now, m):
		l.acceptDelay(m)
	default:
		l.reduce(now, m)
	}
	if m.mostExpired { // A delay that was accepted as harmless may have been the beginning of this queue.
		l.base.reset()
	}
	l.previous = m
}

// congested reports whether the latest round has found a queue.
func (l *limit) congested() bool { return l.onset.load > 0 }

// showsQueueing is like congested, but one delayed call, the latest, is enough.
func (l *limit) showsQueueing() bool { return l.congested() || l.base.latestDelay > toleratedDelay }

// showsOverload reports whether a queue has made most calls expire. A mere pause of the provider does that too, but suddenly and briefly,
// and needs no limit.
func (l *limit) showsOverload(m measurement) bool {
	if !m.mostExpired || !l.congested() {
		return false
	}
	beganGradually := !l.onset.mostExpired
	outlastsOneCall := m.began.Sub(l.onset.began) > m.took // took is the average response time.
	return beganGradually || outlastsOneCall
}

// grow raises the limit after a round without a queue. After congestion, it restores the earlier throughput in one step.
func (l *limit) grow(m measurement) {
	loadAtToleratedDelay := m.loadFor(m.workTime() + m.tolerance())
	possible := max(loadAtToleratedDelay, m.load*minGrowth)
	if l.congested() {
		possible = max(possible, l.onset.loadFor(m.workTime()))
	}
	l.size = max(l.size, int(possible)+1)
	l.onset = measurement{}
}

func (l *limit) enforce(now time.Time, m measurement) {
	l.enforced, l.neededAt, l.onset = true, now, m
	l.reduce(now, m)
}

// reduce sets the limit, after a round with a queue, to the load at which the queue would be short.
func (l *limit) reduce(now time.Time, m measurement) {
	l.size = max(int(m.loadFor(m.targetTime()))+1, minLimit)
	l.reducedAt = now
	if !l.congested() {
		l.onset = m
	}
}

// delayIsInherent reports whether the provider has simply become slower, and has no queue. Either of these shows it:
//   - A lower load has cost throughput without shortening the delay. This must hold for two rounds, because other mqedge processes may
//     still be reducing their load on the provider.
//   - The delay has lasted for harmlessAfter.
//
// Neither counts in a round in which most calls have expired.
func (l *limit) delayIsInherent(now time.Time, m measurement) bool {
	if m.mostExpired || !l.congested() {
		return false
	}
	delayStays := m.delay > l.previous.delay*3/4
	onlySlow := delayStays && l.throughputFell(l.previous) && l.throughputFell(m)
	return onlySlow || now.Sub(l.onset.began) > harmlessAfter
}

// throughputFell reports whether throughput is far below that at the onset. With a real queue, a lower load would not reduce it.
func (l *limit) throughputFell(m measurement) bool {
	return !m.mostExpired && m.rate() < l.onset.rate()/throughputDropFactor
}

// acceptDelay adds an inherent delay to the baseline and raises the limit again, because holding calls back would not shorten that delay.
func (l *limit) acceptDelay(m measurement) {
	l.base.accept(m.delay)
	loadForOnsetThroughput := l.onset.loadFor(m.took)
	restored := min(loadForOnsetThroughput, l.onset.load)
	l.size = max(l.size, int(restored*minGrowth)+1)
	l.onset = measurement{}
}

// reduceAfterRefusal lowers the limit below the load at which a call got RESOURCE_EXHAUSTED. It returns false if that load was too low to
// be the cause.
func (l *limit) reduceAfterRefusal(load int) bool {
	if load <= minLimit {
		return false
	}
	l.size = min(l.size, load-1)
	return true
}

// tick ends a round that has enough calls. holdsBack says whether the limit is delaying or diverting calls now. If it has not done so for
// liftAfter, it is no longer enforced.
func (l *limit) tick(now time.Time, holdsBack bool) {
	l.endRound(now)
	if holdsBack {
		l.neededAt = now
	}
	if now.Sub(l.neededAt) > liftAfter {
		l.enforced = false
	}
}
