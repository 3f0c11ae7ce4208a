package grpcrelay

import (
	"cmp"
	"time"

	"google.golang.org/grpc/codes"
)

// ForwardOptions change the forwarded request. The zero value forwards it unchanged.
type ForwardOptions struct {
	Path string // Replaces the client's path, unless it is "".
	Data any    // returned in Outcome
}

// forward is one attempt to get the response to a gRPC [Call]. It is an HTTP/2 stream to a provider (a gRPC server).
// response.go reads the response. Times are in nanoseconds, like Group.now.
type forward struct {
	call         *Call
	provider     *Provider
	data         any
	id           uint32
	startedAt    int64
	sentDeadline int64  // The deadline that grpc-timeout gave the provider, or 0.
	offset       uint64 // Where the request begins in the connection's output.

	sent         int64 // How many bytes of the request were sent.
	sendWindow   int64
	requestEnded bool // END_STREAM was sent
	waiting      bool // queued in conn.waiting until the connection can send more

	header        *Header // The response header; nil until it arrives.
	response      []byte  // Collected only for a buffered call.
	recvWindow    int64
	consumed      int64 // Bytes not yet returned with WINDOW_UPDATE.
	responseEnded bool  // END_STREAM came, or the stream is reset
	ended         bool
}

// Forward sends the call to a provider. A call is either buffered, which means that its request and response are held in memory, or
// streamed. A buffered call may be forwarded to a second provider while the first has not responded; the first valid response wins. A
// streamed call can be retried only while its whole request is still in memory (Options.RetryBuffer).
func (c *Call) Forward(p *Provider, o ForwardOptions) error {
	slot := 0
	switch {
	case c.ended || c.statusDecided || c.headersSent || c.deadlinePassed:
		return ErrCallEnded
	case p.FreeStreams() == 0:
		return ErrNotReady
	case c.bodyOffset > 0 || c.refusal.text != "": // Part of the request was discarded.
		return ErrRequestDropped
	case c.forwards[0] != nil:
		if slot = 1; !c.buffered || c.forwards[1] != nil {
			return ErrTooManyForwards
		}
	}
	g := c.group
	f := reuse(&g.spareForwards)
	f.call, f.provider, f.data, f.startedAt = c, p, o.Data, g.now()
	f.sendWindow, f.recvWindow = p.initialWindow, int64(g.providerStreamWindow())
	c.forwards[slot] = f
	c.handlerDecided = true // During Handler.Forwarded, this tells finish that the handler has retried.
	p.openStream(f)
	f.sentDeadline = c.deadline
	f.sendRequestHeader(o)
	f.pump(allFrames)
	return nil
}

func (f *forward) sendRequestHeader(o ForwardOptions) {
	c, p := f.call, f.provider
	block := blockKey{header: c.header, path: c.header.path, authority: cmp.Or(p.o.Authority, c.header.authority)}
	if o.Path != "" {
		block.path = o.Path
	}
	if p.o.Rewrite != nil {
		block.header, block.path = p.o.Rewrite(block.header, block.path)
	}
	if p.o.TLS {
		block.form = formHTTPSRequest
	}
	f.offset = p.outputOffset()
	at := p.beginHeaders()
	p.out = p.enc.appendBlock(p.out, block)
	if f.sentDeadline != 0 {
		p.out = p.enc.appendTimeoutField(p.out, time.Duration(f.sentDeadline-f.startedAt))
	}
	var flags uint8
	if c.requestEnded && len(c.body) == 0 {
		flags, f.requestEnded = flagEndStream, true
	}
	p.out = endHeaders(p.out, at, p.maxFrame, f.id, flags)
}

// pump sends as much of the request as flow control allows. oneFrame limits it to one DATA frame.
func (f *forward) pump(oneFrame bool) {
	c, p := f.call, f.provider
	if f.ended || f.waiting {
		return
	}
	for !f.requestEnded {
		left := int(c.bodyOffset + int64(len(c.body)) - f.sent)
		if left == 0 && !c.requestEnded {
			return
		}
		n := 0
		if left > 0 {
			if f.sendWindow <= 0 {
				return
			}
			capacity := p.sendCapacity()
			if capacity <= 0 {
				p.enqueue(f)
				return
			}
			n = min(left, capacity, int(f.sendWindow), p.maxFrame)
		}
		var flags uint8
		if n == left && c.requestEnded {
			flags, f.requestEnded = flagEndStream, true
		}
		at := f.sent - c.bodyOffset
		p.sendData(f.id, c.body[at:at+int64(n)], flags)
		f.sent += int64(n)
		f.sendWindow -= int64(n)
		c.requestBytesSent(f)
		if oneFrame && n < left {
			p.enqueue(f)
			return
		}
	}
}

func (f *forward) setWaiting(w bool) { f.waiting = w }

// returnStreamWindow lets the provider send n more bytes on the stream. Small amounts are batched into one WINDOW_UPDATE.
func (f *forward) returnStreamWindow(n int) {
	f.consumed += int64(n)
	if f.responseEnded || f.consumed < int64(f.call.group.options.StreamWindow)/8 || f.provider.closed {
		return
	}
	f.provider.markDirty()
	f.provider.out = appendWindowUpdate(f.provider.out, f.id, f.consumed)
	f.recvWindow += f.consumed
	f.consumed = 0
}

// fail ends a forward whose response is unusable.
func (f *forward) fail(s status, code errorCode) {
	f.cancel(code, Outcome{Code: s.code, Text: s.text})
}

func (f *forward) cancel(code errorCode, o Outcome) {
	if f.ended {
		return
	}
	if !f.responseEnded || !f.requestEnded {
		f.provider.sendReset(f.id, code)
	}
	f.responseEnded, f.requestEnded = true, true
	f.finish(o, nil)
}

// finish ends a forward, and reports o to the handler. Unless the handler decides otherwise, the client then gets the result.
// providerTrailers may be nil.
func (f *forward) finish(o Outcome, providerTrailers *Header) {
	if f.ended {
		return
	}
	c, p := f.call, f.provider
	f.ended = true
	delete(p.streams, f.id)
	if !f.requestEnded {
		p.sendReset(f.id, codeNoError)
	}
	if f.waiting {
		p.dequeue(f)
	}
	if c.forwards[0] == f {
		c.forwards[0] = nil
	} else {
		c.forwards[1] = nil
	}
	streamingResponse := c.headersSent && !c.statusDecided
	o.Provider, o.Data = p, f.data
	o.ResponseStarted = c.headersSent
	o.Sent = p.mayHaveSent(f.offset)
	o.Unprocessed = o.Unprocessed || !o.Sent
	o.Took = time.Duration(c.group.now() - f.startedAt)
	c.handlerDecided = false
	if !c.isOwnCall() {
		c.group.options.Handler.Forwarded(c, o)
	} else {
		p.ownCalls--
		c.unprocessed = o.Unprocessed
	}
	switch {
	case c.ended || c.statusDecided: // The result is not needed.
	case streamingResponse && o.Cancelled: // The canceller also ends the call.
	case streamingResponse && !o.FromProvider: // The response has broken off.
		c.abort(status{o.Code, o.Text})
	case streamingResponse:
		c.respondWithTrailers(status{o.Code, o.Text}, providerTrailers)
	case c.handlerDecided || o.Cancelled: // The handler has retried or called Hold, or the canceller ends the call.
	case o.Code == codes.OK && c.buffered:
		c.passResponse(f, providerTrailers)
	case o.Code == codes.OK: // trailers-only, of a stream without responses
		c.respondWithTrailers(status{}, providerTrailers)
	case c.forwards[0] == nil && c.forwards[1] == nil: // A failure, and no other attempt can still succeed.
		c.respondWithTrailers(status{o.Code, o.Text}, providerTrailers)
	}
	c.updateCharge()
	c.group.endedForwards = append(c.group.endedForwards, f)
	p.capacityFreed()
}

// passResponse sends the response of a buffered call to the client.
func (c *Call) passResponse(f *forward, providerTrailers *Header) {
	c.statusDecided = true
	c.cancelForwards(status{codes.Canceled, "another endpoint answered first"})
	if c.isOwnCall() {
		c.finishOwnCall(Response{Message: f.response[prefixSize:]})
		return
	}
	c.sendHeaders(f.header)
	c.response, f.response, c.responseSent = f.response, c.response, 0
	c.client.responseBytes += len(c.response)
	c.trailers = trailers{ready: true, header: providerTrailers}
	c.pump(allFrames)
}
