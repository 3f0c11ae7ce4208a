package grpcrelay

import (
	"time"

	"google.golang.org/grpc/codes"
)

// wheel is a timer wheel for the deadlines and timers of calls. Each slot covers one wheelTick. A time beyond the wheel's range goes into
// the farthest slot, and is rescheduled when that slot is due.
type wheel struct {
	tick int64             // the last tick that was handled
	slot [wheelSlots]*Call // doubly linked lists
}

// timer is a call's entry in the list of a slot.
type timer struct {
	next, prev *Call
	slot       int32
	scheduled  bool
}

const (
	wheelSlots = 1024 // ten seconds
	wheelTick  = int64(10 * time.Millisecond)
)

// put schedules c for the time at, in nanoseconds.
func (w *wheel) put(c *Call, at int64) {
	w.remove(c)
	tick := min(max((at+wheelTick-1)/wheelTick, w.tick+1), w.tick+wheelSlots-1)
	t := &c.timer
	t.slot, t.scheduled = int32(tick%wheelSlots), true
	head := w.slot[t.slot]
	if t.next = head; head != nil {
		head.timer.prev = c
	}
	w.slot[t.slot] = c
}

func (w *wheel) remove(c *Call) {
	t := &c.timer
	if !t.scheduled {
		return
	}
	if t.prev != nil {
		t.prev.timer.next = t.next
	} else {
		w.slot[t.slot] = t.next
	}
	if t.next != nil {
		t.next.timer.prev = t.prev
	}
	*t = timer{}
}

// advance handles the calls that are due. It unlinks one at a time, because handling a call may end other calls.
func (w *wheel) advance(now int64) {
	to := now / wheelTick
	for from := max(w.tick+1, to-wheelSlots+1); from <= to; from++ {
		w.tick = from
		for c := w.slot[from%wheelSlots]; c != nil; c = w.slot[from%wheelSlots] {
			w.remove(c)
			c.handleTimer(now)
		}
	}
	w.tick = max(w.tick, to)
}

// schedule puts the call on the wheel for its deadline or its timer, whichever is earlier.
func (c *Call) schedule() {
	at := c.deadline
	if at == 0 || c.timerAt != 0 && c.timerAt < at {
		at = c.timerAt
	}
	if at == 0 {
		c.group.wheel.remove(c)
		return
	}
	c.group.wheel.put(c, at)
}

// handleTimer handles the call's deadline or the handler's timer if it is due, and otherwise reschedules the call.
func (c *Call) handleTimer(now int64) {
	if c.ended { // The response is complete, and deadline limits how long the client may still send; see awaitLateData.
		if now < c.deadline {
			c.group.wheel.put(c, c.deadline)
		} else if c.client != nil {
			c.client.endUnfinishedRequest(c)
		}
		return
	}
	if c.deadline != 0 && now >= c.deadline {
		c.expire()
		return
	}
	if c.timerAt != 0 && now >= c.timerAt {
		c.timerAt = 0
		if c.client != nil {
			c.group.o.Handler.TimerExpired(c)
		}
	}
	if !c.ended {
		c.schedule()
	}
}

// expire ends a call at its deadline.
func (c *Call) expire() {
	c.expired = true
	s := status{codes.DeadlineExceeded, "the deadline of the call has passed"}
	c.cancelForwards(s)
	if c.headersSent && !c.ended {
		c.abort(s)
		return
	}
	if handlerMayRespond := c.client != nil && c.dispatched && !c.answered && !c.ended; handlerMayRespond {
		c.group.o.Handler.DeadlineExceeded(c)
	}
	if !c.ended && !c.answered {
		c.respondWithStatus(s, nil)
	} else if !c.ended && c.headersSent {
		c.deadline = c.group.now() + int64(time.Second) // The client gets a second to read the handler's response.
		c.schedule()
	}
}
