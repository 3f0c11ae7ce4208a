package relay

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// unsentLimitOutsideLoop is TCP_NOTSENT_LOWAT for a connection that has left its event loop, for example for net/http. No loop can
// throttle it, and the send buffer of a slow download would otherwise take megabytes of the cgroup's memory.
const unsentLimitOutsideLoop = 128 << 10

// leaveLoop moves the socket from its event loop to Go's netpoller. On error the socket is closed.
func (c *Conn) leaveLoop() error {
	if !c.inLoop() {
		return nil
	}
	s := &c.socket
	if s.fd < 0 {
		return net.ErrClosed
	}
	if c.ticket != nil { // Send a delayed TLS session ticket.
		heldBack := c.ticket.filter(nil)
		if _, err := s.write(heldBack); err != nil {
			s.close()
			return err
		}
		c.ticket = nil
	}
	if inEpoll := s.leaveSlot(); inEpoll { // Closing s.fd would not remove the socket from epoll, because net.FileConn keeps a duplicate.
		unix.EpollCtl(s.loop.poller.epoll, unix.EPOLL_CTL_DEL, s.fd, nil)
	}
	rawSetInt(s.fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, unsentLimitOutsideLoop)
	f := os.NewFile(uintptr(s.fd), "client")
	s.fd = -1
	defer f.Close()
	tcp, err := net.FileConn(f)
	if err != nil {
		return err
	}
	c.tcp = tcp.(*net.TCPConn)
	c.raw, err = c.tcp.SyscallConn()
	return err
}

// joinLoop gives the socket back to the loop that it has left, if there is one. On error it stays with the netpoller.
func (c *Conn) joinLoop() error {
	s := &c.socket
	if s.loop == nil {
		return nil
	}
	fd, err := duplicate(c.raw)
	if err != nil {
		return err
	}
	rawSetInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 0) // the host's default
	c.tcp.Close()
	c.tcp, c.raw = nil, nil
	s.fd, s.readDeadline, s.writeDeadline = fd, 0, 0
	s.loop.setups.Add(1) // The caller will start a new setup for c with [Relay.Go].
	return nil
}
