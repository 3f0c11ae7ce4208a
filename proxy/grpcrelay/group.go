package grpcrelay

import "time"

// Group forwards calls between the connections of clients and those to providers. It must not be used concurrently.
type Group struct {
	o         Options
	start     time.Time
	time      int64 // of this turn, in nanoseconds since start; 0: not read yet
	lastSweep int64
	stats     Stats
	meters    meters
	wheel     wheel
	dirty     []*conn
	known     intern
	clients   map[*Client]struct{}
	draining  map[*Client]struct{} // those that wait for a pause before they close
	handovers map[*Client]struct{} // those that prepare their handover to the next process
	aged      agedClients
	providers map[*Provider]struct{}

	buffers      [][]byte
	calls        []*Call // for reuse
	forwards     []*forward
	deadCalls    []*Call // for reuse after the next flush
	deadForwards []*forward
}

// Stats counts events that the handler does not see.
type Stats struct {
	Refused   uint64 // calls that ended before the handler got them: over a limit, not gRPC, or cancelled
	Malformed uint64 // streams reset for a protocol error of the client
	Faults    uint64 // client connections closed for an error or for abuse
}

// Stats returns the counts since the group was made.
func (g *Group) Stats() Stats { return g.stats }

// NewGroup makes an empty group. It starts nothing.
func NewGroup(o Options) *Group {
	o = o.withDefaults()
	return &Group{
		o: o, start: time.Now(), meters: newMeters(o.Budget),
		known: make(intern), clients: make(map[*Client]struct{}), draining: make(map[*Client]struct{}), providers: make(map[*Provider]struct{}),
		handovers: make(map[*Client]struct{}), aged: agedClients{since: make(map[*Client]int64)},
	}
}

// LimitMessages replaces Options.MaxRequest and MaxResponse for new messages. It makes sure that a client connection can
// buffer at least two of them.
func (g *Group) LimitMessages(size int) {
	g.o.MaxRequest, g.o.MaxResponse = size, size
	g.o.MaxRequestBytes, g.o.MaxResponseBytes = max(g.o.MaxRequestBytes, 2*size), max(g.o.MaxResponseBytes, 2*size)
}

// now returns the time of this turn. It is read once a turn, and only if it is needed.
func (g *Group) now() int64 {
	if g.time == 0 {
		g.time = int64(time.Since(g.start))
	}
	return g.time
}

// Flush ends a turn of the event loop. The loop must call it after any other methods of the group and its connections.
// It calls Handler.EndTurn, and then gives each connection that has something to send one Write.
func (g *Group) Flush() {
	for flushed := 0; ; {
		g.o.Handler.EndTurn()
		if flushed == len(g.dirty) {
			break
		}
		for ; flushed < len(g.dirty); flushed++ { // may end calls, which is work for the handler and for other connections
			g.dirty[flushed].flush()
		}
	}
	clear(g.dirty)
	g.dirty = g.dirty[:0]
	g.recycle()
	g.time = 0
}

// Tick handles deadlines and liveness. While the group is Busy, call it more often than Options.Margin, or the status of
// buffered calls may arrive too late. Otherwise once a second is enough.
func (g *Group) Tick(now time.Time) {
	g.time = max(g.time, int64(now.Sub(g.start)))
	g.wheel.advance(g.now())
	g.meters.settle()
	for c := range g.draining {
		c.drainStep()
	}
	for c := range g.handovers {
		c.handoverStep()
	}
	g.aged.retireOne(g.now())
	const each = int64(time.Second)
	if g.now()-g.lastSweep < each {
		return
	}
	g.lastSweep = g.now()
	g.dropSpares()
	for c := range g.clients {
		c.sweep()
		c.sweepMemory()
		g.aged.check(c, g.now())
	}
	for p := range g.providers {
		p.sweep()
	}
}

// Busy reports whether anything depends on precise ticks.
func (g *Group) Busy() bool {
	awaitsIdleClient := len(g.draining) > 0 || len(g.handovers) > 0 || len(g.aged.since) > 0
	return awaitsIdleClient || g.Calls() > 0
}

// Calls returns the number of calls in progress, including those of Provider.Call.
func (g *Group) Calls() int {
	n := 0
	for c := range g.clients {
		n += c.calls
	}
	for p := range g.providers {
		n += p.ownCalls
	}
	return n
}

const (
	buffersKept    = 64
	bufferSize     = 4 << 10
	bufferKeptSize = 512 << 10
	objectsKept    = 4096
	bodyKeptSize   = 4 << 10
)

// buffer returns an empty buffer. An idle connection has none.
func (g *Group) buffer() []byte {
	if n := len(g.buffers); n > 0 {
		b := g.buffers[n-1]
		g.buffers = g.buffers[:n-1]
		return b
	}
	return make([]byte, 0, bufferSize)
}

func (g *Group) release(b []byte) {
	if cap(b) > 0 && cap(b) <= g.keptBufferSize() && len(g.buffers) < buffersKept {
		g.buffers = append(g.buffers, b[:0])
	}
}

// reuse takes a spare call or forward, or makes one.
func reuse[T any](spares *[]*T) *T {
	n := len(*spares)
	if n == 0 {
		return new(T)
	}
	spare := (*spares)[n-1]
	*spares = (*spares)[:n-1]
	return spare
}

// recycle makes calls and forwards available for reuse. It waits for the end of the turn because callers may still use
// them.
func (g *Group) recycle() {
	for i, c := range g.deadCalls {
		c.meter().Add(-c.charged)
		*c = Call{body: keep(c.body), response: keep(c.response)}
		if len(g.calls) < objectsKept {
			g.calls = append(g.calls, c)
		}
		g.deadCalls[i] = nil
	}
	g.deadCalls = g.deadCalls[:0]
	for i, f := range g.deadForwards {
		*f = forward{response: keep(f.response)}
		if len(g.forwards) < objectsKept {
			g.forwards = append(g.forwards, f)
		}
		g.deadForwards[i] = nil
	}
	g.deadForwards = g.deadForwards[:0]
}

func keep(b []byte) []byte {
	if cap(b) > bodyKeptSize {
		return nil
	}
	return b[:0]
}
