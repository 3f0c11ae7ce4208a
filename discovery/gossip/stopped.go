package gossip

import (
	"maps"
	"net/netip"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// KindStopped is the kind of the shared record with which a member says that it is being stopped, although it still announces endpoints.
// Its key is the member's address and host, as for [KindForgotten], and its value is the member's name.
//
// A stop is a record instead of a flag in the member's set, because commit 021041bf refuses a set that has left and is not empty. That
// version only passes the record on, so it takes the stop for a crash, and keeps the endpoints too.
const KindStopped = "stopped"

// stoppedLifetime is how long such a record lasts. A member that has read it remembers the stop for memberMemory.
const stoppedLifetime = 24 * time.Hour

// Orphans returns the endpoints that earlier processes of this host have announced, and that no later set has replaced. The other members
// still use them, until this node publishes its first set.
func (n *Node) Orphans() (orphans []Announcement) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.catalog
	for _, s := range c.sets {
		m := c.members[s.origin]
		hadOwnAddress := m != nil && m.Addr == c.ownAddr
		// A process that starts after a crash does not know the crashed member, and one that starts after a stop may have another address.
		hadOwnName := (m == nil || m.Stopped) && hostOf(s.origin) == hostOf(c.own.origin)
		if !hadOwnAddress && !hadOwnName {
			continue
		}
		for _, a := range s.announcements {
			orphans = append(orphans, Announcement{Service: a.service, Addr: a.addr.String(), Health: a.health, Facts: a.facts})
		}
	}
	return orphans
}

// announceStop publishes the last changes of this node's set, and the record of [KindStopped]. Each channel is closed when its message has
// been sent often enough. n.mu is held.
func (n *Node) announceStop(now time.Time) (sent []<-chan struct{}) {
	sent = append(sent, n.publisher.repeatLatest())
	r, err := n.o.Records.Write(records.Record{
		Kind: KindStopped, Key: forgottenKey(n.name, n.catalog.ownAddr), Value: []byte(n.name), Until: now.Add(stoppedLifetime),
	}, now)
	if err != nil {
		n.log.Warn("cannot tell the other gossip members of this stop, so they will report this process as unreachable", "error", err)
		return sent
	}
	n.broadcastChangedRecords(now) // Otherwise the loop would replace the broadcast below with its own.
	b, recordSent := &recordBroadcast{r}, make(chan struct{})
	n.outbox.broadcast(&broadcast{name: b.Name(), message: b.Message(), sent: recordSent})
	return append(sent, recordSent)
}

// noteStops marks the members that have written a record of [KindStopped].
func (ms *membership) noteStops(now time.Time) {
	c := ms.catalog
	for _, r := range ms.forgotten.store.List(KindStopped, now) {
		if !r.Applies(now) {
			continue
		}
		m := c.members[string(r.Value)]
		if m == nil {
			m = c.addStoppedMember(r)
		}
		if m == nil || m.Stopped {
			continue
		}
		m.Stopped, m.Unconfirmed = true, false
		c.markDirty(c.sets[m.Name])
		ms.membersChanged(now)
		if !m.Alive {
			ms.onGone() // The member no longer counts as one that may still have clients.
		}
	}
}

// addStoppedMember adds a member that had stopped before this node joined, if the node has its endpoints. Otherwise it returns nil.
// memberlist does not tell of such a member, and without its address, the node could not recognise its successor.
func (c *catalog) addStoppedMember(r records.Record) *Member {
	name := string(r.Value)
	addrText, _, _ := strings.Cut(r.Key, " ")
	addr, err := netip.ParseAddrPort(addrText)
	s := c.sets[name]
	if err != nil || s == nil || len(s.announcements) == 0 || c.allow.memberRefusal(addr.Addr()) != "" {
		return nil
	}
	m := c.addMember(name)
	m.Addr, m.Since = addr, r.Until.Add(-stoppedLifetime)
	m.Foreign = addr.Addr().IsLoopback() && !c.ownAddr.Addr().IsLoopback() // mergeAnnouncements presumes the same of an unknown member.
	return m
}

// hasStopped reports whether a member has ended after it wrote a record of [KindStopped].
func (c *catalog) hasStopped(name string) bool {
	m := c.members[name]
	return m != nil && m.Stopped && !m.Alive
}

// releaseAdoptedEndpoints removes endpoints from the sets of stopped members once a running member announces them, such as the same agent
// at another address. Otherwise the running member could not withdraw them.
func (c *catalog) releaseAdoptedEndpoints() {
	for _, stopped := range c.sets {
		if !c.hasStopped(stopped.origin) || len(stopped.announcements) == 0 {
			continue
		}
		rest := *stopped
		rest.announcements = maps.Clone(stopped.announcements)
		rest.release(&c.own.set)
		for _, other := range c.sets {
			// memberlist lists a process as alive for some seconds after an upgrade has replaced it.
			isRunning := c.alive(other.origin) && !c.members[other.origin].Stopped && !c.isSuperseded(other)
			if isRunning {
				rest.release(other)
			}
		}
		if len(rest.announcements) < len(stopped.announcements) {
			c.replaceSet(stopped, &rest)
		}
	}
}

// release removes the endpoints that another set has too. If that set is from a later process of the same host, it replaces all of them.
// The host's name alone does not show that, because an edge and an agent often share it.
func (s *set) release(other *set) {
	isLaterOnSameHost := hostOf(other.origin) == hostOf(s.origin) && startOf(other.origin).After(startOf(s.origin))
	for key := range other.announcements {
		if _, isAdopted := s.announcements[key]; isAdopted && isLaterOnSameHost {
			clear(s.announcements)
		}
		delete(s.announcements, key)
	}
}

// renewStoppedSets keeps the sets of these members from ageing, if they have stopped. Call it when one of their endpoints works. Other
// members accept only a recent set, so an edge that starts during a long stop would otherwise not learn of the endpoint.
func (c *catalog) renewStoppedSets(origins []string, now time.Time) {
	for _, origin := range origins {
		if s := c.sets[origin]; s != nil && c.hasStopped(origin) {
			s.lastAlive = now
		}
	}
}

func hostOf(name string) string {
	host, _, _ := cutName(name)
	return host
}
