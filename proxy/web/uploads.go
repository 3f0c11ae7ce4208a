package web

import (
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/budget"
)

// net/http buffers the request bodies of an HTTP/2 connection until the endpoints take them, up to the connection's window. It returns the
// window to the client for each byte that leaves that buffer, so the frames in both directions tell how much is in it.

const (
	// freeUpload may always be buffered, so that uploads continue at the pace of their endpoints. It is part of the charge of a request. It
	// has capacity for a frame, and for the 4 KiB of window that net/http does not return by themselves.
	freeUpload = maxFrameSize + 8<<10
	// uploadRetry is how often a connection that waits asks the budget again.
	uploadRetry = 250 * time.Millisecond
)

// uploads charges the buffered bodies of an HTTP/2 connection as a backlog.
type uploads struct {
	budget  *budget.Budget
	changed chan struct{} // has a value if fewer bytes are buffered, or the connection is closed

	mu       sync.Mutex
	wire     aside // for the buffers with which the connection is read
	buffered int64
	opened   bool // the first update of the window was sent, which only gives it its size
	closed   bool
}

func newUploads(b *budget.Budget) *uploads {
	return &uploads{budget: b, changed: make(chan struct{}, 1)}
}

// expect sets n bytes aside for reading a body, unless more are set aside already.
func (u *uploads) expect(n int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.closed {
		u.wire.set(u.budget, max(n, u.wire.bytes.Load()))
	}
}

// expectNothing undoes expect. u may be nil.
func (u *uploads) expectNothing() {
	if u != nil {
		u.wire.clear(u.budget)
	}
}

// await is called before net/http gets a DATA frame of n bytes. It waits until they fit.
func (u *uploads) await(n int) {
	if n >= bulkSize {
		u.expectNothing()
	}
	if u.take(n) {
		return
	}
	u.budget.CountRefusal(budget.Backlog)
	for !u.take(n) {
		select {
		case <-u.changed:
		case <-time.After(uploadRetry):
		}
	}
}

func (u *uploads) take(n int) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed {
		return true
	}
	buffered := min(u.buffered+int64(min(n, maxFrameSize)), receiveWindow) // net/http rejects more
	if more := uploadCost(buffered) - uploadCost(u.buffered); more > 0 && !u.budget.Take(budget.Backlog, budget.Amount{Memory: more}) {
		return false
	}
	u.buffered = buffered
	return true
}

// granted is called when net/http adds n bytes to the window of the connection.
func (u *uploads) granted(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.opened {
		u.shrinkTo(max(u.buffered-int64(n), 0))
	}
	u.opened = true
}

// close ends the charge. u may be nil.
func (u *uploads) close() {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.closed = true
	u.expectNothing()
	u.shrinkTo(0)
}

func (u *uploads) shrinkTo(buffered int64) {
	if less := uploadCost(u.buffered) - uploadCost(buffered); less > 0 {
		u.budget.Release(budget.Backlog, budget.Amount{Memory: less})
	}
	u.buffered = buffered
	beat.Wake(u.changed)
}

func uploadCost(buffered int64) int64 { return max(buffered-freeUpload, 0) }
