package exhook

import "time"

// baseline estimates how long a provider (hook server) needs for each hook when no call queues there. The estimate is shortest plus
// accepted. The provider's concurrency [limit] treats any time beyond that as queueing delay.
type baseline struct {
	shortest    [hookSlots]time.Duration // The shortest response time so far; 0 before the first response.
	accepted    [hookSlots]time.Duration // A slowdown that is not caused by queueing; see accept.
	latestDelay time.Duration            // By how much the latest call exceeded the baseline.
}

// delayOf updates the baseline with a call, and returns by how much the call exceeded it.
func (b *baseline) delayOf(s sample) time.Duration {
	shortest, accepted := &b.shortest[s.hook], &b.accepted[s.hook]
	switch {
	case s.expired: // Its real duration is unknown, so it must not change the baseline.
		b.latestDelay = s.took - *shortest - *accepted
	case *shortest == 0: // This first call of the hook has probably been delayed as much as the previous call.
		*shortest = max(s.took-b.latestDelay, 1)
	default: // A call that is faster than the baseline lowers it to the call's duration.
		usual := min(*shortest+*accepted, s.took)
		*shortest = max(min(*shortest, s.took), 1)
		*accepted = max(usual-*shortest, 0)
		b.latestDelay = s.took - usual
	}
	return s.took - *shortest - *accepted
}

// accept raises the baseline of every hook by delay, until a call of that hook is faster.
func (b *baseline) accept(delay time.Duration) {
	for h := range b.accepted {
		b.accepted[h] += delay
	}
}

// reset forgets the delays that were accepted.
func (b *baseline) reset() { clear(b.accepted[:]) }
