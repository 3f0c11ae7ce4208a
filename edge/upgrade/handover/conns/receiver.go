package conns

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/proxy"
)

// ReceiverOptions configure a [Receiver]. The functions are called by Run.
type ReceiverOptions struct {
	Channel  *upgrade.Channel
	Receiver func() proxy.Receiver                      // Lists the listeners, upstreams and features that this process has.
	Hooks    func() []string                            // Lists the upstreams that take notifications (queued hook calls). May be nil.
	Adopt    func(m proxy.SavedConn, files []int) error // Serves a connection, and takes ownership of the descriptors.
	Complete func(Final)                                // Called when the main handover has ended.
	Draining func(n, inSetup int)                       // Gets how many connections the old process has, and how many are in setup (unserved).
	Logger   *slog.Logger

	// NoGossip says that this process does not take the place of the old one in gossip. It may be nil.
	NoGossip func() bool

	// Unkillable says that the new process is in another container, where the old process cannot kill it. This matters if the channel closes
	// after a batch, but before the adopt message:
	//   - Normally the old process must have exited, because to abort it would kill the new process. So the batch is served.
	//   - With Unkillable, the old process may have aborted and resumed the batch. So the batch is discarded.
	Unkillable bool

	// Late connections are those that the old process was still setting up at Complete.
	TakesLate   func() bool                                // Asked per batch. False once this process is shutting down.
	AcceptsLate func(*proxy.SavedConn) bool                // Asked per connection. False refuses the whole batch.
	AdoptLate   func(m proxy.SavedConn, files []int) error // Used instead of Adopt.

	// These are only called if Receiver or Hooks offer something for gRPC. Prepare returns when this process is ready for gRPC connections,
	// or when the context ends. If Notifications returns false, the old process keeps the batch.
	Prepare       func(context.Context, Preparation)
	Notifications func(upstream string, batch exhook.PassedNotifications) (accepted bool)
}

// Receiver runs in the new process of an upgrade, and adopts the connections of the old process.
type Receiver struct {
	options  ReceiverOptions
	ended    chan struct{}
	complete bool         // The batches that follow are late.
	stalls   atomic.Int32 // Consecutive draining messages with Stalled set.
}

// NewReceiver returns a receiver that has not begun.
func NewReceiver(o ReceiverOptions) *Receiver {
	return &Receiver{options: o, ended: make(chan struct{})}
}

// Ended is closed when Run has returned.
func (r *Receiver) Ended() <-chan struct{} { return r.ended }

// Stalled reports whether a quick stop (the default shutdown) may give up waiting for the old process, which systemd kills when this one
// exits. That is so if the old process's notification queues are empty or stuck, and its own predecessors have no connections. Two reports
// in a row must say so, because delivery can seem stuck at the moment when it resumes.
func (r *Receiver) Stalled() bool { return r.stalls.Load() > 1 }

func (r *Receiver) countStall(stalled bool) {
	if stalled {
		r.stalls.Add(1)
	} else {
		r.stalls.Store(0)
	}
}

// Run adopts connections until the old process or ctx ends.
func (r *Receiver) Run(ctx context.Context) {
	defer close(r.ended)
	c := r.options.Channel
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	held, err := r.receive(ctx)
	if ctx.Err() != nil {
		discard(held) // The old process serves them again.
		return
	}
	if closedByPeer(err) && !r.options.Unkillable {
		r.adopt(held)
	} else {
		discard(held) // The old process may resume them, and two processes with the same TLS keys would repeat nonces.
	}
	if !errors.Is(err, io.EOF) {
		r.options.Logger.Error("cannot take over any more connections from the previous process", "error", err)
	}
	r.options.Draining(0, 0)
}

// closedByPeer reports whether err proves that the other process has closed or reset the channel. io.ErrUnexpectedEOF does not, because
// encoding/gob also returns it for a malformed message.
func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, unix.EPIPE) || errors.Is(err, unix.ECONNRESET)
}

// receivedConn is a connection that is not served yet.
type receivedConn struct {
	proxy.SavedConn
	files []int
}

// expectedFiles counts the client's socket and, except for a gRPC connection, the socket to the endpoint.
func (a *receivedConn) expectedFiles() int {
	if a.Calls != nil {
		return 1
	}
	return 2
}

// receive handles messages until an error. It returns the connections that it has received and not adopted.
func (r *Receiver) receive(ctx context.Context) (held []receivedConn, err error) {
	c := r.options.Channel
	greeting := newHello(r.options.Receiver())
	greeting.NoGossip = r.options.NoGossip != nil && r.options.NoGossip()
	if r.options.Hooks != nil {
		greeting.Hooks = r.options.Hooks()
	}
	err = c.Send(greeting, nil)
	for err == nil {
		var m message
		if err = c.ReceiveValue(&m); err != nil {
			break
		}
		switch m.Kind {
		case prepare:
			prepareCtx, cancel := context.WithTimeout(ctx, prepareTimeout)
			r.options.Prepare(prepareCtx, m.Preparation)
			cancel()
			err = c.Send(message{Kind: received}, nil)
		case notifications:
			err = c.Send(message{Kind: received, Refused: !r.options.Notifications(m.Upstream, m.Notifications)}, nil)
		case batch:
			discard(held) // The old process keeps a batch that it has not told this one to adopt.
			var refused bool
			if held, refused, err = r.receiveBatch(m.Count); err == nil {
				err = c.Send(message{Kind: received, Refused: refused}, nil)
			}
		case adopt:
			r.adopt(held)
			held = nil
			err = c.Send(message{Kind: adopted}, nil)
		case complete:
			r.options.Complete(m.Final)
			r.complete = true
			err = c.Send(message{Kind: received}, nil)
		case draining:
			r.options.Draining(m.Count, m.Unserved)
			r.countStall(m.Stalled)
		}
	}
	return held, err
}

// receiveBatch receives n connections. It refuses them all if this process cannot open more files, or cannot adopt a late one.
func (r *Receiver) receiveBatch(n int) (held []receivedConn, refused bool, err error) {
	refused = r.complete && !r.options.TakesLate()
	for range n {
		var a receivedConn
		a.files, err = r.options.Channel.Receive(&a.SavedConn)
		switch {
		case errors.Is(err, upgrade.ErrFilesLost):
			refused = true
			continue
		case err == nil && len(a.files) != a.expectedFiles():
			err = fmt.Errorf("a connection arrived with %d file descriptors instead of %d", len(a.files), a.expectedFiles())
		case err == nil && r.complete && !r.options.AcceptsLate(&a.SavedConn):
			refused = true
		}
		held = append(held, a)
		if err != nil {
			discard(held)
			return nil, false, err
		}
	}
	if refused {
		discard(held)
		held = nil
	}
	return held, refused, nil
}

func (r *Receiver) adopt(held []receivedConn) {
	adopt := r.options.Adopt
	if r.complete {
		adopt = r.options.AdoptLate
	}
	for _, a := range held {
		if err := adopt(a.SavedConn, a.files); err != nil {
			r.options.Logger.Error("cannot take over a connection from the previous process; the connection is lost", "error", err)
		}
	}
}

// discard closes the descriptors of this process. The old process has its own for the same sockets.
func discard(held []receivedConn) {
	for _, a := range held {
		for _, fd := range a.files {
			unix.Close(fd)
		}
	}
}
