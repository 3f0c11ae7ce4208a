package relay

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/relay/record"
	"golang.org/x/sys/unix"
)

// loop carries pairs in a goroutine of its own. It waits with epoll for sockets that Go's netpoller does not know, so
// an idle pair needs neither a goroutine nor a buffer. Only that goroutine touches the loop's pairs; others send it
// messages.
type loop struct {
	relay  *Relay
	index  int // in relay.loops
	kernel kernel
	poller *poller
	pace   pace

	pairs []*loopPair // by slot; nil where free or reserved
	free  []int32     // slots
	again []*loopPair // have more to read than fits in one turn

	postponed []postponedProbes // The probes that each pair's endpoint still lacks, by slot. The entries of free slots are stale.

	generations generations // Pairs and streams both count the reuse of their slots here.

	coroutines int          // have a connection
	idle       []*coroutine // have no connection; the one that was used last is at the end
	runnable   []*coroutine // to be resumed
	handshakes handshakeQueues
	deadlines  wheel[*coroutine]
	sockets    map[slotSide]*socket // used by coroutines

	streams  streamSet
	backlogs budget.Meter // of pairs and streams

	over  []*loopPair // whose time is over, according to the wheel
	pipes []*pipe     // empty, for reuse
	wheel wheel[*loopPair]
	now   int64     // tick
	awake time.Time // since then, in this turn

	lastTick    int64 // the latest one whose work has begun
	wheelBehind bool  // the wheel has more pairs to check
	swept       int   // slot that was checked last
	unswept     int   // slots that are left to check in this tick
	lastShed    int   // slot that transferSome looked at last
	calmFor     int64 // ticks in a row; see regather
	sample      workSample

	in     scratch // buffer for reads
	plain  scratch // buffer for decrypted bytes
	staged []byte  // buffer for encrypted bytes

	rewritten []byte // buffer for the results of rewriters; nil until one needs it
	work      record.Work

	added  []message // pairs added by coroutines in this turn
	read   []message // the previous inbox, for reuse
	unread []message // the end of read, which is not handled yet

	mu       sync.Mutex
	inbox    []message
	asleep   bool // waiting for events
	stopping bool

	occupancy
	busy         time.Duration // since lastTick
	settingUp    time.Duration // the part of busy that coroutines have used
	worked       atomic.Int64  // nanoseconds of work before lastTick
	workingSince atomic.Int64  // nanoseconds since relay.began; 0 while waiting
}

const (
	// turnShare limits what one pair may read before others have their turn.
	turnShare = 512 << 10

	// perTurn limits each kind of work in a turn that takes system calls: events, messages, continued reads, timeouts and the sweep.
	// All pairs of a loop may need the same work at once, as in a shutdown, and everything else would wait for a second or more.
	perTurn = 256
	// cheapPerTurn is the same for work without system calls.
	cheapPerTurn = 4096
)

func (r *Relay) openLoops(n int) error {
	for range n {
		l, err := openLoop(r)
		if err != nil {
			r.Close()
			return fmt.Errorf("relay: event loop: %w", err)
		}
		r.loops = append(r.loops, l)
	}
	return nil
}

func openLoop(r *Relay) (*loop, error) {
	p, err := newPoller()
	if err != nil {
		return nil, err
	}
	return &loop{
		relay: r, index: len(r.loops), kernel: hostKernel{}, poller: p, backlogs: r.budget.Meter(budget.Backlog),
		sockets: make(map[slotSide]*socket),
	}, nil
}

const (
	wakeSlot    = -1 // for events of the eventfd
	streamEvent = 2  // in place of a side, for events of a stream

	endEvents = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR
)

func (l *loop) close() {
	l.backlogs.Settle()
	for _, p := range l.pipes {
		p.close()
	}
	for _, co := range l.idle {
		co.stop()
	}
	l.poller.close()
}

func (l *loop) run() {
	// The goroutine is not locked to its thread. The runtime preempts whatever runs for 10 ms, and a locked goroutine
	// would hand its processor to another thread and get it back a hundred times a second.
	defer l.close()
	l.awake = time.Now()
	for {
		l.busy += time.Since(l.awake)
		l.workingSince.Store(0)
		events := l.wait()
		l.awake = time.Now()
		l.workingSince.Store(int64(l.awake.Sub(l.relay.began)))
		if l.turn(events) {
			return
		}
	}
}

// wait returns the events for the next turn, which may be none.
func (l *loop) wait() []unix.EpollEvent {
	busy := l.pace.countTurn(l.now)
	if l.hasWork() || !l.prepareSleep() {
		return l.poller.pending()
	}
	if busy {
		return l.poller.waitBusy()
	}
	return l.poller.waitQuiet(l.wakeTime())
}

// turn does the work after a wait that ended at l.awake. It reports whether the loop has to end.
func (l *loop) turn(events []unix.EpollEvent) (end bool) {
	l.now = l.relay.tick(l.awake)
	for i := range events {
		l.handle(&events[i])
	}
	if l.readInbox() {
		l.endTurn()
		return true
	}
	l.continueReads()
	l.continueStreams()
	l.endTurn()
	l.runCoroutines()
	l.carryAdded()
	if l.now > l.lastTick {
		l.beginTick()
	}
	l.continueTick()
	return false
}

// hasWork reports whether the last turn has left something to do.
func (l *loop) hasWork() bool {
	return len(l.again) > 0 || len(l.runnable) > 0 || len(l.streams.again) > 0 || len(l.unread) > 0 || l.tickContinues()
}

// takeFirst removes up to n elements from the front of a queue. The caller clears them when it is done.
func takeFirst[T any](queue *[]T, n int) []T {
	first := *queue
	if len(first) <= n {
		*queue = nil
		return first
	}
	*queue = first[n:]
	return first[:n]
}

// watch starts or changes the events that the loop gets for a socket. The events carry slot, kind and generation.
func (l *loop) watch(op, fd int, watchWrites bool, slot, kind int32) error {
	ev := unix.EpollEvent{
		Events: unix.EPOLLIN | unix.EPOLLPRI | unix.EPOLLRDHUP | unix.EPOLLET&0xffffffff,
		Fd:     slot,
		Pad:    l.generations.encode(slot, kind),
	}
	if watchWrites {
		ev.Events |= unix.EPOLLOUT
	}
	return l.kernel.control(l.poller.epoll, op, fd, ev)
}

func (l *loop) handle(ev *unix.EpollEvent) {
	if ev.Fd == wakeSlot {
		l.poller.clearWake()
		return
	}
	kind, isCurrent := l.generations.decode(ev)
	if !isCurrent {
		return
	}
	if kind == streamEvent {
		l.handleStream(ev.Fd, ev.Events)
		return
	}
	p := l.pairs[ev.Fd]
	if p == nil {
		if s := l.sockets[slotSide{ev.Fd, kind}]; s != nil { // Otherwise it has been closed.
			s.handle(ev.Events)
		}
		return
	}
	s := &p.sides[kind]
	if ev.Events&(unix.EPOLLIN|unix.EPOLLPRI|endEvents) != 0 {
		s.readable = true
		// A read also ends before an urgent byte (RFC 6093).
		s.readFully = s.readFully || ev.Events&(unix.EPOLLPRI|endEvents) != 0
	}
	if s.blocked() && ev.Events&(unix.EPOLLOUT|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
		p.flush(s)
	}
	p.serve()
}

// remove makes the loop forget a pair that lives on.
func (l *loop) remove(p *loopPair) {
	l.startProbes(p)
	for i := range p.sides {
		l.kernel.control(l.poller.epoll, unix.EPOLL_CTL_DEL, int(p.sides[i].fd), unix.EpollEvent{})
	}
	l.releaseBuffers(p)
	l.wheel.take(p)
	l.pairs[p.slot] = nil
	l.free = append(l.free, p.slot)
}

// carries reports whether p is in the loop now, and neither closed, detached nor on its way.
func (l *loop) carries(p *loopPair) bool {
	return p.at() == l && int(p.slot) < len(l.pairs) && l.pairs[p.slot] == p
}

func (l *loop) continueReads() {
	turn := takeFirst(&l.again, perTurn)
	for _, p := range turn {
		p.queued = false
		if !p.gone && !p.detached {
			p.serve()
		}
	}
	clear(turn)
}

// carry starts to relay a pair that came from Add, Adopt, Resume or another loop.
func (l *loop) carry(m *message) {
	p := m.pair
	resumed := p.detached
	p.detached = false
	if !l.carries(p) { // Otherwise it has inherited a slot.
		p.slot = l.takeSlot()
		l.pairs[p.slot] = p
	}
	l.postponed[p.slot] = m.postponed
	for i := range p.sides {
		s := &p.sides[i]
		op := unix.EPOLL_CTL_ADD
		if m.registered[i] {
			op = unix.EPOLL_CTL_MOD
		}
		if !m.carried {
			s.last = int32(l.now)
		}
		if s.tls != nil {
			s.tls.useBuffersOf(l)
		}
		// Both operations report the current state of the socket, so earlier bytes cause an event as well. Reading
		// now would usually return nothing.
		s.readable = false
		if m.settled[i] {
			continue
		}
		l.generations.renew(p.slot, int32(i))
		if err := l.watch(op, int(s.fd), p.watchWrites[i], p.slot, int32(i)); err != nil {
			p.setReason(sideBroke(i), err)
			p.finish()
			return
		}
	}
	l.chargeBuffers(p)
	if due := p.next(); due > 0 {
		l.wheel.put(p, due)
	}
	if m.rest != nil {
		for i := range p.sides {
			p.takeLeftOver(i, m.rest[i])
		}
	}
	p.serve()
	if resumed && p.ended && !p.gone { // Close was called while it was detached
		p.abort()
	}
}
