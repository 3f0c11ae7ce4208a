package grpcrelay

import (
	"encoding/binary"

	"google.golang.org/grpc/codes"
)

// This file reads the request body of a gRPC call. A buffered call collects the whole body for the [Handler]. A streamed call passes the
// body on to the provider (the gRPC server) as it arrives.
//
// To "return" an HTTP/2 flow-control window is to let the client send more. The stream and the connection each have a window. A streamed
// call returns them only for bytes that it has passed on, so a slow provider slows the client down.

func (c *Call) handleData(b []byte, endStream bool) error {
	if hasContentLength := c.missingBytes >= 0; hasContentLength { // Without one, missingBytes is -1.
		if c.missingBytes -= int64(len(b)); c.missingBytes < 0 || endStream && c.missingBytes > 0 {
			c.client.returnConnWindow(len(b))
			return streamError{c.id, codeProtocol, "the length of the body differs from content-length"}
		}
	}
	switch {
	case c.ended || c.statusDecided:
		c.client.returnConnWindow(len(b))
		if endStream {
			c.endRequest()
		}
	case c.buffered:
		c.bufferRequest(b, endStream)
	default:
		c.requestEnded = endStream
		c.passRequest(b)
	}
	return nil
}

// endRequest handles END_STREAM on a frame that has no data to buffer or pass on.
func (c *Call) endRequest() {
	c.requestEnded = true
	switch {
	case c.ended:
		c.client.removeStream(c, closedByBoth)
	case c.statusDecided:
	case c.buffered && !c.dispatched:
		c.bufferRequest(nil, true)
	default:
		c.passRequest(nil)
	}
}

// truncatedSize limits how much of a refused request is kept, from which the handler may choose a fallback response. It fits the first
// fields of a hook call with the longest MQTT topic. The handler may get much less, because it is called once a frame exceeds a limit.
const truncatedSize = 80 << 10

// bufferRequest collects a request, and calls the handler when it is complete or refused. The client's windows are returned at once, so
// that incomplete requests do not block each other. Options.MaxRequestBytes limits the memory of such requests instead.
func (c *Call) bufferRequest(b []byte, endStream bool) {
	cl := c.client
	c.requestEnded = endStream
	switch {
	case c.refusal.text != "": // Already refused.
	case len(c.body)+len(b) > c.group.options.MaxRequest: // per message
		c.refusal = status{codes.ResourceExhausted, "the message is too large"}
	case cl.requestBytes+len(b) > c.group.options.MaxRequestBytes: // per connection
		c.refusal = status{codes.ResourceExhausted, "too many requests are waiting"}
	case !c.appendIfFits(&c.body, b, noExemption): // the process's memory budget
		c.refusal = c.refuseForBudget()
	}
	switch {
	case c.refusal.text == "":
		cl.requestBytes += len(b)
	case len(c.body) < truncatedSize:
		c.body = append(c.body, b...)
		cl.requestBytes += len(b)
		c.updateCharge()
	}
	c.returnStreamWindow(len(b))
	cl.returnConnWindow(len(b))
	if c.refusal.text != "" {
		c.dispatched = true
		c.group.options.Handler.Call(c)
		if !c.statusDecided && !c.ended {
			c.respondWithStatus(c.refusal)
		}
		return
	}
	if !endStream {
		return
	}
	if len(c.body) < prefixSize || uint32(len(c.body)-prefixSize) != binary.BigEndian.Uint32(c.body[1:]) {
		c.respondWithStatus(status{codes.Internal, "the request does not consist of exactly one message"})
		return
	}
	c.dispatched = true
	c.group.options.Handler.Call(c)
}

// passRequest sends a part of a request to the provider as far as its windows allow, and queues the rest.
func (c *Call) passRequest(b []byte) {
	f, o := c.forwards[0], &c.group.options // f is a streamed call's one attempt at a provider, or nil.
	// Fast path: skip copying b to c.body if no retry will need it, nothing is queued before it, and the windows allow all of it.
	if n := len(b); f != nil && n > 0 && !c.replayable && len(c.body) == 0 && !f.waiting &&
		int64(n) <= f.sendWindow && n <= f.provider.sendCapacity() {
		var flags uint8
		if c.requestEnded {
			flags, f.requestEnded = flagEndStream, true
		}
		f.provider.sendData(f.id, b, flags)
		f.sent += int64(n)
		f.sendWindow -= int64(n)
		c.bodyOffset = f.sent
		c.requestBytesSent(f)
		return
	}
	if !c.appendIfFits(&c.body, b, noExemption) {
		if f != nil && c.replayable { // Give up the bytes that are kept for a retry. Then b may fit.
			c.replayable = false
			c.discardSent(f)
			c.passRequest(b)
			return
		}
		c.client.returnConnWindow(len(b))
		c.abort(c.refuseForBudget())
		return
	}
	c.client.requestBytes += len(b)
	if len(c.body) > o.RetryBuffer || c.client.requestBytes > o.MaxRequestBytes {
		c.replayable = false
	}
	if f != nil {
		f.pump(allFrames)
		if !f.ended {
			c.discardSent(f)
		}
	}
}

// requestBytesSent lets the client send as many more bytes as f has passed on, unless an earlier attempt has done so.
func (c *Call) requestBytesSent(f *forward) {
	if c.isOwnCall() || c.buffered {
		return
	}
	if n := f.sent - c.creditedOffset; n > 0 {
		c.creditedOffset = f.sent
		c.returnStreamWindow(int(n))
		c.client.returnConnWindow(int(n))
	}
	if !c.replayable && f.sent-c.bodyOffset >= maxFrame {
		c.discardSent(f)
	}
}

// discardSent removes sent bytes from body, unless a retry needs them. To limit copying, it waits until they are half of body.
func (c *Call) discardSent(f *forward) {
	n := int(f.sent - c.bodyOffset)
	if c.replayable || n == 0 || n < len(c.body)/2 {
		return
	}
	rest := copy(c.body, c.body[n:])
	c.body = c.body[:rest]
	c.bodyOffset += int64(n)
	c.client.requestBytes -= n
}

// returnStreamWindow lets the client send n more bytes on the stream. Small amounts are batched into one WINDOW_UPDATE.
func (c *Call) returnStreamWindow(n int) {
	c.unsentCredit += int64(n)
	cl := c.client
	if c.requestEnded || c.unsentCredit < int64(c.group.options.StreamWindow)/4 || cl.closed {
		return
	}
	cl.markDirty()
	cl.out = appendWindowUpdate(cl.out, c.id, c.unsentCredit)
	c.recvWindow += c.unsentCredit
	c.unsentCredit = 0
}
