package proxy

import (
	"maps"
	"sync"
)

// counterMap counts by key, and is safe for concurrent use. A key stays when its count returns to 0, so that its Prometheus series does not
// vanish. The zero value is ready to use.
type counterMap[K comparable] struct {
	mu     sync.Mutex
	counts map[K]uint64
}

func (t *counterMap[K]) add(key K) { t.change(key, 1) }

// change adds n, which may be negative.
func (t *counterMap[K]) change(key K, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = make(map[K]uint64)
	}
	t.counts[key] += uint64(n)
}

// snapshot never returns nil.
func (t *counterMap[K]) snapshot() map[K]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := make(map[K]uint64, len(t.counts))
	maps.Copy(counts, t.counts)
	return counts
}
