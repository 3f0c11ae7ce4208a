package gossip

import (
	"maps"
	"net/netip"
	"strings"
	"time"
)

const (
	maxMembers          = 4096
	maxAllAnnouncements = 65536 // of all nodes together

	// memberMemory is how long the node tries to reach a dead member again.
	memberMemory = 7 * 24 * time.Hour
)

// catalog holds the members and their announcements. It is not safe for concurrent use: Node.mu guards it.
type catalog struct {
	own      ownSet
	ownAddr  netip.AddrPort
	allow    allowList
	limit    time.Duration // Options.SuspectLimit
	refusals *refusals

	members    map[string]*Member // by name, without this node
	aliveCount int
	at         map[netip.AddrPort]string // the newest member that was seen alive at an address

	sets          map[string]*set // of others
	announcements int             // total of sets

	dirty map[string]bool // services whose endpoints may have changed

	observer bool // Another process still has ownAddr.
}

func newCatalog(name string, allow allowList, limit time.Duration, r *refusals) *catalog {
	return &catalog{
		own:      ownSet{set: set{origin: name}},
		allow:    allow,
		limit:    limit,
		refusals: r,
		members:  make(map[string]*Member),
		at:       make(map[netip.AddrPort]string),
		sets:     make(map[string]*set),
		dirty:    make(map[string]bool),
	}
}

// memberJoined records that a member is alive.
func (c *catalog) memberJoined(name string, addr netip.AddrPort, now time.Time) {
	m := c.members[name]
	other := c.at[addr]
	// The news may be about a process that ended long ago. A member that is new here is accepted with any time of start: clocks may change.
	over := m != nil && !m.Alive && other != name && bootOf(other) > bootOf(name)
	if m == nil {
		m = c.addMember(name)
	}
	if !m.Alive {
		s := c.sets[name]
		m.Alive, m.Left, m.Since = true, over || s != nil && s.left, now
		m.cameBack = m.wasGone
		c.aliveCount++
	}
	m.Addr, m.Unconfirmed = addr, false
	c.markDirty(c.sets[name])
	if m.Foreign {
		return // It does not take the address from a member on this host.
	}
	if before := c.members[other]; other != name && before != nil && !before.Alive {
		before.Left = true // another process has its address now
	}
	if other == "" || !c.alive(other) && !over || bootOf(name) > bootOf(other) {
		c.at[addr] = name
		c.markDirty(c.sets[other])
	}
}

// addMember adds a member that is not alive yet.
func (c *catalog) addMember(name string) *Member {
	if len(c.members) >= 2*maxMembers {
		c.forgetDead()
	}
	c.members[name] = &Member{Name: name}
	return c.members[name]
}

// memberGone records that a member died or left. memberlist does not distinguish these, but a set does.
func (c *catalog) memberGone(name string, now time.Time) {
	m := c.members[name]
	if m == nil || !m.Alive {
		return
	}
	m.Alive, m.Since, m.wasGone = false, now, true
	m.Left = m.Left || c.replaced(m)
	c.aliveCount--
	if s := c.sets[name]; s != nil {
		s.lastAlive = now
		c.markDirty(s)
	}
}

// replaced reports whether another process now has the address of a member.
func (c *catalog) replaced(m *Member) bool {
	other := c.at[m.Addr]
	return m.Addr == c.ownAddr || other != m.Name && c.alive(other)
}

// wasReplaced is like replaced, but stays true after the other process has ended too.
func (c *catalog) wasReplaced(m *Member) bool {
	return c.replaced(m) || !m.Alive && bootOf(c.at[m.Addr]) > bootOf(m.Name)
}

func (c *catalog) alive(name string) bool {
	m := c.members[name]
	return m != nil && m.Alive
}

// superseded reports whether another process now has the address of the set's node, or had it and left. An address has one process at a
// time, so the set is obsolete, however its node ended.
func (c *catalog) superseded(s *set) bool {
	m := c.members[s.origin]
	if m == nil {
		return false
	}
	if m.Addr == c.ownAddr && !c.observer {
		return c.own.seq > 0
	}
	other := c.at[m.Addr]
	now := c.sets[other]
	return now != nil && other != s.origin && (c.alive(other) || now.left)
}

// age returns how long the set's node has not been alive, as far as this node knows.
func (c *catalog) age(s *set, now time.Time) time.Duration {
	if c.alive(s.origin) {
		return 0
	}
	return max(now.Sub(s.lastAlive), 0)
}

// lifetime is the age at which a set is not sent to others any more. The set of a node that left is kept longer than the set that it
// replaces, which could otherwise come back.
func (c *catalog) lifetime(left bool) time.Duration {
	if left {
		return 3 * c.limit
	}
	return c.limit
}

// put stores a whole set if it is newer than the known one, and reports whether it was.
func (c *catalog) put(w wireSet, now time.Time) bool {
	if w.origin == c.own.origin {
		return false
	}
	s := c.sets[w.origin]
	if s != nil && w.seq <= s.seq {
		if w.seq == s.seq && !c.alive(s.origin) {
			s.lastAlive = later(s.lastAlive, now.Add(-w.age)) // the sender may have seen the node more recently
		}
		return false
	}
	if w.age > c.lifetime(w.left) || !c.checkLimits(s, w.origin, len(w.announcements)) {
		return false
	}
	announcements := make(map[endpointKey]announcement, len(w.announcements))
	for _, o := range w.announcements {
		announcements[o.key()] = o
	}
	c.replace(s, &set{origin: w.origin, seq: w.seq, left: w.left, lastAlive: now.Add(-w.age), announcements: announcements})
	return true
}

// checkLimits reports whether a new set of origin fits into the catalog, and counts a refusal if it does not. old is the set that it would
// replace, or nil.
func (c *catalog) checkLimits(old *set, origin string, announcements int) bool {
	total := c.announcements + announcements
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

// patch applies a delta. It reports whether the delta was new, and whether the whole set has to be fetched because the delta does not apply
// to the known one.
func (c *catalog) patch(d delta, now time.Time) (news, fetch bool) {
	if d.origin == c.own.origin {
		return false, false
	}
	s := c.sets[d.origin]
	var known uint64
	if s != nil {
		known = s.seq
	}
	if d.to <= known {
		return false, false
	}
	if known < d.from {
		return true, true
	}
	announcements := make(map[endpointKey]announcement)
	if s != nil && !d.left && d.from > 0 { // a delta from 0 is the whole set, and may not list removals
		maps.Copy(announcements, s.announcements)
	}
	for _, p := range d.removed {
		delete(announcements, p)
	}
	if !d.left {
		for _, o := range d.changed {
			announcements[o.key()] = o
		}
	}
	if !c.checkLimits(s, d.origin, len(announcements)) {
		return false, false
	}
	c.replace(s, &set{origin: d.origin, seq: d.to, left: d.left, lastAlive: now, announcements: announcements})
	return true, false
}

func (c *catalog) replace(old, s *set) {
	if old != nil {
		c.announcements -= len(old.announcements)
		c.markDirty(old)
	}
	c.announcements += len(s.announcements)
	c.sets[s.origin] = s
	c.markDirty(s)
	if m := c.members[s.origin]; m != nil && s.left {
		m.Left = true // remembered longer than the set
	}
	if old == nil { // it may supersede the set of an earlier process at the same address
		if m := c.members[s.origin]; m != nil {
			for _, other := range c.members {
				if other != m && other.Addr == m.Addr {
					c.markDirty(c.sets[other.Name])
				}
			}
		}
	}
}

func (c *catalog) drop(s *set) {
	c.announcements -= len(s.announcements)
	delete(c.sets, s.origin)
	c.markDirty(s)
}

func (c *catalog) markDirty(s *set) {
	if s == nil {
		return
	}
	for p := range s.announcements {
		c.dirty[p.service] = true
	}
}

// expire removes sets and members that have been dead for too long, except sets that are still needed.
func (c *catalog) expire(now time.Time, needed func(*set) bool) {
	for _, s := range c.sets {
		if c.alive(s.origin) {
			continue
		}
		if c.superseded(s) || c.age(s, now) > c.lifetime(s.left) && !needed(s) {
			c.drop(s)
		}
	}
	for name, m := range c.members {
		if !m.Alive && now.Sub(m.Since) > memberMemory {
			c.forget(name)
		}
	}
}

func (c *catalog) forget(name string) {
	if m := c.members[name]; m != nil && c.at[m.Addr] == name {
		delete(c.at, m.Addr)
	}
	delete(c.members, name)
}

// forgetDead makes room after many restarts, each of which creates a new member.
func (c *catalog) forgetDead() {
	for name, m := range c.members {
		if !m.Alive {
			c.forget(name)
		}
	}
}

// nameSeparator is between the host's name and the time of start. So a process that starts again is a new member, which others accept at
// once, at any address.
const nameSeparator = "~"

func cutName(name string) (host, boot string, ok bool) {
	i := strings.LastIndex(name, nameSeparator)
	if i < 0 {
		return name, "", false
	}
	return name[:i], name[i+1:], true
}

func bootOf(name string) string {
	_, boot, _ := cutName(name)
	return boot
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
