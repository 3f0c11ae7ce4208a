package probe

import (
	"maps"
	"sync"
	"time"
)

// sweepInterval is how often expired entries are removed. Nothing else removes the entries of endpoints that are gone.
const sweepInterval = 10 * time.Minute

// Memory is what [MQTT] health checks have learned about endpoints. The zero value is ready to use. It is safe for concurrent use.
type Memory struct {
	levels      ttlCache[byte]       // The version of MQTT that an endpoint speaks.
	loginStates ttlCache[loginState] // Which kind of probe to send to an endpoint if there are no credentials.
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
func (c *ttlCache[T]) get(addr string) (value T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry := c.entries[addr]; time.Now().Before(entry.until) {
		return entry.value
	}
	return value
}

func (c *ttlCache[T]) set(addr string, value T, ttl time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.entries == nil {
		c.entries = make(map[string]expiring[T])
	}
	if now.Sub(c.lastSweep) > sweepInterval {
		maps.DeleteFunc(c.entries, func(_ string, entry expiring[T]) bool { return !now.Before(entry.until) })
		c.lastSweep = now
	}
	c.entries[addr] = expiring[T]{value, now.Add(ttl)}
}

func (c *ttlCache[T]) delete(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.entries, addr)
}
