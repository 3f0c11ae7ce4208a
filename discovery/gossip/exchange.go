package gossip

import "time"

const (
	maxRegularState = 64 << 10 // bytes; all sets up to this size are part of every regular exchange
	maxJoinState    = 8 << 20  // bytes; the same when a node joins
	answerSize      = 256 << 10
)

// stateToSend returns this node's part of an exchange of states, without the records. If the sets exceed the size limit, a join carries as
// many as fit, and a regular exchange carries none. The others are sent as digests, so that the receiver can request those that it lacks.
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
		if c.age(known, now) <= c.lifetime(known.left) && !c.superseded(known) {
			all = append(all, known)
		}
	}
	for _, known := range all {
		w := c.wire(known, now)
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

// encodeNewerSets returns the sets that are newer than those that a member has, in messages of about answerSize.
func (c *catalog) encodeNewerSets(have []digest, now time.Time) (messages [][]byte) {
	var sets []wireSet
	size := 0
	for _, g := range have {
		s := c.sets[g.origin]
		if g.origin == c.own.origin {
			s = &c.own.set
		}
		if s == nil || s.seq <= g.seq {
			continue
		}
		wire := c.wire(s, now)
		sets = append(sets, wire)
		if size += len(appendSet(nil, wire)); size > answerSize {
			messages = append(messages, encodeSets(sets))
			sets, size = nil, 0
		}
	}
	if len(sets) > 0 {
		messages = append(messages, encodeSets(sets))
	}
	return messages
}

func (c *catalog) wire(s *set, now time.Time) wireSet {
	if s.origin == c.own.origin {
		return s.wire(0)
	}
	return s.wire(c.age(s, now))
}
