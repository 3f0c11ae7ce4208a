package grpcrelay

import (
	"encoding/binary"

	"github.com/mqedge/mqedge/proxy/budget"
	"google.golang.org/grpc/codes"
)

// How a group keeps its calls within the budget. A call that does not fit gets a status. Holding back the window of a connection instead
// would also hold up its calls that do fit.

const (
	// callOverhead is the memory of a call without its buffers and its header: the call, a forward, and the handler's state.
	callOverhead = 1 << 10
	// smallResponse is the size up to which a response is never refused.
	smallResponse = 1 << 10
	// maxAhead is by how many times a buffer may exceed what was received, if the prefix announces as much.
	maxAhead = 8

	// While backlogs are scarce, these replace Options.SendBuffer, and Options.MaxBacklog for clients.
	scarceSendBuffer = maxFrame
	scarceMaxBacklog = 1 << 20
	// scarceLateStreams is how many ended calls of a client may wait for the end of their request while calls are scarce. EMQX has a few.
	scarceLateStreams = 1024
)

// meters are what a group has charged.
type meters struct {
	calls     budget.Meter
	essential budget.Meter // calls that Options.Essential selects, once the others do not fit
	backlogs  budget.Meter // only for its Scarce: the event loop charges the backlogs of connections
}

func newMeters(b *budget.Budget) meters {
	return meters{calls: b.Meter(budget.Call), essential: b.Meter(budget.Hook), backlogs: b.Meter(budget.Backlog)}
}

func (m *meters) settle() {
	m.calls.Settle()
	m.essential.Settle()
	m.backlogs.Settle()
}

func (c *Call) meter() *budget.Meter {
	if c.essential {
		return &c.group.meters.essential
	}
	return &c.group.meters.calls
}

// size returns the memory that the call holds.
func (c *Call) size() int {
	n := callOverhead + cap(c.body) + cap(c.response)
	if !c.header.shared {
		n += c.header.size
	}
	for _, f := range c.forwards {
		if f != nil {
			n += cap(f.response)
		}
	}
	return n
}

// recharge charges what the call holds now, whether it fits or not.
func (c *Call) recharge() {
	size := c.size()
	c.meter().Add(size - c.charged)
	c.charged = size
}

// take charges n more bytes, and reports whether they fit.
func (c *Call) take(n int) bool {
	g := c.group
	if c.meter().Take(n) {
		c.charged += n
		return true
	}
	if !c.essential && g.o.Essential != nil && g.o.Essential(c.header.path) && g.meters.essential.Take(c.charged+n) {
		g.meters.calls.Add(-c.charged)
		c.essential = true
		c.charged += n
		return true
	}
	return false
}

// extend appends b to one of the call's buffers, unless the budget has no room for it. Up to a size of granted it always has.
func (c *Call) extend(buffer *[]byte, b []byte, granted int) bool {
	old := *buffer
	need := len(old) + len(b)
	if need <= cap(old) {
		*buffer = append(old, b...)
		return true
	}
	size := max(need, 2*cap(old))
	if announced := announcedSize(old, b); c.buffered && announced >= need {
		size = min(announced, maxAhead*need)
	}
	if size > granted && !c.take(size-cap(old)) {
		return false
	}
	*buffer = append(append(make([]byte, 0, size), old...), b...)
	c.recharge()
	return true
}

// announcedSize returns the size, with its prefix, of the message that begins with old, or with b if old is empty. It is 0 if it is not known.
func announcedSize(old, b []byte) int {
	if len(old) > 0 {
		b = old
	}
	if len(b) < prefixSize {
		return 0
	}
	return prefixSize + int(min(binary.BigEndian.Uint32(b[1:]), 1<<30))
}

// refuseForBudget counts the refusal, and returns its status.
func (c *Call) refuseForBudget() status {
	c.meter().CountRefusal()
	return status{codes.ResourceExhausted, "the proxy has no memory left for this call"}
}

// failForBudget ends a forward whose response does not fit.
func (f *forward) failForBudget() {
	s := f.call.refuseForBudget()
	f.cancel(codeCancel, Outcome{Code: s.code, Text: s.text, OverBudget: true})
}

// shrink replaces large buffers that hold little, so that a stream does not keep the memory of its busiest moment.
func (c *Call) shrink() {
	for _, b := range [...]*[]byte{&c.body, &c.response} {
		if cap(*b) > max(bodyKeptSize, maxAhead*len(*b)) {
			*b = append([]byte(nil), *b...)
		}
	}
	c.recharge()
}

// awaitLateData keeps only as much of an ended call as is needed to drop the rest of its request. RST_STREAM would make EMQX lose calls.
func (c *Call) awaitLateData() {
	cl := c.client
	c.body, c.header = c.body[:0], responseHeader // the client's header may be large
	c.shrink()
	if c.meter().Scarce() && len(cl.streams)-cl.calls > scarceLateStreams {
		cl.endUnfinishedRequest(c)
		return
	}
	c.deadline = c.group.now() + int64(lateDataTime)
	c.group.wheel.put(c, c.deadline)
}

// sendBuffer returns how much DATA a connection may queue beyond what its socket takes.
func (g *Group) sendBuffer() int {
	if g.meters.backlogs.Scarce() {
		return min(g.o.SendBuffer, scarceSendBuffer)
	}
	return g.o.SendBuffer
}

// keptBufferSize returns the size of the largest buffer that is kept for reuse.
func (g *Group) keptBufferSize() int {
	if g.meters.calls.Scarce() || g.meters.backlogs.Scarce() {
		return scarceSendBuffer
	}
	return bufferKeptSize
}

// dropSpares frees what is kept for reuse. That is not charged, and after a flood it could keep memory short for ever. A busy group allocates
// it again once a second, which costs next to nothing.
func (g *Group) dropSpares() { g.buffers, g.calls, g.forwards = nil, nil, nil }

// sweepMemory runs about once a second.
func (cl *Client) sweepMemory() {
	if cl.backlog > scarceMaxBacklog && cl.group.meters.backlogs.Scarce() {
		cl.fail(connError{codeEnhanceYourCalm, "the peer does not read"})
		return
	}
	for _, c := range cl.streams {
		c.shrink()
	}
}
