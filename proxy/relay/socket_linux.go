package relay

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"golang.org/x/sys/unix"
)

// socket is the non-blocking TCP socket of an [Acceptor], or of a [Conn] during its setup. Both run as a [coroutine] of an event loop.
// If a read or write would block, the coroutine yields until epoll reports the socket.
type socket struct {
	fd             int // -1 if closed or given to a [Pair]
	loop           *loop
	coroutine      *coroutine // nil before and after the setup
	slot           int32      // the index in loop.pairs that its epoll events carry; noSlot until the first wait
	side           int32      // the constant client or upstream
	ready          uint32     // events that have come and that no wait has consumed
	awaitedEvents  uint32     // 0 while the coroutine waits for none
	watchWrites    bool       // the loop also gets an event when the socket becomes writable
	knownEmpty     bool       // newly dialled or emptied by a read, and no input was reported since
	ackPending     bool       // bytes were read, and no write has carried their ACK yet
	mustDrain      bool       // read until EAGAIN, because a short read may stop before urgent data or EOF
	failed         bool       // the kernel reported an error
	peerEnded      bool       // the kernel reported that the peer has closed or reset the connection
	aborted        bool       // Conn.Abort was called
	acceptAttempts int        // for an Acceptor: in the current batch

	readDeadline, writeDeadline int64 // in ticks (100 ms), or noDeadline
	peer                        netip.AddrPort
	fixedLocal                  *netip.AddrPort    // the local address, if the listener has only one
	postponedKeepAlive          postponedKeepAlive // applied some seconds after dialling, to save system calls

	acceptor         *Acceptor         // nil if it was dialled
	queuedHandshake  *waitingHandshake // set while its TLS handshake waits for CPU time
	expectsHandshake bool              // see [Conn.ExpectHandshake]
}

const (
	toRead  = unix.EPOLLIN
	toWrite = unix.EPOLLOUT
)

// wait yields until the socket is ready for want, which is toRead or toWrite. deadline is a tick or noDeadline.
func (s *socket) wait(want uint32, deadline int64) error {
	if s.fd < 0 {
		return net.ErrClosed
	}
	if s.slot == noSlot || want == toWrite && !s.watchWrites {
		if err := s.loop.register(s, want == toWrite); err != nil {
			return err
		}
	}
	s.awaitedEvents = want
	defer func() { s.awaitedEvents = 0 }()
	if s.ready&want == 0 {
		defer s.coroutine.recordWaitTime(s, time.Now())
	}
	for s.ready&want == 0 {
		err := s.coroutine.wait(deadline)
		if err != nil && (s.coroutine.aborted || s.ready&want == 0) { // an event that came in time counts, even if the coroutine is resumed late
			return err
		}
	}
	s.ready &^= want
	return nil
}

// park yields until anything resumes the coroutine, such as [Conn.Wake] or an event of the socket.
func (s *socket) park() error { return s.parkUntil(noDeadline) }

func (s *socket) parkUntil(deadline int64) error {
	if s.fd >= 0 && s.slot == noSlot {
		if err := s.loop.register(s, withoutWriteEvents); err != nil {
			return err
		}
	}
	s.awaitedEvents = toRead | toWrite
	err := s.coroutine.wait(deadline)
	s.awaitedEvents = 0
	return err
}

// handle stores events of s, and resumes the coroutine if it waits for them.
func (s *socket) handle(events uint32) {
	if s.queuedHandshake != nil {
		s.queuedHandshake.handle(events)
	}
	s.failed = s.failed || events&(unix.EPOLLHUP|unix.EPOLLERR) != 0
	s.mustDrain = s.mustDrain || events&(unix.EPOLLPRI|endEvents) != 0
	if events&endEvents != 0 {
		s.peerEnded = true
		events |= toRead | toWrite
	}
	s.knownEmpty = s.knownEmpty && events&(toRead|unix.EPOLLPRI) == 0
	s.ready |= events & (toRead | toWrite)
	if events&s.awaitedEvents != 0 {
		s.coroutine.makeRunnable()
	}
}

func (s *socket) read(p []byte) (int, error) {
	for {
		if s.fd < 0 || s.coroutine.aborted {
			return 0, net.ErrClosed
		}
		if s.knownEmpty && s.coroutine.abortOrTimeout(s.readDeadline) == nil { // After the deadline, a read still returns what has just arrived.
			s.acknowledge()
			if err := s.wait(toRead, s.readDeadline); err != nil {
				return 0, err
			}
		}
		n, err := rawRead(s.fd, p)
		shortRead := 0 < n && n < len(p)
		s.knownEmpty = err == unix.EAGAIN || (shortRead && !s.mustDrain)
		if s.knownEmpty {
			s.ready &^= toRead
		}
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			if err := s.coroutine.abortOrTimeout(s.readDeadline); err != nil {
				return 0, err
			}
		case err != nil:
			return 0, os.NewSyscallError("read", err)
		case n == 0 && len(p) > 0:
			return 0, io.EOF
		default:
			isClient := s == &s.coroutine.conn.socket
			if isClient && !s.coroutine.uncharged && !s.coroutine.chargeMemoryFor(n) {
				return 0, budget.ErrUsedUp
			}
			s.ackPending = true
			return n, nil
		}
	}
}

// acknowledge sends a delayed ACK now. The kernel would hold it back for 40 ms or more, and a peer with Nagle's algorithm sends nothing
// more until then.
func (s *socket) acknowledge() {
	const onlyThisAck = 2 // With an even value, Linux goes back to delaying ACKs afterwards; see __tcp_sock_set_quickack.
	if s.ackPending {
		s.ackPending = false
		rawSetInt(s.fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, onlyThisAck)
	}
}

// readChunk reads into the loop's shared buffer. The bytes are valid until the coroutine yields.
func (s *socket) readChunk() ([]byte, error) {
	in := s.loop.readBuffer.take(minRead) // Keep this slice, because the loop may replace its buffer while the read waits.
	n, err := s.read(in)
	return in[:n], err
}

func (s *socket) stopCharging() { s.coroutine.uncharged = true }

// discard reads and drops the next bytes. It yields first, because otherwise a peer that keeps sending would block the loop.
func (s *socket) discard() error {
	s.stopCharging()
	s.coroutine.makeRunnable()
	s.coroutine.yield(struct{}{})
	_, err := s.readChunk()
	return err
}

func (s *socket) write(p []byte) (n int, err error) {
	for n < len(p) {
		if s.fd < 0 || s.coroutine.aborted {
			return n, net.ErrClosed
		}
		m, err := rawWrite(s.fd, p[n:])
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			if err := s.wait(toWrite, s.writeDeadline); err != nil {
				return n, err
			}
		case err != nil:
			return n, os.NewSyscallError("write", err)
		default:
			n += m
			s.ackPending = false
		}
	}
	return n, nil
}

func (s *socket) close() error {
	if s.fd < 0 {
		return net.ErrClosed
	}
	s.leaveSlot()
	rawClose(s.fd)
	s.fd = -1
	return nil
}

func (s *socket) reset() error {
	if s.fd >= 0 {
		unix.SetsockoptLinger(s.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	}
	return s.close()
}

func (s *socket) closeWrite() error {
	return os.NewSyscallError("shutdown", unix.Shutdown(s.fd, unix.SHUT_WR))
}

// deadlineTick rounds t up to a tick. The zero time gives noDeadline.
func (s *socket) deadlineTick(t time.Time) int64 {
	if t.IsZero() {
		return noDeadline
	}
	return max(int64((t.Sub(s.loop.relay.began)+tick-1)/tick), 1)
}

// local returns the address that the peer dialled.
func (s *socket) local() netip.AddrPort {
	if s.fixedLocal != nil {
		return *s.fixedLocal
	}
	return rawLocal(s.fd)
}

// peerClosed reports whether the peer has closed or reset the connection, even if there are unread bytes before the
// end.
func peerClosed(fd int) bool {
	const established = 1 // TCP_ESTABLISHED, see tcp_states.h
	info, err := rawTCPInfo(fd)
	return err == nil && info.State != established
}

// dialInGoroutine runs dial in a goroutine, because it would block the loop, and brings its connection into the loop.
func (s *socket) dialInGoroutine(dial func(context.Context) (*Conn, error)) (*Conn, error) {
	var d *Conn
	var err error
	began := time.Now()
	s.coroutine.runInGoroutine(func(ctx context.Context) { d, err = dial(ctx) })
	s.coroutine.waitTimes.Dialled += time.Since(began)
	if err != nil {
		return nil, err
	}
	defer d.Close() // this descriptor belongs to Go's netpoller
	fd, err := duplicate(d.raw)
	if err != nil {
		return nil, err
	}
	return &Conn{socket: socket{fd: fd, slot: noSlot, loop: s.loop, coroutine: s.coroutine, peer: d.Peer()}}, nil
}

func (s *socket) dial(to netip.AddrPort, o DialOptions) (*Conn, error) {
	family := unix.AF_INET
	if to.Addr().Is6() {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, dialError(to, o, os.NewSyscallError("socket", err))
	}
	c := &Conn{socket: socket{
		fd: fd, slot: noSlot, loop: s.loop, coroutine: s.coroutine, peer: to, writeDeadline: s.deadlineTick(o.Deadline), knownEmpty: true,
	}}
	if err := c.socket.connect(o); err != nil {
		c.Close()
		return nil, dialError(to, o, err)
	}
	return c, nil
}

func dialError(to netip.AddrPort, o DialOptions, err error) error {
	failed := &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	if o.Source.IsValid() {
		failed.Source = net.TCPAddrFromAddrPort(netip.AddrPortFrom(o.Source, 0))
	}
	return failed
}

// connect makes the connection to s.peer.
func (s *socket) connect(o DialOptions) error {
	if s.postponedKeepAlive = o.TCP.postponeKeepAlive(); s.postponedKeepAlive != (postponedKeepAlive{}) {
		o.TCP.KeepAlive = 0
	}
	o.prepare(s.fd)
	if o.Source.IsValid() {
		if err := rawBind(s.fd, o.Source); err != nil {
			return os.NewSyscallError("bind", err)
		}
	}
	err := rawConnect(s.fd, s.peer)
	if err == unix.EINPROGRESS && s.peer.Addr().IsLoopback() {
		// On loopback the kernel has handled both ends by now, and a second call returns the result without a wait.
		if err = rawConnect(s.fd, s.peer); err == unix.EALREADY {
			err = unix.EINPROGRESS
		}
	}
	if err == nil {
		return nil
	}
	if err != unix.EINPROGRESS && err != unix.EINTR {
		return os.NewSyscallError("connect", err)
	}
	if err := s.waitConnected(o.Watch); err != nil {
		return err
	}
	if !s.failed {
		return nil
	}
	code, err := unix.GetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_ERROR)
	if err == nil && code != 0 {
		err = unix.Errno(code)
	}
	return os.NewSyscallError("connect", err)
}

// waitConnected waits for the result of connect, and consults watch at each tick. watch may be nil.
func (s *socket) waitConnected(watch DialWatch) error {
	for began := time.Now(); watch != nil; {
		next := max(s.deadlineTick(time.Now()), s.loop.now+1)
		if s.writeDeadline != noDeadline && next >= s.writeDeadline {
			break
		}
		if err := s.wait(toWrite, next); err != os.ErrDeadlineExceeded {
			return err
		}
		if !awaitsSynAck(s.fd) {
			break
		}
		if err := watch.Unanswered(time.Since(began)); err != nil {
			return err
		}
	}
	return s.wait(toWrite, s.writeDeadline)
}

// beginLongWork must precede a slow computation. This thread may be running Go's netpoller for all loops, so another takes that over.
func (s *socket) beginLongWork() {
	if s.coroutine != nil {
		s.loop.poller.handOffNetpoller()
	}
}

// waitTimes implements [Conn.Waited].
func (s *socket) waitTimes() Waits {
	if s.coroutine == nil {
		return Waits{}
	}
	return s.coroutine.waitTimes
}
