package relay

// maxIdleInbox is the capacity up to which an empty inbox is reused.
const maxIdleInbox = 256

// message is a request to a loop. One with a pair makes the loop carry it, unless close or detach is set.
type message struct {
	pair       *loopPair
	rest       *[2]leftOver    // bytes that were received already; nil for none
	registered [2]bool         // sides whose sockets the loop watches already
	settled    [2]bool         // sides for which epoll needs no change; see inheritSlot
	postponed  postponedProbes // The probes that the endpoint's socket still lacks.
	carried    bool            // a loop has carried the pair before, in this process or the previous one
	close      bool            // close the pair
	graceful   *gracefulClose  // nil closes it at once
	detach     *detaching      // nil unless the pair is to be detached
	abandon    bool            // close the sockets of a detached pair

	call  func()     // is simply called in the loop
	group *loopGroup // run is an event of this group

	// For a coroutine:
	conn       *Conn
	run        func() // starts a coroutine for conn
	abort      bool   // end the waits of conn's coroutine
	helperDone bool   // see coroutine.runOutside
	woken      bool   // resume conn's coroutine, if it has one
}

// post sends a message to the loop and wakes it if it sleeps. A pair belongs to the loop from then on, so that a
// Close cannot overtake the message with the pair. It returns false if the loop has ended or is about to.
func (l *loop) post(m message) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopping {
		return false
	}
	if m.pair != nil && !m.close && m.detach == nil {
		m.pair.loop.Store(l)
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

// prepareSleep marks the loop as asleep, unless there is a message.
func (l *loop) prepareSleep() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = len(l.inbox) == 0 && !l.stopping
	return l.asleep
}

// readInbox handles the next messages. It reports whether the loop has to end.
func (l *loop) readInbox() (end bool) {
	if len(l.unread) == 0 {
		if cap(l.read) > maxIdleInbox {
			l.read = nil
		}
		l.mu.Lock()
		l.asleep = false
		l.inbox, l.read = l.read[:0], l.inbox
		end = l.stopping
		l.mu.Unlock()
		l.unread = l.read
	}
	messages := takeFirst(&l.unread, perTurn)
	for i := range messages {
		m := &messages[i]
		switch {
		case m.call != nil:
			m.call()
		case m.group != nil:
			m.group.touched = true
			m.run()
		case m.run != nil:
			l.startInTurn(m.conn, m.run)
		case m.abort:
			l.abort(m.conn)
		case m.helperDone:
			l.helperDone(m.conn)
		case m.woken:
			if co := m.conn.socket.coroutine; co != nil && co.run != nil {
				co.ready()
			}
		case m.detach != nil:
			l.detach(m)
		case !m.close:
			l.carry(m)
		case m.pair.loop.Load() != l:
			m.pair.loop.Load().post(*m) // another loop has the pair now
		case m.pair.gone:
		case m.abandon:
			m.pair.finish()
		case m.pair.detached:
			m.pair.closeDetached(m.graceful)
		case m.graceful != nil:
			m.pair.startGraceful(m.graceful)
		default:
			m.pair.abort()
		}
	}
	clear(messages)
	return end && len(l.unread) == 0
}

// carryAdded carries the pairs that coroutines have added in this turn.
func (l *loop) carryAdded() {
	for i := range l.added {
		l.carry(&l.added[i])
	}
	clear(l.added)
	l.added = l.added[:0]
}
