package carrier

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"syscall"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/relay"
)

// saved is the state of a client's connection that an upgrade passes to the next process. Fields may only be added, because that
// process may be another version.
type saved struct {
	HTTP2                grpcrelay.SavedClient
	Nodes                []hook.Loaded
	FromClient, ToClient uint64
}

// pendingHandover is a Detach that waits until the connection has no open gRPC calls.
type pendingHandover struct {
	deadline time.Time
	done     func(*relay.DetachedStream, relay.Stay)
}

// Detach implements [relay.StreamPair]. done gets the detached connection, or else the reason why it stays in this process.
func (d *clientConn) Detach(within time.Duration, done func(*relay.DetachedStream, relay.Stay)) {
	c := d.carrier
	if !c.loop.Do(func() {
		c.handovers[d] = pendingHandover{time.Now().Add(within), done}
		d.client.PrepareHandover()
	}) {
		done(nil, "")
	}
}

// endTurn runs after each turn of the event loop. It flushes the output, and then detaches the connections that can be handed over.
func (c *Carrier) endTurn() {
	c.grpcGroup.Flush()
	c.keepTicking()
	if len(c.handovers) == 0 {
		return
	}
	for d, pending := range c.handovers {
		var detached *relay.DetachedStream
		stays := relay.StaysBusy
		switch d.client.HandoverState() {
		case grpcrelay.HandoverReady:
			detached, stays = d.detach()
		case grpcrelay.HandoverClosing:
			stays = relay.StaysEnding
		case grpcrelay.HandoverWaiting:
			if time.Now().Before(pending.deadline) {
				continue
			}
		case grpcrelay.HandoverStreaming: // A streaming call might run forever, so do not wait for it.
		}
		if detached == nil {
			d.client.CancelHandover()
		}
		delete(c.handovers, d)
		pending.done(detached, stays)
	}
	c.grpcGroup.Flush() // CancelHandover has resumed the calls that were held back.
}

// detach saves a connection without open calls.
func (d *clientConn) detach() (*relay.DetachedStream, relay.Stay) {
	var state bytes.Buffer
	err := gob.NewEncoder(&state).Encode(saved{
		HTTP2: d.client.Save(), Nodes: d.carrier.NodesOf(d.client), FromClient: d.fromClient.Load(), ToClient: d.toClient.Load(),
	})
	if err != nil {
		return nil, relay.StaysBusy
	}
	// The type assertion is safe: d.stream has another type only for a [link], and links are never handed over.
	detached, stays := relay.DetachStream(d.stream.(relay.Stream), d.client.CancelHandover)
	if detached != nil {
		detached.Saved.Handler = state.Bytes()
	}
	return detached, stays
}

// Adopt is like Add, for a connection that another process has detached. It takes ownership of fd, and closes it on error.
func (c *Carrier) Adopt(s relay.SavedStream, fd int, gate grpcrelay.Gate, counters *relay.Counters, done func(relay.Result)) (relay.Pair, error) {
	var state saved
	if err := gob.NewDecoder(bytes.NewReader(s.Handler)).Decode(&state); err != nil {
		syscall.Close(fd)
		return nil, fmt.Errorf("cannot decode the state of the gRPC connection: %w", err)
	}
	d := &clientConn{carrier: c, gate: gate, counters: counters, done: done}
	d.fromClient.Store(state.FromClient)
	d.toClient.Store(state.ToClient)
	err := relay.AdoptStream(c.loop, s, fd, func(s relay.Stream) relay.Handler {
		d.serve(s, c.grpcGroup.RestoreClient(output{d}, state.HTTP2))
		c.AdoptNodes(d.client, state.Nodes)
		d.client.Continue(state.HTTP2)
		return d
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}
