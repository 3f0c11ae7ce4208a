package relay

import (
	"os"

	"golang.org/x/sys/unix"
)

// How an event loop finds the owner of an epoll event.
//
// An event carries a slot, which is an index into loop.pairs, and a side, which is client or upstream. While a coroutine sets a connection
// up, its sockets already get the slot and the sides that their [Pair] will have. That saves calls of epoll_ctl when the setup is over.
// Until then the slot is reserved: it is not free, but has no pair.

type slotSide struct{ slot, side int32 }

// takeSlot reserves a free slot, or adds a new one.
func (l *loop) takeSlot() int32 {
	n := len(l.free)
	if n == 0 {
		l.pairs = append(l.pairs, nil)
		l.postponedProbes = append(l.postponedProbes, postponedProbes{})
		return int32(len(l.pairs) - 1)
	}
	slot := l.free[n-1]
	l.free = l.free[:n-1]
	return slot
}

// register makes the loop watch s. It watches for writes only if someone waits for them: a new socket is writable,
// and the event would wake the loop for nothing.
func (l *loop) register(s *socket, watchWrites bool) error {
	op := unix.EPOLL_CTL_MOD
	if s.slot < 0 {
		op = unix.EPOLL_CTL_ADD
		l.reserveSlot(s)
	}
	s.watchWrites = s.watchWrites || watchWrites
	if err := l.watch(op, s.fd, s.watchWrites, s.slot, s.side); err != nil {
		s.forget()
		return os.NewSyscallError("epoll_ctl", err)
	}
	return nil
}

// reserveSlot gives s its slot and side. A dialled socket shares the slot of its client if it can.
func (l *loop) reserveSlot(s *socket) {
	clientSocket := s // A client's socket has no coroutine while it waits in a handshakeQueue.
	if s.coroutine != nil {
		clientSocket = &s.coroutine.conn.socket
	}
	switch {
	case s == clientSocket:
		s.slot, s.side = l.takeSlot(), client
	case clientSocket.slot >= 0 && l.sockets[slotSide{clientSocket.slot, upstream}] == nil:
		s.slot, s.side = clientSocket.slot, upstream
	default:
		s.slot, s.side = l.takeSlot(), upstream
	}
	l.sockets[slotSide{s.slot, s.side}] = s
	l.generations.renew(s.slot, s.side)
}

// forget removes s from loop.sockets, and frees its slot if nothing else uses it. It reports whether the socket is still in epoll.
func (s *socket) forget() (registered bool) {
	s.drained = false
	if s.slot < 0 {
		return false
	}
	l := s.loop
	delete(l.sockets, slotSide{s.slot, s.side})
	if l.pairs[s.slot] == nil && l.sockets[slotSide{s.slot, 1 - s.side}] == nil {
		l.free = append(l.free, s.slot)
	}
	s.slot = -1
	return true
}

// inheritSlot gives a new pair the slot of its sockets, unless a third socket shares that slot. It reports which sides need no call of
// epoll_ctl. A socket that may have unread bytes or an EOF needs the call, which makes epoll report them again.
func (l *loop) inheritSlot(p *loopPair, sockets [2]*socket) (epollUnchanged [2]bool) {
	first := sockets[client]
	if first.slot < 0 {
		first = sockets[upstream]
	}
	if first.slot < 0 || first.loop != l {
		return epollUnchanged
	}
	for i, s := range sockets {
		switch l.sockets[slotSide{first.slot, int32(i)}] {
		case nil:
		case s:
			epollUnchanged[i] = s.drained && !s.watchWrites
		default: // The coroutine has another socket open.
			return [2]bool{}
		}
	}
	p.slot, l.pairs[first.slot] = first.slot, p
	return epollUnchanged
}
