package relay

import (
	"net"
	"slices"

	"golang.org/x/sys/unix"
)

// This file runs groups in an event [loop]. A [Stream] is a connection whose bytes go to a handler. A [Group] is a set of streams whose
// handlers never run concurrently. A turn is one iteration of the loop.

// streamSet has a loop's streams and groups.
type streamSet struct {
	groups       []*loopGroup
	bySlot       []*loopStream // by the slot that epoll events carry; nil where free
	free         []int32       // slots for reuse
	moreToRead   []*loopStream // streams to read again without a new event
	lastSwept    int           // the slot that sweepStreams checked last
	spareBuffers [][]byte      // for the output queues
	spareBytes   int           // the capacity of spareBuffers
}

// loopGroup implements [Group] in an event loop. Only the loop's goroutine changes it.
type loopGroup struct {
	loop     *loop
	options  GroupOptions
	hadEvent bool          // a handler or a function from Do has run in this turn, so options.Turn is due
	dirty    []*loopStream // streams that have something to send, or are ending
	ending   []*loopStream // streams with a deadline for their close

	streamCount int
	released    bool // Release was called
	registered  bool // in streamSet.groups
}

func (r *Relay) newLoopGroup(o GroupOptions) Group {
	g := &loopGroup{loop: r.loops[o.Loop%len(r.loops)], options: o}
	g.Do(g.register)
	return g
}

// register makes the loop serve the group.
func (g *loopGroup) register() {
	if !g.registered {
		g.registered, g.loop.streams.groups = true, append(g.loop.streams.groups, g)
	}
}

// Release implements Group.
func (g *loopGroup) Release() { g.Do(func() { g.released = true }) }

// Do implements Group.
func (g *loopGroup) Do(f func()) bool { return g.loop.post(message{group: g, task: f}) }

// Add implements Group.
func (g *loopGroup) Add(c net.Conn, begin func(Stream) Handler) error {
	layers, ok := unwrapConn(c)
	if !ok {
		return errNotRelayConn
	}
	fd, err := layers.conn.fdForLoop()
	if err != nil {
		return err
	}
	layers = layers.trySwitchToOwnTLS()
	s := &loopStream{group: g, fd: int32(fd), tls: layers.tlsSide()}
	unread := layers.takeLeftOver() // input that the setup has not consumed
	inEpoll := layers.conn.releaseTo(g.loop)
	g.loop.relay.active.Add(1)
	if !g.Do(func() { s.start(begin, unread, inEpoll) }) {
		rawClose(fd)
		g.loop.relay.active.Done()
		return net.ErrClosed
	}
	return nil
}

func (l *loop) endGroupTurns() {
	for _, g := range l.streams.groups {
		g.endTurn()
	}
}

// endTurn calls options.Turn and sends the streams' output. It repeats until nothing is left, because sending may end streams, whose
// handlers may then write to other streams.
func (g *loopGroup) endTurn() {
	for g.hadEvent || len(g.dirty) > 0 {
		if g.hadEvent {
			g.hadEvent = false
			if g.options.Turn != nil {
				g.options.Turn()
			}
		}
		dirty := g.dirty
		g.dirty = nil
		for i, s := range dirty {
			s.dirty, dirty[i] = false, nil
			s.flushAndContinueClose()
		}
		if g.dirty == nil {
			g.dirty = dirty[:0]
		}
	}
}

// needsTicks reports whether the loop must wake up for every tick (100 ms), even without events.
func (g *loopGroup) needsTicks() bool { return g.options.Tick != nil || len(g.ending) > 0 }

// tickGroups does the periodic work of the groups, and drops released groups without streams. elapsedTicks is usually 1.
func (l *loop) tickGroups(elapsedTicks int64) {
	if len(l.streams.groups) == 0 {
		return
	}
	for _, g := range l.streams.groups {
		g.endOverdue()
		if g.options.Tick != nil {
			g.hadEvent = true
			g.options.Tick()
		}
	}
	l.sweepStreams(elapsedTicks)
	l.endGroupTurns()
	l.streams.groups = slices.DeleteFunc(l.streams.groups, func(g *loopGroup) bool {
		g.registered = !g.released || g.streamCount > 0
		return !g.registered
	})
}

func (g *loopGroup) endOverdue() {
	ending := g.ending
	g.ending = nil
	for _, s := range ending {
		switch {
		case s.finished:
		case g.loop.now >= s.finishBy && !s.detached: // A detached socket may be on its way to the next process.
			s.finish()
		default:
			g.ending = append(g.ending, s)
		}
	}
}

func (l *loop) continueStreamReads() {
	batch := l.streams.moreToRead
	l.streams.moreToRead = nil
	for _, s := range batch {
		s.queued = false
		s.pump()
	}
}

// sweepStreams visits the next few streams, and frees the TLS ciphers of idle ones to save memory. Every sweepTicks it also frees the spare
// buffers.
func (l *loop) sweepStreams(elapsedTicks int64) {
	all := &l.streams
	if l.now%int64(sweepTicks) < elapsedTicks { // The memory budget does not count spare buffers, so they must not be kept for long.
		all.spareBuffers, all.spareBytes = nil, 0
	}
	for range slotsToSweep(len(all.bySlot), elapsedTicks) {
		all.lastSwept = (all.lastSwept + 1) % len(all.bySlot)
		if s := all.bySlot[all.lastSwept]; s != nil && l.now-s.lastReceived >= shortCipherLifetime {
			s.tls.releaseCiphers()
		}
	}
}

func (l *loop) handleStream(slot int32, events uint32) {
	s := l.streams.bySlot[slot]
	if s == nil {
		return
	}
	const ends = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR
	if events&(unix.EPOLLIN|unix.EPOLLPRI|ends) != 0 {
		s.readable = true
		s.mustDrain = s.mustDrain || events&(unix.EPOLLPRI|ends) != 0 // A short read may stop before urgent data or EOF.
	}
	if s.socketFull && events&(unix.EPOLLOUT|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
		s.resumeWriting()
	}
	s.pump()
}
