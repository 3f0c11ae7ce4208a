package grpcrelay

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
)

// Call is a call of a client, or one made by [Provider.Call]. The handler may use it from Handler.Call to Handler.Ended.
type Call struct {
	// Data is for the handler.
	Data any

	group     *Group
	client    *Client // nil: made by Provider.Call
	done      func(Response)
	id        uint32
	header    *Header
	startedAt int64
	charged   int  // to the budget, until the call is recycled
	essential bool // is charged to the reserve for hooks

	// Of its Admission.
	destination any
	source      netip.Addr // The Source of its Admission.
	release     func()

	// The request. body holds what was not sent yet or is kept for another attempt. It starts at offset base.
	body         []byte
	base         int64
	credited     int64 // offset up to which the client's window was returned
	missingBytes int64 // according to content-length; -1: unknown
	recvWindow   int64
	consumed     int64
	requestEnded bool
	buffered     bool
	replayable   bool // body has the request from its beginning
	announced    bool // the handler knows the call
	refused      status

	forwards [2]*forward

	// The response.
	response     []byte // its part from responseSent on waits to be sent
	responseSent int
	sendWindow   int64
	trailers     trailers
	answered     bool // it is decided what the client gets
	headersSent  bool
	ended        bool
	expired      bool
	stallTimed   bool // The deadline is not the client's, but that of startStallTimer.
	handled      bool // the handler has decided in the current callback
	waiting      bool
	// Of the forward of a call made by Provider.Call.
	unprocessed bool

	deadline, timerAt int64 // in the time of the group; 0: none
	timer             timer
}

// trailers end a response.
type trailers struct {
	ready     bool
	plainHTTP bool    // not gRPC: END_STREAM is on the last DATA frame
	header    *Header // from the provider; nil: use status
	status    status
}

// Errors of Forward.
var (
	ErrCallEnded       = errors.New("grpcrelay: the call was answered or has ended")
	ErrNotReady        = errors.New("grpcrelay: the endpoint is not accepting calls")
	ErrTooManyForwards = errors.New("grpcrelay: the call has too many forwards")
	ErrRequestDropped  = errors.New("grpcrelay: the beginning of the request was not kept")
)

// prefixSize is the size of the prefix of a gRPC message: compressed flag and length.
const prefixSize = 5

// Method returns the path: /package.Service/Method.
func (c *Call) Method() string { return c.header.path }

// Header returns the header of the request. It may be kept after the call.
func (c *Call) Header() *Header { return c.header }

// Client returns the connection of the call.
func (c *Call) Client() *Client { return c.client }

// Buffered reports whether the request is complete and available from Message.
func (c *Call) Buffered() bool { return c.buffered }

// Message returns the message of a buffered call, without its prefix. It is valid until the call ends.
func (c *Call) Message() []byte {
	if !c.buffered || len(c.body) < prefixSize {
		return nil
	}
	return c.body[prefixSize:]
}

// Refused returns why a buffered call is over a limit, or "". Such a call cannot be forwarded, and Message returns only
// its beginning.
func (c *Call) Refused() string { return c.refused.text }

// Compressed reports whether Message is compressed, as grpc-encoding says.
func (c *Call) Compressed() bool { return c.buffered && len(c.body) > 0 && c.body[0] != 0 }

// TimeLeft returns the time until the deadline, and false if there is none.
func (c *Call) TimeLeft() (time.Duration, bool) {
	return time.Duration(c.deadline - c.group.now()), c.deadline != 0
}

// Now returns the time of the current turn, which saves reading the clock for each call.
func (c *Call) Now() time.Time { return c.group.start.Add(time.Duration(c.group.now())) }

// Took returns the time since the call began.
func (c *Call) Took() time.Duration { return time.Duration(c.group.now() - c.startedAt) }

// InFlight returns the number of forwards in flight.
func (c *Call) InFlight() int {
	n := 0
	for _, f := range c.forwards {
		if f != nil {
			n++
		}
	}
	return n
}

// Answered reports whether it is decided what the client gets.
func (c *Call) Answered() bool { return c.answered || c.headersSent || c.ended }

// SetTimer has Handler.TimerExpired called after d, unless the call ends earlier. It replaces the previous timer; 0
// removes it.
func (c *Call) SetTimer(d time.Duration) {
	if c.ended {
		return
	}
	c.timerAt = 0
	if d > 0 {
		c.timerAt = c.group.now() + int64(d)
	}
	c.schedule()
}

// Hold, called from Handler.Forwarded, leaves the decision for later.
func (c *Call) Hold() { c.handled = true }

// Reply responds with status OK and one message, which must not be compressed and may be empty. It does nothing if the
// call was answered.
func (c *Call) Reply(message []byte) {
	c.handled = true
	if c.Answered() {
		return
	}
	if c.client == nil {
		c.endOwn(Response{Message: message})
		return
	}
	c.answered = true
	c.cancelForwards(status{codes.Canceled, "the call was answered"})
	c.sendHeaders(responseHeader)
	var prefix [prefixSize]byte
	binary.BigEndian.PutUint32(prefix[1:], uint32(len(message)))
	c.response = append(append(c.response[:0], prefix[:]...), message...)
	c.responseSent = 0
	c.recharge()
	c.client.responseBytes += len(c.response)
	c.trailers = trailers{ready: true, header: okTrailers}
	c.pump(false)
}

// Fail responds with a status. OK becomes INTERNAL, because a unary response needs a message. It does nothing if the
// call was answered.
func (c *Call) Fail(code codes.Code, text string) {
	c.handled = true
	if c.Answered() {
		return
	}
	if code == codes.OK {
		code = codes.Internal
	}
	c.end(status{code, text}, nil)
}

// Abort ends the call with a status, even if its response has begun. It does nothing if the end of the response is decided.
func (c *Call) Abort(code codes.Code, text string) {
	c.handled = true
	if !c.answered && !c.ended {
		c.abort(status{code, text})
	}
}

var (
	responseHeader = &Header{fields: []hpack.HeaderField{{Name: "content-type", Value: grpcContent}}, shared: true}
	okTrailers     = &Header{fields: []hpack.HeaderField{{Name: "grpc-status", Value: "0"}}, shared: true}
)

// end ends the call with a status, which is that of header if that is not nil. Every failure comes here, whether it is our own or
// a provider's. The response is trailers-only unless a header was sent or is needed.
func (c *Call) end(s status, header *Header) {
	c.answered = true
	c.cancelForwards(status{codes.Canceled, "the call was answered"})
	if c.client == nil {
		c.endOwn(Response{Code: s.code, Text: s.text, Unprocessed: c.unprocessed})
		return
	}
	if c.header.needsHeader && !c.headersSent {
		c.sendHeaders(responseHeader)
	}
	c.trailers = trailers{ready: true, header: header, status: s}
	c.pump(false)
}

// abort ends a call whose response may have begun, and drops what is queued of it.
func (c *Call) abort(s status) {
	if c.waiting {
		c.client.dequeue(c)
	}
	c.client.responseBytes -= len(c.response) - c.responseSent
	c.response, c.responseSent = c.response[:0], 0
	c.end(s, nil)
}

// sendHeaders sends the header of a response.
func (c *Call) sendHeaders(h *Header) {
	cl := c.client
	c.headersSent = true
	at := cl.beginHeaders()
	cl.out = cl.enc.block(cl.out, blockKey{header: h, form: formResponse})
	cl.out = endHeaders(cl.out, at, cl.maxFrame, c.id, 0)
}

// pump sends as much of the response as the windows allow, and then its trailers.
func (c *Call) pump(one bool) {
	cl := c.client
	if c.ended || c.waiting {
		return
	}
	for c.responseSent < len(c.response) {
		if c.sendWindow <= 0 {
			c.startStallTimer()
			return
		}
		capacity := cl.sendCapacity()
		if capacity <= 0 {
			c.startStallTimer()
			cl.enqueue(c)
			return
		}
		n := min(len(c.response)-c.responseSent, capacity, int(c.sendWindow), cl.maxFrame)
		var flags uint8
		if c.trailers.plainHTTP && n == len(c.response)-c.responseSent {
			flags = flagEndStream
		}
		cl.data(c.id, c.response[c.responseSent:c.responseSent+n], flags)
		cl.abuse.useful++
		c.responseSent += n
		c.sendWindow -= int64(n)
		cl.responseBytes -= n
		if c.stallTimed { // The wheel finds the later deadline when the earlier one is due.
			c.deadline = c.group.now() + int64(c.group.o.StallTimeout)
		}
		if f := c.forwards[0]; f != nil && !c.buffered {
			f.credit(n)
		}
		if one && c.responseSent < len(c.response) {
			cl.enqueue(c)
			return
		}
	}
	c.response, c.responseSent = c.response[:0], 0
	if c.trailers.ready {
		c.sendTrailers()
	}
}

// startStallTimer bounds how long the client may read nothing of a complete response.
func (c *Call) startStallTimer() {
	if c.answered && c.deadline == 0 {
		c.stallTimed = true
		c.deadline = c.group.now() + int64(c.group.o.StallTimeout)
		c.schedule()
	}
}

func (c *Call) sendTrailers() {
	if c.trailers.plainHTTP {
		c.finish(End{Code: codes.Unimplemented})
		return
	}
	cl := c.client
	at := cl.beginHeaders()
	switch {
	case c.trailers.header == nil:
		cl.out = cl.enc.status(cl.out, !c.headersSent, c.trailers.status)
	case c.headersSent:
		cl.out = cl.enc.block(cl.out, blockKey{header: c.trailers.header, form: formTrailers})
	default:
		cl.out = cl.enc.block(cl.out, blockKey{header: c.trailers.header, form: formTrailersOnly})
	}
	cl.out = endHeaders(cl.out, at, cl.maxFrame, c.id, flagEndStream)
	code := c.trailers.status.code
	if c.trailers.header != nil {
		code = codes.Code(c.trailers.header.grpcStatus)
	}
	c.finish(End{Code: code})
}

func (c *Call) setWaiting(w bool) { c.waiting = w }

// finish ends a call for any reason.
func (c *Call) finish(e End) {
	if c.ended {
		return
	}
	c.ended = true
	c.cancelForwards(status{codes.Canceled, "the call ended"})
	cl := c.client
	if c.waiting {
		cl.dequeue(c)
	}
	cl.requestBytes -= len(c.body)
	if !c.buffered {
		cl.credit(int(c.base + int64(len(c.body)) - c.credited))
	}
	cl.responseBytes -= len(c.response) - c.responseSent
	c.response, c.responseSent = c.response[:0], 0
	cl.calls--
	if c.release != nil {
		c.release()
	}
	if c.announced {
		e.Took = c.Took()
		c.group.o.Handler.Ended(c, e)
	} else {
		c.group.stats.Refused++
	}
	if !c.requestEnded {
		c.awaitLateData()
		return
	}
	cl.removeStream(c, closedByBoth)
}

const lateDataTime = 10 * time.Second

// cancel ends the call after its stream was removed: the client has reset it, or is gone.
func (c *Call) cancel() {
	c.requestEnded = true
	c.finish(End{Code: codes.Canceled, Cancelled: true})
}

func (c *Call) cancelForwards(s status) {
	for _, f := range c.forwards {
		if f != nil {
			f.cancel(codeCancel, Outcome{Code: s.code, Text: s.text, Cancelled: true})
		}
	}
}
