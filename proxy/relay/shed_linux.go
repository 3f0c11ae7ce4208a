package relay

import (
	"cmp"
	"maps"
	"slices"
)

// How a full loop shares its work.
//
// A few pairs often cause most of the load, such as the consumers of a back end among thousands of quiet devices. So a full loop
// measures its pairs for one tick, and then divides them by their work between itself and the loop that has least to do. The busiest pair
// stays, so a client that fills a core by itself does not wander. Its neighbours leave instead.

const (
	// readWork is the fixed cost of a read and its write, as the number of bytes that take as long to encrypt and copy. Work is counted
	// and not timed, because a clock would also charge a pair for the time in which the host ran something else.
	readWork = 8 << 10
	// claimTicks is how long it takes until the load of a loop includes the pairs that it was given.
	claimTicks = 2
)

// workSample is the work that a loop's connections cause in one tick. The zero value counts nothing.
type workSample struct {
	pairs   map[*loopPair]int
	streams int // They cannot leave their loop.
}

func (s *workSample) countPair(p *loopPair, bytes int) {
	if s.pairs != nil {
		s.pairs[p] += readWork + bytes
	}
}

func (s *workSample) countStream(bytes int) {
	if s.pairs != nil {
		s.streams += readWork + bytes
	}
}

// leavers returns the pairs that a full loop should give to a loop with some load, the busiest first.
func (s *workSample) leavers(otherLoad int32) (leavers []*loopPair) {
	total := s.streams
	for _, work := range s.pairs {
		total += work
	}
	busiestFirst := slices.SortedFunc(maps.Keys(s.pairs), func(a, b *loopPair) int {
		return cmp.Or(cmp.Compare(s.pairs[b], s.pairs[a]), cmp.Compare(a.slot, b.slot))
	})
	here, there := s.streams, total/1000*int(otherLoad)
	for i, p := range busiestFirst {
		work := s.pairs[p]
		isBusiest := i == 0 && work >= s.streams
		if isBusiest || there >= here {
			here += work
			continue
		}
		there += work
		leavers = append(leavers, p)
	}
	return leavers
}

// shedWork is called once a tick. It begins a sample if the loop is full and another could help, or acts on the sample of the last tick.
func (l *loop) shedWork() {
	sample := l.sample
	l.sample = workSample{}
	if l.load.Load() < fullLoad {
		return
	}
	to := l.relay.chooseHelper(l.now)
	if to == nil {
		return
	}
	maps.DeleteFunc(sample.pairs, func(p *loopPair, _ int) bool { return !l.carries(p) })
	leavers := sample.leavers(to.load.Load())
	if len(leavers) == 0 || !to.claim(l.now) {
		l.sample.pairs = make(map[*loopPair]int)
		return
	}
	for _, p := range takeFirst(&leavers, maxShed) {
		l.transfer(p, to)
	}
}

// chooseHelper returns the unclaimed loop with the least load, or nil if none has spare capacity. The number of its pairs does not count,
// because it can pass idle ones on.
func (r *Relay) chooseHelper(now int64) (best *loop) {
	least := int32(spareLoad)
	for _, l := range r.loops {
		if load := l.load.Load(); load < least && now >= l.claimedUntil.Load() {
			best, least = l, load
		}
	}
	return best
}

// claim reports whether the caller may give work to the loop. Full loops act at the same tick, and would otherwise all choose the same one.
func (l *loop) claim(now int64) bool {
	until := l.claimedUntil.Load()
	return now >= until && l.claimedUntil.CompareAndSwap(until, now+claimTicks)
}
