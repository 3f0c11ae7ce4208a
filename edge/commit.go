package edge

import (
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/proxy"
)

// overlap is how long some replaced components continue beside their successor: the access log for connections that are just ending, the admin server for the
// request that caused the reload.
const overlap = time.Second

// commit replaces old by g. It cannot fail.
func (e *Edge) commit(g, old *generation, plan *component.Plan) {
	e.journal.Configure(g.config.Log.Level, g.config.Log.Format)
	e.journal.Forward(syslogOptions(g.config.Log.Syslog, "process"))
	plan.Commit()
	g.fallible = component.Current[fallible](e.components)
	g.departed = component.Departed[*proxy.Listener](e.components)
	for _, l := range g.departed {
		l.LogTo(g.accessLog)
	}
	for name := range old.listeners {
		if g.listeners[name] == nil {
			e.proxyMetrics.Forget(name)
		}
	}
	g.departedPools = component.Departed[*balancer.Pool](e.components)
	e.maintenance.Configure(func() { e.path.SetRemoved(g.departedPools, g.departed) }, time.Now())
	e.current.Store(g)
	close(g.inForce)
}

func (e *Edge) loopStalled(loop int, since time.Duration) {
	e.stalls.Inc()
	e.log.Error("an event loop is stuck, and its connections with it", "loop", loop, "since", since.String())
}

// nameResolved is called with an error when the name of an endpoint cannot be resolved any more, and without one when it can be again.
func (e *Edge) nameResolved(name string, err error) {
	if err != nil {
		e.log.Warn("endpoint's name cannot be resolved; its last known addresses stay in use", "name", name, "error", err)
		return
	}
	e.log.Info("endpoint's name can be resolved again", "name", name)
}

func (e *Edge) endpointChanged(c balancer.Change) {
	if c.Up {
		e.log.Info("endpoint is back", "upstream", c.Upstream, "endpoint", c.Address, "name", balancer.LogName(c.Name), "reason", c.Reason)
		return
	}
	e.log.Warn("endpoint is out of use", "upstream", c.Upstream, "endpoint", c.Address, "name", balancer.LogName(c.Name), "reason", c.Reason)
}
