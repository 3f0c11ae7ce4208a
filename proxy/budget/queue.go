package budget

import (
	"context"
	"slices"
)

// queued is an HTTP request that waits for capacity.
type queued struct {
	cost    Amount
	granted chan struct{} // closed when cost is charged
}

// Await waits until an HTTP request fits, and then charges cost to the category [Request]. Call it after [Budget.Take] has refused. The
// wait is often short: other requests end, and charges are high estimates that the next measurement of real usage replaces.
//
// It returns false if ctx ends first, or at once if too many requests are waiting. Each of them holds a connection open.
func (b *Budget) Await(ctx context.Context, cost Amount) bool {
	q := b.enqueue(cost)
	if q == nil {
		return false
	}
	select {
	case <-q.granted:
		return true
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.queue, q)
	if i >= 0 {
		b.queue = slices.Delete(b.queue, i, i+1)
	}
	return i < 0 // it was granted meanwhile
}

// enqueue appends a request to the queue. It returns nil if the waiting requests' connections would exceed the limit for [Request]. The
// check ignores charges since the last measurement.
func (b *Budget) enqueue(cost Amount) *queued {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := int64(len(b.queue) + 1)
	connections := Amount{Memory: n * ConnectionMemory, Files: n}
	if share := Request.share(b.measuredFree(Request)); !share.covers(connections) {
		return nil
	}
	q := &queued{cost, make(chan struct{})}
	b.queue = append(b.queue, q)
	b.requestMeasurement()
	return q
}

// grantQueued charges the waiting requests that fit, the oldest first. b.mu is held.
func (b *Budget) grantQueued() {
	b.queue = slices.DeleteFunc(b.queue, func(q *queued) bool {
		if !b.fits(Request, q.cost, wholeShare) {
			b.requestMeasurement()
			return false
		}
		b.add(Request, q.cost)
		close(q.granted)
		return true
	})
}
