package exhook

import "time"

// baseline estimates the response time of a provider (hook server) that has no queue of calls. The provider's concurrency [limit] treats
// any time beyond the baseline as queueing delay. The baseline of hook h is shortest[h] + accepted[h].
type baseline struct {
	shortest    [maxHooks]time.Duration // The shortest response time so far; 0 before the first response.
	accepted    [maxHooks]time.Duration // A lasting slowdown that the limit has accepted as normal; see [limit.acceptDelay].
	latestDelay time.Duration           // By how much the latest call exceeded the baseline.
}

// delayOf updates the baseline with a call, and returns by how much the call exceeded it.
func (b *baseline) delayOf(s sample) time.Duration {
	shortest, accepted := &b.shortest[s.hook], &b.accepted[s.hook]
	switch {
	case s.expiredAtProvider: // The call timed out. Its real duration is unknown, so it must not change the baseline.
		b.latestDelay = s.took - *shortest - *accepted
	case *shortest == 0: // The hook's first call. Assume that it has queued as long as the previous call of any hook.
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

func (b *baseline) reset() { clear(b.accepted[:]) }
