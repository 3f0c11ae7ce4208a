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

// downstream is the connection of a gRPC client, such as an EMQX node. It is a [relay.Pair] for the caller of [Carrier.Add], and a
// [relay.Handler] for the event loop.
type downstream struct {
	carrier  *Carrier
	stream   grpcrelay.Writer
	client   *grpcrelay.Client
	gate     grpcrelay.Gate     // may be nil
	links    map[*Carrier]*link // Pass on the calls that are routed to other upstreams. Only the loop uses them.
	counters *relay.Counters
	done     func(relay.Result)

	fromClient, toClient atomic.Uint64

	mu     sync.Mutex
	reason relay.Reason // given to Close or CloseGracefully
	ended  bool
}

// begin starts serving a new connection. It runs in the loop.
func (d *downstream) begin(s grpcrelay.Writer) relay.Handler {
	d.serve(s, d.carrier.calls.Client(output{d}))
	return d
}

// serve adds a new or adopted connection to the carrier.
func (d *downstream) serve(s grpcrelay.Writer, client *grpcrelay.Client) {
	c := d.carrier
	d.stream, d.client = s, client
	if d.gate != nil {
		d.client.SetGate(d)
	}
	c.clients[d] = true
	if c.shutdowns != nil { // Shutdown has begun since the connection was accepted.
		d.client.Drain()
	}
}

// Admit implements [grpcrelay.Gate]. If the route chooses another upstream, the call's destination becomes the [link] to it.
func (d *downstream) Admit(h *grpcrelay.Header) grpcrelay.Admission {
	a := d.gate.Admit(h)
	if a.Destination != nil {
		a.Destination = d.linkTo(a.Destination.(Destination).Carrier())
	}
	return a
}

// HeaderTooLarge implements [grpcrelay.Gate].
func (d *downstream) HeaderTooLarge(authority, path string) { d.gate.HeaderTooLarge(authority, path) }

// Receive implements [relay.Handler].
func (d *downstream) Receive(b []byte) {
	d.fromClient.Add(uint64(len(b)))
	d.counters.FromClient.Add(uint64(len(b)))
	d.client.Receive(b)
}

// Drained implements [relay.Handler].
func (d *downstream) Drained() { d.client.Resume() }

// Ended implements [relay.Handler].
func (d *downstream) Ended(err error) {
	handedOver := errors.Is(err, relay.ErrReleased)
	if handedOver {
		d.client.HandedOver()
	} else {
		d.client.Ended(err)
	}
	for _, l := range d.links {
		l.provider.Close()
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
func (d *downstream) Bytes() (fromClient, toClient uint64) {
	return d.fromClient.Load(), d.toClient.Load()
}

// Close implements [relay.Pair]. It cancels calls in progress.
func (d *downstream) Close(reason relay.Reason) {
	if d.setReason(reason) {
		d.carrier.streams.Do(func() { d.client.Close() })
	}
}

// CloseGracefully implements [relay.Pair]. It closes the connection once no call is in progress, because EMQX waits for its whole timeout
// if a call is cut off. It ignores the time limit, since calls have their own deadlines.
func (d *downstream) CloseGracefully(reason relay.Reason, _ []byte, _ time.Duration) {
	if d.setReason(reason) {
		d.carrier.streams.Do(func() { d.client.Drain() }) // d.client is set by then, because the loop runs Add's event first.
	}
}

// setReason keeps the first reason for the end of the connection. It returns false if the connection has ended.
func (d *downstream) setReason(reason relay.Reason) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reason == "" {
		d.reason = reason
	}
	return !d.ended
}

// output implements [grpcrelay.Writer] for a client's connection.
type output struct{ *downstream }

// Write implements [grpcrelay.Writer].
func (o output) Write(b []byte) {
	o.toClient.Add(uint64(len(b)))
	o.counters.ToClient.Add(uint64(len(b)))
	o.stream.Write(b)
}

// Backlog implements [grpcrelay.Writer].
func (o output) Backlog() int { return o.stream.Backlog() }

// Close implements [grpcrelay.Writer].
func (o output) Close() { o.stream.Close() }
