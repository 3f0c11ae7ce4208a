package budget

import (
	"maps"
	"slices"
)

// Cache holds charges for things that no work needs at the moment, such as idle connections to endpoints.
type Cache interface {
	// Drop empties the cache, and releases its charges.
	Drop()
}

// AddCache records that c holds one more charge, so that [Budget.DropCaches] finds c.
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

// DropCaches empties all caches. Call it when work does not fit, and then try again.
func (b *Budget) DropCaches() {
	b.mu.Lock()
	caches := slices.Collect(maps.Keys(b.caches))
	b.mu.Unlock()
	for _, c := range caches {
		c.Drop()
	}
}

// CanSpare reports whether an optimisation may keep n more bytes. Half of the limit must stay free for clients, because such memory takes
// seconds to release, and neither a reconnect storm nor an upgrade should have to wait for it.
func (b *Budget) CanSpare(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.freeForClients().Memory-n >= b.measured.Limit.Memory/2
}
