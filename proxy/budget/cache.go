package budget

import (
	"maps"
	"slices"
)

// Cache holds charges for things that no work needs at the moment, such as idle connections to endpoints.
type Cache interface {
	// Drop releases them.
	Drop()
}

// AddCache says that c holds one more charge, and RemoveCache that it holds one less.
func (b *Budget) AddCache(c Cache) { b.countCache(c, 1) }

// RemoveCache undoes one [Budget.AddCache].
func (b *Budget) RemoveCache(c Cache) { b.countCache(c, -1) }

func (b *Budget) countCache(c Cache, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.caches[c] += n; b.caches[c] == 0 {
		delete(b.caches, c)
	}
}

// DropCaches makes room for work that does not fit.
func (b *Budget) DropCaches() {
	b.mu.Lock()
	caches := slices.Collect(maps.Keys(b.caches))
	b.mu.Unlock()
	for _, c := range caches {
		c.Drop()
	}
}
