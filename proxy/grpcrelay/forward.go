package grpcrelay

import (
	"cmp"
	"time"

	"google.golang.org/grpc/codes"
)

// ForwardOptions change the forwarded request. The zero value forwards it unchanged.
type ForwardOptions struct {
	Path string // replaces the client's
	Data any    // returned in Outcome
}

// forward is one attempt: a stream to a provider.
type forward struct {
	call         *Call
	provider     *Provider
	data         any
	id           uint32
	startedAt    int64
	toldDeadline int64 // sent to the provider as grpc-timeout; 0: none
	offset       uint64

	sent         int64 // offset in the request
	sendWindow   int64
	requestEnded bool // END_STREAM was sent
	waiting      bool

	header        *Header
	response      []byte // of a buffered call
	recvWindow    int64
	consumed      int64
	responseEnded bool // END_STREAM came, or the stream is reset
	ended         bool
}

// Forward sends the call to a provider. A buffered call may be forwarded to a second provider while the first has not
// responded; the first valid response wins. Other calls can be forwarded again only while the request is kept from its
// beginning.
func (c *Call) Forward(p *Provider, o ForwardOptions) error {
	slot := 0
	switch {
	case c.ended || c.answered || c.headersSent || c.expired:
		return ErrCallEnded
	case p.FreeStreams() == 0:
		return ErrNotReady
	case c.base > 0 || c.refused.text != "":
		return ErrRequestDropped
	case c.forwards[0] != nil:
		if slot = 1; !c.buffered || c.forwards[1] != nil {
			return ErrTooManyForwards
		}
	}
	g := c.group
	f := reuse(&g.forwards)
	f.call, f.provider, f.data, f.startedAt = c, p, o.Data, g.now()
	f.sendWindow, f.recvWindow = p.initialWindow, int64(g.o.StreamWindow)/2
	c.forwards[slot] = f
	c.handled = true
	p.add(f)
	f.toldDeadline = c.deadline
	f.start(o)
	f.pump(false)
	return nil
}

// start sends the header of the request.
func (f *forward) start(o ForwardOptions) {
	c, p := f.call, f.provider
	key := blockKey{header: c.header, path: c.header.path, authority: cmp.Or(p.o.Authority, c.header.authority)}
	if o.Path != "" {
		key.path = o.Path
	}
	if p.o.Rewrite != nil {
		key.header, key.path = p.o.Rewrite(key.header, key.path)
	}
	if p.o.TLS {
		key.form = formRequestTLS
	}
	f.offset = p.offset()
	at := p.beginHeaders()
	p.out = p.enc.block(p.out, key)
	if f.toldDeadline != 0 {
		p.out = p.enc.timeout(p.out, time.Duration(f.toldDeadline-f.startedAt))
	}
	var flags uint8
	if c.requestEnded && len(c.body) == 0 {
		flags, f.requestEnded = flagEndStream, true
	}
	p.out = endHeaders(p.out, at, p.maxFrame, f.id, flags)
}

// pump sends as much of the request as the windows allow.
func (f *forward) pump(one bool) {
	c, p := f.call, f.provider
	if f.ended || f.waiting {
		return
	}
	for !f.requestEnded {
		left := int(c.base + int64(len(c.body)) - f.sent)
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
		at := f.sent - c.base
		p.data(f.id, c.body[at:at+int64(n)], flags)
		f.sent += int64(n)
		f.sendWindow -= int64(n)
		c.requestSent(f)
		if one && n < left {
			p.enqueue(f)
			return
		}
	}
}

func (f *forward) setWaiting(w bool) { f.waiting = w }

// credit returns n bytes to the provider's window of the stream.
func (f *forward) credit(n int) {
	f.consumed += int64(n)
	if f.responseEnded || f.consumed < int64(f.call.group.o.StreamWindow)/8 || f.provider.closed {
		return
	}
	f.provider.markDirty()
	f.provider.out = appendWindowUpdate(f.provider.out, f.id, f.consumed)
	f.recvWindow += f.consumed
	f.consumed = 0
}

// fail ends a forward whose response cannot be used.
func (f *forward) fail(s status, code errorCode) {
	f.cancel(code, Outcome{Code: s.code, Text: s.text})
}

// cancel resets the stream.
func (f *forward) cancel(code errorCode, o Outcome) {
	if f.ended {
		return
	}
	if !f.responseEnded || !f.requestEnded {
		f.provider.reset(f.id, code)
	}
	f.responseEnded, f.requestEnded = true, true
	f.finish(o, nil)
}

// finish ends a forward for any reason. h has the provider's status, if there is one.
func (f *forward) finish(o Outcome, h *Header) {
	if f.ended {
		return
	}
	c, p := f.call, f.provider
	f.ended = true
	delete(p.streams, f.id)
	if !f.requestEnded {
		p.reset(f.id, codeNoError)
	}
	if f.waiting {
		p.dequeue(f)
	}
	if c.forwards[0] == f {
		c.forwards[0] = nil
	} else {
		c.forwards[1] = nil
	}
	passing := c.headersSent && !c.answered
	o.Provider, o.Data = p, f.data
	o.ResponseStarted = c.headersSent
	o.Sent = p.sentTo(f.offset)
	o.Unprocessed = o.Unprocessed || !o.Sent
	o.Took = time.Duration(c.group.now() - f.startedAt)
	c.handled = false
	if c.client != nil {
		c.group.o.Handler.Forwarded(c, o)
	} else {
		p.ownCalls--
		c.unprocessed = o.Unprocessed
	}
	switch {
	case c.ended || c.answered:
	case passing && o.Cancelled:
	case passing && h == nil:
		c.abort(status{o.Code, o.Text})
	case passing:
		c.end(status{o.Code, o.Text}, h)
	case c.handled || o.Cancelled:
	case o.Code == codes.OK && c.buffered:
		c.passResponse(f, h)
	case o.Code == codes.OK: // trailers-only, of a stream without responses
		c.end(status{}, h)
	case c.forwards[0] == nil && c.forwards[1] == nil:
		c.end(status{o.Code, o.Text}, h)
	}
	c.recharge()
	c.group.deadForwards = append(c.group.deadForwards, f)
	p.forwardEnded()
}

// passResponse sends the response of a buffered call to the client.
func (c *Call) passResponse(f *forward, h *Header) {
	c.answered = true
	c.cancelForwards(status{codes.Canceled, "another endpoint answered first"})
	if c.client == nil {
		c.endOwn(Response{Message: f.response[prefixSize:]})
		return
	}
	c.sendHeaders(f.header)
	c.response, f.response, c.responseSent = f.response, c.response, 0
	c.client.responseBytes += len(c.response)
	c.trailers = trailers{ready: true, header: h}
	c.pump(false)
}
