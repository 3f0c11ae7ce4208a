package reconnect

import "time"

// A [Tracker] finds the clients that reconnect too often. A detailed [Record] of every client would take too much memory, so each client
// first gets only a small counter.

const (
	// After counterLimit connections within a Window, the next one creates a Record. One connection a minute stays below that.
	counterLimit = 6

	countBits = 3
	countMask = 1<<countBits - 1

	bucketSize      = 8   // 8 counters fill one cache line
	bucketsPerShard = 512 // at most 2 MiB and 262,144 counters in all shards
)

// counter counts the connections of one key, the hash of a client id or an address, in a [Window]. The zero value is a free slot.
type counter struct {
	tagAndCount uint32 // the tag, which is the high bits of the key, and the count in the lowest countBits
	first       uint32 // when the first of the connections ended, in Unix seconds
}

// bucket is an LRU list, with the most recently used counter first. The last counter is evicted whatever its count is. Otherwise a
// reconnect storm in which every device connects twice would leave no space for a new client id.
type bucket [bucketSize]counter

// counters is a hash table of limited size with the counters of one shard of a Tracker. The zero value is empty.
//
// Buckets are allocated on first use. In a preallocated table, a few thousand client ids would touch every page, and each page would cost
// memory and two page faults.
type counters struct {
	positions [bucketsPerShard]uint16 // For each bucket, its index in used plus one, or 0 if it was never used.
	used      []bucket
}

// bucketOf returns the bucket for a key. It is valid until the next call.
func (cs *counters) bucketOf(key uint64) *bucket {
	position := &cs.positions[key/shards%bucketsPerShard]
	if *position == 0 {
		cs.used = append(cs.used, bucket{})
		*position = uint16(len(cs.used))
	}
	return &cs.used[*position-1]
}

// add counts a connection. It returns when the first counted connection ended, and the count before this one, up to counterLimit.
func (cs *counters) add(key uint64, now time.Time) (first time.Time, countBefore int) {
	b := cs.bucketOf(key)
	tag, seconds := uint32(key>>32)&^countMask, uint32(now.Unix())
	at := 0
	for at < bucketSize-1 && b[at].tagAndCount&^countMask != tag {
		at++
	}
	c := b[at]
	// The difference is signed, because event loops may report their connections slightly out of order.
	age := time.Duration(int32(seconds-c.first)) * time.Second
	if otherKey := c.tagAndCount&^countMask != tag; otherKey || age.Abs() >= Window {
		c = counter{tag, seconds}
	}
	countBefore = int(c.tagAndCount & countMask)
	if countBefore < counterLimit {
		c.tagAndCount++
	}
	copy(b[1:at+1], b[:at])
	b[0] = c
	return time.Unix(int64(c.first), 0), countBefore
}
