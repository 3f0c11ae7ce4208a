package edge

import (
	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/refused"
)

// destinations are the listeners and upstreams that adopt the connections of the previous process, by name.
type destinations struct {
	listeners map[string]*proxy.Listener
	upstreams map[string]destination
}

// destination is the part of an upstream that a connection refers to.
type destination struct {
	pool    *balancer.Pool
	sources *ports.Set
}

// useDestinations completes the first plan after an upgrade. It adds the listeners and upstreams that only the previous process has, as
// if a reload had removed them, so that their connections can be handed over too. in may be nil.
func (in *incomingHandover) useDestinations(plan *component.Plan, g *generation) error {
	h := plan.Inherited()
	if h == nil || in == nil || in.receiver == nil {
		return nil
	}
	d := destinations{make(map[string]*proxy.Listener), make(map[string]destination)}
	for name, l := range g.listeners {
		d.listeners[name] = l.proxy
	}
	for name, up := range g.upstreams {
		d.upstreams[name] = destination{up.pool, up.sources}
	}
	// Every listener and every pool has an entry under these keys. If one cannot be read, the connections drain in the previous process.
	listeners, _ := h.Keys("refused")
	upstreams, _ := h.Keys("upstreams")
	var err error
	for _, name := range upstreams {
		if g.upstreams[name] == nil {
			if d.upstreams[name], err = in.useDepartedUpstream(plan, name); err != nil {
				return err
			}
		}
	}
	for _, name := range listeners {
		if g.listeners[name] == nil {
			if d.listeners[name], err = in.useDepartedListener(plan, name); err != nil {
				return err
			}
		}
	}
	in.destinations = d
	return nil
}

// useDepartedUpstream adds a pool without endpoints. Those of the connections that arrive are listed by [balancer.Pool.Absent].
func (in *incomingHandover) useDepartedUpstream(plan *component.Plan, name string) (d destination, err error) {
	upgrades := in.e.upgrades
	inUse := func() bool { return !upgrades.Released() || isConnected(d.pool) }
	d.pool, err = component.Use(plan, component.Spec[*balancer.Pool]{
		Name: "upstreams." + name + ".pool", Departed: true,
		State: component.Carry(new([]balancer.HealthState), (*balancer.Pool).HealthStates, "upstreams", name, "standings").Optional(),
		Open:  func(*balancer.Pool) (*balancer.Pool, error) { return balancer.New(name, balancer.Options{}), nil },
		InUse: func(*balancer.Pool) bool { return inUse() },
	})
	if err != nil {
		return d, err
	}
	d.sources, err = component.Use(plan, component.Spec[*ports.Set]{
		Name: "upstreams." + name + ".source_addresses", Departed: true,
		Stateless: "each connection that is handed over brings its source port",
		Open:      func(*ports.Set) (*ports.Set, error) { return ports.New(), nil },
		InUse:     func(*ports.Set) bool { return inUse() },
	})
	return d, err
}

// useDepartedListener adds a listener without sockets. Its settings do not matter, since they only apply to new connections.
func (in *incomingHandover) useDepartedListener(plan *component.Plan, name string) (*proxy.Listener, error) {
	e := in.e
	var before []refused.Entry
	return component.Use(plan, component.Spec[*proxy.Listener]{
		Name: "listeners." + name, Departed: true,
		State: component.Carry(&before, latestRefusals, "refused", name).Optional(),
		Open: func(*proxy.Listener) (*proxy.Listener, error) {
			l := proxy.NewListener(name, e.relay, e.proxyMetrics, e.log, &proxy.Settings{Protocol: proxy.TCP})
			l.RestoreRefused(before)
			return l, nil
		},
		InUse: func(l *proxy.Listener) bool { return !e.upgrades.Released() || l.Stats().Active > 0 },
	})
}
