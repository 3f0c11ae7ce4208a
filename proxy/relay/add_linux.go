package relay

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// How the sockets of a new pair are given to a loop.

func (r *Relay) addToLoop(c, u end, o Options, done func(Result)) (Pair, error) {
	l := r.chooseAfterSetup(c.conn.socket.loop)
	p := &loopPair{follow: o.Follow}
	p.pairState = newPairState(o, done)
	p.window.queue.add() // the setup has written to the client
	m := message{pair: p, postponed: u.conn.socket.postponed.take()}
	for i, e := range [...]end{c, u} {
		fd, err := e.conn.fd()
		if err != nil {
			if i > 0 && c.conn.tcp != nil {
				unix.Close(int(p.sides[0].fd))
			}
			return nil, err
		}
		p.sides[i].fd = int32(fd)
	}
	begun := c.conn.coroutineIn(l)
	if begun && u.conn.tcp == nil {
		m.settled = l.inheritSlot(p, [2]*socket{&c.conn.socket, &u.conn.socket})
	}
	for i, e := range [...]end{c.switchRecords(), u.switchRecords()} {
		p.sides[i].tls = e.tlsSide()
		// crypto/tls may hold payload that leftOver cannot see, so such a side always gets a first read.
		if rest := e.leftOver(); e.tls != nil || !rest.isEmpty() {
			if m.rest == nil {
				m.rest = new([2]leftOver)
			}
			m.rest[i] = rest
		}
		m.registered[i] = e.conn.release(l)
	}
	l.countPairs(1)
	r.pairs.Add(1)
	p.loop.Store(l)
	if begun {
		l.added = append(l.added, m)
		return p, nil
	}
	l.post(m)
	return p, nil
}

// coroutineIn reports whether c has a coroutine in l, which is then the caller.
func (c *Conn) coroutineIn(l *loop) bool {
	return c.tcp == nil && c.socket.loop == l && c.socket.coroutine != nil
}

// fd returns the descriptor for a loop. It first sets up postponed probes, unless the caller has taken that task over.
func (c *Conn) fd() (int, error) {
	if c.tcp == nil {
		c.socket.postponed.start(c.socket.fd)
		return c.socket.fd, nil
	}
	return duplicate(c.raw)
}

// release makes l the only user of the socket. It reports whether l watches it already.
func (c *Conn) release(l *loop) (registered bool) {
	c.relayed = true
	if c.tcp != nil {
		c.tcp.Close() // this descriptor belongs to Go's netpoller; the loop has the duplicate
		c.tcp, c.raw = nil, nil
		c.socket.fd, c.socket.slot = -1, -1
		return false
	}
	registered = c.socket.forget()
	if registered && c.socket.loop != l {
		unix.EpollCtl(c.socket.loop.poller.epoll, unix.EPOLL_CTL_DEL, c.socket.fd, nil)
		registered = false
	}
	c.socket.fd = -1
	return registered
}

// duplicate returns another descriptor of the socket.
func duplicate(raw syscall.RawConn) (fd int, err error) {
	cerr := raw.Control(func(old uintptr) {
		fd, err = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0)
	})
	if cerr != nil {
		return -1, cerr
	}
	if err != nil {
		return -1, os.NewSyscallError("dup", err)
	}
	return fd, nil
}
