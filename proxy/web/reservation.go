package web

import (
	"math"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/mqedge/mqedge/proxy/budget"
)

// Each HTTP request is charged to a memory budget, and refused if it does not fit. The budget measures the process's memory to learn what
// is free, but a buffer shows there only once data has filled it. So besides its charge, a request reserves the memory for its empty
// buffers. It ends the reservation when they are filled, or are no longer needed.

const (
	// recordSize is the payload of a full TLS record.
	recordSize = 16 << 10
	// After one read or write of at least bulkSize bytes, the buffers of that direction count as filled.
	bulkSize = 8 << 10
)

// reservation is memory that the budget must not count as free. Its methods may be called concurrently.
type reservation struct{ bytes atomic.Int64 }

func (r *reservation) set(b *budget.Budget, n int64) {
	if previous := r.bytes.Swap(n); previous != n {
		b.SetAside(n - previous)
	}
}

func (r *reservation) clear(b *budget.Budget) { r.set(b, 0) }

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
	if x.conn.client.HTTP2 { // net/http buffers a frame, and body bytes that the endpoint has not taken; see uploads.go.
		s.read, s.body = min(length, maxFrameSize), s.body+min(length, prepaidUpload)
	}
	if x.client.Secure() {
		s.read += 4 * min(length, recordSize) // Three copies of a record (read, collected, decrypted), plus slack.
		s.response += recordSize
	}
	return s
}

// adjustChargeForUpgrade is called when the connection becomes a WebSocket. It returns the response buffer's memory to the budget, because
// [upgradedBody.copy] accounts for its own buffers. That method does not account for the TLS buffers, so they are reserved here.
func (x *exchange) adjustChargeForUpgrade() {
	b := x.conn.server.budget
	x.reduceChargeBy(copySize)
	x.responseReservation.clear(b)
	if x.client.Secure() {
		x.bodyReservation.set(b, 2*recordSize) // Reuse the field for the TLS buffers.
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
	x.reduceChargeBy(copySize)
	x.responseReservation.clear(x.conn.server.budget)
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
