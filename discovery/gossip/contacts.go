package gossip

import (
	"fmt"
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/mqedge/mqedge/internal/problem"
)

// minLostResponses is how many probes in a row must work only over TCP before that is reported. A network loses single packets.
const minLostResponses = 3

// contacts remembers what has passed between this node and the addresses that members advertise. A member behind NAT can join, because it
// opens that connection itself, but nothing that is sent to its address arrives. Both sides can see that here.
//
// Data from another address than the advertised one proves nothing, because hosts with several addresses send such data too.
type contacts struct {
	// ownAddressWorks is set by the first response to a probe over UDP, which a member sends to the address that this node advertises.
	ownAddressWorks atomic.Bool
	// otherHosts is set by the first contact with an address that may belong to another host.
	otherHosts atomic.Bool

	mu   sync.Mutex
	byIP map[netip.Addr]contact
}

// contact is what is known about one advertised IP address.
type contact struct {
	works         bool // Something has come from the address, or it has accepted a connection.
	lostResponses int  // The probes that have worked only over TCP, since something last came from the address.
}

func newContacts() *contacts { return &contacts{byIP: make(map[netip.Addr]contact)} }

// watch begins to record contacts with an address. Those with other addresses are ignored, so that strangers cannot use up the memory.
func (c *contacts) watch(ip netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, watched := c.byIP[ip]; !watched {
		c.byIP[ip] = contact{}
	}
}

// received records that data has come from an address, or the response to a packet that was sent to it.
func (c *contacts) received(ip netip.Addr) {
	c.update(ip, func(k *contact) { k.works, k.lostResponses = true, 0 })
}

// connected records that an address has accepted a connection.
func (c *contacts) connected(ip netip.Addr) { c.update(ip, func(k *contact) { k.works = true }) }

// lostResponse records that a member has responded to a probe over TCP, but not to the one over UDP. Members send UDP responses to the
// address that this node advertises.
func (c *contacts) lostResponse(ip netip.Addr) { c.update(ip, func(k *contact) { k.lostResponses++ }) }

func (c *contacts) update(ip netip.Addr, change func(*contact)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if k, watched := c.byIP[ip]; watched {
		change(&k)
		c.byIP[ip] = k
	}
}

func (c *contacts) with(ip netip.Addr) contact {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byIP[ip]
}

// prune forgets the addresses that no member has, once there are more addresses than members.
func (c *contacts) prune(members map[string]*Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.byIP) <= len(members) {
		return
	}
	inUse := make(map[netip.Addr]bool, len(members))
	for _, m := range members {
		inUse[m.Addr.Addr()] = true
	}
	maps.DeleteFunc(c.byIP, func(ip netip.Addr, _ contact) bool { return !inUse[ip] })
}

// noteLostResponse records that the probe of a member has worked only over TCP.
func (n *Node) noteLostResponse(member string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if m := n.catalog.members[member]; m != nil {
		n.contacts.lostResponse(m.Addr.Addr())
	}
}

// ownAddressProblem returns a problem if a live member does not reach this node at the address that it advertises, or else nil. Once the
// address has worked, lost responses are a fault of the network, and no reason to advertise another one.
func (ms *membership) ownAddressProblem() error {
	if ms.contacts.ownAddressWorks.Load() {
		return nil
	}
	var first string // By name, so that the message stays the same.
	for name, m := range ms.catalog.members {
		isUnheard := m.Alive && ms.contacts.with(m.Addr.Addr()).lostResponses >= minLostResponses
		if isUnheard && (first == "" || name < first) {
			first = name
		}
	}
	if first == "" {
		return nil
	}
	host, _, _ := cutName(first)
	message := fmt.Sprintf("this host advertises the gossip address %s, but the responses of member %s do not arrive there",
		ms.catalog.ownAddr, host)
	if len(ms.catalog.own.announcements) > 0 {
		message += ", so edges may not reach its endpoints either"
	}
	const remedy = "set gossip.advertise to the address at which the other members reach this host, such as that of its NAT, " +
		"and open or forward the gossip port for TCP and UDP"
	return problem.New(problem.MemberUnreachable, "gossip advertise", message).WithRemedy(remedy)
}
