package edge

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/certs/acme"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/cluster"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/datapath"
	"github.com/mqedge/mqedge/edge/hookgate"
	"github.com/mqedge/mqedge/edge/journal"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/sockets"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/reconnect"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Options are settings that are not in the configuration.
type Options struct {
	// Load reads the configuration, at the start and for every reload. The
	// configuration is nil when the problems contain an error.
	Load func() (*configs.Config, configs.Problems)
	// ConfigFile is the file that Load reads, if any. auto_reload watches it, and the default state file is named after it.
	ConfigFile string

	LogOutput io.Writer // nil = standard error
	Version   string

	// Loops is how many event loops carry the connections; zero is the portable
	// implementation. GOMAXPROCS should exceed it.
	Loops int
	// PaceGC lets the edge set GOGC while it runs.
	PaceGC bool
	// WatchMemory lets the edge accept only as many connections as it has open files
	// for, and memory by GOMEMLIMIT and the limits of control groups.
	WatchMemory bool
	// LimitMemory lets an edge that watches set the Go memory limit by the control
	// group's while it runs.
	LimitMemory bool

	// Certificates are used by the listeners of these names in place of those
	// in files. The listener has a tls section all the same.
	Certificates map[string][]certs.KeyPair

	// Predecessor is the process that this one takes the place of, nil if there is none.
	Predecessor *upgrade.Predecessor
	// Sockets were passed by systemd, with its names for them: one with the address or the name of a listener is used by it,
	// one with the address of admin.bind or the name admin by the admin address. They are the edge's.
	Sockets []*os.File
	// Holder names the process that has an address, or returns "". Nil: nobody can tell.
	Holder func(addr string) string
	// Upgrade begins an upgrade for the admin address, or returns why there is none. Nil: this process cannot be upgraded.
	Upgrade func(context.Context) error
	// Stop drains and ends the process for the admin address. It may be called more than once. Nil: it cannot be stopped in this way.
	Stop func()
}

// Edge is a running mqedge.
type Edge struct {
	options      Options
	log          *slog.Logger
	journal      *journal.Journal
	relay        *relay.Relay
	names        *dial.Names // of endpoints
	registry     *prometheus.Registry
	proxyMetrics *proxy.Metrics
	records      *records.Store // for the whole life of the process
	cluster      *cluster.State
	answers      acme.Answers // to authorities that issue certificates
	maintenance  *maintenance.Coordinator
	hookGate     *hookgate.Gate
	reconnects   reconnect.Tracker
	path         datapath.Path // Only the coordinator uses it.
	reloads      *prometheus.CounterVec
	lastReload   prometheus.Gauge
	failedReload atomic.Pointer[admin.FailedReload] // nil unless the latest reload has failed
	stalls       prometheus.Counter
	started      time.Time
	probeName    string // what the client ids of probes begin with
	limits       *limits.Limits
	readiness    *readiness
	upgrades     *upgrade.Tracker
	incoming     *incomingHandover // nil unless an upgrade has started this process

	mu               sync.Mutex // one start, reload or end at a time; guards what follows
	reads            int        // of the configuration
	components       *component.Set
	callLoops        int // upstreams of gRPC calls since the start
	current          atomic.Pointer[generation]
	draining         atomic.Bool
	ending           sync.Mutex // taken before mu: when a drain begins, and when an upgrade releases what only one process can have
	lingering        sync.WaitGroup
	inheritedSockets sockets.Set
	living           context.Context // ends when everything is closed
	end              context.CancelFunc
}

// New returns an edge that has opened nothing yet.
func New(o Options) *Edge {
	if o.LogOutput == nil {
		o.LogOutput = os.Stderr
	}
	e := &Edge{options: o, started: time.Now(), probeName: probeName(), upgrades: upgrade.NewTracker(o.Version, o.Predecessor)}
	e.living, e.end = context.WithCancel(context.Background())
	e.readiness = newReadiness(o.Predecessor != nil)
	e.journal = journal.New(o.LogOutput)
	e.log = e.journal.Logger()
	e.records = records.New(ownerWithoutGossip())
	e.components = component.NewSet(e.log)
	e.cluster = cluster.New(cluster.Options{Log: e.log, Answers: &e.answers})
	e.maintenance = e.newMaintenance()
	e.hookGate = e.newHookGate()
	e.current.Store(&generation{})
	e.registerMetrics()
	return e
}

// Log returns the logger. Its level and format follow the configuration.
func (e *Edge) Log() *slog.Logger { return e.log }

// Start loads the configuration and opens everything. If it returns nil, clients are served, and the caller must call Run. An error leaves nothing open; for a
// file that cannot be used it is a [*ConfigError].
//
// If another mqedge drains and has the same addresses, Start waits until some of the listeners' are free. The edge takes over the others later.
func (e *Edge) Start() error {
	var err error
	if e.relay, err = relay.New(relay.RelayOptions{Loops: e.options.Loops, OnStall: e.loopStalled}); err != nil {
		return err
	}
	e.registry.MustRegister(relay.NewCollector(e.relay))
	e.names = dial.NewNames(e.nameResolved)
	e.openLimits()
	if err = e.inherit(); err == nil {
		err = e.load()
	}
	if err != nil {
		e.relay.Close()
		return err
	}
	for _, l := range (source{e}).Listeners() {
		if len(l.Addresses) == 0 {
			continue // another process has them
		}
		e.log.Info("serving", "listener", l.Name, "addresses", l.Addresses, "protocol", l.Protocol, "tls", l.TLS, "upstream", l.Upstream)
	}
	e.logAdminAddress()
	if len(e.Awaited()) > 0 {
		e.lingering.Go(e.claim)
	}
	return nil
}

// inherit declares the residents, and takes over the sockets and the state that this process was started with.
func (e *Edge) inherit() error {
	for _, f := range e.options.Sockets {
		e.inheritedSockets.Add(sockets.Systemd, f.Name(), f)
	}
	err := e.components.Add(e.residents()...)
	if previous := e.options.Predecessor; err == nil && previous != nil {
		e.incoming, err = newIncomingHandover(e, previous)
	}
	return err
}

func (e *Edge) logAdminAddress() {
	if a := e.AdminAddress(); a != nil {
		e.log.Info("admin address", "url", "http://"+a.String()+"/")
	}
}

// lockUnlessDraining locks e.mu and returns true, unless a shutdown has begun. It does not wait for the end of the shutdown, which holds the lock.
func (e *Edge) lockUnlessDraining() bool {
	if e.draining.Load() {
		return false
	}
	e.mu.Lock()
	if e.draining.Load() {
		e.mu.Unlock()
		return false
	}
	return true
}

// lockForLoad locks e.mu, or returns why the configuration must not change now.
func (e *Edge) lockForLoad() error {
	if !e.lockUnlessDraining() {
		return errDraining
	}
	if e.upgrades.Frozen() {
		e.mu.Unlock()
		return errUpgrading
	}
	return nil
}

// load reads and applies the first configuration.
func (e *Edge) load() error {
	if err := e.lockForLoad(); err != nil {
		return err
	}
	defer e.mu.Unlock()
	return e.apply(e.options.Load())
}

// apply puts a configuration in force, unless it has errors. The caller holds e.mu.
func (e *Edge) apply(c *configs.Config, problems configs.Problems) error {
	if problems.Err() != nil {
		return &ConfigError{problems}
	}
	old := e.current.Load()
	var without []sockets.Awaited
	if old.config == nil && e.options.Predecessor == nil {
		without = e.awaitStart(c)
	}
	e.reads++ // certificate files are read again, too
	g, plan, err := e.prepare(c, old, without)
	if err != nil {
		return err
	}
	e.commit(g, old, plan)
	e.inheritedSockets.Settle(g.inUse(), e.log)
	for _, p := range problems {
		e.log.Warn("configuration: " + p.String())
	}
	return nil
}

// Addresses returns the addresses on which a listener accepts, with the ports
// that were chosen where the configuration says 0.
func (e *Edge) Addresses(listener string) []net.Addr {
	l := e.current.Load().listeners[listener]
	if l == nil {
		return nil
	}
	var out []net.Addr
	for _, s := range l.sockets {
		out = append(out, s.Addr())
	}
	return out
}

// AdminAddress returns where the admin address listens, or nil.
func (e *Edge) AdminAddress() net.Addr {
	if a := e.current.Load().admin; a != nil {
		return a.listener.Addr()
	}
	return nil
}

// Stuck returns how long an event loop has been blocked, or zero.
func (e *Edge) Stuck() time.Duration { return e.relay.Stuck() }

// Load counts listeners, and connections including those of removed listeners.
func (e *Edge) Load() (listeners, connections int) {
	return len(e.current.Load().listeners), active(e.all())
}

// LeaveWithin returns the maximum time that the end of the process takes, by the drain section in force.
func (e *Edge) LeaveWithin() time.Duration {
	d := e.current.Load().config.Drain
	return d.Delay + d.Deadline + lastCloses + gossipLeaveTimeout
}

// Run serves until drain ends, drains, and returns when everything has ended. If stop ends, it closes the remaining connections at once.
func (e *Edge) Run(drain, stop context.Context) {
	defer start(e.journal.Run)() // ends last
	defer e.names.Close()
	defer start(e.limits.Run)()
	<-e.limits.Applied() // clients that already wait in the kernel's queue could otherwise take every file
	endRelay := start(func(ctx context.Context) { e.relay.Run(ctx) })
	defer start(e.sample)()
	defer start(e.maintenance.Run)()
	defer start(e.hookGate.Run)()
	if e.incoming != nil {
		defer start(e.incoming.run)()
	}
	s := &shutdown{e: e, stop: stop}
	select {
	case <-drain.Done():
		s.drain()
	case <-stop.Done():
	}
	s.close()
	e.lingering.Wait() // removed upstreams may still pass connections to the relay
	endRelay()
}

// listeners returns the listeners of the current generation.
func (e *Edge) listeners() []*proxy.Listener {
	var out []*proxy.Listener
	for _, l := range e.current.Load().listeners {
		out = append(out, l.proxy)
	}
	return out
}

// all returns the listeners of the current generation and removed ones that may still have connections.
func (e *Edge) all() []*proxy.Listener {
	g := e.current.Load()
	out := slices.Clone(g.departed)
	for _, l := range g.listeners {
		out = append(out, l.proxy)
	}
	return out
}

// active counts the connections of the listeners.
func active(listeners []*proxy.Listener) int {
	n := 0
	for _, l := range listeners {
		n += l.Stats().Active
	}
	return n
}
