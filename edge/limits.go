package edge

import (
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/budget"
)

// openLimits makes the limits of the process, and exports their metrics. Until they
// run they bound nothing.
func (e *Edge) openLimits() {
	e.limits = limits.New(limits.Options{
		Budget: e.relay.Budget(), Connections: e.countConnections, Logger: e.log,
		BoundConnections: e.options.WatchMemory, SetMemoryLimit: e.options.LimitMemory, PaceGC: e.options.PaceGC,
		Successor: e.options.Predecessor != nil,
	})
	e.registry.MustRegister(e.limits)
}

func (e *Edge) countConnections() (accepted uint64, active int) {
	for _, l := range e.all() {
		s := l.Stats()
		accepted += s.Accepted + s.Adopted
		active += s.Active
	}
	return accepted, active
}

// clientsOf tells the budget whether the connections of a listener may be for hooks.
func clientsOf(c *configs.Config, listener string) budget.Clients {
	l := c.Listeners[listener]
	calls, hooks := false, false
	for upstream, protocol := range l.Protocols() {
		if protocol == string(proxy.GRPC) {
			calls, hooks = true, hooks || c.Upstreams[upstream].ExHook != nil
		}
	}
	switch {
	case calls && l.Protocol == string(proxy.Auto):
		return budget.SomeHooks
	case hooks:
		return budget.OnlyHooks
	case calls:
		return budget.Calls
	}
	return budget.NoHooks
}
