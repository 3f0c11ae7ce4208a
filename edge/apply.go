package edge

import (
	"fmt"
	"path/filepath"
	"runtime"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/proxy"
)

// briefGrace is the time for work that is just finishing. For example, a replaced access log or admin server keeps running this long.
const briefGrace = time.Second

// apply builds and installs a [generation], which is a configuration with its running components.
func (e *Edge) apply(components *component.Set, c *configs.Config, problems configs.Problems) error {
	if problems.Err() != nil {
		return &ConfigError{problems}
	}
	old := e.current.Load()
	if err := e.files.ReserveComponents(old.addedMemory(c)); err != nil {
		return fmt.Errorf("adding listeners, upstreams and endpoints is %w", err) // "... is postponed for lack of memory"
	}
	g := old.next(c)
	g.loadCount++ // A new count replaces the certificate stores, which rereads their files.
	identity := containerIdentity(c, e.options.ConfigFile)
	if coldStart := old.config == nil && e.options.Predecessor == nil; coldStart {
		e.journal.Configure(c.Log.Level, c.Log.Format) // The waits below log their reasons.
		// If the same edge already serves in another container, this process must wait for an upgrade.
		if waiter := e.successors.Claim(identity); waiter != nil {
			return &MustWaitError{waiter}
		}
		g.awaited = e.addresses.awaitStart(c) // Bind addresses that another process still holds are opened later.
	} else {
		g.awaited = e.addresses.stillAwaited(c)
	}
	if err := e.install(components, g); err != nil {
		return err
	}
	e.successors.Configure(identity)
	for _, p := range problems {
		e.log.Warn("configuration: " + p.String())
	}
	return nil
}

// install gives a new generation its components and puts it in force. An error leaves nothing open, and the previous one continues unchanged.
func (e *Edge) install(components *component.Set, g *generation) error {
	p := e.newPlanner(components, g)
	if err := p.prepare(); err != nil {
		p.plan.Abort()
		return err
	}
	e.commit(components, p.plan, g)
	e.inheritedSockets.Settle(g.inheritedInUse(), e.log) // Close the unused ones, except systemd's.
	return nil
}

func (e *Edge) newPlanner(components *component.Set, g *generation) *planner {
	return &planner{
		residents: e.residents, plan: components.Plan(), g: g, old: e.current.Load(), options: e.options, reloader: e.reloader, incoming: e.incoming,
		admin: admin.Options{
			Source: e.status(), Control: e.control(), Gatherer: e.registry, TryEndpoints: e.readiness.await, Logger: e.log,
			Version: e.version(), WrapCommand: e.options.WrapCommand,
		},
	}
}

// version describes this process for the admin address.
func (e *Edge) version() admin.Version {
	v := admin.Version{Version: e.options.Version, Commit: vcsRevision(), Go: runtime.Version(), Started: e.started}
	if !e.options.InContainer {
		v.Program = e.options.Program
	}
	if e.options.ConfigFile != "" {
		v.ConfigFile, _ = filepath.Abs(e.options.ConfigFile) // Without a working directory, the path stays unknown.
	}
	return v
}

// commit replaces the generation in force by g. It cannot fail.
func (e *Edge) commit(components *component.Set, plan *component.Plan, g *generation) {
	e.journal.Configure(g.config.Log.Level, g.config.Log.Format)
	e.journal.Forward(syslogOptions(g.config.Log.Syslog, "process"))
	plan.Commit()
	g.problemReporters = component.Current[fallible](components)
	// A departed component has been removed from the configuration, but may still have connections.
	g.departedListeners = component.Departed[*proxy.Listener](components)
	for _, l := range g.departedListeners {
		l.LogTo(g.accessLog)
	}
	for name := range e.current.Load().listeners {
		if g.listeners[name] == nil {
			e.proxyMetrics.Forget(name)
		}
	}
	g.departedPools = component.Departed[*balancer.Pool](components)
	// The callback runs under the maintenance coordinator's lock.
	e.maintenance.Configure(func() { e.dataPath.SetRemoved(g.departedPools, g.departedListeners) }, time.Now())
	e.current.Store(g)
	close(g.committed)
}
