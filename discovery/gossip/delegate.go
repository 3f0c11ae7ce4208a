package gossip

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

var errRefused = errors.New("refused")

// delegate receives the callbacks of memberlist, which may hold its own locks. So nothing here calls memberlist or blocks.
type delegate struct{ node *Node }

// NodeMeta returns nothing: a member's announcements are too large for memberlist's metadata.
func (d delegate) NodeMeta(int) []byte { return nil }

func (d delegate) NotifyMsg(b []byte) {
	n := d.node
	message, err := decode(b)
	if err != nil {
		n.refusals.add(refusedMalformed, fmt.Sprintf("a message of %d bytes", len(b)))
		return
	}
	n.whileRunning(func(now time.Time) {
		switch m := message.(type) {
		case delta:
			n.spreader.receiveDelta(m, b, now)
		case []wireSet:
			n.spreader.receiveSets(m, now)
		case []wireRecord:
			const isStartupExchange = false
			n.replica.receive(m, isStartupExchange, now)
		case direct:
			n.inbox.add(m)
		case request:
			n.fetcher.answer(m)
		default:
			n.refusals.add(refusedMalformed, "a state message outside a state exchange")
		}
	})
}

func (d delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.node.outbox.broadcasts.GetBroadcasts(overhead, limit)
}

func (d delegate) LocalState(join bool) []byte {
	n, now := d.node, time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.catalog.stateToSend(join, now)
	s.records = n.replica.wireRecords(now)
	return encodeState(s)
}

func (d delegate) MergeRemoteState(b []byte, _ bool) {
	n := d.node
	message, err := decode(b)
	s, ok := message.(state)
	if err != nil || !ok {
		n.refusals.add(refusedMalformed, fmt.Sprintf("a state message of %d bytes", len(b)))
		return
	}
	n.whileRunning(func(now time.Time) {
		news := n.spreader.receiveSets(s.sets, now)
		for _, g := range s.digests {
			n.fetcher.receiveDigest(g.origin, g.seq, now)
		}
		starting := now.Sub(n.started) < startupTime
		n.replica.receive(s.records, starting, now)
		n.membership.noteStops(now)
		n.spreader.relaySets(news, starting)
	})
}

// NotifyAlive decides who may be a member.
func (d delegate) NotifyAlive(node *memberlist.Node) error {
	n := d.node
	if node.Name == n.name {
		return nil
	}
	addr := addrOf(node)
	if !isName(node.Name) {
		n.refusals.add(refusedMalformed, fmt.Sprintf("a member named %.40q", node.Name))
		return errRefused
	}
	if node.DMin > messageFormat || node.DMax < messageFormat {
		n.refusals.addOnce(refusedProtocol, "the member "+node.Name+" at "+addr.String())
		return errRefused
	}
	if reason := n.catalog.allow.memberRefusal(addr.Addr()); reason != "" || addr.Port() == 0 {
		n.refusals.addOnce(refusedAddress, "the member "+node.Name+" at "+addr.String())
		return errRefused
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.catalog.aliveCount >= maxMembers && !n.catalog.alive(node.Name) {
		n.refusals.addOnce(refusedTooMany, "the member "+node.Name+" at "+addr.String())
		return errRefused
	}
	return nil
}

func (d delegate) NotifyJoin(node *memberlist.Node) {
	if n := d.node; node.Name != n.name {
		n.whileRunning(func(now time.Time) { n.membership.noteJoin(node.Name, addrOf(node), now) })
	}
}

func (d delegate) NotifyLeave(node *memberlist.Node) {
	if n := d.node; node.Name != n.name {
		n.whileRunning(func(now time.Time) { n.membership.noteGone(node.Name, addrOf(node), now) })
	}
}

// whileRunning calls f with the lock held, unless the node has ended.
func (n *Node) whileRunning(f func(now time.Time)) {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.ended {
		f(now)
	}
}

func (d delegate) NotifyUpdate(node *memberlist.Node) {}

// AckPayload adds nothing to the response to a probe.
func (d delegate) AckPayload() []byte { return nil }

// NotifyPingComplete is called when a member has responded to a probe over UDP, from whichever of its addresses.
func (d delegate) NotifyPingComplete(node *memberlist.Node, _ time.Duration, _ []byte) {
	d.node.contacts.received(addrOf(node).Addr())
	d.node.contacts.ownAddressWorks.Store(true)
	d.node.forgotten.unforget(node.Name, addrOf(node), time.Now())
}

// addrOf copies the address, since memberlist goes on changing the node.
func addrOf(node *memberlist.Node) netip.AddrPort {
	ip, _ := netip.AddrFromSlice(node.Addr)
	return netip.AddrPortFrom(ip.Unmap(), node.Port)
}
