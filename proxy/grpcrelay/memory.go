package grpcrelay

import (
	"encoding/binary"

	"github.com/mqedge/mqedge/proxy/budget"
	"google.golang.org/grpc/codes"
)

// This file limits the memory of gRPC calls by charging it to the process's [budget.Budget]. A call that does not fit fails with
// RESOURCE_EXHAUSTED. Making it wait would also hold up the calls that do fit.
//
// Each use of memory, such as calls or unsent output, has a share of the budget. Memory is "scarce" for a use that has exhausted its share.

const (
	// callOverhead is the memory of a call without its buffers and its header: the Call, one attempt at a server, and the handler's state.
	callOverhead = 1 << 10
	// smallResponse is the size up to which a response is never refused.
	smallResponse = 1 << 10
	// maxOverallocation is how many times larger than its content a buffer may be. appendIfFits allocates ahead if the length is known.
	maxOverallocation = 8

	// While memory for unsent output (budget.Backlog) is scarce, these replace Options.SendBuffer and, for clients, Options.MaxBacklog.
	scarceSendBuffer = maxFrame
	scarceMaxBacklog = 1 << 20
	// While memory for calls is scarce, awaitLateData keeps at most scarceLateStreams streams open for one client. EMQX needs only a few.
	scarceLateStreams = 1024
)

// meters charge a group's memory to the budget.
type meters struct {
	calls       budget.Meter
	hookReserve budget.Meter // For essential EMQX hooks (see Options.Essential), if they do not fit otherwise.
	backlogs    budget.Meter // Only its Scarce method is used. The event loop charges unsent output.
}

func newMeters(b *budget.Budget) meters {
	return meters{calls: b.Meter(budget.Call), hookReserve: b.Meter(budget.Hook), backlogs: b.Meter(budget.Backlog)}
}

// settle gives back what the meters have charged in advance.
func (m *meters) settle() {
	m.calls.Settle()
	m.hookReserve.Settle()
	m.backlogs.Settle()
}

func (c *Call) meter() *budget.Meter {
	if c.usesReserve {
		return &c.group.meters.hookReserve
	}
	return &c.group.meters.calls
}

func (c *Call) memorySize() int {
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

// updateCharge charges what the call holds now, whether it fits or not.
func (c *Call) updateCharge() {
	size := c.memorySize()
	c.meter().Add(size - c.charged)
	c.charged = size
}

// tryCharge charges n more bytes if they fit, and reports whether they do. An essential hook call falls back to hookReserve.
func (c *Call) tryCharge(n int) bool {
	g := c.group
	if c.meter().Take(n) {
		c.charged += n
		return true
	}
	if !c.usesReserve && g.options.Essential != nil && g.options.Essential(c.header.path) && g.meters.hookReserve.Take(c.charged+n) {
		g.meters.calls.Add(-c.charged)
		c.usesReserve = true
		c.charged += n
		return true
	}
	return false
}

const noExemption = 0

// appendIfFits appends b to one of the call's buffers. It returns false if the buffer would have to grow beyond exemptSize, and the budget
// has no capacity for that.
func (c *Call) appendIfFits(buffer *[]byte, b []byte, exemptSize int) bool {
	old := *buffer
	need := len(old) + len(b)
	if need <= cap(old) {
		*buffer = append(old, b...)
		return true
	}
	size := max(need, 2*cap(old))
	if announced := announcedSize(old, b); c.buffered && announced >= need {
		size = min(announced, maxOverallocation*need)
	}
	if size > exemptSize && !c.tryCharge(size-cap(old)) {
		return false
	}
	*buffer = append(append(make([]byte, 0, size), old...), b...)
	c.updateCharge()
	return true
}

// announcedSize returns the size that a gRPC message's prefix announces, including the prefix, or 0 if the prefix is incomplete. The
// message begins in old, or in b if old is empty.
func announcedSize(old, b []byte) int {
	if len(old) > 0 {
		b = old
	}
	if len(b) < prefixSize {
		return 0
	}
	return prefixSize + int(min(binary.BigEndian.Uint32(b[1:]), 1<<30))
}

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
		if cap(*b) > max(maxSpareBodySize, maxOverallocation*len(*b)) {
			*b = append([]byte(nil), *b...)
		}
	}
	c.updateCharge()
}

// awaitLateData handles a call that was answered while the client is still sending its request. EMQX's gRPC client mishandles
// RST_STREAM, so the stream stays open if memory allows. The rest of the request will be dropped, so the buffers and header are freed now.
func (c *Call) awaitLateData() {
	cl := c.client
	c.body, c.header = c.body[:0], responseHeader // A placeholder: the client's header may be large.
	c.shrink()
	if c.meter().Scarce() && len(cl.streams)-cl.activeCalls > scarceLateStreams {
		cl.endUnfinishedRequest(c)
		return
	}
	c.deadline = c.group.now() + int64(lateDataTimeout)
	c.group.wheel.put(c, c.deadline)
}

// sendBuffer returns how much DATA a connection may queue beyond what its socket takes.
func (g *Group) sendBuffer() int {
	if g.meters.backlogs.Scarce() {
		return min(g.options.SendBuffer, scarceSendBuffer)
	}
	return g.options.SendBuffer
}

func (g *Group) spareBufferSizeLimit() int {
	if g.meters.calls.Scarce() || g.meters.backlogs.Scarce() {
		return scarceSendBuffer
	}
	return maxSpareBufferSize
}

// dropSpares frees the objects that are kept for reuse. They are not charged, so after a flood they could keep memory short for ever. It
// runs once a second; allocating them again costs a busy group next to nothing.
func (g *Group) dropSpares() { g.spareBuffers, g.spareCalls, g.spareForwards = nil, nil, nil }

// sweepMemory runs about once a second. It shrinks buffers, and closes a client that does not read while memory is scarce.
func (cl *Client) sweepMemory() {
	if cl.backlog > scarceMaxBacklog && cl.group.meters.backlogs.Scarce() {
		cl.fail(connError{codeEnhanceYourCalm, "the peer does not read"})
		return
	}
	for _, c := range cl.streams {
		c.shrink()
	}
}
