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

// membership records the arrival and departure of gossip members in the catalog, and lists the members. Node.mu guards it.
type membership struct {
	catalog   *catalog  // The members, and the set of endpoints that each announces.
	contacts  *contacts // Which advertised IP addresses have responded.
	forgotten *forgottenMembers
	schedule  *schedule
	log       *slog.Logger
	onGone    func() // See [Options].MemberGone.

	createdAt    time.Time // When New created the Node.
	runningSince time.Time // When Run began, or zero.
	unreachable  unreachable

	// These two need no lock.
	aliveCount    atomic.Int64  // A copy of the catalog's count of the other live members.
	foreignJoined chan struct{} // Wakes Node.locateForeign.
}

// noteJoin records that another member is alive. A misconfigured member on another host can connect to us, yet advertise a loopback
// address. Its loopback endpoints would lead to the wrong host. So if the cluster spans hosts, a new member with a loopback address is
// marked Foreign until it responds on the local host's loopback.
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
	ms.membersChanged(now)
}

// noteLocal records that a member which seemed foreign has responded on this host's loopback.
func (ms *membership) noteLocal(name string, addr netip.AddrPort, now time.Time) {
	if ms.catalog.alive(name) {
		ms.catalog.members[name].Foreign = false
		ms.catalog.memberJoined(name, addr, now)
	}
	ms.membersChanged(now)
}

// noteGone records that another member has died or left. Only an unexplained end leads to a warning.
func (ms *membership) noteGone(name string, addr netip.AddrPort, now time.Time) {
	ms.noteStops(now)
	ms.catalog.memberGone(name, now)
	switch m := ms.catalog.members[name]; {
	case m != nil && ms.catalog.isAddressTaken(m):
		ms.log.Info("gossip member was replaced by another process", "name", name, "address", addr)
	case m != nil && m.Left:
		ms.log.Info("gossip member left", "name", name, "address", addr)
	case m != nil && m.Stopped:
		ms.log.Info("gossip member stopped; its endpoints stay in use while they respond", "name", name, "address", addr)
	default:
		ms.unreachable.add(name, addr, now)
	}
	ms.membersChanged(now)
	ms.onGone()
}

// membersChanged must be called after each change of a member. It schedules a rebuild of the services' endpoint lists, because the state
// of an endpoint depends on the members that announce it.
func (ms *membership) membersChanged(now time.Time) {
	ms.aliveCount.Store(int64(ms.catalog.aliveCount))
	ms.schedule.noteChange(now, batchInterval)
}

// list returns copies of all members, this one first. Each is in one state: Alive, Left (which includes Replaced and Stopped),
// Unconfirmed, or dead (none of these). Any but a live one may also be Forgotten.
func (ms *membership) list(now time.Time) []Member {
	c := ms.catalog
	members := make([]Member, 0, len(c.members)+1)
	for _, m := range c.members {
		listed := *m
		listed.Unconfirmed = ms.isUnconfirmed(m, now)
		listed.Replaced = c.wasReplaced(m)
		listed.Alive = m.Alive && !listed.Replaced          // memberlist may list a replaced member as alive for some more seconds.
		listed.Left = listed.Replaced || m.Left && !m.Alive // A leaving member counts as alive until memberlist reports it gone.
		listed.Forgotten = !listed.Alive && ms.forgotten.covers(m.Name, m.Addr, now)
		// NeverResponded flags a member behind NAT: probes cannot reach it, so it is declared dead, but it comes back by connecting to us.
		listed.NeverResponded = m.cameBack && !ms.contacts.with(m.Addr.Addr()).works
		if announced := c.sets[m.Name]; announced != nil {
			listed.Announces = len(announced.announcements) > 0
		}
		members = append(members, listed)
	}
	slices.SortFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	ownName := c.own.origin
	self := Member{Name: ownName, Addr: c.ownAddr, Alive: true, Self: true, Since: ms.createdAt, Announces: len(c.own.announcements) > 0}
	members = slices.Insert(members, 0, self)
	for i := range members {
		members[i].Host, _, _ = cutName(members[i].Name)
	}
	markMovedHosts(members) // A dead member also counts as replaced if its host is back at another address.
	for i, m := range members {
		members[i].Stopped = m.Stopped && !m.Alive && !m.Left
		members[i].Left = m.Left || members[i].Stopped
	}
	return members
}

// isUnconfirmed reports whether a member that was alive according to the state file or the previous process may still turn out to be alive.
func (ms *membership) isUnconfirmed(m *Member, now time.Time) bool {
	isWaiting := ms.runningSince.IsZero() || now.Sub(ms.runningSince) < confirmTimeout
	return m.Unconfirmed && !m.Left && !ms.catalog.wasReplaced(m) && isWaiting
}
