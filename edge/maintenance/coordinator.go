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
	prolongInterval = 10 * time.Minute
)

// DataPath is the listeners and pools of an edge.
type DataPath interface {
	evict.DataPath
	// View describes them as they are now. It may call successors to learn which upstreams were renamed.
	View(successors func() intent.Successors) intent.View
	// Apply puts the drains and shares of a state in force for new connections. It returns a number that changes whenever routes or shares have.
	Apply(*intent.State) (routes uint64)
	// CRLVersion is 0 if no listener has a CRL. Otherwise it changes with every new CRL that comes without a change of the routes.
	CRLVersion() uint64
}

// Process is the condition of the process.
type Process struct {
	// Upgrading is set while connections pass from one process to another.
	Upgrading bool
	// Predecessor is set while the previous process still has connections, of which this one knows nothing.
	Predecessor bool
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
	// AddChecks completes endpoints with the results of their checks, and drops those that the edge no longer uses. Known is false while the
	// edge is starting. It is called concurrently.
	AddChecks func([]EndpointFitness) (checked []EndpointFitness, known bool)
	// Save writes the store to the state file. The text of an error tells the operator why a restart will end the effect of a command.
	Save   func() error
	Random *rand.Rand
	Log    *slog.Logger
}

// Coordinator keeps an edge in the state that its intents demand. It is safe for concurrent use.
type Coordinator struct {
	o        Options
	roster   roster
	wake     chan struct{}
	exchange *Exchange
	tracker  evict.Tracker
	arrivals arrivalLog
	latest   atomic.Pointer[snapshot]
	// settled is the latest snapshot from outside an upgrade. Connections that pass to the next process must not seem to have left their endpoint.
	settled atomic.Pointer[snapshot]

	mu         sync.Mutex // One step or command at a time. It guards the following fields.
	reconciler *evict.Reconciler
	waiter     *waiter
	reporter   *reporter
	elsewhere  *arrivalReader
	followed   map[string]uint64 // The stamps of the shares that this edge has reported on, by key.

	configured bool
	inherited  bool           // An upgrade has started this process.
	frozen     bool           // The next process has got the state.
	stopOver   *time.Duration // Set when the process ends. Its clients leave over this time.
	stopping   bool           // The process is about to end.
	prolonged  time.Time      // When the records were last prolonged.
	complaint  string         // The latest error of the store, which is logged once.
}

// snapshot is the result of a step. Readers use it without the lock, because a step may visit a million connections.
type snapshot struct {
	view      intent.View
	state     intent.State
	evictions []evict.Status
	remedies  map[string]Remedy       // Of the paused evictions, by ID.
	finished  map[string]evict.Status // The latest eviction of each listener's shares, after it has ended.
	live      []LiveMoves             // In the order of their upstreams' names.
	process   Process
	draining  bool // An endpoint is drained manually.
}

// New returns a coordinator that does nothing until [Coordinator.Configure] is called.
func New(o Options) *Coordinator {
	c := &Coordinator{o: o, roster: roster{o.Peers, o.Store}, wake: make(chan struct{}, 1), followed: make(map[string]uint64)}
	c.exchange = newExchange(c, c.roster, o)
	c.waiter = newWaiter(c.roster, o.Store)
	c.elsewhere = newArrivalReader(c.roster, &c.tracker)
	c.reporter = &reporter{path: o.Path, process: o.Process, tracker: &c.tracker, elsewhere: c.elsewhere, run: o.Random.Uint32() | 1}
	c.reconciler = evict.New(o.Path, &c.tracker, o.Random)
	c.latest.Store(&snapshot{})
	return c
}

// Exchange returns the part of this edge that asks all edges for forecasts, for their checks and for devices.
func (c *Coordinator) Exchange() *Exchange { return c.exchange }

// Configure calls change, which gives the data path a new configuration, and applies the intents to it. No step sees half of the change.
func (c *Coordinator) Configure(change func(), now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	if hasRestarted := !c.configured && !c.inherited; hasRestarted {
		c.complain(c.book(now).FinishRebalances()) // All clients connect anew, and are balanced as they do.
	}
	c.configured = true
	c.complain(c.book(now).Configured())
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
	// An edge that has just joined routes by its file until another edge objects to the mark of a share, so the mark must not wait for an idle step.
	changed, stop := c.o.Store.Subscribe(append(intent.Kinds(), intent.KindAbandonedShare)...)
	defer stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	var stepped time.Time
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
		if due || now.Sub(stepped) >= busyInterval {
			c.step(now)
			stepped = now
		} else {
			c.reconciler.Advance(now)
		}
		timer.Reset(c.nextInterval())
		c.mu.Unlock()
	}
}

// nextInterval returns how long Run waits unless it is woken. The more there is to do, the shorter the wait is. c.mu is held.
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

// BeginStop ends the evictions whose clients could not come back, because the process is about to end.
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
	c.stopOver = &over
	c.step(now)
	c.Wake()
}

// BannedUntil returns until when a client is kept out, as [intent.Bans.Until] does. It is called for every connection, request and call, so it takes no lock.
func (c *Coordinator) BannedUntil(clientID, username string, address netip.Addr) time.Time {
	return c.latest.Load().state.Bans.Until(clientID, username, address)
}

func (c *Coordinator) book(now time.Time) *intent.Book {
	b := &intent.Book{Store: c.o.Store, Now: now, IsRunning: c.roster.isRunning}
	b.View = c.o.Path.View(b.Successors)
	return b
}

// step computes the desired state, puts it in force for new connections, and then reconciles the existing ones. c.mu is held.
func (c *Coordinator) step(now time.Time) {
	if !c.configured {
		return
	}
	before := c.latest.Load()
	process := c.o.Process()
	process.Upgrading = process.Upgrading || c.frozen
	b := c.book(now)
	c.maintainRecords(b, process)
	next := &snapshot{view: b.View, state: b.Desired(), finished: before.finished, evictions: before.evictions, live: before.live, process: process}
	next.remedies = before.remedies
	next.draining = slices.ContainsFunc(next.state.Endpoints, func(e intent.EndpointState) bool { return e.Drain != nil })
	c.countMovesInFlight(&next.state)

	// New connections come first, so that no evicted client returns to where it was.
	routes := c.o.Path.Apply(&next.state)
	published := *next
	c.latest.Store(&published)

	c.tracker.Watch(c.watched(&next.state, process), now)
	if !process.Upgrading { // The other process may have the connections of an endpoint that seems empty.
		c.tracker.NoteStops(next.state.Endpoints, now)
	}
	c.reconciler.Reconcile(c.goals(next), evict.Conditions{
		Upgrading: process.Upgrading, Shortage: process.Shortage, Emptied: next.state.Emptied, Endpoints: next.state.Endpoints, Routes: routes,
	}, now)
	next.evictions = c.reconciler.Evictions()
	next.remedies = remediesOf(next, c.o.Path)
	next.live = c.liveMoves(&next.view)
	c.finishEvictions(b, next)
	c.latest.Store(next)
	if !process.Upgrading {
		c.settled.Store(next)
	}
	changeLog{c.o.Log}.logChanges(before, next)
	c.logLive(next)
	c.publish(next, now)
	c.elsewhere.fetch(next, now)
}

// maintainRecords notes what has happened since the last step, and prolongs the records when that is due. c.mu is held.
func (c *Coordinator) maintainRecords(b *intent.Book, process Process) {
	c.complain(b.Follow(!process.Upgrading))
	if b.Now.Sub(c.prolonged) >= prolongInterval {
		b.Prolong()
		c.prolonged = b.Now
	}
}

// countMovesInFlight raises the connections of each endpoint to the number of live moves that are leaving it. A client in a live move may have no
// connection to its old endpoint any more, but its session is still there. c.mu is held.
func (c *Coordinator) countMovesInFlight(s *intent.State) {
	inFlight := c.reconciler.InFlight()
	for i, e := range s.Endpoints {
		s.Endpoints[i].Connections = max(e.Connections, inFlight[e.Place])
	}
}

// goals returns which connections have to leave: because of the intents, of a revoked certificate, or of the end of the process. c.mu is held.
func (c *Coordinator) goals(s *snapshot) []evict.Goal {
	goals := evict.Goals(&s.state, s.view.Over)
	if s.process.Upgrading { // Even a forced move waits, because neither process sees all connections.
		for i := range goals {
			goals[i].Forced = false
		}
	}
	if version := c.o.Path.CRLVersion(); version != 0 {
		goals = append(goals, evict.Revocations(version))
	}
	if c.stopping {
		goals = evict.Stopping(goals, c.stopOver)
	}
	return goals
}

// watched returns the endpoints whose sessions are counted: those whose clients have to leave. An endpoint stays among them after its last connection
// has ended if it is drained, or while an upgrade may still bring connections.
func (c *Coordinator) watched(s *intent.State, p Process) (places []evict.Watched) {
	for _, e := range s.Endpoints {
		clientsMustLeave := e.Drain != nil || e.Withdrawn || e.Down
		if clientsMustLeave {
			places = append(places, evict.Watched{Place: e.Place, Name: e.Name, Node: e.Node})
		}
	}
	for _, count := range c.tracker.Counts() {
		if _, drained := s.Drains.Of(count.Subject()); drained || p.Upgrading {
			places = append(places, count.Watched)
		}
	}
	return places
}

// finishEvictions records the end of each rebalance and reroute that is done. No other kind of eviction is ever done.
func (c *Coordinator) finishEvictions(b *intent.Book, s *snapshot) {
	for _, e := range s.evictions {
		if !e.Done {
			continue
		}
		if e.Rebalance != nil {
			c.complain(b.FinishRebalance(*e.Rebalance))
			continue
		}
		c.complain(b.FinishReroute(e.Reroute.Listener))
		s.keepFinished(e)
	}
}

// keepFinished keeps a finished reroute for the status, and forgets those of removed listeners. It makes a new map, because earlier snapshots share the old one.
func (s *snapshot) keepFinished(e evict.Status) {
	finished := make(map[string]evict.Status)
	for _, l := range s.view.Listeners {
		if earlier, found := s.finished[l.Name]; found {
			finished[l.Name] = earlier
		}
	}
	finished[e.Reroute.Listener] = e
	s.finished = finished
}

// complain logs an error of the store, unless it is the same as the previous one.
func (c *Coordinator) complain(err error) {
	if err != nil && err.Error() != c.complaint {
		c.complaint = err.Error()
		c.o.Log.Error("cannot store the state of maintenance commands", "error", err)
	}
}
