package edge

import (
	"maps"
	"slices"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/statedir"
	"github.com/mqedge/mqedge/edge/statefile"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/ports"
)

// generation is one configuration together with the components that serve it. Each reload builds a new generation, which shares the
// unchanged components with the previous generation. A planner fills in the fields, and [Edge.commit] puts the generation in force.
type generation struct {
	config            *configs.Config
	upstreams         map[string]*upstream
	listeners         map[string]*listener
	sockets           map[string]*socket           // The listening sockets, by socketKey.
	owners            map[*socket]string           // The name of the listener that uses each socket.
	protocols         map[string]string            // By upstream: the protocol of the first listener, by name, that uses it.
	served            configs.Served               // By upstream: all protocols with which listeners use it.
	ownCalls          map[string]forwarded.Calls   // By upstream: the headers and path prefix of mqedge's own gRPC calls.
	acmeCerts         map[string]*acme.Certificate // The ACME certificates, by the file that stores them.
	departedListeners []*proxy.Listener            // Listeners that a reload has removed, but that may still have connections.
	departedPools     []*balancer.Pool             // The pools of removed upstreams, which may still have connections.
	accessLog         *accesslog.Log               // It is nil without an access log.
	state             *statedir.Assignment         // The paths of the state files.
	stateFile         *statefile.File              // It is nil without a state file.
	admin             *adminServer                 // It is nil if the admin server is off.
	gossip            *member                      // It is nil without gossip.
	awaited           []sockets.Awaited            // Configured addresses that a different process still holds.
	problemReporters  []fallible                   // The components whose problems the status shows.
	committed         chan struct{}                // It is closed when the generation has been put in force.

	// loadCount counts how often a configuration has been read and applied. Components that read files, such as certificate stores, use the
	// count as their settings. So every reload replaces them, and their files are read again.
	loadCount int
	// nextCallLoop counts the gRPC upstreams that have been created since the start. The count chooses the event loop of the next gRPC
	// upstream, so that these upstreams are spread over the loops.
	nextCallLoop int

	// slowClients returns how many new connections may wait for their clients' bytes, and localPorts how many source ports the host has.
	// Each reads the host's files only once per generation.
	slowClients, localPorts func() int
}

// listener holds the components that serve one listener of the configuration.
type listener struct {
	proxy    *proxy.Listener
	settings *proxy.Settings // Its routes have the shares from the file, without changes by commands.
	certs    *certs.Store    // It is nil if clients connect without TLS.
	tickets  *certs.Tickets  // The session ticket keys that certs uses.
	sockets  []*socket
}

// socket is a listening socket of a listener.
type socket struct {
	*proxy.Socket
	component string             // The socket's name as a component.
	inherited *sockets.Inherited // It is nil if this process has opened the socket itself.
}

// next returns the generation that follows g and has the configuration c. The new generation has no components yet.
func (g *generation) next(c *configs.Config) *generation {
	next := &generation{
		config:    c,
		upstreams: make(map[string]*upstream),
		listeners: make(map[string]*listener),
		sockets:   make(map[string]*socket),
		owners:    make(map[*socket]string),
		protocols: make(map[string]string),
		served:    c.Served(),
		ownCalls:  c.OwnCalls(),
		acmeCerts: make(map[string]*acme.Certificate),
		committed: make(chan struct{}),

		loadCount: g.loadCount, nextCallLoop: g.nextCallLoop,
		slowClients: sync.OnceValue(limits.SlowClients), localPorts: sync.OnceValue(ports.Available),
	}
	// The names are visited in reverse order, so that the first listener writes last and its protocol wins.
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(c.Listeners))) {
		maps.Copy(next.protocols, c.Listeners[name].Protocols())
	}
	return next
}

// addedMemory estimates how many bytes a reload needs for the listeners, upstreams and endpoints that c has and g lacks. Goroutine stacks
// take most of that memory.
func (g *generation) addedMemory(c *configs.Config) int64 {
	const perPart = 16 << 10
	parts := 0
	for name, l := range c.Listeners {
		if g.listeners[name] == nil {
			parts += 1 + len(l.Bind)
		}
	}
	for name, u := range c.Upstreams {
		if g.upstreams[name] == nil {
			parts += 1 + len(u.Endpoints)
		} else {
			parts += max(len(u.Endpoints)-len(g.config.Upstreams[name].Endpoints), 0)
		}
	}
	return int64(parts) * perPart
}

// inheritedInUse returns the inherited sockets that the generation's listeners and admin server use.
func (g *generation) inheritedInUse() []*sockets.Inherited {
	var out []*sockets.Inherited
	for _, s := range g.sockets {
		if s.inherited != nil {
			out = append(out, s.inherited)
		}
	}
	if g.admin != nil && g.admin.inherited != nil {
		out = append(out, g.admin.inherited)
	}
	return out
}

func (g *generation) proxies() []*proxy.Listener {
	return partsOf(g.listeners, func(l *listener) *proxy.Listener { return l.proxy })
}

// partsOf collects the same part from each listener or upstream, and skips nil parts. For example, it collects the health checks of the
// upstreams that have a check.
func partsOf[T, P any](all map[string]T, part func(T) *P) (parts []*P) {
	for _, one := range all {
		if p := part(one); p != nil {
			parts = append(parts, p)
		}
	}
	return parts
}
