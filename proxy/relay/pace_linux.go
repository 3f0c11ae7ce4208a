package relay

import (
	"sync"
	"sync/atomic"
	"time"
)

// This file decides whether a loop waits directly or in the netpoller; see [poller].
//
// Direct waits are the cheapest while Go's monitor thread sleeps. A timer or an ordinary system call anywhere in the process wakes that
// thread, and it falls asleep again only when it finds all processors idle. So when it has interrupted a direct wait, the loops *rest*: they
// wait in the netpoller for a moment.
//
// Go does not promise that the monitor thread then sleeps, and other goroutines can keep it awake. After several rests in vain, the loops
// therefore do without rests for a while, and only those with at least busyTurns wait directly.

// The thresholds are turns in a tick (100 ms).
const (
	livelyTurns   = 15  // With fewer turns, too many direct waits would end without an event.
	busyTurns     = 50  // With so many turns, direct waits are cheaper even if the monitor thread stays awake.
	restlessTurns = 600 // A loop with so many turns never rests, because a rest would cost more than the interruptions.
)

const (
	restFor = 25 * time.Millisecond // The monitor thread looks at the processors every 10 ms.
	// A rest was in vain if the next interruption comes less than minPeace after its end.
	minPeace = 30 * time.Millisecond
	// After maxInVain such rests in a row, there are no rests for suspendRests.
	maxInVain    = 10
	suspendRests = 10 * time.Second
)

// pace counts the turns of a loop.
type pace struct {
	tick     int64
	current  int // The turns in that tick.
	previous int // The turns in the tick before it.
}

// countTurn counts a turn at a tick. It returns the turns in that tick or in the previous tick, whichever had more.
func (p *pace) countTurn(now int64) (turns int) {
	switch now {
	case p.tick:
	case p.tick + 1:
		*p = pace{tick: now, previous: p.current}
	default:
		*p = pace{tick: now}
	}
	p.current++
	return max(p.current, p.previous)
}

// rests is the schedule of rests that all loops of a relay share. Its times are durations since the relay began.
type rests struct {
	until          atomic.Int64 // The end of the latest rest.
	suspendedUntil atomic.Int64

	mu     sync.Mutex
	inVain int // The rests in a row that were in vain.
}

// waitsDirectly reports whether a loop with so many turns in a tick should wait directly.
func (r *rests) waitsDirectly(turns int, now time.Duration) bool {
	if turns >= restlessTurns {
		return true
	}
	if r.suspended(now) {
		return turns >= busyTurns
	}
	return turns >= livelyTurns && !r.resting(now)
}

// interrupted begins a rest, because the runtime has interrupted a direct wait.
func (r *rests) interrupted(now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.suspended(now) || r.resting(now) {
		return
	}
	r.inVain++
	if peace := now - time.Duration(r.until.Load()); peace >= minPeace {
		r.inVain = 0
	}
	if r.inVain >= maxInVain {
		r.suspendedUntil.Store(int64(now + suspendRests))
		return
	}
	r.until.Store(int64(now + restFor))
}

func (r *rests) resting(now time.Duration) bool { return int64(now) < r.until.Load() }

func (r *rests) suspended(now time.Duration) bool { return int64(now) < r.suspendedUntil.Load() }
