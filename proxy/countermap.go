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

func (m *counterMap[K]) add(key K) { m.change(key, 1) }

// change adds n, which may be negative.
func (m *counterMap[K]) change(key K, n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.counts == nil {
		m.counts = make(map[K]uint64)
	}
	m.counts[key] += uint64(n)
}

// snapshot returns a copy, which is never nil.
func (m *counterMap[K]) snapshot() map[K]uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	counts := make(map[K]uint64, len(m.counts))
	maps.Copy(counts, m.counts)
	return counts
}
