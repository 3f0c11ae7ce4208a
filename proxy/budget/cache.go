package budget

import (
	"maps"
	"slices"
)

// Cache holds things that are charged to the budget but can be discarded, such as idle connections to endpoints.
type Cache interface {
	// Drop empties the cache, and releases its charges.
	Drop()
}

// AddCache registers c for [Budget.DropCaches]. Registrations are counted, so call it for each item.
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

// DropCaches empties all caches. Call it when the budget refuses a charge, and then try again.
func (b *Budget) DropCaches() {
	b.mu.Lock()
	caches := slices.Collect(maps.Keys(b.caches))
	b.mu.Unlock()
	for _, c := range caches {
		c.Drop()
	}
}

// CanSpare reports whether n more bytes may be spent on speed, such as on idle connections' TLS ciphers. Unlike a [Cache], those are freed
// by a timer, which would delay a reconnect storm or an upgrade by seconds. So half of the limit must stay free for clients.
func (b *Budget) CanSpare(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.freeForClients().Memory-n >= b.measured.Limit.Memory/2
}
