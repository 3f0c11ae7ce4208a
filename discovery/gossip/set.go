package gossip

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// set is all endpoints that one gossip member announces, in the latest version known here.
type set struct {
	origin    string    // The member's name.
	seq       uint64    // The version, raised with each change.
	left      bool      // The origin has left the cluster gracefully, so the set is empty.
	lastAlive time.Time // When the origin was last known to be alive. It is valid only while the origin is dead.

	announcements map[endpointKey]announcement
}

// toWire returns the set with its announcements sorted.
func (s *set) toWire(age time.Duration) wireSet {
	w := wireSet{origin: s.origin, seq: s.seq, left: s.left, age: age}
	w.announcements = slices.SortedFunc(maps.Values(s.announcements), func(a, b announcement) int { return a.key().compare(b.key()) })
	return w
}

func (k endpointKey) compare(other endpointKey) int {
	if c := strings.Compare(k.service, other.service); c != 0 {
		return c
	}
	return k.addr.Compare(other.addr)
}

// ownSet is the local member's set. It keeps a history, so that changes can be broadcast as deltas instead of whole sets.
type ownSet struct {
	set
	changedAt map[endpointKey]uint64 // The seq at which each announcement last changed or was withdrawn.
	truncated bool                   // changedAt has been reset, so it lacks earlier withdrawals.
}

// maxWithdrawn is how many withdrawn announcements are remembered for deltas. Receivers that missed more fetch the whole set.
const maxWithdrawn = 1024

// update replaces the announcements, and reports whether anything changed.
func (s *ownSet) update(announcements map[endpointKey]announcement, left bool) bool {
	var changed []endpointKey
	for key, a := range announcements {
		if before, ok := s.announcements[key]; !ok || !before.equal(a) {
			changed = append(changed, key)
		}
	}
	for key := range s.announcements {
		if _, ok := announcements[key]; !ok {
			changed = append(changed, key)
		}
	}
	if len(changed) == 0 && left == s.left && s.seq > 0 {
		return false
	}
	s.seq++
	s.left = left
	s.announcements = maps.Clone(announcements)
	if s.changedAt == nil {
		s.changedAt = make(map[endpointKey]uint64)
	}
	if len(s.changedAt) > len(announcements)+maxWithdrawn {
		s.truncated = true
		clear(s.changedAt)
		// A delta from an earlier version would miss the withdrawals that were just forgotten. Marking all announcements as changed in
		// this version keeps deltas from beginning earlier.
		for key := range announcements {
			s.changedAt[key] = s.seq
		}
	}
	for _, key := range changed {
		s.changedAt[key] = s.seq
	}
	return true
}

// encodeLatestDelta encodes as many of the latest changes as fit into a packet: the further back a delta begins, the more receivers can
// apply it. If not even the latest change fits, the delta only announces the new sequence number.
func (s *ownSet) encodeLatestDelta() []byte {
	d := delta{origin: s.origin, from: s.seq, to: s.seq, left: s.left}
	if s.left || len(s.changedAt) == 0 {
		d.from = 0 // A delta from 0 is the whole set, so any receiver can apply it.
		return encodeDelta(d)
	}
	best := encodeDelta(d)
	keys := slices.SortedFunc(maps.Keys(s.changedAt), func(a, b endpointKey) int {
		return cmp.Or(cmp.Compare(s.changedAt[b], s.changedAt[a]), a.compare(b)) // the latest first
	})
	size := len(best)
	for i, key := range keys {
		if a, ok := s.announcements[key]; ok {
			d.changed = append(d.changed, a)
			size += len(appendAnnouncement(nil, a))
		} else {
			d.removed = append(d.removed, key)
			size += len(appendAddr(appendText(nil, key.service), key.addr))
		}
		if size > packetSize {
			break
		}
		isOldest := i+1 == len(keys)
		if !isOldest && s.changedAt[keys[i+1]] == s.changedAt[key] {
			continue // A delta must have all changes of a version, or none.
		}
		d.from = s.changedAt[key] - 1
		if isOldest && !s.truncated {
			d.from = 0
		}
		if b := encodeDelta(d); len(b) <= packetSize {
			best = b
		}
	}
	return best
}
