package web

import (
	"math"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/mqedge/mqedge/proxy/budget"
)

// mqedge refuses HTTP requests when its memory budget is used up. The budget measures the process's memory, but a buffer counts there only
// once data has filled it. By then it is too late to refuse the request. So a request reserves ("sets aside") the memory for its buffers in
// advance, with [budget.Budget.SetAside]. It ends the reservation when the buffers are filled, or are no longer needed.

const (
	// recordSize is the payload of a full TLS record.
	recordSize = 16 << 10
	// After one read or write of at least bulkSize bytes, the buffers of that direction count as filled.
	bulkSize = 8 << 10
)

// asideMemory tracks an amount that is set aside in the budget. Its methods may be called concurrently.
type asideMemory struct{ bytes atomic.Int64 }

func (a *asideMemory) set(b *budget.Budget, n int64) {
	if previous := a.bytes.Swap(n); previous != n {
		b.SetAside(n - previous)
	}
}

func (a *asideMemory) clear(b *budget.Budget) { a.set(b, 0) }

// bufferSizes is how much memory a request may fill later.
type bufferSizes struct {
	read     int64 // To read the request body from the client, even if the request is refused.
	body     int64 // To forward the request body.
	response int64
}

func (x *exchange) bufferSizes() bufferSizes {
	length := x.request.ContentLength
	if length < 0 {
		length = math.MaxInt64
	}
	s := bufferSizes{body: min(length, copySize), response: copySize}
	if x.conn.client.HTTP2 {
		s.read, s.body = min(length, maxFrameSize), s.body+min(length, freeUpload)
	}
	if x.client.Secure() {
		s.read += 4 * min(length, recordSize) // Three copies of a record (read, collected, decrypted), plus slack.
		s.response += recordSize
	}
	return s
}

// adjustChargeForUpgrade is called when the connection becomes a WebSocket. It returns the response buffer's memory to the budget, because
// [upgradedBody.copy] accounts for its own buffers. That method does not account for the TLS buffers, so memory is set aside for them.
func (x *exchange) adjustChargeForUpgrade() {
	b := x.conn.server.budget
	x.shrinkCharge(copySize)
	x.responseAside.clear(b)
	if x.client.Secure() {
		x.bodyAside.set(b, 2*recordSize)
	}
}

// responseBuffers implements httputil.BufferPool for one response.
type responseBuffers struct {
	exchange *exchange
	large    *bufferPool
}

// Get is called when the head of the response is known. An event stream is mostly idle, so it gets a small buffer and a smaller charge.
func (b responseBuffers) Get() []byte {
	x := b.exchange
	if !isEventStream(x.Header()) {
		return b.large.Get()
	}
	x.shrinkCharge(copySize)
	x.responseAside.clear(x.conn.server.budget)
	return make([]byte, idleCopySize)
}

func (b responseBuffers) Put(p []byte) {
	if len(p) == copySize {
		b.large.Put(p)
	}
}

func isEventStream(h http.Header) bool {
	return strings.HasPrefix(h.Get("Content-Type"), "text/event-stream")
}
