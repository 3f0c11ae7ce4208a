package hookgate

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/records"
)

// stepEvery bounds the delay for changes that wake nobody, such as a new endpoint.
const stepEvery = 500 * time.Millisecond

// Policy is what an upstream does with the endpoint of a node without hooks. The values are those of health.without_hooks.
type Policy string

const (
	Avoid  Policy = "avoid"  // It gets new clients only while all other endpoints are down or lack their hooks too.
	Refuse Policy = "refuse" // It never gets new clients.
	Use    Policy = "use"    // It gets clients like any other.
)

// Options do not change while the process runs.
type Options struct {
	Store        *records.Store
	Resolve      func(ctx context.Context, host string, known []netip.Addr) ([]netip.Addr, error)
	OwnAddresses func() []netip.Addr
	Log          *slog.Logger
}

// Config is what a reload can change.
type Config struct {
	Observers map[string]Observer // By the name of their upstream.
	Upstreams map[string]Upstream // Those whose endpoints may be EMQX nodes.
	// Member returns the gossip address of this process. It is nil if the process shares no health reports.
	Member func() netip.AddrPort
	Host   string // Its gossip name without the time of its start.
}

// Observer is an upstream of hooks; see [exhook.Upstream].
type Observer interface {
	Observations() []exhook.Observation
	MayCheckClients() bool
	NodeLoadedElsewhere(o exhook.Observation, at time.Time)
	NodeRuns(o exhook.Observation, runs bool)
}

// Upstream is an upstream of clients.
type Upstream struct {
	Pool   *balancer.Pool
	Policy Policy
	Prober balancer.Prober // If it connects as a client, a node with hooks calls them.
}

// Unmatched is an EMQX node that would get clients without its hooks, because its endpoint is not certain.
type Unmatched struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

// Gate excludes the endpoints of EMQX nodes that lack their hooks. It is safe for concurrent use.
type Gate struct {
	o              Options
	wake, newNames chan struct{}

	mu         sync.Mutex
	config     Config
	reports    map[subject]report     // As of the latest step.
	places     map[subject][]place    // The endpoints that each node was last matched to. They may have left their pools since.
	resolved   map[string][]string    // The addresses of host names.
	own        []netip.Addr           // The addresses of this host.
	excluded   map[place]string       // With the reasons.
	unmatched  map[string][]Unmatched // By upstream.
	complained time.Time              // About the store.
}

// New returns a gate without upstreams.
func New(o Options) *Gate {
	return &Gate{o: o, wake: make(chan struct{}, 1), newNames: make(chan struct{}, 1)}
}

// Configure replaces the configuration, and returns when the pools have their exclusions.
func (g *Gate) Configure(c Config) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, u := range g.config.Upstreams {
		if c.Upstreams[name].Pool != u.Pool {
			u.Pool.Exclude(Kind, balancer.Exclusion{})
		}
	}
	g.config, g.own = c, g.o.OwnAddresses()
	g.step(time.Now())
}

// Wake asks for a step, because an observation has changed. It does not block.
func (g *Gate) Wake() { beat.Wake(g.wake) }

// Unmatched returns the nodes whose endpoint in an upstream is not certain, ordered by name. The slice must not be changed.
func (g *Gate) Unmatched(upstream string) []Unmatched {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.unmatched[upstream]
}

// Nodes returns the names of the EMQX nodes, by the upstream and the address of their endpoints.
func (g *Gate) Nodes() map[[2]string][]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	nodes := make(map[[2]string][]string)
	for s, places := range g.places {
		for _, p := range places {
			endpoint := [2]string{p.upstream, p.address}
			nodes[endpoint] = append(nodes[endpoint], s.Node)
		}
	}
	return nodes
}

// Reported returns the upstreams of hooks at which a node is known to have asked for its hooks or called them. A report of another member
// counts for all of them, because the names of upstreams need not agree between members.
func (g *Gate) Reported() map[string]bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	reported, self := make(map[string]bool), g.self()
	for name := range g.config.Observers {
		observer := hash(name)
		for _, r := range g.reports {
			applies := r.Member != self || r.Observer == observer
			if applies && !r.ended() {
				reported[name] = true
				break
			}
		}
	}
	return reported
}

// Resolved returns the addresses of the host names that matches depend on, for the process that replaces this one.
func (g *Gate) Resolved() map[string][]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return maps.Clone(g.resolved)
}

// Restore continues from the result of [Gate.Resolved], so that no client reaches an excluded endpoint before the DNS has answered.
func (g *Gate) Restore(resolved map[string][]string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.resolved = resolved
}

// Run keeps the exclusions up to date until ctx ends.
func (g *Gate) Run(ctx context.Context) {
	changed, stop := g.o.Store.Subscribe(Kind)
	defer stop()
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { repeat(ctx, probeEvery, nil, g.probeAll) })
	all.Go(func() { repeat(ctx, resolveEvery, g.newNames, g.resolveAll) })
	for interval := stepEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-beat.After(interval):
		case <-g.wake:
		case <-changed:
		}
		g.mu.Lock()
		g.step(time.Now())
		if interval = stepEvery; len(g.reports) == 0 || len(g.config.Upstreams) == 0 { // No endpoint can be excluded.
			interval = beat.IdleInterval
		}
		g.mu.Unlock()
	}
}

// step needs g.mu.
func (g *Gate) step(now time.Time) {
	g.reports = g.read(now)
	g.exchange(now)
	g.retire(now)
	g.exclude(g.matchAll(), now)
}

// matchAll returns the certain matches of all nodes, and records where there is none.
func (g *Gate) matchAll() map[subject][]place {
	g.unmatched = make(map[string][]Unmatched)
	if len(g.reports) == 0 || len(g.config.Upstreams) == 0 {
		g.places = nil
		return nil
	}
	places, doubts := g.findNodes()
	for name, u := range g.config.Upstreams {
		if u.Policy != Use {
			g.unmatched[name] = g.unmatchedIn(name, places, doubts)
		}
	}
	g.remember(places)
	return places
}

// findNodes returns the certain endpoints of each node that has some, and by upstream why its other endpoints are not certain.
func (g *Gate) findNodes() (places map[subject][]place, doubts map[subject]map[string]string) {
	places = make(map[subject][]place)
	doubts = make(map[subject]map[string]string)
	indexes, m := g.indexes()
	for s, r := range g.reports {
		if r.ended() {
			continue
		}
		found, doubted := m.locate(r, indexes)
		if len(found) > 0 {
			places[s] = found
		}
		doubts[s] = doubted
	}
	return places, doubts
}

// unmatchedIn returns the nodes that an upstream could not exclude if they lost their hooks, ordered by name. It must run before remember.
func (g *Gate) unmatchedIn(upstream string, places map[subject][]place, doubts map[subject]map[string]string) []Unmatched {
	var unmatched []Unmatched
	allEndpointsMatched := g.allEndpointsMatched(upstream, places)
	for s, r := range g.reports {
		needsHooks := s.Checks && !r.Stopped && !r.ended()
		if !needsHooks {
			continue
		}
		if doubt := doubts[s][upstream]; doubt != "" {
			unmatched = append(unmatched, Unmatched{Node: s.Node, Reason: doubt})
			continue
		}
		foundInSomeUpstream := len(places[s]) > 0 || len(doubts[s]) > 0
		if foundInSomeUpstream {
			continue
		}
		// A node has been taken out of service if its endpoint has left the pool, or if all endpoints belong to other nodes.
		hadEndpoint := len(g.places[s]) > 0
		outOfService := hadEndpoint || allEndpointsMatched
		if !outOfService {
			unmatched = append(unmatched, Unmatched{Node: s.Node, Reason: "no endpoint matches the node's name or address"})
		}
	}
	slices.SortFunc(unmatched, func(a, b Unmatched) int { return cmp.Compare(a.Node, b.Node) })
	return unmatched
}

// allEndpointsMatched reports whether every endpoint of an upstream belongs to a known node.
func (g *Gate) allEndpointsMatched(upstream string, places map[subject][]place) bool {
	matched := make(map[string]bool)
	for _, ofNode := range places {
		for _, p := range ofNode {
			if p.upstream == upstream {
				matched[p.address] = true
			}
		}
	}
	for _, endpoint := range g.config.Upstreams[upstream].Pool.Members() {
		if !matched[endpoint.Addr] {
			return false
		}
	}
	return true
}

// remember replaces the endpoints to probe. It keeps those that have left their pools, because discovery removes the endpoint of a node
// that stops, and only a probe shows that the node is gone.
func (g *Gate) remember(places map[subject][]place) {
	before := g.places
	g.places = maps.Clone(places)
	for s, last := range before {
		if _, known := g.reports[s]; known && places[s] == nil && !slices.ContainsFunc(last, g.isInPool) {
			g.places[s] = last
		}
	}
}

func (g *Gate) isInPool(p place) bool {
	u, found := g.config.Upstreams[p.upstream]
	return found && slices.ContainsFunc(u.Pool.Members(), func(m balancer.Member) bool { return m.Addr == p.address })
}

// indexes returns the endpoints of each upstream, and a matcher for the current reports.
func (g *Gate) indexes() (map[string]index, matcher) {
	var hosts []string
	for s := range g.reports {
		hosts = append(hosts, s.host())
	}
	m, indexes := newMatcher(g.reports, g.resolved, g.own), make(map[string]index)
	for name, u := range g.config.Upstreams {
		endpoints := u.Pool.Status().Endpoints
		indexes[name] = m.index(endpoints)
		for _, e := range endpoints {
			hosts = append(hosts, hostOf(e.Address))
		}
	}
	g.needNames(hosts)
	return indexes, m
}

// exclude gives each pool its exclusions, and logs the changes.
func (g *Gate) exclude(places map[subject][]place, now time.Time) {
	before := g.excluded
	g.excluded = make(map[place]string)
	for name, u := range g.config.Upstreams {
		byAddress, byNode := make(map[string]string), make(map[string]string)
		if u.Policy == Refuse || u.Policy == Avoid && !g.runsWithoutHooks(name, places, now) {
			for s, all := range places {
				for _, p := range all {
					if r := g.reports[s]; p.upstream == name && r.excludes(now) {
						g.excluded[p], byAddress[p.address], byNode[p.node] = r.reason(), r.reason(), r.reason()
					}
				}
			}
		}
		delete(byNode, "")
		// By its node, an endpoint that discovery adds later is excluded before its first client.
		reason := func(e balancer.Endpoint) string { return cmp.Or(byAddress[e.Addr], byNode[e.Node]) }
		e := balancer.Exclusion{Reason: reason, Holds: balancer.WhileOthersAreUp}
		if u.Policy == Refuse {
			e.Holds = balancer.Always
		}
		u.Pool.Exclude(Kind, e)
	}
	for p, reason := range g.excluded {
		if before[p] == "" {
			g.o.Log.Warn("endpoint is withheld until its EMQX node has loaded its hooks", "upstream", p.upstream, "endpoint", p.address,
				"node", balancer.LogName(p.node), "reason", reason)
		}
	}
	for p := range before {
		if g.excluded[p] == "" {
			g.o.Log.Info("endpoint is no longer withheld for missing hooks", "upstream", p.upstream, "endpoint", p.address, "node", balancer.LogName(p.node))
		}
	}
}

// member returns the gossip address of this process, or zero if it shares no reports or does not listen yet.
func (g *Gate) member() netip.AddrPort {
	if g.config.Member == nil {
		return netip.AddrPort{}
	}
	return g.config.Member()
}

// repeat calls f at an interval and after each signal, until ctx ends.
func repeat(ctx context.Context, interval time.Duration, signal <-chan struct{}, f func(context.Context)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-beat.After(interval):
		case <-signal:
		}
		f(ctx)
	}
}
