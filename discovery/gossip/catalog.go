package gossip

import (
	"maps"
	"net/netip"
	"strings"
	"time"
)

const (
	maxMembers          = 4096
	maxAllAnnouncements = 65536 // The total for all members.

	// memberMemory is how long the node tries to reach a dead member again.
	memberMemory = 7 * 24 * time.Hour
)

// catalog holds the gossip members that this node (the local member) knows, and their sets. A set is all endpoints that one member, its
// origin, announces, with a sequence number as its version. Every start of a process creates a new member, so several members may have had
// the same address. Node.mu guards the catalog.
//
// A member's Alive flag mirrors the memberlist library, which can lag. Its Left flag means that it is not expected back: it has announced
// its exit (set.left), or another process has taken its address. So both flags can be true for a while. A Stopped member has
// not Left here, because it is expected back, and its set still counts.
type catalog struct {
	own          ownSet
	ownAddr      netip.AddrPort
	allow        allowList
	suspectLimit time.Duration
	refusals     *refusals

	members    map[string]*Member // The other members, by name.
	aliveCount int
	ownerOf    map[netip.AddrPort]string // The name of the newest member that was seen alive at each address.

	sets              map[string]*set // The other members' sets, by origin.
	announcementCount int             // Over all sets.

	dirtyServices map[string]bool // The services whose endpoints may have changed.

	isObserver bool // Another process still has ownAddr. See [Options].Observe.
}

func newCatalog(name string, allow allowList, suspectLimit time.Duration, r *refusals) *catalog {
	return &catalog{
		own:           ownSet{set: set{origin: name}},
		allow:         allow,
		suspectLimit:  suspectLimit,
		refusals:      r,
		members:       make(map[string]*Member),
		ownerOf:       make(map[netip.AddrPort]string),
		sets:          make(map[string]*set),
		dirtyServices: make(map[string]bool),
	}
}

// memberJoined records that a member is reported alive, and decides whether it now owns its address.
func (c *catalog) memberJoined(name string, addr netip.AddrPort, now time.Time) {
	m := c.members[name]
	owner := c.ownerOf[addr]
	// The report is stale if it revives a dead member whose address a later process has taken. An unknown member is never stale, even with
	// an earlier start time, because its clock may have been set back.
	isStale := m != nil && !m.Alive && owner != name && startSuffix(owner) > startSuffix(name)
	if m == nil {
		m = c.addMember(name)
	}
	if !m.Alive {
		s := c.sets[name]
		saidItLeft := s != nil && s.left
		m.Alive, m.Since = true, now
		m.Left = isStale || saidItLeft
		m.cameBack = m.wasGone // Used to detect members behind NAT, which keep dropping out and rejoining.
		c.aliveCount++
	}
	m.Addr, m.Unconfirmed = addr, false
	c.markDirty(c.sets[name])
	if m.Foreign {
		return // It advertises a loopback address but seems to run on another host, so it must not displace a local member at that address.
	}
	if previous := c.members[owner]; owner != name && previous != nil && !previous.Alive {
		previous.Left = true // Another process has its address now.
	}
	replacesDeadOwner := !c.alive(owner) && !isStale
	startedAfterOwner := startSuffix(name) > startSuffix(owner)
	if owner == "" || replacesDeadOwner || startedAfterOwner {
		c.ownerOf[addr] = name
		c.markDirty(c.sets[owner])
	}
}

// addMember adds a member that is not alive yet.
func (c *catalog) addMember(name string) *Member {
	if len(c.members) >= 2*maxMembers {
		c.removeDeadMembers()
	}
	c.members[name] = &Member{Name: name}
	return c.members[name]
}

// memberGone records that a member died, left or stopped. memberlist reports these alike; set.left and Stopped tell them apart.
func (c *catalog) memberGone(name string, now time.Time) {
	m := c.members[name]
	if m == nil || !m.Alive {
		return
	}
	m.Alive, m.Since, m.wasGone = false, now, true
	m.Left = m.Left || c.isAddressTaken(m)
	c.aliveCount--
	if s := c.sets[name]; s != nil {
		s.lastAlive = now
		c.markDirty(s)
	}
}

// isAddressTaken reports whether another running process has the address of a member.
func (c *catalog) isAddressTaken(m *Member) bool {
	owner := c.ownerOf[m.Addr]
	return m.Addr == c.ownAddr || owner != m.Name && c.alive(owner)
}

// wasReplaced reports whether another process, running or not, has taken the address of a member.
func (c *catalog) wasReplaced(m *Member) bool {
	return c.isAddressTaken(m) || !m.Alive && startSuffix(c.ownerOf[m.Addr]) > startSuffix(m.Name)
}

func (c *catalog) alive(name string) bool {
	m := c.members[name]
	return m != nil && m.Alive
}

// isSuperseded reports whether a successor at the address of s's origin has published its own set. An address has one process at a time, so
// s is then obsolete. A successor that has crashed does not count.
func (c *catalog) isSuperseded(s *set) bool {
	m := c.members[s.origin]
	if m == nil {
		return false
	}
	if m.Addr == c.ownAddr && !c.isObserver {
		hasPublished := c.own.seq > 0
		return hasPublished
	}
	owner := c.ownerOf[m.Addr]
	ownerSet := c.sets[owner]
	return ownerSet != nil && owner != s.origin && (c.alive(owner) || ownerSet.left || c.hasStopped(owner))
}

// age returns how long the set's origin has been dead, as far as this node knows.
func (c *catalog) age(s *set, now time.Time) time.Duration {
	if c.alive(s.origin) {
		return 0
	}
	return max(now.Sub(s.lastAlive), 0)
}

// maxAge returns the age beyond which a set is no longer sent or accepted. The empty set of a member that has left is a tombstone: it must
// outlive the member's earlier sets, or gossip could bring one of them back.
func (c *catalog) maxAge(originHasLeft bool) time.Duration {
	if originHasLeft {
		return 3 * c.suspectLimit
	}
	return c.suspectLimit
}

// putSet stores a whole set if it is newer than the known one, and reports whether it was.
func (c *catalog) putSet(w wireSet, now time.Time) bool {
	if w.origin == c.own.origin {
		return false
	}
	s := c.sets[w.origin]
	if s != nil && w.seq <= s.seq {
		if w.seq == s.seq && !c.alive(s.origin) {
			s.lastAlive = later(s.lastAlive, now.Add(-w.age)) // The sender may have seen the origin more recently.
		}
		return false
	}
	if w.age > c.maxAge(w.left) || !c.hasCapacityFor(s, w.origin, len(w.announcements)) {
		return false
	}
	announcements := make(map[endpointKey]announcement, len(w.announcements))
	for _, a := range w.announcements {
		announcements[a.key()] = a
	}
	c.replaceSet(s, &set{origin: w.origin, seq: w.seq, left: w.left, lastAlive: now.Add(-w.age), announcements: announcements})
	return true
}

// hasCapacityFor reports whether a new set of origin fits into the catalog, and counts a refusal if it does not. old is the set that it
// would replace, or nil.
func (c *catalog) hasCapacityFor(old *set, origin string, announcements int) bool {
	total := c.announcementCount + announcements
	if old != nil {
		total -= len(old.announcements)
	}
	tooManySets := old == nil && len(c.sets) >= maxSets
	if tooManySets || announcements > maxAnnouncements || total > maxAllAnnouncements {
		c.refusals.add(refusedTooMany, "endpoints announced by "+origin)
		return false
	}
	return true
}

// applyDelta applies a change to a set. mustFetch means that the delta builds on a version that this node lacks.
func (c *catalog) applyDelta(d delta, now time.Time) (isNew, mustFetch bool) {
	if d.origin == c.own.origin {
		return false, false
	}
	s := c.sets[d.origin]
	var knownSeq uint64
	if s != nil {
		knownSeq = s.seq
	}
	if d.to <= knownSeq {
		return false, false
	}
	if knownSeq < d.from {
		return true, true
	}
	announcements := make(map[endpointKey]announcement)
	if s != nil && !d.left && d.from > 0 { // A delta from 0 is the whole set, and need not list removals.
		maps.Copy(announcements, s.announcements)
	}
	for _, key := range d.removed {
		delete(announcements, key)
	}
	if !d.left {
		for _, a := range d.changed {
			announcements[a.key()] = a
		}
	}
	if !c.hasCapacityFor(s, d.origin, len(announcements)) {
		return false, false
	}
	c.replaceSet(s, &set{origin: d.origin, seq: d.to, left: d.left, lastAlive: now, announcements: announcements})
	return true, false
}

func (c *catalog) replaceSet(old, s *set) {
	if old != nil {
		c.announcementCount -= len(old.announcements)
		c.markDirty(old)
	}
	c.announcementCount += len(s.announcements)
	c.sets[s.origin] = s
	c.markDirty(s)
	if m := c.members[s.origin]; m != nil && s.left {
		m.Left = true // The member is remembered longer than its set.
	}
	if old == nil { // A first set may supersede the set of an earlier process at the same address.
		if m := c.members[s.origin]; m != nil {
			for _, other := range c.members {
				if other != m && other.Addr == m.Addr {
					c.markDirty(c.sets[other.Name])
				}
			}
		}
	}
}

func (c *catalog) dropSet(s *set) {
	c.announcementCount -= len(s.announcements)
	delete(c.sets, s.origin)
	c.markDirty(s)
}

func (c *catalog) markDirty(s *set) {
	if s == nil {
		return
	}
	for key := range s.announcements {
		c.dirtyServices[key.service] = true
	}
}

// expire removes sets and members that have been dead for too long, except sets that are still needed.
func (c *catalog) expire(now time.Time, needed func(*set) bool) {
	for _, s := range c.sets {
		if c.alive(s.origin) {
			continue
		}
		if c.isSuperseded(s) || c.age(s, now) > c.maxAge(s.left) && !needed(s) {
			c.dropSet(s)
		}
	}
	for name, m := range c.members {
		if !m.Alive && now.Sub(m.Since) > memberMemory {
			c.removeMember(name)
		}
	}
}

func (c *catalog) removeMember(name string) {
	if m := c.members[name]; m != nil && c.ownerOf[m.Addr] == name {
		delete(c.ownerOf, m.Addr)
	}
	delete(c.members, name)
}

// removeDeadMembers makes room after many restarts, each of which creates a new member.
func (c *catalog) removeDeadMembers() {
	for name, m := range c.members {
		if !m.Alive {
			c.removeMember(name)
		}
	}
}

// nameSeparator separates the host from the start time in a member's name. The start time makes a restarted process a new member, which
// others accept at once, at any address.
const nameSeparator = "~"

func cutName(name string) (host, boot string, ok bool) {
	return strings.CutLast(name, nameSeparator)
}

// startSuffix returns the encoded start time in a member's name. Later starts sort higher.
func startSuffix(name string) string {
	_, boot, _ := cutName(name)
	return boot
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
