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
	// maxQuickStop leaves the last QoS 2 exchanges their time, so that any number of clients is closed within 30 s.
	maxQuickStop = 20 * time.Second
	// lastCloses is how long closed connections may take to end: a second for a write in progress, and more for a busy host.
	lastCloses = 5 * time.Second
	// lastCalls is how long gRPC calls may take beyond the deadline of a drain. EMQX waits that long for an answer.
	lastCalls = 5 * time.Second
	// rebindWithin is how long existing gRPC connections are served after their listener has closed. A process that waits for the address has it by then, so that EMQX
	// can connect again when its connections close.
	rebindWithin = 200 * time.Millisecond
)

// shutdown ends a process: drain closes its connections over time, and close stops what is left.
type shutdown struct {
	stop        context.Context // ends when the operator does not want to wait any longer
	current     *inForce
	upgrades    *upgrade.Tracker
	maintenance *maintenance.Coordinator
	incoming    *incomingHandover // nil unless an upgrade has started this process
	outgoing    *atomic.Pointer[conns.Sender]
	log         *slog.Logger

	// These are set when drain or close begins. No reload changes them afterwards.
	components *component.Set
	g          *generation
	all        []*proxy.Listener
	over       time.Duration // The time over which drain closes the clients.
	patience   patience
}

// closingTime returns the time over which a process closes its clients. A stop is gradual only if something else can serve them. Otherwise
// each client that is closed stays offline until the last one is, and a new process has started.
func closingTime(d configs.Drain, replaced bool, connections int) time.Duration {
	if replaced || d.Gradual() {
		return d.Over
	}
	return min(time.Duration(connections)*quickCloseInterval, maxQuickStop)
}

// drain closes the connections as configured. It returns when none is left, at the deadline, or when s.stop ends.
func (s *shutdown) drain(components *component.Set) {
	s.components, s.g, s.all = components, s.current.Load(), s.current.all()
	d := s.g.config.Drain
	s.maintenance.BeginStop(time.Now())
	connections := active(s.all)
	s.over = closingTime(d, s.upgrades.Replaced(), connections)
	s.log.Info("draining", "connections", connections, "delay", d.Delay.String(), "over", s.over.String(), "deadline", d.Deadline.String())
	drain := s.drainReplaced
	if s.upgrades.Replaced() {
		if s.outgoing.Load().LeavesGossip() {
			s.leaveGossip()
		}
		s.finishSetups()
	} else {
		drain = s.drainLast
		beat.Sleep(s.stop, d.Delay) // Load balancers must notice first, since no other process takes new connections.
	}
	s.incoming.refuseLate()
	ctx, cancel := context.WithTimeout(s.stop, d.Deadline)
	defer cancel()
	drain(ctx)
	s.incoming.awaitPrevious(ctx, s.patience)
}

// drainReplaced drains a process whose addresses the next process already serves.
func (s *shutdown) drainReplaced(ctx context.Context) {
	s.drainClients(ctx)
	s.closeIdleCallers(ctx) // The protocol of some connections was not known before.
	s.drainCalls(ctx)
}

// drainLast drains a process that no other one has replaced.
//
// EMQX connects to a hook server again only when it has a call to make, and refuses its clients until that works. So gRPC is served until all other connections
// are closed, and then ends at once. A port that it shares with them stays open, and refuses them.
func (s *shutdown) drainLast(ctx context.Context) {
	if d := s.g.config.Drain; !d.Gradual() && proxy.HasDevices(s.all) {
		s.patience = patience{offlineSince: time.Now().Add(s.over), longTransfers: d.RaisesDeadline()}
	}
	callers, others := proxy.KeepCalls(s.all)
	s.closeSockets(others)
	proxy.EndIdle(s.all)
	hadClients := proxy.HasClients(s.all)
	s.drainClients(ctx)
	s.leaveGossip()
	if len(callers) > 0 && (hadClients || s.g.gossip != nil) {
		// EMQX calls the hooks for the last closes, and the next process joins the cluster before it has to answer calls.
		beat.Sleep(s.stop, overlap)
	}
	s.deliverNotifications(ctx)
	if len(callers) > 0 {
		s.closeSockets(callers)
		beat.Sleep(s.stop, rebindWithin)
	}
	deadline, _ := ctx.Deadline()
	last, cancel := context.WithDeadline(s.stop, deadline.Add(lastCalls))
	defer cancel()
	s.closeIdleCallers(last)
	s.drainCalls(last)
}

// drainClients closes the connections that are not for gRPC over time, and the remaining ones when ctx or the patience ends.
func (s *shutdown) drainClients(ctx context.Context) {
	proxy.SpareResponses(s.all, time.Now().Add(s.g.config.Drain.Over))
	s.maintenance.CloseClients(s.over, time.Now())
	paced, cancel := context.WithTimeout(ctx, s.over)
	defer cancel()
	proxy.AwaitClients(paced, s.all)
	proxy.FinishDrain(s.all)
	ctx, cancel = s.patience.forTransfers(ctx, 0)
	defer cancel()
	switch {
	case proxy.AwaitClients(ctx, s.all):
	case gaveUp(ctx):
		s.log.Warn("cutting off HTTP requests, because devices are offline", "connections", proxy.CloseClients(s.all), "remedy", transferRemedy)
	case s.stop.Err() == nil:
		s.log.Warn("drain.deadline reached; closing the remaining connections", "connections", proxy.CloseClients(s.all))
	}
}

// leaveGossip leaves the cluster and frees the address.
func (s *shutdown) leaveGossip() {
	if s.g.gossip == nil {
		return
	}
	for name := range s.g.upstreams {
		s.components.Stop("upstreams." + name + ".gossip") // Calls still need the endpoints that this process announces itself.
	}
	if err := s.g.gossip.node.Leave(s.stop); err != nil {
		s.log.Warn("cannot notify all gossip members that this process is leaving", "error", err)
	}
	stopGossip(s.components)
}

// finishSetups lets the clients that were still connecting during an upgrade finish, and waits until the next process has them. They get
// their own drain.deadline, so that they do not use up the time of the connections that cannot be handed over.
func (s *shutdown) finishSetups() {
	ctx, cancel := context.WithTimeout(s.stop, s.g.config.Drain.Deadline)
	defer cancel()
	s.closeSockets(s.all)
	s.closeIdleCallers(ctx)
	sender := s.outgoing.Load()
	if sender == nil {
		proxy.Settle(ctx, s.all)
		return
	}
	go func() {
		select {
		case <-sender.Rejected(): // The clients would be served only to be drained.
			cancel()
		case <-ctx.Done():
		}
	}()
	proxy.Settle(ctx, s.all)
	select {
	case <-sender.Settled():
	case <-ctx.Done():
	}
}

// closeIdleCallers closes each gRPC connection as soon as it has no call in progress, but does not wait for it.
func (s *shutdown) closeIdleCallers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, overlap)
	defer cancel()
	proxy.DrainCalls(ctx, s.all)
}

// deliverNotifications waits until providers have received the early-acknowledged notifications, or ctx ends. Calls are still served, so that EMQX does not wait
// for the next process while a provider is down.
func (s *shutdown) deliverNotifications(ctx context.Context) {
	for _, up := range s.g.upstreams {
		if up.calls != nil {
			delivering, cancel := s.patience.forNotifications(ctx, up.calls)
			up.calls.carrier.Deliver(delivering) // drainUpstream logs what is left.
			cancel()
		}
	}
}

// drainCalls waits until the connections are closed and early-acknowledged notifications are delivered, or ctx ends.
func (s *shutdown) drainCalls(ctx context.Context) {
	s.awaitCallers(ctx)
	if s.stop.Err() != nil {
		return
	}
	for name, up := range s.g.upstreams {
		if up.calls != nil {
			s.drainUpstream(ctx, name, up.calls)
		}
	}
}

// awaitCallers waits until the connections are closed, or ctx or the patience ends. Even if requests have used the patience up, the hook
// calls in progress get a moment.
func (s *shutdown) awaitCallers(ctx context.Context) {
	ctx, cancel := s.patience.forTransfers(ctx, overlap)
	defer cancel()
	s.waitForConnections(ctx)
	switch callers := proxy.Callers(s.all); {
	case callers == 0, s.stop.Err() != nil:
	case gaveUp(ctx):
		s.log.Warn("cutting off gRPC calls, because devices are offline", "connections", callers, "remedy", transferRemedy)
		proxy.CloseAll(s.all, reason.Shutdown)
	default:
		s.log.Warn("drain.deadline reached while gRPC calls were still in progress", "connections", callers)
	}
}

// drainUpstream waits for the last notifications of an upstream, and logs how many are lost.
func (s *shutdown) drainUpstream(ctx context.Context, name string, c *calls) {
	ctx, cancel := s.patience.forNotifications(ctx, c)
	defer cancel()
	if c.carrier.Drain(ctx) == nil {
		return
	}
	switch lost, _ := c.carrier.Backlog(); {
	case lost == 0:
	case gaveUp(ctx):
		s.log.Warn("dropping early-acknowledged notifications that no hook server takes, because devices are offline",
			"upstream", name, "notifications", lost, "remedy", notificationRemedy)
	default:
		s.log.Warn("drain.deadline reached before all early-acknowledged notifications were delivered", "upstream", name, "notifications", lost)
	}
}

// waitForConnections returns when all connections have ended, or ctx has.
func (s *shutdown) waitForConnections(ctx context.Context) {
	gone, all := make(chan struct{}), s.all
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

// closeSockets stops accepting connections for these listeners.
func (s *shutdown) closeSockets(of []*proxy.Listener) {
	var closed []string
	for _, socket := range s.g.socketsOf(of) {
		if s.upgrades.Replaced() {
			socket.Close() // The next process has the same queue.
		} else {
			socket.finish()
		}
		closed = append(closed, socket.component)
	}
	s.components.Stop(closed...)
}

// close closes all sockets and connections.
func (s *shutdown) close(components *component.Set) {
	s.components, s.g, s.all = components, s.current.Load(), s.current.all()
	s.incoming.refuseLate()
	s.closeSockets(s.all)
	proxy.CloseAll(s.all, reason.Shutdown)
	ctx, cancel := context.WithTimeout(context.Background(), lastCloses)
	defer cancel()
	s.waitForConnections(ctx)
	if s.g.admin != nil && s.upgrades.Replaced() {
		<-s.g.admin.ended // It may have requests to answer.
	}
}
