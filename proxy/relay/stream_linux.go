package relay

import (
	"errors"
	"io"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/proxy/relay/record"
)

// loopStream implements [Stream] in an event [loop], and belongs to the loop's goroutine. Close and Abort leave the socket open, so a
// stream is still valid when a call of its handler returns. The loop closes the socket and calls Ended later, at the earliest at the end of
// its turn (one iteration).
type loopStream struct {
	group        *loopGroup
	handler      Handler
	tls          *tlsSide // nil for plain TCP
	plain        queue    // with TLS: payload that is not encrypted yet
	wire         queue    // what goes to the socket next
	err          error    // why the stream ends; nil while it does not
	lastReceived int64    // in ticks (100 ms)
	finishBy     int64    // tick at which the stream is closed at the latest; 0 for never
	fd           int32
	slot         int32
	charged      int32 // bytes charged to the memory budget for plain and wire
	doublings    uint8 // the size of the next read is minRead << doublings

	readable        bool // epoll has reported input, which may still be unread
	mustDrain       bool // read until EAGAIN, because a short read may stop before urgent data or EOF
	paused          bool
	queued          bool // in streamSet.moreToRead
	dirty           bool // in loopGroup.dirty
	socketFull      bool // the socket did not accept everything; an event comes when it does
	peerEnded       bool
	closeCalled     bool // Close or Abort was called: nothing more is received
	broken          bool // a write failed: the rest is dropped
	closeNotifySent bool
	finSent         bool
	mustFinish      bool // close the socket at the end of the turn
	detached        bool // its socket is passing to another process or a pair: no reads or writes
	finished        bool // the socket is closed, and Ended was called
}

// start adds s to the loop. unread is earlier input, partly decrypted. inEpoll says that the loop already watches the socket.
func (s *loopStream) start(newHandler func(Stream) Handler, unread leftOver, inEpoll bool) {
	l := s.group.loop
	set := &l.streams
	s.group.streamCount++
	s.group.register() // The loop may have dropped its [Group] after Release.
	if n := len(set.free); n > 0 {
		s.slot = set.free[n-1]
		set.free = set.free[:n-1]
		set.bySlot[s.slot] = s
	} else {
		s.slot = int32(len(set.bySlot))
		set.bySlot = append(set.bySlot, s)
	}
	if s.tls != nil {
		s.tls.useBuffersOf(l)
	}
	s.lastReceived = l.now
	s.handler = newHandler(s)
	op := unix.EPOLL_CTL_ADD
	if inEpoll {
		op = unix.EPOLL_CTL_MOD
	}
	l.generations.renew(s.slot, streamKind)
	if err := l.watch(op, int(s.fd), withWriteEvents, s.slot, streamKind); err != nil {
		s.finishThisTurn(os.NewSyscallError("epoll_ctl", err))
		return
	}
	s.readable = true // bytes may have come before the loop watched the socket
	if len(unread.plain) > 0 {
		s.receive(unread.plain)
	}
	if unread.err != nil || len(unread.bytes) > 0 || s.tls != nil {
		s.handleInput(unread.bytes, unread.err)
	}
	s.pump()
}

// Pause implements Stream.
func (s *loopStream) Pause(on bool) {
	if s.paused = on; on {
		s.doublings = 0
		return
	}
	s.readLater()
}

// Close implements Stream.
func (s *loopStream) Close() {
	if s.finished {
		return
	}
	s.closeCalled = true
	s.beginEnding(net.ErrClosed)
	s.finishWithin(s.group.loop.relay.grace.toCloseStream)
	s.readLater() // to see the peer's EOF, also while paused
}

// Abort implements Stream.
func (s *loopStream) Abort() {
	if s.finished {
		return
	}
	s.closeCalled, s.broken = true, true
	s.dropOutput()
	s.finishThisTurn(net.ErrClosed)
}

// readLater continues reading in the next turn, or later in this one.
func (s *loopStream) readLater() {
	if s.readable && !s.queued && !s.finished {
		s.queued = true
		s.group.loop.streams.moreToRead = append(s.group.loop.streams.moreToRead, s)
	}
}

// pump reads from the socket and calls the handler, for at most maxBytesPerTurn bytes.
func (s *loopStream) pump() {
	l := s.group.loop
	for bytesLeft := maxBytesPerTurn; s.mayRead(); {
		if bytesLeft <= 0 {
			s.readLater()
			return
		}
		size := minRead << s.doublings
		n, err := rawRead(int(s.fd), l.readBuffer.take(size))
		switch {
		case err == unix.EINTR:
			continue
		case err == unix.EAGAIN:
			s.readable = false
			return
		case err != nil:
			s.finishThisTurn(os.NewSyscallError("read", err))
			return
		case n == 0:
			s.handleInput(nil, io.EOF)
			return
		}
		bytesLeft -= n
		l.loadSample.countStream(n)
		if n < size && !s.mustDrain {
			s.readable = false // A short read has emptied the socket.
		}
		if n == size && s.doublings < maxDoublings {
			s.doublings++
		}
		s.handleInput(l.readBuffer[:n], nil)
	}
}

func (s *loopStream) mayRead() bool {
	return s.readable && !s.peerEnded && !s.mustFinish && !s.finished && !s.detached && (!s.paused || s.closeCalled)
}

// handleInput gives the handler the payload in b, which was read from the socket. readErr is the error or io.EOF that follows b, or nil.
func (s *loopStream) handleInput(b []byte, readErr error) {
	switch {
	case s.closeCalled: // b is dropped
	case s.tls == nil:
		if len(b) > 0 {
			s.receive(b)
		}
	case s.tls.records != nil:
		readErr = s.decryptAndReceive(b, readErr)
	default:
		readErr = s.decryptStdAndReceive(b, readErr)
	}
	switch {
	case readErr == nil:
	case errors.Is(readErr, io.EOF):
		s.peerEnded = true
		s.beginEnding(io.EOF)
		s.finishWithin(s.group.loop.relay.grace.toCloseStream)
	default:
		s.finishThisTurn(readErr)
	}
}

// decryptAndReceive uses package record, and decryptStdAndReceive uses crypto/tls. Both return the error that follows the payload.
func (s *loopStream) decryptAndReceive(b []byte, readErr error) error {
	l := s.group.loop
	plain, err := l.decrypt(s.tls, b)
	s.queueTLSReply(l.tlsBuffers.Reply)
	l.tlsBuffers.Reply = l.tlsBuffers.Reply[:0]
	if len(plain) > 0 {
		s.receive(plain)
	}
	if err != nil {
		return err
	}
	return readErr
}

func (s *loopStream) decryptStdAndReceive(b []byte, readErr error) error {
	l, t := s.group.loop, s.tls
	t.transport.unread, t.transport.readErr = b, readErr
	for {
		n, err := t.stdTLS.Read(l.plain.take(record.MaxPayload))
		s.queueTLSReply(l.encrypted) // what crypto/tls wrote during the read
		l.encrypted = l.encrypted[:0]
		if n > 0 {
			s.receive(l.plain[:n])
		}
		switch {
		case err == errNoData:
			t.transport.unread = nil // it is a slice of the loop's buffer
			t.trySwitchToOwnTLS()
			return nil
		case err != nil:
			return truncationAsEOF(err)
		}
	}
}

func (s *loopStream) receive(b []byte) {
	s.lastReceived = s.group.loop.now
	if s.closeCalled {
		return
	}
	s.group.hadEvent = true
	s.handler.Receive(b)
}

// beginEnding stores the first reason why the stream ends, and schedules flushAndContinueClose, which leads to finish.
func (s *loopStream) beginEnding(err error) {
	if s.err == nil {
		s.err = err
	}
	s.scheduleFlush()
}

func (s *loopStream) finishThisTurn(err error) {
	s.mustFinish = true
	s.beginEnding(err)
}

func (s *loopStream) finishWithin(d time.Duration) {
	until := s.group.loop.now + timeoutTicks(d)
	if s.finishBy == 0 {
		s.group.ending = append(s.group.ending, s)
		s.finishBy = until
	}
	s.finishBy = min(s.finishBy, until)
}

// flushAndContinueClose sends what is queued. An ending stream then takes its next step: close_notify, FIN, or closing the socket.
func (s *loopStream) flushAndContinueClose() {
	if s.finished || s.detached {
		return
	}
	s.flush()
	if s.err == nil {
		return
	}
	wantsInput := !s.peerEnded && !s.closeCalled && !s.paused
	switch {
	case s.mustFinish, s.broken && !wantsInput:
		s.finish()
		return
	case s.broken: // keep receiving what the peer sent before
		return
	}
	if s.tls != nil && !s.closeNotifySent && s.plain.size() == 0 {
		s.closeNotifySent = true
		l := s.group.loop
		s.tls.closeNotify(l)
		s.wire.add(l, l.encrypted)
		l.encrypted = l.encrypted[:0]
		s.flush()
	}
	switch {
	case s.unsent() > 0:
	case s.peerEnded:
		s.finish()
	case !s.finSent:
		s.finSent = true
		rawShutdown(int(s.fd))
	}
}

// finish closes the socket and calls Ended.
func (s *loopStream) finish() {
	g, l := s.group, s.group.loop
	s.finished = true
	g.streamCount--
	s.dropOutput()
	rawClose(int(s.fd)) // This removes it from epoll, unless a duplicate descriptor is open.
	l.streams.bySlot[s.slot] = nil
	l.streams.free = append(l.streams.free, s.slot)
	if s.tls != nil {
		l.releaseCharge(&s.tls.charged)
	}
	s.tls = nil // to free memory, because the handler may keep the stream
	g.hadEvent = true
	s.handler.Ended(s.err)
	l.relay.active.Done()
}
