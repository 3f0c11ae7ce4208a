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
	Nodes                []hook.Loaded // The EMQX nodes that have just loaded their hooks on this connection.
	FromClient, ToClient uint64
}

// pendingHandover is a Detach that waits until the connection has no open gRPC calls.
type pendingHandover struct {
	deadline time.Time
	done     func(*relay.DetachedStream, relay.Stay)
}

// Detach implements [relay.StreamPair]. done gets the detached connection, or a [relay.Stay]: the reason why the connection stays in this
// process. It gets neither if the event loop has ended.
func (cc *clientConn) Detach(within time.Duration, done func(*relay.DetachedStream, relay.Stay)) {
	c := cc.carrier
	if !c.loop.Do(func() {
		c.handovers[cc] = pendingHandover{time.Now().Add(within), done}
		cc.client.PrepareHandover()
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
	for cc, pending := range c.handovers {
		var detached *relay.DetachedStream
		stays := relay.StaysBusy
		switch cc.client.HandoverState() {
		case grpcrelay.HandoverReady:
			detached, stays = cc.detach()
		case grpcrelay.HandoverClosing:
			stays = relay.StaysEnding
		case grpcrelay.HandoverWaiting:
			if time.Now().Before(pending.deadline) {
				continue
			}
		case grpcrelay.HandoverStreaming: // A streaming call might run forever, so do not wait for it.
		}
		if detached == nil {
			cc.client.CancelHandover()
		}
		delete(c.handovers, cc)
		pending.done(detached, stays)
	}
	c.grpcGroup.Flush() // CancelHandover has resumed the calls that were held back.
}

// detach saves a connection without open calls.
func (cc *clientConn) detach() (*relay.DetachedStream, relay.Stay) {
	var state bytes.Buffer
	err := gob.NewEncoder(&state).Encode(saved{
		HTTP2: cc.client.Save(), Nodes: cc.carrier.NodesOf(cc.client), FromClient: cc.fromClient.Load(), ToClient: cc.toClient.Load(),
	})
	if err != nil {
		return nil, relay.StaysBusy
	}
	// cc.stream is a socket, because in-memory connections ([link]) are never handed over.
	onResume := cc.client.CancelHandover
	detached, stays := relay.DetachStream(cc.stream.(relay.Stream), onResume)
	if detached != nil {
		detached.Saved.Handler = state.Bytes() // Adopt decodes it.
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
	cc := &clientConn{carrier: c, gate: gate, counters: counters, done: done}
	cc.fromClient.Store(state.FromClient)
	cc.toClient.Store(state.ToClient)
	err := relay.AdoptStream(c.loop, s, fd, func(s relay.Stream) relay.Handler {
		cc.register(s, c.grpcGroup.RestoreClient(output{cc}, state.HTTP2))
		c.AdoptNodes(cc.client, state.Nodes)
		cc.client.Continue(state.HTTP2)
		return cc
	})
	if err != nil {
		return nil, err
	}
	return cc, nil
}
