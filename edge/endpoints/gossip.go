package endpoints

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// reportEvery is how often gossip gets the health of suspected endpoints.
const reportEvery = 2 * time.Second

// learnTime is how long a new node may take to learn all endpoints that the one before knew.
const learnTime = 10 * time.Second

// Gossip gives a [Merger] the endpoints that members of gossip announce for an upstream, and reports to gossip which of the
// suspected ones work.
type Gossip struct {
	options   GossipOptions
	drainOver atomic.Int64

	mu        sync.Mutex
	current   []balancer.Endpoint // the usable ones of the latest update
	kept      []balancer.Endpoint // known to the node before and not yet to this one
	keptUntil time.Time

	// Of update alone, by address.
	moving map[string]bool // withdrawn endpoints whose clients are moved away
	last   map[string]bool // withdrawn endpoints without an alternative
	differ map[string]bool // endpoints that expect another PROXY header than they get
}

// GossipSettings say what a [Gossip] does. They are comparable: with other settings it is another one.
type GossipSettings struct {
	Member    string // name of the node; no two nodes have the same
	Service   string
	SendProxy string // as in the configuration: off, v1 or v2
}

type GossipOptions struct {
	GossipSettings
	Node     *gossip.Node
	Upstream string
	Merger   *Merger
	Drains   Drains
	// Serving reports whether there are clients to serve. No client is moved before the first configuration is in force, nor while
	// the process drains.
	Serving func() bool
	// KeepKnown is set when Node takes the place of another one. The endpoints that the Merger has from gossip then stay until Node
	// has had the time to learn of them.
	KeepKnown bool
	Log       *slog.Logger
}

// Drains moves the clients of endpoints that are withdrawn, as manual drains do.
type Drains interface {
	// Withdraw moves clients away from an endpoint over a time. It does nothing and returns false if the pool still uses it.
	Withdraw(upstream string, pool *balancer.Pool, addr string, over time.Duration) bool
	// Announced lets the remaining clients stay. It does nothing and returns false if the endpoint is drained by hand.
	Announced(upstream string, pool *balancer.Pool, addr string) bool
}

func NewGossip(o GossipOptions) *Gossip { return &Gossip{options: o} }

func (g *Gossip) Settings() GossipSettings { return g.options.GossipSettings }

// Configure sets the time over which clients of withdrawn endpoints are moved.
func (g *Gossip) Configure(drainOver time.Duration) { g.drainOver.Store(int64(drainOver)) }

// Run follows gossip until ctx ends. A Gossip that this one replaces must have ended.
func (g *Gossip) Run(ctx context.Context) {
	if g.options.KeepKnown {
		g.keepKnown()
	}
	var all sync.WaitGroup
	all.Go(func() { g.report(ctx) })
	all.Go(func() { g.endKeeping(ctx) })
	g.options.Node.Watch(ctx, g.options.Service, g.update)
	all.Wait()
}

func (g *Gossip) update(endpoints []gossip.Endpoint) {
	endpoints = slices.Clone(endpoints)
	for i := range endpoints {
		endpoints[i].Name = announce.NameOf(endpoints[i].Facts)
	}
	g.merge(endpoints)
	g.moveClients(endpoints)
	g.compareProxy(endpoints)
}

// merge does nothing before the first endpoint is known: after a reload the pool keeps those it has.
func (g *Gossip) merge(endpoints []gossip.Endpoint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := len(g.kept)
	g.kept = slices.DeleteFunc(g.kept, func(k balancer.Endpoint) bool {
		return slices.ContainsFunc(endpoints, func(ep gossip.Endpoint) bool { return ep.Addr == k.Addr })
	})
	if next := gossip.Usable(endpoints); !slices.Equal(next, g.current) || len(g.kept) != before {
		g.current = next
		g.updateMerger()
	}
}

func (g *Gossip) keepKnown() {
	g.kept, g.keptUntil = slices.Clone(g.options.Merger.Handover().Gossip), time.Now().Add(learnTime)
}

// endKeeping gives up endpoints that nobody announced in time.
func (g *Gossip) endKeeping(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-time.After(time.Until(g.keptUntil)):
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.kept) > 0 && len(g.current) > 0 {
		g.updateMerger()
	}
}

// updateMerger needs g.mu.
func (g *Gossip) updateMerger() {
	if len(g.current) > 0 && !time.Now().Before(g.keptUntil) {
		g.kept = nil
	}
	g.options.Merger.Update(FromGossip, discovery.Merge(g.current, g.kept))
}

// moveClients moves clients away from endpoints that were withdrawn, if there is another one for them.
func (g *Gossip) moveClients(endpoints []gossip.Endpoint) {
	o, pool := &g.options, g.options.Merger.pool
	if !o.Serving() {
		return
	}
	members := pool.Members()
	moving, last := g.moving, g.last
	g.moving, g.last = make(map[string]bool), make(map[string]bool)
	for _, ep := range endpoints {
		used := slices.ContainsFunc(members, func(m balancer.Member) bool { return m.Addr == ep.Addr })
		withdrawn := ep.State == gossip.Left && !used
		switch {
		case withdrawn && moving[ep.Addr]:
			g.moving[ep.Addr] = true
		case withdrawn && len(members) > 0:
			over, connections := time.Duration(g.drainOver.Load()), pool.Connections(ep.Addr)
			if o.Drains.Withdraw(o.Upstream, pool, ep.Addr, over) {
				g.moving[ep.Addr] = true
				o.Log.Info("endpoint was withdrawn", "upstream", o.Upstream, "endpoint", ep.Addr, "name", balancer.LogName(ep.Name), "connections", connections, "over", over.String())
			}
		case withdrawn:
			if g.last[ep.Addr] = true; !last[ep.Addr] {
				o.Log.Warn("endpoint was withdrawn, and there is no other: its clients stay, new ones are refused", "upstream", o.Upstream,
					"endpoint", ep.Addr, "name", balancer.LogName(ep.Name), "connections", pool.Connections(ep.Addr))
			}
		case moving[ep.Addr]:
			if o.Drains.Announced(o.Upstream, pool, ep.Addr) {
				o.Log.Info("endpoint is announced again", "upstream", o.Upstream, "endpoint", ep.Addr, "name", balancer.LogName(ep.Name))
			}
		}
	}
}

// compareProxy warns of endpoints that expect another PROXY header than they get.
func (g *Gossip) compareProxy(endpoints []gossip.Endpoint) {
	o, before := &g.options, g.differ
	g.differ = make(map[string]bool)
	for _, ep := range endpoints {
		expects := ep.Facts[announce.FactSendProxy]
		if expects == "" || expects == o.SendProxy || expects == announce.AnyProxy && o.SendProxy != "off" {
			continue
		}
		g.differ[ep.Addr] = true
		if !before[ep.Addr] {
			o.Log.Warn("endpoint is announced with another send_proxy than the upstream's", "upstream", o.Upstream, "endpoint", ep.Addr, "name", balancer.LogName(ep.Name),
				"announced", expects, "send_proxy", o.SendProxy)
		}
	}
}

// report tells gossip regularly which suspected endpoints work.
func (g *Gossip) report(ctx context.Context) {
	t := time.NewTicker(reportEvery)
	defer t.Stop()
	connects := make(map[string]uint64) // successful ones, to suspected endpoints
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			connects = g.reportOnce(connects)
		}
	}
}

// reportOnce gets the successful connects to suspected endpoints as they were the last time, and returns those of now.
func (g *Gossip) reportOnce(before map[string]uint64) map[string]uint64 {
	node, service := g.options.Node, g.options.Service
	connects := make(map[string]uint64)
	var status []balancer.EndpointStatus
	for _, ep := range node.Endpoints(service) {
		if !ep.Suspect() {
			continue
		}
		if status == nil {
			status = g.options.Merger.pool.Status().Endpoints
		}
		i := slices.IndexFunc(status, func(s balancer.EndpointStatus) bool { return s.Address == ep.Addr })
		if i < 0 {
			continue
		}
		s := status[i]
		succeeded := s.ConnectsTotal - min(s.FailuresTotal, s.ConnectsTotal)
		connects[ep.Addr] = succeeded
		earlier, seen := before[ep.Addr]
		switch {
		case !s.Up:
			node.Failed(service, ep.Addr)
		case seen && succeeded > earlier, s.Connections > 0: // the kernel closes connections to a dead host
			node.Works(service, ep.Addr)
		}
	}
	return connects
}

// ProbeSucceeded tells gossip that an endpoint works.
func (g *Gossip) ProbeSucceeded(addr string) { g.options.Node.Works(g.options.Service, addr) }

// Containers returns the names of the containers that endpoints run in, by address, as far as they are announced. A nil
// Gossip knows none.
func (g *Gossip) Containers() map[string]string {
	if g == nil {
		return nil
	}
	var in map[string]string
	for _, ep := range g.options.Node.Endpoints(g.options.Service) {
		if name := ep.Facts[announce.FactContainer]; name != "" {
			if in == nil {
				in = make(map[string]string)
			}
			in[ep.Addr] = name
		}
	}
	return in
}
