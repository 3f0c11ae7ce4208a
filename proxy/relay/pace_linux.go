package relay

import (
	"sync"
	"sync/atomic"
	"time"
)

// This file chooses the way of waiting for events that costs an event loop the least CPU time. A loop can wait in Go's netpoller, or
// "directly", in a raw epoll_wait during which it keeps its processor (P). See poller_linux.go.
//
// Direct waits are cheapest while sysmon, the Go runtime's monitor thread, sleeps. Any timer or ordinary system call wakes sysmon.
// It then keeps interrupting direct waits, and sleeps again only when it finds all processors idle. So after an interruption the loops back
// off: they wait in the netpoller for a moment, which leaves their processors idle.
//
// A backoff can fail, because Go does not promise that sysmon then sleeps, and other goroutines can keep it awake. After several failures,
// backoffs are suspended for a while, and only busy loops wait directly.

// These thresholds measure how busy a loop is, in turns (iterations) per tick (100 ms).
const (
	minDirectTurns    = 15  // With fewer turns, too many direct waits would end without an event.
	busyTurns         = 50  // From this rate on, direct waits are cheaper even if sysmon stays awake.
	alwaysDirectTurns = 600 // From this rate on, a backoff would cost more than the interruptions.
)

const (
	backoffTime = 25 * time.Millisecond // sysmon looks at the processors every 10 ms.
	// A backoff has failed if the next interruption comes less than minUninterrupted after its end.
	minUninterrupted = 30 * time.Millisecond
	// After maxFailedBackoffs in a row, there are no backoffs for backoffSuspension.
	maxFailedBackoffs = 10
	backoffSuspension = 10 * time.Second
)

// turnRate counts the turns of a loop.
type turnRate struct {
	tick     int64
	current  int // The turns in that tick.
	previous int // The turns in the tick before it.
}

// countTurn counts a turn at a tick. It returns the turns in that tick or in the previous tick, whichever had more.
func (r *turnRate) countTurn(now int64) (turns int) {
	switch now {
	case r.tick:
	case r.tick + 1:
		*r = turnRate{tick: now, previous: r.current}
	default:
		*r = turnRate{tick: now}
	}
	r.current++
	return max(r.current, r.previous)
}

// waitBackoff schedules the backoffs, for all loops of a relay together. Its times are durations since the relay began.
type waitBackoff struct {
	until          atomic.Int64 // The end of the latest backoff.
	suspendedUntil atomic.Int64

	mu       sync.Mutex
	failures int // The failed backoffs in a row.
}

// waitsDirectly reports whether a loop with this number of turns per tick should wait directly.
func (b *waitBackoff) waitsDirectly(turns int, now time.Duration) bool {
	if turns >= alwaysDirectTurns {
		return true
	}
	if b.suspended(now) {
		return turns >= busyTurns
	}
	return turns >= minDirectTurns && !b.backingOff(now)
}

// interrupted begins a backoff, because the runtime has interrupted a direct wait.
func (b *waitBackoff) interrupted(now time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.suspended(now) || b.backingOff(now) {
		return
	}
	b.failures++
	if uninterrupted := now - time.Duration(b.until.Load()); uninterrupted >= minUninterrupted {
		b.failures = 0
	}
	if b.failures >= maxFailedBackoffs {
		b.suspendedUntil.Store(int64(now + backoffSuspension))
		return
	}
	b.until.Store(int64(now + backoffTime))
}

func (b *waitBackoff) backingOff(now time.Duration) bool { return int64(now) < b.until.Load() }

func (b *waitBackoff) suspended(now time.Duration) bool { return int64(now) < b.suspendedUntil.Load() }
