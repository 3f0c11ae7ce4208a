package relay

import (
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// This file decides which event loop carries a connection. A pair is a relayed client with its endpoint. A setup is the coroutine that
// runs for a connection before it is relayed. A tick is 100 ms. shed_linux.go moves pairs away from overloaded loops.
//
// With small messages, most of the CPU time goes into waking up. One loop that is awake anyway carries such messages more cheaply than two
// loops that sleep in between. So the loops are filled in order: with 3,000 quiet devices, the first loop has 2,048 pairs, the
// second loop has the rest, and any further loops sleep.
//
// The load alone would be a bad guide, because idle connections add no load until the broker sends to all of them at once. So the number of
// pairs counts as well as the load.

const (
	// pairsBeforeSpreading is how many pairs a loop gets before the next loop is used. A message to all of them takes about 50 ms.
	pairsBeforeSpreading = 2048
	// setupsBeforeSpreading is how many setups may run in a loop before new setups go to the loop with the fewest. The load cannot be used
	// for this, because it describes the last tick, and so rises too late when many clients connect at once.
	setupsBeforeSpreading = 16

	// A load is the share of a tick that a loop has spent on connections after their setup, in thousandths.
	spareLoad = 500 // Below this load, a loop takes pairs from other loops.
	busyLoad  = 600 // From this load on, a loop gets no new pairs while a different loop has less to do.
	fullLoad  = 850 // From this load on, a loop is overloaded, and gives pairs away.

	// maxShed is how many pairs a loop gives away in one tick. Each pair costs two system calls in each of the two loops.
	maxShed = 1024
	// minCalmTicks is how long the relay must have few pairs and little load before its pairs return to the first loop.
	minCalmTicks = int64(time.Second / tick)
)

// occupancy has the counters of a loop that other goroutines read to place each new connection. It has its own cache line, because the loop
// writes to the surrounding fields in every turn, which would slow those reads down.
type occupancy struct {
	_            [cacheLine]byte
	pairCount    atomic.Int32 // The number of pairs, including pairs that are detached or on their way here.
	setups       atomic.Int32 // The setups that are running or about to start.
	load         atomic.Int32 // During the last tick.
	claimedUntil atomic.Int64 // Until this tick, overloaded loops give this loop no more pairs.
	_            [cacheLine]byte
}

// countPairs changes the number of pairs of the loop and of its relay.
func (l *loop) countPairs(n int32) {
	l.pairCount.Add(n)
	l.relay.livePairs.Add(int64(n))
}

// maxPairsPerLoop is a quarter more than the average, but at least pairsBeforeSpreading. For example, with 40,000 pairs in four loops, it
// is 12,500. The margin keeps ordinary connects and disconnects from causing transfers between loops.
func (r *Relay) maxPairsPerLoop() int32 {
	return max(pairsBeforeSpreading, int32(r.livePairs.Load()*5/4/int64(len(r.loops))))
}

// chooseBelow returns the loop that should get more pairs, among the loops whose load is below loadLimit. That is the first such loop
// with fewer than pairsBeforeSpreading pairs, or else the loop with the fewest pairs. The result is nil if every loop is too busy or has
// reached maxPairsPerLoop.
func (r *Relay) chooseBelow(loadLimit int32) (best *loop) {
	fewest := r.maxPairsPerLoop()
	for _, l := range r.loops {
		switch n := l.pairCount.Load(); {
		case l.load.Load() >= loadLimit:
		case n < pairsBeforeSpreading:
			return l
		case n < fewest:
			best, fewest = l, n
		}
	}
	return best
}

// choose returns the loop for a new pair. If chooseBelow finds none, that is the least loaded loop below maxPairsPerLoop.
func (r *Relay) choose() *loop {
	if l := r.chooseBelow(busyLoad); l != nil {
		return l
	}
	least, maxPairs := r.loops[0], r.maxPairsPerLoop()
	for _, l := range r.loops {
		if l.pairCount.Load() < maxPairs && (least.pairCount.Load() >= maxPairs || l.load.Load() < least.load.Load()) {
			least = l
		}
	}
	return least
}

// chooseLoopForSetup returns the loop for the setup of a connection, and counts the setup there. In a reconnect storm, it spreads the
// setups evenly from the start. Otherwise handshakes would keep the first loop from accepting connections, which it does for all loops.
func (r *Relay) chooseLoopForSetup(storm bool) *loop {
	l := r.choose()
	if storm || l.setups.Load() >= setupsBeforeSpreading {
		for _, other := range r.loops {
			if other.setups.Load() < l.setups.Load() {
				l = other
			}
		}
	}
	l.setups.Add(1)
	return l
}

// chooseLoopAfterSetup returns the loop for a pair that was set up in l, which may be nil. With more than pairsBeforeSpreading
// pairs and setups, the pair stays in l. The pairs of a reconnect storm are then spread as evenly as their handshakes were.
func (r *Relay) chooseLoopAfterSetup(l *loop) *loop {
	if l == nil || r.Live()+r.budget.Starting() <= pairsBeforeSpreading {
		return r.choose()
	}
	return r.chooseOtherIfCrowded(l)
}

func (r *Relay) chooseOtherIfCrowded(l *loop) *loop {
	if l.pairCount.Load() < r.maxPairsPerLoop() {
		return l
	}
	return r.choose()
}

// shedByPairCount transfers idle pairs to a loop with spare capacity, if l exceeds maxPairsPerLoop. It is called once a tick.
func (l *loop) shedByPairCount() {
	r := l.relay
	n := l.pairCount.Load() - r.maxPairsPerLoop()
	if n <= 0 {
		return
	}
	to := r.chooseBelow(spareLoad)
	if to != nil && to != l {
		previousTick := l.now - 1
		l.transferSome(min(n, r.maxPairsPerLoop()-to.pairCount.Load()), to, previousTick)
	}
}

// returnPairsToFirstLoop moves the pairs of l once the first loop could easily carry all pairs of the relay. Otherwise a single burst
// would leave a few pairs spread over several loops, which costs more wake-ups. It is called once a tick.
func (l *loop) returnPairsToFirstLoop(elapsedTicks int64) {
	r := l.relay
	if l.index == 0 || l.pairCount.Load() == 0 || r.Live() > pairsBeforeSpreading || r.totalLoad() >= spareLoad {
		l.calmTicks = 0
		return
	}
	if l.calmTicks += elapsedTicks; l.calmTicks >= minCalmTicks {
		const evenIfActive = math.MaxInt64
		l.transferSome(maxShed, r.loops[0], evenIfActive)
	}
}

func (r *Relay) totalLoad() (sum int32) {
	for _, l := range r.loops {
		sum += l.load.Load()
	}
	return sum
}

// transferSome transfers up to n pairs to the loop to. It takes only pairs that were last active before the tick silentSince. Each call
// continues the search at the slot where the previous call stopped.
func (l *loop) transferSome(n int32, to *loop, silentSince int64) {
	n = min(n, maxShed)
	for left := min(len(l.pairs), maxCheapItemsPerTurn); left > 0 && n > 0; left-- { // A long search would stall the loop.
		l.lastTransferSlot = (l.lastTransferSlot + 1) % len(l.pairs)
		if p := l.pairs[l.lastTransferSlot]; p != nil && int64(p.lastActive()) < silentSince {
			l.transfer(p, to)
			n--
		}
	}
}

func (l *loop) transfer(p *loopPair, to *loop) {
	if p.inMoreToRead { // epoll will report the unread bytes to the other loop.
		p.inMoreToRead = false
		l.moreToRead = slices.DeleteFunc(l.moreToRead, func(q *loopPair) bool { return q == p })
	}
	l.remove(p)
	l.pairCount.Add(-1)
	to.pairCount.Add(1)
	to.post(message{pair: p, keepIdleTime: true})
}

func (l *loop) stats() LoopStats {
	return LoopStats{Pairs: int(l.pairCount.Load()), Busy: time.Duration(l.totalBusy.Load())}
}
