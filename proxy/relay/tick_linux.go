package relay

import (
	"slices"
	"time"
)

// What a loop does once a tick. The parts that grow with the number of pairs are spread over as many turns as they need.

const (
	// sweepTicks is how many ticks it takes to check all pairs.
	sweepTicks = int(5 * time.Second / tick)
	// maxIdleTicks is more ticks than an idle loop with pairs ever skips.
	maxIdleTicks = 2 * beatTicks
)

// wakeTime returns when the loop needs a turn even without an event, or the zero time if it never does.
func (l *loop) wakeTime() time.Time {
	upToDate := l.load.Load() == 0 && l.backlogs.Settled() // Others see neither past load nor past charges.
	if l.isEmpty() && upToDate {
		return time.Time{}
	}
	return l.relay.began.Add(time.Duration(l.nextDue()) * tick)
}

func (l *loop) isEmpty() bool {
	return len(l.pairs) == len(l.free) && l.running.Load() == 0 && len(l.idle) == 0 && len(l.streams.groups) == 0
}

// nextDue returns the next tick at which something must be done. The sweep can wait for the next beat.
func (l *loop) nextDue() int64 {
	setupsNeedTicks := len(l.handshakes) > 0
	if setupsNeedTicks || l.load.Load() >= spareLoad || l.backlogs.Scarce() || slices.ContainsFunc(l.streams.groups, (*loopGroup).needsTicks) {
		return l.now + 1
	}
	untilBeat := beatTicks - l.now%beatTicks
	return earlier(l.now+untilBeat, earlier(l.wheel.next(untilBeat), l.deadlines.next(untilBeat)))
}

// beginTick also makes up for the ticks that a loop without work has left out.
func (l *loop) beginTick() {
	ticks := l.now - l.lastTick
	l.wheelBehind = true
	l.unswept = sweepShare(len(l.pairs), ticks)
	l.deadlines.advance(l.now)
	l.backlogs.Settle()
	l.tickGroups(ticks)
	l.stopUnused()
	// Setups do not count as load. They give way to the pairs and are soon over, but pairs that were spread because of them would stay so.
	l.load.Store(int32(max(l.busy-l.settingUp, 0) * 1000 / (time.Duration(ticks) * tick)))
	l.worked.Add(int64(l.busy))
	l.busy, l.settingUp, l.lastTick = 0, 0, l.now
	l.shedWork()
	l.shedSurplus()
	l.regather(ticks)
}

// sweepShare returns how many of n slots are to be checked after some ticks.
func sweepShare(n int, ticks int64) int {
	return min((n/sweepTicks+1)*int(min(ticks, maxIdleTicks)), n)
}

func (l *loop) tickContinues() bool { return l.wheelBehind || len(l.over) > 0 || l.unswept > 0 }

func (l *loop) continueTick() {
	if l.wheelBehind {
		l.wheelBehind = l.wheel.advanceSome(l.now, cheapPerTurn)
	}
	l.endOverdue()
	l.sweep()
}

// endOverdue closes the next pairs that the wheel found, because the wheel must not be called while it advances.
func (l *loop) endOverdue() {
	turn := takeFirst(&l.over, perTurn)
	for _, p := range turn {
		if l.carries(p) { // Otherwise it has ended, or gets onto a wheel when it is carried again.
			p.endIfDue()
		}
	}
	clear(turn)
}

// endIfDue checks the times again, because bytes may have come since the wheel found the pair.
func (p *loopPair) endIfDue() {
	l := p.at()
	switch due := p.next(); {
	case due == 0:
	case l.now < due:
		l.wheel.put(p, due)
	case p.linger != 0 && l.now >= int64(p.linger):
		p.finish()
	case p.closing != nil && l.now >= p.closing.deadline:
		p.checkDeadline()
	default:
		p.setReason(IdleTimeout, nil)
		p.abort()
	}
}

// sweep checks the next of the loop's pairs for postponed probes, for idle ones, and for clients that accept no data.
func (l *loop) sweep() {
	if l.unswept == 0 {
		return
	}
	cipherLifetime := l.relay.cipherLifetime()
	for range min(l.unswept, perTurn) {
		l.unswept--
		l.swept = (l.swept + 1) % len(l.pairs)
		if p := l.pairs[l.swept]; p != nil {
			l.startProbes(p)
			p.releaseCiphers(cipherLifetime)
			p.watchWindow()
			if !l.backlogs.Scarce() {
				p.resumeThrottled()
			}
		}
	}
}
