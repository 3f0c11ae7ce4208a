package edge

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/edge/upgrade/handover/conns"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/reason"
)

const (
	// quickCloseInterval is the time between two closes in a quick stop. It spreads the wills and hook calls that EMQX has to handle.
	quickCloseInterval = time.Second / 10_000
	// maxQuickStop caps the time over which a quick stop closes clients. Even with 5 s more for the last QoS 2 exchanges, any number of
	// clients is gone within 30 s.
	maxQuickStop = 20 * time.Second
	// lastClosesTimeout is how long closed connections may take to end: a second for a write in progress, and more for a busy host.
	lastClosesTimeout = 5 * time.Second
	// lastCallsTimeout is how long gRPC calls may take beyond the deadline of a drain. EMQX waits that long for an answer.
	lastCallsTimeout = 5 * time.Second
	// rebindGrace is how long gRPC connections outlive their listening socket, so that a waiting process can bind the address.
	rebindGrace = 200 * time.Millisecond
)

// shutdown ends a process: drain closes its connections gracefully, and close then cuts off the rest. In this file, clients are all
// connections except gRPC, and devices are the clients that stay connected: MQTT, TCP and WebSocket. Notifications are hook calls that
// mqedge has acknowledged early, and must still deliver to a hook server.
//
// By default, a stop is a quick stop. It assumes that devices cannot reconnect until this process has exited and a new one has started.
// So it closes them quickly. Once the devices have been offline for maxStopWait, it gives up on HTTP requests and gRPC calls (together:
// transfers), and on stalled notifications.
//
// drain calls drainReplaced after an upgrade, and drainLast for a stop. Both call drainClients and then drainCalls, which ends with
// drainUpstream for each gRPC upstream. drainUpstream waits for the notifications, and comes last because any call may add one.
//
// After an upgrade, the next process already accepts clients and answers hooks, so gRPC need not wait for the clients:
//
//  1. finishSetups closes the listening sockets, and lets each gRPC connection close between two calls. It then waits for the clients
//     that are still connecting, so that they are handed over instead of drained.
//  2. drainClients closes the clients that could not be handed over.
//  3. drainCalls waits for the remaining calls.
//
// In a stop, no other process answers hooks. EMQX reconnects to a hook server only when it has a call to make, and refuses its clients
// until that works. So gRPC is served as long as possible, and then ends at once:
//
//  1. drain keeps accepting for drain.delay, until load balancers have noticed that the process is not ready.
//  2. drainLast stops accepting clients, and drainClients closes them. EMQX calls hooks for these closes.
//  3. leaveGossip frees the gossip port. In a restart, the next process can then join the cluster before it has to answer calls.
//  4. deliverNotifications sends the backlog while hooks are still answered. A hook server may be down, and EMQX would refuse clients
//     throughout that wait if gRPC were closed.
//  5. The listening sockets for gRPC close before its connections, so that the next process has the address when EMQX reconnects.
//  6. drainCalls waits for the remaining calls.
type shutdown struct {
	stop        context.Context // It ends when the operator does not want to wait any longer.
	current     *currentGeneration
	upgrades    *upgrade.Tracker
	maintenance *maintenance.Coordinator
	incoming    *incomingHandover // Nil unless an upgrade has started this process.
	outgoing    *atomic.Pointer[conns.Sender]
	log         *slog.Logger

	// These are set when drain or close begins. No reload changes them afterwards.
	components *component.Set
	g          *generation
	listeners  []*proxy.Listener
	closeOver  time.Duration // The time over which drain closes the clients.
	timeouts   stopTimeouts  // Set only for a quick stop; see closingTime.
}

// closingTime returns the time over which a process closes its clients. That is drain.over after an upgrade, or if the file sets
// drain.over or drain.delay, which implies that a different edge can serve them. Otherwise the process makes a quick stop.
func closingTime(d configs.Drain, replaced bool, connections int) time.Duration {
	if replaced || d.Gradual() {
		return d.Over
	}
	return min(time.Duration(connections)*quickCloseInterval, maxQuickStop)
}

// drain closes the connections as configured. It returns when none is left, at the deadline, or when s.stop ends.
func (s *shutdown) drain(components *component.Set) {
	s.components, s.g, s.listeners = components, s.current.Load(), s.current.allListeners()
	d := s.g.config.Drain
	s.maintenance.BeginStop(time.Now())
	connections := active(s.listeners)
	s.closeOver = closingTime(d, s.upgrades.Replaced(), connections)
	s.log.Info("draining", "connections", connections,
		"delay", d.Delay.String(), "over", s.closeOver.String(), "deadline", d.Deadline.String())
	drainConnections := s.drainReplaced
	if s.upgrades.Replaced() {
		if s.outgoing.Load().LeavesGossip() {
			s.leaveGossip()
		}
		s.finishSetups()
	} else {
		drainConnections = s.drainLast
		beat.Sleep(s.stop, d.Delay)
	}
	s.incoming.refuseLateArrivals() // The process that this one replaced may still be handing over slow clients.
	ctx, cancel := context.WithTimeout(s.stop, d.Deadline)
	defer cancel()
	drainConnections(ctx)
	s.incoming.awaitPrevious(ctx, s.timeouts) // That process may still be draining, and systemd would kill it when this one exits.
}

// drainReplaced drains a process whose addresses the next process already serves.
func (s *shutdown) drainReplaced(ctx context.Context) {
	s.drainClients(ctx)
	s.closeGRPCWhenIdle(ctx) // Again, because finishSetups did not know the protocol of every connection yet.
	s.drainCalls(ctx)
}

// drainLast drains a process that no upgrade has replaced. [shutdown] explains the order.
func (s *shutdown) drainLast(ctx context.Context) {
	if d := s.g.config.Drain; !d.Gradual() && proxy.HasDevices(s.listeners) {
		// A drain.deadline above its default lets transfers finish.
		s.timeouts = stopTimeouts{offlineSince: time.Now().Add(s.closeOver), waitForTransfers: d.RaisesDeadline()}
	}
	grpcListeners, otherListeners := proxy.KeepCalls(s.listeners) // A port that gRPC shares with clients stays open, but only for gRPC.
	s.closeSockets(otherListeners)
	proxy.EndIdle(s.listeners) // Close the idle HTTP connections.
	hadClients := proxy.HasClients(s.listeners)
	s.drainClients(ctx)
	s.leaveGossip()
	if len(grpcListeners) > 0 && (hadClients || s.g.gossip != nil) {
		// Give EMQX time to call the hooks for the last closes, and a restarted process time to join the cluster.
		beat.Sleep(s.stop, briefGrace)
	}
	s.deliverNotifications(ctx)
	if len(grpcListeners) > 0 {
		s.closeSockets(grpcListeners)
		beat.Sleep(s.stop, rebindGrace)
	}
	deadline, _ := ctx.Deadline()
	extended, cancel := context.WithDeadline(s.stop, deadline.Add(lastCallsTimeout))
	defer cancel()
	s.closeGRPCWhenIdle(extended)
	s.drainCalls(extended)
}

// drainClients closes the clients evenly over s.closeOver. It cuts off the rest when ctx ends or a quick stop gives up.
func (s *shutdown) drainClients(ctx context.Context) {
	// Downloads without a Content-Length get drain.over to finish, unless a quick stop gives up earlier.
	proxy.SpareResponses(s.listeners, time.Now().Add(s.g.config.Drain.Over))
	s.maintenance.CloseClients(s.closeOver, time.Now())
	paced, cancel := context.WithTimeout(ctx, s.closeOver)
	defer cancel()
	proxy.AwaitClients(paced, s.listeners)
	proxy.FinishDrain(s.listeners)
	ctx, cancel = s.timeouts.forTransfers(ctx, 0)
	defer cancel()
	switch {
	case proxy.AwaitClients(ctx, s.listeners):
	case quickStopTimedOut(ctx):
		s.log.Warn("cutting off HTTP requests, because devices are offline",
			"connections", proxy.CloseClients(s.listeners), "remedy", transferRemedy)
	case s.stop.Err() == nil:
		s.log.Warn("drain.deadline reached; closing the remaining connections", "connections", proxy.CloseClients(s.listeners))
	}
}

// leaveGossip leaves the cluster and frees the address. After a stop, the endpoints that this process announces stay in use, because their
// servers do not stop with it. They are withdrawn only after an upgrade to a file without a gossip section.
func (s *shutdown) leaveGossip() {
	if s.g.gossip == nil {
		return
	}
	// This process's own calls still need the endpoints that it may withdraw. So the pools stop following gossip.
	for name := range s.g.upstreams {
		s.components.Stop("upstreams." + name + ".gossip")
	}
	leave := s.g.gossip.node.Stop
	if s.upgrades.Replaced() {
		leave = s.g.gossip.node.Leave
	}
	if err := leave(s.stop); err != nil {
		s.log.Warn("cannot notify all gossip members that this process is leaving", "error", err)
	}
	stopGossip(s.components)
}

// finishSetups lets the clients that were still connecting during an upgrade finish, and waits until the next process has them. They get
// their own drain.deadline, so that they do not use up the time of the connections that cannot be handed over.
func (s *shutdown) finishSetups() {
	ctx, cancel := context.WithTimeout(s.stop, s.g.config.Drain.Deadline)
	defer cancel()
	s.closeSockets(s.listeners)
	s.closeGRPCWhenIdle(ctx)
	sender := s.outgoing.Load()
	if sender == nil {
		proxy.Settle(ctx, s.listeners) // Wait until no client is still connecting.
		return
	}
	go func() {
		select {
		case <-sender.Rejected(): // The next process refuses the clients, so waiting is useless.
			cancel()
		case <-ctx.Done():
		}
	}()
	proxy.Settle(ctx, s.listeners)
	select {
	case <-sender.Settled():
	case <-ctx.Done():
	}
}

// closeGRPCWhenIdle makes each gRPC connection close as soon as it has no call in progress. It does not wait for the closes.
func (s *shutdown) closeGRPCWhenIdle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, briefGrace)
	defer cancel()
	proxy.DrainCalls(ctx, s.listeners)
}

// deliverNotifications waits until the queued notifications have been sent, ctx ends, or a quick stop gives up.
func (s *shutdown) deliverNotifications(ctx context.Context) {
	for _, up := range s.g.upstreams {
		if up.calls != nil {
			delivering, cancel := s.timeouts.forNotifications(ctx, up.calls)
			up.calls.carrier.Deliver(delivering) // drainUpstream logs what is left.
			cancel()
		}
	}
}

// drainCalls waits until the gRPC connections are closed and the notifications are delivered, or ctx ends.
func (s *shutdown) drainCalls(ctx context.Context) {
	s.awaitGRPCClosed(ctx)
	if s.stop.Err() != nil {
		return
	}
	for name, up := range s.g.upstreams {
		if up.calls != nil {
			s.drainUpstream(ctx, name, up.calls)
		}
	}
}

// awaitGRPCClosed waits until the connections are closed, ctx ends, or a quick stop gives up. Hook calls in progress get a moment even if
// HTTP requests have used up the time of a quick stop.
func (s *shutdown) awaitGRPCClosed(ctx context.Context) {
	ctx, cancel := s.timeouts.forTransfers(ctx, briefGrace)
	defer cancel()
	s.waitForConnections(ctx)
	switch remaining := proxy.Callers(s.listeners); {
	case remaining == 0, s.stop.Err() != nil:
	case quickStopTimedOut(ctx):
		s.log.Warn("cutting off gRPC calls, because devices are offline", "connections", remaining, "remedy", transferRemedy)
		proxy.CloseAll(s.listeners, reason.Shutdown)
	default:
		s.log.Warn("drain.deadline reached while gRPC calls were still in progress", "connections", remaining)
	}
}

// drainUpstream waits until hook servers have received the last notifications, including those of the final calls. It logs any loss.
func (s *shutdown) drainUpstream(ctx context.Context, name string, c *calls) {
	ctx, cancel := s.timeouts.forNotifications(ctx, c)
	defer cancel()
	if c.carrier.Drain(ctx) == nil {
		return
	}
	switch lost, _ := c.carrier.Backlog(); {
	case lost == 0:
	case quickStopTimedOut(ctx):
		s.log.Warn("dropping early-acknowledged notifications that no hook server takes, because devices are offline",
			"upstream", name, "notifications", lost, "remedy", notificationRemedy)
	default:
		s.log.Warn("drain.deadline reached before all early-acknowledged notifications were delivered", "upstream", name, "notifications", lost)
	}
}

// waitForConnections returns when all connections have ended, or ctx has.
func (s *shutdown) waitForConnections(ctx context.Context) {
	gone, all := make(chan struct{}), s.listeners
	go func() {
		defer close(gone)
		for _, l := range all {
			l.Wait()
		}
	}()
	select {
	case <-gone:
	case <-ctx.Done():
	}
}

func (s *shutdown) closeSockets(listeners []*proxy.Listener) {
	var closed []string
	for _, socket := range s.g.socketsOf(listeners) {
		if s.upgrades.Replaced() {
			socket.Close() // The next process shares the accept queue.
		} else {
			socket.closeSavingQueue() // It accepts the queued connections first, unless systemd keeps them for the next start.
		}
		closed = append(closed, socket.component)
	}
	s.components.Stop(closed...)
}

func (s *shutdown) close(components *component.Set) {
	s.components, s.g, s.listeners = components, s.current.Load(), s.current.allListeners()
	s.incoming.refuseLateArrivals()
	s.closeSockets(s.listeners)
	proxy.CloseAll(s.listeners, reason.Shutdown)
	ctx, cancel := context.WithTimeout(context.Background(), lastClosesTimeout)
	defer cancel()
	s.waitForConnections(ctx)
	if s.g.admin != nil && s.upgrades.Replaced() {
		<-s.g.admin.ended // The admin server may still have requests to answer.
	}
}
