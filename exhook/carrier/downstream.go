package carrier

import (
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/relay"
)

// clientConn is the connection of a gRPC client, such as an EMQX node. It is a [relay.Pair] for the caller of [Carrier.Add], and a
// [relay.Handler] for the event loop.
type clientConn struct {
	carrier  *Carrier
	stream   grpcrelay.Writer
	client   *grpcrelay.Client
	gate     grpcrelay.Gate     // may be nil
	links    map[*Carrier]*link // In-memory connections for calls that are routed to other upstreams. Only the loop uses them.
	counters *relay.Counters
	done     func(relay.Result)

	fromClient, toClient atomic.Uint64

	mu     sync.Mutex
	reason relay.Reason // given to Close or CloseGracefully
	ended  bool
}

// begin starts serving a new connection. It runs in the loop.
func (cc *clientConn) begin(s grpcrelay.Writer) relay.Handler {
	cc.register(s, cc.carrier.grpcGroup.Client(output{cc}))
	return cc
}

// register adds a new or inherited connection to the carrier.
func (cc *clientConn) register(s grpcrelay.Writer, client *grpcrelay.Client) {
	c := cc.carrier
	cc.stream, cc.client = s, client
	if cc.gate != nil {
		cc.client.SetGate(cc)
	}
	c.clients[cc] = true
	if shuttingDown := c.shutdownWaiters != nil; shuttingDown {
		cc.client.Drain()
	}
}

// Admit implements [grpcrelay.Gate]. If the route chooses another upstream, the call's destination becomes the [link] to it.
func (cc *clientConn) Admit(h *grpcrelay.Header) grpcrelay.Admission {
	a := cc.gate.Admit(h)
	if a.Destination != nil {
		a.Destination = cc.linkTo(a.Destination.(Destination).Carrier())
	}
	return a
}

// HeaderTooLarge implements [grpcrelay.Gate].
func (cc *clientConn) HeaderTooLarge(authority, path string) { cc.gate.HeaderTooLarge(authority, path) }

// Receive implements [relay.Handler].
func (cc *clientConn) Receive(b []byte) {
	cc.fromClient.Add(uint64(len(b)))
	cc.counters.FromClient.Add(uint64(len(b)))
	cc.client.Receive(b)
}

// Drained implements [relay.Handler]. The write buffer is empty again.
func (cc *clientConn) Drained() { cc.client.Resume() }

// Ended implements [relay.Handler].
func (cc *clientConn) Ended(err error) {
	handedOver := errors.Is(err, relay.ErrReleased) // In an upgrade, the socket was released to the next process.
	if handedOver {
		cc.client.HandedOver()
	} else {
		cc.client.Ended(err)
	}
	for _, l := range cc.links {
		l.conn.Close()
	}
	delete(cc.carrier.clients, cc)
	cc.carrier.notifyIfNoClients()
	cc.carrier.ConnectionEnded()
	cc.mu.Lock()
	cc.ended = true
	result := relay.Result{Reason: cc.reason, FromClient: cc.fromClient.Load(), ToClient: cc.toClient.Load()}
	cc.mu.Unlock()
	if handedOver { // the next process reports the end
		return
	}
	if result.Reason == "" {
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed):
			result.Reason = relay.ClientClosed
		default:
			result.Reason, result.Err = relay.ClientReset, err
		}
	}
	cc.done(result)
}

// Bytes implements [relay.Pair].
func (cc *clientConn) Bytes() (fromClient, toClient uint64) {
	return cc.fromClient.Load(), cc.toClient.Load()
}

// Close implements [relay.Pair]. It cancels calls in progress.
func (cc *clientConn) Close(reason relay.Reason) {
	if cc.setReason(reason) {
		cc.carrier.loop.Do(func() { cc.client.Close() })
	}
}

// CloseGracefully implements [relay.Pair]. It closes the connection once no call is in progress, because EMQX waits for its whole timeout
// if a call is cut off. It ignores the time limit, since calls have their own deadlines.
func (cc *clientConn) CloseGracefully(reason relay.Reason, _ []byte, _ time.Duration) {
	if cc.setReason(reason) {
		cc.carrier.loop.Do(func() { cc.client.Drain() }) // cc.client is set by then, because the loop runs begin first.
	}
}

// setReason keeps the first reason for the end of the connection. It returns false if the connection has ended.
func (cc *clientConn) setReason(reason relay.Reason) bool {
	cc.mu.Lock()
	defer cc.mu.Unlock()
	if cc.reason == "" {
		cc.reason = reason
	}
	return !cc.ended
}

// output implements [grpcrelay.Writer] for a client's connection.
type output struct{ *clientConn }

func (o output) Write(b []byte) {
	o.toClient.Add(uint64(len(b)))
	o.counters.ToClient.Add(uint64(len(b)))
	o.stream.Write(b)
}

func (o output) Backlog() int { return o.stream.Backlog() }

func (o output) Close() { o.stream.Close() }
