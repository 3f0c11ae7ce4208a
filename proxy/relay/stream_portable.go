package relay

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// This file implements [Group] and [Stream] for systems without event loops. A stream is a connection that passes its bytes to a [Handler].
// The callbacks (events) of all streams in a group must run one at a time. Here a lock for each group ensures that, and each stream has a
// reading and a writing goroutine.

type portableGroups struct {
	mu    sync.Mutex
	all   []*portableGroup
	ended bool
}

func (gs *portableGroups) add(g *portableGroup) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.all = append(gs.all, g)
	g.ended = gs.ended
}

func (gs *portableGroups) tick() {
	gs.mu.Lock()
	gs.all = slices.DeleteFunc(gs.all, (*portableGroup).endIfReleased)
	all := slices.Clone(gs.all)
	gs.mu.Unlock()
	for _, g := range all {
		if g.options.Tick != nil {
			g.runEvent(g.options.Tick)
		}
	}
}

// end ends the groups, after all of their streams have ended.
func (gs *portableGroups) end() {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.ended = true
	for _, g := range gs.all {
		g.inboxMu.Lock()
		g.ended = true
		g.inboxMu.Unlock()
		g.workers.Wait()
	}
}

type portableGroup struct {
	relay   *Relay
	options GroupOptions
	mu      sync.Mutex // held during each of the group's events

	inboxMu  sync.Mutex // guards the fields below; may be taken within mu
	inbox    []func()   // from Do
	working  bool       // readInbox is running
	ended    bool
	streams  int
	released bool // Release was called
	workers  sync.WaitGroup
}

func (r *Relay) newPortableGroup(o GroupOptions) Group {
	g := &portableGroup{relay: r, options: o}
	r.groups.add(g)
	return g
}

// runEvent runs f under the group's lock, and then the Turn callback, which follows each batch of events. The writing goroutines need that
// lock, so they send only afterwards.
func (g *portableGroup) runEvent(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	g.endTurn()
}

func (g *portableGroup) endTurn() {
	if g.options.Turn != nil {
		g.options.Turn()
	}
}

// Do implements Group.
func (g *portableGroup) Do(f func()) bool {
	g.inboxMu.Lock()
	defer g.inboxMu.Unlock()
	if g.ended {
		return false
	}
	g.inbox = append(g.inbox, f)
	if !g.working {
		g.working = true
		g.workers.Go(g.readInbox)
	}
	return true
}

// Release implements Group.
func (g *portableGroup) Release() {
	g.inboxMu.Lock()
	defer g.inboxMu.Unlock()
	g.released = true
}

// endIfReleased ends a released group that has nothing left to do, and reports whether it did.
func (g *portableGroup) endIfReleased() bool {
	g.inboxMu.Lock()
	defer g.inboxMu.Unlock()
	idle := g.released && g.streams == 0 && !g.working
	g.ended = g.ended || idle
	return idle
}

func (g *portableGroup) countStreams(change int) {
	g.inboxMu.Lock()
	defer g.inboxMu.Unlock()
	g.streams += change
}

func (g *portableGroup) readInbox() {
	for {
		g.inboxMu.Lock()
		todo := g.inbox
		g.inbox = nil
		g.working = len(todo) > 0
		g.inboxMu.Unlock()
		if len(todo) == 0 {
			return
		}
		g.runEvent(func() {
			for _, f := range todo {
				f()
			}
		})
	}
}

// Add implements Group.
func (g *portableGroup) Add(c net.Conn, begin func(Stream) Handler) error {
	layers, ok := unwrapConn(c)
	if !ok {
		return errNotRelayConn
	}
	s := &portableStream{group: g, conn: c, layers: layers}
	s.changed.L = &g.mu
	g.relay.active.Add(1)
	if !g.Do(func() {
		g.countStreams(1)
		s.handler = begin(s)
		go s.run()
	}) {
		layers.conn.Close()
		g.relay.active.Done()
		return net.ErrClosed
	}
	return nil
}

// portableStream implements [Stream]. The lock of its group guards everything but the connection.
type portableStream struct {
	group   *portableGroup
	handler Handler
	conn    net.Conn   // as it was added
	layers  connLayers // conn, unwrapped
	changed sync.Cond  // signals changes of the fields below

	out         []byte
	sending     int   // bytes of the current write
	err         error // why the stream ends; nil while it does not
	paused      bool
	closeCalled bool // Close or Abort was called: nothing more is received
	cannotSend  bool // after an error or Abort
	halfClosed  bool // close_notify and FIN are being sent, or have been
	finished    bool // Handler.Ended was called
}

// Write implements Stream.
func (s *portableStream) Write(b []byte) {
	if s.closeCalled || s.cannotSend || s.halfClosed || s.finished {
		return
	}
	s.out = append(s.out, b...)
	s.changed.Broadcast()
}

// Backlog implements Stream.
func (s *portableStream) Backlog() int { return len(s.out) + s.sending }

// Pause implements Stream.
func (s *portableStream) Pause(on bool) {
	s.paused = on
	s.changed.Broadcast()
}

// Close implements Stream.
func (s *portableStream) Close() {
	if s.finished {
		return
	}
	s.closeCalled = true
	s.beginEnding(net.ErrClosed)
	s.layers.conn.SetDeadline(time.Now().Add(s.group.relay.grace.toCloseStream))
}

// Abort implements Stream.
func (s *portableStream) Abort() {
	if s.finished {
		return
	}
	s.closeCalled = true
	s.markBroken(net.ErrClosed)
	s.layers.conn.Close()
}

func (s *portableStream) beginEnding(err error) {
	if s.err == nil {
		s.err = err
	}
	s.changed.Broadcast()
}

func (s *portableStream) markBroken(err error) {
	s.cannotSend, s.out = true, nil
	s.beginEnding(err)
}

func (s *portableStream) run() {
	var writing sync.WaitGroup
	writing.Go(s.write)
	s.read()
	writing.Wait()
	s.layers.conn.Close()
	s.group.runEvent(func() {
		s.finished = true
		s.handler.Ended(s.err)
	})
	s.group.countStreams(-1)
	s.group.relay.active.Done()
}

// read receives until the peer has ended or nothing more may be received.
func (s *portableStream) read() {
	b := buffers.Get().(*[bufferSize]byte)
	defer buffers.Put(b)
	for {
		n, err := s.conn.Read(b[:])
		if !s.received(b[:n], err) {
			return
		}
	}
}

// received passes the result of a read to the handler, as soon as the stream is not paused. It reports whether to read on.
func (s *portableStream) received(b []byte, readErr error) (readOn bool) {
	g := s.group
	g.mu.Lock()
	defer g.mu.Unlock()
	for s.paused && s.err == nil {
		s.changed.Wait()
	}
	if len(b) > 0 && !s.closeCalled && !s.paused {
		s.handler.Receive(b)
		g.endTurn()
	}
	if readErr == nil && s.paused && s.cannotSend {
		readErr = s.err // A paused stream has failed, so drop its remaining input.
	}
	switch readErr = truncationAsEOF(readErr); {
	case readErr == nil:
		return true
	case errors.Is(readErr, io.EOF):
		s.beginEnding(io.EOF)
		s.layers.conn.SetWriteDeadline(time.Now().Add(s.group.relay.grace.toCloseStream))
	default:
		s.markBroken(readErr)
		s.layers.conn.Close()
	}
	return false
}

// write sends what is queued until the stream ends, and then half-closes the connection.
func (s *portableStream) write() {
	g := s.group
	g.mu.Lock()
	defer g.mu.Unlock()
	for {
		for len(s.out) == 0 && s.err == nil {
			s.changed.Wait()
		}
		if len(s.out) == 0 {
			break
		}
		b := s.out
		s.out, s.sending = nil, len(b)
		g.mu.Unlock()
		_, err := s.conn.Write(b)
		g.mu.Lock()
		s.sending = 0
		if err != nil {
			s.markBroken(err)
			s.layers.conn.SetReadDeadline(time.Now().Add(s.group.relay.grace.afterError)) // Earlier input may still be read.
			return
		}
		if len(s.out) == 0 && s.err == nil {
			s.handler.Drained()
			g.endTurn()
		}
	}
	if s.cannotSend {
		return
	}
	s.halfClosed = true
	g.mu.Unlock()
	s.layers.closeWrite()
	g.mu.Lock()
}
