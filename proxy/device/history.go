package device

import (
	"net/netip"
	"slices"
	"sync"
	"time"
	"unique"

	"github.com/cespare/xxhash/v2"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// A full history has 65,536 entries, and takes less than 5 MiB.
const (
	buckets    = 2048
	bucketSize = 32
	maxPerID   = 10 // entries of one client id
)

// History remembers how the latest connections of each client id have ended. It is a hash table of limited size, whose buckets evict old
// entries. The zero value is empty and ready. Its methods may be called concurrently.
type History struct {
	buckets [buckets]bucket
}

// bucket has the entries of the client ids that hash to it.
type bucket struct {
	mu            sync.Mutex
	entries       []entry // The oldest is first.
	latestEvicted int64   // The time of the newest entry that was evicted because the bucket was full, in Unix nanoseconds.
}

// entry is an [End] in 64 bytes. It has only a hash of the client id, so that long ids take no more memory.
type entry struct {
	labels          unique.Handle[Labels]
	key             uint64
	time            int64 // in Unix nanoseconds
	lasted, silence time.Duration
	address         [16]byte
	keepAlive       uint16
	by              mqtt.Sender
	disconnect      mqtt.Disconnect
	moved           bool
	receiving       bool
	mqtt3           bool
}

// Add remembers an end, unless h is nil or the client id is empty.
func (h *History) Add(clientID string, e End) {
	if h == nil || clientID == "" {
		return
	}
	packed := pack(xxhash.Sum64String(clientID), &e)
	b := &h.buckets[packed.key%buckets]
	b.mu.Lock()
	defer b.mu.Unlock()
	b.evictFor(&packed)
	b.entries = append(b.entries, packed)
}

// find returns the ends of a client id, the latest first. The list is complete after the time since; earlier ends may have been evicted.
func (h *History) find(clientID string) (ends []End, since time.Time) {
	key := xxhash.Sum64String(clientID)
	b := &h.buckets[key%buckets]
	b.mu.Lock()
	defer b.mu.Unlock()
	completeSince := b.latestEvicted
	for _, e := range slices.Backward(b.entries) {
		if e.key != key {
			continue
		}
		ends = append(ends, e.unpack())
		if len(ends) == maxPerID {
			completeSince = max(completeSince, e.time)
		}
	}
	return ends, time.Unix(0, completeSince)
}

// evictFor makes room for next. A client id keeps at most maxPerID entries. A full bucket evicts its oldest entry, or the oldest entry of
// next's address if that address fills half the bucket. So a device in a reconnect loop evicts its own entries, even with random ids.
func (b *bucket) evictFor(next *entry) {
	if oldest, n := b.count(func(e *entry) bool { return e.key == next.key }); n == maxPerID {
		b.entries = slices.Delete(b.entries, oldest, oldest+1)
	}
	if len(b.entries) < bucketSize {
		return
	}
	victim := 0
	if oldest, n := b.count(func(e *entry) bool { return e.address == next.address }); n >= bucketSize/2 {
		victim = oldest
	}
	b.latestEvicted = max(b.latestEvicted, b.entries[victim].time)
	b.entries = slices.Delete(b.entries, victim, victim+1)
}

// count returns the index of the oldest entry that matches, and how many match.
func (b *bucket) count(matches func(*entry) bool) (oldest, n int) {
	for i := range slices.Backward(b.entries) {
		if matches(&b.entries[i]) {
			oldest = i
			n++
		}
	}
	return oldest, n
}

func pack(key uint64, e *End) entry {
	return entry{
		labels: unique.Make(e.Labels), key: key, time: e.Time.UnixNano(), lasted: e.Lasted, silence: e.Silence,
		address: e.Address.As16(), keepAlive: e.KeepAlive, by: e.By, disconnect: e.Disconnect, moved: e.Moved,
		receiving: e.Receiving, mqtt3: e.MQTT3,
	}
}

func (e *entry) unpack() End {
	return End{
		Labels: e.labels.Value(), Time: time.Unix(0, e.time), Lasted: e.lasted, Silence: e.silence,
		Address: netip.AddrFrom16(e.address).Unmap(), KeepAlive: e.keepAlive, By: e.by, Disconnect: e.disconnect, Moved: e.moved,
		Receiving: e.receiving, MQTT3: e.mqtt3,
	}
}
