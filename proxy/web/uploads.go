package web

import (
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/budget"
)

// net/http buffers the request bodies of an HTTP/2 connection until the endpoints take them. This file charges that buffer to the memory
// budget. Its size is derived from the frames: DATA frames fill it, and net/http sends a WINDOW_UPDATE for the bytes that have left it.

const (
	// initialUploadCharge is the part of the buffer that is charged with the request, so that uploads continue even if the budget is full.
	// It must exceed a frame plus the 4 KiB that net/http collects before it sends a WINDOW_UPDATE.
	initialUploadCharge = maxFrameSize + 8<<10
	// uploadRetry is how often a connection that waits asks the budget again.
	uploadRetry = 250 * time.Millisecond
)

// uploads tracks the buffered request bodies of one connection.
type uploads struct {
	budget *budget.Budget
	wake   chan struct{} // Wakes waitAndCharge when fewer bytes are buffered, or the connection is closed.

	mu           sync.Mutex
	readBuffers  reservation
	buffered     int64
	windowOpened bool // The first WINDOW_UPDATE was sent. It only sets the window's size, and frees nothing.
	closed       bool
}

func newUploads(b *budget.Budget) *uploads {
	return &uploads{budget: b, wake: make(chan struct{}, 1)}
}

// reserveReadBuffers keeps at least n bytes back for the frame and TLS buffers. The budget's measurements miss them until they are filled.
func (u *uploads) reserveReadBuffers(n int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.closed {
		u.readBuffers.set(u.budget, max(n, u.readBuffers.bytes.Load()))
	}
}

// endReservation undoes reserveReadBuffers. u may be nil.
func (u *uploads) endReservation() {
	if u != nil {
		u.readBuffers.clear(u.budget)
	}
}

// waitAndCharge is called before net/http gets a DATA frame of n bytes.
func (u *uploads) waitAndCharge(n int) {
	if fillsReadBuffers := n >= bulkSize; fillsReadBuffers {
		u.endReservation() // Measurements will include them.
	}
	if u.tryCharge(n) {
		return
	}
	u.budget.CountRefusal(budget.Backlog)
	for !u.tryCharge(n) {
		select {
		case <-u.wake:
		case <-time.After(uploadRetry):
		}
	}
}

func (u *uploads) tryCharge(n int) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closed {
		return true // Ends the wait.
	}
	buffered := min(u.buffered+int64(min(n, maxFrameSize)), receiveWindow) // net/http rejects more
	if more := uploadCost(buffered) - uploadCost(u.buffered); more > 0 && !u.budget.Take(budget.Backlog, budget.Amount{Memory: more}) {
		return false
	}
	u.buffered = buffered
	return true
}

// releaseConsumed releases the charge for n bytes, when net/http adds them to the connection's window.
func (u *uploads) releaseConsumed(n int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.windowOpened {
		u.shrinkTo(max(u.buffered-int64(n), 0))
	}
	u.windowOpened = true
}

// close ends the charge. u may be nil.
func (u *uploads) close() {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.closed = true
	u.endReservation()
	u.shrinkTo(0)
}

func (u *uploads) shrinkTo(buffered int64) {
	if less := uploadCost(u.buffered) - uploadCost(buffered); less > 0 {
		u.budget.Release(budget.Backlog, budget.Amount{Memory: less})
	}
	u.buffered = buffered
	beat.Wake(u.wake)
}

func uploadCost(buffered int64) int64 { return max(buffered-initialUploadCharge, 0) }
