package relay

import (
	"container/list"
	"io"
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
)

// In which order a loop begins TLS handshakes.
//
// The first cryptography of a handshake needs a turn. A queue gives out one turn at a time, which lasts until the coroutine yields. So the
// setups in progress and the acceptors, which need no turn, never wait behind a whole storm.
//
// A young queue is served in order. In an old queue the oldest client is probably about to give up, and the work for it would be lost,
// so the newest comes first. The older ones follow as soon as clients arrive more slowly than the loop serves them.
//
// Most connections wait before their setup begins, because the stacks of thousands of coroutines would slow the garbage collector down.
// For the same reason, one that has sent nothing gets a turn only when nobody else needs it, and it can be postponed even then. A
// connection whose ClientHello is not complete by its turn joins the queue again when it is, and then waits with its coroutine. Before its
// setup, a connection is charged to the budget, but does not count towards the limits and timeouts of its listener.
//
// The kernel's accept queue is always served oldest first, so it is emptied as fast as the budget allows. Clients for which the budget has
// no capacity stay in that order. The portable implementation has no queue of handshakes, and only discards clients that have left.

const (
	// maxYoungWait is how long the oldest client of a young queue has waited at most. It is far less than any device waits for its CONNACK.
	maxYoungWait = 250 * time.Millisecond

	// A loop with manyCoroutines waits up to maxSilentWait for the first bytes of a client before it begins the setup. Fewer coroutines
	// cost a collection too little to justify that the limits of the listener apply later.
	manyCoroutines = 256
	maxSilentWait  = time.Second
)

// handshakeSource says which clients share a queue. Queues alternate, so a storm of devices does not starve the hook connections that
// their logins need.
type handshakeSource struct {
	acceptor *Acceptor
	http2    bool // The ClientHello offers HTTP/2, which tells gRPC from devices where both use one listener.
}

// handshakeQueue has the handshakes of one source that have not begun.
type handshakeQueue struct {
	source    handshakeSource
	turnTaken bool // A coroutine has the turn, and has not run yet.

	// These are lists of *waitingHandshake, the oldest first.
	ready  list.List // They have sent something.
	silent list.List // They have not, and their setup has not begun.
}

// waitingHandshake is a connection in a queue.
type waitingHandshake struct {
	conn  *Conn
	setup func() // nil if the setup has begun
	queue *handshakeQueue

	list  *list.List // of the queue
	place *list.Element
	since time.Time // when it joined that list
}

// handshakeQueues are the queues of a loop. A queue exists only while it is in use.
type handshakeQueues []*handshakeQueue

// of returns the queue of a source.
func (all *handshakeQueues) of(source handshakeSource) *handshakeQueue {
	for _, q := range *all {
		if q.source == source {
			return q
		}
	}
	q := &handshakeQueue{source: source}
	*all = append(*all, q)
	return q
}

// giveTurns gives out the turn of each queue, unless it is taken or nobody needs it yet.
func (l *loop) giveTurns() {
	l.handshakes = slices.DeleteFunc(l.handshakes, (*handshakeQueue).isUnused)
	for _, q := range l.handshakes {
		if q.turnTaken {
			continue
		}
		if next := q.choose(l.awake); !l.postpones(next) {
			co := next.resume()
			co.turn, q.turnTaken = q, true
		}
	}
}

// postpones reports whether w must wait for its first bytes although the turn is free. That needs an ample budget, because only a setup
// can refuse a client. Clients that are going to be refused could otherwise exhaust the budget, and slow devices would be closed for them.
func (l *loop) postpones(w *waitingHandshake) bool {
	crowded := l.coroutines >= manyCoroutines
	maySendSoon := w.isSilent() && l.awake.Sub(w.since) < maxSilentWait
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
	if isYoung := now.Sub(oldest.since) <= maxYoungWait; isYoung {
		return oldest
	}
	return newest
}

func (w *waitingHandshake) isSilent() bool { return w.list == &w.queue.silent }

// join makes the connection the newest in one list of its queue.
func (w *waitingHandshake) join(to *list.List) {
	s := &w.conn.socket
	w.list, w.since = to, s.loop.awake
	w.place = to.PushBack(w)
	s.waiting = w
}

// remove takes the connection out of its queue. w may be nil.
func (w *waitingHandshake) remove() {
	if w != nil {
		w.list.Remove(w.place)
		w.conn.socket.waiting = nil
	}
}

// handle reacts to events of the socket. The setup of a client that has left runs without a turn, so that its share of the budget is free
// for the next one.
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
		s.loop.start(w.conn, w.setup)
	}
	s.coroutine.ready()
	return s.coroutine
}

// endTurn is called when the coroutine has yielded.
func (co *coroutine) endTurn() {
	if co.turn != nil {
		co.turn.turnTaken = false
		co.turn = nil
	}
}

// startInTurn is like start, but a connection that is expected to begin a handshake first waits for its turn.
func (l *loop) startInTurn(c *Conn, setup func()) {
	s := &c.socket
	waits := s.waitsBeforeSetup()
	s.expectsHandshake = false // A connection that returns from the netpoller gets another setup, without a handshake.
	if !waits {
		l.start(c, setup)
		return
	}
	if err := l.register(s, false); err != nil { // The setup gets the same error, and reports it.
		l.start(c, setup)
		return
	}
	q := l.handshakes.of(handshakeSource{acceptor: s.acceptor})
	w := &waitingHandshake{conn: c, setup: setup, queue: q}
	w.join(&q.silent) // The next events report what has arrived already.
}

// waitsBeforeSetup reports whether the queue of s is known before anything is read. It is not where hooks share a listener with devices.
func (s *socket) waitsBeforeSetup() bool {
	if !s.expectsHandshake || s.aborted {
		return false
	}
	return budget.Clients(s.acceptor.clients.Load()) != budget.SomeHooks
}

// awaitTurn yields until the coroutine of s has a turn, within the read deadline. It returns io.EOF as soon as the client has left.
func (s *socket) awaitTurn(http2 bool) error {
	co := s.coroutine
	defer func() { s.waiting.remove() }()
	for co.turn == nil {
		if s.ended {
			return io.EOF
		}
		if s.waiting == nil {
			q := s.loop.handshakes.of(handshakeSource{s.acceptor, http2})
			w := &waitingHandshake{conn: co.conn, queue: q}
			w.join(&q.ready)
		}
		if err := s.parkUntil(s.readBy); err != nil {
			return err
		}
	}
	return nil
}
