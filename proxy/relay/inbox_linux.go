package relay

// maxIdleInbox is the capacity up to which an empty inbox is reused.
const maxIdleInbox = 256

// message is a request from any goroutine to an event [loop]. Which fields are set decides what it means; see [loop.readInbox]. A message
// with a pair makes the loop start relaying that pair, unless close or detach is set.
type message struct {
	pair           *loopPair
	leftOver       *[2]leftOver       // for each side, bytes that were received already; nil for none
	registered     [2]bool            // sides whose sockets are in the loop's epoll instance already
	epollUnchanged [2]bool            // registered sides that do not even need EPOLL_CTL_MOD
	keepAlive      postponedKeepAlive // still to be applied to the endpoint's socket
	wasRelayed     bool               // the pair was relayed before, so its idle time continues
	close          bool
	graceful       *gracefulClose // with close: nil closes the pair at once
	detach         *detachRequest // take the pair out of the loop, for an upgrade or a live move
	abandon        bool           // with close: close the sockets of a detached pair without sending anything

	call  func()     // a function to call in the loop
	group *loopGroup // if set, run belongs to this group of streams
	run   func()     // with group: a function from Group.Do; with conn: its setup

	// For the coroutine that runs the setup of conn:
	conn          *Conn
	abort         bool // end its waits
	goroutineDone bool // its runInGoroutine has finished
	wake          bool // resume it, if there is one
}

// post sends a message to the loop, and wakes the loop if it sleeps. It returns false if the loop has ended or is about to.
func (l *loop) post(m message) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopping {
		return false
	}
	if m.pair != nil && !m.close && m.detach == nil {
		m.pair.loop.Store(l) // Set the pair's owner under the lock, so that a Close that sees this owner is queued after m.
	}
	l.inbox = append(l.inbox, m)
	if l.asleep {
		l.asleep = false
		l.poller.wake()
	}
	return true
}

// stop makes run return. No pair may be left.
func (l *loop) stop() {
	l.mu.Lock()
	l.stopping = true
	l.poller.wake() // Once the lock is released, the loop may end and close its poller.
	l.mu.Unlock()
}

// prepareSleep marks the loop as asleep. It returns false instead if there is a message, or if the loop is stopping.
func (l *loop) prepareSleep() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = len(l.inbox) == 0 && !l.stopping
	return l.asleep
}

// readInbox handles a limited number of messages, and reports whether the loop has to end. When a batch is used up, it swaps that buffer
// with the inbox.
func (l *loop) readInbox() (end bool) {
	if len(l.unhandled) == 0 {
		if cap(l.inboxBatch) > maxIdleInbox {
			l.inboxBatch = nil
		}
		l.mu.Lock()
		l.asleep = false
		l.inbox, l.inboxBatch = l.inboxBatch[:0], l.inbox
		end = l.stopping
		l.mu.Unlock()
		l.unhandled = l.inboxBatch
	}
	messages := takeFirst(&l.unhandled, maxItemsPerTurn)
	for i := range messages {
		m := &messages[i]
		switch {
		case m.call != nil:
			m.call()
		case m.group != nil:
			m.group.hadEvent = true
			m.run()
		case m.run != nil:
			l.startOrQueueSetup(m.conn, m.run)
		case m.abort:
			l.abortSetup(m.conn)
		case m.goroutineDone:
			l.goroutineDone(m.conn)
		case m.wake:
			if co := m.conn.socket.coroutine; co != nil && co.hasSetup() {
				co.makeRunnable()
			}
		case m.detach != nil:
			l.detach(m)
		case !m.close:
			l.startRelaying(m)
		case m.pair.loop.Load() != l:
			m.pair.loop.Load().post(*m) // another loop has the pair now
		case m.pair.finished:
		case m.abandon:
			m.pair.finish()
		case m.pair.detached:
			m.pair.deferClose(m.graceful)
		case m.graceful != nil:
			m.pair.startGraceful(m.graceful)
		default:
			m.pair.abort()
		}
	}
	clear(messages)
	return end && len(l.unhandled) == 0
}

// startAddedPairs starts relaying the pairs that coroutines have added in this iteration of the loop.
func (l *loop) startAddedPairs() {
	for i := range l.added {
		l.startRelaying(&l.added[i])
	}
	clear(l.added)
	l.added = l.added[:0]
}
