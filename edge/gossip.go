package edge

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/peers"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
)

const (
	gossipLeaveTimeout = 6 * time.Second // a little more than the node's own
	listenTimeout      = 5 * time.Second // names may have to be resolved first
	joinTimeout        = 2 * time.Second
	probeTimeout       = 2 * time.Second // for upstreams without health.active
)

// The components of gossip.
const (
	gossipShare    = "gossip.share"
	gossipAnnounce = "gossip.announce"
	gossipNode     = "gossip"
)

// member is this process as a member of gossip.
type member struct {
	config    *configs.Gossip
	node      *gossip.Node
	announcer *announce.Announcer
}

// nodeSettings decide whether a node is replaced.
type nodeSettings struct {
	configs.Gossip
	observes bool // Another process still has the port.
}

// useGossip adds the member, if one is configured, and the state that it shares with other edges.
func (p *planner) useGossip() (err error) {
	inForce := p.g.inForce
	_, err = component.Use(p.plan, component.Spec[*peers.State]{
		Name: gossipShare, Settings: inForce, // it runs anew for each generation
		Stateless: "it only runs the state shared with peers, which is a resident",
		Open:      func(*peers.State) (*peers.State, error) { return p.peers, nil },
		// The first records arrive before the generation is in force, and the certificates decide which of them are kept.
		Configure: func(s *peers.State) { s.Serve(slices.Collect(maps.Values(p.g.automatic))) },
		Run: func(ctx context.Context, s *peers.State) {
			select {
			case <-inForce:
				s.Run(ctx)
			case <-ctx.Done():
			}
		},
	})
	if err != nil {
		return err
	}
	if c := p.g.config.Gossip; c == nil {
		p.plan.Then(func() { p.peers.Join(peers.Member{}) })
	} else if p.g.gossip, err = p.useMember(c); err != nil {
		return err
	}
	upgraded := p.plan.Inherited() != nil
	p.plan.Then(func() {
		if m := p.g.gossip; m != nil && p.first() && !upgraded { // after an upgrade the process knows the drains already
			m.waitForOthers()
		}
		p.peers.Configure(peersConfig(p.g))
	})
	return nil
}

func (p *planner) useMember(c *configs.Gossip) (*member, error) {
	m := &member{config: c}
	var announced announce.Config
	var before announce.Handover
	var err error
	m.announcer, err = component.Use(p.plan, component.Spec[*announce.Announcer]{
		Name:  gossipAnnounce,
		State: component.Carry(&before, (*announce.Announcer).Handover, "gossip"),
		Open: func(*announce.Announcer) (*announce.Announcer, error) {
			return announce.New(announce.Options{Log: p.log, ClientID: p.probeName + "/announced", Before: before}), nil
		},
		Configure: func(a *announce.Announcer) { a.Configure(announced) },
		Run:       func(ctx context.Context, a *announce.Announcer) { a.Run(ctx) },
	})
	if err != nil {
		return nil, err
	}
	if m.node, err = p.useNode(c); err != nil {
		return nil, err
	}
	announced, err = p.announcements(c, m.node)
	return m, err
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
	})
	if err != nil {
		before.Close()
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), listenTimeout)
	defer cancel()
	if err := node.Listen(ctx); err != nil {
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

// waitForOthers waits for what other members know, such as drains, before the first client is served. They may be down, so it
// does not wait for long.
func (m *member) waitForOthers() {
	if len(m.config.Join) == 0 && !m.node.Observes() {
		return
	}
	select {
	case <-m.node.Joined():
	case <-time.After(joinTimeout):
	}
}

// stopGossip frees the address without leaving the cluster.
func stopGossip(components *component.Set) { components.Stop(gossipShare, gossipAnnounce, gossipNode) }

// announcements returns what to announce through node.
func (p *planner) announcements(c *configs.Gossip, node *gossip.Node) (announce.Config, error) {
	a := announce.Config{Node: node, Defaults: announcedEndpoint(configs.DefaultAnnouncement())}
	for _, one := range c.Announce {
		a.Endpoints = append(a.Endpoints, announcedEndpoint(one))
	}
	if err := a.Validate(); err != nil || c.Docker == nil {
		return a, err
	}
	type settings struct {
		configs.Docker
		member string // its address is that of containers on the host's network
	}
	var err error
	a.Docker, err = component.Use(p.plan, component.Spec[*docker.Agent]{
		Name: "gossip.docker", Settings: settings{*c.Docker, node.Name()},
		Stateless: "the announcer passes on the containers",
		Open: func(*docker.Agent) (*docker.Agent, error) {
			host, _ := netip.ParseAddr(c.Docker.Host) // if it is empty, the address of the node is used
			return docker.New(docker.Options{
				Socket: c.Docker.Socket, Host: host, Log: p.log,
				Own: func() netip.Addr { return node.Addr().Addr() },
			})
		},
	})
	return a, err
}

func announcedEndpoint(c configs.Announcement) announce.Endpoint {
	ep := announce.Endpoint{
		Announcement: gossip.Announcement{Service: c.Service, Addr: c.Address, Weight: uint32(c.Weight), Tags: c.Tags},
		Check: announce.Check{
			Type: c.Check.Type, Path: c.Check.Path, Username: c.Check.Username, Password: c.Check.Password, Authorization: c.Check.Authorization,
			Interval: c.Check.Interval, Timeout: c.Check.Timeout, Rise: c.Check.Rise, Fall: c.Check.Fall,
		},
	}
	for fact, value := range map[string]string{announce.FactSendProxy: c.SendProxy, announce.FactName: c.Name, announce.FactNode: c.Node} {
		if value == "" {
			continue
		}
		if ep.Facts == nil {
			ep.Facts = make(map[string]string)
		}
		ep.Facts[fact] = value
	}
	if c.Check.Port != 0 {
		host, _, _ := net.SplitHostPort(c.Address) // empty: this host
		ep.Check.Addr = net.JoinHostPort(host, strconv.Itoa(c.Check.Port))
	}
	return ep
}

func peersConfig(g *generation) peers.Config {
	c := peers.Config{Upstreams: make(map[string]peers.Upstream)}
	for name, up := range g.upstreams {
		c.Upstreams[name] = peers.Upstream{Pool: up.pool, Probe: up.prober(g.config.Upstreams[name].Health.Active.Timeout)}
	}
	for _, l := range g.config.Listeners {
		c.Tickets = c.Tickets || l.TLS != nil && l.TLS.TicketKeysFile == ""
	}
	return c
}

// prober checks endpoints as health.active does, or else as after failed connections.
func (up *upstream) prober(timeout time.Duration) func(ctx context.Context, addr string) error {
	prober := balancer.Prober(up.check)
	if up.check == nil {
		prober, timeout = up.verifier, probeTimeout
	}
	return func(ctx context.Context, addr string) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return prober.Probe(ctx, addr)
	}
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
