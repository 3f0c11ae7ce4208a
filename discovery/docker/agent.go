package docker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/internal/beat"
)

// Options are the settings of an [Agent]. Only Socket is required.
type Options struct {
	// Socket is the address of the Docker Engine: a path, unix://PATH, or tcp://HOST:PORT for a Docker socket proxy.
	Socket string
	// Host is the IP address to announce for this machine's ports. If it is zero, they are reported as ":PORT".
	Host netip.Addr
	// Own returns this machine's IP address, or zero while that is unknown. If Host is zero, Own decides whether a container's IPv4 or IPv6
	// addresses are used. Own may be nil.
	Own func() netip.Addr
	Log *slog.Logger // nil means none

	resync time.Duration // For tests.
}

const (
	resyncEvery = 30 * time.Second
	retryEvery  = 2 * time.Second // The interval for retrying failed inspections.
	batchDelay  = 30 * time.Millisecond

	minPause   = 200 * time.Millisecond
	maxPause   = 10 * time.Second
	stableTime = 5 * time.Second // An event stream that lasted this long may end without a warning.

	// maxStoppingTime is how long a container that received a stop signal is considered to be stopping.
	maxStoppingTime = 5 * time.Minute

	// maxNetworkHops limits a chain of containers in which each uses the network of the next.
	maxNetworkHops = 4
)

// Agent watches the containers of a Docker Engine, and reports their endpoints. Do not confuse it with the agent process, in which it
// runs. A reload or an upgrade can replace it with a new Agent. Its methods may be called concurrently.
type Agent struct {
	o      Options
	engine *engine
	log    *slog.Logger

	mu    sync.Mutex
	state State

	// Only used by Run.
	known            map[string]*knownContainer // By container id.
	isolated         isolation                  // The networks that a rootless Engine hides from the host.
	foundAtStart     []string                   // The ids in the first list. The Agent has not seen these containers start.
	hasListed        bool
	published        []Container
	hasPublished     bool
	disconnectLogged bool
	tooManyLogged    bool
	logged           map[string]logState
}

// knownContainer combines a container's latest inspection with the events since then.
type knownContainer struct {
	details      details
	inspectError string     // Why the latest inspection failed, or "". If set, details is outdated or empty.
	endReason    string     // Why the container has ended, if an event has said so.
	impairment   Impairment // Paused or Unhealthy, if an event has said so.
	phase        Phase      // Whether it has been healthy since its start.
	stopSignalAt time.Time  // When it received a stop signal, or zero.
	networkOwner *details   // The container whose network it shares, if any.
	inherited    *Container // The previous Agent's entry, until an inspection succeeds. Meanwhile details has only ID and StartedAt.
}

// New returns an Agent, without connecting.
func New(o Options) (*Agent, error) {
	e, err := newEngine(o.Socket)
	if err != nil {
		return nil, err
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Own == nil {
		o.Own = func() netip.Addr { return netip.Addr{} }
	}
	if o.resync <= 0 {
		o.resync = resyncEvery
	}
	return &Agent{o: o, engine: e, log: o.Log, known: make(map[string]*knownContainer), logged: make(map[string]logState)}, nil
}

// Run calls onChange with all containers that have mqedge.* labels, whenever one of them changes, until ctx ends. The first call waits
// until the Engine has responded. Run reconnects whenever the connection fails.
//
// previous is the last list of the Agent that this one replaces. Each entry is used until its container has been inspected. The list also
// tells which containers have already been healthy, or are stopping.
func (a *Agent) Run(ctx context.Context, previous []Container, onChange func([]Container)) {
	defer a.engine.close()
	for _, c := range previous {
		startedAt, stopSignalAt := c.Run, c.Stopping
		k := &knownContainer{inherited: &c, stopSignalAt: stopSignalAt, phase: c.Phase}
		k.details.ID, k.details.State.StartedAt = c.ID, startedAt
		a.known[c.ID] = k
	}
	pause := time.Duration(0)
	for ctx.Err() == nil {
		began := time.Now()
		err := a.watch(ctx, onChange)
		if ctx.Err() != nil {
			return
		}
		wasStable := errors.Is(err, errStreamEnded) && time.Since(began) > stableTime
		if wasStable {
			pause = 0
		} else {
			a.disconnected(err)
		}
		pause = min(max(2*pause, minPause), maxPause)
		beat.Sleep(ctx, pause)
	}
}

// watch connects to the Engine, and tracks its containers until the connection fails.
func (a *Agent) watch(ctx context.Context, onChange func([]Container)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := a.engine.negotiate(ctx); err != nil {
		return err
	}
	a.isolated = a.engine.readIsolation(ctx)
	stream, err := a.engine.events(ctx) // Subscribe before listing, so that no change is missed.
	if err != nil {
		return err
	}
	changes := newPending()
	streamEnded := make(chan error, 1)
	go func() { streamEnded <- stream.read(changes) }()
	queue := newInspections(ctx, a.inspect)
	defer func() {
		cancel()
		stream.close()
		<-streamEnded // Wait for the goroutine that reads the stream.
		queue.wait()
	}()
	if err := a.inspectAll(ctx, queue); err != nil {
		return err
	}
	a.connected()
	return a.runLoop(ctx, watchState{pending: changes, streamEnded: streamEnded, inspections: queue, onChange: onChange})
}

// watchState is the state of one call of [Agent.watch].
type watchState struct {
	pending     *pendingChanges
	streamEnded chan error // Receives the error that ended the event stream.
	inspections *inspections
	onChange    func([]Container)
}

func (a *Agent) runLoop(ctx context.Context, w watchState) error {
	resync := time.NewTicker(a.o.resync)
	retry := time.NewTicker(min(retryEvery, a.o.resync))
	publishTimer, timerArmed := time.NewTimer(0), true // The timer combines results that arrive close together.
	publishSoon := func() {
		if !timerArmed {
			timerArmed = true
			publishTimer.Reset(batchDelay)
		}
	}
	defer resync.Stop()
	defer retry.Stop()
	defer publishTimer.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-w.streamEnded:
			w.streamEnded <- err // Put it back, because watch waits for it too.
			return err
		case <-w.pending.wake:
			err = a.handleEvents(ctx, w)
		case r := <-w.inspections.done:
			if w.inspections.finish(r) {
				err = a.applyInspection(r)
				publishSoon()
			}
		case <-publishTimer.C:
			timerArmed = false
			a.publishIfReady(w)
		case <-retry.C:
			for id, k := range a.known {
				if k.inspectError != "" {
					w.inspections.start(id)
				}
			}
		case <-resync.C:
			err = a.inspectAll(ctx, w.inspections)
			publishSoon()
		}
		if err != nil {
			return err
		}
	}
}

// publishIfReady holds the first list back until all inspections have finished, because that list replaces the previous Agent's.
func (a *Agent) publishIfReady(w watchState) {
	if a.hasPublished || w.inspections.idle() {
		a.publishIfChanged(w.onChange)
	}
}

// handleEvents processes pending events. It publishes before it inspects, so that a stopping container loses its endpoints at once.
func (a *Agent) handleEvents(ctx context.Context, w watchState) error {
	if !beat.Sleep(ctx, batchDelay) { // More events may follow at once.
		return ctx.Err()
	}
	changes, overflow := w.pending.takeAll()
	for id, c := range changes {
		if k := a.known[id]; k != nil {
			a.applyEvent(k, c)
		}
	}
	a.publishIfReady(w)
	if overflow {
		return a.inspectAll(ctx, w.inspections)
	}
	for id, c := range changes {
		for _, affectedID := range a.affected(id, c) {
			w.inspections.start(affectedID)
		}
	}
	return nil
}

// applyEvent updates a container by what an event says, without an inspection.
func (a *Agent) applyEvent(k *knownContainer, c change) {
	k.endReason = cmp.Or(c.ended, k.endReason)
	k.impairment = cmp.Or(c.impairment, k.impairment)
	if c.signal != "" && k.details.isStopSignal(c.signal) {
		k.stopSignalAt = time.Now()
	}
}

// affected returns the containers that must be inspected after an event.
func (a *Agent) affected(id string, c change) []string {
	var ids []string
	if c.labelled || a.known[id] != nil {
		ids = append(ids, id)
	}
	for other, k := range a.known {
		if k.networkOwner != nil && k.networkOwner.ID == id {
			ids = append(ids, other)
		}
	}
	return ids
}

// inspectAll lists the containers and inspects each.
func (a *Agent) inspectAll(ctx context.Context, queue *inspections) error {
	ids, err := a.listLabelled(ctx)
	if err != nil {
		return err
	}
	if !a.hasListed {
		a.foundAtStart, a.hasListed = ids, true
	}
	for id := range a.known {
		if !slices.Contains(ids, id) {
			a.forget(id)
		}
	}
	for _, id := range ids {
		queue.start(id)
	}
	return nil
}

// listLabelled returns the ids of the containers with mqedge.* labels.
func (a *Agent) listLabelled(ctx context.Context) (ids []string, err error) {
	list, err := a.engine.list(ctx)
	if err != nil {
		return nil, err
	}
	ignored := 0
	for _, l := range list {
		switch {
		case !labelled(l.Labels):
		case len(ids) == maxContainers:
			ignored++
		default:
			ids = append(ids, l.ID)
		}
	}
	if ignored > 0 && !a.tooManyLogged {
		a.log.Warn("too many containers have mqedge.* labels; some are ignored", "used", maxContainers, "rest", ignored)
	}
	a.tooManyLogged = ignored > 0
	return ids, nil
}

func (a *Agent) forget(id string) {
	delete(a.known, id)
	delete(a.logged, id)
}

// inspect inspects a container, and the one whose network it uses.
func (a *Agent) inspect(ctx context.Context, id string) inspection {
	r := inspection{id: id}
	if r.details, r.err = a.engine.inspect(ctx, id); r.err == nil {
		r.networkOwner, r.err = a.inspectNetworkOwner(ctx, r.details)
	}
	return r
}

// applyInspection stores the result of an inspection. It returns an error only if other requests would fail too, as when the Engine is
// unreachable.
func (a *Agent) applyInspection(r inspection) error {
	switch {
	case errors.Is(r.err, errNotFound):
		a.forget(r.id)
		return nil
	case affectsOneRequest(r.err):
		k := a.known[r.id]
		if k == nil {
			k = &knownContainer{details: details{ID: r.id}}
			a.known[r.id] = k
		}
		k.inspectError = r.err.Error()
		return nil
	case r.err != nil:
		return r.err
	case !labelled(r.details.Config.Labels):
		a.forget(r.id)
		return nil
	}
	phase := r.details.phase(a.knownPhase(r.id, r.details), time.Now())
	next := &knownContainer{details: r.details, networkOwner: r.networkOwner, phase: phase}
	before := a.known[r.id]
	runsWithoutRestart := before != nil && r.details.isRunning() && before.details.State.StartedAt == r.details.State.StartedAt
	stillStopping := runsWithoutRestart && !before.stopSignalAt.IsZero() && time.Since(before.stopSignalAt) < maxStoppingTime
	if stillStopping {
		next.stopSignalAt = before.stopSignalAt
	}
	a.known[r.id] = next
	return nil
}

// inspectNetworkOwner returns the container whose network d uses, or nil if d has its own or the container cannot be found.
func (a *Agent) inspectNetworkOwner(ctx context.Context, d details) (*details, error) {
	id, ok := d.networkOwnerID()
	for hops := 0; ok && hops < maxNetworkHops; hops++ {
		t, err := a.engine.inspect(ctx, id)
		switch {
		case errors.Is(err, errNotFound) || affectsOneRequest(err):
			return nil, nil
		case err != nil:
			return nil, err
		}
		if id, ok = t.networkOwnerID(); !ok {
			return &t, nil
		}
	}
	return nil, nil
}

func (a *Agent) publishIfChanged(onChange func([]Container)) {
	next := a.containers()
	if a.hasPublished && reflect.DeepEqual(next, a.published) {
		return
	}
	for _, c := range next {
		a.logChanges(c)
	}
	a.published, a.hasPublished = next, true
	onChange(next)
}
