package relay

import (
	"math"
	"sync"
)

// slots times tick is the range of the wheel, 102 s. Later times are checked once on the way.
const slots = 1024

// wheel is a coarse timer wheel: one ticker for all pairs instead of a timer for each. A pair is filed under the
// first time at which it could be due. If it was active meanwhile it is filed again, so activity itself costs
// nothing.
type wheel[P timed[P]] struct {
	mu   sync.Mutex
	now  int64
	done int64    // the latest tick whose elements have all been checked
	slot [slots]P // heads of doubly linked lists
}

// timed is an element of a wheel; its zero value means none.
type timed[P any] interface {
	comparable
	timer() *timer[P]
	// check is called when an element may be due, with the current tick. It returns the tick of the next check, or 0
	// for none. It must not call the wheel.
	check(now int64) (again int64)
}

// timer is the state of an element. Only the wheel uses it.
type timer[P any] struct {
	next, prev   P
	slot         int32
	filed, ended bool
}

// put schedules a check of p at a tick, or earlier if that is distant.
func (w *wheel[P]) put(p P, at int64) {
	w.mu.Lock()
	w.link(p, at)
	w.mu.Unlock()
}

func (w *wheel[P]) link(p P, at int64) {
	t := p.timer()
	if t.ended {
		return
	}
	w.unlink(p)
	at = max(min(at, w.done+slots-1), w.now+1)
	if isDistant := at > w.now+2*beatTicks; isDistant {
		// Most distant times never come due, because their pair is active before. So they are checked early, when a loop wakes anyway.
		at -= at % beatTicks
	}
	t.slot = int32(at % slots)
	t.filed = true
	var none P
	head := w.slot[t.slot]
	t.next, t.prev = head, none
	if head != none {
		head.timer().prev = p
	}
	w.slot[t.slot] = p
}

func (w *wheel[P]) unlink(p P) {
	t := p.timer()
	if !t.filed {
		return
	}
	var none P
	if t.prev != none {
		t.prev.timer().next = t.next
	} else {
		w.slot[t.slot] = t.next
	}
	if t.next != none {
		t.next.timer().prev = t.prev
	}
	t.next, t.prev, t.filed = none, none, false
}

// take removes p from the wheel; it may be put on another.
func (w *wheel[P]) take(p P) {
	w.mu.Lock()
	w.unlink(p)
	w.mu.Unlock()
}

// remove removes p from the wheel for good.
func (w *wheel[P]) remove(p P) {
	w.mu.Lock()
	w.unlink(p)
	p.timer().ended = true
	w.mu.Unlock()
}

// next returns the first tick at which an element is to be checked, or 0 if there is none within n ticks.
func (w *wheel[P]) next(n int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var none P
	for at := w.done + 1; at <= w.done+n; at++ {
		if w.slot[at%slots] != none {
			return at
		}
	}
	return 0
}

// advance moves the wheel to tick now, and checks the elements that are due.
func (w *wheel[P]) advance(now int64) { w.advanceSome(now, math.MaxInt) }

// advanceSome is like advance, but checks at most n elements. It reports whether more are due.
func (w *wheel[P]) advanceSome(now int64, n int) (more bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var none P
	w.now = now
	// After a long pause one slot is left out, so that the elements have one to go to. It is that of the next tick.
	for w.done = max(w.done, now-slots+1); w.done < now; w.done++ {
		for head := &w.slot[(w.done+1)%slots]; *head != none; n-- {
			if n == 0 {
				return true
			}
			p := *head
			w.unlink(p)
			if again := p.check(now); again > 0 {
				w.link(p, again)
			}
		}
	}
	return false
}
