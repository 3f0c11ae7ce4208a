package relay

import "sync/atomic"

const (
	cacheLine = 64
	// loopShards is how many loops can add to a counter without sharing a cache line.
	loopShards = 64
)

// Counters sum the traffic of many relayed connections. Messages are counted only for a [Pair] that has a [Follower].
type Counters struct {
	FromClient, ToClient                 Counter
	MessagesFromClient, MessagesToClient Counter
}

// Counter is a sharded atomic sum, to which all event loops add for each message. Each loop has its own shard, because a shared cache line
// would bounce between the cores. The zero value is ready, and the methods may be called concurrently.
type Counter struct {
	shards [1 + loopShards]struct {
		n atomic.Uint64
		_ [cacheLine - 8]byte
	}
}

// defaultShard is for all code that does not know its loop.
const defaultShard = 0

// counterShard returns the index in Counter.shards that a loop uses.
func counterShard(loop int) int { return 1 + loop%loopShards }

func (c *Counter) Add(n uint64) { c.addTo(defaultShard, n) }

// Load returns the sum of all shards.
func (c *Counter) Load() (sum uint64) {
	for i := range c.shards {
		sum += c.shards[i].n.Load()
	}
	return sum
}

func (c *Counter) addTo(shard int, n uint64) { c.shards[shard].n.Add(n) }

// addMessages counts n messages that a side sent. c may be nil.
func (c *Counters) addMessages(shard, side, n int) {
	switch {
	case c == nil || n == 0:
	case side == client:
		c.MessagesFromClient.addTo(shard, uint64(n))
	default:
		c.MessagesToClient.addTo(shard, uint64(n))
	}
}
