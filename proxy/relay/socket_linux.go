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

// socket is the TCP socket of a Conn that a coroutine uses. Reads and writes are tried at once, and wait in the loop
// only if they have to.
type socket struct {
	fd          int // -1 if closed or given to a pair
	loop        *loop
	coroutine   *coroutine // nil before and after the setup
	slot        int32      // reserved in loop.pairs, from the first wait on; otherwise -1
	side        int32      // Which side of that slot the socket is.
	ready       uint32     // events that came since the last wait for them
	awaits      uint32     // events that the coroutine waits for; 0 if none
	watchWrites bool       // the loop also gets an event when the socket becomes writable
	drained     bool       // a read would find nothing, unless an event is on its way
	owesAck     bool       // bytes were read, and nothing has been sent since
	readFully   bool       // there may be more after a short read
	failed      bool       // the kernel reported an error
	ended       bool       // the kernel reported that the peer has closed or reset the connection
	aborted     bool       // Conn.Abort was called
	batch       int        // connections accepted without a pause

	readBy, writeBy int64 // ticks; 0 means never
	peer            netip.AddrPort
	bound           *netip.AddrPort // the local address, if the listening socket determines it; otherwise nil
	postponed       postponedProbes // The probes that a dialled socket still lacks.

	acceptor         *Acceptor         // nil if it was dialled
	waiting          *waitingHandshake // nil unless it is in a queue of handshakes
	expectsHandshake bool              // see [Conn.ExpectHandshake]
}

const (
	toRead  = unix.EPOLLIN
	toWrite = unix.EPOLLOUT
)

// wait yields until the socket is ready for what the caller wants to do.
func (s *socket) wait(want uint32, by int64) error {
	if s.fd < 0 {
		return net.ErrClosed
	}
	if s.slot < 0 || want == toWrite && !s.watchWrites {
		if err := s.loop.register(s, want == toWrite); err != nil {
			return err
		}
	}
	s.awaits = want
	defer func() { s.awaits = 0 }()
	if s.ready&want == 0 {
		defer s.coroutine.waitedFor(s, time.Now())
	}
	for s.ready&want == 0 {
		err := s.coroutine.wait(by)
		if err != nil && (s.coroutine.aborted || s.ready&want == 0) { // an event that came in time counts, even if the coroutine is resumed late
			return err
		}
	}
	s.ready &^= want
	return nil
}

// park yields until the coroutine is resumed, also by an event of the socket.
func (s *socket) park() error { return s.parkUntil(0) }

// parkUntil is like park, but ends at tick by at the latest (0 for never).
func (s *socket) parkUntil(by int64) error {
	if s.fd >= 0 && s.slot < 0 {
		if err := s.loop.register(s, false); err != nil {
			return err
		}
	}
	s.awaits = toRead | toWrite
	err := s.coroutine.wait(by)
	s.awaits = 0
	return err
}

// handle stores events of s, and resumes the coroutine if it waits for them.
func (s *socket) handle(events uint32) {
	if s.waiting != nil {
		s.waiting.handle(events)
	}
	s.failed = s.failed || events&(unix.EPOLLHUP|unix.EPOLLERR) != 0
	s.readFully = s.readFully || events&(unix.EPOLLPRI|endEvents) != 0
	if events&endEvents != 0 {
		s.ended = true
		events |= toRead | toWrite
	}
	s.drained = s.drained && events&(toRead|unix.EPOLLPRI) == 0
	s.ready |= events & (toRead | toWrite)
	if events&s.awaits != 0 {
		s.coroutine.ready()
	}
}

func (s *socket) read(p []byte) (int, error) {
	for {
		if s.fd < 0 || s.coroutine.aborted {
			return 0, net.ErrClosed
		}
		if s.drained && s.coroutine.over(s.readBy) == nil { // After the deadline, a read still returns what has just arrived.
			s.acknowledge()
			if err := s.wait(toRead, s.readBy); err != nil {
				return 0, err
			}
		}
		n, err := rawRead(s.fd, p)
		if s.drained = err == unix.EAGAIN || 0 < n && n < len(p) && !s.readFully; s.drained {
			s.ready &^= toRead
		}
		switch {
		case err == unix.EINTR:
		case err == unix.EAGAIN:
			if err := s.coroutine.over(s.readBy); err != nil {
				return 0, err
			}
		case err != nil:
			return 0, os.NewSyscallError("read", err)
		case n == 0 && len(p) > 0:
			return 0, io.EOF
		case s == &s.coroutine.conn.socket && !s.coroutine.discarding && !s.coroutine.chargeReceived(n):
			return 0, budget.ErrUsedUp
		default:
			s.owesAck = true
			return n, nil
		}
	}
}

// acknowledge sends the ACK that the kernel would hold back for 40 ms or more, in the hope of a response to carry it. A peer with Nagle's
// algorithm sends nothing more until then.
func (s *socket) acknowledge() {
	const onlyThisAck = 2 // After an even value, later ACKs travel with the responses again (__tcp_sock_set_quickack in Linux).
	if s.owesAck {
		s.owesAck = false
		rawSetInt(s.fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, onlyThisAck)
	}
}

// ahead returns the next bytes in the loop's buffer. They are valid until the coroutine yields.
func (s *socket) ahead() ([]byte, error) {
	in := s.loop.in.take(minRead) // The loop may replace its buffer while the read waits.
	n, err := s.read(in)
	return in[:n], err
}

// discard drops the next bytes. It lets the rest of the loop run first, because a fast peer would never make it wait.
func (s *socket) discard() error {
	s.coroutine.discarding = true
	s.coroutine.ready()
	s.coroutine.yield(struct{}{})
	_, err := s.ahead()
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
			if err := s.wait(toWrite, s.writeBy); err != nil {
				return n, err
			}
		case err != nil:
			return n, os.NewSyscallError("write", err)
		default:
			n += m
			s.owesAck = false
		}
	}
	return n, nil
}

func (s *socket) close() error {
	if s.fd < 0 {
		return net.ErrClosed
	}
	s.forget()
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

// deadline converts t to ticks.
func (s *socket) deadline(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(int64((t.Sub(s.loop.relay.began)+tick-1)/tick), 1)
}

// local returns the address that the peer dialled.
func (s *socket) local() netip.AddrPort {
	if s.bound != nil {
		return *s.bound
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

// dialOutside runs dial in a goroutine, because it would block the loop, and brings its connection into the loop.
func (s *socket) dialOutside(dial func(context.Context) (*Conn, error)) (*Conn, error) {
	var d *Conn
	var err error
	began := time.Now()
	s.coroutine.runOutside(func(ctx context.Context) { d, err = dial(ctx) })
	s.coroutine.waits.Dialled += time.Since(began)
	if err != nil {
		return nil, err
	}
	defer d.Close() // this descriptor belongs to Go's netpoller
	fd, err := duplicate(d.raw)
	if err != nil {
		return nil, err
	}
	return &Conn{socket: socket{fd: fd, slot: -1, loop: s.loop, coroutine: s.coroutine, peer: d.Peer()}}, nil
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
	c := &Conn{socket: socket{fd: fd, slot: -1, loop: s.loop, coroutine: s.coroutine, peer: to, writeBy: s.deadline(o.Deadline), drained: true}}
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
	if s.postponed = o.TCP.postponeProbes(); s.postponed != (postponedProbes{}) {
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
	if err == nil || err != unix.EINPROGRESS && err != unix.EINTR {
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
		next := max(s.deadline(time.Now()), s.loop.now+1)
		if s.writeBy != 0 && next >= s.writeBy {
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
	return s.wait(toWrite, s.writeBy)
}

// beginLongWork is called before a computation that other loops must not wait for.
func (s *socket) beginLongWork() {
	if s.coroutine != nil {
		s.loop.poller.leaveNetpoller()
	}
}

// waits returns what [Conn.Waited] does.
func (s *socket) waits() Waits {
	if s.coroutine == nil {
		return Waits{}
	}
	return s.coroutine.waits
}
