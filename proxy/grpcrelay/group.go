package grpcrelay

import "time"

// Group forwards calls from client connections to provider (gRPC server) connections. One event loop drives it, and it must not be used
// concurrently. A turn is one iteration of that loop, and ends with [Group.Flush].
type Group struct {
	options   Options
	start     time.Time
	turnTime  int64 // The cache of now; 0 until this turn has read the clock.
	lastSweep int64
	stats     Stats
	meters    meters
	wheel     wheel
	dirty     []*conn // Connections with output for the next Flush.
	interned  internedHeaders
	clients   map[*Client]struct{}
	draining  map[*Client]struct{} // Clients to close at their next pause between calls.
	handovers map[*Client]struct{} // Clients that prepare their handover to the next process.
	aged      agedClients          // Clients that will soon run out of stream IDs.
	providers map[*Provider]struct{}

	// Free lists. A forward is one attempt to have a provider answer a call.
	spareBuffers  [][]byte
	spareCalls    []*Call
	spareForwards []*forward
	endedCalls    []*Call // They become spares in the next Flush, like endedForwards.
	endedForwards []*forward
}

// Stats counts events that the handler does not see.
type Stats struct {
	Refused   uint64 // calls that ended before the handler got them: over a limit, not gRPC, or cancelled
	Malformed uint64 // streams reset for a protocol error of the client
	Faults    uint64 // client connections closed for an error or for abuse
}

// Stats returns the counts since NewGroup.
func (g *Group) Stats() Stats { return g.stats }

// NewGroup makes an empty group. It starts nothing.
func NewGroup(o Options) *Group {
	o = o.withDefaults()
	return &Group{
		options: o, start: time.Now(), meters: newMeters(o.Budget),
		interned: make(internedHeaders), clients: make(map[*Client]struct{}), draining: make(map[*Client]struct{}), providers: make(map[*Provider]struct{}),
		handovers: make(map[*Client]struct{}), aged: agedClients{since: make(map[*Client]int64)},
	}
}

// LimitMessages replaces Options.MaxRequest and MaxResponse for new messages. It makes sure that a client connection can
// buffer at least two such messages.
func (g *Group) LimitMessages(size int) {
	g.options.MaxRequest, g.options.MaxResponse = size, size
	g.options.MaxRequestBytes, g.options.MaxResponseBytes = max(g.options.MaxRequestBytes, 2*size), max(g.options.MaxResponseBytes, 2*size)
}

// now returns the time of this turn, in nanoseconds since g.start. The clock is read at most once a turn.
func (g *Group) now() int64 {
	if g.turnTime == 0 {
		g.turnTime = int64(time.Since(g.start))
	}
	return g.turnTime
}

// Flush ends a turn of the event loop. The loop must call it after any other methods of the group and its connections.
// It calls Handler.EndTurn, and then gives each connection that has something to send one Write.
func (g *Group) Flush() {
	for flushed := 0; ; {
		g.options.Handler.EndTurn()
		if flushed == len(g.dirty) {
			break
		}
		for ; flushed < len(g.dirty); flushed++ { // A flush may end calls, which gives the handler work and makes g.dirty grow.
			g.dirty[flushed].flush()
		}
	}
	clear(g.dirty)
	g.dirty = g.dirty[:0]
	g.recycle()
	g.turnTime = 0
}

// Tick handles deadlines, drains and pings. While the group is Busy, call it at intervals below Options.Margin, so that a buffered call
// that times out gets its status before the client's own deadline. Otherwise once a second is enough.
func (g *Group) Tick(now time.Time) {
	g.turnTime = max(g.turnTime, int64(now.Sub(g.start)))
	g.wheel.advance(g.now())
	g.meters.settle()
	for c := range g.draining {
		c.drainStep()
	}
	for c := range g.handovers {
		c.handoverStep()
	}
	g.aged.retireOne(g.now())
	const sweepInterval = int64(time.Second)
	if g.now()-g.lastSweep < sweepInterval {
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

// Busy reports whether [Group.Tick] must be called often: calls are in progress, or a connection waits for an idle moment.
func (g *Group) Busy() bool {
	awaitsIdleClient := len(g.draining) > 0 || len(g.handovers) > 0 || len(g.aged.since) > 0
	return awaitsIdleClient || g.Calls() > 0
}

// Calls returns the number of calls in progress, including each [OwnCall].
func (g *Group) Calls() int {
	n := 0
	for c := range g.clients {
		n += c.activeCalls
	}
	for p := range g.providers {
		n += p.ownCalls
	}
	return n
}

// Limits of what is kept for reuse.
const (
	maxSpareBuffers    = 64
	bufferSize         = 4 << 10
	maxSpareBufferSize = 512 << 10
	maxSpareObjects    = 4096 // for calls, and again for forwards
	maxSpareBodySize   = 4 << 10
)

// takeBuffer returns an empty buffer. Connections borrow their buffers, so that an idle connection holds none.
func (g *Group) takeBuffer() []byte {
	if n := len(g.spareBuffers); n > 0 {
		b := g.spareBuffers[n-1]
		g.spareBuffers = g.spareBuffers[:n-1]
		return b
	}
	return make([]byte, 0, bufferSize)
}

func (g *Group) releaseBuffer(b []byte) {
	if cap(b) > 0 && cap(b) <= g.spareBufferSizeLimit() && len(g.spareBuffers) < maxSpareBuffers {
		g.spareBuffers = append(g.spareBuffers, b[:0])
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

// recycle makes ended calls and forwards available for reuse. Until the end of the turn, callers may still use them.
func (g *Group) recycle() {
	for i, c := range g.endedCalls {
		c.meter().Add(-c.charged)
		*c = Call{body: reusableBody(c.body), response: reusableBody(c.response)}
		if len(g.spareCalls) < maxSpareObjects {
			g.spareCalls = append(g.spareCalls, c)
		}
		g.endedCalls[i] = nil
	}
	g.endedCalls = g.endedCalls[:0]
	for i, f := range g.endedForwards {
		*f = forward{response: reusableBody(f.response)}
		if len(g.spareForwards) < maxSpareObjects {
			g.spareForwards = append(g.spareForwards, f)
		}
		g.endedForwards[i] = nil
	}
	g.endedForwards = g.endedForwards[:0]
}

func reusableBody(b []byte) []byte {
	if cap(b) > maxSpareBodySize {
		return nil
	}
	return b[:0]
}
