package relay

import (
	"net"
	"slices"

	"golang.org/x/sys/unix"
)

// streamSet is the state of a loop for streams.
type streamSet struct {
	groups []*loopGroup
	bySlot []*loopStream // nil where free
	free   []int32       // slots
	again  []*loopStream // have more to read than fits in one turn
	swept  int           // slot that was checked last
	spare  [][]byte      // buffers for queues, for reuse
	kept   int           // bytes in spare
}

// loopGroup is a group in a loop. All of it belongs to the loop's goroutine.
type loopGroup struct {
	loop    *loop
	options GroupOptions
	touched bool          // had an event in this turn
	dirty   []*loopStream // have something to send, or are ending
	leaving []*loopStream // are ending, and have a deadline

	streams  int
	released bool
	listed   bool // in the groups of the loop
}

func (r *Relay) newLoopGroup(o GroupOptions) Group {
	g := &loopGroup{loop: r.loops[o.Loop%len(r.loops)], options: o}
	g.Do(g.list)
	return g
}

// list makes the loop serve the group.
func (g *loopGroup) list() {
	if !g.listed {
		g.listed, g.loop.streams.groups = true, append(g.loop.streams.groups, g)
	}
}

// Release implements Group.
func (g *loopGroup) Release() { g.Do(func() { g.released = true }) }

// Do implements Group.
func (g *loopGroup) Do(f func()) bool { return g.loop.post(message{group: g, run: f}) }

// Add implements Group.
func (g *loopGroup) Add(c net.Conn, begin func(Stream) Handler) error {
	e, ok := newEnd(c)
	if !ok {
		return errNotRelayConn
	}
	fd, err := e.conn.fd()
	if err != nil {
		return err
	}
	e = e.switchRecords()
	s := &loopStream{group: g, fd: int32(fd), tls: e.tlsSide()}
	rest := e.leftOver()
	registered := e.conn.release(g.loop)
	g.loop.relay.pairs.Add(1)
	if !g.Do(func() { s.begin(begin, rest, registered) }) {
		rawClose(fd)
		g.loop.relay.pairs.Done()
		return net.ErrClosed
	}
	return nil
}

// endTurn ends the turn of all groups.
func (l *loop) endTurn() {
	for _, g := range l.streams.groups {
		g.endTurn()
	}
}

// endTurn repeats until there are no more events, because sending may end streams, and their handlers may write to
// others.
func (g *loopGroup) endTurn() {
	for g.touched || len(g.dirty) > 0 {
		if g.touched {
			g.touched = false
			if g.options.Turn != nil {
				g.options.Turn()
			}
		}
		dirty := g.dirty
		g.dirty = nil
		for i, s := range dirty {
			s.dirty, dirty[i] = false, nil
			s.settle()
		}
		if g.dirty == nil {
			g.dirty = dirty[:0]
		}
	}
}

// needsTicks reports whether the loop must not leave out ticks.
func (g *loopGroup) needsTicks() bool { return g.options.Tick != nil || len(g.leaving) > 0 }

// tickGroups is called after some ticks, usually one.
func (l *loop) tickGroups(ticks int64) {
	if len(l.streams.groups) == 0 {
		return
	}
	for _, g := range l.streams.groups {
		g.endOverdue()
		if g.options.Tick != nil {
			g.touched = true
			g.options.Tick()
		}
	}
	l.sweepStreams(ticks)
	l.endTurn()
	l.streams.groups = slices.DeleteFunc(l.streams.groups, func(g *loopGroup) bool {
		g.listed = !g.released || g.streams > 0
		return !g.listed
	})
}

func (g *loopGroup) endOverdue() {
	leaving := g.leaving
	g.leaving = nil
	for _, s := range leaving {
		switch {
		case s.gone:
		case g.loop.now >= s.until && !s.detached:
			s.finish()
		default:
			g.leaving = append(g.leaving, s)
		}
	}
}

func (l *loop) continueStreams() {
	turn := l.streams.again
	l.streams.again = nil
	for _, s := range turn {
		s.queued = false
		s.pump()
	}
}

// sweepStreams is sweep for streams.
func (l *loop) sweepStreams(ticks int64) {
	all := &l.streams
	if l.now%int64(sweepTicks) < ticks { // spare buffers are not charged, so a past flood must not leave them behind
		all.spare, all.kept = nil, 0
	}
	for range sweepShare(len(all.bySlot), ticks) {
		all.swept = (all.swept + 1) % len(all.bySlot)
		if s := all.bySlot[all.swept]; s != nil && l.now-s.last >= keepCiphersShort {
			s.tls.releaseCiphers()
		}
	}
}

// handleStream handles events of the stream in a slot.
func (l *loop) handleStream(slot int32, events uint32) {
	s := l.streams.bySlot[slot]
	if s == nil {
		return
	}
	const ends = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR
	if events&(unix.EPOLLIN|unix.EPOLLPRI|ends) != 0 {
		s.readable = true
		s.readFully = s.readFully || events&(unix.EPOLLPRI|ends) != 0 // see side.readFully
	}
	if s.full && events&(unix.EPOLLOUT|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
		s.resume()
	}
	s.pump()
}
