package grpcrelay

import (
	"errors"
	"time"
)

// Writer sends the bytes of a connection. It must not call back into the group.
type Writer interface {
	// Write queues all of b. It must copy what the socket does not take at once, because b is reused.
	Write(b []byte)
	// Backlog returns how many written bytes the socket has not taken yet. It may also be called after the end of the
	// connection.
	Backlog() int
	// Close closes the connection after sending what was written.
	Close()
}

// conn is the part of an HTTP/2 connection that both roles share.
type conn struct {
	group  *Group
	writer Writer
	peer   peer
	enc    encoder
	dec    decoder

	partial   []byte           // an incomplete frame
	intercept func(frame) bool // gets each frame first, and reports whether it has taken it; nil except before a handover

	out            []byte // frames for the next flush
	flushed        uint64 // bytes given to writer
	backlog        int    // of writer, when last read
	controlReplies int    // acknowledgements of SETTINGS and PING since the backlog was empty
	dirty          bool   // in Group.dirty
	closing        bool   // with the next flush
	closed         bool   // nothing is received or sent any more
	ended          bool   // the event loop called Ended
	err            error  // why it is closed
	gotSettings    bool   // the peer's first SETTINGS
	pinged         bool   // a PING is not acknowledged
	onPingAck      func() // called with the acknowledgement
	waiting        []sender
	waitHead       int

	sendWindow    int64 // of the connection, granted by the peer
	initialWindow int64 // of new streams, granted by the peer
	windowGrew    bool  // initialWindow grew, so open streams may send
	maxFrame      int   // of the peer
	recvWindow    int64 // of the connection, granted to the peer
	consumed      int64 // received, but not yet returned with WINDOW_UPDATE

	blockID    uint32 // stream of a header block that CONTINUATION frames continue; 0: none
	blockFlags uint8
	blockParts int
	block      []byte
}

// peer is the role of a conn: [Client] or [Provider].
type peer interface {
	handleFrame(f frame) error
	settings(key uint16, value uint32) error
	closeStreams()        // ends all streams when the connection is closed
	lastStreamID() uint32 // for GOAWAY: the last stream that was processed
	streamFailed(e streamError)
}

// sender is a stream that waits until its connection can send more.
type sender interface {
	// pump sends what it can, or a single frame if one is set.
	pump(one bool)
	setWaiting(bool)
}

func (c *conn) open(g *Group, w Writer, p peer) {
	*c = conn{
		group: g, writer: w, peer: p,
		enc: newEncoder(), dec: newDecoder(g.o.MaxHeaderList, &g.known),
		sendWindow: initialWindow, initialWindow: initialWindow, maxFrame: maxFrame,
		recvWindow: int64(g.o.ConnWindow),
	}
}

// markDirty includes c in the next flush. Call it before appending to out.
func (c *conn) markDirty() {
	if c.out == nil {
		c.out = c.group.buffer()
	}
	if !c.dirty {
		c.dirty = true
		c.group.dirty = append(c.group.dirty, c)
	}
}

func (c *conn) flush() {
	c.dirty = false
	if len(c.out) > 0 && !c.ended {
		c.writer.Write(c.out)
		c.flushed += uint64(len(c.out))
		c.backlog = c.writer.Backlog()
	}
	c.group.release(c.out)
	c.out = nil
	if c.backlog == 0 {
		c.controlReplies = 0
	}
	if c.closing {
		c.closing = false
		if !c.ended {
			c.writer.Close()
		}
		return
	}
	if c.backlog > c.group.o.MaxBacklog && !c.closed {
		c.fail(connError{codeEnhanceYourCalm, "the peer does not read"})
		return
	}
	if !c.closed {
		c.pumpWaiting()
	}
}

// Resume is called by the event loop when the writer's backlog has shrunk.
func (c *conn) Resume() {
	if c.closed {
		return
	}
	c.backlog = c.writer.Backlog()
	if c.backlog == 0 {
		c.controlReplies = 0
	}
	c.pumpWaiting()
}

// sendCapacity returns how much DATA the connection can queue now.
func (c *conn) sendCapacity() int {
	if c.closed || c.backlog+len(c.out) >= c.group.sendBuffer() {
		return 0
	}
	return int(max(c.sendWindow, 0))
}

func (c *conn) enqueue(s sender) {
	s.setWaiting(true)
	c.waiting = append(c.waiting, s)
}

// dequeue removes a stream that has ended.
func (c *conn) dequeue(s sender) {
	s.setWaiting(false)
	for i := c.waitHead; i < len(c.waiting); i++ {
		if c.waiting[i] == s {
			c.waiting = append(c.waiting[:i], c.waiting[i+1:]...)
			return
		}
	}
}

// pumpWaiting lets the waiting streams send one frame each, in turn.
func (c *conn) pumpWaiting() {
	for c.waitHead < len(c.waiting) && c.sendCapacity() > 0 {
		s := c.waiting[c.waitHead]
		c.waiting[c.waitHead] = nil
		c.waitHead++
		if c.waitHead > 64 && c.waitHead > len(c.waiting)/2 {
			n := copy(c.waiting, c.waiting[c.waitHead:])
			clear(c.waiting[n:])
			c.waiting, c.waitHead = c.waiting[:n], 0
		}
		s.setWaiting(false)
		s.pump(true)
	}
	if c.waitHead == len(c.waiting) {
		c.waiting, c.waitHead = c.waiting[:0], 0
	}
}

// beginHeaders begins a header block, which the caller appends to out. It returns the argument for [endHeaders].
func (c *conn) beginHeaders() (start int) {
	c.markDirty()
	c.out = append(c.out, framePlaceholder[:]...)
	return len(c.out) - frameHeaderSize
}

// data appends a DATA frame and reduces the connection's window.
func (c *conn) data(id uint32, b []byte, flags uint8) {
	c.markDirty()
	c.out = append(appendFrameHeader(c.out, len(b), frameData, flags, id), b...)
	c.sendWindow -= int64(len(b))
}

// credit returns n bytes to the peer's window of the connection, in steps of a quarter of the window.
func (c *conn) credit(n int) {
	c.consumed += int64(n)
	if c.consumed >= int64(c.group.o.ConnWindow)/4 && !c.closed {
		c.markDirty()
		c.out = appendWindowUpdate(c.out, 0, c.consumed)
		c.recvWindow += c.consumed
		c.consumed = 0
	}
}

func (c *conn) reset(id uint32, code errorCode) {
	if !c.closed {
		c.markDirty()
		c.out = appendReset(c.out, id, code)
	}
}

// fail closes the connection with GOAWAY.
func (c *conn) fail(err error) {
	if c.closed {
		return
	}
	ce, ok := err.(connError)
	if !ok {
		ce = connError{codeInternal, err.Error()}
	}
	c.markDirty()
	c.out = appendGoAway(c.out, c.peer.lastStreamID(), ce.code, ce.why)
	c.closeAfterFlush(err)
}

// closeAfterFlush ends all streams now, and closes the connection after the next flush.
func (c *conn) closeAfterFlush(err error) {
	c.markDirty()
	c.closing = true
	c.teardown(err)
}

func (c *conn) teardown(err error) {
	if c.err = err; err == nil {
		c.err = errClosed
	}
	c.closed = true
	c.group.release(c.partial)
	c.partial, c.block, c.waiting, c.waitHead = nil, nil, nil, 0
	c.peer.closeStreams()
}

// Ended is called by the event loop when the connection has ended for any reason. Its writer is not used any more.
func (c *conn) Ended(err error) {
	c.ended = true
	if c.closed {
		return
	}
	c.backlog = c.writer.Backlog()
	c.teardown(err)
}

// Closed reports whether either side has closed the connection.
func (c *conn) Closed() bool { return c.closed }

// Err returns why the connection is closed, or nil if it is open.
func (c *conn) Err() error { return c.err }

var errClosed = errors.New("grpcrelay: the connection was closed")

// sentTo reports whether the queued byte at this offset was, or may still be, written to the socket.
func (c *conn) sentTo(offset uint64) bool {
	return !c.ended || offset < c.flushed-uint64(c.backlog)
}

func (c *conn) offset() uint64 { return c.flushed + uint64(len(c.out)) }

const settingsTimeout = 10 * time.Second
