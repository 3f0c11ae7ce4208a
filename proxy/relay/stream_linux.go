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

// loopStream is a stream in a loop, and belongs to the loop's goroutine. Only settle and endOverdue close sockets and
// call Ended, so callers of a handler need not expect that a stream is gone afterwards.
type loopStream struct {
	group   *loopGroup
	handler Handler
	tls     *tlsSide // nil for plain TCP
	text    queue    // with TLS: payload that is not encrypted yet
	wire    queue    // what goes to the socket next
	err     error    // why the stream ends; nil while it does not
	last    int64    // tick at which bytes last came
	until   int64    // tick at which the stream is closed at the latest; 0 for never
	fd      int32
	slot    int32
	charged int32 // to the loop's meter, for text and wire
	grade   uint8 // determines the size of the next read, minRead << grade

	readable  bool // a read may bring something
	readFully bool // read until EAGAIN, since there may be more after a short read
	paused    bool
	queued    bool // in streamSet.again
	dirty     bool // in loopGroup.dirty
	full      bool // the socket did not accept everything; an event comes when it does
	over      bool // the peer has ended its stream
	closed    bool // Close or Abort was called: nothing more is received
	broken    bool // a write failed: the rest is dropped
	notified  bool // close_notify was sent
	shut      bool // FIN was sent
	hangUp    bool // close the socket at the end of the turn
	detached  bool // it is being handed over or joined: nothing is read or written
	gone      bool // closed, and Ended was called
}

// begin adds s to the loop.
func (s *loopStream) begin(begin func(Stream) Handler, rest leftOver, registered bool) {
	l := s.group.loop
	set := &l.streams
	s.group.streams++
	s.group.list() // It may have been released while the stream was on its way.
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
	s.last = l.now
	s.handler = begin(s)
	op := unix.EPOLL_CTL_ADD
	if registered {
		op = unix.EPOLL_CTL_MOD
	}
	l.generations.renew(s.slot, streamEvent)
	if err := l.watch(op, int(s.fd), true, s.slot, streamEvent); err != nil {
		s.lost(os.NewSyscallError("epoll_ctl", err))
		return
	}
	s.readable = true // bytes may have come before the loop watched the socket
	if len(rest.plain) > 0 {
		s.receive(rest.plain)
	}
	if rest.err != nil || len(rest.bytes) > 0 || s.tls != nil {
		s.take(rest.bytes, rest.err)
	}
	s.pump()
}

// Pause implements Stream.
func (s *loopStream) Pause(on bool) {
	if s.paused = on; on {
		s.grade = 0
		return
	}
	s.readLater()
}

// Close implements Stream.
func (s *loopStream) Close() {
	if s.gone {
		return
	}
	s.closed = true
	s.fail(net.ErrClosed)
	s.endWithin(s.group.loop.relay.grace.stream)
	s.readLater() // to see the peer's end, also while paused
}

// Abort implements Stream.
func (s *loopStream) Abort() {
	if s.gone {
		return
	}
	s.closed, s.broken = true, true
	s.drop()
	s.lost(net.ErrClosed)
}

// readLater continues reading in the next turn, or later in this one.
func (s *loopStream) readLater() {
	if s.readable && !s.queued && !s.gone {
		s.queued = true
		s.group.loop.streams.again = append(s.group.loop.streams.again, s)
	}
}

// pump receives what has arrived, up to its share of a turn.
func (s *loopStream) pump() {
	l := s.group.loop
	for share := turnShare; s.reads(); {
		if share <= 0 {
			s.readLater()
			return
		}
		size := minRead << s.grade
		n, err := rawRead(int(s.fd), l.in.take(size))
		switch {
		case err == unix.EINTR:
			continue
		case err == unix.EAGAIN:
			s.readable = false
			return
		case err != nil:
			s.lost(os.NewSyscallError("read", err))
			return
		case n == 0:
			s.take(nil, io.EOF)
			return
		}
		share -= n
		l.sample.countStream(n)
		if n < size && !s.readFully {
			s.readable = false // see loopPair.pump
		}
		if n == size && s.grade < maxGrade {
			s.grade++
		}
		s.take(l.in[:n], nil)
	}
}

func (s *loopStream) reads() bool {
	return s.readable && !s.over && !s.hangUp && !s.gone && !s.detached && (!s.paused || s.closed)
}

// take gives the handler the payload of the bytes that came; end is the error that follows them.
func (s *loopStream) take(b []byte, end error) {
	switch {
	case s.closed: // only the end matters
	case s.tls == nil:
		if len(b) > 0 {
			s.receive(b)
		}
	case s.tls.own != nil:
		end = s.open(b, end)
	default:
		end = s.openStd(b, end)
	}
	switch {
	case end == nil:
	case errors.Is(end, io.EOF):
		s.over = true
		s.fail(io.EOF)
		s.endWithin(s.group.loop.relay.grace.stream)
	default:
		s.lost(end)
	}
}

func (s *loopStream) open(b []byte, end error) error {
	l := s.group.loop
	plain, err := l.decrypt(s.tls, b)
	s.answer(l.work.Reply)
	l.work.Reply = l.work.Reply[:0]
	if len(plain) > 0 {
		s.receive(plain)
	}
	if err != nil {
		return err
	}
	return end
}

func (s *loopStream) openStd(b []byte, end error) error {
	l, t := s.group.loop, s.tls
	t.under.unread, t.under.end = b, end
	for {
		n, err := t.std.Read(l.plain.take(record.MaxPayload))
		s.answer(l.staged)
		l.staged = l.staged[:0]
		if n > 0 {
			s.receive(l.plain[:n])
		}
		switch {
		case err == errNoData:
			t.under.unread = nil // it is a slice of the loop's buffer
			t.switchRecords()
			return nil
		case err != nil:
			return streamEnd(err)
		}
	}
}

func (s *loopStream) receive(b []byte) {
	s.last = s.group.loop.now
	if s.closed {
		return
	}
	s.group.touched = true
	s.handler.Receive(b)
}

// fail stores why the stream ends, unless that is known already.
func (s *loopStream) fail(err error) {
	if s.err == nil {
		s.err = err
	}
	s.mark()
}

// lost closes the stream at the end of this turn.
func (s *loopStream) lost(err error) {
	s.hangUp = true
	s.fail(err)
}

// endWithin limits how long the end of the stream may take.
func (s *loopStream) endWithin(d time.Duration) {
	until := s.group.loop.now + ticks(d)
	if s.until == 0 {
		s.group.leaving = append(s.group.leaving, s)
		s.until = until
	}
	s.until = min(s.until, until)
}

// settle sends what is queued, and continues the end of the stream.
func (s *loopStream) settle() {
	if s.gone || s.detached {
		return
	}
	s.flush()
	switch {
	case s.err == nil:
		return
	case s.hangUp, s.broken && (s.over || s.closed || s.paused):
		s.finish()
		return
	case s.broken: // keep receiving what the peer sent before
		return
	}
	if s.tls != nil && !s.notified && s.text.size() == 0 {
		s.notified = true
		l := s.group.loop
		s.tls.closeNotify(l)
		s.wire.add(l, l.staged)
		l.staged = l.staged[:0]
		s.flush()
	}
	switch {
	case s.unsent() > 0:
	case s.over:
		s.finish()
	case !s.shut:
		s.shut = true
		rawShutdown(int(s.fd))
	}
}

// finish closes the socket and calls Ended.
func (s *loopStream) finish() {
	g, l := s.group, s.group.loop
	s.gone = true
	g.streams--
	s.drop()
	rawClose(int(s.fd)) // This removes it from epoll, unless a copy is open; see generations.
	l.streams.bySlot[s.slot] = nil
	l.streams.free = append(l.streams.free, s.slot)
	if s.tls != nil {
		l.charge(&s.tls.charged, 0)
	}
	s.tls = nil // to free memory, because the handler may keep the stream
	g.touched = true
	s.handler.Ended(s.err)
	l.relay.pairs.Done()
}
