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

// Await waits until a measurement finds capacity for cost, and charges it to [Request]. It returns false if ctx ends first. Call it after
// [Budget.Take] has refused the charge. Waiting is worthwhile, because charges are high estimates until they are measured, and because
// requests soon end.
//
// It fails at once if too many requests wait, because each of them keeps a connection that other clients could use.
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

// enqueue appends a request to the queue, or returns nil if the waiting connections would exceed the share of requests. That limit ignores
// the charges since the last measurement, because the queue exists to wait until the next measurement replaces them.
func (b *Budget) enqueue(cost Amount) *queued {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := int64(len(b.queue) + 1)
	if !Request.share(b.measuredFree(Request)).covers(Amount{n * ConnectionMemory, n}) {
		return nil
	}
	q := &queued{cost, make(chan struct{})}
	b.queue = append(b.queue, q)
	b.requestMeasurement()
	return q
}

// grantQueued charges the waiting requests that fit, the oldest first.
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
