package gossip

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// set is what one node announces, as far as this node knows.
type set struct {
	origin    string
	seq       uint64
	left      bool
	lastAlive time.Time // when the node was last known to be alive; only valid while it is not

	announcements map[endpointKey]announcement
}

// wire returns the set in a defined order.
func (s *set) wire(age time.Duration) wireSet {
	w := wireSet{origin: s.origin, seq: s.seq, left: s.left, age: age}
	w.announcements = slices.SortedFunc(maps.Values(s.announcements), func(a, b announcement) int { return a.key().compare(b.key()) })
	return w
}

func (p endpointKey) compare(other endpointKey) int {
	if c := strings.Compare(p.service, other.service); c != 0 {
		return c
	}
	return p.addr.Compare(other.addr)
}

// ownSet is the set of this node, with the history that deltas need.
type ownSet struct {
	set
	changedAt map[endpointKey]uint64 // the sequence number of the latest change of an announcement, including withdrawn ones
	truncated bool                   // changedAt does not include the oldest changes
}

// maxWithdrawn is how many withdrawn announcements are remembered for deltas. Receivers that missed more fetch the whole set.
const maxWithdrawn = 1024

// update replaces the announcements, and reports whether anything changed.
func (s *ownSet) update(announcements map[endpointKey]announcement, left bool) bool {
	var changed []endpointKey
	for p, o := range announcements {
		if before, ok := s.announcements[p]; !ok || !before.equal(o) {
			changed = append(changed, p)
		}
	}
	for p := range s.announcements {
		if _, ok := announcements[p]; !ok {
			changed = append(changed, p)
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
		for p := range announcements {
			s.changedAt[p] = s.seq // as if it had changed now, so that no delta with it begins earlier
		}
	}
	for _, p := range changed {
		s.changedAt[p] = s.seq
	}
	return true
}

// delta returns the latest changes, as many as fit into a packet: the further back it begins, the more receivers can apply it. If not even
// the latest change fits, the delta only announces the new sequence number.
func (s *ownSet) delta() []byte {
	d := delta{origin: s.origin, from: s.seq, to: s.seq, left: s.left}
	if s.left || len(s.changedAt) == 0 {
		d.from = 0
		return encodeDelta(d)
	}
	best := encodeDelta(d)
	places := slices.SortedFunc(maps.Keys(s.changedAt), func(a, b endpointKey) int {
		return cmp.Or(cmp.Compare(s.changedAt[b], s.changedAt[a]), a.compare(b)) // the latest first
	})
	size := len(best)
	for i, p := range places {
		if o, ok := s.announcements[p]; ok {
			d.changed = append(d.changed, o)
			size += len(appendAnnouncement(nil, o))
		} else {
			d.removed = append(d.removed, p)
			size += len(appendAddr(appendText(nil, p.service), p.addr))
		}
		if size > packetSize {
			break
		}
		last := i+1 == len(places)
		if !last && s.changedAt[places[i+1]] == s.changedAt[p] {
			continue // changes of one number go together
		}
		d.from = s.changedAt[p] - 1
		if last && !s.truncated {
			d.from = 0
		}
		if b := encodeDelta(d); len(b) <= packetSize {
			best = b
		}
	}
	return best
}
