package web

import (
	"math"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/mqedge/mqedge/proxy/budget"
)

// Each HTTP request is charged to a memory budget. The budget soon replaces that estimate with a measurement of the process's memory, where
// a buffer shows only once data has filled it. So a request also reserves (sets aside) the memory for its empty buffers, until they are
// filled or no longer needed.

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
		s.read, s.body = min(length, maxFrameSize), s.body+min(length, initialUploadCharge)
	}
	if x.client.Secure() {
		s.read += 4 * min(length, recordSize) // Three copies of a record (read, collected, decrypted), plus slack.
		s.response += recordSize
	}
	return s
}

// adjustChargeForUpgrade is called when the connection becomes a WebSocket. It releases the response buffer's charge, because
// [upgradedBody.copy] charges its large buffer itself. The TLS buffers still need a reservation.
func (x *exchange) adjustChargeForUpgrade() {
	b := x.conn.server.budget
	x.reduceChargeBy(copySize)
	x.responseReservation.clear(b)
	if x.client.Secure() {
		x.bodyReservation.set(b, 2*recordSize) // The field now stands for the TLS buffers.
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
