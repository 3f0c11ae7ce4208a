package gossip

import "net/netip"

// Announcers returns the IP addresses of the members that announce each endpoint, for any service, by the endpoint's address. A dead
// member counts for as long as its announcements are remembered. A Foreign member is skipped, because it advertises the
// loopback address of another host.
func (n *Node) Announcers() map[string][]netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	announcers := make(map[string][]netip.Addr)
	add := func(s *set, member netip.AddrPort) {
		for key := range s.announcements {
			endpoint := key.addr.String()
			announcers[endpoint] = append(announcers[endpoint], member.Addr())
		}
	}
	add(&n.catalog.own.set, n.catalog.ownAddr)
	for name, s := range n.catalog.sets {
		if member := n.catalog.members[name]; member != nil && !member.Foreign {
			add(s, member.Addr)
		}
	}
	return announcers
}
