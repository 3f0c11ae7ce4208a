package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/hostaddr"
	"github.com/mqedge/mqedge/internal/problem"
)

// A misconfigured gossip member on another host may advertise a loopback address. Such a member is called foreign. Its loopback endpoints
// are refused, because they would lead to this host instead of its own.
//
// Once this node (the local member) has had contact with another host, it presumes every new member with a loopback address to be foreign,
// until the member responds to probes on this host's loopback. A probe names its recipient, so no other member at that address responds.

const (
	// locateInterval is the pause before live foreign members are probed again.
	locateInterval = time.Second
	// locateProbes is how many probes in a row a member must respond to. A single response may be a stray one: responses to a foreign
	// member's own probes end up on this host's loopback, about one a second, and memberlist matches them to probes only by a counter.
	locateProbes = 5
)

// LoopbackRemedy says what to do on a host whose members advertise a loopback address to other hosts.
const LoopbackRemedy = "set gossip.advertise to the address at which other hosts reach it, in the file of each edge and agent, and reload them"

// locateForeign probes the live foreign members on this host's loopback, until ctx ends.
func (n *Node) locateForeign(ctx context.Context) {
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.membership.foreignJoined:
		case <-again:
		}
		n.mu.Lock()
		foreign := n.membership.foreignMembers()
		n.mu.Unlock()
		var probes sync.WaitGroup
		for name, addr := range foreign {
			probes.Go(func() {
				if respondsAt(n.list, name, addr) {
					n.whileRunning(func(now time.Time) { n.membership.noteLocal(name, addr, now) })
				}
			})
			again = time.After(locateInterval)
		}
		probes.Wait()
	}
}

// foreignMembers returns the addresses of the live foreign members, by name.
func (ms *membership) foreignMembers() map[string]netip.AddrPort {
	foreign := make(map[string]netip.AddrPort)
	for name, m := range ms.catalog.members {
		if m.Alive && m.Foreign && m.Addr != ms.catalog.ownAddr {
			foreign[name] = m.Addr
		}
	}
	return foreign
}

// respondsAt reports whether a member responds to locateProbes probes in a row at an address.
func respondsAt(list *memberlist.Memberlist, name string, addr netip.AddrPort) bool {
	for range locateProbes {
		if _, err := list.Ping(name, net.UDPAddrFromAddrPort(addr)); err != nil {
			return false
		}
	}
	return true
}

// ownLoopbackProblem is for a node that advertises a loopback address. It returns a problem if a peer is on another host, or else nil.
func (o Options) ownLoopbackProblem(advertised netip.AddrPort, members []Member) error {
	own := o.ownAddresses()
	if own == nil {
		return nil
	}
	for _, ip := range o.peerAddresses(members) {
		if !hostaddr.IsOwn(ip, own) {
			message := fmt.Sprintf("this host advertises the loopback address %s, which the gossip member at %s cannot reach", advertised, ip)
			return problem.New(problem.MemberUnreachable, "gossip advertise", message).WithRemedy("on this host, " + LoopbackRemedy)
		}
	}
	return nil
}

// peerAddresses returns the IP addresses in gossip.join, followed by those of the members that have not left.
func (o Options) peerAddresses(members []Member) (ips []netip.Addr) {
	for _, join := range o.Join {
		if addr, err := netip.ParseAddrPort(join); err == nil && !addr.Addr().IsUnspecified() {
			ips = append(ips, addr.Addr().Unmap())
		}
	}
	for _, m := range members {
		if !m.Left {
			ips = append(ips, m.Addr.Addr())
		}
	}
	return ips
}

// movedOffLoopback reports whether e is a loopback endpoint of a dead member whose host now announces the same port at another address, as
// after an operator has set gossip.advertise. The caller then drops e, which still works and so would never expire. The result is false
// while the new address is down, because the server may listen only on loopback.
func (e mergedEndpoint) movedOffLoopback(all map[netip.AddrPort]mergedEndpoint) bool {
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
