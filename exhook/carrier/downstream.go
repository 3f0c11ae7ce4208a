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
	links    map[*Carrier]*link // To other upstreams, each of which has its own Carrier. Only the loop uses them.
	counters *relay.Counters
	done     func(relay.Result)

	fromClient, toClient atomic.Uint64

	mu     sync.Mutex
	reason relay.Reason // given to Close or CloseGracefully
	ended  bool
}

// begin starts serving a new connection. It runs in the loop.
func (d *clientConn) begin(s grpcrelay.Writer) relay.Handler {
	d.serve(s, d.carrier.grpcGroup.Client(output{d}))
	return d
}

// serve adds a connection to the carrier. It is new, or inherited in an upgrade.
func (d *clientConn) serve(s grpcrelay.Writer, client *grpcrelay.Client) {
	c := d.carrier
	d.stream, d.client = s, client
	if d.gate != nil {
		d.client.SetGate(d)
	}
	c.clients[d] = true
	if shuttingDown := c.shutdownWaiters != nil; shuttingDown {
		d.client.Drain()
	}
}

// Admit implements [grpcrelay.Gate]. If the route chooses another upstream, the call's destination becomes the [link] to it.
func (d *clientConn) Admit(h *grpcrelay.Header) grpcrelay.Admission {
	a := d.gate.Admit(h)
	if a.Destination != nil {
		a.Destination = d.linkTo(a.Destination.(Destination).Carrier())
	}
	return a
}

// HeaderTooLarge implements [grpcrelay.Gate].
func (d *clientConn) HeaderTooLarge(authority, path string) { d.gate.HeaderTooLarge(authority, path) }

// Receive implements [relay.Handler].
func (d *clientConn) Receive(b []byte) {
	d.fromClient.Add(uint64(len(b)))
	d.counters.FromClient.Add(uint64(len(b)))
	d.client.Receive(b)
}

// Drained implements [relay.Handler]. The write buffer is empty again.
func (d *clientConn) Drained() { d.client.Resume() }

// Ended implements [relay.Handler].
func (d *clientConn) Ended(err error) {
	handedOver := errors.Is(err, relay.ErrReleased)
	if handedOver {
		d.client.HandedOver()
	} else {
		d.client.Ended(err)
	}
	for _, l := range d.links {
		l.conn.Close()
	}
	delete(d.carrier.clients, d)
	d.carrier.notifyIfNoClients()
	d.mu.Lock()
	d.ended = true
	result := relay.Result{Reason: d.reason, FromClient: d.fromClient.Load(), ToClient: d.toClient.Load()}
	d.mu.Unlock()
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
	d.done(result)
}

// Bytes implements [relay.Pair].
func (d *clientConn) Bytes() (fromClient, toClient uint64) {
	return d.fromClient.Load(), d.toClient.Load()
}

// Close implements [relay.Pair]. It cancels calls in progress.
func (d *clientConn) Close(reason relay.Reason) {
	if d.setReason(reason) {
		d.carrier.loop.Do(func() { d.client.Close() })
	}
}

// CloseGracefully implements [relay.Pair]. It closes the connection once no call is in progress, because EMQX waits for its whole timeout
// if a call is cut off. It ignores the time limit, since calls have their own deadlines.
func (d *clientConn) CloseGracefully(reason relay.Reason, _ []byte, _ time.Duration) {
	if d.setReason(reason) {
		d.carrier.loop.Do(func() { d.client.Drain() }) // d.client is set by then, because the loop runs begin first.
	}
}

// setReason keeps the first reason for the end of the connection. It returns false if the connection has ended.
func (d *clientConn) setReason(reason relay.Reason) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reason == "" {
		d.reason = reason
	}
	return !d.ended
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
