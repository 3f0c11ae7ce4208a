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

// coroutine runs blocking code in a loop, and yields wherever it has to wait. It needs neither a goroutine switch nor
// Go's netpoller. Coroutines are reused, with the stacks that they have grown.
type coroutine struct {
	loop  *loop
	next  func() (struct{}, bool)
	yield func(struct{}) bool
	stop  func()

	conn *Conn // the connection that it sets up
	run  func()
	turn *handshakeQueue // whose turn it has until it yields; nil for none

	onWheel    timer[*coroutine]
	due        int64 // tick at which the current wait times out; 0 for never
	idleSince  int64 // tick at which its last setup ended
	queued     bool  // in loop.runnable
	aborted    bool
	helperDone bool // the goroutine of runOutside has ended

	received   int64 // from conn
	discarding bool  // what it receives now is not kept, and so not charged

	waits   Waits
	readyAt time.Time // when what it waited for had come
}

const (
	// Connected clients come before those that connect. So coroutines get half as much time in a turn as everything else has taken,
	// within these bounds; the last one may exceed it. A full handshake takes 0.2 ms, with an RSA key 1 ms.
	minCoroutineShare = 100 * time.Microsecond
	maxCoroutineShare = 2 * time.Millisecond
	// maxIdleCoroutines is how many coroutines a loop keeps for reuse.
	maxIdleCoroutines = 64
)

// abort ends the waits of c's coroutine.
func (l *loop) abort(c *Conn) {
	c.socket.aborted = true
	if w := c.socket.waiting; w != nil {
		w.resume()
	}
	if co := c.socket.coroutine; co != nil {
		co.aborted = true
		co.ready()
	}
}

// helperDone resumes the coroutine of c after runOutside.
func (l *loop) helperDone(c *Conn) {
	co := c.socket.coroutine
	co.helperDone = true
	co.ready()
}

// start runs f as a coroutine for c.
func (l *loop) start(c *Conn, f func()) {
	var co *coroutine
	if n := len(l.idle); n > 0 {
		co = l.idle[n-1]
		l.idle = l.idle[:n-1]
	} else {
		co = &coroutine{loop: l}
		co.next, co.stop = iter.Pull(co.body)
	}
	co.conn, co.run, co.aborted, co.waits = c, f, c.socket.aborted, Waits{}
	c.socket.coroutine = co
	l.coroutines++
	co.ready()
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

// end makes the coroutine available for another connection.
func (co *coroutine) end() {
	l := co.loop
	co.conn.socket.coroutine = nil
	co.conn, co.run, co.aborted, co.due = nil, nil, false, 0
	if cost := setupCost(co.received); cost > 0 {
		l.relay.budget.Release(budget.Connection, budget.Amount{Memory: cost})
	}
	co.received = 0
	l.coroutines--
	l.running.Add(-1)
	l.relay.budget.AddStarting(-1)
	co.idleSince = l.now
	l.idle = append(l.idle, co)
	l.relay.pairs.Done()
}

// setupCost returns the memory for what a client has sent during its setup, as far as it was not charged when the client was accepted. A
// ClientHello, a CONNECT and the head of a request are all kept until they are complete, in buffers that grow by doubling.
func setupCost(received int64) int64 { return max(2*received-budget.ConnectionMemory, 0) }

// chargeReceived charges the budget for n more bytes from the client, and reports whether they fit.
func (co *coroutine) chargeReceived(n int) bool {
	b, more := co.loop.relay.budget, setupCost(co.received+int64(n))-setupCost(co.received)
	if more > 0 && !b.Take(budget.Connection, budget.Amount{Memory: more}) {
		b.CountRefusal(budget.Connection)
		return false
	}
	co.received += int64(n)
	return true
}

// ready queues the coroutine to be resumed.
func (co *coroutine) ready() {
	if !co.queued {
		co.queued, co.readyAt = true, co.loop.awake
		co.loop.runnable = append(co.loop.runnable, co)
	}
}

// runCoroutines resumes coroutines until their share of the turn is used up.
func (l *loop) runCoroutines() {
	l.giveTurns()
	if len(l.runnable) == 0 {
		return
	}
	began := time.Now()
	share, took := min(max(began.Sub(l.awake)/2, minCoroutineShare), maxCoroutineShare), time.Duration(0)
	resumed := 0
	for ; resumed < len(l.runnable) && took <= share; took = time.Since(began) {
		co := l.runnable[resumed]
		resumed++
		co.queued = false
		co.next()
		co.endTurn()
		l.giveTurns()
	}
	l.runnable = slices.Delete(l.runnable, 0, resumed) // This keeps the memory, which the next connections need.
	l.settingUp += took
	for len(l.idle) > maxIdleCoroutines {
		l.stopIdle()
	}
}

// stopUnused ends the coroutines that no connection has needed for a beat. It is called once a tick.
func (l *loop) stopUnused() {
	for len(l.idle) > 0 && l.now-l.idle[0].idleSince >= beatTicks {
		l.stopIdle()
	}
}

// stopIdle ends the coroutine that has been idle for longest.
func (l *loop) stopIdle() {
	l.idle[0].stop()
	l.idle = slices.Delete(l.idle, 0, 1)
}

func (co *coroutine) timer() *timer[*coroutine] { return &co.onWheel }

// check implements timed.
func (co *coroutine) check(now int64) (again int64) {
	if co.due != 0 && now >= co.due {
		co.ready()
		return 0
	}
	return co.due
}

// wait yields until the coroutine is resumed, at tick by at the latest (0 for never). The caller has to check why it
// was resumed.
func (co *coroutine) wait(by int64) error {
	if err := co.over(by); err != nil {
		return err
	}
	if co.due = by; by != 0 {
		co.loop.deadlines.put(co, by)
	}
	co.yield(struct{}{})
	co.due = 0
	return co.over(by)
}

// waitedFor adds the time of a wait for a socket. The time until the coroutine was resumed is this host's.
func (co *coroutine) waitedFor(s *socket, began time.Time) {
	d := max(co.readyAt.Sub(began), 0)
	if s == &co.conn.socket {
		co.waits.Peer += d
		return
	}
	co.waits.Dialled += d
}

func (co *coroutine) over(by int64) error {
	switch {
	case co.aborted:
		return net.ErrClosed
	case by != 0 && co.loop.now >= by:
		return os.ErrDeadlineExceeded
	}
	return nil
}

// runOutside runs f in a goroutine, because it would block the loop, and waits for it. f must end soon after its
// context does.
func (co *coroutine) runOutside(f func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	l, c := co.loop, co.conn
	co.helperDone = false
	go func() {
		f(ctx)
		l.post(message{conn: c, helperDone: true})
	}()
	for !co.helperDone {
		if co.wait(0) != nil {
			cancel()
			if !co.helperDone {
				co.yield(struct{}{})
			}
		}
	}
}
