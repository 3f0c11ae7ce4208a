package relay

import "sync/atomic"

const (
	cacheLine = 64
	// counterParts is how many loops can add to a counter without sharing a cache line.
	counterParts = 64
)

// Counters sum the traffic of many relayed connections. Messages are counted only for a [Pair] that has a [Follower].
type Counters struct {
	FromClient, ToClient                 Counter
	MessagesFromClient, MessagesToClient Counter
}

// Counter is a sharded atomic sum, to which all event loops add for each message. Each loop has its own part, because a shared cache line
// would bounce between the cores. The zero value is ready, and the methods may be called concurrently.
type Counter struct {
	parts [1 + counterParts]struct {
		n atomic.Uint64
		_ [cacheLine - 8]byte
	}
}

// sharedPart is the part of a counter for all code that does not know its loop.
const sharedPart = 0

// partOf returns the index in Counter.parts that a loop uses.
func partOf(loop int) int { return 1 + loop%counterParts }

func (c *Counter) Add(n uint64) { c.addTo(sharedPart, n) }

// Load returns the sum of all parts.
func (c *Counter) Load() (sum uint64) {
	for i := range c.parts {
		sum += c.parts[i].n.Load()
	}
	return sum
}

func (c *Counter) addTo(part int, n uint64) { c.parts[part].n.Add(n) }

// addMessages counts n messages that a side sent. c may be nil.
func (c *Counters) addMessages(part, side, n int) {
	switch {
	case c == nil || n == 0:
	case side == client:
		c.MessagesFromClient.addTo(part, uint64(n))
	default:
		c.MessagesToClient.addTo(part, uint64(n))
	}
}
