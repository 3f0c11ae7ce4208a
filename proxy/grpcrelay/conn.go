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

// conn is the HTTP/2 state that [Client] (an accepted connection) and [Provider] (a dialled connection) share. Frames are appended to out,
// and [Group.Flush] writes them all at once.
type conn struct {
	group  *Group
	writer Writer
	role   role
	enc    encoder
	dec    decoder

	partial   []byte           // an incomplete frame
	intercept func(frame) bool // If not nil, it returns true to hold a frame back for an upgrade; see Client.hold.

	out            []byte // frames for the next flush
	flushed        uint64 // bytes given to writer
	backlog        int    // The latest result of writer.Backlog.
	controlReplies int    // acknowledgements of SETTINGS and PING since the backlog was empty
	dirty          bool   // in Group.dirty
	closing        bool   // The next flush closes the writer.
	closed         bool   // nothing is received or sent any more
	ended          bool   // the event loop called Ended
	err            error  // why it is closed
	gotSettings    bool
	awaitsPingAck  bool
	onPingAck      func()

	waiting  []sender // waiting[waitHead:] is the queue of streams that wait for sendCapacity.
	waitHead int

	// Flow control, in bytes.
	sendWindow    int64 // The connection's window, granted by the peer.
	initialWindow int64 // The window of new streams, granted by the peer.
	windowGrew    bool  // initialWindow grew, so open streams may send
	maxFrame      int   // The largest frame payload that is sent.
	recvWindow    int64 // The connection's window, granted to the peer.
	consumed      int64 // received, but not yet returned with WINDOW_UPDATE

	// An incomplete header block, which CONTINUATION frames will continue.
	headerBlockStreamID uint32 // 0 if there is no such block.
	blockFlags          uint8
	continuations       int
	block               []byte
}

// role is the [Client] or [Provider] that embeds a conn, and manages its streams.
type role interface {
	handleFrame(f frame) error
	applySetting(key uint16, value uint32) error
	closeStreams()        // ends all streams when the connection is closed
	lastStreamID() uint32 // for GOAWAY: the last stream that was processed
	streamFailed(e streamError)
}

// sender is a stream with DATA to send: a [Call] with its response, or a [forward] with its request.
type sender interface {
	// pump sends as much as flow control allows, or only one DATA frame.
	pump(oneFrame bool)
	setWaiting(bool)
}

// Arguments of pump.
const allFrames, singleFrame = false, true

func (c *conn) open(g *Group, w Writer, r role, maxBlock int) {
	*c = conn{
		group: g, writer: w, role: r,
		enc: newEncoder(), dec: newDecoder(g.options.MaxHeaderList, maxBlock, &g.interned),
		sendWindow: defaultWindow, initialWindow: defaultWindow, maxFrame: maxFrame,
		recvWindow: int64(g.options.ConnWindow),
	}
}

// markDirty includes c in the next flush. Call it before appending to out.
func (c *conn) markDirty() {
	if c.out == nil {
		c.out = c.group.takeBuffer()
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
	c.group.releaseBuffer(c.out)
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
	if c.backlog > c.group.options.MaxBacklog && !c.closed {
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

func (c *conn) dequeue(s sender) {
	s.setWaiting(false)
	for i := c.waitHead; i < len(c.waiting); i++ {
		if c.waiting[i] == s {
			c.waiting = append(c.waiting[:i], c.waiting[i+1:]...)
			return
		}
	}
}

// pumpWaiting lets the waiting streams send round-robin, one frame at a time, while the connection has capacity.
func (c *conn) pumpWaiting() {
	for c.waitHead < len(c.waiting) && c.sendCapacity() > 0 {
		s := c.waiting[c.waitHead]
		c.waiting[c.waitHead] = nil
		c.waitHead++
		if mostlyEmpty := c.waitHead > 64 && c.waitHead > len(c.waiting)/2; mostlyEmpty {
			n := copy(c.waiting, c.waiting[c.waitHead:])
			clear(c.waiting[n:])
			c.waiting, c.waitHead = c.waiting[:n], 0
		}
		s.setWaiting(false)
		s.pump(singleFrame)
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

func (c *conn) sendData(id uint32, b []byte, flags uint8) {
	c.markDirty()
	c.out = append(appendFrameHeader(c.out, len(b), frameData, flags, id), b...)
	c.sendWindow -= int64(len(b))
}

// returnConnWindow lets the peer send n more bytes on the connection. WINDOW_UPDATE waits until a quarter of the window has accumulated.
func (c *conn) returnConnWindow(n int) {
	c.consumed += int64(n)
	if c.consumed >= int64(c.group.options.ConnWindow)/4 && !c.closed {
		c.markDirty()
		c.out = appendWindowUpdate(c.out, 0, c.consumed)
		c.recvWindow += c.consumed
		c.consumed = 0
	}
}

func (c *conn) sendReset(id uint32, code errorCode) {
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
	c.out = appendGoAway(c.out, c.role.lastStreamID(), ce.code, ce.text)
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
	c.group.releaseBuffer(c.partial)
	c.partial, c.block, c.waiting, c.waitHead = nil, nil, nil, 0
	c.role.closeStreams()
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

// mayHaveSent reports whether an output byte was, or may still be, written to the socket. offset is an earlier result of outputOffset.
func (c *conn) mayHaveSent(offset uint64) bool {
	return !c.ended || offset < c.flushed-uint64(c.backlog)
}

func (c *conn) outputOffset() uint64 { return c.flushed + uint64(len(c.out)) }

// settingsTimeout limits the wait for the peer's first SETTINGS.
const settingsTimeout = 10 * time.Second
