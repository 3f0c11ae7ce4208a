package reconnect

import (
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
)

// A client id is reported when Threshold of its connections have ended within the Window. It stays in the report for the Retention.
const (
	Threshold = 10
	Window    = 5 * time.Minute
	Retention = time.Hour
)

const (
	shards          = 64 // so that event loops rarely wait for each other
	recordsPerShard = 16
)

// Tracker finds the client ids that reconnect unusually often. Each id first gets only a small counter. When that reaches maxCount, the id
// gets a [Record] of its latest connections. The zero value is empty and ready. Its methods may be called concurrently.
type Tracker struct {
	shards    [shards]shard
	addresses addressTable
}

type shard struct {
	mu           sync.Mutex
	counters     *counters // nil until a connection ends
	keys         [recordsPerShard]uint64
	records      [recordsPerShard]*Record // records[i] belongs to keys[i]; nil if unused
	lastOverflow time.Time                // when a client id last needed a record while all were in use
}

// Ended counts a connection that has ended, unless it lasted for a whole Window. The same client id in two upstreams is two clients,
// because the upstreams may be different clusters.
//
// Ended does not block, and allocates only while its counters grow and for frequent reconnects. Of its arguments, it keeps references only
// to upstream, c.Listener, c.Version and c.Node.
func (t *Tracker) Ended(upstream, clientID string, c Connection) {
	if c.End.Sub(c.Start) >= Window {
		return
	}
	earlier := 0
	if clientID != "" {
		earlier = t.countID(upstream, clientID, c)
	}
	if earlier < maxCount { // Connections are also counted by address, except those of an id that is already known to loop.
		hasNewID := earlier == 0
		t.addresses.add(&c, hasNewID)
	}
}

// countID counts a connection of a client id, and returns the number of its recent connections before this one, up to maxCount.
func (t *Tracker) countID(upstream, clientID string, c Connection) int {
	key := xxhash.Sum64String(clientID) ^ bits.RotateLeft64(xxhash.Sum64String(upstream), 1)
	s := &t.shards[key%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.find(key); at >= 0 {
		if r := s.records[at]; !r.isExpired(c.End) {
			r.add(c)
			return maxCount
		}
		s.records[at] = nil
	}
	if s.counters == nil {
		s.counters = new(counters)
	}
	first, earlier := s.counters.add(key, c.End)
	if earlier < maxCount {
		return earlier
	}
	at := s.indexForNew(c.End, c.ByBroker)
	if at < 0 {
		return maxCount
	}
	r := &Record{Key: key, Upstream: upstream, ID: []byte(truncateID(clientID)), First: first, Count: maxCount}
	r.add(c)
	s.keys[at], s.records[at] = key, r
	return maxCount
}

// Active returns how many client ids reconnect unusually often now.
func (t *Tracker) Active(now time.Time) int {
	n := 0
	t.each(func(r *Record) {
		if r.isActive(now) {
			n++
		}
	})
	return n
}

// Save returns the records for the next process. The counters are left out: a client that loops fills its counter again within seconds.
func (t *Tracker) Save(now time.Time) []Record {
	var all []Record
	t.each(func(r *Record) {
		if !r.isExpired(now) {
			all = append(all, r.clone())
		}
	})
	return all
}

// Restore adds the records of the previous process. It may be called again with newer ones; the record with more connections wins.
func (t *Tracker) Restore(saved []Record, now time.Time) {
	for _, r := range saved {
		if len(r.Recent) == 0 {
			continue
		}
		r.Recent = slices.Clone(r.Recent[max(len(r.Recent)-maxRecent, 0):])
		t.shards[r.Key%shards].restore(&r, now)
	}
}

// each calls f with every record, while its shard is locked. It returns the latest lastOverflow of all shards.
func (t *Tracker) each(f func(*Record)) (lastOverflow time.Time) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		for _, r := range s.records {
			if r != nil {
				f(r)
			}
		}
		if s.lastOverflow.After(lastOverflow) {
			lastOverflow = s.lastOverflow
		}
		s.mu.Unlock()
	}
	return lastOverflow
}

func (s *shard) restore(r *Record, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.find(r.Key)
	if at < 0 {
		at = s.indexForNew(now, r.hasEndByBroker())
	} else if s.records[at].Count > r.Count {
		return
	}
	if at >= 0 {
		s.keys[at], s.records[at] = r.Key, r
	}
}

// find returns the index of a record, or -1.
func (s *shard) find(key uint64) int {
	for i := range s.keys {
		if s.keys[i] == key && s.records[i] != nil {
			return i
		}
	}
	return -1
}

// indexForNew returns the index for a new record, or -1 if all records are in use. A record in use is normally not evicted, because if
// records evicted each other, none would reach the Threshold.
//
// The exception is a client that the broker has disconnected (byBroker), as happens when two devices share an id. It may evict a record
// without such disconnects. Otherwise devices in a crash loop could fill all records, and the shared id would go unreported.
func (s *shard) indexForNew(now time.Time, byBroker bool) int {
	idle := -1
	for i, r := range s.records {
		switch {
		case r == nil || r.isExpired(now):
			return i
		case r.isIdle(now) && (idle < 0 || r.Reported.Before(s.records[idle].Reported)):
			idle = i
		}
	}
	if idle >= 0 {
		return idle
	}
	s.lastOverflow = now
	if !byBroker {
		return -1
	}
	return slices.IndexFunc(s.records[:], func(r *Record) bool { return !r.hasEndByBroker() })
}
