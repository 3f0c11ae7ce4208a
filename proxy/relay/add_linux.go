package relay

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// addToLoop implements [Relay.Add] for event loops. It gives the sockets of the client c and the endpoint u to a loop, as a new pair.
//
// Add ends the setup of a connection: its handshakes and first packets. The setup runs either as a goroutine, or as a coroutine inside a
// loop. In the second case its sockets may be in the chosen loop's epoll instance already, and then stay there.
func (r *Relay) addToLoop(c, u connLayers, o Options, done func(Result)) (Pair, error) {
	l := r.chooseLoopAfterSetup(c.conn.socket.loop)
	p := &loopPair{follow: o.Follow}
	p.pairState = newPairState(o, done)
	p.watchClientSendQueue() // the kernel may still hold what the setup wrote to the client

	m := message{pair: p, tcpKeepAlive: u.conn.socket.postponedKeepAlive.take()} // The loop will apply it later.
	for i, layers := range [...]connLayers{c, u} {
		fd, err := layers.conn.fdForLoop()
		if err != nil {
			if i > 0 && !c.conn.inLoop() {
				unix.Close(int(p.sides[0].fd)) // the client's duplicate
			}
			return nil, err
		}
		p.sides[i].fd = int32(fd)
	}
	callerInLoop := c.conn.hasCoroutineIn(l)
	if callerInLoop && u.conn.inLoop() {
		m.epollUnchanged = l.inheritSlot(p, [2]*socket{&c.conn.socket, &u.conn.socket}) // p takes over the setup's index in l.pairs.
	}
	c, u = c.trySwitchToOwnTLS(), u.trySwitchToOwnTLS()
	for i, layers := range [...]connLayers{c, u} {
		p.sides[i].tls = layers.tlsSide()
		if w := &layers.conn.writes; len(w.queued) > 0 {
			p.sides[i].backlog, w.queued = &backlog{pending: w.queued}, nil
			p.watchWrites[i], m.epollUnchanged[i] = true, false
		}
		// takeLeftOver cannot see decrypted bytes in crypto/tls, or the error of a rewriter. Setting m.leftOver makes the loop ask both at once.
		if rest := layers.takeLeftOver(); layers.stdTLS != nil || p.rewriting() != nil || !rest.isEmpty() {
			if m.leftOver == nil {
				m.leftOver = new([2]leftOver)
			}
			m.leftOver[i] = rest
		}
		m.registered[i] = layers.conn.releaseTo(l)
	}
	l.countPairs(1)
	r.active.Add(1)
	p.loop.Store(l)
	if callerInLoop {
		l.added = append(l.added, m)
		return p, nil
	}
	l.post(m)
	return p, nil
}

// hasCoroutineIn reports whether the setup of c runs in l. If so, the caller is that setup, and may touch l.
func (c *Conn) hasCoroutineIn(l *loop) bool {
	return c.inLoop() && c.socket.loop == l && c.socket.coroutine != nil
}

// fdForLoop returns the socket's descriptor, or a duplicate if Go's netpoller owns it. It first passes to the kernel what the loop
// would not know: a failed write, and any TCP keepalive settings that are still postponed.
func (c *Conn) fdForLoop() (int, error) {
	c.endAfterFailedWrite()
	if c.inLoop() {
		c.socket.postponedKeepAlive.start(c.socket.fd)
		return c.socket.fd, nil
	}
	return duplicate(c.raw)
}

// releaseTo gives up the socket, so that l is its only user. It reports whether the socket is in l's epoll instance already.
func (c *Conn) releaseTo(l *loop) (registered bool) {
	c.relayed = true
	if !c.inLoop() {
		c.tcp.Close() // this descriptor belongs to Go's netpoller; the loop has the duplicate
		c.tcp, c.raw = nil, nil
		c.socket.fd, c.socket.slot = -1, noSlot
		return false
	}
	registered = c.socket.leaveSlot()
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
