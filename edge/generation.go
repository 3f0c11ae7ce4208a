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
	"github.com/mqedge/mqedge/edge/statefile"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/accesslog"
	"github.com/mqedge/mqedge/proxy/forwarded"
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
	served        configs.Served               // all protocols of each upstream
	ownCalls      map[string]forwarded.Calls   // of upstreams that get gRPC calls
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
	reads         int                          // How often the configuration has been read and applied. Components that read files are replaced when it changes.
	callLoops     int                          // The number of upstreams of gRPC calls since the start, which take the event loops in turn.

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

// next returns the generation for c that follows g. It has no components yet.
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
		automatic: make(map[string]*acme.Certificate),
		inForce:   make(chan struct{}),

		reads: g.reads, callLoops: g.callLoops, slowClients: sync.OnceValue(limits.SlowClients), localPorts: sync.OnceValue(ports.Available),
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(c.Listeners))) {
		maps.Copy(next.protocols, c.Listeners[name].Protocols())
	}
	return next
}

// addedMemory estimates the memory for the listeners, upstreams and endpoints that c has and g lacks. Most of it is the stacks of goroutines.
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

func (g *generation) proxies() []*proxy.Listener {
	return partsOf(g.listeners, func(l *listener) *proxy.Listener { return l.proxy })
}

// partsOf returns one part of each listener or upstream that has it.
func partsOf[T, P any](all map[string]T, part func(T) *P) (parts []*P) {
	for _, one := range all {
		if p := part(one); p != nil {
			parts = append(parts, p)
		}
	}
	return parts
}
