package edge

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/limits"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/container"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/edge/upgrade/handover/conns"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/relay"
)

// inFlightTimeout is how long a handover waits for clients that are still connecting, and for gRPC calls in progress. Slower clients are
// handed over later, after the upgrade is complete.
const inFlightTimeout = 5 * time.Second

// UpgradeOptions describe the new process of an upgrade.
type UpgradeOptions struct {
	Command   upgrade.Launcher     // It starts the new process as a child.
	Candidate *container.Candidate // A process that waits in a different container. If it is set, Command is not run.
	Within    time.Duration        // The upgrade fails if the new process does not serve within this time.
	// Serving is called when the new process serves and this process has released the admin address, gossip and the state files. The new
	// process takes them over only after Serving has returned. Serving may be nil.
	Serving func(pid int)
}

func (o UpgradeOptions) launcher() upgrade.Launcher {
	if o.Candidate != nil {
		return o.Candidate
	}
	return o.Command
}

// Upgrade replaces this process with a new process that serves on the same sockets. If Upgrade returns nil, the caller must end the drain
// context of [Edge.Run], so that this process closes its remaining connections and exits.
//
// If the upgrade fails, or if ctx ends before the new process serves, Upgrade returns an error and this process keeps serving. Reloads fail
// during an upgrade. Upgrade must not be called concurrently.
func (e *Edge) Upgrade(ctx context.Context, o UpgradeOptions) error {
	e.upgrades.AwaitRelease(ctx) // Wait until the upgrade that started this process has finished.
	e.upgrades.Begin(time.Now())
	u := &upgrader{
		options: o, state: handover.New(e.options.Version), life: e.life, current: &e.current, upgrades: e.upgrades, relay: e.relay,
		limits: e.limits, maintenance: e.maintenance, saveLatest: e.components.SaveAgain, outgoing: &e.outgoing, log: e.log,
	}
	for _, l := range e.current.Load().listeners {
		u.state.Connections += l.proxy.Stats().Active
	}
	if err := u.run(ctx); err != nil {
		e.components.Resume()
		e.upgrades.Fail(time.Now(), err)
		e.log.Error("upgrade failed, this process goes on", "program", o.launcher().String(), "error", err)
		return err
	}
	u.successorLog().Info("upgraded: the new process serves, this one drains")
	return nil
}

// RefuseUpgrade records that an upgrade could not begin, so that the status and the metrics show the failure. An operator who has requested
// the upgrade with a signal gets no other response.
func (e *Edge) RefuseUpgrade(why error) {
	if alreadyUpgrading := e.upgrades.Frozen(); !alreadyUpgrading {
		e.upgrades.Fail(time.Now(), why)
	}
}

// Replaced reports whether an upgrade has replaced this process.
func (e *Edge) Replaced() bool { return e.upgrades.Replaced() }

// upgrader is one attempt of the old process to pass its work to a new process. Its counterpart there is [incomingHandover].
type upgrader struct {
	options     UpgradeOptions
	life        *lifecycle // Its methods lock out a concurrent shutdown.
	current     *currentGeneration
	upgrades    *upgrade.Tracker
	relay       *relay.Relay
	limits      *limits.Limits
	maintenance *maintenance.Coordinator
	saveLatest  func(*handover.State) error
	outgoing    *atomic.Pointer[conns.Sender] // After a successful handover, sender is stored here for the shutdown.
	log         *slog.Logger

	state     *handover.State
	channel   *upgrade.Channel // It carries the connections. It is nil if this system cannot pass connections.
	successor *upgrade.Successor
	sender    *conns.Sender // It is nil if channel is.
}

func (u *upgrader) run(ctx context.Context) (err error) {
	defer func() {
		u.state.Close()
		if u.channel != nil && err != nil { // Otherwise the sender still needs the channel.
			u.channel.Close()
		}
	}()
	if err := u.checkCapacity(); err != nil {
		return err
	}
	if err := u.life.unlessDraining(u.save); err != nil {
		return err
	}
	if err := u.startSuccessor(ctx); err != nil {
		return err
	}
	if err = u.life.handOver(u.passWorkToSuccessor); errors.Is(err, errDraining) {
		u.successor.Abandon()
	}
	return err
}

// checkCapacity returns an error if the new process would lack the memory or the open files to take over.
func (u *upgrader) checkCapacity() error {
	if u.options.Candidate == nil {
		return u.limits.FitsSuccessor()
	}
	capacity, err := u.options.Candidate.Capacity()
	if err != nil {
		return err
	}
	return u.limits.FitsContainer(capacity)
}

func (u *upgrader) successorLog() *slog.Logger {
	if c := u.options.Candidate; c != nil {
		return u.log.With("program", c.String())
	}
	return u.log.With("pid", u.successor.Pid())
}

// passWorkToSuccessor passes the connections and the remaining work to the new process, which is already serving.
func (u *upgrader) passWorkToSuccessor(ctx context.Context) error {
	if err := u.handOverConnections(ctx); err != nil {
		return err
	}
	u.life.exclusively(u.releaseExclusive)
	if u.options.Serving != nil {
		u.options.Serving(u.successor.Pid())
	}
	u.successor.Release(u.saveAtRelease()) // The new process may now take over the released resources.
	if u.sender != nil {
		// Linger passes on slow clients, and the hook calls that upstreams (Notifiers) have acknowledged but not yet delivered. It reports
		// the connections that remain: in this process (Own), in its predecessors (Earlier), and how many are in setup (Unserved).
		remaining := conns.Remaining{
			Stalled:  func() bool { return !deliversNotifications(u.current) }, // No queued hook call makes progress.
			Unserved: func() int { return proxy.Unserved(u.current.allListeners()) + u.upgrades.PreviousUnserved() },
			Own:      func() int { return active(u.current.allListeners()) },
			Earlier:  u.upgrades.PreviousClients, Notifiers: u.current.Load().notifiers(),
		}
		u.outgoing.Store(u.sender)
		u.life.goUntilClose(func(ctx context.Context) { u.sender.Linger(ctx, remaining) })
	}
	go u.watchSuccessor(ctx)
	return nil
}

// save collects the state of all components, and opens the channel for the connections. It also blocks further reloads, because the new
// process would not get their changes.
func (u *upgrader) save(components *component.Set) error {
	u.upgrades.Freeze()
	if err := components.Save(u.state); err != nil {
		return err
	}
	channel, other, err := upgrade.NewChannelPair()
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot open the channel that moves connections between processes: %w", err)
	}
	u.channel = channel
	u.state.AddSocket(handover.Socket{Role: string(sockets.Connections), File: other})
	return nil
}

// startSuccessor returns once the new process serves.
func (u *upgrader) startSuccessor(ctx context.Context) error {
	o := u.options
	u.log.Info("upgrading", "program", o.launcher().String())
	state, files, err := u.state.Encode()
	if err != nil {
		return fmt.Errorf("cannot encode the handover state: %w", err)
	}
	u.successor, err = upgrade.Start(o.launcher(), state, files)
	// Close this process's copy of the channel's far end. Otherwise the channel would stay open if the new process died.
	u.state.Close()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, o.Within)
	defer cancel()
	return u.successor.Serves(ctx)
}

// handOverConnections passes the connections to the new process, which already accepts clients. Connections that cannot be handed over stay
// in this process. After an error, the new process has been killed, and this process keeps serving.
func (u *upgrader) handOverConnections(ctx context.Context) (err error) {
	if u.channel == nil {
		return nil
	}
	// Split leaves out the gRPC listeners. They are added below if the new process can adopt their connections (TakesCalls).
	_, listeners := proxy.Split(u.current.allListeners())
	progress := upgrade.Report{State: upgrade.HandingOver, At: time.Now(), Connections: active(listeners)}
	var timeToLastSend time.Duration
	publishProgress := func(total int) { // SendAll calls it.
		timeToLastSend, progress.Moved = time.Since(progress.At), total
		u.upgrades.Publish(progress)
	}
	u.sender, err = conns.Connect(conns.SenderOptions{Channel: u.channel, Kill: u.successor.Abandon, Sent: publishProgress})
	if err != nil {
		return err
	}
	if u.sender.TakesCalls() {
		if err = u.sender.Prepare(u.current.Load().grpcPreparation()); err != nil {
			return err
		}
		listeners = u.current.allListeners()
		progress.At = time.Now() // Do not count the preparation.
	}
	for _, s := range u.current.Load().socketsOf(listeners) {
		s.Pause()
		defer func() {
			if err != nil {
				s.Resume()
			}
		}()
	}
	progress.Connections = active(listeners) // Count again, because clients were accepted until the pause.
	u.upgrades.Publish(progress)
	final, err := u.sender.SendAll(ctx, listeners, inFlightTimeout)
	if err != nil {
		return err
	}
	final.Took, final.Hooks, final.State = timeToLastSend, u.current.Load().hookStates(), u.saveAgain()
	final.Notifying = slices.Collect(maps.Keys(u.current.Load().notifiers()))
	if err = u.sender.Complete(final); err != nil {
		return err
	}
	u.log.Info("connections moved to the new process", "connections", final.Moved, "took", final.Took.Round(time.Millisecond).String(), "staying", final.Staying)
	return nil
}

// saveAgain returns the state that has changed during the upgrade, such as the events. It only logs an error, because the new process
// already has the connections, and so the upgrade must not fail any more.
func (u *upgrader) saveAgain() (state []byte) {
	h := handover.New(u.state.Version)
	err := u.saveLatest(h)
	if err == nil {
		state, _, err = h.Encode()
	}
	if err != nil {
		u.log.Warn("cannot save the latest state; the new process uses the state from the start of the upgrade", "error", err)
	}
	return state
}

// releaseExclusive gives up what only one process at a time can have: the gossip membership, the state files and the admin address.
//
// The gossip node stops without telling the other members that it leaves. Leaving would withdraw this host's endpoints, although the new
// process announces the same endpoints.
func (u *upgrader) releaseExclusive(components *component.Set) {
	u.upgrades.Replace()
	g := u.current.Load()
	// If the new process has no gossip, this one must really leave and withdraw its endpoints. The drain does that later, so that the new
	// process need not wait for it.
	mustLeaveGossipLater := u.sender.LeavesGossip() // It is false for a nil sender.
	if !mustLeaveGossipLater {
		stopGossip(components)
	}
	components.Stop(stateFileComponent)
	for name, up := range g.upstreams {
		if c := g.config.Upstreams[name]; up.calls != nil && c.ExHook != nil {
			up.calls.carrier.Configure(callSettings(c, u.relay, up.dialer)) // These settings have no state file.
		}
	}
	if g.admin != nil {
		g.admin.listener.Mute() // Stop accepting, but keep answering.
	}
}

// watchSuccessor logs an error if the new process exits while this process is still draining, because then neither process accepts
// connections.
func (u *upgrader) watchSuccessor(ctx context.Context) {
	s := u.successor
	select {
	case <-s.Ended():
		u.successorLog().Error("the new process has exited, and this process no longer accepts connections; start mqedge again", "how", s.End())
	case <-ctx.Done():
	}
}
