package relay

import (
	"os"

	"golang.org/x/sys/unix"
)

// An event loop has to find the owner of each epoll event. For this, a socket is registered in epoll with a slot (an index into loop.pairs)
// and a side (client or upstream).
//
// A connection is first set up by a coroutine, and then relayed as a [Pair] of two sockets. Changing a socket's slot in between would cost
// a call of epoll_ctl. So the sockets reserve the slot of their future pair during the setup, and loop.sockets finds them until the pair
// exists.

// noSlot is the slot of a socket that is not registered.
const noSlot = -1

type slotSide struct{ slot, side int32 }

func (l *loop) takeSlot() int32 {
	n := len(l.free)
	if n == 0 {
		l.pairs = append(l.pairs, nil)
		l.postponedKeepAlives = append(l.postponedKeepAlives, postponedKeepAlive{})
		return int32(len(l.pairs) - 1)
	}
	slot := l.free[n-1]
	l.free = l.free[:n-1]
	return slot
}

// register makes the loop watch s. Set watchWrites only to wait until s is writable. A new socket is writable at once, and that event would
// wake the loop for nothing.
func (l *loop) register(s *socket, watchWrites bool) error {
	op := unix.EPOLL_CTL_MOD
	if s.slot == noSlot {
		op = unix.EPOLL_CTL_ADD
		l.reserveSlot(s)
	}
	s.watchWrites = s.watchWrites || watchWrites
	if err := l.watch(op, s.fd, s.watchWrites, s.slot, s.side); err != nil {
		s.leaveSlot()
		return os.NewSyscallError("epoll_ctl", err)
	}
	return nil
}

// reserveSlot gives s its slot and side. A dialled socket shares the slot of its client if it can.
func (l *loop) reserveSlot(s *socket) {
	clientSocket := s // Without a coroutine, s is a client's socket that waits in a handshakeQueue.
	if s.coroutine != nil {
		clientSocket = &s.coroutine.conn.socket
	}
	switch {
	case s == clientSocket:
		s.slot, s.side = l.takeSlot(), client
	case clientSocket.slot != noSlot && l.sockets[slotSide{clientSocket.slot, upstream}] == nil:
		s.slot, s.side = clientSocket.slot, upstream
	default:
		s.slot, s.side = l.takeSlot(), upstream
	}
	l.sockets[slotSide{s.slot, s.side}] = s
	l.generations.renew(s.slot, s.side)
}

// leaveSlot removes s from loop.sockets, and frees its slot if nothing else uses it. It reports whether s is in epoll. The caller may reuse
// or remove that registration.
func (s *socket) leaveSlot() (registered bool) {
	s.knownEmpty = false // No more events will update it.
	if s.slot == noSlot {
		return false
	}
	l := s.loop
	delete(l.sockets, slotSide{s.slot, s.side})
	otherSide := 1 - s.side
	if l.pairs[s.slot] == nil && l.sockets[slotSide{s.slot, otherSide}] == nil {
		l.free = append(l.free, s.slot)
	}
	s.slot = noSlot
	return true
}

// inheritSlot gives a new pair the slot of its sockets if it can. Otherwise the pair gets a new slot later. It reports which sockets need
// no epoll_ctl. The others need it so that epoll reports their unread input again, or stops reporting that they are writable.
func (l *loop) inheritSlot(p *loopPair, sockets [2]*socket) (epollUnchanged [2]bool) {
	first := sockets[client]
	if first.slot == noSlot {
		first = sockets[upstream]
	}
	if first.slot == noSlot || first.loop != l {
		return epollUnchanged
	}
	for i, s := range sockets {
		switch l.sockets[slotSide{first.slot, int32(i)}] {
		case nil:
		case s:
			epollUnchanged[i] = s.knownEmpty && !s.watchWrites
		default: // Another dialled socket occupies this side.
			return [2]bool{}
		}
	}
	p.slot, l.pairs[first.slot] = first.slot, p
	return epollUnchanged
}
