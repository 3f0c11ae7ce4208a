package relay

import (
	"slices"
	"time"
)

// The periodic work of an event [loop], which is due once a tick (100 ms). It includes the timeouts of pairs (relayed connections), and
// the sweep, a housekeeping pass over all pairs. Both are spread over several turns (iterations) of the loop. An idle loop skips ticks.

const (
	// sweepTicks is how many ticks [loop.sweep] takes to visit all pairs.
	sweepTicks = int(5 * time.Second / tick)
	// maxCatchUpTicks limits how many skipped ticks the sweep catches up on. A loop without connections can skip many more.
	maxCatchUpTicks = 2 * idleWakeTicks
)

// wakeTime returns when the loop needs a turn even without an event, or the zero time if it never does.
func (l *loop) wakeTime() time.Time {
	// Each tick publishes the loop's load, and returns unused memory to the budget. Ticks must continue until both have reached 0.
	upToDate := l.load.Load() == 0 && l.backlogMemory.Settled()
	if l.isEmpty() && upToDate {
		return time.Time{}
	}
	return l.relay.began.Add(time.Duration(l.nextDue()) * tick)
}

func (l *loop) isEmpty() bool {
	allSlotsFree := len(l.pairs) == len(l.free)
	return allSlotsFree && l.setups.Load() == 0 && len(l.idleCoroutines) == 0 && len(l.streams.groups) == 0
}

// nextDue returns the next tick at which something must be done. The sweep can wait for the next multiple of idleWakeTicks.
func (l *loop) nextDue() int64 {
	handshakesQueued := len(l.handshakes) > 0
	if handshakesQueued || l.load.Load() >= spareLoad || l.backlogMemory.Scarce() ||
		slices.ContainsFunc(l.streams.groups, (*loopGroup).needsTicks) {
		return l.now + 1
	}
	untilIdleWake := idleWakeTicks - l.now%idleWakeTicks
	pairTick, coroutineTick := l.wheel.next(untilIdleWake), l.coroutineWheel.next(untilIdleWake) // noDeadline if none is that near
	return earlier(l.now+untilIdleWake, earlier(pairTick, coroutineTick))
}

// beginTick starts the work of the current tick, and of any skipped ticks. continueTick does the rest, a part in each turn.
func (l *loop) beginTick() {
	elapsedTicks := l.now - l.lastTick
	l.wheelBehind = true
	l.sweepLeft = slotsToSweep(len(l.pairs), elapsedTicks)
	l.coroutineWheel.advance(l.now)
	l.backlogMemory.Settle()
	l.tickGroups(elapsedTicks)
	l.stopUnusedCoroutines()
	// The load is the busy share of the time, in thousandths. It excludes the setup of new connections, which is soon over, and so
	// should not move pairs to other loops.
	l.load.Store(int32(max(l.busy-l.setupTime, 0) * 1000 / (time.Duration(elapsedTicks) * tick)))
	l.totalBusy.Add(int64(l.busy))
	l.busy, l.setupTime, l.lastTick = 0, 0, l.now
	l.shedByLoad()
	l.shedByPairCount()
	l.returnPairsToFirstLoop(elapsedTicks)
}

// slotsToSweep returns how many entries of a table of n pairs or streams a sweep has to visit after elapsedTicks.
func slotsToSweep(n int, elapsedTicks int64) int {
	return min((n/sweepTicks+1)*int(min(elapsedTicks, maxCatchUpTicks)), n)
}

func (l *loop) hasTickWork() bool { return l.wheelBehind || len(l.overdue) > 0 || l.sweepLeft > 0 }

func (l *loop) continueTick() {
	if l.wheelBehind {
		l.wheelBehind = l.wheel.advanceSome(l.now, maxCheapItemsPerTurn)
	}
	l.endOverdue()
	l.sweep()
}

// endOverdue handles the next pairs whose timeout the timer wheel has reported. The wheel's callback cannot close them itself, because it
// must not call the wheel.
func (l *loop) endOverdue() {
	batch := takeFirst(&l.overdue, maxItemsPerTurn)
	for _, p := range batch {
		if l.isRelaying(p) { // Otherwise it has ended, or is scheduled again when a loop resumes relaying it.
			p.endIfDue()
		}
	}
	clear(batch)
}

// endIfDue handles the pair's timeout. It checks the deadline again, because bytes may have arrived since the timer fired.
func (p *loopPair) endIfDue() {
	l := p.owner()
	switch due := p.nextDeadline(); {
	case due == noDeadline:
	case l.now < due:
		l.wheel.schedule(p, due)
	case p.lingerUntil != 0 && l.now >= int64(p.lingerUntil):
		p.finish()
	case p.pendingClose != nil && l.now >= p.pendingClose.deadline:
		p.handleGracefulDeadline()
	default:
		p.setReason(IdleTimeout, nil)
		p.abort()
	}
}

// sweep visits the next batch of pairs. Among other things, it sets postponed TCP keepalive options and frees idle TLS ciphers.
func (l *loop) sweep() {
	if l.sweepLeft == 0 {
		return
	}
	cipherLifetime := l.relay.cipherLifetime()
	for range min(l.sweepLeft, maxItemsPerTurn) {
		l.sweepLeft--
		l.lastSwept = (l.lastSwept + 1) % len(l.pairs)
		if p := l.pairs[l.lastSwept]; p != nil {
			l.applyPostponedKeepAlive(p)
			p.releaseCiphers(cipherLifetime)
			p.watchWindow() // checks for a client that accepts no data
			if !l.backlogMemory.Scarce() {
				p.resumeThrottled()
			}
		}
	}
}
