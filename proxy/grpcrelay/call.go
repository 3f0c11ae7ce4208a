package grpcrelay

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"time"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
)

// Call is one gRPC request with its response. It comes from a client, or is an [OwnCall], which mqedge makes itself. The [Handler] answers
// it, or forwards it to a provider (a gRPC server). The handler may use it from Handler.Call until Handler.Ended.
type Call struct {
	// Data is for the handler.
	Data any

	group       *Group
	client      *Client        // nil in an OwnCall
	done        func(Response) // OwnCall.Done
	id          uint32
	header      *Header
	startedAt   int64
	charged     int  // Bytes charged to the memory budget, until the call is recycled.
	usesReserve bool // Those bytes come from the budget's reserve for EMQX's hooks.

	// Copied from the call's Admission.
	destination any // The upstream, for the handler; nil means the connection's own.
	source      netip.Addr
	release     func() // Called when the call ends; may be nil.

	// The request. body holds the bytes that are unsent, or kept for a retry. Offsets count from the start of the request.
	body           []byte
	bodyOffset     int64
	creditedOffset int64 // A streamed call has credited the client's flow-control windows up to this offset.
	missingBytes   int64 // Bytes still to come according to content-length; -1 if unknown.
	recvWindow     int64
	unsentCredit   int64 // Credit that the stream's next WINDOW_UPDATE will announce.
	requestEnded   bool
	buffered       bool   // The whole request and response are held in memory; see Options.Buffered.
	replayable     bool   // body has the request from its beginning
	dispatched     bool   // Handler.Call has been called, or is not needed.
	refusal        status // Why the call is refused; see Refused.

	forwards [2]*forward // A forward is one attempt at a provider. A buffered call can race two.

	// The response.
	response         []byte // response[responseSent:] waits to be sent.
	responseSent     int
	sendWindow       int64
	trailers         trailers
	statusDecided    bool // It may still be unsent.
	headersSent      bool
	ended            bool // The response was sent completely, or the call was cancelled.
	deadlinePassed   bool
	hasStallDeadline bool // The deadline is not the client's, but that of startStallTimer.
	handlerDecided   bool // The handler has responded, forwarded or called Hold in the current callback.
	waiting          bool // Queued until the connection can send more.
	unprocessed      bool // The provider has certainly not processed this OwnCall.

	deadline, handlerTimerAt int64 // In nanoseconds, like Group.now; 0 means none.
	wheelEntry               wheelEntry
}

type trailers struct {
	ready     bool
	plainHTTP bool    // The response refuses a non-gRPC request, and has no trailers.
	header    *Header // The trailer fields. If nil, they are made from status.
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

// Header returns the request's header. It may be kept after the call.
func (c *Call) Header() *Header { return c.header }

func (c *Call) Client() *Client { return c.client }

func (c *Call) isOwnCall() bool { return c.client == nil }

// Buffered reports whether the call's whole request is held in memory, where Message can read it. Options.Buffered selects such calls.
func (c *Call) Buffered() bool { return c.buffered }

// Message returns the message of a buffered call, without its prefix. It is valid until the call ends.
func (c *Call) Message() []byte {
	if !c.buffered || len(c.body) < prefixSize {
		return nil
	}
	return c.body[prefixSize:]
}

// Refused returns the error text of a buffered call over a limit, or "". Such a call cannot be forwarded, and Message may be truncated.
func (c *Call) Refused() string { return c.refusal.text }

// Compressed reports whether Message is compressed, as grpc-encoding says.
func (c *Call) Compressed() bool { return c.buffered && len(c.body) > 0 && c.body[0] != 0 }

// TimeLeft returns the time until the deadline, and false if there is none.
func (c *Call) TimeLeft() (time.Duration, bool) {
	return time.Duration(c.deadline - c.group.now()), c.deadline != 0
}

// Now returns the time that is cached for this iteration of the event loop, which saves reading the clock.
func (c *Call) Now() time.Time { return c.group.start.Add(time.Duration(c.group.now())) }

// Took returns the time since the call began.
func (c *Call) Took() time.Duration { return time.Duration(c.group.now() - c.startedAt) }

// InFlight returns the number of attempts that wait for a provider: 0, 1 or 2.
func (c *Call) InFlight() int {
	n := 0
	for _, f := range c.forwards {
		if f != nil {
			n++
		}
	}
	return n
}

// Answered reports whether it is too late to choose a response: a response is decided or has begun, or the call has ended.
func (c *Call) Answered() bool { return c.statusDecided || c.headersSent || c.ended }

// SetTimer schedules Handler.TimerExpired after d, unless the call ends earlier. It replaces the previous timer; 0 removes it.
func (c *Call) SetTimer(d time.Duration) {
	if c.ended {
		return
	}
	c.handlerTimerAt = 0
	if d > 0 {
		c.handlerTimerAt = c.group.now() + int64(d)
	}
	c.schedule()
}

// Hold keeps the outcome of an attempt from being sent to the client. Call it from Handler.Forwarded, to respond or forward again later.
func (c *Call) Hold() { c.handlerDecided = true }

// Reply responds with status OK and one uncompressed message, which may be empty. It does nothing if the call is already Answered.
func (c *Call) Reply(message []byte) {
	c.handlerDecided = true
	if c.Answered() {
		return
	}
	if c.isOwnCall() {
		c.finishOwnCall(Response{Message: message})
		return
	}
	c.statusDecided = true
	c.cancelForwards(status{codes.Canceled, "the call was answered"})
	c.sendHeaders(responseHeader)
	var prefix [prefixSize]byte
	binary.BigEndian.PutUint32(prefix[1:], uint32(len(message)))
	c.response = append(append(c.response[:0], prefix[:]...), message...)
	c.responseSent = 0
	c.updateCharge()
	c.client.responseBytes += len(c.response)
	c.trailers = trailers{ready: true, header: okTrailers}
	c.pump(allFrames)
}

// Fail responds with a status. OK becomes INTERNAL, because a unary response needs a message. It does nothing if the call is Answered.
func (c *Call) Fail(code codes.Code, text string) {
	c.handlerDecided = true
	if c.Answered() {
		return
	}
	if code == codes.OK {
		code = codes.Internal
	}
	c.respondWithStatus(status{code, text})
}

// Abort ends the call with a status, even if its response has begun. It does nothing if the final status is decided.
func (c *Call) Abort(code codes.Code, text string) {
	c.handlerDecided = true
	if !c.statusDecided && !c.ended {
		c.abort(status{code, text})
	}
}

var (
	responseHeader = &Header{fields: []hpack.HeaderField{{Name: "content-type", Value: grpcContent}}, shared: true}
	okTrailers     = &Header{fields: []hpack.HeaderField{{Name: "grpc-status", Value: "0"}}, shared: true}
)

func (c *Call) respondWithStatus(s status) { c.respondWithTrailers(s, nil) }

// respondWithTrailers ends the response with providerTrailers, or with s if they are nil. If no response header was sent, the response is
// trailers-only, unless Options.NeedsHeader demands a header.
func (c *Call) respondWithTrailers(s status, providerTrailers *Header) {
	c.statusDecided = true
	c.cancelForwards(status{codes.Canceled, "the call was answered"})
	if c.isOwnCall() {
		c.finishOwnCall(Response{Code: s.code, Text: s.text, Unprocessed: c.unprocessed})
		return
	}
	if c.header.needsResponseHeader && !c.headersSent {
		c.sendHeaders(responseHeader)
	}
	c.trailers = trailers{ready: true, header: providerTrailers, status: s}
	c.pump(allFrames)
}

// abort drops the unsent part of the response, and responds with s.
func (c *Call) abort(s status) {
	if c.waiting {
		c.client.dequeue(c)
	}
	c.client.responseBytes -= len(c.response) - c.responseSent
	c.response, c.responseSent = c.response[:0], 0
	c.respondWithStatus(s)
}

func (c *Call) sendHeaders(h *Header) {
	cl := c.client
	c.headersSent = true
	at := cl.beginHeaders()
	cl.out = cl.enc.appendBlock(cl.out, blockKey{header: h, form: formResponse})
	cl.out = endHeaders(cl.out, at, cl.maxFrame, c.id, 0)
}

// pump sends as much of the response as flow control allows, and then its trailers. oneFrame limits it to one DATA frame.
func (c *Call) pump(oneFrame bool) {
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
		cl.sendData(c.id, c.response[c.responseSent:c.responseSent+n], flags)
		cl.floodGuard.callFrames++
		c.responseSent += n
		c.sendWindow -= int64(n)
		cl.responseBytes -= n
		if c.hasStallDeadline { // handleDue reschedules the call when the old deadline is due.
			c.deadline = c.group.now() + int64(c.group.options.StallTimeout)
		}
		if f := c.forwards[0]; f != nil && !c.buffered {
			f.returnStreamWindow(n)
		}
		if oneFrame && c.responseSent < len(c.response) {
			cl.enqueue(c)
			return
		}
	}
	c.response, c.responseSent = c.response[:0], 0
	if c.trailers.ready {
		c.sendTrailers()
	}
}

// startStallTimer limits how long a complete response waits for a client that does not read. A call that has a deadline keeps it.
func (c *Call) startStallTimer() {
	if c.statusDecided && c.deadline == 0 {
		c.hasStallDeadline = true
		c.deadline = c.group.now() + int64(c.group.options.StallTimeout)
		c.schedule()
	}
}

func (c *Call) sendTrailers() {
	if c.trailers.plainHTTP {
		c.finish(End{Code: codes.Unimplemented}) // A placeholder: the handler never got this call.
		return
	}
	cl := c.client
	at := cl.beginHeaders()
	switch {
	case c.trailers.header == nil:
		cl.out = cl.enc.appendStatus(cl.out, !c.headersSent, c.trailers.status)
	case c.headersSent:
		cl.out = cl.enc.appendBlock(cl.out, blockKey{header: c.trailers.header, form: formTrailers})
	default:
		cl.out = cl.enc.appendBlock(cl.out, blockKey{header: c.trailers.header, form: formTrailersOnly})
	}
	cl.out = endHeaders(cl.out, at, cl.maxFrame, c.id, flagEndStream)
	code := c.trailers.status.code
	if c.trailers.header != nil {
		code = codes.Code(c.trailers.header.grpcStatus)
	}
	c.finish(End{Code: code})
}

func (c *Call) setWaiting(w bool) { c.waiting = w }

// finish releases a client's call and notifies the handler, once the response is sent or the call is cancelled.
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
		cl.returnConnWindow(int(c.bodyOffset + int64(len(c.body)) - c.creditedOffset))
	}
	cl.responseBytes -= len(c.response) - c.responseSent
	c.response, c.responseSent = c.response[:0], 0
	cl.activeCalls--
	if c.release != nil {
		c.release()
	}
	if c.dispatched {
		e.Took = c.Took()
		c.group.options.Handler.Ended(c, e)
	} else {
		c.group.stats.Refused++
	}
	if !c.requestEnded {
		c.awaitLateData()
		return
	}
	cl.removeStream(c, closedByBoth)
}

// lateDataTimeout is how long awaitLateData lets a client go on sending after the response is complete.
const lateDataTimeout = 10 * time.Second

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
