package relay

import "time"

// stallAfter is how long a turn of a loop may take. A turn is a few milliseconds of work at most, so a loop that
// needs longer is stuck, and all its pairs with it.
const stallAfter = time.Second

// watchdog checks the loops from another goroutine.
type watchdog struct {
	relay    *Relay
	reported []int64 // by loop: the last turn that was reported
}

// check reports the loops that have got stuck. It returns the time after which the next one can be stuck. Checking more often would cost an
// idle edge CPU time.
func (w *watchdog) check() (again time.Duration) {
	if w.reported == nil {
		w.reported = make([]int64, len(w.relay.loops))
	}
	again = stallAfter
	for i, l := range w.relay.loops {
		since := l.workingSince.Load()
		if since == 0 || since == w.reported[i] {
			continue
		}
		d := time.Since(w.relay.began) - time.Duration(since)
		if d < stallAfter {
			again = min(again, stallAfter-d)
			continue
		}
		w.reported[i] = since
		if f := w.relay.options.OnStall; f != nil {
			f(i, d)
		}
	}
	return again
}

// stuck returns how long a loop has been in its turn if that is too long, else zero.
func (r *Relay) stuck(l *loop) time.Duration {
	since := l.workingSince.Load()
	if since == 0 {
		return 0
	}
	if d := time.Since(r.began) - time.Duration(since); d >= stallAfter {
		return d
	}
	return 0
}
