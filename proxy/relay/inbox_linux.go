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
	tcpKeepAlive   postponedKeepAlive // for the endpoint's socket
	keepIdleTime   bool               // the pair was relayed before
	close          bool
	graceful       *gracefulClose // with close: nil closes the pair at once
	detach         *detachRequest // take the pair out of the loop, for an upgrade or a live move
	sendNothing    bool           // with close, for a detached pair: just close the sockets

	call  func()     // a function to call in the loop
	group *loopGroup // if set, task belongs to this group of streams
	task  func()     // with group: a function from Group.Do; with conn: its setup

	// For the setup of conn, the coroutine that prepares it for relaying:
	conn          *Conn
	abortSetup    bool // make its waits fail
	goroutineDone bool // see [coroutine.runInGoroutine]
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

// stop makes [loop.run] return. No pair may be left.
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

// readInbox handles a limited number of messages, and reports whether the loop has to end. To hold the lock only briefly, it takes the
// whole inbox at once, as inboxBatch. unhandled is the rest of that batch.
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
			m.task()
		case m.task != nil:
			l.startOrQueueSetup(m.conn, m.task)
		case m.abortSetup:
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
		// The remaining cases close a pair.
		case m.pair.loop.Load() != l:
			m.pair.loop.Load().post(*m) // another loop has the pair now
		case m.pair.finished: // closed already
		case m.sendNothing:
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
