package budget

import (
	"context"
	"slices"
)

// queued is a request that waits for capacity.
type queued struct {
	cost    Amount
	granted chan struct{} // closed when cost is charged
}

// Await charges cost to [Request] as soon as a measurement finds capacity for it, and reports whether that was before ctx ended. It is for a
// charge that [Budget.Take] has refused: in a burst the estimates add up to more than is really used, and requests soon end.
//
// It fails at once if too many wait, because each of them keeps a connection that other clients could use.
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

// enqueue returns nil if the queue is full. Its length follows the measurement alone, since the charges after that are what it waits out.
func (b *Budget) enqueue(cost Amount) *queued {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := int64(len(b.queue) + 1)
	if !Request.share(b.measuredFree(Request)).covers(Amount{n * ConnectionMemory, n}) {
		return nil
	}
	q := &queued{cost, make(chan struct{})}
	b.queue = append(b.queue, q)
	b.want()
	return q
}

// grantQueued charges the waiting requests that fit, the oldest first.
func (b *Budget) grantQueued() {
	b.queue = slices.DeleteFunc(b.queue, func(q *queued) bool {
		if !b.fits(Request, q.cost, 4) {
			b.want()
			return false
		}
		b.add(Request, q.cost)
		close(q.granted)
		return true
	})
}
