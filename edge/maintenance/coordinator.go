package maintenance

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/internal/records"
)

const (
	idleInterval    = time.Second            // Between two steps during a drain or an eviction.
	busyInterval    = 250 * time.Millisecond // Between two steps while connections are being closed.
	closeInterval   = 10 * time.Millisecond  // Between two batches of closes.
	prolongInterval = 10 * time.Minute       // Between two extensions of the records' lifetimes.
)

// DataPath is the listeners and pools of an edge.
type DataPath interface {
	evict.DataPath
	// View describes them as they are now. It may call renamedUpstreams.
	View(renamedUpstreams func() intent.Successors) intent.View
	// Apply applies a state's drains and shares to new connections. It returns a number that changes whenever routes or shares change.
	Apply(*intent.State) (routes uint64)
	// CRLVersion is 0 if no listener has a CRL. A new CRL changes either this number or Apply's. Both make the reconciler scan the
	// connections again, and so find revoked certificates.
	CRLVersion() uint64
}

// Process describes whether this process is in an upgrade, or short of resources.
type Process struct {
	// Upgrading is set while connections pass from one process to another.
	Upgrading bool
	// Predecessor is set while the previous process still has connections, of which this one knows nothing.
	Predecessor bool
	// Arriving is set while the previous process may still hand over connections, including those that it is setting up.
	Arriving bool
	// Shortage says what keeps the process from accepting connections. It is empty if there is nothing.
	Shortage string
}

// mayLackConnections reports whether another process of the edge may have some of its connections.
func (p Process) mayLackConnections() bool { return p.Upgrading || p.Predecessor }

// Options do not change while the process runs.
type Options struct {
	Store   *records.Store
	Path    DataPath
	Peers   Peers
	Devices Devices
	Process func() Process
	// AddChecks adds the results of health checks to endpoints, and drops the endpoints that the edge no longer uses. known is false while
	// the edge is starting. It is called concurrently.
	AddChecks func([]EndpointFitness) (checked []EndpointFitness, known bool)
	// Save writes the store to the state file. The text of an error tells the operator why a restart will end the effect of a command.
	Save   func() error
	Random *rand.Rand
	Log    *slog.Logger
}

// Coordinator carries out an edge's intents: the drains, route shares, bans, kicks and rebalances that are stored as records. It works in
// steps. Each step computes the desired state from the records, and evicts the clients that do not fit it. It is safe for concurrent use.
type Coordinator struct {
	o        Options
	roster   roster
	wake     chan struct{}
	exchange *Exchange
	tracker  evict.Tracker
	arrivals arrivalLog // The clients that have recently connected here.
	latest   atomic.Pointer[snapshot]
	// The status uses this snapshot, because during an upgrade the connections that are handed over would seem to have left their endpoints.
	latestOutsideUpgrade atomic.Pointer[snapshot]

	mu               sync.Mutex // One step or command at a time. It guards the following fields.
	reconciler       *evict.Reconciler
	waiter           *waiter           // Collects all edges' reports for `mqedge drain --wait`.
	reporter         *reporter         // Builds this edge's report.
	peerArrivals     *arrivalReader    // Finds evicted clients that have reconnected through other edges.
	ackedRouteShares map[string]uint64 // By route key, the stamp (version) of the share that publishRouteAck last acknowledged.

	configured       bool
	startedByUpgrade bool
	handedOver       bool           // An upgrade has passed the state to the next process.
	stopping         bool           // Shutdown has begun.
	closeAllOver     *time.Duration // The time over which shutdown closes the connections. Nil until CloseClients is called.
	lastProlong      time.Time
	lastStoreError   string
}

// snapshot is the result of a step. Readers use it without the lock, because a step may visit a million connections.
type snapshot struct {
	view             intent.View
	state            intent.State
	evictions        []evict.Status
	remedies         map[string]Remedy       // How to end each paused eviction, by its ID.
	finishedReroutes map[string]evict.Status // By listener. A reroute is the eviction that a changed share causes.
	live             []LiveMoves             // In the order of their upstreams' names.
	process          Process
	draining         bool // An endpoint is drained manually.
}

// New returns a coordinator that does nothing until [Coordinator.Configure] is called.
func New(o Options) *Coordinator {
	c := &Coordinator{
		o: o, roster: roster{gossip: o.Peers, store: o.Store}, wake: make(chan struct{}, 1), ackedRouteShares: make(map[string]uint64),
	}
	c.exchange = newExchange(c, c.roster, o)
	c.waiter = newWaiter(c.roster, o.Store)
	c.peerArrivals = newArrivalReader(c.roster, &c.tracker)
	runID := o.Random.Uint32() | 1 // Never 0, which means unknown.
	c.reporter = &reporter{path: o.Path, process: o.Process, tracker: &c.tracker, peerArrivals: c.peerArrivals, runID: runID}
	c.reconciler = evict.New(o.Path, &c.tracker, o.Random)
	c.latest.Store(&snapshot{})
	return c
}

// Exchange returns the part of this edge that asks all edges what a drain would do, how healthy the endpoints are, or where a device is.
func (c *Coordinator) Exchange() *Exchange { return c.exchange }

// Configure calls change, which gives the data path a new configuration, and applies the intents to it. No step sees half of the change.
func (c *Coordinator) Configure(change func(), now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	if hasRestarted := !c.configured && !c.startedByUpgrade; hasRestarted {
		c.logStoreError(c.intentBook(now).FinishRebalances()) // All clients connect anew, and are balanced as they do.
	}
	c.configured = true
	c.logStoreError(c.intentBook(now).Configured()) // This records renames, and ends outdated manual shares.
	c.step(now)
}

// Step compares the desired state with the data path, and closes the connections that are due.
func (c *Coordinator) Step(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step(now)
}

// Wake makes [Coordinator.Run] take a step soon. It does not wait.
func (c *Coordinator) Wake() { beat.Wake(c.wake) }

// Run takes steps until ctx ends.
func (c *Coordinator) Run(ctx context.Context) {
	// KindAbandonedShare is not an intent, but also needs a step at once: the step objects if this edge still uses that route share.
	changed, stop := c.o.Store.Subscribe(append(intent.Kinds(), intent.KindAbandonedShare)...)
	defer stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	var lastStep time.Time
	for {
		due := false
		select {
		case <-ctx.Done():
			return
		case <-changed:
			due = true
		case <-c.wake:
			due = true
		case <-timer.C:
		}
		c.mu.Lock()
		now := time.Now()
		if due || now.Sub(lastStep) >= busyInterval {
			c.step(now)
			lastStep = now
		} else {
			c.reconciler.Advance(now)
		}
		timer.Reset(c.nextInterval())
		c.mu.Unlock()
	}
}

// nextInterval returns how long Run waits unless it is woken. c.mu is held.
func (c *Coordinator) nextInterval() time.Duration {
	if c.reconciler.Busy() {
		return closeInterval
	}
	s := c.latest.Load()
	clientsLeft := slices.ContainsFunc(s.evictions, func(e evict.Status) bool { return e.Connections > 0 })
	if s.process.Upgrading || clientsLeft {
		return busyInterval
	}
	if s.draining || len(s.evictions) > 0 {
		return idleInterval
	}
	return beat.Until(beat.IdleInterval)
}

// BeginStop is called when shutdown begins. It ends evictions such as rebalances, whose clients could not reconnect to this process.
// Manual drains, kicks, bans and revocations continue.
func (c *Coordinator) BeginStop(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopping = true
	c.step(now)
}

// CloseClients begins to close all connections except those of gRPC, evenly over a time.
func (c *Coordinator) CloseClients(over time.Duration, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopping = true
	c.closeAllOver = &over
	c.step(now)
	c.Wake()
}

// BannedUntil returns when a client's ban ends, as [intent.Bans.Until] does. It is called for every connection, request and call, so it
// takes no lock.
func (c *Coordinator) BannedUntil(clientID, username string, address netip.Addr) time.Time {
	return c.latest.Load().state.Bans.Until(clientID, username, address)
}

// intentBook returns an object that reads and writes the intents, given the current listeners and pools.
func (c *Coordinator) intentBook(now time.Time) *intent.Book {
	b := &intent.Book{Store: c.o.Store, Now: now, IsRunning: c.roster.isRunning}
	renamedUpstreams := b.Successors // This reads the store.
	b.View = c.o.Path.View(renamedUpstreams)
	return b
}

// step computes the desired state, puts it in force for new connections, and then reconciles the existing ones. c.mu is held.
func (c *Coordinator) step(now time.Time) {
	if !c.configured {
		return
	}
	before := c.latest.Load()
	process := c.o.Process()
	process.Upgrading = process.Upgrading || c.handedOver
	b := c.intentBook(now)
	c.maintainRecords(b, process)
	next := &snapshot{
		view: b.View, state: b.Desired(), process: process,
		finishedReroutes: before.finishedReroutes, evictions: before.evictions, live: before.live,
	}
	next.remedies = before.remedies
	next.draining = slices.ContainsFunc(next.state.Endpoints, func(e intent.EndpointState) bool { return e.Drain != nil })
	c.countMovesInFlight(&next.state)

	// New connections come first, so that no evicted client returns to where it was.
	routes := c.o.Path.Apply(&next.state)
	// BannedUntil must see new bans before their clients are closed. Readers get a copy, because next still changes.
	interim := *next
	c.latest.Store(&interim)

	c.tracker.Watch(c.watchedEndpoints(&next.state, process), now)
	// Record which nodes seem to have stopped. In an upgrade, the other process may still be connected to them.
	if !process.Upgrading {
		c.tracker.NoteStops(next.state.Endpoints, now)
	}
	fullyDrainedUpstreams := next.state.Emptied
	c.reconciler.Reconcile(c.goals(next), evict.Conditions{
		Upgrading: process.Upgrading, Arriving: process.Arriving, Shortage: process.Shortage, Emptied: fullyDrainedUpstreams,
		Endpoints: next.state.Endpoints, Routes: routes,
	}, now)

	// Publish the results to the status, the log and the other edges.
	next.evictions = c.reconciler.Evictions()
	next.remedies = remediesOf(next, c.o.Path)
	next.live = c.liveMoveTotals(&next.view)
	c.finishEvictions(b, next)
	c.latest.Store(next)
	if !process.Upgrading {
		c.latestOutsideUpgrade.Store(next)
	}
	changeLog{c.o.Log}.logChanges(before, next)
	c.logLiveMoves(next)
	c.publishMemberRecords(next, now)
	c.peerArrivals.fetch(next, now)
}

// maintainRecords stores events since the last step, such as withdrawn endpoints (b.Follow), and keeps needed records from expiring
// (b.Prolong). c.mu is held.
func (c *Coordinator) maintainRecords(b *intent.Book, process Process) {
	seesAllConnections := !process.Upgrading
	c.logStoreError(b.Follow(seesAllConnections))
	if b.Now.Sub(c.lastProlong) >= prolongInterval {
		b.Prolong()
		c.lastProlong = b.Now
	}
}

// countMovesInFlight raises each endpoint's connection count to at least the number of live moves that are leaving it. A client in a live
// move may have no connection to its old endpoint any more, but its session is still there. c.mu is held.
func (c *Coordinator) countMovesInFlight(s *intent.State) {
	inFlight := c.reconciler.InFlight()
	for i, e := range s.Endpoints {
		s.Endpoints[i].Connections = max(e.Connections, inFlight[e.Place])
	}
}

// goals returns which connections have to leave: because of the intents, of a revoked certificate, or of the end of the process. c.mu is held.
func (c *Coordinator) goals(s *snapshot) []evict.Goal {
	defaultDuration := s.view.Over
	goals := evict.Goals(&s.state, defaultDuration)
	if s.process.Upgrading { // Even an eviction with --force waits, because neither process sees all connections.
		for i := range goals {
			goals[i].Forced = false
		}
	}
	if version := c.o.Path.CRLVersion(); version != 0 {
		goals = append(goals, evict.Revocations(version))
	}
	if c.stopping {
		goals = evict.Stopping(goals, c.closeAllOver)
	}
	return goals
}

// watchedEndpoints returns the endpoints whose clients have to leave, so that the tracker counts their sessions. An empty endpoint stays
// watched if it is drained, or while an upgrade may still bring connections.
func (c *Coordinator) watchedEndpoints(s *intent.State, p Process) (watched []evict.Watched) {
	for _, e := range s.Endpoints {
		clientsMustLeave := e.Drain != nil || e.Withdrawn || e.Down
		if clientsMustLeave {
			watched = append(watched, evict.Watched{Place: e.Place, Name: e.Name, Node: e.Node})
		}
	}
	for _, count := range c.tracker.Counts() {
		if _, drained := s.Drains.Of(count.Subject()); drained || p.Upgrading {
			watched = append(watched, count.Watched)
		}
	}
	return watched
}

// finishEvictions records the end of each rebalance and reroute that is done. No other kind of eviction is ever done.
func (c *Coordinator) finishEvictions(b *intent.Book, s *snapshot) {
	for _, e := range s.evictions {
		if !e.Done {
			continue
		}
		if e.Rebalance != nil {
			c.logStoreError(b.FinishRebalance(*e.Rebalance))
			continue
		}
		c.logStoreError(b.FinishReroute(e.Reroute.Listener))
		s.addFinishedReroute(e)
	}
}

// addFinishedReroute saves a finished reroute for the status, and drops the entries of removed listeners. It makes a new map, because
// earlier snapshots share the old one.
func (s *snapshot) addFinishedReroute(e evict.Status) {
	finished := make(map[string]evict.Status)
	for _, l := range s.view.Listeners {
		if earlier, found := s.finishedReroutes[l.Name]; found {
			finished[l.Name] = earlier
		}
	}
	finished[e.Reroute.Listener] = e
	s.finishedReroutes = finished
}

// logStoreError logs an error, unless it is the same as the previous one.
func (c *Coordinator) logStoreError(err error) {
	if err != nil && err.Error() != c.lastStoreError {
		c.lastStoreError = err.Error()
		c.o.Log.Error("cannot store the state of maintenance commands", "error", err)
	}
}
