package gossip

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// membership records in the catalog that members come and go, logs that, and describes the members to callers. Node.mu guards it.
type membership struct {
	catalog   *catalog
	contacts  *contacts
	forgotten *forgottenMembers
	schedule  *schedule
	log       *slog.Logger
	onGone    func() // See [Options].MemberGone.

	started     time.Time // When this node was created.
	running     time.Time // When Run began, or zero.
	unreachable unreachable

	// These two need no lock.
	aliveCount    atomic.Int64  // A copy of the catalog's count of the other live members.
	foreignJoined chan struct{} // It wakes Node.locate.
}

// noteJoin records that another member is alive, and has it probed if it may be on another host's loopback.
func (ms *membership) noteJoin(name string, addr netip.AddrPort, now time.Time) {
	isNew := ms.catalog.members[name] == nil
	if isNew && addr.Addr().IsLoopback() && ms.contacts.otherHosts.Load() {
		ms.catalog.addMember(name).Foreign = true
	}
	ms.catalog.memberJoined(name, addr, now)
	if ms.catalog.members[name].Foreign {
		beat.Wake(ms.foreignJoined)
	}
	ms.contacts.watch(addr.Addr())
	ms.log.Debug("gossip member joined", "name", name, "address", addr)
	ms.changed(now)
}

// noteLocal records that a member which seemed foreign has responded on this host's loopback.
func (ms *membership) noteLocal(name string, addr netip.AddrPort, now time.Time) {
	if ms.catalog.alive(name) {
		ms.catalog.members[name].Foreign = false
		ms.catalog.memberJoined(name, addr, now)
	}
	ms.changed(now)
}

// noteGone records that another member has died or left. Only an unexplained end leads to a warning.
func (ms *membership) noteGone(name string, addr netip.AddrPort, now time.Time) {
	ms.catalog.memberGone(name, now)
	switch m := ms.catalog.members[name]; {
	case m != nil && ms.catalog.replaced(m):
		ms.log.Info("gossip member was replaced by another process", "name", name, "address", addr)
	case m != nil && m.Left:
		ms.log.Info("gossip member left", "name", name, "address", addr)
	default:
		ms.unreachable.add(name, addr, now)
	}
	ms.changed(now)
	ms.onGone()
}

// changed follows each event. The views need a refresh, because the state of an endpoint depends on the members that announce it.
func (ms *membership) changed(now time.Time) {
	ms.aliveCount.Store(int64(ms.catalog.aliveCount))
	ms.schedule.noteChange(now, batchInterval)
}

// list returns copies of all members, as described at [Node.Members].
func (ms *membership) list(now time.Time) []Member {
	c := ms.catalog
	members := make([]Member, 0, len(c.members)+1)
	for _, m := range c.members {
		one := *m
		one.Unconfirmed = ms.unconfirmed(m, now)
		one.Replaced = c.wasReplaced(m)
		if one.Replaced { // memberlist may need some seconds to find that out.
			one.Alive, one.Left = false, true
		}
		one.Left = one.Left && !one.Alive
		one.Forgotten = !one.Alive && ms.forgotten.covers(m.Name, m.Addr, now)
		one.NeverResponded = m.cameBack && !ms.contacts.with(m.Addr.Addr()).works
		if s := c.sets[m.Name]; s != nil {
			one.Announces = len(s.announcements) > 0
		}
		members = append(members, one)
	}
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	self := Member{Name: c.own.origin, Addr: c.ownAddr, Alive: true, Self: true, Since: ms.started, Announces: len(c.own.announcements) > 0}
	members = slices.Insert(members, 0, self)
	for i := range members {
		members[i].Host, _, _ = cutName(members[i].Name)
	}
	markMoved(members)
	return members
}

// unconfirmed reports whether a restored member may still turn out to be alive.
func (ms *membership) unconfirmed(m *Member, now time.Time) bool {
	return m.Unconfirmed && !m.Left && !ms.catalog.wasReplaced(m) && (ms.running.IsZero() || now.Sub(ms.running) < confirmTimeout)
}
