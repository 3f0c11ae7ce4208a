package edge

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/peers"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
)

// listenTimeout limits the opening of a node, for which names may have to be resolved.
const listenTimeout = 5 * time.Second

// nodeSettings decide whether a node is replaced.
type nodeSettings struct {
	configs.Gossip
	observes bool // Another process still has the port.
}

// useNode adds the node. One that is replaced does not leave the cluster: the new one announces the same endpoints, and they must stay in use in between.
func (p *planner) useNode(c *configs.Gossip) (*gossip.Node, error) {
	settings := nodeSettings{*c, p.g.awaitsGossip()}
	settings.Announce, settings.Share, settings.Docker = nil, nil, nil // they change while it runs
	runs := true
	var known json.RawMessage
	return component.Use(p.plan, component.Spec[*gossip.Node]{
		Name: gossipNode, Settings: settings,
		State: nodeState(&known, c.Bind),
		Open: func(replaced *gossip.Node) (*gossip.Node, error) {
			runs = false
			return p.openNode(c, replaced, known)
		},
		Configure: func(n *gossip.Node) {
			if runs {
				if err := n.Reload(); err != nil {
					p.log.Error("cannot reload the gossip keys; the previous keys stay in use", "error", err)
				}
			}
			p.peers.Join(peers.Member{Node: n, Share: c.Share})
			useLabel(p.records, c.Label, p.log)
			p.records.SetOwner(n.Name())
			n.Restore() // Clients are served before the node runs, so its records are needed now.
		},
		Run:   p.runNode,
		Close: (*gossip.Node).Close,
		Leave: func(ctx context.Context, n *gossip.Node) { n.Leave(ctx) },
	})
}

// openNode returns a node that has its sockets and knows its own address, so that nothing can fail after the commit.
func (p *planner) openNode(c *configs.Gossip, replaced *gossip.Node, known []byte) (*gossip.Node, error) {
	before, err := p.predecessorOfNode(c.Bind, replaced, known)
	if err != nil {
		return nil, err
	}
	node, err := gossip.New(gossip.Options{
		Predecessor: before, Observe: p.g.awaitsGossip(),
		Name: c.Name, Bind: c.Bind, Advertise: c.Advertise, Join: c.Join, KeyFile: c.KeyFile, Label: c.Label,
		Allow: c.Allow, StateFile: c.StateFile, Records: p.records, Admit: p.peers.Admit, Receive: p.receive, Log: p.log,
		MemberGone: p.maintenance.Wake, // The member may have been the last edge that used a share.
	})
	if err != nil {
		before.Close()
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), listenTimeout)
	defer cancel()
	if err := node.Listen(ctx); err != nil {
		if conflict := p.ownAddressConflict(c.Bind, viaOtherPort, err); conflict != nil {
			return nil, fmt.Errorf("gossip.bind: %w", conflict)
		}
		return nil, err
	}
	return node, nil
}

// predecessorOfNode returns what a node at bind takes over from that of the previous process, or from the one that it replaces.
func (p *planner) predecessorOfNode(bind string, replaced *gossip.Node, known []byte) (before gossip.Predecessor, err error) {
	switch {
	case known != nil:
		before, err = nodeSockets(p.inheritedSockets.File(sockets.GossipStreams, bind), p.inheritedSockets.File(sockets.GossipPackets, bind))
		before.Known = known
	case replaced == nil:
	case replaced.Observes():
		before.Known, err = replaced.Known() // With its members, even a node without gossip.join finds the others at once.
	case p.old.config.Gossip.Bind == bind:
		before, err = duplicateNodeSockets(replaced)
	}
	if err != nil {
		return before, fmt.Errorf("gossip.bind %s: cannot take over from the previous member: %w", bind, err)
	}
	return before, nil
}

// nodeState declares the state of the gossip node at bind: its sockets, and what it knows, which is restored into known.
func nodeState(known *json.RawMessage, bind string) component.State[*gossip.Node] {
	return component.State[*gossip.Node]{
		Save: func(n *gossip.Node, h *handover.State) error {
			tcp, udp := n.Sockets()
			if tcp == nil {
				return nil // The node only observes.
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

// duplicateNodeSockets returns copies of the sockets of a node, which goes on using its own.
func duplicateNodeSockets(n *gossip.Node) (gossip.Predecessor, error) {
	tcp, udp := n.Sockets()
	streams, err := upgrade.Duplicate(tcp)
	if err != nil {
		return gossip.Predecessor{}, err
	}
	defer streams.Close()
	packets, err := upgrade.Duplicate(udp)
	if err != nil {
		return gossip.Predecessor{}, err
	}
	defer packets.Close()
	return nodeSockets(streams, packets)
}

// nodeSockets returns copies of the sockets in these files, or none if a file is nil.
func nodeSockets(streams, packets *os.File) (gossip.Predecessor, error) {
	if streams == nil || packets == nil {
		return gossip.Predecessor{}, nil
	}
	l, err := net.FileListener(streams)
	if err != nil {
		return gossip.Predecessor{}, err
	}
	c, err := net.FilePacketConn(packets)
	if err != nil {
		l.Close()
		return gossip.Predecessor{}, err
	}
	return gossip.Predecessor{Streams: l.(*net.TCPListener), Packets: c.(*net.UDPConn)}, nil
}
