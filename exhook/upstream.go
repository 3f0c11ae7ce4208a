package exhook

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/exhook/grpcrelay"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/budget"
)

// Upstream sends the calls of one grpcrelay group to the endpoints of one pool. Its exported methods may be called from
// any goroutine, but not from within the group.
type Upstream struct {
	name       string
	pool       *balancer.Pool
	hooksAware bool
	loop       Loop
	log        *slog.Logger
	budget     *budget.Budget
	observed   func() // see Options.Observed

	inherited []byte // state of the previous process; used by Run only

	// The following fields, up to stats, belong to the group's loop.
	group      *grpcrelay.Group // nil before Run
	rules      *rules
	tryWaiting bool // something changed that calls or notifications may wait for
	tryAll     bool // try all that waits, even if no provider has capacity
	stopping   bool

	endpoints   []balancer.Member
	providers   []*provider // in the order of endpoints
	emptySince  time.Time   // when providers last became empty
	byID        map[balancer.NodeID]*provider
	connections map[*grpcrelay.Provider]struct{} // including those of removed providers that still have calls
	unfit       []balancer.NodeID                // scratch of pick

	calls         int // of clients, in progress
	freeCalls     []*call
	endedCalls    []*call // reused after the turn
	waiting       [classes]callQueue
	notifications notifications
	scratch       []byte // for responses made here

	nodes         nodes
	registrations [hook.V3 + 1]registration
	refusalLogged time.Time // last time; once a minute
	maxMessage    int       // as set in the group
	hooksChanged  bool      // a node has lost or regained its hooks in this turn
	stateChanged  bool      // since the state file was written
	loading       []*call   // OnProviderLoaded of EMQX, in progress
	headers       [hook.V3 + 1]*grpcrelay.Header
	idleWaiters   []chan struct{} // closed when no call is in progress
	ticks         int64

	// Shared with other goroutines.
	stats        stats
	long         longCalls
	status       atomic.Pointer[Status]
	dials        chan dialRequest
	logLines     chan logLine
	droppedLines atomic.Uint64 // because logLines was full
	unsavedState atomic.Pointer[unsavedState]
	stateSaved   problem.Latest
	save         chan struct{}
}

// New makes an upstream, but starts nothing. Its group must be made with the result of [Upstream.Relay].
func New(o Options, loop Loop) *Upstream {
	u := &Upstream{
		name: o.Name, pool: o.Pool, hooksAware: o.Hooks != nil, loop: loop, log: o.Logger, budget: cmp.Or(o.Budget, budget.New()), inherited: o.State,
		rules: newRules(o.Settings), observed: o.Observed, emptySince: time.Now(),
		byID: make(map[balancer.NodeID]*provider), connections: make(map[*grpcrelay.Provider]struct{}),
		dials: make(chan dialRequest, 64), logLines: make(chan logLine, 256), save: make(chan struct{}, 1),
	}
	if u.log == nil {
		u.log = slog.New(slog.DiscardHandler)
	}
	u.notifications.hold.all = o.HoldNotifications
	u.notifications.memory = u.budget.Meter(budget.Notification)
	u.notifications.byClient = make(map[balancer.Key]*clientQueue)
	for v := hook.V1; v <= hook.V3; v++ {
		u.headers[v] = grpcrelay.NewHeader(hook.Method{Version: v, Hook: hook.ProviderLoaded}.Path())
		u.nodes.byName[v] = make(map[string]*node)
	}
	u.assumeInterests()
	u.status.Store(newStatus(o.Name))
	return u
}

// Relay returns the options for the group of this upstream. Unset options may be added.
func (u *Upstream) Relay() grpcrelay.Options {
	// EMQX 4.3 to 5.0 overlook a trailers-only response, and wait for their whole timeout. Their calls can reach any upstream.
	o := grpcrelay.Options{Handler: handler{u}, Margin: margin, Budget: u.budget, Essential: isEssential, NeedsHeader: hook.InService}
	if u.hooksAware {
		o.Buffered = func(path string) bool {
			_, known := hook.ParseMethod(path)
			return known
		}
	}
	return o
}

// isEssential reports whether EMQX needs a method to decide about clients. It also applies to upstreams that are not for hooks, because
// they may pass calls on to one that is.
func isEssential(path string) bool {
	m, known := hook.ParseMethod(path)
	return known && (classOf(m.Hook) == deciding || m.Hook.Class() == hook.Loading)
}

// Configure replaces the settings. Connections, registered hooks and calls in progress stay.
func (u *Upstream) Configure(s Settings) {
	switch {
	case !u.hooksAware:
		s.Hooks = nil
	case s.Hooks == nil:
		s.Hooks = &Hooks{}
	}
	r := newRules(s)
	u.do(func() {
		old := u.rules
		u.rules = r
		u.assumeInterests()
		u.stateChanged = u.stateChanged || r.stateFile != old.stateFile
		if r.stateFile == "" && old.stateFile != "" {
			u.unsavedState.Store(new(unsavedState))
		}
		if r.callAs != old.callAs {
			u.reloadAll()
		}
	})
}

// Drain waits until all acknowledged notifications are delivered and no call is in progress. Then it drains the
// connections to providers. Drain the connections of clients first. It returns ctx's error if that ends earlier.
func (u *Upstream) Drain(ctx context.Context) error {
	idle := make(chan struct{})
	if !u.do(func() { u.idleWaiters = append(u.idleWaiters, idle) }) {
		return nil
	}
	select {
	case <-idle:
	case <-ctx.Done():
		return ctx.Err()
	}
	u.do(func() {
		u.stopping = true
		for _, p := range u.providers {
			if p.conn != nil {
				p.conn.Drain()
			}
		}
	})
	return nil
}

// do runs f as an event of the group.
func (u *Upstream) do(f func()) bool {
	return u.loop.Do(func(g *grpcrelay.Group) {
		u.group = g
		u.tryWaiting = true
		f()
	})
}

// EndTurn implements grpcrelay.Handler. The group calls it after every event, so work that events share belongs here.
func (h handler) EndTurn() {
	u := h.Upstream
	if u.tryWaiting {
		u.sendWaiting()
	}
	if u.hooksChanged { // clients must not go to the node until the next tick
		u.hooksChanged = false
		if u.publish(time.Now()); u.observed != nil {
			u.observed()
		}
	}
	for i, c := range u.endedCalls {
		*c = call{requirements: requirements{tried: c.tried[:0]}}
		if len(u.freeCalls) < maxFreeCalls {
			u.freeCalls = append(u.freeCalls, c)
		}
		u.endedCalls[i] = nil
	}
	u.endedCalls = u.endedCalls[:0]
	if len(u.idleWaiters) > 0 && u.calls == 0 && u.notifications.idle() && !u.unloading() {
		for _, idle := range u.idleWaiters {
			close(idle)
		}
		u.idleWaiters = nil
	}
}

const maxFreeCalls = 4096

// sendWaiting sends calls and notifications that waited for a provider. It runs at the end of a turn in which something
// changed for them, and at every tick.
func (u *Upstream) sendWaiting() {
	u.tryWaiting = false
	u.sendCalls()
	u.sendNotifications()
	u.tryAll = false
}

// tick runs every 100 ms.
func (u *Upstream) tick() {
	now := time.Now()
	u.ticks++
	if size := u.rules.maxMessage; size != u.maxMessage {
		u.group.LimitMessages(size)
		u.maxMessage = size
	}
	u.syncEndpoints(now)
	for _, p := range u.providers {
		u.sendUnloads(p, now)
		u.maintain(p, now)
	}
	u.confirmHooks(now)
	u.checkLoading()
	u.notifications.tick(now)
	u.tryAll = true
	u.saveState()
	u.publish(now)
}
