package relay

import (
	"os"

	"golang.org/x/sys/unix"
)

// How a loop finds the owner of an event.
//
// An event carries a slot of loop.pairs and a side. The sockets of a coroutine already get the slot and the sides that their pair will
// have, so that epoll need not be told when the setup is over. Until then the slot is reserved: it is neither free nor has a pair.

// slotSide is what an event says about its socket.
type slotSide struct{ slot, side int32 }

// takeSlot returns a slot that is no longer free.
func (l *loop) takeSlot() int32 {
	n := len(l.free)
	if n == 0 {
		l.pairs = append(l.pairs, nil)
		l.postponed = append(l.postponed, postponedProbes{})
		return int32(len(l.pairs) - 1)
	}
	slot := l.free[n-1]
	l.free = l.free[:n-1]
	return slot
}

// register makes the loop watch s. It watches for writes only if someone waits for them: a new socket is writable,
// and the event would cost the loop a turn.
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
	accepted := s // It has no coroutine while it waits for the turn of its handshake.
	if s.coroutine != nil {
		accepted = &s.coroutine.conn.socket
	}
	switch {
	case s == accepted:
		s.slot, s.side = l.takeSlot(), client
	case accepted.slot >= 0 && l.sockets[slotSide{accepted.slot, upstream}] == nil:
		s.slot, s.side = accepted.slot, upstream
	default:
		s.slot, s.side = l.takeSlot(), upstream
	}
	l.sockets[slotSide{s.slot, s.side}] = s
	l.generations.renew(s.slot, s.side)
}

// forget removes s from the loop's table. It reports whether the loop still watches the socket.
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

// inheritSlot gives a new pair the slot of its sockets, if they have one for themselves. It reports for which sides the pair will get
// the right events without a call of epoll_ctl. That call also repeats the event for bytes, or an end, that the setup has left unread.
func (l *loop) inheritSlot(p *loopPair, sockets [2]*socket) (settled [2]bool) {
	first := sockets[client]
	if first.slot < 0 {
		first = sockets[upstream]
	}
	if first.slot < 0 || first.loop != l {
		return settled
	}
	for i, s := range sockets {
		switch l.sockets[slotSide{first.slot, int32(i)}] {
		case nil:
		case s:
			settled[i] = s.drained && !s.watchWrites
		default: // The coroutine has another socket open.
			return [2]bool{}
		}
	}
	p.slot, l.pairs[first.slot] = first.slot, p
	return settled
}
