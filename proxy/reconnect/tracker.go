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

// Tracker finds the client ids that reconnect unusually often. Each id first gets only a small counter. At counterLimit, which is below
// the Threshold, the id gets a [Record] of its latest connections. The zero value is ready to use. It is safe for concurrent use.
type Tracker struct {
	shards    [shards]shard
	addresses addressTable // Finds devices that use a new client id, or none, each time.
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
	countBefore := 0
	if clientID != "" {
		countBefore = t.countID(upstream, clientID, c)
	}
	if reconnectsWithSameID := countBefore >= counterLimit; !reconnectsWithSameID {
		hasNewID := countBefore == 0
		t.addresses.add(&c, hasNewID)
	}
}

// countID counts a connection of a client id, and returns the number of its recent connections before this one, up to counterLimit.
func (t *Tracker) countID(upstream, clientID string, c Connection) int {
	key := xxhash.Sum64String(clientID) ^ bits.RotateLeft64(xxhash.Sum64String(upstream), 1)
	s := &t.shards[key%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.find(key); at >= 0 {
		if r := s.records[at]; !r.isExpired(c.End) {
			r.add(c)
			return counterLimit
		}
		s.records[at] = nil
	}
	if s.counters == nil {
		s.counters = new(counters)
	}
	first, countBefore := s.counters.add(key, c.End)
	if countBefore < counterLimit {
		return countBefore
	}
	at := s.indexForNew(c.End, c.ByBroker)
	if at < 0 {
		return counterLimit
	}
	r := &Record{Key: key, Upstream: upstream, ID: []byte(truncateID(clientID)), First: first, Count: counterLimit}
	r.add(c)
	s.keys[at], s.records[at] = key, r
	return counterLimit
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

// Save returns the records for a binary upgrade. It leaves out the counters, because frequent reconnects soon fill them again.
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

// indexForNew returns the index for a new record, or -1. It prefers a free or expired slot, and then a replaceable record. The other
// records have recently reached the Threshold, or are still new. It keeps them, because if records evicted each other, none would reach it.
//
// The exception is a client that the broker has disconnected (byBroker), as happens when two devices share an id. It may evict a record
// without such disconnects. Otherwise devices in a crash loop could fill all records, and the shared id would go unreported.
func (s *shard) indexForNew(now time.Time, byBroker bool) int {
	replaceable := -1
	for i, r := range s.records {
		switch {
		case r == nil || r.isExpired(now):
			return i
		case r.isReplaceable(now) && (replaceable < 0 || r.Reported.Before(s.records[replaceable].Reported)):
			replaceable = i
		}
	}
	if replaceable >= 0 {
		return replaceable
	}
	s.lastOverflow = now
	if !byBroker {
		return -1
	}
	return slices.IndexFunc(s.records[:], func(r *Record) bool { return !r.hasEndByBroker() })
}
