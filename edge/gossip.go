package edge

import (
	"context"
	"maps"
	"net"
	"net/netip"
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
)

const (
	gossipLeaveTimeout = 6 * time.Second // A little more than the timeout of [gossip.Node.Leave] and [gossip.Node.Stop].
	joinTimeout        = 2 * time.Second
	probeTimeout       = 2 * time.Second // For upstreams without health.active.
)

// The components of gossip.
const (
	gossipShare    = "gossip.share"
	gossipAnnounce = "gossip.announce"
	gossipNode     = "gossip"
)

// member is this process as a member of gossip. In this file, a node is a [gossip.Node], not an EMQX node.
type member struct {
	config    *configs.Gossip
	node      *gossip.Node
	announcer *announce.Announcer
}

// useGossip adds the member, if one is configured, and the state that it shares with other edges.
//
// [component.Use] calls Open at once if the component is new or its Settings have changed. Configure, Run and the steps of plan.Then
// follow later, when the whole configuration is committed.
func (p *planner) useGossip() (err error) {
	committed := p.g.committed
	// p.peers is a resident: it lives as long as the process.
	_, err = component.Use(p.plan, component.Spec[*peers.State]{
		Name: gossipShare, Settings: committed, // This channel differs in every reload, which forces a restart.
		Stateless: "it only runs the state shared with peers, which is a resident",
		Open:      func(*peers.State) (*peers.State, error) { return p.peers, nil },
		// Serve registers this edge's ACME certificates. Other members may send theirs before Run begins, and unregistered ones are dropped.
		Configure: func(s *peers.State) { s.Serve(slices.Collect(maps.Values(p.g.acmeCerts))) },
		Run: func(ctx context.Context, s *peers.State) {
			select {
			case <-committed:
				s.Run(ctx)
			case <-ctx.Done():
			}
		},
	})
	if err != nil {
		return err
	}
	if c := p.g.config.Gossip; c == nil {
		p.plan.Then(func() { p.peers.Join(peers.Member{}) }) // The zero value ends any membership.
	} else if p.g.gossip, err = p.useMember(c); err != nil {
		return err
	}
	upgraded := p.plan.Inherited() != nil
	p.plan.Then(func() {
		if m := p.g.gossip; m != nil && p.isFirstConfig() && !upgraded { // After an upgrade, the process already knows the drains.
			m.waitForOthers()
		}
		p.peers.Configure(peersConfig(p.g))
	})
	return nil
}

func (p *planner) useMember(c *configs.Gossip) (*member, error) {
	m := &member{config: c}
	var announced announce.Config   // Set below, before Configure runs.
	var inherited announce.Handover // After an upgrade, Carry fills it from the saved state's key "gossip".
	var err error
	m.announcer, err = component.Use(p.plan, component.Spec[*announce.Announcer]{
		Name:  gossipAnnounce,
		State: component.Carry(&inherited, (*announce.Announcer).Handover, "gossip"),
		Open: func(*announce.Announcer) (*announce.Announcer, error) {
			return announce.New(announce.Options{Log: p.log, ClientID: p.probeName + "/announced", Before: inherited}), nil
		},
		Configure: func(a *announce.Announcer) { a.Configure(announced) },
		Run:       func(ctx context.Context, a *announce.Announcer) { a.Run(ctx) },
	})
	if err != nil {
		return nil, err
	}
	if m.node, err = p.useGossipNode(c); err != nil {
		return nil, err
	}
	announced, err = p.announcements(c, m.node)
	return m, err
}

// waitForOthers waits for what other members know, such as drains, before the first client is served. They may be down, so it
// does not wait for long.
func (m *member) waitForOthers() {
	// In a restart, the stopping process may still have the gossip port. The node then polls (Observes) that process.
	hasSomeoneToAsk := len(m.config.Join) > 0 || m.node.Observes()
	if !hasSomeoneToAsk {
		return
	}
	select {
	case <-m.node.Joined():
	case <-time.After(joinTimeout):
	}
}

// stopGossip frees the address without leaving the cluster.
func stopGossip(components *component.Set) { components.Stop(gossipShare, gossipAnnounce, gossipNode) }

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
		nodeName string // The Docker watcher uses the node's address, so a new node needs a new watcher.
	}
	var err error
	a.Docker, err = component.Use(p.plan, component.Spec[*docker.Agent]{
		Name: "gossip.docker", Settings: settings{*c.Docker, node.Name()},
		Stateless: "the announcer passes on the containers", // Why an upgrade passes nothing on.
		Open: func(*docker.Agent) (*docker.Agent, error) {
			host, _ := netip.ParseAddr(c.Docker.Host) // If empty, the node's address is used.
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
		Service: c.Service, Addr: c.Address, Weight: uint32(c.Weight), Tags: c.Tags,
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
		host, _, _ := net.SplitHostPort(c.Address) // An empty host means this host.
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
		sharesTicketKeys := l.TLS != nil && l.TLS.TicketKeysFile == ""
		c.Tickets = c.Tickets || sharesTicketKeys
	}
	return c
}

// prober returns the probe of the active health check. Without that check, it returns the probe that runs after a failed connection.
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
