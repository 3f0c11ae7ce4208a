package relay

import "time"

// What a loop does once a tick. The parts that grow with the number of pairs are spread over as many turns as they need.

// sweepTicks is how many ticks it takes to check all pairs.
const sweepTicks = int(5 * time.Second / tick)

func (l *loop) beginTick() {
	l.wheelBehind = true
	l.unswept = len(l.pairs)/sweepTicks + 1
	l.deadlines.advance(l.now)
	l.backlogs.Settle()
	l.tickGroups()
	l.stopIdle()
	l.load.Store(int32(l.busy * 1000 / (time.Duration(l.now-l.lastTick) * tick)))
	l.worked.Add(int64(l.busy))
	l.busy, l.lastTick = 0, l.now
	l.shed()
	l.regather()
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

// sweep checks the next of the loop's pairs for idle ones, and for clients that accept no data.
func (l *loop) sweep() {
	for range min(l.unswept, perTurn) {
		l.unswept--
		if l.swept++; l.swept >= len(l.pairs) {
			l.swept, l.unswept = -1, 0
			return
		}
		if p := l.pairs[l.swept]; p != nil {
			p.dropIdleKeys()
			p.watchWindow()
			if !l.backlogs.Scarce() {
				p.resumeThrottled()
			}
		}
	}
}
