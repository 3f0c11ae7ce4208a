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
	// maxOverlap allows for noticing the end of a device's connection after the start of its next one.
	maxOverlap = 250 * time.Millisecond
)

// Address has made many short connections in a row, each with a new client id or none. Many devices behind a NAT that each connect
// rarely look the same, so an address is only listed, and never counts in [Tracker.Active].
type Address struct {
	Origin           // of one of the connections
	Count  uint64    `json:"count"`      // such connections since First
	First  time.Time `json:"first_time"` // when the first of them ended
	Time   time.Time `json:"time"`       // when the latest one ended
}

// addressTable follows the addresses of a process. The zero value is empty and ready.
type addressTable [shards]addressShard

type addressShard struct {
	mu       sync.Mutex
	counters *counters // nil until a short connection ends
	keys     [recordsPerShard]uint64
	records  [recordsPerShard]*addressRecord // with these keys; nil if unused
}

type addressRecord struct {
	Address
	ordinary    uint64 // connections that lasted, or whose client id was known
	windowStart time.Time
	inWindow    int       // the part of Count since windowStart
	reported    time.Time // when it was last at the threshold
}

// add counts a connection. hasNewID says that its client id has had no other recently.
func (t *addressTable) add(c *Connection, hasNewID bool) {
	bytes := c.Address.As16()
	key := xxhash.Sum64(bytes[:])
	isSuspect := hasNewID && c.End.Sub(c.Start) < shortTime
	s := &t[key%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.find(key, c.End)
	switch {
	case r != nil && isSuspect:
		r.add(c)
	case r != nil:
		r.ordinary++
	case isSuspect:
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
	slices.SortFunc(all, func(a, b Address) int { return cmp.Or(cmp.Compare(b.Count, a.Count), a.Address.Compare(b.Address)) })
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
	first, earlier := s.counters.add(key, c.End)
	if earlier < maxCount {
		return
	}
	at := slices.IndexFunc(s.records[:], func(r *addressRecord) bool { return r.isUnused(c.End) })
	if at < 0 {
		return
	}
	r := &addressRecord{Address: Address{Origin: c.Origin, Count: maxCount, First: first}, windowStart: first, inWindow: maxCount}
	r.Username, r.CommonName = ownCopy(c.Username), ownCopy(c.CommonName)
	r.add(c)
	s.keys[at], s.records[at] = key, r
}

// add counts a short connection with a new id, unless it was open together with the previous one, as those of several devices are.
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
		r.reported = c.End
	}
}

func (r *addressRecord) wasAtThreshold(now time.Time) bool { return now.Sub(r.reported) < Retention }

// isListed is false for an address with many ordinary connections, which is that of a fleet.
func (r *addressRecord) isListed(now time.Time) bool {
	return r.wasAtThreshold(now) && r.Count > 2*r.ordinary
}

// isUnused reports whether the record is nil, or has had the time to reach the threshold and has not been there recently.
func (r *addressRecord) isUnused(now time.Time) bool {
	return r == nil || !r.wasAtThreshold(now) && now.Sub(r.First) >= Window
}
