package web

import (
	"math"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/mqedge/mqedge/proxy/budget"
)

// Measurements find a buffer only when data has filled it, and by then it is too late to refuse anything. So the memory for buffers is set
// aside until they are filled, or until it is known that they will not be.

const (
	// recordSize is the payload of a full TLS record.
	recordSize = 16 << 10
	// bulkSize is how many bytes must move at once before the buffers on their way count as filled.
	bulkSize = 8 << 10
)

// aside is memory that is set aside. Its methods may be called concurrently.
type aside struct{ bytes atomic.Int64 }

// set replaces the amount.
func (a *aside) set(b *budget.Budget, n int64) {
	if before := a.bytes.Swap(n); before != n {
		b.SetAside(n - before)
	}
}

func (a *aside) clear(b *budget.Budget) { a.set(b, 0) }

// bufferSizes is how much memory a request may fill later.
type bufferSizes struct {
	wire     int64 // to read the body from the connection, also if the request is refused
	body     int64 // to pass the body on
	response int64
}

func (x *exchange) bufferSizes() bufferSizes {
	length := x.request.ContentLength
	if length < 0 {
		length = math.MaxInt64
	}
	s := bufferSizes{body: min(length, copySize), response: copySize}
	if x.conn.client.HTTP2 {
		s.wire, s.body = min(length, maxFrameSize), s.body+min(length, freeUpload)
	}
	if x.client.Secure() {
		s.wire += 4 * min(length, recordSize) // as read, collected and decrypted, with the slack of those buffers
		s.response += recordSize
	}
	return s
}

// upgradeBuffers is called when the connection is upgraded. From then on [upgradedBody.copy] charges its buffers, but not those of TLS.
func (x *exchange) upgradeBuffers() {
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
	large    *buffers
}

// Get is called when the head of the response is known.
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
