package hookgate

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/challenge"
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
	Store       *records.Store
	Resolve     func(ctx context.Context, host string, known []netip.Addr) ([]netip.Addr, error)
	OwnNetworks func() []netip.Prefix // The addresses of this host, with the lengths of their prefixes.
	// Observed gets the state of the hooks after each step. It must not block or call the gate.
	Observed func(challenge.Hooks)
	Log      *slog.Logger
}

// Config is what a reload can change.
type Config struct {
	Observers map[string]Observer // By the name of their upstream.
	Upstreams map[string]Upstream // Those whose endpoints may be EMQX nodes.
	// Member returns the gossip address of this process. It is nil if the process shares no health reports.
	Member func() netip.AddrPort
	Host   string // Its gossip name without the time of its start.
	// Announcers returns the addresses of the members that announce each endpoint, by its address. It may be nil.
	Announcers func() map[string][]netip.Addr
}

// Observer is an upstream of hooks; see [exhook.Upstream].
type Observer interface {
	Observations() []exhook.Observation
	MayCheckClients() bool
	Authenticates() bool
	NodeLoadedElsewhere(o exhook.Observation, at time.Time)
	NodeGotList(o exhook.Observation, l exhook.Load)
	NodeGone(o exhook.Observation, at time.Time)
	NodeRuns(o exhook.Observation, runs bool)
}

// Firmness returns whether a pool uses a withheld endpoint as a last resort.
func (p Policy) Firmness() balancer.Firmness {
	if p == Refuse {
		return balancer.Always
	}
	return balancer.WhileOthersAreUp
}

// Upstream is an upstream of clients.
type Upstream struct {
	Pool   *balancer.Pool
	Policy Policy
	Prober balancer.Prober // If it connects as a client, a node with hooks calls them.
}

// Gate excludes the endpoints of EMQX nodes that lack their hooks. It is safe for concurrent use.
type Gate struct {
	o                         Options
	wake, newNames, unloading chan struct{}

	mu         sync.Mutex
	config     Config
	reports    map[subject]report     // As of the latest step.
	places     map[subject][]place    // The endpoints that each node is certainly matched to.
	former     map[subject][]place    // The last endpoints of the nodes that have no match any more.
	observed   map[nodeID]bool        // The nodes that the observers of this process know.
	resolved   map[string][]string    // The addresses of host names.
	networks   []netip.Prefix         // The latest result of Options.OwnNetworks.
	excluded   map[place]report       // With the reports that exclude them.
	unmatched  map[string][]Unmatched // By upstream.
	complained time.Time              // About the store.
}

// New returns a gate without upstreams.
func New(o Options) *Gate {
	return &Gate{o: o, wake: make(chan struct{}, 1), newNames: make(chan struct{}, 1), unloading: make(chan struct{}, 1)}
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
	g.config, g.networks = c, g.o.OwnNetworks()
	g.step(time.Now())
}

// Wake asks for a step, because an observation has changed. It does not block.
func (g *Gate) Wake() { beat.Wake(g.wake) }

// Unmatched returns the nodes that lack their hooks and are not matched in an upstream, ordered by name. The slice must not be changed.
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
	for s := range g.reports {
		for _, p := range g.lastPlaces(s) {
			endpoint := [2]string{p.Upstream, p.Address}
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
			if applies && !r.ended() && !g.isPrivateToAnotherHost(r) {
				reported[name] = true
				break
			}
		}
	}
	return reported
}

// isPrivateToAnotherHost reports whether a node with a loopback name neither calls this process nor serves its clients.
func (g *Gate) isPrivateToAnotherHost(r report) bool {
	return g.isKnownOnlyByHost(r) && len(g.lastPlaces(r.subject)) == 0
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
	changed, stop := g.o.Store.Subscribe(Kinds()...)
	defer stop()
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() { repeat(ctx, probeEvery, nil, g.probeAll) })
	all.Go(func() { g.probeStopping(ctx) })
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
	g.matchAll(now)
	g.exclude(now)
	g.o.Observed(g.hooksForChallenge())
	if len(g.justUnloaded(now)) > 0 {
		beat.Wake(g.unloading)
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
