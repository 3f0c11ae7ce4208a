package grpcrelay

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/grpc/codes"
)

// This file reads the response of a provider (a gRPC server) to a [forward], which is one attempt of a call. If the call
// is [Call.Buffered], the response is collected and validated. Otherwise it is passed on to the client as it arrives.

// handleHeaders handles the response header, the trailers, or a trailers-only response.
func (f *forward) handleHeaders(h *Header, endStream bool) {
	f.responseEnded = endStream
	switch {
	case h.malformed != "":
		f.fail(status{codes.Internal, "the endpoint's response header is malformed: " + h.malformed}, codeProtocol)
	case h.tooLarge:
		f.handleTooLarge(h)
	case f.header != nil && (!endStream || h.pseudoBits != 0):
		f.fail(status{codes.Internal, "the endpoint's trailers are malformed"}, codeProtocol)
	case f.header != nil:
		f.handleTrailers(h)
	case h.pseudoBits != pseudoStatus:
		f.fail(status{codes.Internal, "the endpoint's response header is malformed"}, codeProtocol)
	case h.status < 200:
		if endStream {
			f.fail(status{codes.Internal, "the endpoint ended the response with an interim (1xx) status"}, codeProtocol)
		}
	case endStream && h.hasGRPCStatus() && (h.isGRPC || h.status == 200): // trailers-only
		f.handleTrailers(h)
	case h.status != 200:
		f.fail(fromHTTP(h.status), codeCancel)
	case !h.isGRPC:
		f.fail(status{codes.Unknown, "the endpoint's response is not gRPC: content-type " + h.Value("content-type")}, codeCancel)
	case endStream:
		f.fail(status{codes.Unknown, "the endpoint's response has no grpc-status"}, codeCancel)
	default:
		f.header = h
		if c := f.call; !c.buffered {
			c.replayable = false // the client gets this response, so nothing else can be tried
			c.sendHeaders(h)
		}
	}
}

// handleTooLarge fails a call whose response header or trailers exceed Options.MaxHeaderList. An error keeps its code, because the client
// may act on it, and because a provider that rejects a request at length is not broken.
func (f *forward) handleTooLarge(h *Header) {
	o := Outcome{Code: codes.Internal}
	if isError := f.responseEnded && h.grpcStatus > int(codes.OK); isError {
		o.Code, o.FromProvider = codes.Code(h.grpcStatus), true
	}
	o.Text = fmt.Sprintf("the endpoint's error text or metadata exceeds the proxy's maximum of %d bytes", f.call.group.options.MaxHeaderList)
	f.cancel(codeCancel, o)
}

// handleData handles a DATA frame; size includes its padding.
func (f *forward) handleData(b []byte, size int, endStream bool) {
	c := f.call
	f.responseEnded = endStream
	if f.recvWindow -= int64(size); f.recvWindow < 0 {
		f.fail(status{codes.Internal, "the endpoint exceeded the flow-control window"}, codeFlowControl)
		return
	}
	switch {
	case f.header == nil:
		f.fail(status{codes.Internal, "the endpoint sent a body before a header"}, codeProtocol)
		return
	case c.buffered:
		if len(f.response)+len(b) > c.group.options.MaxResponse {
			f.fail(status{codes.ResourceExhausted, "the response is too large"}, codeCancel)
			return
		}
		// If requests used up the memory budget, no call could succeed. So a response may exceed the budget, up to about the size of its
		// request: a hook that changes an MQTT message sends that message back.
		if exemptSize := len(c.body) + smallResponse; !c.appendIfFits(&f.response, b, exemptSize) {
			f.failForBudget()
			return
		}
		f.returnStreamWindow(size)
	default:
		f.returnStreamWindow(size - len(b)) // Only the padding. The rest is returned when it is sent to the client.
		c.passData(f, b)
	}
	if endStream && !f.ended {
		f.fail(status{codes.Internal, "the endpoint's response has no trailers"}, codeCancel)
	}
}

// passData sends a part of a response to the client, or queues it.
func (c *Call) passData(f *forward, b []byte) {
	cl := c.client
	// Fast path: nothing is queued before b, and the windows allow all of it.
	if n := len(b); n > 0 && len(c.response) == 0 && !c.waiting && int64(n) <= c.sendWindow && n <= cl.sendCapacity() {
		cl.sendData(c.id, b, noFlags)
		cl.floodGuard.callFrames++ // Allows the client more overhead frames.
		c.sendWindow -= int64(n)
		f.returnStreamWindow(n)
		return
	}
	if cl.responseBytes+len(b) > c.group.options.MaxResponseBytes {
		f.fail(status{codes.ResourceExhausted, "the client does not read its responses"}, codeCancel)
		return
	}
	if !c.appendIfFits(&c.response, b, smallResponse) {
		f.failForBudget()
		return
	}
	cl.responseBytes += len(b)
	c.pump(allFrames)
	if mostlySent := c.responseSent > 64<<10 && c.responseSent > len(c.response)/2; mostlySent {
		n := copy(c.response, c.response[c.responseSent:])
		c.response, c.responseSent = c.response[:n], 0
	}
}

func (f *forward) handleTrailers(h *Header) {
	c := f.call
	if !h.hasGRPCStatus() {
		f.fail(status{codes.Unknown, "the endpoint's trailers have no grpc-status"}, codeCancel)
		return
	}
	o := Outcome{Code: codes.Code(h.grpcStatus), FromProvider: true}
	// A server that is shutting down may cancel calls that it has not started.
	o.Abandoned = o.Code == codes.Canceled && f.header == nil && f.provider.gotGoAway
	if o.Code != codes.OK {
		o.Text = unescapeMessage(h.grpcMessage)
	} else if c.buffered {
		if problem := f.responseError(); problem != "" {
			f.fail(status{codes.Internal, problem}, codeCancel)
			return
		}
		o.Message, o.Compressed = f.response[prefixSize:], f.response[0] != 0
	}
	f.finish(o, h)
}

// responseError returns why the client must not get a buffered response, or "".
func (f *forward) responseError() string {
	b := f.response
	switch {
	case len(b) < prefixSize:
		return "the endpoint's response has no message"
	case uint32(len(b)-prefixSize) != binary.BigEndian.Uint32(b[1:]):
		return "the endpoint's response does not consist of exactly one message"
	case b[0] > 1 || b[0] == 1 && !f.call.header.acceptsCompression: // b[0] is the compressed flag.
		return "the endpoint's response is compressed, but the client does not accept compression"
	}
	return ""
}
