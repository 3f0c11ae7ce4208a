package relay

import (
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// If the relay has event loops, an [Acceptor] runs in one of them as a coroutine, which yields to the loop instead of blocking. So does
// the setup of each connection, the work before it is relayed.

// acceptBatch is how many connections are accepted before the other coroutines may run.
const acceptBatch = 64

// listenInLoop gives a duplicate of the listening socket to the first loop, which accepts the connections for all loops.
func (r *Relay) listenInLoop(raw syscall.RawConn) (*Conn, error) {
	fd, err := duplicate(raw)
	if err != nil {
		return nil, err
	}
	r.loops[0].setups.Add(1) // The acceptor's coroutine counts as a setup.
	return &Conn{socket: socket{fd: fd, slot: noSlot, loop: r.loops[0], fixedLocal: fixedLocalAddress(fd)}}, nil
}

// fixedLocalAddress returns the local address that all connections of a listening socket have, or nil if they may differ. A transparent
// socket, which systemd can pass on, also gets connections to other addresses than its own.
func fixedLocalAddress(fd int) *netip.AddrPort {
	bound := rawLocal(fd)
	transparent, err := unix.GetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_TRANSPARENT)
	if err != nil || transparent != 0 || !bound.IsValid() || bound.Addr().IsUnspecified() {
		return nil
	}
	return &bound
}

// acceptInLoop implements [Acceptor.Accept]. After [Acceptor.Finish] it still accepts the connections in the kernel's queue. It stops
// after as many as the queue can hold, because new clients could keep refilling it.
func (a *Acceptor) acceptInLoop() (*Conn, error) {
	s := &a.loopListener.socket
	for {
		closed := s.coroutine.aborted
		if closed && (!a.finishing || a.acceptedAfterFinish > listenBacklog(s.fd)) {
			return nil, net.ErrClosed
		}
		if s.acceptAttempts++; s.acceptAttempts > acceptBatch {
			s.acceptAttempts, a.inReconnectStorm = 0, true // A full batch indicates a storm, so spread new connections over all loops.
			s.coroutine.makeRunnable()
			s.coroutine.yield(struct{}{})
			continue
		}
		if a.suspended.Load() && !closed {
			a.waitForWake()
			continue
		}
		admission, err := a.awaitAdmission() // waits for enough memory and file descriptors
		if err != nil {
			if closed {
				return nil, err
			}
			continue // Close or Finish has interrupted the wait. The next iteration handles both.
		}
		fd, from, err := s.accept()
		switch {
		case err == nil:
			a.chargeAccepted(admission)
			if closed {
				a.acceptedAfterFinish++
			}
			l := a.relay.chooseLoopForSetup(a.inReconnectStorm)
			return &Conn{socket: socket{fd: fd, slot: noSlot, peer: from, fixedLocal: s.fixedLocal, acceptor: a, loop: l}, admission: admission}, nil
		case err == unix.EINTR, closed && err == unix.ECONNABORTED: // Retry: one aborted client must not end Finish early.
		case closed: // the queue is empty, or there are no descriptors
			return nil, net.ErrClosed
		case err == unix.EAGAIN:
			s.acceptAttempts, a.inReconnectStorm = 0, false
			if err := s.wait(toRead, noDeadline); err != nil && !s.coroutine.aborted {
				return nil, err
			}
		default:
			return nil, os.NewSyscallError("accept4", err)
		}
	}
}

// accept returns the next connection in the queue of a listening socket, or EAGAIN.
func (s *socket) accept() (fd int, from netip.AddrPort, err error) {
	// accept4 creates a socket and a file before it looks at the queue, so it costs several times more than a poll if the queue is empty. The
	// first attempt of a batch needs no poll, because a connection is usually waiting.
	if isFirst := s.acceptAttempts == 1; !isFirst && !rawReady(s.fd, unix.POLLIN) {
		return -1, from, unix.EAGAIN
	}
	return rawAccept(s.fd)
}

// listenBacklog returns the backlog of a listening socket, which Linux reports in Sacked (tcp_get_info). The queue can hold backlog+1
// connections.
func listenBacklog(fd int) int {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return int(info.Sacked)
}

// fileOf is like ln.File, but calling Fd on the result does not make the socket blocking.
func fileOf(ln *net.TCPListener) (*os.File, error) {
	raw, err := ln.SyscallConn()
	if err != nil {
		return nil, err
	}
	fd, err := duplicate(raw)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), "listener"), nil
}

func (s *socket) file() (*os.File, error) {
	fd, err := unix.FcntlInt(uintptr(s.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("fcntl", err)
	}
	return os.NewFile(uintptr(fd), "listener"), nil
}

// waitForWake yields until the coroutine is resumed by something other than the socket.
func (s *socket) waitForWake() error { return s.coroutine.wait(noDeadline) }

// pause yields for d. It returns false if the coroutine was aborted.
func (s *socket) pause(d time.Duration) bool {
	deadline := s.deadlineTick(time.Now().Add(d))
	for s.coroutine.wait(deadline) == nil { // resumed early
	}
	return !s.coroutine.aborted
}
