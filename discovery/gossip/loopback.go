package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/hostaddr"
	"github.com/mqedge/mqedge/internal/problem"
)

// A loopback address means something else on each host. Once a node has had contact with another host, a new member with such an address
// is therefore foreign until it responds there. A probe names its recipient, so another member at the same address does not respond to it.

const (
	// locateInterval is the pause before live foreign members are probed again.
	locateInterval = time.Second
	// locateProbes is how many probes in a row a member must respond to. One is no proof: the responses to a foreign member's own probes
	// end up on this host's loopback, about one a second, and memberlist tells responses apart only by a counter.
	locateProbes = 5
)

// LoopbackRemedy says what to do on a host whose members advertise a loopback address to other hosts.
const LoopbackRemedy = "set gossip.advertise to the address at which other hosts reach it, in the file of each edge and agent, and reload them"

// noteJoin records that a member is alive, and has it probed if it may be on another host's loopback. n.mu is held.
func (n *Node) noteJoin(name string, addr netip.AddrPort, now time.Time) {
	isNew := n.catalog.members[name] == nil
	if isNew && addr.Addr().IsLoopback() && n.contacts.otherHosts.Load() {
		n.catalog.addMember(name).Foreign = true
	}
	n.catalog.memberJoined(name, addr, now)
	if n.catalog.members[name].Foreign {
		signal(n.foreignJoined)
	}
}

// locate probes the live foreign members on this host's loopback, until ctx ends.
func (n *Node) locate(ctx context.Context) {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.foreignJoined:
		case <-again:
		}
		var probes sync.WaitGroup
		for name, addr := range n.foreignMembers() {
			probes.Go(func() { n.probeForeign(name, addr) })
			again = time.After(locateInterval)
		}
		probes.Wait()
	}
}

// foreignMembers returns the addresses of the live foreign members, by name.
func (n *Node) foreignMembers() map[string]netip.AddrPort {
	n.mu.Lock()
	defer n.mu.Unlock()
	foreign := make(map[string]netip.AddrPort)
	for name, m := range n.catalog.members {
		if m.Alive && m.Foreign && m.Addr != n.catalog.ownAddr {
			foreign[name] = m.Addr
		}
	}
	return foreign
}

// probeForeign records that a member is on this host if it responds.
func (n *Node) probeForeign(name string, addr netip.AddrPort) {
	for range locateProbes {
		if _, err := n.list.Ping(name, net.UDPAddrFromAddrPort(addr)); err != nil {
			return
		}
	}
	n.changed(name, func(now time.Time) {
		if n.catalog.alive(name) {
			n.catalog.members[name].Foreign = false
			n.catalog.memberJoined(name, addr, now)
		}
	})
}

// ownLoopbackProblem returns a problem if this node advertises a loopback address in a cluster with other hosts, or else nil.
func (n *Node) ownLoopbackProblem() error {
	advertised := n.Addr()
	if !advertised.Addr().IsLoopback() || !n.contacts.otherHosts.Load() {
		return nil
	}
	own := n.o.ownAddresses()
	if own == nil {
		return nil
	}
	for _, ip := range n.peerAddresses() {
		if !hostaddr.IsOwn(ip, own) {
			message := fmt.Sprintf("this host advertises the loopback address %s, which the gossip member at %s cannot reach", advertised, ip)
			return problem.New(problem.MemberUnreachable, "gossip advertise", message).WithRemedy("on this host, " + LoopbackRemedy)
		}
	}
	return nil
}

// peerAddresses returns the IP addresses in gossip.join, followed by those of the members that have not left.
func (n *Node) peerAddresses() (ips []netip.Addr) {
	for _, join := range n.o.Join {
		if addr, err := netip.ParseAddrPort(join); err == nil && !addr.Addr().IsUnspecified() {
			ips = append(ips, addr.Addr().Unmap())
		}
	}
	for _, m := range n.Members() {
		if !m.Left {
			ips = append(ips, m.Addr.Addr())
		}
	}
	return ips
}

// hasLeftLoopback reports whether e is a loopback endpoint of a dead member, whose host now announces the same port at another address.
// That is the result of setting gossip.advertise. The old address still works, so it would never expire. It stays in use if the new one is
// down, because the server may listen only on loopback.
func (e mergedEndpoint) hasLeftLoopback(all map[netip.AddrPort]mergedEndpoint) bool {
	if e.State != Suspected || !e.addr.Addr().IsLoopback() {
		return false
	}
	for addr, other := range all {
		isSameServer := other.Host == e.Host && addr.Port() == e.addr.Port()
		isUsable := other.State == Present && other.Health != Down
		if isSameServer && isUsable && !addr.Addr().IsLoopback() {
			return true
		}
	}
	return false
}
