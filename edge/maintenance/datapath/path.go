// Package datapath presents the listeners and pools of an edge to package maintenance, and puts drains and shares in force in them.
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
	"github.com/mqedge/mqedge/edge/delivery"
	"github.com/mqedge/mqedge/edge/endpoints"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/route"
	"github.com/mqedge/mqedge/proxy/served"
)

// settleTime is how long automatic rebalancing waits after the endpoints have changed. During a rollout it would otherwise evict clients to
// a pod that is the next to terminate.
const settleTime = time.Minute

// Config is what a configuration says about maintenance, with the components that serve it.
type Config struct {
	Member, Shared bool          // As in [intent.View].
	Over           time.Duration // drain.over
	Upstreams      map[string]Upstream
	Listeners      map[string]Listener
}

// Upstream is an upstream of the configuration.
type Upstream struct {
	Pool           *balancer.Pool
	Merger         *endpoints.Merger
	Gossip         *endpoints.Gossip            // Nil if no endpoints come from gossip.
	Sources        []string                     // As in [intent.Upstream].
	Calls          func() iter.Seq[served.Conn] // It lists the gRPC calls that may never end. It is nil for other protocols.
	Delivery       []*delivery.Check            // The checks that judge its nodes.
	CloseOnDown    bool
	MoveLive       bool
	SharedSessions bool
	// KeepsNoSessions tests an endpoint, and blocks meanwhile. It may be nil.
	KeepsNoSessions func(ctx context.Context, address string) bool
	// RebalanceRate is 0 without automatic rebalancing. Threshold is the percentage by which an endpoint may exceed its share.
	RebalanceRate, Threshold int
}

// Listener is a listener of the configuration.
type Listener struct {
	Proxy     *proxy.Listener
	Addresses []string
	Settings  *proxy.Settings // With the shares of the file.
	Settable  map[string]int  // The indexes of the routes whose share can be set by hand, by upstream.
}

// Path is the data path of an edge. It is not safe for concurrent use: the coordinator calls it under its lock.
type Path struct {
	config           Config
	removedPools     []*balancer.Pool
	removedListeners []*proxy.Listener
	shares           map[string][]route.Share // Those that the listeners have, by name.
	sessionTests     map[intent.Place]*sessionTest
	routes           uint64 // Counts the changes of routes.
}

// Configure replaces the configuration. The listeners get their settings with the next call of [Path.Apply], together with the shares that were set by hand.
func (p *Path) Configure(c Config) {
	pools, listeners := p.removedPools, p.removedListeners
	for _, u := range p.config.Upstreams {
		pools = append(pools, u.Pool)
	}
	for _, l := range p.config.Listeners {
		listeners = append(listeners, l.Proxy)
	}
	p.config, p.shares = c, make(map[string][]route.Share)
	p.sessionTests = make(map[intent.Place]*sessionTest)
	p.SetRemoved(pools, listeners)
}

// SetRemoved sets the pools and listeners that are not in the configuration any more, but may have connections.
func (p *Path) SetRemoved(pools []*balancer.Pool, listeners []*proxy.Listener) {
	p.removedPools = slices.DeleteFunc(slices.Clone(pools), func(pool *balancer.Pool) bool { return p.config.Upstreams[pool.Name()].Pool != nil })
	p.removedListeners = slices.DeleteFunc(slices.Clone(listeners), func(l *proxy.Listener) bool { return p.config.Listeners[l.Name()].Proxy != nil })
}

// View describes the configuration and the pools.
func (p *Path) View() intent.View {
	v := intent.View{Member: p.config.Member, Shared: p.config.Shared, Over: p.config.Over}
	for name, u := range p.config.Upstreams {
		v.Upstreams = append(v.Upstreams, intent.Upstream{Name: name, Sources: u.Sources, RebalanceRate: u.RebalanceRate, Endpoints: u.endpoints()})
	}
	for _, pool := range p.removedPools {
		u := intent.Upstream{Name: pool.Name(), Removed: true}
		for _, e := range Connected(pool) {
			u.Endpoints = append(u.Endpoints, intent.Endpoint{
				Address: e.Address, Name: e.Name, Node: e.Node, Connections: int(e.Connections), Absent: true,
				Down: isDown(v.Upstreams, e.Address), Discovery: p.anyAnnouncement(e.Address),
			})
		}
		v.Upstreams = append(v.Upstreams, u)
	}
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

func (u Upstream) endpoints() (all []intent.Endpoint) {
	var down []string
	if u.CloseOnDown {
		down = u.Pool.Down()
	}
	add := func(e balancer.EndpointStatus, absent bool, a intent.Announcement) {
		all = append(all, u.judged(e, intent.Endpoint{
			Address: e.Address, Name: e.Name, Node: e.Node, Source: e.Source, Connections: int(e.Connections),
			Absent: absent, Down: slices.Contains(down, e.Address), Failing: !absent && !e.Up && !e.Refusing, Discovery: a,
		}))
	}
	for _, e := range u.Pool.Status().Endpoints {
		add(e, false, intent.Unknown)
	}
	for _, e := range u.Merger.Absent() {
		a := u.announcement(e.Address)
		if a == intent.Unknown && e.Source != "" { // It was unready before a reload or an upgrade, and gossip has yet to learn of it again.
			a = intent.Announced
		}
		add(e, true, a)
	}
	pods := u.Merger.Pods()
	for i := range all {
		if pod, listed := pods.At(all[i].Address); listed {
			all[i].Pod, all[i].Discovery = pod.UID, u.announcement(pod.Address)
		}
	}
	return all
}

// judged adds the verdicts of the delivery checks to an endpoint.
func (u Upstream) judged(s balancer.EndpointStatus, e intent.Endpoint) intent.Endpoint {
	for _, check := range u.Delivery {
		outside, evict := check.Result().Outside(s.Node, s.Address)
		e.Outside, e.Down = e.Outside || outside, e.Down || evict
	}
	return e
}

func (u Upstream) announcement(address string) intent.Announcement {
	switch pod, listed := u.Merger.Pods().At(address); {
	case pod.Terminating:
		return intent.Withdrawn
	case listed:
		return intent.Announced
	}
	switch withdrawn, known := u.Gossip.Withdrawn(address); {
	case !known:
		return intent.Unknown
	case withdrawn:
		return intent.Withdrawn
	}
	return intent.Announced
}

// isDown reports whether any upstream wants the clients of an address to leave. It is for removed upstreams, which have no checks.
func isDown(upstreams []intent.Upstream, address string) bool {
	return slices.ContainsFunc(upstreams, func(u intent.Upstream) bool {
		return slices.ContainsFunc(u.Endpoints, func(e intent.Endpoint) bool { return e.Down && e.Address == address })
	})
}

// anyAnnouncement returns what discovery says of an endpoint of a removed upstream, which may now belong to any other.
func (p *Path) anyAnnouncement(address string) (found intent.Announcement) {
	for _, u := range p.config.Upstreams {
		switch a := u.announcement(address); a {
		case intent.Announced:
			return a
		case intent.Withdrawn:
			found = a
		}
	}
	return found
}

func (l Listener) shareRoutes() (routes []intent.ShareRoute) {
	if l.Settings.Routes == nil {
		return nil
	}
	for i, c := range l.Settings.Routes.Choices {
		if at, settable := l.Settable[c.Upstream]; c.Share != 0 {
			routes = append(routes, intent.ShareRoute{Name: c.Name, Upstream: c.Upstream, InFile: c.Share.Thousandths(), Settable: settable && at == i})
		}
	}
	return routes
}

// Apply puts the drains and shares of a state in force.
func (p *Path) Apply(s *intent.State) (routes uint64) {
	for _, u := range p.config.Upstreams {
		drain(u.Pool, s.Drains)
	}
	for _, pool := range p.removedPools {
		drain(pool, s.Drains)
	}
	for _, l := range p.removedListeners {
		l.Retire(p.config.Listeners[s.RenamedListeners[l.Name()]].Proxy)
	}
	for name, l := range p.config.Listeners {
		shares := l.shares(name, s)
		if before, configured := p.shares[name]; configured && slices.Equal(shares, before) {
			continue
		}
		settings := *l.Settings
		if shares != nil {
			settings.Routes = settings.Routes.WithShares(shares)
		}
		l.Proxy.Configure(&settings)
		p.shares[name] = shares
		p.routes++
	}
	return p.routes
}

func drain(pool *balancer.Pool, drains *intent.Drains) {
	pool.SetDrains(func(address, name, node string) (string, bool) {
		d, drained := drains.Of(intent.Subject{Place: intent.Place{Upstream: pool.Name(), Address: address}, Name: name, Node: node})
		return d.Reason, drained
	})
}

// shares returns the shares of all routes, or nil if they are those of the file.
func (l Listener) shares(name string, s *intent.State) (shares []route.Share) {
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

// CRLVersion returns the sum of the versions of all listeners' CRLs.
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

// Offers reports whether an endpoint works and gets new clients. It also returns its name, or else its address.
func (p *Path) Offers(place intent.Place) (name string, offered bool) {
	if u, found := p.config.Upstreams[place.Upstream]; found {
		for _, e := range u.Pool.Status().Endpoints {
			if e.Address == place.Address {
				return cmp.Or(e.Node, e.Name, e.Address), e.Up && !e.Draining
			}
		}
	}
	return place.Address, false
}

// Surplus returns by how many connections the endpoints of an upstream exceed their fair share.
func (p *Path) Surplus(upstream string, threshold bool) (surplus map[string]int, waitsFor string) {
	u, found := p.config.Upstreams[upstream]
	if !found {
		return nil, ""
	}
	if u.RebalanceRate > 0 && time.Since(u.Merger.Changed()) < settleTime {
		return nil, "the endpoints have changed within the last minute"
	}
	if !threshold {
		u.Threshold = 0
	}
	return u.Pool.Surplus(u.Threshold, u.RebalanceRate > 0)
}
