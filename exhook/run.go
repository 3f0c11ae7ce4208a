package exhook

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// Run keeps the providers (gRPC servers) connected and writes the state file and the log, until ctx ends. Then it closes the
// connections, and returns when all of its goroutines have ended.
func (u *Upstream) Run(ctx context.Context) {
	var working, writing sync.WaitGroup
	finished := make(chan struct{})
	writing.Go(func() { u.log.run(finished) })
	writing.Go(func() { u.stateFile.run(finished) })
	u.restoreState()

	pacer, changed := u.providers.tickPacer, u.providers.pool.Changed()
	u.do(u.tick)
	postTick := func() { u.loop.Do(func(*grpcrelay.Group) { u.tick() }) } // Not u.do, whose wake-up requests another tick.
	working.Go(func() { pacer.Run(ctx, postTick) })
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-changed:
			changed = u.providers.pool.Changed()
			pacer.RequestTick()
		case d := <-u.providers.dials:
			working.Go(func() { u.dial(ctx, d) })
		}
	}
	stopped := make(chan struct{})
	loopRunning := u.do(func() {
		u.stop()
		close(stopped)
	})
	if loopRunning {
		<-stopped
	}
	working.Wait()
	close(finished)
	writing.Wait()
}

// tick does the periodic work: it connects providers, runs retries and timeouts, and publishes the status. It runs every 100 ms, and slows
// to [beat.IdleInterval] while the upstream has nothing to do; see settled.
func (u *Upstream) tick() {
	now := time.Now()
	u.group.LimitMessages(u.rules.maxMessage)
	u.providers.syncEndpoints(now, len(u.nodes.slots))
	u.providers.syncDrains()
	for _, p := range u.providers.all {
		// A concurrency limit is lifted when it has not been needed for a while.
		limitNeeded := p.hookCallsInFlight >= p.limit.size || u.dispatcher.hasQueuedHooks()
		p.limit.tick(now, limitNeeded)
		u.loader.sendUnloads(p, now)
		p.additional.tick(now)
		if usable := u.providers.maintainConnection(p, now); usable {
			u.loader.sendDueLoads(p, now) // Retries each OnProviderLoaded that has failed.
			u.loader.testEjectedIfDue(p)
		}
	}
	if !u.providers.stopping {
		u.nodes.tick(now)
	}
	u.loader.answerReadyLoads()
	u.notifications.tick(now)
	u.dispatcher.expireForHandover() // Fails queued calls that hold up an upgrade.
	u.dispatcher.sessionQueueFirst = u.providers.connackAwaitsSeveralHooks()
	u.dispatcher.lateLogins.tick(now) // Forgets old timeouts of MQTT clients' hooks.
	u.saveState()
	u.publishStatus(now)
	u.dispatcher.sendWaiting(evenIfProvidersFull)
	if !u.settled() {
		u.providers.tickPacer.RequestTick()
	}
}

// settled reports whether ticks may slow down: no call is in progress or undelivered, every provider has answered OnProviderLoaded, and no
// EMQX node's connection is being watched after its OnProviderLoaded, or is too new for [nodeRegistry.noticeHangup].
func (u *Upstream) settled() bool {
	return u.dispatcher.calls == 0 && u.notifications.length == 0 &&
		!slices.ContainsFunc(u.status.Load().Providers, func(p ProviderStatus) bool { return !p.Loaded }) &&
		!slices.ContainsFunc(u.nodes.all, func(n *node) bool { return n.watchedConn != nil || n.callConn != nil && !n.callConnLasts })
}

func (u *Upstream) stop() {
	u.notifications.dropAll()
	u.providers.close()
	u.notifications.releaseMemory() // Only now, because close ends the notifications in flight.
	u.saveState()
	u.publishStatus(time.Now())
}

// dial opens a connection and hands it to the loop.
func (u *Upstream) dial(ctx context.Context, d dialRequest) {
	conn := new(connection)
	if d.beside != nil {
		conn.charge = additionalCharge()
		if !u.budget.TakeSpare(budget.Call, conn.charge) { // The rest is left for the calls themselves.
			u.do(func() { u.providers.dialFailed(d, errNoBudget) })
			return
		}
	}
	if err := u.open(ctx, d, conn); err != nil {
		u.budget.Release(budget.Call, conn.charge)
		u.do(func() { u.providers.dialFailed(d, err) })
	}
}

func (u *Upstream) open(ctx context.Context, d dialRequest, conn *connection) error {
	began := time.Now()
	nc, err := d.settings.Dial(ctx, d.provider.addr)
	if err != nil {
		return err
	}
	took := time.Since(began)
	changed := func(*grpcrelay.Provider) { u.connectionChanged(d.provider, conn) }
	o := grpcrelay.ProviderOptions{TLS: d.settings.TLS, Authority: d.settings.Authority(d.provider.addr), Changed: changed}
	if u.handlesHooks {
		o.Rewrite = u.rules.rewrite
	}
	return u.loop.AddProvider(nc, o, func(opened *grpcrelay.Provider) {
		conn.Provider = opened
		u.providers.connectionOpened(d, conn, took)
	})
}

// connectionChanged gives a connection's free streams to OnProviderLoaded first, because queued calls would otherwise take them all.
func (u *Upstream) connectionChanged(p *provider, conn *connection) {
	u.providers.connectionChanged(p, conn)
	if conn.Ready() && p.ready {
		u.loader.repeatLoads(p, conn)
		u.loader.sendDueLoads(p, time.Now())
	}
}

// restoreState restores the hooks and EMQX nodes from the previous process, or else from the state file.
func (u *Upstream) restoreState() {
	if data := u.inheritedState; data != nil {
		u.inheritedState = nil
		if state, err := hook.ParseState(data); err == nil {
			u.do(func() {
				u.applyState(state)
				u.stateChanged = true // The previous process may have had no file, and the hooks may not change for months.
			})
			return
		}
	}
	file, _ := query(context.Background(), u, func() string { return u.rules.stateFile })
	if file == "" {
		return
	}
	state, err := hook.LoadState(file)
	if err != nil {
		u.log.write(slog.LevelWarn, err.Error())
	}
	u.do(func() { u.applyState(state) })
}

// applyState restores the saved hooks and EMQX nodes, except where this process knows something newer. It does nothing if the
// upstream is no longer configured to handle hooks.
func (u *Upstream) applyState(s hook.State) {
	if !u.handlesHooks {
		return
	}
	u.hooks.restore(s.Versions)
	for _, n := range s.Nodes.All() {
		u.loader.restoreNode(n)
	}
	u.hooks.restoreSent(s)
	u.hooks.merge(u.providers.all)
}

func (u *Upstream) saveState() {
	if u.stateChanged && u.rules.stateFile != "" {
		u.stateChanged = false
		u.stateFile.save(u.rules.stateFile, u.hooks.state())
	}
}

// Deliver waits until the event loop has sent every notification (a call that mqedge has answered itself). Some may still be in flight.
// Calls are served meanwhile. It returns ctx's error if ctx ends first.
func (u *Upstream) Deliver(ctx context.Context) error {
	if u.await(ctx, u.notifications.allSent) {
		return nil
	}
	return ctx.Err()
}

// Backlog returns the number of undelivered notifications, and for how long their delivery has made no progress.
func (u *Upstream) Backlog() (notifications int, stall time.Duration) {
	notifications, _ = query(context.Background(), u, func() int {
		if !u.notifications.idle() {
			stall = time.Since(u.notifications.progressedAt)
		}
		return u.notifications.length
	})
	return notifications, stall
}

// Problem returns why the state file cannot be written, or nil.
func (u *Upstream) Problem() error {
	return u.stateFile.problem.Err(problem.StateNotSaved, problem.UpstreamSubject(u.name),
		"the state file of upstreams."+u.name+".exhook cannot be written, so a restart will forget the hooks and the EMQX nodes")
}
