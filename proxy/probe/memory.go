package probe

import (
	"maps"
	"sync"
	"time"
)

// sweepInterval is how often expired entries are removed. Nothing else removes the entries of endpoints that are gone.
const sweepInterval = 10 * time.Minute

// Memory is what the probes of [MQTT] have learned about endpoints. The zero value is ready to use. It is safe for concurrent use.
type Memory struct {
	levels ttlCache[byte]       // The version of MQTT that an endpoint speaks.
	logins ttlCache[loginState] // Which kind of probe to send to an endpoint if there are no credentials.
}

// ttlCache keeps a value for each endpoint address, for a limited time.
type ttlCache[T any] struct {
	mu        sync.Mutex
	entries   map[string]expiring[T]
	lastSweep time.Time
}

type expiring[T any] struct {
	value T
	until time.Time
}

// get returns the value of an endpoint, or the zero value if it has none.
func (b *ttlCache[T]) get(addr string) (value T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if k := b.entries[addr]; time.Now().Before(k.until) {
		return k.value
	}
	return value
}

func (b *ttlCache[T]) set(addr string, value T, period time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if b.entries == nil {
		b.entries = make(map[string]expiring[T])
	}
	if now.Sub(b.lastSweep) > sweepInterval {
		maps.DeleteFunc(b.entries, func(_ string, k expiring[T]) bool { return !now.Before(k.until) })
		b.lastSweep = now
	}
	b.entries[addr] = expiring[T]{value, now.Add(period)}
}

func (b *ttlCache[T]) delete(addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.entries, addr)
}
