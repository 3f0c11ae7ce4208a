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

// Options are the settings of an agent. Only Socket is required.
type Options struct {
	// Socket is the address of the Engine: a path, unix://PATH, or tcp://HOST:PORT, as proxies of the socket have it.
	Socket string
	// Host is the address to announce for ports of the host. If it is not valid, the host of the address is left empty.
	Host netip.Addr
	// Own returns the address at which others reach this host, of which only the family is used. It may not be known yet. May be nil.
	Own func() netip.Addr
	Log *slog.Logger // nil means none

	resync time.Duration // for tests
}

const (
	resyncEvery = 30 * time.Second
	retryEvery  = 2 * time.Second // for containers that could not be inspected
	batchDelay  = 30 * time.Millisecond

	minPause   = 200 * time.Millisecond
	maxPause   = 10 * time.Second
	stableTime = 5 * time.Second // a stream of events that lasted this long may end without a warning

	// stopMemory is how long a container that received a stop signal is considered to be stopping.
	stopMemory = 5 * time.Minute
)

// Agent watches the containers of an Engine. Its methods may be called concurrently.
type Agent struct {
	o      Options
	engine *engine
	log    *slog.Logger

	mu    sync.Mutex
	state State

	// Only used by Run.
	known            map[string]*inspected // by id
	isolated         isolation             // the networks that a rootless Engine hides from the host
	foundAtStart     []string              // the ids in the first list; the agent has not seen these containers start
	hasListed        bool
	published        []Container
	hasPublished     bool
	disconnectLogged bool
	tooManyLogged    bool
	reported         map[string]report
}

// inspected is what the Engine reported about a container.
type inspected struct {
	details    details
	failed     string     // why the latest inspection failed; details are older
	ended      string     // why it does not run, from an event after the latest inspection
	impairment Impairment // from an event after the latest inspection
	phase      Phase
	stopping   time.Time  // when it received a stop signal; zero if not
	target     *details   // the container whose network it uses, if not its own
	previous   *Container // from the previous agent; then only the id and the run are set in details
}

// New opens no connection.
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
	return &Agent{o: o, engine: e, log: o.Log, known: make(map[string]*inspected), reported: make(map[string]report)}, nil
}

// Run calls notify with all containers that have labels of mqedge, whenever one of them changes, until ctx ends. It does not call it before
// the Engine has answered, and continues while the Engine does not answer. before is the latest result of the agent that this one replaces.
// It is used for a container until the Engine has reported it, and to remember which ones have booted or are stopping.
func (a *Agent) Run(ctx context.Context, before []Container, notify func([]Container)) {
	defer a.engine.close()
	for _, c := range before {
		k := &inspected{previous: &c, stopping: c.Stopping, phase: c.handedPhase()}
		k.details.ID, k.details.State.StartedAt = c.ID, c.Run
		a.known[c.ID] = k
	}
	pause := time.Duration(0)
	for ctx.Err() == nil {
		began := time.Now()
		err := a.watch(ctx, notify)
		if ctx.Err() != nil {
			return
		}
		lasted := errors.Is(err, errStreamEnded) && time.Since(began) > stableTime
		if lasted {
			pause = 0
		} else {
			a.disconnected(err)
		}
		pause = min(max(2*pause, minPause), maxPause)
		beat.Sleep(ctx, pause)
	}
}

// watch follows the Engine until a request fails.
func (a *Agent) watch(ctx context.Context, notify func([]Container)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := a.engine.negotiate(ctx); err != nil {
		return err
	}
	a.isolated = a.engine.readIsolation(ctx)
	stream, err := a.engine.events(ctx) // before the list, so that no change is missed
	if err != nil {
		return err
	}
	p := newPending()
	ended := make(chan error, 1)
	go func() { ended <- stream.read(p) }()
	l := newInspections(ctx, a.inspect)
	defer func() {
		cancel()
		stream.close()
		ended <- <-ended // wait for its end
		l.wait()
	}()
	if err := a.inspectAll(ctx, l); err != nil {
		return err
	}
	a.connected()
	return a.follow(ctx, watchState{pending: p, ended: ended, inspections: l, notify: notify})
}

// watchState has the sources of news while the Engine is watched.
type watchState struct {
	pending     *pending
	ended       chan error // gets the result of the stream of events
	inspections *inspections
	notify      func([]Container)
}

func (a *Agent) follow(ctx context.Context, f watchState) error {
	resync := time.NewTicker(a.o.resync)
	retry := time.NewTicker(min(retryEvery, a.o.resync))
	publish, due := time.NewTimer(0), true // for recent results
	publishSoon := func() {
		if !due {
			due = true
			publish.Reset(batchDelay)
		}
	}
	defer resync.Stop()
	defer retry.Stop()
	defer publish.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-f.ended:
			f.ended <- err
			return err
		case <-f.pending.wake:
			err = a.handleEvents(ctx, f)
		case r := <-f.inspections.done:
			if f.inspections.finish(r) {
				err = a.update(r)
				publishSoon()
			}
		case <-publish.C:
			due = false
			a.publish(f)
		case <-retry.C:
			for id, k := range a.known {
				if k.failed != "" {
					f.inspections.start(id)
				}
			}
		case <-resync.C:
			err = a.inspectAll(ctx, f.inspections)
			publishSoon()
		}
		if err != nil {
			return err
		}
	}
}

// publish reports the containers. The first time it waits for all inspections, because the result replaces what was reported before a
// reload.
func (a *Agent) publish(f watchState) {
	if a.hasPublished || f.inspections.idle() {
		a.notify(f.notify)
	}
}

// handleEvents processes pending events. A container that stops is removed before the Engine is asked for details.
func (a *Agent) handleEvents(ctx context.Context, f watchState) error {
	if !beat.Sleep(ctx, batchDelay) { // more events may follow at once
		return ctx.Err()
	}
	changes, overflow := f.pending.takeAll()
	for id, c := range changes {
		if k := a.known[id]; k != nil {
			a.applyEvent(k, c)
		}
	}
	a.publish(f)
	if overflow {
		return a.inspectAll(ctx, f.inspections)
	}
	for id, c := range changes {
		for _, concerned := range a.affected(id, c) {
			f.inspections.start(concerned)
		}
	}
	return nil
}

// applyEvent updates a container by what an event says, without an inspection.
func (a *Agent) applyEvent(k *inspected, c change) {
	k.ended = cmp.Or(c.ended, k.ended)
	k.impairment = cmp.Or(c.impairment, k.impairment)
	if c.signal != "" && k.details.stops(c.signal) {
		k.stopping = time.Now()
	}
}

// affected returns the containers that must be inspected after an event.
func (a *Agent) affected(id string, c change) []string {
	var ids []string
	if c.labelled || a.known[id] != nil {
		ids = append(ids, id)
	}
	for other, k := range a.known {
		if k.target != nil && k.target.ID == id {
			ids = append(ids, other)
		}
	}
	return ids
}

// inspectAll lists the containers and inspects each.
func (a *Agent) inspectAll(ctx context.Context, l *inspections) error {
	ids, err := a.list(ctx)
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
		l.start(id)
	}
	return nil
}

// list returns the containers that have labels of mqedge.
func (a *Agent) list(ctx context.Context) (ids []string, err error) {
	list, err := a.engine.list(ctx)
	if err != nil {
		return nil, err
	}
	over := 0
	for _, l := range list {
		switch {
		case !labelled(l.Labels):
		case len(ids) == maxContainers:
			over++
		default:
			ids = append(ids, l.ID)
		}
	}
	if over > 0 && !a.tooManyLogged {
		a.log.Warn("too many containers have mqedge.* labels; some are ignored", "used", maxContainers, "rest", over)
	}
	a.tooManyLogged = over > 0
	return ids, nil
}

func (a *Agent) forget(id string) {
	delete(a.known, id)
	delete(a.reported, id)
}

// inspect inspects a container, and the one whose network it uses.
func (a *Agent) inspect(ctx context.Context, id string) inspection {
	r := inspection{id: id}
	if r.details, r.err = a.engine.inspect(ctx, id); r.err == nil {
		r.target, r.err = a.target(ctx, r.details)
	}
	return r
}

// update stores the result of an inspection. It only returns errors of the Engine, after which other requests would fail too.
func (a *Agent) update(r inspection) error {
	switch {
	case errors.Is(r.err, errNotFound):
		a.forget(r.id)
		return nil
	case isAnswer(r.err):
		k := a.known[r.id]
		if k == nil {
			k = &inspected{details: details{ID: r.id}}
			a.known[r.id] = k
		}
		k.failed = r.err.Error()
		return nil
	case r.err != nil:
		return r.err
	case !labelled(r.details.Config.Labels):
		a.forget(r.id)
		return nil
	}
	next := &inspected{details: r.details, target: r.target, phase: r.details.phase(a.knownPhase(r.id, r.details), time.Now())}
	if before := a.known[r.id]; before != nil && !before.stopping.IsZero() &&
		r.details.runs() && before.details.State.StartedAt == r.details.State.StartedAt && time.Since(before.stopping) < stopMemory {
		next.stopping = before.stopping
	}
	a.known[r.id] = next
	return nil
}

// target returns the container whose network d uses, or nil if d has its own or the container cannot be found.
func (a *Agent) target(ctx context.Context, d details) (*details, error) {
	id, ok := d.joins()
	for hops := 0; ok && hops < 4; hops++ {
		t, err := a.engine.inspect(ctx, id)
		switch {
		case errors.Is(err, errNotFound) || isAnswer(err):
			return nil, nil
		case err != nil:
			return nil, err
		}
		if id, ok = t.joins(); !ok {
			return &t, nil
		}
	}
	return nil, nil
}

// notify reports the containers, if anything has changed.
func (a *Agent) notify(notify func([]Container)) {
	next := a.containers()
	if a.hasPublished && reflect.DeepEqual(next, a.published) {
		return
	}
	for _, c := range next {
		a.report(c)
	}
	a.published, a.hasPublished = next, true
	notify(next)
}
