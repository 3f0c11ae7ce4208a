package relay

import (
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// independentUnsent is TCP_NOTSENT_LOWAT for a connection from [Independent]: how many unsent bytes the kernel accepts. No event loop can
// throttle such a connection, and the send buffer of a slow download would otherwise take megabytes of the cgroup's memory.
const independentUnsent = 128 << 10

// leaveLoop moves the socket from its event loop to Go's netpoller. On error the socket is closed.
func (c *Conn) leaveLoop() error {
	if !c.inLoop() {
		return nil
	}
	s := &c.socket
	if s.fd < 0 {
		return net.ErrClosed
	}
	if c.ticket != nil { // Send a TLS session ticket that was held back.
		if _, err := s.write(c.ticket.filter(nil)); err != nil {
			s.close()
			return err
		}
		c.ticket = nil
	}
	if inEpoll := s.forget(); inEpoll { // Closing s.fd would not remove the socket from epoll, because net.FileConn keeps a duplicate.
		unix.EpollCtl(s.loop.poller.epoll, unix.EPOLL_CTL_DEL, s.fd, nil)
	}
	rawSetInt(s.fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, independentUnsent)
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
	s.loop.setups.Add(1) // Count the coroutine that [Relay.Go] will start for c.
	return nil
}
