package exhook

import "time"

// baseline knows how long a provider needs for each hook without a queue.
type baseline struct {
	shortest    [hookSlots]time.Duration // It is 0 until the first response.
	accepted    [hookSlots]time.Duration // How much slower the provider has become since.
	latestDelay time.Duration            // It is more recent than any round, but varies with the work of a single call.
}

// delayOf learns from a call, and returns how much longer it took than it would have without a queue.
func (b *baseline) delayOf(s sample) time.Duration {
	shortest, accepted := &b.shortest[s.hook], &b.accepted[s.hook]
	switch {
	case s.expired:
		b.latestDelay = s.took - *shortest - *accepted
	case *shortest == 0: // The first call of a hook has stood in the same queue as the others.
		*shortest = max(s.took-b.latestDelay, 1)
	default:
		usual := min(*shortest+*accepted, s.took)
		*shortest = max(min(*shortest, s.took), 1)
		*accepted = max(usual-*shortest, 0)
		b.latestDelay = s.took - usual
	}
	return s.took - *shortest - *accepted
}

// accept makes a delay part of the time that each hook needs, until one of its calls is quicker.
func (b *baseline) accept(delay time.Duration) {
	for h := range b.accepted {
		b.accepted[h] += delay
	}
}

// reset forgets the delays that were accepted.
func (b *baseline) reset() { clear(b.accepted[:]) }
