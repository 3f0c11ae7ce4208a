package relay

// How an event loop sends the output of a [loopStream]. Writes are queued, and sent together at the end of the loop's turn (iteration).

// queue holds bytes on their way to a socket. An empty queue has no buffer.
type queue struct {
	b    []byte
	sent int // b[:sent] has been sent
}

const (
	minQueueCap = 4 << 10
	// maxSpare is how many bytes of buffers a loop keeps for reuse.
	maxSpare = 2 << 20
	// maxQueued is how many queued bytes make Write send at once. Queueing more would cost memory without gaining speed, and the writer has
	// to learn that the socket is full.
	maxQueued = maxRead
)

func (q *queue) size() int { return len(q.b) - q.sent }

func (q *queue) unsent() []byte { return q.b[q.sent:] }

func (q *queue) add(l *loop, b []byte) {
	switch {
	case len(b) == 0:
		return
	case q.b == nil:
		q.b = l.borrowBuffer()
	case len(q.b)+len(b) > cap(q.b) && q.sent >= len(q.b)/2: // compact instead of growing; this copies no more than was sent
		q.b = q.b[:copy(q.b, q.unsent())]
		q.sent = 0
	}
	q.b = append(q.b, b...)
}

// drop removes the first n bytes.
func (q *queue) drop(l *loop, n int) {
	if q.sent += n; q.sent == len(q.b) {
		l.returnBuffer(q.b)
		*q = queue{}
	}
}

func (l *loop) borrowBuffer() []byte {
	set := &l.streams
	last := len(set.spareBuffers) - 1
	if last < 0 {
		return make([]byte, 0, minQueueCap)
	}
	b := set.spareBuffers[last]
	set.spareBuffers[last] = nil
	set.spareBuffers = set.spareBuffers[:last]
	set.spareBytes -= cap(b)
	return b
}

func (l *loop) returnBuffer(b []byte) {
	set := &l.streams
	if cap(b) > 0 && set.spareBytes+cap(b) <= maxSpare {
		set.spareBuffers = append(set.spareBuffers, b[:0])
		set.spareBytes += cap(b)
	}
}

// Write implements Stream.
func (s *loopStream) Write(b []byte) {
	if s.closeCalled || s.broken || s.closeNotifySent || s.finished {
		return // The stream is ending, so b is dropped.
	}
	if s.tls != nil {
		s.plain.add(s.group.loop, b)
	} else {
		s.wire.add(s.group.loop, b)
	}
	s.scheduleFlush()
	if n := s.unsent(); n >= maxQueued || n >= throttledUnsent && s.group.loop.backlogMemory.Scarce() {
		s.flush()
	}
}

// Backlog implements Stream.
func (s *loopStream) Backlog() int {
	if !s.socketFull {
		return 0
	}
	return s.unsent()
}

func (s *loopStream) unsent() int { return s.plain.size() + s.wire.size() }

// scheduleFlush has flushAndContinueClose run at the end of the turn.
func (s *loopStream) scheduleFlush() {
	if !s.dirty {
		s.dirty = true
		s.group.dirty = append(s.group.dirty, s)
	}
}

// queueTLSReply queues records that TLS itself sends, such as the response to a key update.
func (s *loopStream) queueTLSReply(records []byte) {
	if len(records) == 0 || s.broken || s.closeNotifySent {
		return
	}
	if s.wire.size()+len(records) > maxBacklog {
		s.writeFailed(errBacklog)
		return
	}
	s.wire.add(s.group.loop, records)
	s.scheduleFlush()
}

// flush sends what is queued, as far as the socket accepts it.
func (s *loopStream) flush() {
	l := s.group.loop
	for !s.socketFull && !s.broken && !s.detached && s.unsent() > 0 {
		if s.wire.size() > 0 {
			s.wire.drop(l, s.send(s.wire.unsent()))
		} else {
			s.sendPlain()
		}
	}
	l.setCharge(&s.charged, cap(s.plain.b)+cap(s.wire.b)) // to the memory budget
}

// sendPlain encrypts the next piece of payload into loop.encrypted, and sends it.
func (s *loopStream) sendPlain() {
	l := s.group.loop
	piece := s.plain.unsent()
	piece = piece[:min(len(piece), maxRead)]
	if err := s.tls.seal(l, piece); err != nil {
		s.writeFailed(err)
		return
	}
	s.plain.drop(l, len(piece))
	if n := s.send(l.encrypted); n < len(l.encrypted) && !s.broken {
		s.wire.add(l, l.encrypted[n:])
	}
	if cap(l.encrypted) > 2*maxRead {
		l.encrypted = nil
	}
	l.encrypted = l.encrypted[:0]
}

func (s *loopStream) send(b []byte) (n int) {
	n, err := writeSome(int(s.fd), b, noFlags)
	if err != nil {
		s.writeFailed(err)
		return 0
	}
	s.group.loop.backlogMemory.Pass(n) // The bytes may now occupy kernel buffers.
	s.socketFull = n < len(b)
	return n
}

// resumeWriting continues when a full socket accepts more.
func (s *loopStream) resumeWriting() {
	s.socketFull = false
	s.flush()
	switch {
	case s.socketFull:
	case s.err != nil:
		s.scheduleFlush()
	default:
		s.group.hadEvent = true
		s.handler.Drained()
	}
}

// writeFailed drops all output. What the peer sent before is still received, for a limited time.
func (s *loopStream) writeFailed(err error) {
	s.broken = true
	s.dropOutput()
	s.beginEnding(err)
	s.finishWithin(s.group.loop.relay.grace.afterError)
}

func (s *loopStream) dropOutput() {
	s.socketFull = false
	s.plain.drop(s.group.loop, s.plain.size())
	s.wire.drop(s.group.loop, s.wire.size())
	s.group.loop.releaseCharge(&s.charged)
}
