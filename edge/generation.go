package edge

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/sockets"
	"github.com/mqedge/mqedge/edge/statefile"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/ports"
)

// generation is a configuration with the components that serve it.
type generation struct {
	config        *configs.Config
	upstreams     map[string]*upstream
	listeners     map[string]*listener
	sockets       map[string]*socket           // by socketKey
	owners        map[*socket]string           // the names of their listeners
	protocols     map[string]string            // of upstreams: that of the first listener that uses it
	forHTTP       map[string]bool              // upstreams that get HTTP requests
	automatic     map[string]*acme.Certificate // by file
	departed      []*proxy.Listener            // removed, but may have connections
	departedPools []*balancer.Pool             // likewise
	accessLog     *accesslog.Log               // nil = none
	stateFile     *statefile.File              // nil = none
	admin         *adminServer                 // nil = off
	gossip        *member                      // nil = not a member
	awaited       []sockets.Awaited            // configured addresses that another process still has
	fallible      []fallible                   // the components whose problems the status shows
	inForce       chan struct{}                // closed when the generation is

	// These read files of the host, for all listeners and upstreams together.
	slowClients, localPorts func() int
}

type listener struct {
	proxy    *proxy.Listener
	settings *proxy.Settings // with the shares of the file
	certs    *certs.Store    // nil = plain TCP from clients
	tickets  *certs.Tickets  // of certs
	sockets  []*socket
}

type socket struct {
	*proxy.Socket
	component string             // its name
	from      *sockets.Inherited // nil: it was opened by this process
}

// prepare returns the generation for c without the awaited addresses, and the plan that starts its components. An error leaves nothing open, and old continues
// unchanged.
//
// Components start in the order in which they are used here, and stop in the reverse order.
func (e *Edge) prepare(c *configs.Config, old *generation, without []sockets.Awaited) (_ *generation, _ *component.Plan, err error) {
	plan := e.components.Plan()
	defer func() {
		if err != nil {
			plan.Abort()
		}
	}()
	g := &generation{
		config:    c,
		upstreams: make(map[string]*upstream),
		listeners: make(map[string]*listener),
		sockets:   make(map[string]*socket),
		owners:    make(map[*socket]string),
		protocols: make(map[string]string),
		forHTTP:   make(map[string]bool),
		automatic: make(map[string]*acme.Certificate),
		awaited:   without,
		inForce:   make(chan struct{}),

		slowClients: sync.OnceValue(limits.SlowClients), localPorts: sync.OnceValue(ports.Available),
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(c.Listeners))) {
		for upstream, protocol := range c.Listeners[name].Protocols() {
			g.protocols[upstream] = protocol
			g.forHTTP[upstream] = g.forHTTP[upstream] || protocol == string(proxy.HTTP)
		}
	}
	if g.accessLog, err = e.useAccessLog(plan, c.AccessLog); err != nil {
		return nil, nil, err
	}
	if err = e.useStateFile(plan, g, old.config == nil); err != nil {
		return nil, nil, err
	}
	if err = e.useGossip(plan, g, old.config == nil); err != nil {
		return nil, nil, err
	}
	if err = e.useACME(plan, g); err != nil {
		return nil, nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(c.Upstreams)) {
		if g.upstreams[name], err = e.useUpstream(plan, name, g); err != nil {
			return nil, nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		if g.listeners[name], err = e.useListener(plan, name, g); err != nil {
			return nil, nil, err
		}
	}
	if err = e.useReadiness(plan, g); err != nil {
		return nil, nil, err
	}
	e.useHookGate(plan, g)
	e.useMaintenance(plan, g)
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		for i, addr := range c.Listeners[name].Bind {
			if g.awaits(sockets.Listener, addr) {
				continue
			}
			if err = e.useSocket(plan, name, i, addr, g, old); err != nil {
				return nil, nil, fmt.Errorf("listeners.%s.bind: %w", name, err)
			}
		}
	}
	if !g.awaits(sockets.Admin, "") && c.Admin.Bind != "" {
		if g.admin, err = e.useAdmin(plan, g, old); err != nil {
			return nil, nil, fmt.Errorf("admin.bind: %w", err)
		}
	}
	if err = e.incoming.useDestinations(plan, g); err != nil {
		return nil, nil, err
	}
	if err = e.useAutoReload(plan, g); err != nil {
		return nil, nil, err
	}
	return g, plan, nil
}

// inUse returns the inherited sockets that the generation has.
func (g *generation) inUse() []*sockets.Inherited {
	var out []*sockets.Inherited
	for _, s := range g.sockets {
		if s.from != nil {
			out = append(out, s.from)
		}
	}
	if g.admin != nil && g.admin.from != nil {
		out = append(out, g.admin.from)
	}
	return out
}
