package relay

import (
	"math"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// What the kernel takes for each call, as BenchmarkKernel measures it on an AMD EPYC with Linux 6.18. Writes and shutdowns include
// the work of the receiving socket, because it is on loopback.
const (
	waitCost     = 1200 * time.Nanosecond
	eventCost    = 300 * time.Nanosecond
	controlCost  = 3100 * time.Nanosecond
	readCost     = 3200 * time.Nanosecond
	writeCost    = 9500 * time.Nanosecond
	infoCost     = 2500 * time.Nanosecond
	shutdownCost = 8700 * time.Nanosecond
	closeCost    = 6900 * time.Nanosecond
	acceptCost   = 4900 * time.Nanosecond
)

// byteCost is the time for each byte of a flood of small messages.
const byteCost = 2 * time.Nanosecond

// setupTime is the CPU time of a connection with a full ECDSA handshake, from the scenario setup-ecdsa of the benchmark.
const setupTime = 300 * time.Microsecond

// firstModelFD is above every descriptor of the process. Socket options bypass the model, and would otherwise be set on the real sockets
// of tests that run in parallel.
const firstModelFD = 1 << 30

// Machine runs the real loops of a relay on simulated cores, one turn at a time in the caller's goroutine. A model takes the place of the
// kernel. Each loop has its own core, so the machine knows nothing of contention for locks, memory or a network card.
//
// A turn lasts as long as the CPU time that it has used, plus the costs of its system calls.
type Machine struct {
	Relay *Relay
	Now   time.Duration // simulated, since the start

	// The caller may reset these.
	Turns     []time.Duration // how long each has taken
	Delivered int             // writes to clients

	cpu     func() time.Duration
	calls   time.Duration // the sum of the costs of all system calls
	infos   int           // calls for TCP_INFO
	cores   []*core
	sockets []modelSocket // by descriptor, from firstModelFD on
	payload []byte        // what a readable socket returns
}

// core is the processor of a loop, and its view of the kernel.
type core struct {
	*Machine
	loop       *loop
	free       time.Duration // when its last turn ends
	ready      []int32       // descriptors that have an event
	coroutines []func()      // stand-ins for those that are runnable
}

type modelSocket struct {
	core          *core // nil unless a loop watches it
	slot, pad     int32 // as in its events
	side          int8
	readable, eof bool
	flooded       bool // Every read is full.
}

// NewMachine returns a machine with a relay. cpu reads the CPU time of the calling thread; a constant makes the machine deterministic.
func NewMachine(t testing.TB, loops int, cpu func() time.Duration) *Machine {
	m := &Machine{Relay: newRelay(t, loops), cpu: cpu}
	t.Cleanup(m.Relay.Close)
	for _, l := range m.Relay.loops {
		c := &core{Machine: m, loop: l}
		l.kernel, m.cores = c, append(m.cores, c)
	}
	m.Relay.loops[0].setups.Add(1) // the acceptor
	return m
}

// Reserve makes room for n more clients, so that the growth of the model is not measured.
func (m *Machine) Reserve(n int) { m.sockets = slices.Grow(m.sockets, 2*n) }

// Open returns the descriptors of a new client and its endpoint.
func (m *Machine) Open() []int {
	fd := firstModelFD + len(m.sockets)
	m.sockets = append(m.sockets, modelSocket{}, modelSocket{})
	return []int{fd, fd + 1}
}

func (m *Machine) socket(fd int) *modelSocket { return &m.sockets[fd-firstModelFD] }

// Connect lets n clients connect at once. The first loop accepts them. After the setup of each, add gets the loop for its pair.
func (m *Machine) Connect(n int, add func(loop int)) {
	m.Reserve(n)
	r, first, storm := m.Relay, m.cores[0], false
	var accept func()
	accept = func() {
		for range min(n, acceptBatch) {
			n--
			m.calls += acceptCost
			r.budget.AddStarting(1)
			c := m.cores[r.chooseLoopForSetup(storm).index]
			c.coroutines = append(c.coroutines, func() {
				m.calls += setupTime
				add(r.chooseLoopAfterSetup(c.loop).index)
				c.loop.setups.Add(-1)
				r.budget.AddStarting(-1)
			})
		}
		if storm = n > 0; storm {
			first.coroutines = append(first.coroutines, accept)
		}
	}
	first.coroutines = append(first.coroutines, accept)
}

// Broadcast lets every endpoint send the payload.
func (m *Machine) Broadcast(payload []byte) {
	m.payload = payload
	for i := range m.sockets {
		if s := &m.sockets[i]; s.core != nil && s.side == upstream {
			s.readable = true
			m.notify(firstModelFD + i)
		}
	}
}

// Measure runs f at the simulated time, and returns how long it would take. The clock does not advance.
func (m *Machine) Measure(f func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	m.Relay.began = time.Now().Add(-m.Now) // for code that reads the clock
	before := m.cpu() + m.calls
	f()
	return m.cpu() + m.calls - before
}

// Pass lets time go by.
func (m *Machine) Pass(d time.Duration) {
	end := m.Now + d
	for m.step(end) {
	}
	m.Now = end
}

// Finish lets time go by until no loop has anything left to do, and returns how long that takes.
func (m *Machine) Finish() time.Duration {
	began := m.Now
	for slices.ContainsFunc(m.cores, (*core).hasWork) {
		m.step(math.MaxInt64)
	}
	for _, c := range m.cores {
		m.Now = max(m.Now, c.free)
	}
	return m.Now - began
}

// Busy returns the sum of the turns.
func (m *Machine) Busy() (sum time.Duration) {
	for _, d := range m.Turns {
		sum += d
	}
	return sum
}

// Detaching returns how many requests of [Relay.Detach] wait for a loop.
func (m *Machine) Detaching() (n int) {
	for _, l := range m.Relay.loops {
		l.mu.Lock()
		for i := range l.inbox {
			if l.inbox[i].detach != nil {
				n++
			}
		}
		l.mu.Unlock()
	}
	return n
}

// step runs the turn that begins first. It returns false if that is after the limit.
func (m *Machine) step(limit time.Duration) bool {
	var next *core
	for _, c := range m.cores {
		at := max(m.Now, c.free)
		if at <= limit && !c.hasWork() {
			at = max(at, time.Duration(c.loop.lastTick+1)*tick)
		}
		if at <= limit {
			next, limit = c, at-1
		}
	}
	if next == nil {
		return false
	}
	m.Now = limit + 1
	took := m.Measure(next.turn)
	next.free = m.Now + took
	next.loop.busy += took
	m.Turns = append(m.Turns, took)
	return true
}

func (c *core) hasWork() bool {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	return len(c.ready) > 0 || len(c.coroutines) > 0 || len(c.loop.inbox) > 0 || c.loop.hasWork()
}

func (c *core) turn() {
	var buffer [maxItemsPerTurn]unix.EpollEvent
	events := buffer[:0]
	for _, fd := range takeFirst(&c.ready, len(buffer)) {
		if s := c.socket(int(fd)); s.core == c {
			events = append(events, unix.EpollEvent{Events: unix.EPOLLIN, Fd: s.slot, Pad: s.pad})
		}
	}
	c.calls += waitCost + time.Duration(len(events))*eventCost
	c.loop.wokeAt = c.Relay.began.Add(c.Now)
	c.loop.turn(events)
	for began := c.calls; len(c.coroutines) > 0 && c.calls-began <= maxCoroutineShare; {
		takeFirst(&c.coroutines, 1)[0]()
	}
}

// notify gives an event to the loop that watches a socket.
func (m *Machine) notify(fd int) {
	if s := m.socket(fd); s.core != nil && (s.readable || s.eof || s.flooded) {
		s.core.ready = append(s.core.ready, int32(fd))
	}
}

func (c *core) control(_, op, fd int, ev unix.EpollEvent) error {
	c.calls += controlCost
	s := c.socket(fd)
	s.core, s.slot, s.pad, s.side = c, ev.Fd, ev.Pad, int8(ev.Pad&kindMask)
	if op == unix.EPOLL_CTL_DEL {
		s.core = nil
	}
	c.notify(fd)
	return nil
}

func (c *core) read(fd int, b []byte) (int, error) {
	c.calls += readCost
	switch s := c.socket(fd); {
	case s.flooded:
		c.calls += time.Duration(len(b)) * byteCost
		return len(b), nil
	case s.readable:
		s.readable = false
		c.notify(fd)
		return copy(b, c.payload), nil
	case s.eof:
		return 0, nil
	}
	return 0, unix.EAGAIN
}

func (c *core) writeSome(fd int, b []byte, _ uintptr) (int, error) {
	c.calls += writeCost
	if c.socket(fd).side == client {
		c.Delivered++
	}
	return len(b), nil
}

func (c *core) tcpInfo(int) (unix.TCPInfo, error) {
	c.calls += infoCost
	c.infos++
	return unix.TCPInfo{}, nil
}

// shutdown makes the peer close its end at once.
func (c *core) shutdown(fd int) {
	c.calls += shutdownCost
	c.socket(fd).eof = true
	c.notify(fd)
}

func (c *core) close(fd int) {
	c.calls += closeCost
	*c.socket(fd) = modelSocket{}
}

func TestTheModelsDescriptorsAreNotThoseOfTheProcess(t *testing.T) {
	t.Parallel()
	m := NewMachine(t, 1, ThreadTime)
	for _, fd := range m.Open() {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err != unix.EBADF {
			t.Errorf("the kernel knows descriptor %d: %v", fd, err)
		}
	}
}
