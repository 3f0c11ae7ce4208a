package relay

import (
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// Which loop carries a connection.
//
// Most of the cost of small messages is waking up, and one loop that is awake anyway carries them more cheaply than two that sleep in
// between. So loops are filled one after the other. But idle connections add no load until the broker sends to all of them at once, so
// the number of pairs counts as well as the load.

const (
	// gatherPairs is how many pairs a loop gets before the next one is used. A message to each of them takes the loop about 50 ms.
	gatherPairs = 2048
	// coroutinesEach is how many coroutines a loop gets before others get some too. When many clients connect at once,
	// the load, which is that of the last tick, rises too late.
	coroutinesEach = 16

	// Loads, in thousandths:
	spareLoad = 500 // below it, a loop takes pairs from others
	busyLoad  = 600 // from it on, a loop gets no new pairs while another has less to do
	fullLoad  = 850 // from it on, a loop gives pairs away

	// maxShed is how many pairs a loop gives away in one tick. Each costs two system calls there, and two in the other loop.
	maxShed = 1024
	// regatherTicks is how long a small edge must be calm before its pairs return to the first loop.
	regatherTicks = int64(time.Second / tick)
)

// occupancy is what others read of a loop for each new connection. It has its own cache line, because the loop writes to the
// fields around it in every turn.
type occupancy struct {
	_            [cacheLine]byte
	assigned     atomic.Int32 // pairs, including those that are detached or on their way to the loop
	running      atomic.Int32 // coroutines that have a connection, or are about to get one
	load         atomic.Int32 // share of the last tick that was spent on pairs and streams, in thousandths
	claimedUntil atomic.Int64 // The first tick at which a full loop may give work to this one.
	_            [cacheLine]byte
}

// countPairs changes the number of pairs of the loop and of its relay.
func (l *loop) countPairs(n int32) {
	l.assigned.Add(n)
	l.relay.live.Add(int64(n))
}

// bound returns how many pairs a loop may have: a quarter more than the average, so that ordinary turnover transfers none.
func (r *Relay) bound() int32 {
	return max(gatherPairs, int32(r.live.Load()*5/4/int64(len(r.loops))))
}

// chooseBelow returns the loop for more pairs among those with less than a load: the first that has not gathered its pairs, or else
// the one with the fewest. It returns nil if all of them have reached the bound.
func (r *Relay) chooseBelow(load int32) (best *loop) {
	fewest := r.bound()
	for _, l := range r.loops {
		switch n := l.assigned.Load(); {
		case l.load.Load() >= load:
		case n < gatherPairs:
			return l
		case n < fewest:
			best, fewest = l, n
		}
	}
	return best
}

// choose returns the loop for a new pair.
func (r *Relay) choose() *loop {
	if l := r.chooseBelow(busyLoad); l != nil {
		return l
	}
	least, bound := r.loops[0], r.bound()
	for _, l := range r.loops {
		if l.assigned.Load() < bound && (least.assigned.Load() >= bound || l.load.Load() < least.load.Load()) {
			least = l
		}
	}
	return least
}

// chooseForCoroutine is choose for the setup of a connection. In a storm all loops get the same number at once: the first loop
// accepts for all others, which would otherwise wait for its handshakes.
func (r *Relay) chooseForCoroutine(storm bool) *loop {
	l := r.choose()
	if storm || l.running.Load() >= coroutinesEach {
		for _, other := range r.loops {
			if other.running.Load() < l.running.Load() {
				l = other
			}
		}
	}
	l.running.Add(1)
	return l
}

// chooseAfterSetup returns the loop for a pair that was set up in l, which may be nil. If there are too many connections for one
// loop the pair stays in l, so that the pairs of a reconnect storm spread as their handshakes do.
func (r *Relay) chooseAfterSetup(l *loop) *loop {
	if l == nil || r.Live()+r.budget.Starting() <= gatherPairs {
		return r.choose()
	}
	return r.prefer(l)
}

// prefer returns l, or another loop if l has reached the bound.
func (r *Relay) prefer(l *loop) *loop {
	if l.assigned.Load() < r.bound() {
		return l
	}
	return r.choose()
}

// shedSurplus transfers idle pairs to a loop with spare capacity, if this one is beyond the bound. It is called once a tick.
func (l *loop) shedSurplus() {
	r := l.relay
	n := l.assigned.Load() - r.bound()
	if n <= 0 {
		return
	}
	to := r.chooseBelow(spareLoad)
	if to != nil && to != l {
		l.transferSome(min(n, r.bound()-to.assigned.Load()), to, l.now-1)
	}
}

// regather returns the pairs to the first loop once that could carry all of them easily, so that a burst does not leave a small edge
// on several loops. It is called once a tick.
func (l *loop) regather(ticks int64) {
	r := l.relay
	if l.index == 0 || l.assigned.Load() == 0 || r.Live() > gatherPairs || r.totalLoad() >= spareLoad {
		l.calmFor = 0
		return
	}
	if l.calmFor += ticks; l.calmFor >= regatherTicks {
		l.transferSome(maxShed, r.loops[0], math.MaxInt64)
	}
}

func (r *Relay) totalLoad() (sum int32) {
	for _, l := range r.loops {
		sum += l.load.Load()
	}
	return sum
}

// transferSome transfers up to n pairs that have been silent since a tick to another loop. It continues where it stopped the last time.
func (l *loop) transferSome(n int32, to *loop, silentSince int64) {
	n = min(n, maxShed)
	for left := min(len(l.pairs), cheapPerTurn); left > 0 && n > 0; left-- {
		l.lastShed = (l.lastShed + 1) % len(l.pairs)
		if p := l.pairs[l.lastShed]; p != nil && int64(p.lastActive()) < silentSince {
			l.transfer(p, to)
			n--
		}
	}
}

func (l *loop) transfer(p *loopPair, to *loop) {
	if p.queued { // The other loop gets an event for what is left to read.
		p.queued = false
		l.again = slices.DeleteFunc(l.again, func(q *loopPair) bool { return q == p })
	}
	l.remove(p)
	l.assigned.Add(-1)
	to.assigned.Add(1)
	to.post(message{pair: p, carried: true})
}

func (l *loop) stats() LoopStats {
	return LoopStats{Pairs: int(l.assigned.Load()), Busy: time.Duration(l.worked.Load())}
}
