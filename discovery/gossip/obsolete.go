package gossip

import "time"

// reportObsoleteSets tells a restarted gossip member to drop its crashed predecessor's set. A set is all endpoints that one member, its
// origin, announces. Call it before the catalog drops such sets.
//
// Suppose that member A crashes, and restarts as member B at the same address, with fewer endpoints. Gossip gives B the set of A. A set has
// no member address, so B cannot tell that it has replaced A, and would keep using A's endpoints. This process, a third member, knew A's
// address. So it sends B an empty next version of A's set, which B passes on to members that joined after the crash.
func (sp *spreader) reportObsoleteSets(now time.Time) {
	for _, s := range sp.catalog.sets {
		successor := sp.catalog.successorToNotify(s)
		if successor == "" {
			continue
		}
		empty := wireSet{origin: s.origin, seq: s.seq + 1}
		empty.age = min(sp.catalog.age(s, now), sp.catalog.maxAge(empty.left)) // The receiver would ignore a set beyond the maximum age.
		message := encodeSets([]wireSet{empty})
		sp.outbox.enqueue(send{to: successor, encode: func() [][]byte { return [][]byte{message} }})
	}
}

// successorToNotify returns the live member that has taken the address of the set's dead origin, if it does not announce all endpoints of
// the set. Otherwise it returns "".
func (c *catalog) successorToNotify(s *set) string {
	originWasReplaced := !c.alive(s.origin) && c.isSuperseded(s)
	if !originWasReplaced {
		return ""
	}
	if c.members[s.origin].Foreign { // It had another host's loopback address, so the member at that address here is not its successor.
		return ""
	}
	successor := c.ownerOf[c.members[s.origin].Addr]
	successorSet := c.sets[successor]
	if successorSet == nil || !c.alive(successor) {
		return ""
	}
	for key := range s.announcements {
		if _, stillAnnounced := successorSet.announcements[key]; !stillAnnounced {
			return successor
		}
	}
	return ""
}
