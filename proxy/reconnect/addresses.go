package reconnect

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	// addressThreshold is how many short connections with new client ids an address needs within a Window to be listed.
	addressThreshold = 50
	// shortTime is the duration below which a connection is short.
	shortTime = 10 * time.Second
	// maxOverlap is how far two connections of one device may overlap, because mqedge may notice an end after the next start.
	maxOverlap = 250 * time.Millisecond
)

// Address is a client address that has made many short connections in a row, each with a new client id or none. That suggests one device
// that makes up its ids. It could also be a NAT with many devices that seldom connect. So an address is only listed in a [Report], and
// never counts in [Tracker.Active].
type Address struct {
	Origin           // taken from one of the connections
	Count  uint64    `json:"count"`      // such connections since First
	First  time.Time `json:"first_time"` // when the first of them ended
	Time   time.Time `json:"time"`       // when the latest one ended
}

// addressTable finds each [Address] in two stages. Each address first gets only a small counter. After a few connections
// (counterLimit), it gets an addressRecord, which counts on towards addressThreshold. The zero value is empty and ready.
type addressTable [shards]addressShard

type addressShard struct {
	mu       sync.Mutex
	counters *counters // nil until a short connection ends
	keys     [recordsPerShard]uint64
	records  [recordsPerShard]*addressRecord // records[i] belongs to keys[i]; nil if unused
}

type addressRecord struct {
	Address
	ordinary        uint64 // connections that were not short, or whose client id had been seen before
	windowStart     time.Time
	inWindow        int // the part of Count since windowStart
	lastAtThreshold time.Time
}

// add counts a connection. hasNewID says that no other connection with its client id was counted recently.
func (t *addressTable) add(c *Connection, hasNewID bool) {
	bytes := c.Origin.Address.As16()
	key := xxhash.Sum64(bytes[:])
	isShortWithNewID := hasNewID && c.End.Sub(c.Start) < shortTime
	s := &t[key%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.find(key, c.End)
	switch {
	case r != nil && isShortWithNewID:
		r.add(c)
	case r != nil:
		r.ordinary++
	case isShortWithNewID:
		s.count(key, c)
	}
}

// list returns the addresses of a [Report].
func (t *addressTable) list(now time.Time) []Address {
	var all []Address
	for i := range t {
		s := &t[i]
		s.mu.Lock()
		for _, r := range s.records {
			if r != nil && r.isListed(now) {
				all = append(all, r.Address)
			}
		}
		s.mu.Unlock()
	}
	slices.SortFunc(all, func(a, b Address) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), a.Origin.Address.Compare(b.Origin.Address))
	})
	return all
}

// find returns the record of an address, or nil.
func (s *addressShard) find(key uint64, now time.Time) *addressRecord {
	for i, r := range s.records {
		if s.keys[i] == key && !r.isUnused(now) {
			return r
		}
	}
	return nil
}

// count counts a connection in the first stage. An address whose counter is full gets a record, unless all are in use.
func (s *addressShard) count(key uint64, c *Connection) {
	if s.counters == nil {
		s.counters = new(counters)
	}
	first, countBefore := s.counters.add(key, c.End)
	if countBefore < counterLimit {
		return
	}
	at := slices.IndexFunc(s.records[:], func(r *addressRecord) bool { return r.isUnused(c.End) })
	if at < 0 {
		return
	}
	origin := c.Origin
	origin.Username, origin.CommonName = clonePrefix(c.Username), clonePrefix(c.CommonName)
	r := &addressRecord{Origin: origin, Count: counterLimit, First: first, windowStart: first, inWindow: counterLimit}
	r.add(c)
	s.keys[at], s.records[at] = key, r
}

// add counts a short connection with a new id. It ignores a connection that overlaps the previous one, which suggests several devices.
func (r *addressRecord) add(c *Connection) {
	if r.Time.After(c.Start.Add(maxOverlap)) {
		return
	}
	if c.End.Sub(r.windowStart) >= Window {
		r.windowStart, r.inWindow = c.End, 0
	}
	r.Time = c.End
	r.Count++
	r.inWindow++
	if r.inWindow >= addressThreshold {
		r.lastAtThreshold = c.End
	}
}

func (r *addressRecord) wasAtThreshold(now time.Time) bool {
	return now.Sub(r.lastAtThreshold) < Retention
}

// isListed reports whether the address belongs in a [Report]. It does not if it also has many ordinary connections, as a whole fleet would.
func (r *addressRecord) isListed(now time.Time) bool {
	return r.wasAtThreshold(now) && r.Count > 2*r.ordinary
}

// isUnused reports whether the record may be replaced: it is nil, or is older than a Window and has not reached the threshold recently.
func (r *addressRecord) isUnused(now time.Time) bool {
	return r == nil || !r.wasAtThreshold(now) && now.Sub(r.First) >= Window
}
