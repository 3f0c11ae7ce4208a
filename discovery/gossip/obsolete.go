package gossip

import "time"

// reportObsoleteSets tells a process that has restarted after a crash that its predecessor's set is obsolete. A set is all endpoints that
// one gossip member announces.
//
// The new process receives its predecessor's set like that of any dead member. A set does not contain its member's address, so only the
// members that knew the crashed process can tell that it was replaced. The new process would keep endpoints that are no longer in its
// configuration for as long as they work, although the other members have stopped using them.
//
// So the new process is sent an empty next version of that set, which its state exchanges pass on to members that joined after the crash.
// Call reportObsoleteSets before the catalog drops the set.
func (sp *spreader) reportObsoleteSets(now time.Time) {
	for _, s := range sp.catalog.sets {
		successor := sp.catalog.successorToNotify(s)
		if successor == "" {
			continue
		}
		const originHasLeft = false
		age := min(sp.catalog.age(s, now), sp.catalog.maxAge(originHasLeft)) // The receiver would ignore an older set.
		empty := wireSet{origin: s.origin, seq: s.seq + 1, age: age}
		message := encodeSets([]wireSet{empty})
		sp.outbox.enqueue(send{to: successor, encode: func() [][]byte { return [][]byte{message} }})
	}
}

// successorToNotify returns the live member that has taken the address of the set's dead origin, if it does not announce all endpoints of
// the set. Otherwise, or if that address is on another host's loopback (Foreign), it returns "".
func (c *catalog) successorToNotify(s *set) string {
	if c.alive(s.origin) || !c.isSuperseded(s) || c.members[s.origin].Foreign {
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
