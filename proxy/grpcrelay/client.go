package grpcrelay

import (
	"encoding/binary"
	"time"

	"google.golang.org/grpc/codes"
)

// Client is the connection of a client, with us as the HTTP/2 server. The event loop calls Receive, Resume and Ended.
type Client struct {
	conn
	gate            Gate             // nil: all calls pass
	streams         map[uint32]*Call // including those that only wait for the client's END_STREAM
	lastID          uint32           // highest stream ID
	prefaceReceived int              // bytes of the connection preface
	opened          int64
	idleSince       int64 // since when no stream is open
	calls           int   // calls in progress
	requestBytes    int   // buffered
	responseBytes   int   // buffered
	drain           drainState
	drainBy         int64
	abuse           abuse
	recent          [64]recentStream
	recentAt        int

	held      heldFrames
	streaming bool          // a call that may never end prevents a handover
	late      time.Duration // how long the frame that is being handled was held back
}

// Client adds the connection of a client to the group.
func (g *Group) Client(w Writer) *Client {
	cl := g.newClient(w)
	cl.announceStreamWindow()
	if more := g.o.ConnWindow - initialWindow; more > 0 {
		cl.out = appendWindowUpdate(cl.out, 0, int64(more))
	}
	return cl
}

func (g *Group) newClient(w Writer) *Client {
	cl := &Client{streams: make(map[uint32]*Call), opened: g.now()}
	cl.conn.open(g, w, cl)
	g.clients[cl] = struct{}{}
	return cl
}

func (cl *Client) announceStreamWindow() {
	cl.markDirty()
	cl.out = appendFrameHeader(cl.out, 6, frameSettings, 0, 0)
	cl.out = appendSetting(cl.out, settingInitialWindowSize, uint32(cl.group.o.StreamWindow))
}

// Idle reports whether no stream is open.
func (cl *Client) Idle() bool { return len(cl.streams) == 0 }

// ClosedByPeer reports whether the client closed the connection without being asked to.
func (cl *Client) ClosedByPeer() bool { return cl.closed && cl.drain == notDraining }

// Close closes the connection now and cancels its calls.
func (cl *Client) Close() {
	if !cl.closed {
		cl.drain = drainClosing
	}
	cl.fail(connError{codeNoError, "closing"})
}

// Receive handles bytes from the client. It does not keep b.
func (cl *Client) Receive(b []byte) {
	if cl.prefaceReceived < len(preface) && !cl.closed {
		n := min(len(preface)-cl.prefaceReceived, len(b))
		if string(b[:n]) != preface[cl.prefaceReceived:cl.prefaceReceived+n] {
			cl.fail(connError{codeProtocol, "this is not HTTP/2"})
			return
		}
		cl.prefaceReceived += n
		b = b[n:]
	}
	if len(b) > 0 {
		cl.conn.Receive(b)
	}
}

func (cl *Client) handleFrame(f frame) error {
	switch f.kind {
	case frameData:
		return cl.handleData(f)
	case frameHeaders:
		return cl.handleHeaders(f)
	case frameRSTStream:
		return cl.handleReset(f)
	case frameWindowUpdate:
		return cl.handleWindowUpdate(f)
	case framePriority:
		if f.id == 0 {
			return connError{codeProtocol, "PRIORITY without a stream"}
		}
		if len(f.body) != 5 {
			return streamError{f.id, codeFrameSize, "PRIORITY must have 5 bytes"}
		}
		if binary.BigEndian.Uint32(f.body)&maxStreamID == f.id {
			return streamError{f.id, codeProtocol, "a stream depends on itself"}
		}
	case frameSettings:
		if cl.windowGrew {
			cl.windowGrew = false
			for _, c := range inOrder(cl.streams) {
				c.pump(false)
			}
		}
	case frameGoAway:
		if f.id != 0 || len(f.body) < 8 {
			return connError{codeProtocol, "GOAWAY is malformed"}
		}
	}
	return cl.countUselessFrame() // PING, SETTINGS, PRIORITY, GOAWAY and unknown frames
}

func (cl *Client) handleHeaders(f frame) error {
	h, err := cl.dec.decode(f.body)
	if err != nil {
		return err
	}
	if f.id%2 == 0 {
		return connError{codeProtocol, "the stream ID of a client is even"}
	}
	end := f.flags&flagEndStream != 0
	if c := cl.streams[f.id]; c != nil {
		return cl.handleTrailers(c, h, end)
	}
	if f.id <= cl.lastID {
		switch cl.closeReasonOf(f.id) {
		case closedByUs:
			return cl.countUselessFrame()
		case closedByPeer:
			return streamError{f.id, codeStreamClosed, "HEADERS after RST_STREAM"}
		case closedByBoth:
			return connError{codeStreamClosed, "HEADERS on a closed stream"}
		}
		return connError{codeProtocol, "the stream ID is lower than a previous one"}
	}
	cl.lastID = f.id
	cl.abuse.useful++
	if why := h.requestError(); why != "" {
		return streamError{f.id, codeProtocol, why}
	}
	if end && h.contentLength > 0 {
		return streamError{f.id, codeProtocol, "the length of the body differs from content-length"}
	}
	if len(cl.streams) >= 2*cl.group.o.MaxCalls {
		return connError{codeEnhanceYourCalm, "there are too many streams"}
	}
	cl.begin(f.id, h, end)
	return nil
}

// begin starts a call.
func (cl *Client) begin(id uint32, h *Header, end bool) {
	g := cl.group
	c := reuse(&g.calls)
	c.group, c.client, c.id, c.header, c.startedAt = g, cl, id, h, g.now()
	c.missingBytes, c.recvWindow, c.sendWindow = h.contentLength, int64(g.o.StreamWindow), cl.initialWindow
	c.requestEnded, c.replayable = end, true
	cl.streams[id] = c
	cl.calls++
	fits := c.take(c.size())
	if !fits {
		c.recharge()
	}
	if h.buffered == bufferingUnknown {
		h.buffered, h.needsHeader = bufferingNo, g.o.NeedsHeader != nil && g.o.NeedsHeader(h.path)
		if g.o.Buffered != nil && g.o.Buffered(h.path) {
			h.buffered = bufferingYes
		}
	}
	switch {
	case h.tooLarge:
		cl.reportTooLarge(h.authority, h.path)
		c.end(status{codes.ResourceExhausted, "the header is too large"}, nil)
		return
	case h.method != "POST" || !h.grpc || h.path[0] != '/':
		cl.refuseHTTP(c)
		return
	case h.unsupported != "":
		c.end(status{codes.Internal, h.unsupported}, nil)
		return
	}
	if !c.admit() {
		return
	}
	c.buffered = h.buffered == bufferingYes && c.destination == nil
	switch {
	case len(cl.streams) > g.o.MaxCalls:
		c.refused = status{codes.ResourceExhausted, "this connection has too many calls"}
	case !fits:
		c.refused = c.refuseForBudget()
	}
	if c.refused.text != "" && (!c.buffered || end) {
		c.end(c.refused, nil)
		return
	}
	if h.hasTimeout || c.buffered {
		d := g.o.Timeout
		if h.hasTimeout {
			d = h.timeout
		}
		if c.buffered {
			d -= min(g.o.Margin, d/10)
		}
		c.deadline = max(c.startedAt+int64(d-cl.late), 1)
		g.wheel.put(c, c.deadline)
	}
	switch {
	case !c.buffered:
		c.announced = true
		g.o.Handler.Call(c)
	case end:
		c.bufferRequest(nil, true)
	}
}

const notGRPC = "This port speaks gRPC.\n"

// refuseHTTP responds in plain HTTP to a request that is not gRPC.
func (cl *Client) refuseHTTP(c *Call) {
	code := 415
	if c.header.method != "POST" {
		code = 405
	} else if c.header.grpc {
		code = 404
	}
	at := cl.beginHeaders()
	cl.out = cl.enc.httpStatus(cl.out, code)
	c.answered, c.headersSent = true, true
	c.trailers = trailers{ready: true, plainHTTP: true}
	if c.header.method == "HEAD" {
		cl.out = endHeaders(cl.out, at, cl.maxFrame, c.id, flagEndStream)
		c.sendTrailers()
		return
	}
	cl.out = endHeaders(cl.out, at, cl.maxFrame, c.id, 0)
	c.response = append(c.response[:0], notGRPC...)
	cl.responseBytes += len(notGRPC)
	c.pump(false)
}

// handleTrailers ends a request. gRPC has no trailers in requests.
func (cl *Client) handleTrailers(c *Call, h *Header, end bool) error {
	switch {
	case c.requestEnded:
		return streamError{c.id, codeStreamClosed, "HEADERS after the end of the request"}
	case !end || h.pseudo != 0 || h.malformed != "":
		return streamError{c.id, codeProtocol, "the trailers of a request are malformed"}
	case c.missingBytes > 0:
		return streamError{c.id, codeProtocol, "the length of the body differs from content-length"}
	}
	c.endRequest()
	return nil
}

func (cl *Client) handleData(f frame) error {
	if f.id == 0 || f.id > cl.lastID || f.id%2 == 0 {
		return connError{codeProtocol, "DATA on an idle stream"}
	}
	size := len(f.body)
	if cl.recvWindow -= int64(size); cl.recvWindow < 0 {
		return connError{codeFlowControl, "DATA exceeds the window of the connection"}
	}
	if err := f.unpad(); err != nil {
		return err
	}
	cl.credit(size - len(f.body))
	c, end := cl.streams[f.id], f.flags&flagEndStream != 0
	if c == nil || c.requestEnded {
		cl.credit(len(f.body))
		if c == nil && cl.closeReasonOf(f.id) == closedByUs {
			return cl.countUselessFrame()
		}
		return streamError{f.id, codeStreamClosed, "DATA on a closed stream"}
	}
	if c.recvWindow -= int64(size); c.recvWindow < 0 {
		cl.credit(len(f.body))
		return streamError{f.id, codeFlowControl, "DATA exceeds the window of the stream"}
	}
	c.consumed += int64(size - len(f.body))
	if len(f.body) > 0 {
		cl.abuse.useful++
	} else if !end {
		return cl.countUselessFrame()
	}
	return c.handleData(f.body, end)
}

func (cl *Client) handleReset(f frame) error {
	switch {
	case len(f.body) != 4:
		return connError{codeFrameSize, "RST_STREAM must have 4 bytes"}
	case f.id == 0 || f.id > cl.lastID || f.id%2 == 0:
		return connError{codeProtocol, "RST_STREAM on an idle stream"}
	}
	if c := cl.streams[f.id]; c != nil {
		cl.removeStream(c, closedByPeer)
		c.cancel()
	}
	return cl.countReset()
}

func (cl *Client) handleWindowUpdate(f frame) error {
	if f.id > cl.lastID || f.id != 0 && f.id%2 == 0 {
		return connError{codeProtocol, "WINDOW_UPDATE on an idle stream"}
	}
	if f.id != 0 {
		n := int64(binary.BigEndian.Uint32(f.body) & maxWindow)
		if n == 0 {
			return streamError{f.id, codeProtocol, "the increment of WINDOW_UPDATE is 0"}
		}
		if c := cl.streams[f.id]; c != nil {
			if c.sendWindow += n; c.sendWindow > maxWindow {
				return streamError{f.id, codeFlowControl, "the window of the stream overflows"}
			}
			c.pump(false)
		}
	}
	return cl.countUselessFrame()
}

func (cl *Client) settings(key uint16, value uint32) error {
	if key != settingInitialWindowSize {
		return nil
	}
	more := int64(value) - cl.initialWindow
	cl.initialWindow = int64(value)
	for _, c := range cl.streams {
		if c.sendWindow += more; c.sendWindow > maxWindow {
			return connError{codeFlowControl, "the window of a stream overflows"}
		}
	}
	cl.windowGrew = cl.windowGrew || more > 0
	return nil
}

func (cl *Client) lastStreamID() uint32 { return cl.lastID }
