package relay

import (
	"cmp"
	"maps"
	"slices"
)

// This file spreads the load over the event loops. A loop is full when its load, the share of time in which it is busy, reaches fullLoad.
// It then transfers some of its pairs (a client's connection with the connection to its endpoint) to another loop.
//
// A few pairs often cause most of the load, such as the consumers of a back end among thousands of quiet devices. Moving arbitrary pairs
// would then hardly help. So a full loop measures the work of each pair for one tick (100 ms), and then gives pairs to the loop with the
// least load, so that both loops have about the same work.
//
// The busiest pair stays, and other pairs leave instead. Otherwise a client that fills a core by itself would be passed from loop to
// loop forever.

const (
	// Work is counted in relayed bytes. It is not timed, because a clock would include the time in which the host ran something else.
	// readWork is added for each read and its write, which take about as long as encrypting and copying this many bytes.
	readWork = 8 << 10
	// claimTicks is how long it takes until the load of a loop includes the pairs that it was given.
	claimTicks = 2
)

// workSample is the work that a loop's connections cause in one tick. The zero value counts nothing.
type workSample struct {
	pairs   map[*loopPair]int
	streams int // The total work of the loop's [Stream] connections, which cannot be transferred.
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

// pairsToShed returns the pairs that a full loop should give to a loop whose load is otherLoad (in thousandths), the busiest first. It
// visits the pairs from the busiest down, and gives each pair to the loop that has less work so far. For example, if the other loop is idle
// and the pairs have the work 500, 300, 200 and 100, the pairs with 300 and 200 leave.
func (s *workSample) pairsToShed(otherLoad int32) (leaving []*loopPair) {
	total := s.streams
	for _, work := range s.pairs {
		total += work
	}
	busiestFirst := slices.SortedFunc(maps.Keys(s.pairs), func(a, b *loopPair) int {
		return cmp.Or(cmp.Compare(s.pairs[b], s.pairs[a]), cmp.Compare(a.slot, b.slot))
	})
	here, there := s.streams, total/1000*int(otherLoad) // A full loop's total work counts as a load of 1000.
	for i, p := range busiestFirst {
		work := s.pairs[p]
		isBusiest := i == 0 && work >= s.streams
		if isBusiest || there >= here {
			here += work
			continue
		}
		there += work
		leaving = append(leaving, p)
	}
	return leaving
}

// shedByLoad is called once a tick. If l is full and a different loop has spare capacity, one call begins a sample, and the next call
// transfers pairs according to that sample.
func (l *loop) shedByLoad() {
	sample := l.loadSample
	l.loadSample = workSample{}
	if l.load.Load() < fullLoad {
		return
	}
	to := l.relay.chooseLeastLoaded(l.now)
	if to == nil {
		return
	}
	maps.DeleteFunc(sample.pairs, func(p *loopPair, _ int) bool { return !l.isRelaying(p) })
	leaving := sample.pairsToShed(to.load.Load())
	if len(leaving) == 0 || !to.claim(l.now) {
		l.loadSample.pairs = make(map[*loopPair]int)
		return
	}
	for _, p := range takeFirst(&leaving, maxShed) {
		l.transfer(p, to)
	}
}

// chooseLeastLoaded returns the unclaimed loop with the least load, or nil if no loop has spare capacity. It ignores how many pairs a loop
// has, because a loop with too many pairs passes idle pairs on in shedByPairCount.
func (r *Relay) chooseLeastLoaded(now int64) (best *loop) {
	least := int32(spareLoad)
	for _, l := range r.loops {
		if load := l.load.Load(); load < least && now >= l.claimedUntil.Load() {
			best, least = l, load
		}
	}
	return best
}

// claim tries to reserve l for claimTicks. Only the caller that succeeds may give pairs to l. Otherwise all full loops would choose l in
// the same tick.
func (l *loop) claim(now int64) bool {
	until := l.claimedUntil.Load()
	return now >= until && l.claimedUntil.CompareAndSwap(until, now+claimTicks)
}
