package grpcrelay

import (
	"encoding/binary"

	"google.golang.org/grpc/codes"
)

// handleData handles a part of the request.
func (c *Call) handleData(b []byte, end bool) error {
	if c.missingBytes >= 0 {
		if c.missingBytes -= int64(len(b)); c.missingBytes < 0 || end && c.missingBytes > 0 {
			c.client.credit(len(b))
			return streamError{c.id, codeProtocol, "the length of the body differs from content-length"}
		}
	}
	switch {
	case c.ended || c.answered:
		c.client.credit(len(b))
		if end {
			c.endRequest()
		}
	case c.buffered:
		c.bufferRequest(b, end)
	default:
		c.requestEnded = end
		c.passRequest(b)
	}
	return nil
}

// endRequest handles END_STREAM on a frame without data.
func (c *Call) endRequest() {
	c.requestEnded = true
	switch {
	case c.ended:
		c.client.removeStream(c, closedByBoth)
	case c.answered:
	case c.buffered && !c.announced:
		c.bufferRequest(nil, true)
	default:
		c.passRequest(nil)
	}
}

// truncatedSize is how much of a refused request is kept for the handler. It is enough for the longest MQTT topic.
const truncatedSize = 80 << 10

// bufferRequest collects a request, and calls the handler when it is complete. The client's windows are returned at
// once, so that incomplete requests do not block each other. Options.MaxRequestBytes bounds them instead.
func (c *Call) bufferRequest(b []byte, end bool) {
	cl := c.client
	c.requestEnded = end
	switch {
	case c.refused.text != "":
	case len(c.body)+len(b) > c.group.o.MaxRequest:
		c.refused = status{codes.ResourceExhausted, "the message is too large"}
	case cl.requestBytes+len(b) > c.group.o.MaxRequestBytes:
		c.refused = status{codes.ResourceExhausted, "too many requests are waiting"}
	case !c.extend(&c.body, b, 0):
		c.refused = c.refuseForBudget()
	}
	switch {
	case c.refused.text == "":
		cl.requestBytes += len(b)
	case len(c.body) < truncatedSize:
		c.body = append(c.body, b...)
		cl.requestBytes += len(b)
		c.recharge()
	}
	c.credit(len(b))
	cl.credit(len(b))
	if c.refused.text != "" {
		c.announced = true
		c.group.o.Handler.Call(c)
		if !c.answered && !c.ended {
			c.end(c.refused, nil)
		}
		return
	}
	if !end {
		return
	}
	if len(c.body) < prefixSize || uint32(len(c.body)-prefixSize) != binary.BigEndian.Uint32(c.body[1:]) {
		c.end(status{codes.Internal, "the request does not consist of exactly one message"}, nil)
		return
	}
	c.announced = true
	c.group.o.Handler.Call(c)
}

// passRequest sends a part of a request to the provider as far as its windows allow, and queues the rest.
func (c *Call) passRequest(b []byte) {
	f, o := c.forwards[0], &c.group.o
	if n := len(b); f != nil && n > 0 && !c.replayable && len(c.body) == 0 && !f.waiting &&
		int64(n) <= f.sendWindow && n <= f.provider.sendCapacity() {
		var flags uint8
		if c.requestEnded {
			flags, f.requestEnded = flagEndStream, true
		}
		f.provider.data(f.id, b, flags)
		f.sent += int64(n)
		f.sendWindow -= int64(n)
		c.base = f.sent
		c.requestSent(f)
		return
	}
	if !c.extend(&c.body, b, 0) {
		if f != nil && c.replayable { // the part that is kept for another attempt may be all that does not fit
			c.replayable = false
			c.discardSent(f)
			c.passRequest(b)
			return
		}
		c.client.credit(len(b))
		c.abort(c.refuseForBudget())
		return
	}
	c.client.requestBytes += len(b)
	if len(c.body) > o.RetryBuffer || c.client.requestBytes > o.MaxRequestBytes {
		c.replayable = false
	}
	if f != nil {
		f.pump(false)
		if !f.ended {
			c.discardSent(f)
		}
	}
}

// requestSent returns bytes that were sent for the first time to the client's windows.
func (c *Call) requestSent(f *forward) {
	if c.client == nil || c.buffered {
		return
	}
	if n := f.sent - c.credited; n > 0 {
		c.credited = f.sent
		c.credit(int(n))
		c.client.credit(int(n))
	}
	if !c.replayable && f.sent-c.base >= maxFrame {
		c.discardSent(f)
	}
}

// discardSent removes bytes from body that are not needed for another attempt.
func (c *Call) discardSent(f *forward) {
	n := int(f.sent - c.base)
	if c.replayable || n == 0 || n < len(c.body)/2 {
		return
	}
	rest := copy(c.body, c.body[n:])
	c.body = c.body[:rest]
	c.base += int64(n)
	c.client.requestBytes -= n
}

// credit returns n bytes to the client's window of the stream.
func (c *Call) credit(n int) {
	c.consumed += int64(n)
	cl := c.client
	if c.requestEnded || c.consumed < int64(c.group.o.StreamWindow)/4 || cl.closed {
		return
	}
	cl.markDirty()
	cl.out = appendWindowUpdate(cl.out, c.id, c.consumed)
	c.recvWindow += c.consumed
	c.consumed = 0
}
