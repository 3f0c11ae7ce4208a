package grpcrelay

import (
	"time"

	"google.golang.org/grpc/codes"
)

// wheel is a timer wheel for the deadlines of calls, and for the timers that the [Handler] sets. Each slot covers one wheelTick. A time
// beyond the wheel's range goes into the farthest slot, and is rescheduled when that slot is due.
type wheel struct {
	tick int64             // the last tick that was handled
	slot [wheelSlots]*Call // doubly linked lists
}

type wheelEntry struct {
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
	t := &c.wheelEntry
	t.slot, t.scheduled = int32(tick%wheelSlots), true
	head := w.slot[t.slot]
	if t.next = head; head != nil {
		head.wheelEntry.prev = c
	}
	w.slot[t.slot] = c
}

func (w *wheel) remove(c *Call) {
	t := &c.wheelEntry
	if !t.scheduled {
		return
	}
	if t.prev != nil {
		t.prev.wheelEntry.next = t.next
	} else {
		w.slot[t.slot] = t.next
	}
	if t.next != nil {
		t.next.wheelEntry.prev = t.prev
	}
	*t = wheelEntry{}
}

// advance handles the calls that are due. It unlinks one at a time, because handling a call may end other calls.
func (w *wheel) advance(now int64) {
	to := now / wheelTick
	for from := max(w.tick+1, to-wheelSlots+1); from <= to; from++ {
		w.tick = from
		for c := w.slot[from%wheelSlots]; c != nil; c = w.slot[from%wheelSlots] {
			w.remove(c)
			c.handleDue(now)
		}
	}
	w.tick = max(w.tick, to)
}

// schedule puts the call on the wheel for its deadline or the handler's timer, whichever is earlier.
func (c *Call) schedule() {
	at := c.deadline
	if at == 0 || c.handlerTimerAt != 0 && c.handlerTimerAt < at {
		at = c.handlerTimerAt
	}
	if at == 0 {
		c.group.wheel.remove(c)
		return
	}
	c.group.wheel.put(c, at)
}

// handleDue handles the call's deadline or the handler's timer if it is due, and otherwise reschedules the call.
func (c *Call) handleDue(now int64) {
	if c.ended { // The response is complete, and awaitLateData has set c.deadline anew, for the rest of the request.
		if now < c.deadline {
			c.group.wheel.put(c, c.deadline)
		} else if !c.isOwnCall() {
			c.client.endUnfinishedRequest(c)
		}
		return
	}
	if c.deadline != 0 && now >= c.deadline {
		c.expire()
		return
	}
	if c.handlerTimerAt != 0 && now >= c.handlerTimerAt {
		c.handlerTimerAt = 0
		if !c.isOwnCall() {
			c.group.options.Handler.TimerExpired(c)
		}
	}
	if !c.ended {
		c.schedule()
	}
}

// expire ends a call at its deadline.
func (c *Call) expire() {
	c.deadlinePassed = true
	s := status{codes.DeadlineExceeded, "the deadline of the call has passed"}
	c.cancelForwards(s)
	if responseUnfinished := c.headersSent && !c.ended; responseUnfinished {
		c.abort(s)
		return
	}
	if handlerMayRespond := !c.isOwnCall() && c.dispatched && !c.statusDecided && !c.ended; handlerMayRespond {
		c.group.options.Handler.DeadlineExceeded(c)
	}
	if stillNoResponse := !c.ended && !c.statusDecided; stillNoResponse {
		c.respondWithStatus(s)
	} else if sendingHandlerResponse := !c.ended && c.headersSent; sendingHandlerResponse {
		c.deadline = c.group.now() + int64(time.Second) // A new deadline, for the client to read the response.
		c.schedule()
	}
}
