package relay

import (
	"context"
	"fmt"
	"iter"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// coroutine runs the setup of a connection in an event [loop]. The setup is the blocking code that precedes relaying, such as the TLS
// handshake; see [Relay.Go]. Wherever the setup has to wait, the coroutine yields to the loop.
//
// It is built on iter.Pull, so it needs neither Go's scheduler nor the netpoller. Coroutines are reused, with the stacks they have grown.
type coroutine struct {
	loop  *loop
	next  func() (struct{}, bool)
	yield func(struct{}) bool
	stop  func()

	conn      *Conn // the connection that it sets up
	run       func()
	hasTurnIn *handshakeQueue // set while it has that queue's turn for a TLS handshake, until it next yields

	timerEntry    timer[*coroutine]
	deadline      int64 // tick (100 ms) at which the current wait times out, or noDeadline
	idleSince     int64 // tick at which its last setup ended
	queued        bool  // in loop.runnable
	aborted       bool
	goroutineDone bool // see runInGoroutine

	received  int64 // bytes read from conn
	uncharged bool  // input is dropped or passed on now, and so not charged to the budget

	waitTimes Waits
	readyAt   time.Time // when it last became runnable
}

const (
	// Connected clients have priority over new ones. So in each iteration of the loop, coroutines get half as much time as the other work
	// has taken, within these bounds. A running coroutine is not interrupted. A full TLS handshake takes 0.2 ms, or 1 ms with RSA.
	minCoroutineShare = 100 * time.Microsecond
	maxCoroutineShare = 2 * time.Millisecond
	// How many coroutines a loop keeps for reuse, and for how long.
	maxIdleCoroutines  = 64
	idleCoroutineTicks = idleWakeTicks
)

// abortSetup ends the waits of c's setup. A setup that is still queued for its TLS handshake may have no coroutine yet.
func (l *loop) abortSetup(c *Conn) {
	c.socket.aborted = true
	if w := c.socket.queuedHandshake; w != nil {
		w.resume()
	}
	if co := c.socket.coroutine; co != nil {
		co.aborted = true
		co.makeRunnable()
	}
}

// goroutineDone resumes the coroutine of c after runInGoroutine.
func (l *loop) goroutineDone(c *Conn) {
	co := c.socket.coroutine
	co.goroutineDone = true
	co.makeRunnable()
}

func (l *loop) startCoroutine(c *Conn, f func()) {
	var co *coroutine
	if n := len(l.idleCoroutines); n > 0 {
		co = l.idleCoroutines[n-1]
		l.idleCoroutines = l.idleCoroutines[:n-1]
	} else {
		co = &coroutine{loop: l}
		co.next, co.stop = iter.Pull(co.body)
	}
	co.conn, co.run, co.aborted, co.waitTimes = c, f, c.socket.aborted, Waits{}
	c.socket.coroutine = co
	l.coroutines++
	co.makeRunnable()
}

func (co *coroutine) body(yield func(struct{}) bool) {
	defer func() {
		if p := recover(); p != nil { // iter.Pull would lose the stack trace
			panic(fmt.Sprintf("%v\n\nin a coroutine:\n%s", p, debug.Stack()))
		}
	}()
	co.yield = yield
	for {
		co.run()
		co.end()
		if !yield(struct{}{}) {
			return
		}
	}
}

// end releases the budget that the finished setup has used, and makes the coroutine available for another connection.
func (co *coroutine) end() {
	l := co.loop
	co.conn.socket.coroutine = nil
	co.conn, co.run, co.aborted, co.deadline = nil, nil, false, noDeadline
	if cost := setupCost(co.received); cost > 0 {
		l.relay.budget.Release(budget.Connection, budget.Amount{Memory: cost})
	}
	co.received, co.uncharged = 0, false
	l.coroutines--
	l.setups.Add(-1)               // also counts setups that have no coroutine yet
	l.relay.budget.AddStarting(-1) // Relay.Go has incremented this and relay.active
	co.idleSince = l.now
	l.idleCoroutines = append(l.idleCoroutines, co)
	l.relay.active.Done()
}

// setupCost returns the memory to charge for the bytes that a client has sent during its setup. A ClientHello, a CONNECT or an HTTP head is
// collected in a buffer that grows by doubling, hence the factor 2. ConnectionMemory was already charged when the client was accepted.
func setupCost(received int64) int64 { return max(2*received-budget.ConnectionMemory, 0) }

// chargeMemoryFor charges the budget for n more bytes from the client, and reports whether they fit.
func (co *coroutine) chargeMemoryFor(n int) bool {
	b, more := co.loop.relay.budget, setupCost(co.received+int64(n))-setupCost(co.received)
	if more > 0 && !b.Take(budget.Connection, budget.Amount{Memory: more}) {
		b.CountRefusal(budget.Connection)
		return false
	}
	co.received += int64(n)
	return true
}

func (co *coroutine) hasSetup() bool { return co.run != nil }

func (co *coroutine) makeRunnable() {
	if !co.queued {
		co.queued, co.readyAt = true, co.loop.wokeAt
		co.loop.runnable = append(co.loop.runnable, co)
	}
}

// runCoroutines resumes coroutines until their share of this iteration's time is used up.
func (l *loop) runCoroutines() {
	l.giveHandshakeTurns()
	if len(l.runnable) == 0 {
		return
	}
	began := time.Now()
	share, took := min(max(began.Sub(l.wokeAt)/2, minCoroutineShare), maxCoroutineShare), time.Duration(0)
	resumed := 0
	for ; resumed < len(l.runnable) && took <= share; took = time.Since(began) {
		co := l.runnable[resumed]
		resumed++
		co.queued = false
		co.next()
		co.endHandshakeTurn()
		l.giveHandshakeTurns()
	}
	l.runnable = slices.Delete(l.runnable, 0, resumed) // This keeps the memory, which the next connections need.
	l.setupTime += took
	for len(l.idleCoroutines) > maxIdleCoroutines {
		l.stopOldestIdle()
	}
}

func (l *loop) stopUnusedCoroutines() {
	for len(l.idleCoroutines) > 0 && l.now-l.idleCoroutines[0].idleSince >= idleCoroutineTicks {
		l.stopOldestIdle()
	}
}

func (l *loop) stopOldestIdle() {
	l.idleCoroutines[0].stop()
	l.idleCoroutines = slices.Delete(l.idleCoroutines, 0, 1)
}

func (co *coroutine) timer() *timer[*coroutine] { return &co.timerEntry }

// check is the timer wheel's callback. It resumes a coroutine whose wait has timed out.
func (co *coroutine) check(now int64) (nextCheck int64) {
	if co.deadline != noDeadline && now >= co.deadline {
		co.makeRunnable()
		return noDeadline
	}
	return co.deadline
}

// wait yields until anything resumes the coroutine, so the caller has to check its own condition. deadline is a tick or noDeadline.
func (co *coroutine) wait(deadline int64) error {
	if err := co.abortOrTimeout(deadline); err != nil {
		return err
	}
	if co.deadline = deadline; deadline != noDeadline {
		co.loop.coroutineWheel.schedule(co, deadline)
	}
	co.yield(struct{}{})
	co.deadline = noDeadline
	return co.abortOrTimeout(deadline)
}

// recordWaitTime adds a wait for s to the time spent waiting for the client (Peer) or for endpoints (Dialled). It leaves out the time in
// which the coroutine was runnable.
func (co *coroutine) recordWaitTime(s *socket, began time.Time) {
	d := max(co.readyAt.Sub(began), 0)
	if s == &co.conn.socket {
		co.waitTimes.Peer += d
		return
	}
	co.waitTimes.Dialled += d
}

func (co *coroutine) abortOrTimeout(deadline int64) error {
	switch {
	case co.aborted:
		return net.ErrClosed
	case deadline != noDeadline && co.loop.now >= deadline:
		return os.ErrDeadlineExceeded
	}
	return nil
}

// runInGoroutine runs f in a goroutine, because it would block the loop, and waits for it. f must end soon after its
// context does.
func (co *coroutine) runInGoroutine(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	l, c := co.loop, co.conn
	co.goroutineDone = false
	go func() {
		f(ctx)
		l.post(message{conn: c, goroutineDone: true})
	}()
	for !co.goroutineDone {
		if co.wait(noDeadline) != nil {
			cancel() // The setup is aborted, so wait returns at once from now on. Yield directly until f has ended.
			if !co.goroutineDone {
				co.yield(struct{}{})
			}
		}
	}
}
