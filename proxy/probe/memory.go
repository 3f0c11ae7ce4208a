package probe

import (
	"maps"
	"sync"
	"time"
)

// sweepInterval is how often expired entries are removed. Addresses change, and nobody reports which are gone.
const sweepInterval = 10 * time.Minute

// Memory is what the probes of [MQTT] have learned about endpoints. The zero value is ready to use. It is safe for concurrent use.
type Memory struct {
	levels byAddress[byte] // The version of MQTT that an endpoint speaks.
	logins byAddress[loginState]
}

// byAddress keeps a value for each endpoint, for a limited time.
type byAddress[T any] struct {
	mu    sync.Mutex
	known map[string]expiring[T]
	swept time.Time
}

type expiring[T any] struct {
	value T
	until time.Time
}

// of returns the value of an endpoint, or the zero value if it has none.
func (b *byAddress[T]) of(addr string) (value T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if k := b.known[addr]; time.Now().Before(k.until) {
		return k.value
	}
	return value
}

func (b *byAddress[T]) remember(addr string, value T, period time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if b.known == nil {
		b.known = make(map[string]expiring[T])
	}
	if now.Sub(b.swept) > sweepInterval {
		maps.DeleteFunc(b.known, func(_ string, k expiring[T]) bool { return !now.Before(k.until) })
		b.swept = now
	}
	b.known[addr] = expiring[T]{value, now.Add(period)}
}

func (b *byAddress[T]) forget(addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.known, addr)
}
