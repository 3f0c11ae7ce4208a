package gossip

import (
	"encoding/json"
	"net"
	"net/netip"
	"time"
)

// Predecessor is the node that this one replaces in an upgrade or a reload: it has the same address and a new name. The other node must
// have ended without Leave before Run begins, or both would receive each other's messages. Listen may be called before.
type Predecessor struct {
	Streams *net.TCPListener // its sockets, used instead of Options.Bind; both or none are set
	Packets *net.UDPConn
	Known   []byte // Its handover state, from [Node.Known], or nil.
}

// Close closes the sockets, if there are any. It is for a caller that cannot make the node which would own them.
func (p Predecessor) Close() {
	if p.Streams != nil {
		sockets{streams: p.Streams, packets: p.Packets}.close()
	}
}

// Sockets returns the sockets, to pass them to the next node; nil before Listen. The node still owns them.
func (n *Node) Sockets() (streams *net.TCPListener, packets *net.UDPConn) {
	n.listening.Lock()
	defer n.listening.Unlock()
	if n.transport == nil {
		return nil, nil
	}
	tcp, ok := n.transport.streams.(*net.TCPListener)
	udp, ok2 := n.transport.packets.(*net.UDPConn)
	if !ok || !ok2 {
		return nil, nil
	}
	return tcp, udp
}

// Known returns the handover state: what the state file would hold now, plus the shared records. They include secrets, so give it
// only to this node's successor.
func (n *Node) Known() ([]byte, error) {
	n.mu.Lock()
	saved := n.snapshots.takeWithRecords(time.Now())
	n.mu.Unlock()
	return json.Marshal(saved)
}

// CatchUp adds what the predecessor has learned since it gave [Predecessor].Known. latest is a later result of its [Node.Known]. Call
// CatchUp right before Run. After an error nothing has changed.
func (n *Node) CatchUp(latest []byte) error {
	saved, err := parseState(latest)
	if err != nil {
		return err
	}
	n.Restore()
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	// The views must have seen the earlier sets. Otherwise they could not list an endpoint that was withdrawn meanwhile as Left.
	n.snapshots.restoreSets(now)
	n.views.refresh(now)
	n.snapshots.dropSetsExcept(saved.Sets)
	n.snapshots.restore(saved, now)
	n.snapshots.restoreSets(now)
	n.views.refresh(now)
	return nil
}

// inherit returns the inherited sockets instead of opening new ones.
func (p *Predecessor) inherit(netip.AddrPort) (sockets, error) {
	_ = p.Packets.SetReadBuffer(receiveBuffer)
	return sockets{p.Streams, p.Packets, dialTCP}, nil
}
