package relay

import "golang.org/x/sys/unix"

// generations detects stale epoll events. An event names its socket by a slot, which is an index into the loop's tables and is reused.
//
// A closed socket stays in epoll until all its copies are closed too (epoll(7)), and a child process has a copy of every socket between
// fork and exec, as in an upgrade. Removing each socket explicitly would cost a system call. Instead, an event carries the generation of
// its socket, and the loop ignores it if another socket has taken the slot since.
//
// Each slot has a counter for each kind of socket: a client's, an endpoint's, and a [Stream]'s. One counter would not do, because a client
// keeps its slot while it tries one endpoint after another.
type generations [][socketKinds]uint16

const socketKinds = streamKind + 1

// In a unix.EpollEvent, Fd holds the slot. Pad has the kind in its lowest bits, and the generation above them.
const (
	kindBits = 2
	kindMask = 1<<kindBits - 1
)

// renew must be called when a socket takes a slot, before the loop watches it there.
func (g *generations) renew(slot, kind int32) {
	if missing := int(slot) + 1 - len(*g); missing > 0 {
		*g = append(*g, make(generations, missing)...)
	}
	(*g)[slot][kind]++
}

// encode returns the Pad for the events of the slot's current socket.
func (g generations) encode(slot, kind int32) int32 {
	return int32(g[slot][kind])<<kindBits | kind
}

// decode returns the kind of an event's socket, and whether that socket is the latest one in its slot.
func (g generations) decode(ev *unix.EpollEvent) (kind int32, isCurrent bool) {
	kind = ev.Pad & kindMask
	return kind, ev.Pad == g.encode(ev.Fd, kind)
}
