package proxy

import (
	"maps"
	"sync"
)

// tally counts by key. It keeps its zeros, so that a series of a metric does not vanish. The zero value is ready.
type tally[K comparable] struct {
	mu     sync.Mutex
	counts map[K]uint64
}

func (t *tally[K]) add(key K) { t.change(key, 1) }

// change adds n, which may be negative.
func (t *tally[K]) change(key K, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = make(map[K]uint64)
	}
	t.counts[key] += uint64(n)
}

// snapshot never returns nil.
func (t *tally[K]) snapshot() map[K]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := make(map[K]uint64, len(t.counts))
	maps.Copy(counts, t.counts)
	return counts
}
