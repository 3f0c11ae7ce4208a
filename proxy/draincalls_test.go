package proxy

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

// callers serves the connections of a listener for gRPC in a group of the relay, as package carrier does. Each closes
// at once if asked to close gracefully.
type callers struct {
	group  relay.Group
	served chan *caller
}

func newCallers() callers {
	return callers{carrier.NewGroup(relay.GroupOptions{}), make(chan *caller, 2)}
}

// caller is a connection of callers. It ignores what the client sends.
type caller struct {
	group  relay.Group
	stream relay.Stream
	done   func(relay.Result)
	reason relay.Reason // belongs to the loop
}

func (callers) Adopt(relay.SavedStream, int, grpcrelay.Gate, *relay.Counters, func(relay.Result)) (relay.Pair, error) {
	return nil, errors.ErrUnsupported
}

func (c callers) Add(client net.Conn, _ grpcrelay.Gate, _ *relay.Counters, done func(relay.Result)) (relay.Pair, error) {
	one := &caller{group: c.group, done: done}
	err := c.group.Add(client, func(s relay.Stream) relay.Handler {
		one.stream = s
		c.served <- one
		return one
	})
	return one, err
}

func (c *caller) Receive([]byte) {}
func (c *caller) Drained()       {}
func (c *caller) Ended(error)    { c.done(relay.Result{Reason: c.reason}) }

func (c *caller) Bytes() (fromClient, toClient uint64) { return 0, 0 }

func (c *caller) Close(why relay.Reason) {
	c.group.Do(func() {
		c.reason = why
		c.stream.Abort()
	})
}

func (c *caller) CloseGracefully(why relay.Reason, _ []byte, _ time.Duration) { c.Close(why) }

func TestADrainOfCallsServesTheLatestConnections(t *testing.T) {
	t.Parallel()
	s, calls := settings(GRPC), newCallers()
	s.Route.Calls = calls
	s.Trust = prefixes("127.0.0.1/32") // so that a connection waits for a header
	r := newRig(t, s)
	header := []byte("PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n" + http2Preface)
	idle, late := r.dial(t), r.dial(t)
	send(t, idle, header)
	<-calls.served
	testwait.Until(t, "two connections", func() bool { return r.Stats().Active == 2 })

	drained := make(chan struct{})
	go func() {
		defer close(drained)
		DrainCalls(t.Context(), []*Listener{r.Listener})
	}()
	wantEnd(t, idle)
	select {
	case <-drained:
		t.Error("it did not wait for a connection that is not served yet")
	default:
	}
	send(t, late, header)
	<-calls.served
	wantEnd(t, late)
	<-drained
	r.Wait()
	if s := r.Stats(); s.Closed[reason.Shutdown] != 2 {
		t.Errorf("closed %v, refused %v", s.Closed, s.Refused)
	}
}

func TestADrainOfCallsDoesNotWaitForeverForASilentClient(t *testing.T) {
	t.Parallel()
	s := settings(GRPC)
	s.Route.Calls = newCallers()
	s.Trust = prefixes("127.0.0.1/32")
	r := newRig(t, s)
	silent := r.dial(t)
	testwait.Until(t, "a connection", func() bool { return r.Stats().Active == 1 })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	DrainCalls(ctx, []*Listener{r.Listener})
	wantEnd(t, silent)
	r.Wait()
}

// wantEnd waits for the end of a connection.
func wantEnd(t *testing.T, c net.Conn) {
	t.Helper()
	if n, err := c.Read(make([]byte, 1)); n > 0 || dial.IsTimeout(err) {
		t.Errorf("the connection goes on: %d bytes, %v", n, err)
	}
}

// http2Preface is what a gRPC client sends first.
const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
