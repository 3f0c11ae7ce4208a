// Package carrier does the socket I/O for an [exhook.Upstream], the load balancer for one group of gRPC servers (providers). Package exhook
// decides where each call goes, and package grpcrelay speaks HTTP/2. A [Carrier] runs both in one event loop of package relay, and passes
// them the bytes from providers and from clients, such as EMQX nodes. Package edge creates one Carrier for each gRPC upstream.
//
// All events of an upstream happen in that one loop, one event at a time, so the upstream needs no locks. Each turn (iteration) of the
// loop ends with one write for each connection. Ten responses that become ready for a connection in the same turn cost one system call.
//
// Start with carrier.go. downstream.go serves a client's connection, and handover.go passes that connection to the next process in an
// upgrade. link.go and pipe.go carry the calls that a route sends to a different upstream.
package carrier

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/beat"
	"github.com/mqedge/mqedge/proxy/budget"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/ports"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Carrier serves the client connections of one upstream. The relay keeps it until Run has returned and its connections have ended.
type Carrier struct {
	*exhook.Upstream
	budget          *budget.Budget
	grpcGroup       *grpcrelay.Group
	loop            relay.Group                     // The carrier's handle on its event loop.
	clients         map[*clientConn]bool            // Only the loop uses it.
	handovers       map[*clientConn]pendingHandover // Only the loop uses it.
	shutdownWaiters []chan struct{}                 // Closed when no client is left. Non-nil from Shutdown on. Only the loop uses it.
	pacer           *beat.Pacer
	ticking         bool // A call of tick is pending. Only the loop uses it.
}

// tickEvery is the interval at which deadlines are checked while there are calls. With the loop's own, slower ticks, the response to an
// expired call would reach EMQX too late.
const tickEvery = 20 * time.Millisecond

// New makes a carrier in the loop with this index. Its calls are charged to the budget of r. It starts nothing; call Run.
func New(r *relay.Relay, loopIndex int, o exhook.Options) *Carrier {
	c := &Carrier{budget: r.Budget(), pacer: beat.NewPacer(tickEvery), clients: make(map[*clientConn]bool), handovers: make(map[*clientConn]pendingHandover)}
	o.Budget = c.budget
	c.Upstream = exhook.New(o, loopAdapter{c})
	grpcOptions := c.Upstream.Relay()
	grpcOptions.Handler = linkDispatcher{grpcOptions.Handler} // Diverts the calls that are routed to another upstream.
	c.grpcGroup = grpcrelay.NewGroup(grpcOptions)
	c.loop = r.NewGroup(relay.GroupOptions{Loop: loopIndex, Turn: c.endTurn})
	return c
}

func (c *Carrier) tick() {
	c.grpcGroup.Tick(time.Now())
	c.ticking = false
}

// keepTicking requests another tick while grpcGroup has deadlines to check.
func (c *Carrier) keepTicking() {
	if !c.ticking && c.grpcGroup.Busy() {
		c.ticking = true
		c.pacer.RequestTick()
	}
}

// Run runs the upstream and checks the deadlines of its calls, until ctx ends. Meanwhile a part of the memory budget is reserved for hooks.
func (c *Carrier) Run(ctx context.Context) {
	defer c.loop.Release()
	defer c.budget.ReserveForHooks()()
	var ticking sync.WaitGroup
	defer ticking.Wait()
	tickCtx, stop := context.WithCancel(context.Background())
	defer stop()
	ticking.Go(func() { c.pacer.Run(tickCtx, func() { c.loop.Do(c.tick) }) })
	c.Upstream.Run(ctx)
}

// Shutdown closes each client connection, including later ones, as soon as it has no call in progress. Then it drains
// the upstream. It returns ctx's error if that ends earlier.
func (c *Carrier) Shutdown(ctx context.Context) error {
	closed := make(chan struct{})
	if !c.loop.Do(func() {
		c.shutdownWaiters = append(c.shutdownWaiters, closed)
		for cc := range c.clients {
			cc.client.Drain()
		}
		c.notifyIfNoClients()
	}) {
		return nil
	}
	select {
	case <-closed: // Clients close first, because they may have sent calls before they saw GOAWAY.
	case <-ctx.Done():
		return ctx.Err()
	}
	return c.Upstream.Drain(ctx)
}

func (c *Carrier) notifyIfNoClients() {
	if len(c.clients) > 0 {
		return
	}
	for _, closed := range c.shutdownWaiters {
		close(closed)
	}
	c.shutdownWaiters = c.shutdownWaiters[:0]
}

// Add takes ownership of a client's connection, as [relay.Group].Add does, and serves its calls. The returned handle is a
// [relay.StreamPair]. gate, which may be nil, admits each call and may route it to a [Destination]. Transferred bytes are added to
// counters. done must not block. It is called once when the connection closes, but not after a handover to the next process.
func (c *Carrier) Add(client net.Conn, gate grpcrelay.Gate, counters *relay.Counters, done func(relay.Result)) (relay.Pair, error) {
	cc := &clientConn{carrier: c, gate: gate, counters: counters, done: done}
	if err := c.loop.Add(client, func(s relay.Stream) relay.Handler { return cc.begin(s) }); err != nil {
		return nil, err
	}
	return cc, nil
}

// loopAdapter implements [exhook.Loop].
type loopAdapter struct{ carrier *Carrier }

// Do implements [exhook.Loop].
func (a loopAdapter) Do(f func(*grpcrelay.Group)) bool {
	return a.carrier.loop.Do(func() { f(a.carrier.grpcGroup) })
}

// AddProvider implements [exhook.Loop]. nc is what [dial.Dialer.DialHTTP2] returned.
func (a loopAdapter) AddProvider(nc net.Conn, o grpcrelay.ProviderOptions, onOpen func(*grpcrelay.Provider)) error {
	conn := new(providerConn)
	if dialled, ok := nc.(*dial.Conn); ok {
		nc, conn.source = dialled.Commit() // Takes over the socket and its local port.
	}
	err := a.carrier.loop.Add(nc, func(s relay.Stream) relay.Handler {
		conn.Provider = a.carrier.grpcGroup.Provider(s, o)
		onOpen(conn.Provider)
		return conn
	})
	if err != nil {
		nc.Close()
		conn.source.Release()
	}
	return err
}

// providerConn is the [relay.Handler] of a connection to a provider.
type providerConn struct {
	*grpcrelay.Provider
	source ports.Use
}

// Drained implements [relay.Handler]. The write buffer is empty again.
func (p *providerConn) Drained() { p.Resume() }

// Ended implements [relay.Handler].
func (p *providerConn) Ended(err error) {
	p.source.Release()
	p.Provider.Ended(err)
}
