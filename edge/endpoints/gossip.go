package endpoints

import (
	"cmp"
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

// Gossip is the source of the endpoints that members of gossip announce for an upstream. It also tells gossip which of the suspected
// ones work.
type Gossip struct {
	options GossipOptions
	clones  clones
	report  func(discovery.Report)

	mu        sync.Mutex
	announced map[string]gossip.Endpoint // All endpoints of the latest update, by address.
	current   discovery.Report           // Those of them that are not withdrawn.
	kept      discovery.Report           // The endpoints that the previous node knew, and this one does not yet.
	keptUntil time.Time
	reported  discovery.Report // The latest report, which at first is that of the previous source.

	// Of update alone, by address.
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
	Pool     *balancer.Pool
	// Prober finds out which of the hosts that announce the same node really have it.
	Prober balancer.Prober
	// Reported is called after each update. It must not block.
	Reported func()
	// KeepKnown is set when Node takes the place of another one. The previous endpoints of Service then stay until Node
	// has had the time to learn of them.
	KeepKnown bool
	Log       *slog.Logger
}

func NewGossip(o GossipOptions) *Gossip {
	nodes := func() map[string][]host {
		return hostsByNode(o.Pool.Status().Endpoints, o.Node.Endpoints(o.Service), o.Node.Members())
	}
	return &Gossip{options: o, clones: clones{upstream: o.Upstream, nodes: nodes, prober: o.Prober}}
}

func (g *Gossip) Settings() GossipSettings { return g.options.GossipSettings }

// Run implements [discovery.Source].
func (g *Gossip) Run(ctx context.Context, previous discovery.Report, report func(discovery.Report)) {
	g.begin(previous, report)
	var all sync.WaitGroup
	all.Go(func() { g.reportHealth(ctx) })
	all.Go(func() { g.endKeeping(ctx) })
	all.Go(func() { g.clones.run(ctx) })
	g.options.Node.Watch(ctx, g.options.Service, g.update)
	all.Wait()
}

func (g *Gossip) begin(previous discovery.Report, report func(discovery.Report)) {
	g.reported, g.report = previous, report
	if g.options.KeepKnown && previous.IsFor(g.options.Service) {
		g.kept, g.keptUntil = previous, time.Now().Add(learnTime)
	}
}

func (g *Gossip) update(endpoints []gossip.Endpoint) {
	endpoints = slices.Clone(endpoints)
	for i := range endpoints {
		endpoints[i] = announce.Interpret(endpoints[i])
	}
	before := g.apply(endpoints)
	g.logWithdrawals(before, endpoints)
	g.options.Reported()
	g.compareProxy(endpoints)
}

// apply reports the announced endpoints, and returns those that were announced before.
func (g *Gossip) apply(endpoints []gossip.Endpoint) (before map[string]gossip.Endpoint) {
	g.mu.Lock()
	defer g.mu.Unlock()
	current := discovery.Report{Ready: gossip.Usable(endpoints)}
	announced := make(map[string]gossip.Endpoint, len(endpoints))
	g.reported.Statuses = make(map[string]discovery.Status, len(endpoints))
	for _, ep := range endpoints {
		announced[ep.Addr] = ep
		g.reported.Statuses[ep.Addr] = statusOf(ep)
		if ep.State != gossip.Left && !slices.Contains(current.Ready, ep.Endpoint) {
			current.Unready = append(current.Unready, ep.Endpoint)
			g.noteOutage(ep)
		}
	}
	kept := discovery.Report{Ready: without(g.kept.Ready, announced), Unready: without(g.kept.Unready, announced)}
	// Nothing differs until the first endpoint is known, so after a reload the pool keeps the endpoints of the previous source until then.
	if !current.HasSameEndpoints(g.current) || !kept.HasSameEndpoints(g.kept) {
		g.current, g.kept = current, kept
		g.replaceEndpoints()
	}
	g.report(g.reported)
	before, g.announced = g.announced, announced
	return before
}

// without returns the endpoints that are not announced, in a new slice.
func without(endpoints []balancer.Endpoint, announced map[string]gossip.Endpoint) []balancer.Endpoint {
	return slices.DeleteFunc(slices.Clone(endpoints), func(e balancer.Endpoint) bool {
		_, isAnnounced := announced[e.Addr]
		return isAnnounced
	})
}

// statusOf says whether an endpoint is withdrawn, and what would keep it out of the pool.
func statusOf(ep gossip.Endpoint) discovery.Status {
	status := discovery.Status{Presence: discovery.Announced}
	switch {
	case ep.State == gossip.Left:
		status.Presence, status.Absence = discovery.Withdrawn, "withdrawn"
	case ep.Health == gossip.Draining:
		status.Absence = cmp.Or(ep.Impaired, "its agent reports that it is draining")
	case ep.Health == gossip.Down:
		status.Absence, status.Failing = "its agent reports that it is down", true
	default:
		status.Absence, status.Failing = "held back, because it was announced and withdrawn too often", true
	}
	return status
}

// noteOutage tells the pool if an endpoint is about to leave it because it has just gone down. It needs g.mu.
func (g *Gossip) noteOutage(ep gossip.Endpoint) {
	wasDown := g.announced[ep.Addr].Health == gossip.Down
	if ep.Health == gossip.Down && !wasDown {
		g.options.Pool.NoteOutage(ep.Endpoint)
	}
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
	if len(g.current.Ready) > 0 {
		g.replaceEndpoints()
		g.report(g.reported)
	}
}

// replaceEndpoints puts the current and the kept endpoints into the next report. Kept endpoints outlast learnTime while no other one is
// ready, because silence must not empty a pool. It needs g.mu.
func (g *Gossip) replaceEndpoints() {
	if len(g.current.Ready) > 0 && !time.Now().Before(g.keptUntil) {
		g.kept = discovery.Report{}
	}
	g.reported.Query = g.options.Service
	g.reported.Ready = discovery.Merge(g.current.Ready, g.kept.Ready)
	g.reported.Unready = discovery.Merge(g.current.Unready, g.kept.Unready)
}

// logWithdrawals logs the endpoints that were withdrawn or are back.
func (g *Gossip) logWithdrawals(before map[string]gossip.Endpoint, endpoints []gossip.Endpoint) {
	o, pool := &g.options, g.options.Pool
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

// AnnouncedAs returns the health with which a live member announces an address, if one does.
func (g *Gossip) AnnouncedAs(addr string) (health gossip.Health, announced bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	ep, known := g.announced[addr]
	return ep.Health, known && ep.State == gossip.Present
}

// Problems returns a problem for each node that runs on several hosts. A nil Gossip has none.
func (g *Gossip) Problems() []problem.Problem {
	if g == nil {
		return nil
	}
	return g.clones.problems()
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

// reportHealth tells gossip regularly which suspected endpoints work.
func (g *Gossip) reportHealth(ctx context.Context) {
	connects := make(map[string]uint64) // successful ones, to suspected endpoints
	for {
		select {
		case <-ctx.Done():
			return
		case <-beat.After(reportEvery):
			connects = g.reportHealthOnce(connects)
		}
	}
}

// reportHealthOnce gets the successful connects to suspected endpoints as they were the last time, and returns those of now.
func (g *Gossip) reportHealthOnce(before map[string]uint64) map[string]uint64 {
	node, service := g.options.Node, g.options.Service
	connects := make(map[string]uint64)
	var status []balancer.EndpointStatus
	for _, ep := range node.Endpoints(service) {
		if !ep.Suspect() {
			continue
		}
		if status == nil {
			status = g.options.Pool.Status().Endpoints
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
