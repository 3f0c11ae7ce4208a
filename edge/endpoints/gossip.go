package endpoints

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/problem"
)

// reportEvery is how often gossip gets the health of suspected endpoints.
const reportEvery = 2 * time.Second

// learnTime is how long a new node may take to learn all endpoints that the one before knew.
const learnTime = 10 * time.Second

// Gossip gives a [Merger] the endpoints that members of gossip announce for an upstream, and reports to gossip which of the
// suspected ones work.
type Gossip struct {
	options GossipOptions
	clones  clones

	mu        sync.Mutex
	current   offered // by the latest update
	kept      offered // known to the node before and not yet to this one
	keptUntil time.Time

	announced map[string]gossip.Endpoint // all of the latest update, by address

	// Of update alone, by address.
	differ map[string]bool // endpoints that expect another PROXY header than they get
}

// offered are the endpoints that are announced: those for the pool, and the others.
type offered struct{ usable, unready []balancer.Endpoint }

func (o offered) len() int { return len(o.usable) + len(o.unready) }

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
	// Prober finds out which of the hosts that announce the same node really have it.
	Prober balancer.Prober
	// Changed is called after each update. It must not block.
	Changed func()
	// KeepKnown is set when Node takes the place of another one. The endpoints that the Merger has for Service then stay until Node
	// has had the time to learn of them.
	KeepKnown bool
	Log       *slog.Logger
}

func NewGossip(o GossipOptions) *Gossip {
	nodes := func() map[string][]host {
		return hostsByNode(o.Merger.pool.Status().Endpoints, o.Node.Endpoints(o.Service), o.Node.Members())
	}
	return &Gossip{options: o, clones: clones{upstream: o.Upstream, nodes: nodes, prober: o.Prober}}
}

func (g *Gossip) Settings() GossipSettings { return g.options.GossipSettings }

// Run follows gossip until ctx ends. A Gossip that this one replaces must have ended.
func (g *Gossip) Run(ctx context.Context) {
	if g.options.KeepKnown {
		g.keepKnown()
	}
	var all sync.WaitGroup
	all.Go(func() { g.report(ctx) })
	all.Go(func() { g.endKeeping(ctx) })
	all.Go(func() { g.clones.run(ctx) })
	g.options.Node.Watch(ctx, g.options.Service, g.update)
	all.Wait()
}

func (g *Gossip) update(endpoints []gossip.Endpoint) {
	endpoints = slices.Clone(endpoints)
	for i := range endpoints {
		endpoints[i] = announce.Interpret(endpoints[i])
	}
	g.merge(endpoints)
	g.noteWithdrawals(endpoints)
	g.options.Changed()
	g.compareProxy(endpoints)
}

// merge does nothing before the first endpoint is known: after a reload the pool keeps those it has.
func (g *Gossip) merge(endpoints []gossip.Endpoint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.kept.len()
	learnt := func(k balancer.Endpoint) bool {
		return slices.ContainsFunc(endpoints, func(ep gossip.Endpoint) bool { return ep.Addr == k.Addr })
	}
	g.kept = offered{slices.DeleteFunc(g.kept.usable, learnt), slices.DeleteFunc(g.kept.unready, learnt)}
	next := offered{usable: gossip.Usable(endpoints)}
	for _, ep := range endpoints {
		if ep.State != gossip.Left && !slices.Contains(next.usable, ep.Endpoint) {
			next.unready = append(next.unready, ep.Endpoint)
			g.noteOutage(ep)
		}
	}
	if !slices.Equal(next.usable, g.current.usable) || !slices.Equal(next.unready, g.current.unready) || g.kept.len() != before {
		g.current = next
		g.updateMerger()
	}
}

// noteOutage tells the pool if an endpoint is about to leave it because it has just gone down. It needs g.mu.
func (g *Gossip) noteOutage(ep gossip.Endpoint) {
	wasDown := g.announced[ep.Addr].Health == gossip.Down
	if ep.Health == gossip.Down && !wasDown {
		g.options.Merger.pool.NoteOutage(ep.Endpoint)
	}
}

func (g *Gossip) keepKnown() {
	known := g.options.Merger.Handover()
	if known.Service != "" && known.Service != g.options.Service { // Older versions do not hand over the service.
		return
	}
	g.kept, g.keptUntil = offered{slices.Clone(known.Gossip), slices.Clone(known.Unready)}, time.Now().Add(learnTime)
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
	if g.kept.len() > 0 && len(g.current.usable) > 0 {
		g.updateMerger()
	}
}

// updateMerger needs g.mu.
func (g *Gossip) updateMerger() {
	if len(g.current.usable) > 0 && !time.Now().Before(g.keptUntil) {
		g.kept = offered{}
	}
	g.options.Merger.updateAnnounced(g.options.Service, discovery.Merge(g.current.usable, g.kept.usable), discovery.Merge(g.current.unready, g.kept.unready))
}

// noteWithdrawals keeps the announcements, and logs those that were withdrawn or are back.
func (g *Gossip) noteWithdrawals(endpoints []gossip.Endpoint) {
	o, pool := &g.options, g.options.Merger.pool
	announced := make(map[string]gossip.Endpoint, len(endpoints))
	for _, ep := range endpoints {
		announced[ep.Addr] = ep
	}
	g.mu.Lock()
	before := g.announced
	g.announced = announced
	g.mu.Unlock()
	members := pool.Members()
	for _, ep := range endpoints {
		was, known := before[ep.Addr]
		if !known || (was.State == gossip.Left) == (ep.State == gossip.Left) {
			continue
		}
		log := o.Log.With("upstream", o.Upstream, "endpoint", ep.Addr, "name", balancer.LogName(ep.Name), "node", balancer.LogName(ep.Node))
		switch {
		case ep.State != gossip.Left:
			log.Info("endpoint is announced again")
		case len(members) == 0:
			log.Warn("endpoint was withdrawn, and there is no other: its clients stay, new ones are refused", "connections", pool.Connections(ep.Addr))
		case !slices.ContainsFunc(members, func(m balancer.Member) bool { return m.Addr == ep.Addr }):
			log.Info("endpoint was withdrawn", "connections", pool.Connections(ep.Addr))
		}
	}
}

// Withdrawn reports whether all members that announced an endpoint have withdrawn it. Gossip knows that for a minute. A nil Gossip knows no endpoint.
func (g *Gossip) Withdrawn(addr string) (withdrawn, known bool) {
	ep, known := g.announcement(addr)
	return known && ep.State == gossip.Left, known
}

// AnnouncedAs returns the health with which a live member announces an address, if one does.
func (g *Gossip) AnnouncedAs(addr string) (health gossip.Health, announced bool) {
	ep, known := g.announcement(addr)
	return ep.Health, known && ep.State == gossip.Present
}

// Problems returns a problem for each node that runs on several hosts. A nil Gossip has none.
func (g *Gossip) Problems() []problem.Problem {
	if g == nil {
		return nil
	}
	return g.clones.problems()
}

// Absence says for people why an endpoint is not in the pool. It may be called on a nil Gossip.
func (g *Gossip) Absence(addr string) string {
	switch ep, known := g.announcement(addr); {
	case !known:
		return "removed"
	case ep.State == gossip.Left:
		return "withdrawn"
	case ep.Health == gossip.Draining && ep.Impaired != "":
		return ep.Impaired
	case ep.Health == gossip.Draining:
		return "its agent reports that it is draining"
	case ep.Health == gossip.Down:
		return reportedDown
	}
	return heldBack
}

func (g *Gossip) announcement(addr string) (gossip.Endpoint, bool) {
	if g == nil {
		return gossip.Endpoint{}, false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	ep, known := g.announced[addr]
	return ep, known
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
			o.Log.Warn("the endpoint's announced send_proxy differs from the upstream's send_proxy", "upstream", o.Upstream, "endpoint", ep.Addr, "name", balancer.LogName(ep.Name),
				"node", balancer.LogName(ep.Node), "announced", expects, "send_proxy", o.SendProxy)
		}
	}
}

// report tells gossip regularly which suspected endpoints work.
func (g *Gossip) report(ctx context.Context) {
	connects := make(map[string]uint64) // successful ones, to suspected endpoints
	for {
		select {
		case <-ctx.Done():
			return
		case <-beat.After(reportEvery):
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
