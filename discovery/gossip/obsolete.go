package gossip

import "time"

// A process that starts after a crash receives the set of the crashed one like that of any dead member. A set does not contain its node's
// address, so only the members that knew the crashed process can tell that the set is obsolete. The new process would keep endpoints that
// are no longer in its file for as long as they work, although all other members have stopped using them.

// reportObsoleteSets sends each such process an empty next version of its predecessor's set. Its regular exchanges take that to other
// members that joined in between. It must be called before the catalog drops the set.
func (sp *spreader) reportObsoleteSets(now time.Time) {
	for _, s := range sp.catalog.sets {
		successor := sp.catalog.successorThatLacks(s)
		if successor == "" {
			continue
		}
		empty := wireSet{origin: s.origin, seq: s.seq + 1, age: min(sp.catalog.age(s, now), sp.catalog.lifetime(false))}
		message := encodeSets([]wireSet{empty})
		sp.outbox.enqueue(send{successor, func() [][]byte { return [][]byte{message} }})
	}
}

// successorThatLacks returns the live member that has the address of the set's dead node, if it does not announce all endpoints of the set.
// Otherwise it returns "".
func (c *catalog) successorThatLacks(s *set) string {
	if c.alive(s.origin) || !c.superseded(s) || c.members[s.origin].Foreign {
		return ""
	}
	successor := c.at[c.members[s.origin].Addr]
	current := c.sets[successor]
	if current == nil || !c.alive(successor) {
		return ""
	}
	for key := range s.announcements {
		if _, still := current.announcements[key]; !still {
			return successor
		}
	}
	return ""
}
