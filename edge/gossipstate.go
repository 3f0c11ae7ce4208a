package edge

import (
	"encoding/json"
	"fmt"
	"net"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/handover"
	"github.com/mqedge/mqedge/edge/sockets"
)

// nodeState declares the state of the gossip node at bind: its sockets, and what it knows, which is restored into known.
func nodeState(known *json.RawMessage, bind string) component.State[*gossip.Node] {
	return component.State[*gossip.Node]{
		Save: func(n *gossip.Node, h *handover.State) error {
			tcp, udp := n.Sockets()
			if tcp == nil {
				return nil // The node has not started yet.
			}
			if err := sockets.Pass(h, sockets.GossipStreams, bind, tcp); err != nil {
				return err
			}
			if err := sockets.Pass(h, sockets.GossipPackets, bind, udp); err != nil {
				return err
			}
			state, err := n.Known()
			if err != nil {
				return err
			}
			return h.Put(json.RawMessage(state), "gossip", "known")
		},
		Restore: func(h *handover.State) error {
			_, err := h.Get(known, "gossip", "known")
			return err
		},
	}
}

// inheritedNode returns the gossip node of the previous process, with its sockets if it had the address bind.
func inheritedNode(inherited *sockets.Set, bind string, known []byte) (gossip.Predecessor, error) {
	p := gossip.Predecessor{Known: known}
	streams, packets := inherited.File(sockets.GossipStreams, bind), inherited.File(sockets.GossipPackets, bind)
	if streams == nil || packets == nil {
		return p, nil
	}
	l, err := net.FileListener(streams)
	if err != nil {
		return p, fmt.Errorf("gossip.bind: cannot use the socket of the previous process: %w", err)
	}
	c, err := net.FilePacketConn(packets)
	if err != nil {
		l.Close()
		return p, fmt.Errorf("gossip.bind: cannot use the socket of the previous process: %w", err)
	}
	p.Streams, p.Packets = l.(*net.TCPListener), c.(*net.UDPConn)
	return p, nil
}
