package gossip

import "time"

// Members exchange their states when one joins, and regularly afterwards. A state contains sets. A set is all endpoints that one member,
// its origin, announces.
const (
	maxRegularState = 64 << 10  // Bytes of sets in a regular exchange.
	maxJoinState    = 8 << 20   // Bytes of sets in the exchange of a join.
	responseSize    = 256 << 10 // Bytes of sets in one message that responds to a request for sets.
)

// stateToSend returns this node's part of an exchange of states, without the records. If the sets exceed the size limit, a join carries as
// many as fit, and a regular exchange carries none. The rest go as digests (origin and version), so that the receiver can request them.
func (c *catalog) stateToSend(join bool, now time.Time) state {
	var s state
	size, limit := 0, maxRegularState
	if join {
		limit = maxJoinState
	}
	all := []*set{}
	if c.own.seq > 0 {
		all = append(all, &c.own.set)
	}
	for _, known := range c.sets {
		originHasLeft := known.left
		if c.age(known, now) <= c.maxAge(originHasLeft) && !c.isSuperseded(known) {
			all = append(all, known)
		}
	}
	for _, known := range all {
		w := c.toWire(known, now)
		if size += len(appendSet(nil, w)); size > limit {
			break
		}
		s.sets = append(s.sets, w)
	}
	if size > limit {
		if !join {
			s.sets = nil
		}
		for _, known := range all[len(s.sets):] {
			s.digests = append(s.digests, digest{known.origin, known.seq})
		}
	}
	return s
}

// encodeNewerSets returns the sets that are newer than those that a member has, in messages of about responseSize.
func (c *catalog) encodeNewerSets(have []digest, now time.Time) (messages [][]byte) {
	var sets []wireSet
	size := 0
	for _, d := range have {
		s := c.sets[d.origin]
		if d.origin == c.own.origin {
			s = &c.own.set
		}
		if s == nil || s.seq <= d.seq {
			continue
		}
		wire := c.toWire(s, now)
		sets = append(sets, wire)
		if size += len(appendSet(nil, wire)); size > responseSize {
			messages = append(messages, encodeSets(sets))
			sets, size = nil, 0
		}
	}
	if len(sets) > 0 {
		messages = append(messages, encodeSets(sets))
	}
	return messages
}

func (c *catalog) toWire(s *set, now time.Time) wireSet {
	if s.origin == c.own.origin {
		const age = 0 // A set ages only while its origin is dead.
		return s.toWire(age)
	}
	return s.toWire(c.age(s, now))
}
