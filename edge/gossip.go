package edge

import (
	"context"
	"encoding/json"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/cluster"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/sockets"
)

const (
	gossipLeaveTimeout = 6 * time.Second // a little more than the node's own
	listenTimeout      = 5 * time.Second // names may have to be resolved first
	listenAgain        = 2 * time.Second
	joinTimeout        = 2 * time.Second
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

// useGossip adds the member, if one is configured, and the state that it shares with other edges.
func (e *Edge) useGossip(plan *component.Plan, g *generation, first bool) (err error) {
	_, err = component.Use(plan, component.Spec[*cluster.State]{
		Name: gossipShare, Settings: g.inForce, // it runs anew for each generation
		Stateless: "it only runs the cluster state, which is a resident",
		Open:      func(*cluster.State) (*cluster.State, error) { return e.cluster, nil },
		// The first records arrive before the generation is in force, and the certificates decide which of them are kept.
		Configure: func(s *cluster.State) { s.Serve(slices.Collect(maps.Values(g.automatic))) },
		Run: func(ctx context.Context, s *cluster.State) {
			select {
			case <-g.inForce:
				s.Run(ctx)
			case <-ctx.Done():
			}
		},
	})
	if err != nil {
		return err
	}
	if c := g.config.Gossip; c == nil || g.awaits(sockets.GossipStreams, "") {
		plan.Then(func() { e.cluster.Join(cluster.Member{}) })
	} else if g.gossip, err = e.useMember(plan, c); err != nil {
		return err
	}
	upgraded := plan.Inherited() != nil
	plan.Then(func() {
		if m := g.gossip; m != nil && first && len(m.config.Join) > 0 && !upgraded { // after an upgrade the process knows the drains already
			m.waitForOthers()
		}
		e.cluster.Configure(clusterConfig(g))
	})
	return nil
}

func (e *Edge) useMember(plan *component.Plan, c *configs.Gossip) (*member, error) {
	m := &member{config: c}
	var announced announce.Config
	var before announce.Handover
	var err error
	m.announcer, err = component.Use(plan, component.Spec[*announce.Announcer]{
		Name:  gossipAnnounce,
		State: component.Carry(&before, (*announce.Announcer).Handover, "gossip"),
		Open: func(*announce.Announcer) (*announce.Announcer, error) {
			return announce.New(announce.Options{Log: e.log, ClientID: e.probeName + "/announced", Before: before}), nil
		},
		Configure: func(a *announce.Announcer) { a.Configure(announced) },
		Run:       func(ctx context.Context, a *announce.Announcer) { a.Run(ctx) },
	})
	if err != nil {
		return nil, err
	}
	if m.node, err = e.useNode(plan, c); err != nil {
		return nil, err
	}
	announced, err = e.announcements(plan, c, m.node)
	return m, err
}

// useNode adds the node. One that is replaced does not leave the cluster: the new one announces the same endpoints, and they must stay in use in between.
func (e *Edge) useNode(plan *component.Plan, c *configs.Gossip) (*gossip.Node, error) {
	settings := *c
	settings.Announce, settings.Share, settings.Docker = nil, nil, nil // they change while it runs
	runs := true
	var known json.RawMessage
	return component.Use(plan, component.Spec[*gossip.Node]{
		Name: gossipNode, Settings: settings,
		State: nodeState(&known, c.Bind),
		Open: func(replaced *gossip.Node) (*gossip.Node, error) {
			runs = false
			return e.openNode(c, replaced, known)
		},
		Configure: func(n *gossip.Node) {
			if runs {
				if err := n.Reload(); err != nil {
					e.log.Error("cannot reload the gossip keys; the previous keys stay in use", "error", err)
				}
			}
			e.cluster.Join(cluster.Member{Node: n, Share: c.Share})
			e.useLabel(c.Label)
			e.records.SetOwner(n.Name())
			n.Restore() // Clients are served before the node runs, so its records are needed now.
		},
		Run:   e.runNode,
		Close: (*gossip.Node).Close,
		Leave: func(ctx context.Context, n *gossip.Node) { n.Leave(ctx) },
	})
}

// openNode returns a node with open sockets, unless it takes those of the replaced one.
func (e *Edge) openNode(c *configs.Gossip, replaced *gossip.Node, known []byte) (*gossip.Node, error) {
	var before gossip.Predecessor
	if known != nil {
		var err error
		if before, err = inheritedNode(&e.inheritedSockets, c.Bind, known); err != nil {
			return nil, err
		}
	}
	node, err := gossip.New(gossip.Options{
		Predecessor: before,
		Name:        c.Name, Bind: c.Bind, Advertise: c.Advertise, Join: c.Join, KeyFile: c.KeyFile, Label: c.Label,
		Allow: c.Allow, StateFile: c.StateFile, Records: e.records, Admit: e.cluster.Admit, Receive: e.receive, Log: e.log,
	})
	if err != nil {
		return nil, err
	}
	if replaced != nil && e.current.Load().config.Gossip.Bind == c.Bind {
		return node, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), listenTimeout)
	defer cancel()
	if err := node.Listen(ctx); err != nil {
		return nil, err
	}
	return node, nil
}

// receive passes a direct message of another member to its owner.
func (e *Edge) receive(from string, message []byte) {
	if !e.cluster.Receive(from, message) {
		e.maintenance.Receive(from, message, time.Now())
	}
}

// runNode runs a node until ctx ends. Its address can only be in use if it was taken over from another node.
func (e *Edge) runNode(ctx context.Context, node *gossip.Node) {
	e.upgrades.AwaitRelease(ctx)
	for {
		if ctx.Err() != nil {
			return
		}
		err := node.Listen(ctx)
		if err == nil {
			break
		}
		e.log.Error("cannot listen on the gossip address; retrying", "error", err)
		wait(ctx, listenAgain)
	}
	if err := node.Run(ctx); err != nil && ctx.Err() == nil {
		e.log.Error("gossip stopped", "error", err)
	}
}

// waitForOthers waits for what other members know, such as drains, before the first client is served. They may be down, so it
// does not wait for long.
func (m *member) waitForOthers() {
	select {
	case <-m.node.Joined():
	case <-time.After(joinTimeout):
	}
}

// stopGossip frees the address without leaving the cluster.
func (e *Edge) stopGossip() { e.components.Stop(gossipShare, gossipAnnounce, gossipNode) }

// announcements returns what to announce through node.
func (e *Edge) announcements(plan *component.Plan, c *configs.Gossip, node *gossip.Node) (announce.Config, error) {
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
	a.Docker, err = component.Use(plan, component.Spec[*docker.Agent]{
		Name: "gossip.docker", Settings: settings{*c.Docker, node.Name()},
		Stateless: "the announcer passes on the containers",
		Open: func(*docker.Agent) (*docker.Agent, error) {
			host, _ := netip.ParseAddr(c.Docker.Host) // if it is empty, the address of the node is used
			return docker.New(docker.Options{
				Socket: c.Docker.Socket, Host: host, Log: e.log,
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
	for fact, value := range map[string]string{announce.FactSendProxy: c.SendProxy, announce.FactName: c.Name} {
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
