// Package datapath connects package maintenance with the parts of an edge that carry traffic, which are its listeners and its pools of
// endpoints. The packages that decide about drains therefore need not know how listeners and pools work, and can be tested without them.
//
// Package edge gives each new configuration to a [Path], which then works in two directions:
//
//   - [Path.View] and [Path.Conns] tell package maintenance which endpoints and connections exist. Methods such as [Path.Takes] answer the
//     questions of package evict, for example whether an upstream could accept another client.
//   - [Path.Apply] puts the desired drains and route shares in force. For example, it tells each pool to send no new clients to a drained
//     endpoint.
package datapath

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/discovery"
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/maintenance/locate"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/route"
	"github.com/mqedge/mqedge/proxy/served"
)

// settleTime is how long automatic rebalancing waits after the endpoints have changed. During a rollout it would otherwise evict clients to
// a pod that is the next to terminate.
const settleTime = time.Minute

// Config is what a configuration says about maintenance, with the components that serve it.
type Config struct {
	Member    bool          // The process is a member of gossip.
	Shared    bool          // It also exchanges commands with other edges.
	Over      time.Duration // The setting drain.over.
	Names     *dial.Names   // The diallers' DNS cache, or nil.
	Upstreams map[string]Upstream
	Listeners map[string]Listener

	NoDevices bool // All listeners are for gRPC.
}

// Upstream is an upstream of the configuration.
type Upstream struct {
	Pool           *balancer.Pool
	Inventory      *discovery.Inventory
	Sources        []string                     // Where its endpoints come from.
	Calls          func() iter.Seq[served.Conn] // It lists the gRPC calls that may never end. It is nil for other protocols.
	Delivery       []*delivery.Check            // The checks that judge its nodes.
	OtherService   bool                         // Its endpoints are known not to be brokers.
	CloseOnDown    bool
	MoveLive       bool
	SharedSessions bool
	// KeepsNoSessions logs in at an endpoint, and reports whether it lacks persistent sessions. It blocks, and may be nil.
	KeepsNoSessions func(ctx context.Context, address string) bool
	// RebalanceRate is 0 without automatic rebalancing. Threshold is the percentage by which an endpoint may exceed its fair load.
	RebalanceRate, Threshold int
}

// Listener is a listener of the configuration.
type Listener struct {
	Proxy     *proxy.Listener
	Addresses []string
	Settings  *proxy.Settings // As in the configuration file, without manually set route shares.
	Settable  map[string]int  // The indexes of the routes whose share can be set by hand, by upstream.
}

// Path is the data path of an edge. It is not safe for concurrent use: the coordinator calls it under its lock.
type Path struct {
	config           Config
	removedPools     []*balancer.Pool
	removedListeners []*proxy.Listener
	routeShares      map[string][]route.Share // Each route's current percentage of the clients, by listener name.
	sessionTests     map[intent.Place]*sessionTest
	routesVersion    uint64          // Counts the changes of routes.
	otherServices    map[string]bool // [Upstream].OtherService by name, also of removed upstreams.
	host             locate.Host
}

// Configure replaces the configuration. The listeners get their settings with the next call of [Path.Apply], together with the shares that were set by hand.
func (p *Path) Configure(c Config) {
	pools := p.removedPools
	listeners := p.removedListeners
	for _, u := range p.config.Upstreams {
		pools = append(pools, u.Pool)
	}
	for _, l := range p.config.Listeners {
		listeners = append(listeners, l.Proxy)
	}
	otherServices := make(map[string]bool)
	for _, pool := range pools {
		otherServices[pool.Name()] = p.otherServices[pool.Name()]
	}
	for name, u := range c.Upstreams {
		otherServices[name] = u.OtherService
	}
	p.otherServices = otherServices
	p.config = c
	p.routeShares = make(map[string][]route.Share)
	p.sessionTests = make(map[intent.Place]*sessionTest)
	p.SetRemoved(pools, listeners)
}

// SetRemoved sets the pools and listeners that are not in the configuration any more, but may have connections.
func (p *Path) SetRemoved(pools []*balancer.Pool, listeners []*proxy.Listener) {
	p.removedPools = slices.DeleteFunc(slices.Clone(pools), func(pool *balancer.Pool) bool { return p.config.Upstreams[pool.Name()].Pool != nil })
	p.removedListeners = slices.DeleteFunc(slices.Clone(listeners), func(l *proxy.Listener) bool { return p.config.Listeners[l.Name()].Proxy != nil })
}

// View describes the configuration and the pools. It calls successors only if removed upstreams have connections left.
func (p *Path) View(successors func() intent.Successors) intent.View {
	v := intent.View{Member: p.config.Member, Shared: p.config.Shared, Over: p.config.Over, NoDevices: p.config.NoDevices}
	for name, u := range p.config.Upstreams {
		v.Upstreams = append(v.Upstreams, intent.Upstream{
			Name: name, Sources: u.Sources, OtherService: u.OtherService, RebalanceRate: u.RebalanceRate, Endpoints: u.endpoints(),
		})
	}
	if len(p.removedPools) > 0 {
		v.Upstreams = append(v.Upstreams, p.removedUpstreams(v.Upstreams, successors())...)
	}
	v.Locate = p.locator(v.Upstreams)
	slices.SortFunc(v.Upstreams, func(a, b intent.Upstream) int { return strings.Compare(a.Name, b.Name) })
	for _, name := range slices.Sorted(maps.Keys(p.config.Listeners)) {
		l := p.config.Listeners[name]
		v.Listeners = append(v.Listeners, intent.Listener{Name: name, Addresses: l.Addresses, Routed: l.Settings.Routes != nil, Routes: l.shareRoutes()})
	}
	return v
}

// Connected returns the endpoints of a pool that have connections, including those that have left it.
func Connected(pool *balancer.Pool) []balancer.EndpointStatus {
	return append(slices.DeleteFunc(pool.Status().Endpoints, func(e balancer.EndpointStatus) bool { return e.Connections == 0 }), pool.Absent()...)
}

// endpoints returns the endpoints of the pool, followed by the absent ones. These are outside the pool, but discovery lists them as
// unready, or they still have connections. Failing means that an endpoint fails a check, and Down that its clients must therefore leave.
func (u Upstream) endpoints() (all []intent.Endpoint) {
	var toEmpty []string
	if u.CloseOnDown {
		toEmpty = u.Pool.Down()
	}
	describe := func(status balancer.EndpointStatus, discovered discovery.Status) intent.Endpoint {
		return u.withDelivery(status, intent.Endpoint{
			Address: status.Address, Name: status.Name, Node: status.Node, Source: status.Source,
			Connections: int(status.Connections), Down: slices.Contains(toEmpty, status.Address),
			Pod: discovered.UID, Discovery: discovered.Presence,
		})
	}
	for _, status := range u.Pool.Status().Endpoints {
		e := describe(status, u.Inventory.MemberStatus(status.Address))
		e.Failing = !status.Up && !status.Refusing // A full node refuses new clients, but still runs.
		all = append(all, e)
	}
	for _, absent := range u.Inventory.Absent() {
		e := describe(absent.Endpoint, absent.Status)
		e.Absent = true
		all = append(all, e)
	}
	return all
}

// withDelivery adds the results of the delivery checks to an endpoint. A flag is set if any check reports it.
func (u Upstream) withDelivery(s balancer.EndpointStatus, e intent.Endpoint) intent.Endpoint {
	for _, check := range u.Delivery {
		outside, evict := check.Result().Outside(s.Node, s.Address)
		e.Outside = e.Outside || outside
		e.Down = e.Down || evict
		e.Unreachable = e.Unreachable || check.Unreachable(s.Node, s.Address)
	}
	return e
}

// shareRoutes returns the routes of a listener that have a share.
func (l Listener) shareRoutes() (routes []intent.ShareRoute) {
	if l.Settings.Routes == nil {
		return nil
	}
	for i, c := range l.Settings.Routes.Choices {
		if c.Share == 0 {
			continue
		}
		settableIndex, found := l.Settable[c.Upstream]
		settable := found && settableIndex == i
		routes = append(routes, intent.ShareRoute{Name: c.Name, Upstream: c.Upstream, InFile: c.Share.Thousandths(), Settable: settable})
	}
	return routes
}

// Apply puts the drains and shares of a state in force. routesVersion grows whenever a listener is reconfigured.
func (p *Path) Apply(s *intent.State) (routesVersion uint64) {
	for _, u := range p.config.Upstreams {
		setDrains(u.Pool, s.Drains)
	}
	for _, pool := range p.removedPools {
		setDrains(pool, s.Drains)
	}
	for _, l := range p.removedListeners {
		successor := p.config.Listeners[s.RenamedListeners[l.Name()]].Proxy // It is nil unless the listener was renamed.
		l.Retire(successor)
	}
	for name, l := range p.config.Listeners {
		p.configureListener(name, l, l.routeSharesIn(name, s))
	}
	return p.routesVersion
}

// configureListener gives a listener its settings with these shares, unless it has them already. Nil means the configured shares.
func (p *Path) configureListener(name string, l Listener, shares []route.Share) {
	before, configured := p.routeShares[name]
	if configured && slices.Equal(shares, before) {
		return
	}
	settings := *l.Settings
	if shares != nil {
		settings.Routes = settings.Routes.WithShares(shares)
	}
	l.Proxy.Configure(&settings)
	p.routeShares[name] = shares
	p.routesVersion++
}

// setDrains tells a pool which of its endpoints are drained, including those that it gets later.
func setDrains(pool *balancer.Pool, drains *intent.Drains) {
	pool.SetDrains(func(address, name, node string) (string, bool) {
		d, drained := drains.Of(intent.Subject{Upstream: pool.Name(), Address: address, Name: name, Node: node})
		return d.Reason, drained
	})
}

// routeSharesIn returns the shares of all routes, or nil if none was set manually.
func (l Listener) routeSharesIn(name string, s *intent.State) (shares []route.Share) {
	for upstream, i := range l.Settable {
		set, found := s.Shares[intent.Route{Listener: name, Upstream: upstream}]
		if !found {
			continue
		}
		if shares == nil {
			choices := l.Settings.Routes.Choices
			for _, c := range choices[:len(choices)-1] { // The last one is for the clients that meet no rule.
				shares = append(shares, c.Share)
			}
		}
		shares[i] = route.ShareOf(set.Size)
	}
	return shares
}

// Conns returns the connections of all listeners, and the long gRPC calls of all upstreams.
func (p *Path) Conns() iter.Seq[served.Conn] {
	var parts []iter.Seq[served.Conn]
	for _, l := range p.removedListeners {
		parts = append(parts, l.Conns())
	}
	for _, l := range p.config.Listeners {
		parts = append(parts, l.Proxy.Conns())
	}
	for _, u := range p.config.Upstreams {
		if u.Calls != nil {
			parts = append(parts, u.Calls())
		}
	}
	return func(yield func(served.Conn) bool) {
		for _, part := range parts {
			for c := range part {
				if !yield(c) {
					return
				}
			}
		}
	}
}

// CRLVersion returns a number that grows whenever a listener loads a new CRL. A new configuration may also lower it.
func (p *Path) CRLVersion() (sum uint64) {
	for _, l := range p.config.Listeners {
		if store := l.Settings.Certificates; store != nil {
			sum += store.CRLVersion()
		}
	}
	return sum
}

// Takes reports whether an upstream has an endpoint that works and would accept another client.
func (p *Path) Takes(upstream string) bool {
	u, found := p.config.Upstreams[upstream]
	return found && u.Pool.Takes()
}

// MovesLive reports whether an upstream is configured to move its clients live.
func (p *Path) MovesLive(upstream string) bool { return p.config.Upstreams[upstream].MoveLive }

// Offers reports whether an endpoint is in service: up and not draining. name is its node's name, or else its own name or address.
func (p *Path) Offers(place intent.Place) (name string, offered bool) {
	u, found := p.config.Upstreams[place.Upstream]
	if !found {
		return place.Address, false
	}
	for _, e := range u.Pool.Status().Endpoints {
		if e.Address == place.Address {
			return cmp.Or(e.Node, e.Name, e.Address), e.Up && !e.Draining
		}
	}
	return place.Address, false
}

// Surplus returns by how many connections the endpoints of an upstream exceed their fair share. With applyThreshold, the upstream's
// threshold is tolerated. An upstream with automatic rebalancing has no surplus until its endpoints have been stable for settleTime.
func (p *Path) Surplus(upstream string, applyThreshold bool) (surplus map[string]int, waitsFor string) {
	u, found := p.config.Upstreams[upstream]
	if !found {
		return nil, ""
	}
	automatic := u.RebalanceRate > 0
	if automatic && time.Since(u.Inventory.Changed()) < settleTime {
		return nil, "the endpoints have changed within the last minute"
	}
	threshold := 0
	if applyThreshold {
		threshold = u.Threshold
	}
	return u.Pool.Surplus(threshold, automatic)
}
