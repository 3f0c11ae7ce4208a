package relay

import (
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// stallAfter is how long a turn (one iteration) of an event loop may take. A turn is a few milliseconds of work at most, so a loop that
// needs longer is stuck, and all its connections with it.
const stallAfter = time.Second

// watchdog checks the loops from another goroutine.
type watchdog struct {
	relay    *Relay
	reported []int64 // by loop: the start time of the last turn that was reported
}

// check calls OnStall once for each stuck turn. The result is the delay until the next check, which is longer while all loops are idle.
func (w *watchdog) check() (nextCheck time.Duration) {
	if w.reported == nil {
		w.reported = make([]int64, len(w.relay.loops))
	}
	nextCheck = beat.Until(stallAfter) // the next full second, when other timers wake the process too
	if w.relay.totalLoad() == 0 {
		nextCheck = beat.Until(beat.IdleInterval)
	}
	for i, l := range w.relay.loops {
		since, d := l.currentTurn()
		if since == 0 || since == w.reported[i] {
			continue
		}
		if d < stallAfter {
			nextCheck = min(nextCheck, stallAfter-d)
			continue
		}
		w.reported[i] = since
		if f := w.relay.options.OnStall; f != nil {
			f(i, d)
		}
	}
	return nextCheck
}

// stuck returns how long a loop has been in its turn if that is too long, else zero.
func (*Relay) stuck(l *loop) time.Duration {
	if _, d := l.currentTurn(); d >= stallAfter {
		return d
	}
	return 0
}

// currentTurn returns when the loop's turn began, in nanoseconds since relay.began, and how long it has lasted. Both are zero while the
// loop waits.
func (l *loop) currentTurn() (since int64, lasted time.Duration) {
	if since = l.workingSince.Load(); since == 0 {
		return 0, 0
	}
	return since, time.Since(l.relay.began) - time.Duration(since)
}
