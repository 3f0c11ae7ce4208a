package relay

import (
	"math"
	"sync"
)

// wheelSlots gives the wheel a range of 102 s, with one slot for each tick of 100 ms. Deadlines beyond that range are checked early, and
// scheduled again.
const wheelSlots = 1024

// wheel is a coarse timer wheel, which replaces a timer for each connection. An element is scheduled for the earliest tick at which it
// could time out. If it has been active meanwhile, its check schedules it again, so activity itself costs nothing.
type wheel[P timed[P]] struct {
	mu           sync.Mutex
	now          int64
	checkedUntil int64         // the latest tick whose elements have all been checked
	slot         [wheelSlots]P // heads of doubly linked lists
}

// timed is an element of a wheel; its zero value means none.
type timed[P any] interface {
	comparable
	timer() *timer[P]
	// check is called when an element may be due, with the current tick. It returns the tick of the next check, or 0
	// for none. It must not call the wheel.
	check(now int64) (nextCheck int64)
}

// timer is the state of an element. Only the wheel uses it.
type timer[P any] struct {
	next, prev      P
	slot            int32
	linked, removed bool // A linked element is in a slot's list. A removed element is never scheduled again.
}

// schedule sets the tick at which p is checked, replacing any previous one. If that tick is distant, the check may come earlier.
func (w *wheel[P]) schedule(p P, at int64) {
	w.mu.Lock()
	w.link(p, at)
	w.mu.Unlock()
}

func (w *wheel[P]) link(p P, at int64) {
	t := p.timer()
	if t.removed {
		return
	}
	w.unlink(p)
	at = max(min(at, w.checkedUntil+wheelSlots-1), w.now+1)
	if isDistant := at > w.now+2*idleWakeTicks; isDistant {
		// Activity usually postpones a distant deadline, so it is not worth a wake-up. Round down to a tick at which the loop wakes anyway.
		at -= at % idleWakeTicks
	}
	t.slot = int32(at % wheelSlots)
	t.linked = true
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
	if !t.linked {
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
	t.next, t.prev, t.linked = none, none, false
}

// unschedule removes p from the wheel; it may then be scheduled on another wheel.
func (w *wheel[P]) unschedule(p P) {
	w.mu.Lock()
	w.unlink(p)
	w.mu.Unlock()
}

// remove removes p from the wheel for good.
func (w *wheel[P]) remove(p P) {
	w.mu.Lock()
	w.unlink(p)
	p.timer().removed = true
	w.mu.Unlock()
}

// next returns the first tick at which an element is to be checked, or 0 if there is none within n ticks.
func (w *wheel[P]) next(n int64) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var none P
	for at := w.checkedUntil + 1; at <= w.checkedUntil+n; at++ {
		if w.slot[at%wheelSlots] != none {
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
	// After a pause longer than the wheel's range, go around only once. The +1 skips the next tick's slot, which takes rescheduled elements.
	for w.checkedUntil = max(w.checkedUntil, now-wheelSlots+1); w.checkedUntil < now; w.checkedUntil++ {
		for head := &w.slot[(w.checkedUntil+1)%wheelSlots]; *head != none; n-- {
			if n == 0 {
				return true
			}
			p := *head
			w.unlink(p)
			if nextCheck := p.check(now); nextCheck > 0 {
				w.link(p, nextCheck)
			}
		}
	}
	return false
}
