package relay

import (
	"container/list"
	"io"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// This file decides in which order a loop begins TLS handshakes. That matters in a reconnect storm, when clients arrive faster than the
// loop can compute their handshakes.
//
// Each connection's setup, the code given to [Relay.Go], runs in a coroutine. To compute a handshake, it needs a turn from a queue. A queue
// gives out one turn at a time, which lasts until the coroutine yields. Later steps of a setup need no turn, and neither does accepting,
// so they never wait behind a whole storm.
//
// A queue is served FIFO while its oldest client has waited at most maxFIFOWait, and otherwise LIFO. In a storm, FIFO would make the
// wait grow until clients give up during their login, and the work for them would be lost. The older clients get their turn when the
// storm subsides.
//
// A connection can wait in two ways:
//   - Most wait before their setup begins, because the stacks of thousands of coroutines would slow the garbage collector down. They are
//     charged to the budget of memory and files, but their listener's limits and timeouts do not apply yet. Those that have sent nothing
//     are served last, because their coroutines would only wait.
//   - A running setup waits when it has read the ClientHello and has no turn, for example because the ClientHello came in pieces.
//
// The kernel's accept queue cannot be served LIFO, so the relay empties it as fast as the budget allows.

const (
	// maxFIFOWait is how long the oldest client may have waited before a queue serves the newest client first. It is far less than any
	// device waits for its CONNACK.
	maxFIFOWait = 250 * time.Millisecond

	// A loop that has at least manyCoroutines waits up to maxSilentWait for a client's first bytes before it begins the setup. With fewer
	// coroutines, waiting would hardly help the garbage collector. The setup then begins as soon as it gets the turn, so that the
	// listener's limits apply early.
	manyCoroutines = 256
	maxSilentWait  = time.Second
)

// handshakeSource identifies the clients that share a queue. Each queue has its own turn, so a storm of devices does not starve EMQX's hook
// connections, which the logins of those devices need.
type handshakeSource struct {
	acceptor *Acceptor
	http2    bool // The ClientHello offers HTTP/2, which tells gRPC from devices where both use one listener.
}

// handshakeQueue has the handshakes of one source that have not begun.
type handshakeQueue struct {
	source    handshakeSource
	turnTaken bool // A coroutine has the turn, and has not run yet.

	// Both lists contain *waitingHandshake values, the oldest first.
	ready  list.List // The connections that have sent something.
	silent list.List // The connections that have sent nothing, and whose setup has not begun.
}

// waitingHandshake is a connection in a queue.
type waitingHandshake struct {
	conn  *Conn
	setup func() // Nil if the setup has begun.
	queue *handshakeQueue

	list    *list.List // The list that the connection is in: queue.ready or queue.silent.
	element *list.Element
	since   time.Time // When the connection joined that list.
}

// handshakeQueues are the queues of a loop. A queue exists only while it is in use.
type handshakeQueues []*handshakeQueue

func (all *handshakeQueues) findOrCreate(source handshakeSource) *handshakeQueue {
	for _, q := range *all {
		if q.source == source {
			return q
		}
	}
	q := &handshakeQueue{source: source}
	*all = append(*all, q)
	return q
}

// giveHandshakeTurns gives each queue's turn to its next connection, unless the turn is taken or that connection is postponed.
func (l *loop) giveHandshakeTurns() {
	l.handshakes = slices.DeleteFunc(l.handshakes, (*handshakeQueue).isUnused)
	for _, q := range l.handshakes {
		if q.turnTaken {
			continue
		}
		if next := q.choose(l.wokeAt); !l.postpones(next) {
			co := next.resume()
			co.hasTurnIn, q.turnTaken = q, true
		}
	}
}

// postpones reports whether w must wait for its first bytes although the turn is free.
//
// Postponing needs an ample budget. A postponed client holds memory and cannot be refused yet, so in a shortage the proxy would close slow
// devices to make room for it.
func (l *loop) postpones(w *waitingHandshake) bool {
	crowded := l.coroutines >= manyCoroutines
	maySendSoon := w.isSilent() && l.wokeAt.Sub(w.since) < maxSilentWait
	return crowded && maySendSoon && l.relay.budget.Ample()
}

func (q *handshakeQueue) isUnused() bool {
	return q.ready.Len() == 0 && q.silent.Len() == 0 && !q.turnTaken
}

// choose returns the connection that gets the next turn. The queue must not be empty.
func (q *handshakeQueue) choose(now time.Time) *waitingHandshake {
	if q.ready.Len() == 0 {
		return q.silent.Front().Value.(*waitingHandshake)
	}
	oldest := q.ready.Front().Value.(*waitingHandshake)
	newest := q.ready.Back().Value.(*waitingHandshake)
	if isFIFO := now.Sub(oldest.since) <= maxFIFOWait; isFIFO {
		return oldest
	}
	return newest
}

func (w *waitingHandshake) isSilent() bool { return w.list == &w.queue.silent }

// join appends the connection to a list of its queue, as the newest entry.
func (w *waitingHandshake) join(to *list.List) {
	s := &w.conn.socket
	w.list, w.since = to, s.loop.wokeAt
	w.element = to.PushBack(w)
	s.queuedHandshake = w
}

// remove takes the connection out of its queue. w may be nil.
func (w *waitingHandshake) remove() {
	if w != nil {
		w.list.Remove(w.element)
		w.conn.socket.queuedHandshake = nil
	}
}

// handle reacts to the epoll events of a waiting connection. If the client has left, its setup runs at once and without a turn, so that the
// setup ends and frees its share of the budget for the next client.
func (w *waitingHandshake) handle(events uint32) {
	hasLeft := events&endEvents != 0
	sentFirstBytes := events&toRead != 0 && w.isSilent()
	switch {
	case hasLeft:
		w.resume()
	case sentFirstBytes:
		w.remove()
		w.join(&w.queue.ready)
	}
}

// resume takes the connection out of its queue, and makes its coroutine runnable.
func (w *waitingHandshake) resume() *coroutine {
	w.remove()
	s := &w.conn.socket
	if w.setup != nil {
		s.loop.startCoroutine(w.conn, w.setup)
	}
	s.coroutine.makeRunnable()
	return s.coroutine
}

// endHandshakeTurn returns the coroutine's turn to its queue, if the coroutine has a turn. It is called when the coroutine has yielded.
func (co *coroutine) endHandshakeTurn() {
	if co.hasTurnIn != nil {
		co.hasTurnIn.turnTaken = false
		co.hasTurnIn = nil
	}
}

// startOrQueueSetup is like startCoroutine, but a connection that is expected to begin a handshake first waits for its turn.
func (l *loop) startOrQueueSetup(c *Conn, setup func()) {
	s := &c.socket
	waits := s.waitsBeforeSetup()
	s.expectsHandshake = false // A second setup, as when HTTP switches to MQTT over WebSocket, has no handshake.
	if !waits {
		l.startCoroutine(c, setup)
		return
	}
	if err := l.register(s, withoutWriteEvents); err != nil { // The setup gets the same error, and reports it.
		l.startCoroutine(c, setup)
		return
	}
	q := l.handshakes.findOrCreate(handshakeSource{acceptor: s.acceptor})
	w := &waitingHandshake{conn: c, setup: setup, queue: q}
	w.join(&q.silent) // The next events report what has arrived already.
}

// waitsBeforeSetup reports whether s waits in a queue before its setup begins. That requires knowing the right queue without reading
// anything. If hook connections and devices share a listener, only the ClientHello tells them apart.
func (s *socket) waitsBeforeSetup() bool {
	if !s.expectsHandshake || s.aborted {
		return false
	}
	clientKind := budget.Clients(s.acceptor.clientKind.Load())
	mixesHooksAndDevices := clientKind == budget.SomeHooks
	return !mixesHooksAndDevices
}

// awaitHandshakeTurn yields until the coroutine of s has a turn or the read deadline passes. It returns io.EOF as soon as the client
// has left.
func (s *socket) awaitHandshakeTurn(http2 bool) error {
	co := s.coroutine
	defer func() { s.queuedHandshake.remove() }()
	for co.hasTurnIn == nil {
		if s.peerEnded {
			return io.EOF
		}
		if s.queuedHandshake == nil {
			q := s.loop.handshakes.findOrCreate(handshakeSource{s.acceptor, http2})
			w := &waitingHandshake{conn: co.conn, queue: q}
			w.join(&q.ready)
		}
		if err := s.parkUntil(s.readDeadline); err != nil {
			return err
		}
	}
	return nil
}
